{{- if .Values.certificates.certManager -}}
{{- $name := include "assent.name" . -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
{{- $issuer := .Values.certificates.issuer -}}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-tls
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-tls
  duration: 2160h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  usages: [digital signature, server auth, client auth]
  uris:
    {{- range $index := until (int (max .Values.replicas .Values.founders)) }}
    - spiffe://assent/node/{{ $name }}-{{ $index }}
    {{- end }}
  dnsNames:
    # The first is for traffic between nodes, the last for `kubectl port-forward`.
    - "*.{{ include "assent.peers" . }}"
    - {{ include "assent.peers" . }}
    - {{ $service }}.svc.{{ .Values.clusterDomain }}
    - {{ $service }}.svc
    - {{ $service }}
    - {{ $name }}
    {{- range .Values.certificates.dnsNames }}
    - {{ . | quote }}
    {{- end }}
    - localhost
  issuerRef:
    {{- if $issuer.name }}
    {{- toYaml $issuer | nindent 4 }}
    {{- else }}
    name: {{ $name }}-authority
    kind: Issuer
    group: cert-manager.io
    {{- end }}
{{- if not $issuer.name }}
---
# The ledger's dedicated certificate authority, which lasts as long as its secret.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-authority
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-authority
  isCA: true
  commonName: Assent {{ .Values.origin | trunc 57 }}
  duration: 87600h
  # A new key would require reissuing every certificate at the same time.
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Never
  issuerRef:
    name: {{ $name }}-self-signed
    kind: Issuer
    group: cert-manager.io
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-authority
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  ca:
    secretName: {{ $name }}-authority
---
# The operator's client certificate. It only admits the connection; the token determines the permissions.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-operator
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-operator
  commonName: operator
  duration: 2160h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  usages: [digital signature, client auth]
  issuerRef:
    name: {{ $name }}-authority
    kind: Issuer
    group: cert-manager.io
{{- end }}
{{- end }}
