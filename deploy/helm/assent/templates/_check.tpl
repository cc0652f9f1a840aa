{{/* Checks that the schema cannot express, or cannot explain clearly. */}}
{{- define "assent.check" -}}
{{- $v := .Values -}}
{{- if not $v.origin }}
{{- fail "origin is missing: set the ledger's permanent name, such as ledger.example/fleet" }}
{{- end }}
{{- if not $v.rootKey }}
{{- fail "rootKey is missing: generate a root key offline with `assent keys root --out root.key`, and set rootKey to the content of root.pub" }}
{{- end }}
{{- if not $v.image.repository }}
{{- fail "image.repository is missing: build the image with `make image`, push it to your registry, and set image.repository" }}
{{- end }}
{{- if not $v.keys.secret }}
{{- fail "keys.secret is missing: generate the keys once with `assent keys log --out log.key` and `openssl rand -hex 32 > storage.key`, create a secret with `kubectl create secret generic assent-keys --from-file log.key --from-file storage.key`, and set keys.secret to its name" }}
{{- end }}
{{- if and $v.replicas (lt (int $v.replicas) (int $v.founders)) }}
{{- fail (printf "replicas is %d, but founders is %d: the cluster forms only when all of its founders are running" (int $v.replicas) (int $v.founders)) }}
{{- end }}
{{- if and $v.replicas (eq (mod (int $v.replicas) 2) 0) }}
{{- fail (printf "replicas is %d: an even number of nodes tolerates no more failures than the odd number below it; set 3 or 5" (int $v.replicas)) }}
{{- end }}
{{- if and $v.settings.backup (not (or $v.backup.url $v.backup.claim)) }}
{{- fail "settings.backup is set, but backups are disabled: set backup.url to a bucket, or backup.claim to a ReadWriteMany claim" }}
{{- end }}
{{- if and $v.backup.url $v.backup.claim }}
{{- fail "backup.url and backup.claim are both set: the backup is stored in one place, so unset one of them" }}
{{- end }}
{{- if and $v.backup.url (eq (include "assent.bucket" $v.backup.url) (include "assent.bucket" $v.anchor.url)) }}
{{- fail "backup.url is in the archive's bucket, from which erased data cannot be deleted: use a separate bucket without Object Lock" }}
{{- end }}
{{- if and ($v.rehearsal).schedule (not (or $v.backup.url $v.backup.claim)) }}
{{- fail "rehearsal.schedule is set, but backups are disabled: set backup.url or backup.claim" }}
{{- end }}
{{- if ($v.restore).enabled }}
{{- if and (or $v.restore.beforeEntry $v.restore.beforeTime) (not $v.restore.acceptLoss) }}
{{- fail "restore.beforeEntry and restore.beforeTime lose the later entries: confirm with restore.acceptLoss" }}
{{- end }}
{{- if $v.replicas }}
{{- fail "restore.enabled needs replicas: 0, because no node may run during a restore; see docs/operating/kubernetes.md" }}
{{- end }}
{{- if not (or $v.backup.url $v.backup.claim $v.restore.fromClaim) }}
{{- fail "there is nothing to restore from: set backup.url or backup.claim, or set restore.fromClaim to a surviving node's claim" }}
{{- end }}
{{- if ge (int $v.restore.node) (int $v.founders) }}
{{- fail "restore.node must be below founders: the other nodes look for the ledger among the founders" }}
{{- end }}
{{- if eq ($v.restore.fromClaim | default "") (printf "data-%s-%d" (include "assent.name" .) (int $v.restore.node)) }}
{{- fail "restore.fromClaim is the claim to restore into: choose another pod with restore.node" }}
{{- end }}
{{- else if ($v.restore).lineage }}
{{- fail "restore.lineage is set without restore.enabled: set both to finish a restore, and neither afterwards" }}
{{- end }}
{{- if and $v.certificates.certManager $v.certificates.secret }}
{{- fail "certificates.certManager and certificates.secret are both set: the nodes have one certificate, so unset one of them" }}
{{- end }}
{{- if not (or $v.certificates.certManager $v.certificates.secret) }}
{{- fail "the nodes have no certificate: set certificates.certManager to true, or set certificates.secret to a secret with ca.crt, tls.crt and tls.key" }}
{{- end }}
{{- if and $v.anchor.claim $v.anchor.storageClass }}
{{- fail "anchor.claim and anchor.storageClass are both set: keep the claim to use an existing volume, or the class to create a new one" }}
{{- end }}
{{- if not (or $v.anchor.url $v.anchor.claim $v.anchor.storageClass) }}
{{- fail "the nodes share no storage for the archive: set anchor.url to a bucket, anchor.claim to a ReadWriteMany claim, or anchor.storageClass to a class that supports ReadWriteMany" }}
{{- end }}
{{- if and $v.anchor.url (or $v.anchor.claim $v.anchor.storageClass) }}
{{- fail "anchor.url and a volume are both set: the archive is stored in one place, so unset anchor.claim and anchor.storageClass" }}
{{- end }}
{{- if and (hasPrefix "s3:" $v.anchor.url) (ne ($v.anchor.lock.mode | default "") "none") (not (and $v.anchor.lock.mode $v.anchor.lock.days)) }}
{{- fail "anchor.lock needs a mode and days: set the archive's S3 Object Lock retention, such as {mode: compliance, days: 365}" }}
{{- end }}
{{- if and (or $v.anchor.url $v.backup.url $v.anchor.witnesses $v.anchor.timeAuthorities) $v.networkPolicy.enabled (not $v.networkPolicy.egress) }}
{{- fail "the network policy blocks the nodes' access to their bucket, witnesses or timestamp authorities: allow it in networkPolicy.egress, such as [{ports: [{port: 443}]}]" }}
{{- end }}
{{- if ($v.gateway).enabled }}
{{- $gateway := $v.gateway }}
{{- if and $gateway.callers (not $gateway.tokenSecret) }}
{{- fail "gateway.tokenSecret is missing: run `assent credential issue --tenant TENANT --name gateway --role agent --out token` and `kubectl create secret generic assent-gateway-token --from-file token`, and set gateway.tokenSecret to the secret's name" }}
{{- end }}
{{- if not (or $gateway.callers ($gateway.workloadIdentity).tenant) }}
{{- fail "gateway.callers is missing: list each agent's subject, and a secret with the token that it sends; or set gateway.workloadIdentity.tenant to accept the pods' own tokens" }}
{{- end }}
{{- if and ($gateway.workloadIdentity).tenant (not $v.issuers) }}
{{- fail "gateway.workloadIdentity needs issuers, such as [{url: https://kubernetes.default.svc.cluster.local, inCluster: true}]" }}
{{- end }}
{{- range $gateway.callers }}
{{- if eq .secret $gateway.tokenSecret }}
{{- fail "a caller's secret is gateway.tokenSecret, with which that agent could act as any other: give it its own token" }}
{{- end }}
{{- end }}
{{- if not (or $gateway.certificateSecret $v.certificates.certManager) }}
{{- fail "the gateway has no certificate: set gateway.certificateSecret to a secret with ca.crt, tls.crt and tls.key" }}
{{- end }}
{{- if eq ($gateway.certificateSecret | default "") (include "assent.certificate" .) }}
{{- fail "gateway.certificateSecret is the nodes' certificate, with which the gateway could act as a node: give it its own" }}
{{- end }}
{{- if and $v.networkPolicy.enabled (regexMatch "(?m)^[^#]*(https?|postgres(ql)?)://|(?m)^[^#]*postgres *=" ($gateway.config | default "")) (not ($gateway.networkPolicy).egress) }}
{{- fail "the network policy blocks the gateway's tools: allow them in gateway.networkPolicy.egress, such as [{ports: [{port: 443}]}]" }}
{{- end }}
{{- end }}
{{- if ($v.console).enabled }}
{{- $console := $v.console }}
{{- if not $console.monitorSecret }}
{{- fail "console.monitorSecret is missing: run `assent credential issue --tenant - --name console --role monitor --out token` and `kubectl create secret generic assent-console-monitor --from-file token`, and set console.monitorSecret to the secret's name" }}
{{- end }}
{{- if and (gt ($console.replicas | default 1 | int) 1) (not $console.sharedClaim) }}
{{- fail "console.sharedClaim is missing: several replicas need an existing ReadWriteMany claim for sign-ins and the record of sent notifications" }}
{{- end }}
{{- if not (or $console.certificateSecret $v.certificates.certManager) }}
{{- fail "the console has no client certificate: set console.certificateSecret to a secret with ca.crt, tls.crt and tls.key" }}
{{- end }}
{{- if eq ($console.certificateSecret | default "") (include "assent.certificate" .) }}
{{- fail "console.certificateSecret is the nodes' certificate, with which the console could act as a node: give it a client certificate" }}
{{- end }}
{{- if and (or ($console.ingress).enabled $console.notificationsSecret) (not $console.url) }}
{{- fail "console.url is missing: the ingress and the links in notifications need the console's address, such as https://assent.example.com" }}
{{- end }}
{{- if and $console.notificationsSecret $v.networkPolicy.enabled (not ($console.networkPolicy).egress) }}
{{- fail "the network policy blocks the console's notifications: allow them in console.networkPolicy.egress, such as [{ports: [{port: 443}]}]" }}
{{- end }}
{{- end }}
{{- end }}
