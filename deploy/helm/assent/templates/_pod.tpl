{{/* Settings shared by the node, restore, rehearsal and audit pods. */}}

{{- define "assent.pod" -}}
{{- with .Values.serviceAccount }}
serviceAccountName: {{ . | quote }}
{{- end }}
automountServiceAccountToken: false
# The variables that it would add are named after services, and the node reads variables that begin with ASSENT_.
enableServiceLinks: false
{{- with .Values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.initContainers }}
initContainers:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "assent.env" -}}
{{- with .Values.log }}
- name: ASSENT_LOG
  value: {{ . | quote }}
{{- end }}
{{- if .Values.anchor.ca }}
- name: SSL_CERT_FILE
  value: /etc/assent/anchor-ca.pem
- name: SSL_CERT_DIR
  value: /etc/ssl/certs
{{- end }}
{{- with .Values.extraEnv }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}

{{- define "assent.envFrom" -}}
{{- with .Values.anchor.credentialsSecret }}
- secretRef:
    name: {{ . | quote }}
{{- end }}
{{- with .Values.extraEnvFrom }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}

{{- define "assent.readsClusterKeys" -}}
{{- range .Values.issuers }}{{ if .inCluster }}true{{ end }}{{ end }}
{{- end }}

{{- define "assent.mounts" -}}
- name: data
  mountPath: /data
{{- if not .Values.anchor.url }}
- name: anchors
  mountPath: /anchors
{{- end }}
{{- if .Values.backup.claim }}
- name: backups
  mountPath: /backups
{{- end }}
- name: config
  mountPath: /etc/assent
  readOnly: true
- name: keys
  mountPath: /keys
  readOnly: true
- name: certificates
  mountPath: /certificates
  readOnly: true
{{- if include "assent.readsClusterKeys" . }}
- name: api-server
  mountPath: /api-server
  readOnly: true
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}

{{- define "assent.volumes" -}}
{{- $name := include "assent.name" . -}}
{{- if not .Values.anchor.url }}
- name: anchors
  persistentVolumeClaim:
    claimName: {{ .Values.anchor.claim | default (printf "%s-anchors" $name) }}
{{- end }}
{{- with .Values.backup.claim }}
- name: backups
  persistentVolumeClaim:
    claimName: {{ . }}
{{- end }}
- name: config
  configMap:
    name: {{ $name }}
- name: keys
  secret:
    secretName: {{ .Values.keys.secret }}
    # Readable only by the process's group. The secret's other keys are not mounted.
    defaultMode: 0440
    items:
      {{- range concat (list "log.key" "storage.key") .Values.keys.earlier }}
      - key: {{ . }}
        path: {{ . }}
      {{- end }}
- name: certificates
  secret:
    secretName: {{ include "assent.certificate" . }}
    defaultMode: 0440
{{- if include "assent.readsClusterKeys" . }}
- name: api-server
  projected:
    defaultMode: 0440
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt}
{{- end }}
{{- with .Values.extraVolumes }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}

{{- define "assent.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.data.storageClass }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests:
    storage: {{ .Values.data.size }}
{{- end }}

{{/* Takes the context and the name of the node whose configuration the job uses. */}}
{{- define "assent.jobContainer" -}}
{{- $pod := last . -}}
{{- with first . -}}
image: {{ include "assent.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
env:
  - name: POD_NAME
    value: {{ $pod }}
  {{- with include "assent.env" . | trim }}
  {{- . | nindent 2 }}
  {{- end }}
{{- with include "assent.envFrom" . | trim }}
envFrom:
  {{- . | nindent 2 }}
{{- end }}
resources:
  {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  {{- include "assent.containerSecurity" . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Takes the context and the labels of the job's pod. */}}
{{- define "assent.jobPolicy" -}}
{{- $labels := last . -}}
{{- with first . -}}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "assent.name" . }}-{{ get $labels "app.kubernetes.io/component" }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- toYaml $labels | nindent 6 }}
  policyTypes: [Ingress, Egress]
  egress:
    {{- include "assent.egress" . | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
