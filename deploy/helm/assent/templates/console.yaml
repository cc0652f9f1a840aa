{{- if (.Values.console).enabled -}}
{{- $ledger := include "assent.name" . -}}
{{- $name := printf "%s-console" $ledger -}}
{{- /* Defaults are repeated here, because `helm upgrade --reuse-values` ignores new ones in values.yaml. */ -}}
{{- $console := .Values.console -}}
{{- $scheme := $console.tlsSecret | empty | ternary "http" "https" -}}
{{- $replicas := $console.replicas | default 1 | int -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
data:
  client.toml: |
    # The founders by name: the service has no endpoints during an outage, which the console must be able to show.
    endpoints = [
    {{- range $index := until (int .Values.founders) }}
        "{{ $ledger }}-{{ $index }}.{{ include "assent.peers" $ }}:7410",
    {{- end }}
    ]
    ca = "/certificates/ca.crt"
    cert = "/certificates/tls.crt"
    key = "/certificates/tls.key"
    origin = {{ toJson .Values.origin }}
    root_key = {{ toJson .Values.rootKey }}
{{- if eq $replicas 1 }}
---
# The index, which can be rebuilt, encrypted sign-ins, and the notifications that are not delivered yet.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  {{- include "assent.consoleClaim" $console | nindent 2 }}
{{- end }}
---
apiVersion: apps/v1
kind: {{ eq $replicas 1 | ternary "Deployment" "StatefulSet" }}
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
    app.kubernetes.io/component: console
spec:
  replicas: {{ $replicas }}
  {{- if eq $replicas 1 }}
  strategy:
    type: Recreate
  {{- else }}
  # Each replica has its own index and queue.
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "assent.consoleClaim" $console | nindent 8 }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "assent.consoleSelector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- include "assent.consoleSelector" . | nindent 8 }}
      annotations:
        # The ledger's identity is read only at startup.
        checksum/ledger: {{ printf "%s %s" .Values.origin .Values.rootKey | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- /* Without the nodes' cloud identity and init containers. */}}
      {{- include "assent.pod" (dict "Values" (omit .Values "serviceAccount" "initContainers")) | trim | nindent 6 }}
      securityContext:
        {{- include "assent.podSecurity" . | nindent 8 }}
      containers:
        - name: console
          image: {{ include "assent.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [assent-console]
          args:
            - --config=/etc/assent/client.toml
            - --listen={{ .Values.listen }}:7480
            - --metrics-listen={{ .Values.listen }}:7481
            - --public-url={{ $console.url | default (printf "%s://localhost:7480" $scheme) }}
            - --monitor-token-file=/monitor/token
            - --data-dir=/data/console
            {{- if $console.sharedClaim }}
            - --shared-dir=/shared/console
            {{- end }}
            - --index-days={{ $console.indexDays | default 30 | int }}
            - --session-lifetime={{ $console.sessionLifetime | default "12h" }}
            - --log-format=json
            {{- if $console.tlsSecret }}
            - --tls-cert=/tls/tls.crt
            - --tls-key=/tls/tls.key
            {{- end }}
            {{- if ($console.oidc).issuer }}
            {{- $oidc := $console.oidc }}
            {{- if and .Values.networkPolicy.enabled (not ($console.networkPolicy).egress) }}
            {{- fail "console.oidc.issuer needs a rule in console.networkPolicy.egress that allows the provider" }}
            {{- end }}
            - {{ printf "--oidc-issuer=%s" $oidc.issuer | quote }}
            - {{ required "console.oidc.issuer needs console.oidc.clientId" $oidc.clientId | printf "--oidc-client-id=%s" | quote }}
            {{- range $oidc.tenants }}
            - {{ printf "--oidc-tenant=%s" . | quote }}
            {{- else }}
            {{- fail "console.oidc.issuer needs console.oidc.tenants" }}
            {{- end }}
            {{- range $oidc.scopes }}
            - {{ printf "--oidc-scope=%s" . | quote }}
            {{- end }}
            {{- range $key, $value := $oidc.parameters }}
            - {{ printf "--oidc-parameter=%s=%s" $key $value | quote }}
            {{- end }}
            {{- if $oidc.existingSecret }}
            - --oidc-client-secret-file=/oidc/client-secret
            {{- end }}
            {{- if $oidc.caSecret }}
            - --oidc-ca=/oidc-ca/ca.crt
            {{- end }}
            {{- end }}
            {{- if $console.notificationsSecret }}
            - --notify=/notifications/notify.toml
            {{- end }}
          env:
            # For SQLite's temporary files; the root file system is read-only.
            - name: TMPDIR
              value: /data
            {{- with .Values.log }}
            - name: ASSENT_LOG
              value: {{ . | quote }}
            {{- end }}
          ports:
            - name: web
              containerPort: 7480
            - name: http-metrics
              containerPort: 7481
          {{- range list "readinessProbe" "livenessProbe" }}
          {{ . }}:
            httpGet:
              path: /healthz
              port: web
              scheme: {{ upper $scheme }}
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          resources:
            {{- $console.resources | default (dict "requests" (dict "cpu" "100m" "memory" "256Mi") "limits" (dict "memory" "2Gi")) | toYaml | nindent 12 }}
          securityContext:
            {{- include "assent.containerSecurity" . | nindent 12 }}
          {{- $secrets := dict "certificates" ($console.certificateSecret | default $name) "monitor" $console.monitorSecret "tls" $console.tlsSecret "notifications" $console.notificationsSecret "oidc" ($console.oidc).existingSecret "oidc-ca" ($console.oidc).caSecret }}
          volumeMounts:
            - name: data
              mountPath: /data
            {{- if $console.sharedClaim }}
            - name: shared
              mountPath: /shared
            {{- end }}
            - name: config
              mountPath: /etc/assent
              readOnly: true
            {{- range $volume, $secret := $secrets }}
            {{- if $secret }}
            - name: {{ $volume }}
              mountPath: /{{ $volume }}
              readOnly: true
            {{- end }}
            {{- end }}
      volumes:
        {{- if eq $replicas 1 }}
        - name: data
          persistentVolumeClaim:
            claimName: {{ $name }}
        {{- end }}
        {{- with $console.sharedClaim }}
        - name: shared
          persistentVolumeClaim:
            claimName: {{ . }}
        {{- end }}
        - name: config
          configMap:
            name: {{ $name }}
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret:
            secretName: {{ $secret }}
            defaultMode: 0440
        {{- end }}
        {{- end }}
{{- if not $console.certificateSecret }}
---
# A client certificate. It only admits the connection, and cannot act as a node.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}
  commonName: console
  duration: 2160h
  privateKey:
    algorithm: ECDSA
    size: 256
    rotationPolicy: Always
  usages: [digital signature, client auth]
  issuerRef:
    {{- if .Values.certificates.issuer.name }}
    {{- toYaml .Values.certificates.issuer | nindent 4 }}
    {{- else }}
    name: {{ $ledger }}-authority
    kind: Issuer
    group: cert-manager.io
    {{- end }}
{{- end }}
{{- end }}
