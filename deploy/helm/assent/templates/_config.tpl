{{/* The configuration that all nodes share; each fills in its own name. Nothing here depends on replicas, so that scaling restarts no pod. */}}
{{- define "assent.config" -}}
{{- $peers := include "assent.peers" . -}}
name = "${POD_NAME}"
origin = {{ toJson .Values.origin }}
# A folder below the volume's own, which may have files of the file system in it.
data_dir = "/data/ledger"

[listen]
client = "{{ .Values.listen }}:7410"
peer = "{{ .Values.listen }}:7411"
http = "{{ .Values.listen }}:7412"
http_api = "{{ .Values.listen }}:7413"
http_api_certificates = {{ .Values.httpCertificates }}
{{- /* Omitted by default, because older images do not know the key. */}}
{{- if eq (toString .Values.grpcCertificates) "false" }}
client_certificates = false
{{- end }}

[advertise]
client = "${POD_NAME}.{{ $peers }}:7410"
peer = "${POD_NAME}.{{ $peers }}:7411"

[cluster]
founders = [
{{- range $index := until (int .Values.founders) }}
    "{{ include "assent.name" $ }}-{{ $index }}.{{ $peers }}:7411",
{{- end }}
]
root_key = "root.pub"

[tls]
ca = "/certificates/ca.crt"
cert = "/certificates/tls.crt"
key = "/certificates/tls.key"

[keys]
log = "/keys/log.key"
log_earlier = [{{ range $index, $file := .Values.keys.earlier }}{{ if $index }}, {{ end }}"/keys/{{ $file }}"{{ end }}]
storage = "/keys/storage.key"

[anchor]
{{- with .Values.anchor }}
{{- if .url }}
url = {{ toJson .url }}
{{- else }}
directory = "/anchors"
{{- end }}
{{- if not (kindIs "invalid" .retainDays) }}
retain_days = {{ int .retainDays }}
{{- end }}
{{- range $key, $value := .lock }}
lock.{{ $key }} = {{ include "assent.toml" $value }}
{{- end }}
{{- if or .witnesses .timeAuthorities }}
attest_seconds = {{ int .attestSeconds }}
{{- end }}
{{- range .witnesses }}

[[anchor.witness]]
url = {{ toJson .url }}
key = {{ toJson .key }}
{{- end }}
{{- range $index, $authority := .timeAuthorities }}

[[anchor.time_authority]]
url = {{ toJson $authority.url }}
certificate = "time-authority-{{ $index }}.pem"
{{- end }}
{{- end }}
{{- range .Values.issuers }}

[[issuer]]
url = {{ toJson .url }}
{{- if or .keysUrl .inCluster }}
keys_url = {{ toJson (.keysUrl | default "https://kubernetes.default.svc/openid/v1/jwks") }}
{{- end }}
{{- with .keysFile }}
keys_file = {{ toJson . }}
{{- end }}
{{- if .inCluster }}
ca = "/api-server/ca.crt"
token_file = "/api-server/token"
{{- end }}
{{- with .tenants }}
tenants = {{ toJson . }}
{{- end }}
{{- end }}
{{- $history := deepCopy (.Values.settings.history | default dict) }}
{{- with .Values.history }}
{{- range $key, $value := dict "keep" .keep "allow_unproven" .allowUnproven "cache_bytes" .cacheBytes }}
{{- if $value }}{{ $_ := set $history $key $value }}{{ end }}
{{- end }}
{{- end }}
{{- with $history }}

[history]
{{- range $key, $value := . }}
{{ $key }} = {{ include "assent.toml" $value }}
{{- end }}
{{- end }}
{{- if or .Values.backup.url .Values.backup.claim }}

[backup]
{{- if .Values.backup.url }}
url = {{ toJson .Values.backup.url }}
{{- else }}
directory = "/backups"
{{- end }}
{{- range $key, $value := .Values.settings.backup }}
{{ $key }} = {{ include "assent.toml" $value }}
{{- end }}
{{- end }}
{{- range $table, $keys := omit .Values.settings "backup" "history" }}

[{{ $table }}]
{{- range $key, $value := $keys }}
{{ $key }} = {{ include "assent.toml" $value }}
{{- end }}
{{- end }}
{{ end }}
