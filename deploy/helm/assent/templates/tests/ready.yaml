{{- $name := include "assent.name" . -}}
# Queries the cluster through the client service, which routes to ready nodes: those with a leader and a ledger.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels:
    {{- include "assent.labels" . | nindent 4 }}
    app.kubernetes.io/component: test
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ . }}
    {{- end }}
  {{- end }}
  securityContext:
    {{- include "assent.podSecurity" . | nindent 4 }}
  containers:
    - name: test
      image: {{ include "assent.image" . }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [assent]
      args:
        - --endpoint={{ $name }}.{{ .Release.Namespace }}.svc:7410
        - --ca=/certificates/ca.crt
        - --cert=/certificates/tls.crt
        - --key=/certificates/tls.key
        - --deadline=60
        - cluster
        - info
      securityContext:
        {{- include "assent.containerSecurity" . | nindent 8 }}
      volumeMounts:
        - name: certificates
          mountPath: /certificates
          readOnly: true
  volumes:
    - name: certificates
      secret:
        secretName: {{ include "assent.certificate" . }}
        defaultMode: 0440
