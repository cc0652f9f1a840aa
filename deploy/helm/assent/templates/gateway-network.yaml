{{- if (.Values.gateway).enabled -}}
{{- $name := printf "%s-gateway" (include "assent.name" .) -}}
{{- $gateway := .Values.gateway -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
    app.kubernetes.io/component: gateway
spec:
  {{- /* A session of a stdio or HTTP+SSE server exists on one replica. */}}
  {{- $needsAffinity := regexMatch "(?m)^[^#\n]*((^|[^-\\w])stdio[\"']?\\s*[\\].=]|\\btransport[\"']?\\s*=\\s*[\"']+sse)" ($gateway.config | default "") }}
  {{- if eq ($gateway.sessionAffinity | default (ternary "ClientIP" "None" $needsAffinity)) "ClientIP" }}
  sessionAffinity: ClientIP
  sessionAffinityConfig:
    clientIP:
      # The longest `idle_seconds` of a session.
      timeoutSeconds: 86400
  {{- end }}
  selector:
    {{- include "assent.gatewaySelector" . | nindent 4 }}
  ports:
    - name: https
      port: 8787
      targetPort: https
      appProtocol: https
    - name: http-metrics
      port: 8789
      targetPort: http-metrics
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "assent.gatewaySelector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    {{- range $port, $peers := dict "https" ($gateway.networkPolicy).clients "http-metrics" .Values.networkPolicy.monitoring }}
    - ports:
        - port: {{ $port }}
      {{- with $peers }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "assent.selector" . | nindent 14 }}
      ports:
        - port: grpc
    {{- include "assent.dnsEgress" . | nindent 4 }}
    {{- with ($gateway.networkPolicy).egress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/instance: {{ include "assent.name" . }}
      app.kubernetes.io/component: gateway
  endpoints:
    - port: http-metrics
{{- end }}
{{- end }}
