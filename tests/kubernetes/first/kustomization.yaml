# What the chart needs around the first image there was. Its nodes cannot find each other, nor read their name from the environment: each gets
# a configuration and an identity of its own before it starts.
resources: [rendered.yaml]
patches:
  - target: {kind: StatefulSet}
    patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata: {name: any}
      spec:
        template:
          spec:
            initContainers:
              - name: configuration
                image: localhost/busybox:1
                command:
                  - sh
                  - -c
                  - |
                    busybox cp /bin/busybox /own/busybox
                    busybox sed "s/\${POD_NAME}/$POD_NAME/; /^\[cluster\]/,/^\[tls\]/{/^\[tls\]/!d}" /shared/assentd.toml >/own/assentd.toml
                env: [{name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
                volumeMounts: [{name: config, mountPath: /shared}, {name: own, mountPath: /own}]
              - name: identity
                image: FIRST
                command:
                  - /own/busybox
                  - sh
                  - -c
                  - '[ -e /data/identity.json ] || assentd init --config /own/assentd.toml --out /data/identity.json'
                volumeMounts:
                  - {name: own, mountPath: /own}
                  - {name: data, mountPath: /data}
                  - {name: anchors, mountPath: /anchors}
                  - {name: keys, mountPath: /keys}
                  - {name: certificates, mountPath: /certificates}
            containers:
              - name: assentd
                args: [run, --config, /own/assentd.toml]
                volumeMounts: [{name: own, mountPath: /own}]
            volumes: [{name: own, emptyDir: {}}]
