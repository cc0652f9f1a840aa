{{- define "assent.dnsEgress" -}}
# DNS. Some clusters' servers listen on 5353, and a policy sees the port behind the service.
- ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP
    - port: 5353
      protocol: UDP
    - port: 5353
      protocol: TCP
{{- end }}

{{/* Egress rules for destinations other than the nodes. */}}
{{- define "assent.egress" -}}
{{ include "assent.dnsEgress" . }}
{{- with .Values.networkPolicy.egress }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- if ne (toString .Values.networkPolicy.configured) "false" }}
{{- $rules := list }}
{{- $named := list }}
{{- $anyPort := false }}
{{- range .Values.networkPolicy.egress }}
{{- if not .ports }}{{ $anyPort = true }}{{ end }}
{{- range .ports }}{{ $named = append $named (int .port) }}{{ end }}
{{- end }}
{{- $urls := list (.Values.settings.telemetry).otlp }}
{{- /* A rule without ports is taken to be the one for the archive's destinations, and is not widened. */}}
{{- if not $anyPort }}
{{- range concat .Values.anchor.witnesses .Values.anchor.timeAuthorities }}{{ $urls = append $urls .url }}{{ end }}
{{- range .Values.issuers }}{{ $urls = append $urls (regexFind "^https://.*" (.keysUrl | default .url)) }}{{ end }}
{{- range compact (list .Values.anchor.url .Values.backup.url) }}
{{- $endpoint := regexFind "[?&]endpoint=[^&]+" . | replace "%3A" ":" | replace "%2F" "/" }}
{{- $urls = append $urls (regexFind "https?://.*" $endpoint) }}
{{- end }}
{{- end }}
{{- range compact $urls }}
{{- $url := urlParse . }}
{{- $port := regexFind ":[0-9]+$" $url.host | trimPrefix ":" | default (eq $url.scheme "https" | ternary "443" "80") | atoi }}
{{- if not (has $port $named) }}
{{- /* A policy cannot name hosts: only an address narrows the rule. */}}
{{- $rule := dict "ports" (list (dict "port" $port)) }}
{{- if regexMatch "^[0-9]+([.][0-9]+){3}$" $url.hostname }}
{{- $_ := set $rule "to" (list (dict "ipBlock" (dict "cidr" (printf "%s/32" $url.hostname)))) }}
{{- else if contains ":" $url.hostname }}
{{- $_ := set $rule "to" (list (dict "ipBlock" (dict "cidr" (printf "%s/128" $url.hostname)))) }}
{{- end }}
{{- $rules = append $rules $rule }}
{{- end }}
{{- end }}
{{- with uniq $rules }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}
{{- end }}
