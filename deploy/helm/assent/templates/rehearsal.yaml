{{- if (.Values.rehearsal).schedule -}}
{{- $name := include "assent.name" . -}}
{{- /* Another name keeps the pod out of the rules for traffic between nodes. */ -}}
{{- $labels := dict "app.kubernetes.io/name" "assent-rehearsal" "app.kubernetes.io/instance" $name "app.kubernetes.io/component" "rehearsal" -}}
{{- $mounts := include "assent.mounts" . | fromYamlArray -}}
{{- range $mounts }}{{ if has .name (list "anchors" "backups") }}{{ $_ := set . "readOnly" true }}{{ end }}{{ end -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ trunc 42 $name }}-rehearsal
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.rehearsal.schedule | quote }}
  suspend: {{ (.Values.restore).enabled | default false }}
  concurrencyPolicy: Forbid
  # A finished pod keeps its volume.
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 1
  jobTemplate:
    spec:
      backoffLimit: 0
      # A rehearsal that hangs would block all later ones.
      activeDeadlineSeconds: {{ .Values.rehearsal.deadlineSeconds | default 21600 | int64 }}
      template:
        metadata:
          labels:
            {{- merge (dict) $labels .Values.podLabels | toYaml | nindent 12 }}
          {{- with .Values.podAnnotations }}
          annotations:
            {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          restartPolicy: Never
          {{- include "assent.pod" . | trim | nindent 10 }}
          securityContext:
            {{- include "assent.podSecurity" . | nindent 12 }}
          containers:
            - name: assentd
              args: [rehearse, --config=/etc/assent/assentd.toml, --scratch=/data]
              {{- include "assent.jobContainer" (list . (printf "%s-0" $name)) | nindent 14 }}
              volumeMounts:
                {{- toYaml $mounts | nindent 16 }}
          volumes:
            - name: data
              ephemeral:
                volumeClaimTemplate:
                  spec:
                    {{- include "assent.claim" . | trim | nindent 20 }}
            {{- include "assent.volumes" . | trim | nindent 12 }}
{{- include "assent.jobPolicy" (list . $labels) }}
{{- end }}
