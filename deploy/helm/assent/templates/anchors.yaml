{{- if .Values.anchor.storageClass -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "assent.name" . }}-anchors
  labels:
    {{- include "assent.labels" . | nindent 4 }}
  annotations:
    # The archive outlives the release.
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteMany]
  storageClassName: {{ .Values.anchor.storageClass }}
  resources:
    requests:
      storage: {{ .Values.anchor.size }}
{{- end }}
