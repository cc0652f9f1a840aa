{{- if (.Values.audit).schedule -}}
{{- $name := include "assent.name" . -}}
{{- /* Another name keeps the pod out of the rules for traffic between nodes. */ -}}
{{- $labels := dict "app.kubernetes.io/name" "assent-audit" "app.kubernetes.io/instance" $name "app.kubernetes.io/component" "audit" -}}
{{- /* It gets neither the nodes' keys nor their backup. */ -}}
{{- $withheld := list "backups" "keys" "certificates" "api-server" -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ trunc 46 $name }}-audit
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.audit.schedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0
      # A job that hangs would block all later ones.
      activeDeadlineSeconds: {{ .Values.audit.deadlineSeconds | default 21600 | int64 }}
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
            - name: audit
              command: [/usr/bin/assent]
              args:
                - anchor
                - fetch
                - /data/archive
                - {{ printf "--storage=%s" (.Values.anchor.url | default "file:///anchors") | toJson }}
                - {{ printf "--origin=%s" .Values.origin | toJson }}
                - --root-key=/etc/assent/root.pub
                - --verify=/data/state
                - --
                {{- range .Values.anchor.witnesses }}
                - {{ printf "--witness=%s" .key | toJson }}
                {{- end }}
                {{- range $index, $_ := .Values.anchor.timeAuthorities }}
                - --time-authority=/etc/assent/time-authority-{{ $index }}.pem
                {{- end }}
                {{- range .Values.audit.options }}
                - {{ toJson . }}
                {{- end }}
              {{- include "assent.jobContainer" (list . (printf "%s-audit" $name)) | nindent 14 }}
              volumeMounts:
                {{- range include "assent.mounts" . | fromYamlArray }}
                {{- if eq .name "anchors" }}{{ $_ := set . "readOnly" true }}{{ end }}
                {{- if not (has .name $withheld) }}
                - {{ toJson . }}
                {{- end }}
                {{- end }}
          volumes:
            - name: data
              persistentVolumeClaim:
                claimName: {{ required "audit.schedule needs audit.claim, for the copy of the archive and the saved state" .Values.audit.claim | quote }}
            {{- range include "assent.volumes" . | fromYamlArray }}
            {{- if not (has .name $withheld) }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
{{- include "assent.jobPolicy" (list . $labels) }}
{{- end }}
