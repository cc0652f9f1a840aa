{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "assent.name" . }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "assent.selector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    # Traffic between nodes, and `helm test`.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: assent
              app.kubernetes.io/instance: {{ include "assent.name" . }}
      ports:
        - port: grpc
        - port: peer
    - ports:
        - port: grpc
        - port: https
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports:
        - port: http-metrics
      {{- with .Values.networkPolicy.monitoring }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if (.Values.console).enabled }}
    - from:
        - podSelector:
            matchLabels:
              {{- include "assent.consoleSelector" . | nindent 14 }}
      ports:
        - port: grpc
    {{- end }}
    {{- if (.Values.gateway).enabled }}
    - from:
        - podSelector:
            matchLabels:
              {{- include "assent.gatewaySelector" . | nindent 14 }}
      ports:
        - port: grpc
    {{- end }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "assent.selector" . | nindent 14 }}
      ports:
        - port: grpc
        - port: peer
    {{- include "assent.egress" . | nindent 4 }}
{{- end }}
