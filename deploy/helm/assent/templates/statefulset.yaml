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
  # Ordered startup would deadlock: the first node becomes ready only when the others run.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # Lets a node that has just caught up run for a moment before the next one restarts.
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
        # The configuration is read only at startup.
        checksum/config: {{ printf "%s%s%s" (include "assent.config" .) .Values.rootKey .Values.anchor.ca | sha256sum }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "assent.pod" . | trim | nindent 6 }}
      # A stopping node transfers leadership, then completes in-flight requests.
      terminationGracePeriodSeconds: 60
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
            {{- with include "assent.env" . | trim }}
            {{- . | nindent 12 }}
            {{- end }}
          {{- with include "assent.envFrom" . | trim }}
          envFrom:
            {{- . | nindent 12 }}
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
          # Ten minutes to read its log and database; neither probe depends on the other nodes.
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
            # Lets the service stop routing to this pod before the node stops accepting requests.
            preStop:
              sleep:
                seconds: 5
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- include "assent.containerSecurity" . | nindent 12 }}
          volumeMounts:
            {{- include "assent.mounts" . | trim | nindent 12 }}
      volumes:
        {{- include "assent.volumes" . | trim | nindent 8 }}
  volumeClaimTemplates:
    # The API server adds apiVersion and kind; without them here, tools such as Argo CD report a difference forever.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        {{- include "assent.claim" . | trim | nindent 8 }}
