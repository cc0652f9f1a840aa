{{- $name := include "assent.name" . -}}
# The nodes' DNS names. They are published for unready pods, because nodes must discover each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels:
    {{- include "assent.labels" . | nindent 4 }}
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "assent.selector" . | nindent 4 }}
  ports:
    - name: peer
      port: 7411
      targetPort: peer
    - name: grpc
      port: 7410
      targetPort: grpc
    - name: https
      port: 7413
      targetPort: https
    - name: http-metrics
      port: 7412
      targetPort: http-metrics
---
# For clients: any ready node forwards calls to the leader.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
    app.kubernetes.io/component: clients
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "assent.selector" . | nindent 4 }}
  ports:
    - name: grpc
      port: 7410
      targetPort: grpc
    - name: https
      port: 7413
      targetPort: https
