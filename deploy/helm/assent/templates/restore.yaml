{{- if (.Values.restore).enabled -}}
{{- $name := include "assent.name" . -}}
{{- $restore := .Values.restore -}}
{{- $pod := printf "%s-%d" $name (int $restore.node) -}}
{{- $labels := dict "app.kubernetes.io/name" "assent" "app.kubernetes.io/instance" $name "app.kubernetes.io/component" "restore" -}}
{{- $others := list -}}
{{- range $restore.otherNodes }}
{{- $other := printf "%s-%d" $name (int .) }}
{{- if or (eq $other $pod) (eq (print "data-" $other) $restore.fromClaim) }}
{{- fail "restore.otherNodes must include neither restore.node nor the node of restore.fromClaim" }}
{{- end }}
{{- $others = append $others $other }}
{{- end }}
{{- range $pod := prepend $others $pod }}
---
# The StatefulSet finds this claim by its name, and it outlives the restore.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $pod }}
  labels:
    {{- include "assent.selector" $ | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    argocd.argoproj.io/compare-options: IgnoreExtraneous
spec:
  {{- include "assent.claim" $ | trim | nindent 2 }}
{{- end }}
{{- with $restore.lineage }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-lineage
  labels:
    {{- include "assent.labels" $ | nindent 4 }}
data:
  signed: {{ toJson . }}
{{- end }}
{{- range $pod := prepend (empty $restore.lineage | ternary $others list) $pod }}
{{- $isOther := has $pod $others }}
{{- with $ }}
---
# First NAME-restore fills the volume and prints the lineage, and each POD-identity prints an identity. Then NAME-lineage puts the signed
# lineage into the archive.
apiVersion: batch/v1
kind: Job
metadata:
  {{- if $isOther }}
  name: {{ $pod }}-identity
  {{- else }}
  name: {{ $name }}-{{ empty $restore.lineage | ternary "restore" "lineage" }}
  {{- end }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  # A failure needs an operator, and there must be only one log to take the lineage from.
  backoffLimit: 0
  template:
    metadata:
      labels:
        {{- merge (dict) $labels .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      {{- include "assent.pod" . | trim | nindent 6 }}
      securityContext:
        {{- include "assent.podSecurity" . | nindent 8 }}
      containers:
        - name: assentd
          args:
            - {{ ternary "init" "restore" $isOther }}
            - --config=/etc/assent/assentd.toml
            {{- if $restore.lineage }}
            - --lineage=/restore/signed
            {{- with $restore.skipEntries }}
            - {{ printf "--skip-entries=%s" . | quote }}
            {{- end }}
            {{- else if $isOther }}
            - --reuse
            {{- else }}
            - {{ empty $restore.fromClaim | ternary (.Values.backup.url | default "/backups") "/restore/ledger" | printf "--from=%s" | quote }}
            - --out=/data/restored
            - --print-lineage
            {{- with $restore.beforeEntry }}
            - --before-entry={{ int64 . }}
            {{- end }}
            {{- with $restore.beforeTime }}
            - {{ printf "--before-time=%s" . | quote }}
            {{- end }}
            {{- if $restore.acceptLoss }}
            - --accept-loss
            {{- end }}
            {{- end }}
          {{- include "assent.jobContainer" (list . $pod) | nindent 10 }}
          volumeMounts:
            {{- include "assent.mounts" . | trim | nindent 12 }}
            {{- if and (not $isOther) (or $restore.lineage $restore.fromClaim) }}
            - name: restore
              mountPath: /restore
            {{- end }}
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: data-{{ $pod }}
        {{- include "assent.volumes" . | trim | nindent 8 }}
        {{- if $restore.lineage }}
        - name: restore
          configMap:
            name: {{ $name }}-lineage
        {{- else if and (not $isOther) $restore.fromClaim }}
        - name: restore
          persistentVolumeClaim:
            claimName: {{ $restore.fromClaim }}
        {{- end }}
{{- end }}
{{- end }}
{{- include "assent.jobPolicy" (list . $labels) }}
{{- end }}
