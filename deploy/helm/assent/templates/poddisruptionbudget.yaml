apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "assent.name" . }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  # An unhealthy pod must not block draining its host.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "assent.selector" . | nindent 6 }}
