# Alert rules for Prometheus. The chart brings them; without the operator, name this file under `rule_files`.
#
# The nodes of one ledger have one `job`; `cluster` and `namespace` tell apart what a Prometheus of many clusters sees.
groups:
  - name: assent
    rules:
      # A leader that is cut off from the others still takes itself for one. The alert outlasts the loss of all nodes.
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
            No majority of the voters finds together. Start the nodes that are down; then look at the network between the nodes
            and at their certificates. The reasons under /health/ready of each node say what it misses.

      - alert: AssentNodeDown
        expr: up == 0 and on (cluster, namespace, job) group by (cluster, namespace, job) (assent_raft_leader)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The node {{ $labels.instance }} of {{ $labels.job }} does not answer.
          description: >-
            Of three nodes the ledger survives the loss of one: this is it. Its log says why it ended. A node whose disk is lost is
            replaced by a new one, never restored from a backup.

      - alert: AssentNodeCutOff
        # Compared with where the others were two minutes ago, so that the moments of the scrapes do not matter.
        expr: |
          assent_raft_applied_index < on (cluster, namespace, job) group_left ()
            max by (cluster, namespace, job) (assent_raft_applied_index offset 2m)
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: The node {{ $labels.instance }} of {{ $labels.job }} runs, but does not follow the others.
          description: >-
            It is cut off or minutes behind, and does not count towards a majority. Check /health/ready on it, the network between the
            nodes and their certificates. A new node is behind until it has its copy of the ledger.

      - alert: AssentHeld
        # A node without entries waits for its ledger to be created, or for a copy of it.
        expr: assent_held == 1 and assent_entries > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The ledger on {{ $labels.instance }} takes no new entries.
          description: >-
            After a start of all nodes the archive knows later entries than they do, or cannot be read. /health/ready says which.
            Start the nodes that have the later entries, or mend the archive; only when these are lost for good, go on with
            `assent cluster resume`.

      - alert: AssentFenced
        expr: assent_fenced == 1
        labels:
          severity: critical
        annotations:
          summary: The node {{ $labels.instance }} is fenced off.
          description: >-
            A quorum of the other nodes contradicts its record, so that it serves and signs nothing any more, for good. Keep its data for an
            investigation, and replace it with a new node.

      - alert: AssentOutdated
        expr: assent_outdated == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The node {{ $labels.instance }} needs a newer release.
          description: >-
            A newer release wrote what is committed, and this node cannot apply it. Give it the release that the other nodes run.

      - alert: AssentDiskFilling
        expr: predict_linear(assent_disk_free_bytes[6h], 4 * 86400) < 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within four days.
          description: >-
            That is at the rate of the last six hours. Enlarge the volumes of all nodes: they fill at the same rate.

      - alert: AssentDiskFull
        expr: assent_disk_full == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} is down to its reserve.
          description: >-
            Nothing new is recorded there until there is room. Enlarge the volume, or remove what
            others keep on it. Never delete files of the node.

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
            Too few nodes sign it, or the leader lacks the log key; auditors see no new entries until then. Start the nodes that are
            down. The leader's log says what holds sealing up.

      - alert: AssentAnchorLate
        expr: assent_archive_trouble == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The node {{ $labels.instance }} cannot use the archive.
          description: >-
            Sealed spans wait on the nodes' disks until the bucket or the shared folder can be written. `assent anchor status` says what is
            wrong with it, and how much waits.

      - alert: AssentStorageNotWriteOnce
        expr: max by (cluster, namespace, job) (assent_storage_failed) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The storage of {{ $labels.job }} does not keep its locks.
          description: >-
            `assent doctor` has tried it: whoever may delete there can remove sealed spans. Mend the bucket or move to another one, and
            run `assent doctor` again.

      - alert: AssentNotAttested
        expr: max by (cluster, namespace, job) (assent_attesters_failing) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A witness or time authority does not attest {{ $labels.job }}.
          description: >-
            Until it does, it vouches for none of the newer entries. `assent anchor status` says who it is and what it answers.

      - alert: AssentBackupLate
        expr: assent_backup_behind_seconds > 60
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The backup of {{ $labels.job }} lacks the last {{ $value | humanizeDuration }}.
          description: >-
            What it lacks would be lost with the nodes. Make the folder of `backup.directory` writable on all nodes; the log of the leader says
            what is wrong with it.

      - alert: AssentBackupBroken
        expr: assent_backup_broken == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The backup of {{ $labels.job }} has a missing or damaged copy.
          description: >-
            The leader has not managed to replace it, and a restore may fail. Check the backup's storage and the leader's log.

      - alert: AssentDiskLow
        expr: assent_disk_free_bytes / assent_disk_total_bytes < 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} has {{ $value | humanizePercentage }} free.
          description: >-
            Enlarge the volumes of all nodes before they reach their reserve and record nothing new.

      - alert: AssentNodeSick
        expr: assent_sick == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The node {{ $labels.instance }} is sick ({{ $labels.cause }}).
          description: >-
            Check its disk for disk_stalled and the network for unreachable; replace the node for data_corrupt. `assent doctor` says more.

      - alert: AssentErasureOverdue
        expr: assent_erasure_overdue == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Erased data is still in the files of {{ $labels.instance }} or in the backup.
          description: >-
            The time of `erasure.within_minutes` has passed. Check the node's log, its free disk space and the backup's storage.

      - alert: AssentCertificateEnds
        # cert-manager renews a month before the end: what is left with two weeks is not being renewed.
        expr: assent_certificate_ends_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}.
          description: >-
            After that no other node and no client talks to it. Write a new certificate over the old one, or find out why it is not renewed
            (`kubectl describe certificate`); no restart is needed.

      - alert: AssentClockOff
        expr: abs(assent_clock_ahead_seconds) > 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}.
          description: >-
            The ledger's time is the median of the voters' clocks and stays right while most of them are. Look at the machine's time server.

      - alert: AssentVoterUnendorsed
        expr: max by (cluster, namespace, job) (assent_unendorsed_voters) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} of the voters of {{ $labels.job }} may not lead yet."
          description: >-
            A node that took the place of another one votes at once, and leads when the root key has endorsed its keys. Until then the
            next replacement only follows. Run `assent cluster endorse --root root.key` where the root key is.

      - alert: AssentOverloaded
        expr: sum by (cluster, namespace, job) (rate(assent_refused_total{code="OVERLOADED"}[5m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The ledger of {{ $labels.job }} turns calls away for want of time.
          description: >-
            More is asked than is committed, and callers are told to try again. Look at how long a commit takes
            (`assent_commit_seconds`): as a rule a disk of one of the nodes is slow.
