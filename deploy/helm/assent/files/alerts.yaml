# Alert rules for Prometheus. The chart installs them; without the Prometheus operator, list this file under `rule_files`.
#
# The nodes of one ledger share one `job`; `cluster` and `namespace` distinguish ledgers in a Prometheus that monitors several clusters.
groups:
  - name: assent
    rules:
      # Uses the quorum metric, because a partitioned leader still reports itself as leader. Keeps firing after all nodes are lost.
      - alert: AssentNoLeader
        expr: |
          max by (cluster, namespace, job) (
            assent_raft_quorum or 0 * last_over_time(assent_raft_quorum[1d])
          ) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The ledger of {{ $labels.job }} has no leader and records nothing.
          description: >-
            The voters have no quorum. Start the nodes that are down, then check the network between the nodes and their certificates. Each
            node's /health/ready reports the reason.

      - alert: AssentNodeDown
        expr: up == 0 and on (cluster, namespace, job) group by (cluster, namespace, job) (assent_raft_leader)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The node {{ $labels.instance }} of {{ $labels.job }} is not responding.
          description: >-
            A cluster of three nodes cannot tolerate another failure. Check the node's log. If its disk is lost, replace it with a new node;
            never restore a single node from a backup.

      - alert: AssentNodeCutOff
        # Compares with the other nodes' index two minutes ago, so that scrape timing does not matter.
        expr: |
          assent_raft_applied_index < on (cluster, namespace, job) group_left ()
            max by (cluster, namespace, job) (assent_raft_applied_index offset 2m)
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: The node {{ $labels.instance }} of {{ $labels.job }} is running but not replicating.
          description: >-
            It is partitioned or lagging by minutes, and does not count towards a quorum. Check its /health/ready, the network between the
            nodes and their certificates. A new node lags until it has copied the ledger.

      - alert: AssentHeld
        # A node without entries waits for its ledger to be created, or for a copy of it.
        expr: assent_held == 1 and assent_entries > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The ledger on {{ $labels.instance }} refuses writes.
          description: >-
            After a restart of all nodes, the archive has later entries than the nodes or cannot be read; /health/ready reports which. Start
            the nodes that have the later entries, or fix the archive. Run `assent cluster resume` only if those entries are permanently lost.

      - alert: AssentFenced
        expr: assent_fenced == 1
        labels:
          severity: critical
        annotations:
          summary: The node {{ $labels.instance }} is fenced.
          description: >-
            A quorum of the other nodes contradicts its ledger, so it has permanently stopped serving and signing. Keep its data for
            investigation, and replace it with a new node.

      - alert: AssentOutdated
        expr: assent_outdated == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The node {{ $labels.instance }} needs a newer release.
          description: >-
            This node cannot apply entries that a newer release committed. Upgrade it to the release that the other nodes run.

      - alert: AssentTaskFailed
        expr: assent_task_failed == 1
        labels:
          severity: critical
        annotations:
          summary: The background task {{ $labels.task }} of {{ $labels.instance }} has failed.
          description: >-
            The node still serves requests, but this task's work is not being done. Restart the node, and report the error in its log.

      - alert: AssentDiskFilling
        expr: assent_disk_time_left_seconds < 4 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} lasts {{ $value | humanizeDuration }} at the present rate.
          description: >-
            Enlarge the volumes of all nodes, because they fill at the same rate, or set or shorten `history.keep`. `assent doctor` shows the
            rate.

      - alert: AssentPruningBlocked
        expr: assent_pruning_blocked == 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot prune old entries."
          description: >-
            Its disk usage grows until pruning resumes. `assent doctor` names the cause.

      - alert: AssentColdReadsFailing
        expr: increase(assent_cold_read_failures_total[15m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} failed to read pruned entries from the archive."
          description: >-
            The archive is unreachable, or an object is missing or altered. Decisions are not affected. Check the storage, and verify the
            archive with `assent-verify`.

      - alert: AssentArchiveDamaged
        expr: assent_archive_damaged == 1
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} found pruned entries that are damaged or unreadable in the archive."
          description: >-
            The archive has their only copy. Decisions are not affected. `assent doctor` names the span; check the storage, verify the
            archive with `assent-verify`, and restore damaged objects from a replica of the storage.

      - alert: AssentDiskFull
        expr: assent_disk_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The free disk space of {{ $labels.instance }} is below its reserve.
          description: >-
            The node refuses calls until space is freed. Enlarge the volume, or remove unrelated files from it. Never delete the node's
            files.

      - alert: AssentSealLate
        expr: |
          max by (cluster, namespace, job) (assent_sealed_size)
            > max by (cluster, namespace, job) (assent_cosigned_size)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The newest seal of {{ $labels.job }} is not co-signed.
          description: >-
            Too few nodes co-sign, or the leader lacks the log key, so no new entries reach the archive. Start the nodes that are down. The
            leader's log reports what blocks sealing.

      - alert: AssentAnchorLate
        expr: assent_archive_trouble == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The node {{ $labels.instance }} cannot use the archive.
          description: >-
            Sealed spans wait on the nodes' disks until the bucket or shared directory is writable. `assent anchor status` reports the cause
            and the backlog.

      - alert: AssentStorageNotWriteOnce
        expr: max by (cluster, namespace, job) (assent_storage_failed) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The storage of {{ $labels.job }} does not enforce its locks.
          description: >-
            The lock test of `assent doctor` failed: anyone with delete permission can remove sealed spans. Fix or replace the bucket, and run
            `assent doctor` again.

      - alert: AssentNotAttested
        expr: max by (cluster, namespace, job) (assent_attesters_failing) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A witness or timestamp authority is not attesting {{ $labels.job }}.
          description: >-
            Newer entries lack its attestation until it recovers. `assent anchor status` reports which one is failing, and its response.

      - alert: AssentBackupLate
        expr: assent_backup_behind_seconds > 60
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The backup of {{ $labels.job }} lags by {{ $value | humanizeDuration }}.
          description: >-
            Entries that are not backed up would be lost with the nodes. Give all nodes write access to the backup; the leader's log
            reports the cause.

      - alert: AssentBackupBroken
        expr: assent_backup_broken == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The backup of {{ $labels.job }} has a missing or damaged copy.
          description: >-
            The leader has not been able to replace it, and a restore may fail. Check the backup's storage and the leader's log.

      - alert: AssentDiskLow
        expr: assent_disk_free_bytes / assent_disk_total_bytes < 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free.
          description: >-
            Enlarge the volumes of all nodes before they reach their reserve and stop recording.

      - alert: AssentNodeSick
        expr: assent_sick == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The node {{ $labels.instance }} is sick ({{ $labels.cause }}).
          description: >-
            For disk_stalled and apply_stuck, check its disk. For unreachable, check the network. For data_corrupt, replace the node.
            `assent doctor` has details.

      - alert: AssentErasureOverdue
        expr: assent_erasure_overdue == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Erased data is still in the files of {{ $labels.instance }} or in the backup.
          description: >-
            The deadline `erasure.within_minutes` has passed. Check the node's log, its free disk space and the backup's storage.

      - alert: AssentCertificateEnds
        # cert-manager renews a month before expiry: a certificate with two weeks left is not being renewed.
        expr: assent_certificate_ends_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          description: >-
            After it expires, other nodes and clients refuse to connect. Replace the certificate files, or find out why renewal fails
            (`kubectl describe certificate`). No restart is needed.

      - alert: AssentClockOff
        expr: abs(assent_clock_ahead_seconds) > 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}.
          description: >-
            Ledger time is the median of the voters' clocks, and stays correct while most of them are. Check the host's time synchronization.

      - alert: AssentVoterUnendorsed
        expr: max by (cluster, namespace, job) (assent_unendorsed_voters) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} of the voters of {{ $labels.job }} are not endorsed."
          description: >-
            A replacement node votes immediately, but cannot lead or co-sign until the root key endorses its keys. Until then, the next
            replacement stays a learner. Run `assent cluster endorse --root-secret root.key` on the machine with the root key.

      - alert: AssentOverloaded
        expr: sum by (cluster, namespace, job) (rate(assent_refused_total{code="OVERLOADED"}[5m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The ledger of {{ $labels.job }} is overloaded and rejects calls.
          description: >-
            Requests arrive faster than they commit, so callers are told to retry later. Check commit latency (`assent_commit_seconds`); the
            usual cause is a slow disk on one node.

      - alert: AssentQuotaExceeded
        # Every node counts the same recorded refusals.
        expr: max by (cluster, namespace, job, tenant, quota) (rate(assent_tenant_refusals_total[5m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Tenant {{ $labels.tenant }} of {{ $labels.job }} keeps exceeding its quota {{ $labels.quota }}.
          description: >-
            Requests over the quota are refused. `assent tenant usage` shows each tenant's use. Fix the tenant's agents, or raise the limit
            with `assent tenant quota`.
