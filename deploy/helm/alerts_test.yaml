# For `promtool test rules`: when each alert fires, and what must not make it fire.
rule_files: [assent/files/alerts.yaml]
evaluation_interval: 1m

tests:
  - name: a working cluster is quiet, whatever its leader does
    interval: 1m
    input_series:
      - {series: 'up{job="fleet", instance="a"}', values: 1x120}
      - {series: 'up{job="fleet", instance="b"}', values: 1x120}
      - {series: 'assent_raft_leader{job="fleet", instance="a"}', values: 1x60 0x60}
      - {series: 'assent_raft_quorum{job="fleet", instance="a"}', values: 1x60 0x60}
      - {series: 'assent_raft_leader{job="fleet", instance="b"}', values: 0x60 1x60}
      - {series: 'assent_raft_quorum{job="fleet", instance="b"}', values: 0x60 1x60}
      - {series: 'assent_entries{job="fleet", instance="a"}', values: 10+10x120}
      - {series: 'assent_held{job="fleet", instance="a"}', values: 1x2 0x118}
      - {series: 'assent_sealed_size{job="fleet", instance="a"}', values: 10+10x120}
      - {series: 'assent_cosigned_size{job="fleet", instance="a"}', values: 0 10 20 40 40 50 70 70 80 100+10x110}
      - {series: 'assent_certificate_ends_timestamp_seconds{job="fleet", instance="a"}', values: 7776000x120}
      - {series: 'assent_clock_ahead_seconds{job="fleet", instance="a"}', values: -0.2x120}
      - {series: 'assent_refused_total{job="fleet", instance="a", code="OVERLOADED"}', values: 7x120}
      - {series: 'assent_refused_total{job="fleet", instance="a", code="MALFORMED"}', values: 7+9x120}
      # Another job of the same Prometheus, whose target is down.
      - {series: 'up{job="mail", instance="c"}', values: 0x120}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 110m
        exp_samples: []

  - name: a ledger that was not created yet is not held
    interval: 1m
    input_series:
      - {series: 'assent_held{job="fleet", instance="a"}', values: 1x60}
      - {series: 'assent_entries{job="fleet", instance="a"}', values: 0x60}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 30m
        exp_samples: []

  - name: nobody leads, first beside a node that answers, then beside none
    interval: 1m
    input_series:
      - {series: 'up{job="fleet", instance="a"}', values: 1x20 0x40}
      - {series: 'up{job="fleet", instance="b"}', values: 1x10 0x50}
      - {series: 'assent_raft_leader{job="fleet", instance="a"}', values: 0x20 stale}
      - {series: 'assent_raft_quorum{job="fleet", instance="a"}', values: 0x20 stale}
      - {series: 'assent_raft_leader{job="fleet", instance="b"}', values: 1x10 stale}
      - {series: 'assent_raft_quorum{job="fleet", instance="b"}', values: 1x10 stale}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 18m
        exp_samples:
          - {labels: 'ALERTS{alertname="AssentNoLeader", alertstate="firing", job="fleet", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="AssentNodeDown", alertstate="firing", instance="b", job="fleet", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing"}
        eval_time: 50m
        exp_samples:
          - {labels: 'ALERTS{alertname="AssentNoLeader", alertstate="firing", job="fleet", severity="critical"}', value: 1}

  - name: each of the others
    interval: 1m
    input_series:
      - {series: 'assent_raft_leader{job="fleet", instance="a"}', values: 1x60}
      - {series: 'assent_entries{job="fleet", instance="a"}', values: 9x60}
      - {series: 'assent_held{job="fleet", instance="a"}', values: 1x60}
      - {series: 'assent_fenced{job="fleet", instance="a"}', values: 1x60}
      - {series: 'assent_outdated{job="fleet", instance="a"}', values: 1x60}
      - {series: 'assent_task_failed{job="fleet", instance="a", task="sealer"}', values: 1x60}
      - {series: 'assent_disk_full{job="fleet", instance="a"}', values: 1x60}
      - {series: 'assent_sealed_size{job="fleet", instance="a"}', values: 9x60}
      - {series: 'assent_cosigned_size{job="fleet", instance="a"}', values: 5x60}
      - {series: 'assent_archive_trouble{job="fleet", instance="a"}', values: 1x60}
      - {series: 'assent_backup_behind_seconds{job="fleet", instance="a"}', values: 0+60x60}
      - {series: 'assent_certificate_ends_timestamp_seconds{job="fleet", instance="a"}', values: 864000x60}
      - {series: 'assent_clock_ahead_seconds{job="fleet", instance="a"}', values: -3x60}
      - {series: 'assent_unendorsed_voters{job="fleet", instance="a"}', values: 1x60}
      - {series: 'assent_refused_total{job="fleet", instance="a", code="OVERLOADED"}', values: 0+60x60}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname)
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="AssentHeld"}', value: 1}
          - {labels: '{alertname="AssentFenced"}', value: 1}
          - {labels: '{alertname="AssentOutdated"}', value: 1}
          - {labels: '{alertname="AssentTaskFailed"}', value: 1}
          - {labels: '{alertname="AssentDiskFull"}', value: 1}
          - {labels: '{alertname="AssentSealLate"}', value: 1}
          - {labels: '{alertname="AssentAnchorLate"}', value: 1}
          - {labels: '{alertname="AssentBackupLate"}', value: 1}
          - {labels: '{alertname="AssentCertificateEnds"}', value: 1}
          - {labels: '{alertname="AssentClockOff"}', value: 1}
          - {labels: '{alertname="AssentVoterUnendorsed"}', value: 1}
          - {labels: '{alertname="AssentOverloaded"}', value: 1}
    alert_rule_test:
      - eval_time: 30m
        alertname: AssentCertificateEnds
        exp_alerts:
          - exp_labels: {severity: warning, job: fleet, instance: a}
            exp_annotations:
              summary: The certificate of a expires in 9d 23h 30m 0s.
              description: >-
                After it expires, other nodes and clients refuse to connect. Replace the certificate files, or find out why renewal fails
                (`kubectl describe certificate`). No restart is needed.

  - name: a node is cut off, beside one that is scraped a moment later and an idle ledger
    interval: 1m
    input_series:
      - {series: 'assent_raft_applied_index{job="fleet", instance="a"}', values: 100+100x30}
      - {series: 'assent_raft_applied_index{job="fleet", instance="b"}', values: 50+100x30}
      - {series: 'assent_raft_applied_index{job="fleet", instance="c"}', values: 100+100x10 1100x19}
      - {series: 'assent_raft_applied_index{job="idle", instance="d"}', values: 7x30}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 10m
        exp_samples: []
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 17m
        exp_samples:
          - {labels: '{alertname="AssentNodeCutOff", instance="c"}', value: 1}

  - name: one disk has a day left, another one months, and a third is unknown
    interval: 1m
    input_series:
      - {series: 'assent_disk_time_left_seconds{job="fleet", instance="a"}', values: 86400-60x120}
      - {series: 'assent_disk_time_left_seconds{job="fleet", instance="b"}', values: 9000000x120}
      - {series: 'assent_disk_time_left_seconds{job="fleet", instance="c"}', values: NaN+0x120}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="AssentDiskFilling", instance="a"}', value: 1}

  - name: blocked pruning and new failures of cold reads fire for the affected nodes only
    interval: 1m
    input_series:
      - {series: 'assent_pruning_blocked{job="fleet", instance="a"}', values: 1x90}
      - {series: 'assent_pruning_blocked{job="fleet", instance="b"}', values: 0x60 1x30}
      - {series: 'assent_cold_read_failures_total{job="fleet", instance="a"}', values: 7x90}
      - {series: 'assent_cold_read_failures_total{job="fleet", instance="b"}', values: 0+1x90}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="AssentPruningBlocked", instance="a"}', value: 1}
          - {labels: '{alertname="AssentColdReadsFailing", instance="b"}', value: 1}

  - name: AssentArchiveDamaged fires only for damage that lasts
    interval: 1m
    input_series:
      - {series: 'assent_archive_damaged{job="fleet", instance="a"}', values: 1x30}
      - {series: 'assent_archive_damaged{job="fleet", instance="b"}', values: 0x10 1x20}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AssentArchiveDamaged", instance="a"}', value: 1}

  - name: AssentBackupBroken fires for the affected node only
    interval: 1m
    input_series:
      - {series: 'assent_backup_broken{job="fleet", instance="a"}', values: 1x30}
      - {series: 'assent_backup_broken{job="fleet", instance="b"}', values: 0x30}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AssentBackupBroken", instance="a"}', value: 1}

  - name: AssentDiskLow fires for the affected node only
    interval: 1m
    input_series:
      - {series: 'assent_disk_free_bytes{job="fleet", instance="a"}', values: 10x30}
      - {series: 'assent_disk_total_bytes{job="fleet", instance="a"}', values: 100x30}
      - {series: 'assent_disk_free_bytes{job="fleet", instance="b"}', values: 20x30}
      - {series: 'assent_disk_total_bytes{job="fleet", instance="b"}', values: 100x30}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AssentDiskLow", instance="a"}', value: 1}

  - name: AssentNodeSick fires for the affected node only
    interval: 1m
    input_series:
      - {series: 'assent_sick{job="fleet", instance="a", cause="disk_stalled"}', values: 1x30}
      - {series: 'assent_sick{job="fleet", instance="b", cause="unreachable"}', values: 0x30}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AssentNodeSick", instance="a"}', value: 1}

  - name: AssentErasureOverdue fires for the affected node only
    interval: 1m
    input_series:
      - {series: 'assent_erasure_overdue{job="fleet", instance="a"}', values: 1x30}
      - {series: 'assent_erasure_overdue{job="fleet", instance="b"}', values: 0x30}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="AssentErasureOverdue", instance="a"}', value: 1}

  - name: AssentQuotaExceeded fires once for lasting refusals, and not for a burst
    interval: 1m
    input_series:
      - {series: 'assent_tenant_refusals_total{job="fleet", instance="a", tenant="acme", quota="open_runs"}', values: 0+60x30}
      - {series: 'assent_tenant_refusals_total{job="fleet", instance="b", tenant="acme", quota="open_runs"}', values: 0+60x30}
      - {series: 'assent_tenant_refusals_total{job="fleet", instance="a", tenant="burst", quota="streams"}', values: 0x5 900x25}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - labels: 'ALERTS{alertname="AssentQuotaExceeded", alertstate="firing", job="fleet", quota="open_runs", severity="warning", tenant="acme"}'
            value: 1
