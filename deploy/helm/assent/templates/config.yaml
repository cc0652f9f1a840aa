{{- include "assent.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "assent.name" . }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
data:
  assentd.toml: |
    {{- include "assent.config" . | nindent 4 }}
  root.pub: |
    {{ .Values.rootKey }}
  {{- with .Values.anchor.ca }}
  anchor-ca.pem: {{ toJson . }}
  {{- end }}
  {{- range $index, $authority := .Values.anchor.timeAuthorities }}
  time-authority-{{ $index }}.pem: {{ toJson $authority.certificate }}
  {{- end }}
