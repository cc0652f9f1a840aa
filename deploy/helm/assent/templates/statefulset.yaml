{{- $name := include "assent.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "assent.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # One after the other they would wait for a node that is ready only with the others.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # A node that has just caught up leads or follows for a moment before the next one goes.
  minReadySeconds: 10
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels:
      {{- include "assent.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- include "assent.selector" . | nindent 8 }}
      annotations:
        # The configuration is read at the start only.
        checksum/config: {{ printf "%s%s%s" (include "assent.config" .) .Values.rootKey .Values.anchor.ca | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- with .Values.serviceAccount }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      automountServiceAccountToken: false
      # The variables that it would add are named after services, and the node reads variables that begin with ASSENT_.
      enableServiceLinks: false
      # A node that stops hands over, then answers what is under way.
      terminationGracePeriodSeconds: 60
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key, $when := dict "kubernetes.io/hostname" .Values.spread.hosts "topology.kubernetes.io/zone" .Values.spread.zones }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $when }}
          labelSelector:
            matchLabels:
              {{- include "assent.selector" $ | nindent 14 }}
        {{- end }}
      securityContext:
        {{- include "assent.podSecurity" . | nindent 8 }}
      containers:
        - name: assentd
          image: {{ include "assent.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [run, --config, /etc/assent/assentd.toml, --log-format, json]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- with .Values.log }}
            - name: ASSENT_LOG
              value: {{ . | quote }}
            {{- end }}
            {{- if .Values.anchor.ca }}
            - name: SSL_CERT_FILE
              value: /etc/assent/anchor-ca.pem
            - name: SSL_CERT_DIR
              value: /etc/ssl/certs
            {{- end }}
          {{- with .Values.anchor.credentialsSecret }}
          envFrom:
            - secretRef:
                name: {{ . | quote }}
          {{- end }}
          ports:
            - name: grpc
              containerPort: 7410
            - name: peer
              containerPort: 7411
            - name: http-metrics
              containerPort: 7412
            - name: https
              containerPort: 7413
          # Ten minutes to read its log and database; neither probe asks for the other nodes.
          startupProbe:
            httpGet:
              path: /health/live
              port: http-metrics
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /health/live
              port: http-metrics
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /health/ready
              port: http-metrics
            periodSeconds: 3
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            # Callers stop being sent here before the node stops taking them.
            preStop:
              sleep:
                seconds: 5
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- include "assent.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            {{- if not .Values.anchor.url }}
            - name: anchors
              mountPath: /anchors
            {{- end }}
            {{- if .Values.backup.claim }}
            - name: backups
              mountPath: /backups
            {{- end }}
            - name: config
              mountPath: /etc/assent
              readOnly: true
            - name: keys
              mountPath: /keys
              readOnly: true
            - name: certificates
              mountPath: /certificates
              readOnly: true
      volumes:
        {{- if not .Values.anchor.url }}
        - name: anchors
          persistentVolumeClaim:
            claimName: {{ .Values.anchor.claim | default (printf "%s-anchors" $name) }}
        {{- end }}
        {{- with .Values.backup.claim }}
        - name: backups
          persistentVolumeClaim:
            claimName: {{ . }}
        {{- end }}
        - name: config
          configMap:
            name: {{ $name }}
        - name: keys
          secret:
            secretName: {{ .Values.keys.secret }}
            # Read by the process's group and by nobody else. Whatever else the secret has stays outside.
            defaultMode: 0440
            items:
              {{- range concat (list "log.key" "storage.key") .Values.keys.earlier }}
              - key: {{ . }}
                path: {{ . }}
              {{- end }}
        - name: certificates
          secret:
            secretName: {{ include "assent.certificate" . }}
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.data.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.data.size }}
