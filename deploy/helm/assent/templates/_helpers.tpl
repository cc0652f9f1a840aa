{{/* The base name of all resources. */}}
{{- define "assent.name" -}}
{{ .Values.name | default .Release.Name }}
{{- end }}

{{/* The selector labels of the node pods. They are immutable. */}}
{{- define "assent.selector" -}}
app.kubernetes.io/name: assent
app.kubernetes.io/instance: {{ include "assent.name" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The specification of a console's data volume. The argument is the console's values. */}}
{{- define "assent.consoleClaim" -}}
accessModes: [ReadWriteOnce]
{{- with (.data).storageClass }}
storageClassName: {{ . }}
{{- end }}
resources:
  requests:
    storage: {{ (.data).size | default "10Gi" }}
{{- end }}

{{/* The selector labels of the console's pod. Another name keeps it out of the rules for traffic between nodes. */}}
{{- define "assent.consoleSelector" -}}
app.kubernetes.io/name: assent-console
app.kubernetes.io/instance: {{ include "assent.name" . }}
app.kubernetes.io/component: console
{{- end }}

{{/* The selector labels of the gateway's pods. */}}
{{- define "assent.gatewaySelector" -}}
app.kubernetes.io/name: assent-gateway
app.kubernetes.io/instance: {{ include "assent.name" . }}
app.kubernetes.io/component: gateway
{{- end }}

{{- define "assent.labels" -}}
app.kubernetes.io/name: assent
app.kubernetes.io/instance: {{ include "assent.name" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The DNS domain of the node pods. */}}
{{- define "assent.peers" -}}
{{ include "assent.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "assent.image" -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
{{ .Values.image.repository }}{{ hasPrefix "sha256:" $tag | ternary "@" ":" }}{{ $tag }}
{{- end }}

{{- define "assent.certificate" -}}
{{ .Values.certificates.secret | default (printf "%s-tls" (include "assent.name" .)) }}
{{- end }}

{{/* The settings that the restricted Pod Security Standard requires, matching the image. */}}
{{- define "assent.podSecurityDefaults" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
# Changing ownership at every start would make the node's key files group-writable, and the node would refuse them.
fsGroupChangePolicy: OnRootMismatch
seccompProfile:
  type: RuntimeDefault
{{- end }}

{{- define "assent.containerSecurityDefaults" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- define "assent.podSecurity" -}}
{{ include "assent.overridden" (list (include "assent.podSecurityDefaults" .) .Values.podSecurityContext) }}
{{- end }}

{{- define "assent.containerSecurity" -}}
{{ include "assent.overridden" (list (include "assent.containerSecurityDefaults" .) .Values.securityContext) }}
{{- end }}

{{/* Defaults with fields replaced, or removed by null. They are not in values.yaml, since `helm upgrade --reuse-values` would drop them. */}}
{{- define "assent.overridden" -}}
{{- $fields := first . | fromYaml -}}
{{- range $key, $value := last . -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $fields $key }}{{ else }}{{ $_ := set $fields $key $value }}{{ end -}}
{{- end -}}
{{ toYaml $fields }}
{{- end }}

{{/* A value in TOML syntax. Helm's own toToml writes whole numbers as 5000.0, which the node refuses. */}}
{{- define "assent.toml" -}}
{{- if kindIs "slice" . -}}
[{{ range $index, $item := . }}{{ if $index }}, {{ end }}{{ include "assent.toml" $item }}{{ end }}]
{{- else if kindIs "string" . -}}
{{ toJson . }}
{{- else if and (kindIs "float64" .) (eq (floor .) .) -}}
{{ int64 . }}
{{- else -}}
{{ . }}
{{- end -}}
{{- end }}

{{/* The parts of a storage URL that identify its bucket. */}}
{{- define "assent.bucket" -}}
{{ regexFind "^[a-z0-9]+://[^/?]+" . }} {{ regexFind "endpoint=[^&]+" . }} {{ regexFind "account=[^&]+" . }}
{{- end }}
