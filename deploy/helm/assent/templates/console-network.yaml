{{- if (.Values.console).enabled -}}
{{- $name := printf "%s-console" (include "assent.name" .) -}}
{{- $console := .Values.console -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
    app.kubernetes.io/component: console
spec:
  selector:
    {{- include "assent.consoleSelector" . | nindent 4 }}
  ports:
    - name: web
      port: 7480
      targetPort: web
      appProtocol: {{ $console.tlsSecret | empty | ternary "http" "https" }}
    - name: http-metrics
      port: 7481
      targetPort: http-metrics
{{- if ($console.ingress).enabled }}
{{- $host := (urlParse $console.url).hostname }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
  {{- with $console.ingress.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $console.ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  tls:
    - hosts: [{{ $host | quote }}]
      {{- with $console.ingress.tlsSecret }}
      secretName: {{ . }}
      {{- end }}
  rules:
    - host: {{ $host | quote }}
      http:
        paths:
          - path: {{ (urlParse $console.url).path | trimSuffix "/" | default "/" }}
            pathType: Prefix
            backend:
              service:
                name: {{ $name }}
                port:
                  name: web
{{- end }}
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
      {{- include "assent.consoleSelector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    {{- range $port, $peers := dict "web" ($console.networkPolicy).clients "http-metrics" .Values.networkPolicy.monitoring }}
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
    {{- with ($console.networkPolicy).egress }}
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
      app.kubernetes.io/component: console
  endpoints:
    - port: http-metrics
{{- end }}
{{- end }}
