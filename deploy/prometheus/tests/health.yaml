# promtool test rules deploy/prometheus/tests/health.yaml
rule_files:
  - ../rules/health.yaml

evaluation_interval: 1m

tests:
  - name: FlamestoreDown
    interval: 1m
    input_series:
      - series: 'up{instance="flamestore:4040", job="flamestore"}'
        values: '1x60 0x60'
    alert_rule_test:
      - alertname: FlamestoreDown
        eval_time: 55m
      - alertname: FlamestoreDown
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 cannot be scraped
              description: The process is down, or Prometheus cannot reach it. Agents keep sending; most SDKs lose what is refused.
              runbook: docs/operations/runbook.md#flamestoredown

  - name: FlamestoreLogFailing
    interval: 1m
    input_series:
      - series: 'flamestore_wal_failures_total{instance="flamestore:4040", job="flamestore"}'
        values: '0x60 1+1x60'
    alert_rule_test:
      - alertname: FlamestoreLogFailing
        eval_time: 55m
      - alertname: FlamestoreLogFailing
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 cannot write its log
              description: Pushes go to other ingesters or get 503 until the disk takes writes again.
              runbook: docs/operations/runbook.md#flamestorelogfailing

  - name: FlamestoreLogCopyLagging
    interval: 1m
    input_series:
      - series: 'flamestore_wal_copy_lag_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '1x29 90 1x28 60+60x60'
    alert_rule_test:
      - alertname: FlamestoreLogCopyLagging
        eval_time: 30m
      - alertname: FlamestoreLogCopyLagging
        eval_time: 1h9m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: The WAL archive of flamestore:4040 is 10m 0s behind
              description: 'The profiles of that time are on one disk only. With log_copy: sync, the process refuses pushes.'
              runbook: docs/operations/runbook.md#flamestorelogcopylagging

  - name: FlamestoreAcknowledgingFromDisk
    interval: 1m
    input_series:
      - series: 'flamestore_wal_acknowledged_from_disk_total{instance="flamestore:4040", job="flamestore"}'
        values: '0x29 5x29 5+10x20 205x20'
    alert_rule_test:
      - alertname: FlamestoreAcknowledgingFromDisk
        eval_time: 31m
      - alertname: FlamestoreAcknowledgingFromDisk
        eval_time: 33m
      - alertname: FlamestoreAcknowledgingFromDisk
        eval_time: 1h10m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 acknowledges pushes before they are in the bucket
              description: The bucket fails or is slow. Until the WAL archive has caught up, the loss of this disk loses profiles.
              runbook: docs/operations/runbook.md#flamestoreacknowledgingfromdisk
      - alertname: FlamestoreAcknowledgingFromDisk
        eval_time: 1h25m

  - name: FlamestoreLogLost
    interval: 1m
    input_series:
      - series: 'flamestore_wal_lost_total{instance="flamestore:4040", job="flamestore"}'
        values: '0x90 1x90'
      - series: 'process_start_time_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '0x181'
    alert_rule_test:
      - alertname: FlamestoreLogLost
        eval_time: 30m
      - alertname: FlamestoreLogLost
        eval_time: 1h35m
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 reports that acknowledged profiles may be lost
              description: An ingester is gone without a WAL archive, a log is damaged, or an index has gone back. In the last case, answers are not marked as partial.
              runbook: docs/operations/runbook.md#flamestoreloglost
      - alertname: FlamestoreLogLost
        eval_time: 2h40m

  - name: the takeover of an archive that may lag is not critical
    interval: 1m
    input_series:
      - series: 'flamestore_wal_lost_total{instance="flamestore:4040", job="flamestore"}'
        values: '0x30 1x90'
      - series: 'flamestore_wal_async_takeovers_total{instance="flamestore:4040", job="flamestore"}'
        values: '0x30 1x90'
      - series: 'process_start_time_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '0x121'
    alert_rule_test:
      - alertname: FlamestoreLogLost
        eval_time: 35m
      - alertname: FlamestoreLogLost
        eval_time: 1h10m

  - name: a log is lost before the first scrape of the replacement
    interval: 1m
    input_series:
      - series: 'flamestore_wal_lost_total{instance="flamestore:4040", job="flamestore"}'
        values: '_x60 1x90'
      - series: 'process_start_time_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '_x60 3590x90'
    alert_rule_test:
      - alertname: FlamestoreLogLost
        eval_time: 1h5m
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 reports that acknowledged profiles may be lost
              description: An ingester is gone without a WAL archive, a log is damaged, or an index has gone back. In the last case, answers are not marked as partial.
              runbook: docs/operations/runbook.md#flamestoreloglost
      - alertname: FlamestoreLogLost
        eval_time: 2h10m

  - name: flushes that fail for three minutes
    interval: 1m
    input_series:
      - series: 'pyroscope_head_flushed_blocks_total{instance="flamestore:4040", job="flamestore", status="failed"}'
        values: '0 10 20 30 40x20'
    alert_rule_test:
      - alertname: FlamestoreFlushFailing
        eval_time: 12m

  - name: FlamestoreFlushFailing
    interval: 1m
    input_series:
      - series: 'pyroscope_head_flushed_blocks_total{instance="flamestore:4040", job="flamestore", status="failed"}'
        values: '0x60 1+1x60'
    alert_rule_test:
      - alertname: FlamestoreFlushFailing
        eval_time: 55m
      - alertname: FlamestoreFlushFailing
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: flamestore:4040
              job: flamestore
              status: failed
            exp_annotations:
              summary: flamestore:4040 cannot write blocks to the bucket
              description: Profiles stay in the log, which grows.
              runbook: docs/operations/runbook.md#flamestoreflushfailing

  - name: FlamestoreMemoryTooSmall
    interval: 1m
    input_series:
      - series: 'flamestore_ingester_memory_needed_bytes{instance="flamestore:4040", job="flamestore"}'
        values: '0x60 3221225472x60'
    alert_rule_test:
      - alertname: FlamestoreMemoryTooSmall
        eval_time: 1h20m
      - alertname: FlamestoreMemoryTooSmall
        eval_time: 1h40m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 needs about 3GiB of memory for its services
              description: Heads are flushed early, so each profile costs more CPU and storage. Nothing is lost.
              runbook: docs/operations/runbook.md#flamestorememorytoosmall

  - name: FlamestoreBucketFailing
    interval: 1m
    input_series:
      - series: 'objstore_bucket_operations_total{instance="flamestore:4040", job="flamestore", operation="upload"}'
        values: '0+60x120'
      - series: 'objstore_bucket_operation_failures_total{instance="flamestore:4040", job="flamestore", operation="upload"}'
        values: '0x60 6+6x60'
    alert_rule_test:
      - alertname: FlamestoreBucketFailing
        eval_time: 55m
      - alertname: FlamestoreBucketFailing
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              operation: upload
            exp_annotations:
              summary: 10% of the upload requests of flamestore:4040 to the bucket fail
              description: Requests are repeated, so that queries and flushes take longer before they fail.
              runbook: docs/operations/runbook.md#flamestorebucketfailing

  - name: FlamestoreCompactionStopped
    interval: 1m
    input_series:
      - series: 'pyroscope_compactor_last_successful_run_timestamp_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '60+60x59 3600x600'
    alert_rule_test:
      - alertname: FlamestoreCompactionStopped
        eval_time: 55m
      - alertname: FlamestoreCompactionStopped
        eval_time: 8h
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 has completed no compaction run for 6 hours
              description: Queries over long ranges read more and more small blocks, and nothing that is past retention is marked.
              runbook: docs/operations/runbook.md#flamestorecompactionstopped

  - name: FlamestoreCleanupStopped
    interval: 1m
    input_series:
      - series: 'pyroscope_compactor_block_cleanup_last_successful_run_timestamp_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '60+60x59 3600x600'
    alert_rule_test:
      - alertname: FlamestoreCleanupStopped
        eval_time: 55m
      - alertname: FlamestoreCleanupStopped
        eval_time: 4h
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 has completed no cleanup for 2 hours
              description: Blocks that are past retention keep their space.
              runbook: docs/operations/runbook.md#flamestorecleanupstopped

  - name: FlamestoreDataLost
    interval: 1m
    input_series:
      - series: 'flamestore_compactor_lost_blocks{instance="flamestore:4040", job="flamestore", tenant="team-a"}'
        values: '0x60 2x60'
    alert_rule_test:
      - alertname: FlamestoreDataLost
        eval_time: 55m
      - alertname: FlamestoreDataLost
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: flamestore:4040
              job: flamestore
              tenant: team-a
            exp_annotations:
              summary: 2 blocks of tenant team-a are damaged or gone
              description: Answers over their time are partial.
              runbook: docs/operations/runbook.md#flamestoredatalost

  - name: FlamestoreSummariesIncomplete
    interval: 1m
    input_series:
      - series: 'flamestore_compactor_incomplete_summaries{instance="flamestore:4040", job="flamestore", tenant="team-a"}'
        values: '0x10 3x90'
      - series: 'flamestore_compactor_incomplete_summaries{instance="flamestore:4040", job="flamestore", tenant="repaired"}'
        values: '0x10 1x40 0x50'
    alert_rule_test:
      - alertname: FlamestoreSummariesIncomplete
        eval_time: 1h5m
      - alertname: FlamestoreSummariesIncomplete
        eval_time: 1h15m
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: team-a
            exp_annotations:
              summary: 3 summaries of tenant team-a lack a service or are damaged
              description: Queries read the samples instead. When those have expired, the history lacks this data.
              runbook: docs/operations/runbook.md#flamestoresummariesincomplete

  - name: FlamestoreHistoryLost
    interval: 5m
    # A new compactor starts after two hours without one. Only team-a has more holes than before.
    input_series:
      - series: 'flamestore_compactor_history_holes{instance="old:4040", job="flamestore", tenant="team-a"}'
        values: '4x12'
      - series: 'flamestore_compactor_history_holes{instance="new:4040", job="flamestore", tenant="team-a"}'
        values: '_x36 6x290'
      - series: 'flamestore_compactor_history_holes{instance="old:4040", job="flamestore", tenant="expiring"}'
        values: '5x12'
      - series: 'flamestore_compactor_history_holes{instance="new:4040", job="flamestore", tenant="expiring"}'
        values: '_x36 5x2 3x287'
    alert_rule_test:
      - alertname: FlamestoreHistoryLost
        eval_time: 55m
      - alertname: FlamestoreHistoryLost
        eval_time: 4h
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: team-a
            exp_annotations:
              summary: The history of tenant team-a has 2 new holes
              description: The profiles of these hours are gone, and their summaries lack data. Answers over them are partial.
              runbook: docs/operations/runbook.md#flamestorehistorylost
      - alertname: FlamestoreHistoryLost
        eval_time: 26h

  - name: FlamestorePushesRefused
    interval: 1m
    input_series:
      - series: 'pyroscope_discarded_samples_total{instance="flamestore:4040", job="flamestore", tenant="team-a", reason="rate_limited"}'
        values: '0x60 5+5x60'
    alert_rule_test:
      - alertname: FlamestorePushesRefused
        eval_time: 55m
      - alertname: FlamestorePushesRefused
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: team-a
              reason: rate_limited
            exp_annotations:
              summary: 'Profiles of tenant team-a are refused: rate_limited'
              description: At least 1 % of its profiles have been refused for 15 minutes.
              runbook: docs/operations/runbook.md#flamestorepushesrefused

  - name: FlamestorePushesSlow
    interval: 1m
    input_series:
      - series: 'pyroscope_request_duration_seconds_bucket{instance="flamestore:4040", job="flamestore", route="push_v1_pusherservice_push", method="POST", status_code="200", le="5"}'
        values: '0+60x60 3600x60'
      - series: 'pyroscope_request_duration_seconds_bucket{instance="flamestore:4040", job="flamestore", route="push_v1_pusherservice_push", method="POST", status_code="200", le="10"}'
        values: '0+60x120'
      - series: 'pyroscope_request_duration_seconds_bucket{instance="flamestore:4040", job="flamestore", route="push_v1_pusherservice_push", method="POST", status_code="200", le="+Inf"}'
        values: '0+60x120'
      - series: 'flamestore_requests_total{instance="flamestore:4040", job="flamestore", role="writer", route="push_v1_pusherservice_push", status_code="200"}'
        values: '0+60x120'
      # Slow queries do not count.
      - series: 'pyroscope_request_duration_seconds_bucket{instance="flamestore:4040", job="flamestore", route="api_v1_compare", method="POST", status_code="200", le="+Inf"}'
        values: '0+60x120'
      - series: 'flamestore_requests_total{instance="flamestore:4040", job="flamestore", role="reader", route="api_v1_compare", status_code="200"}'
        values: '0+60x120'
    alert_rule_test:
      - alertname: FlamestorePushesSlow
        eval_time: 55m
      - alertname: FlamestorePushesSlow
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
            exp_annotations:
              summary: Pushes to flamestore:4040 take 9.95s
              description: One in a hundred takes longer than that. The disk of the log or the memory for decoding is short.
              runbook: docs/operations/runbook.md#flamestorepushesslow

  - name: FlamestoreQueriesFailing
    interval: 1m
    input_series:
      - series: 'flamestore_requests_total{instance="flamestore:4040", job="flamestore", role="reader", route="api_v1_compare", status_code="200"}'
        values: '0+45x120'
      - series: 'flamestore_requests_total{instance="flamestore:4040", job="flamestore", role="reader", route="api_v1_compare", status_code="503"}'
        values: '0x60 15+15x60'
      - series: 'flamestore_requests_total{instance="flamestore:4040", job="flamestore", role="reader", route="vcs_v1_vcsservice_githubapp", status_code="501"}'
        values: '0+45x60 2700x60'
    alert_rule_test:
      - alertname: FlamestoreQueriesFailing
        eval_time: 55m
      - alertname: FlamestoreQueriesFailing
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
            exp_annotations:
              summary: 25% of the queries to flamestore:4040 fail
              description: The log of the process has the reasons.
              runbook: docs/operations/runbook.md#flamestorequeriesfailing

  - name: FlamestoreNoProfiles
    interval: 1m
    input_series:
      - series: 'pyroscope_distributor_profiles_received_total{instance="flamestore:4040", job="flamestore", tenant="anonymous"}'
        values: '0+4x60 240x60'
    alert_rule_test:
      - alertname: FlamestoreNoProfiles
        eval_time: 55m
      - alertname: FlamestoreNoProfiles
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: critical
            exp_annotations:
              summary: No profile has come in for 10 minutes
              description: 'Before there were some: look at the agents and at what is between them and Flamestore.'
              runbook: docs/operations/runbook.md#flamestorenoprofiles

  - name: FlamestoreConfigurationRefused
    interval: 1m
    input_series:
      - series: 'runtime_config_last_reload_successful{instance="flamestore:4040", job="flamestore"}'
        values: '1x60 0x60'
    alert_rule_test:
      - alertname: FlamestoreConfigurationRefused
        eval_time: 55m
      - alertname: FlamestoreConfigurationRefused
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 refuses the file with the limits of tenants
              description: The last good one stays in force.
              runbook: docs/operations/runbook.md#flamestoreconfigurationrefused

  - name: FlamestorePushesUnauthorized
    interval: 1m
    input_series:
      - series: 'flamestore_auth_refused_total{instance="a:4040", credential="team-a", reason="expired", role="writer"}'
        values: '0x60 4+4x60'
      - series: 'flamestore_auth_refused_total{instance="b:4040", credential="team-a", reason="expired", role="writer"}'
        values: '0x60 4+4x60'
      # Neither a single refused push nor refused queries fire the alert.
      - series: 'flamestore_auth_refused_total{instance="a:4040", credential="unknown", reason="missing", role="writer"}'
        values: '0x50 1x70'
      - series: 'flamestore_auth_refused_total{instance="a:4040", credential="unknown", reason="missing", role="reader"}'
        values: '0+4x120'
    alert_rule_test:
      - alertname: FlamestorePushesUnauthorized
        eval_time: 54m
      - alertname: FlamestorePushesUnauthorized
        eval_time: 1h10m
      - alertname: FlamestorePushesUnauthorized
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              credential: team-a
              reason: expired
            exp_annotations:
              summary: "Pushes with the credential team-a are refused: expired"
              description: These profiles are lost, and most SDKs do not report it. The log of the server names the client.
              runbook: docs/operations/runbook.md#flamestorepushesunauthorized

  - name: FlamestoreSecretsNotReloaded
    interval: 1m
    input_series:
      # A file that is replaced in two steps is invalid for a moment.
      - series: 'flamestore_auth_last_reload_successful{instance="flamestore:4040", source="http_tls"}'
        values: '1x53 0x1 1x65'
      - series: 'flamestore_auth_last_reload_successful{instance="flamestore:4040", source="credentials"}'
        values: '1x60 0x60'
    alert_rule_test:
      - alertname: FlamestoreSecretsNotReloaded
        eval_time: 55m
      - alertname: FlamestoreSecretsNotReloaded
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              source: credentials
            exp_annotations:
              summary: flamestore:4040 cannot reload credentials
              description: The last valid version stays in use, so removed secrets still work. The process would not start again.
              runbook: docs/operations/runbook.md#flamestoresecretsnotreloaded

  - name: FlamestorePanicked
    interval: 1m
    input_series:
      - series: 'pyroscope_panic_total{instance="flamestore:4040", job="flamestore"}'
        values: '0x60 1x60'
    alert_rule_test:
      - alertname: FlamestorePanicked
        eval_time: 55m
      - alertname: FlamestorePanicked
        eval_time: 1h5m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 has caught a panic
              description: A request or a background task failed because of a bug. Please report the lines around it in the log.
              runbook: docs/operations/runbook.md#flamestorepanicked

  - name: FlamestoreMembersUnhealthy
    interval: 1m
    input_series:
      - series: 'pyroscope_ring_members{instance="flamestore:4040", job="flamestore", name="ingester", state="Unhealthy"}'
        values: '0x60 1x60'
    alert_rule_test:
      - alertname: FlamestoreMembersUnhealthy
        eval_time: 55m
      - alertname: FlamestoreMembersUnhealthy
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              name: ingester
            exp_annotations:
              summary: 1 members of the ring ingester are unhealthy
              description: They have stopped, or the network between the members is cut. flamectl members lists them. If they are ingesters, answers may lack their newest profiles.
              runbook: docs/operations/runbook.md#flamestoremembersunhealthy

  - name: FlamestoreClockSkew
    interval: 1m
    input_series:
      - series: 'flamestore_clock_skew_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '1x60 -300x60'
    alert_rule_test:
      - alertname: FlamestoreClockSkew
        eval_time: 55m
      - alertname: FlamestoreClockSkew
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: The clock of flamestore:4040 differs from those of the other members by 300 s
              description: Profiles may get wrong times, and recording rules may skip or repeat windows.
              runbook: docs/operations/runbook.md#flamestoreclockskew

  - name: FlamestorePortFull
    interval: 1m
    input_series:
      # A single burst raises no alert.
      - series: 'flamestore_port_full_total{instance="flamestore:4040", job="flamestore", port="http", result="waited"}'
        values: '0x40 500x80'
      - series: 'flamestore_port_full_total{instance="flamestore:4040", job="flamestore", port="http", result="refused"}'
        values: '0x60 5+5x60'
    alert_rule_test:
      - alertname: FlamestorePortFull
        eval_time: 52m
      - alertname: FlamestorePortFull
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              port: http
            exp_annotations:
              summary: The port http of flamestore:4040 is at its limit of connections
              description: New connections wait, or requests get 503.
              runbook: docs/operations/runbook.md#flamestoreportfull

  - name: FlamestoreFilesShort
    interval: 1m
    input_series:
      # A full port first, and then few connections beside many other files.
      - series: 'process_open_fds{instance="flamestore:4040", job="flamestore"}'
        values: '850x60 460x60'
      - series: 'pyroscope_tcp_connections{instance="flamestore:4040", job="flamestore", protocol="http"}'
        values: '500x60 10x60'
      - series: 'flamestore_port_connection_limit{instance="flamestore:4040", job="flamestore", port="http"}'
        values: '500x120'
      - series: 'process_max_fds{instance="flamestore:4040", job="flamestore"}'
        values: '1000x120'
    alert_rule_test:
      - alertname: FlamestoreFilesShort
        eval_time: 55m
      - alertname: FlamestoreFilesShort
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 has 450 open files beside the connections of its ports
              description: That is over 80 % of what the ports leave. At the limit, the log and requests to the bucket fail.
              runbook: docs/operations/runbook.md#flamestorefilesshort

  - name: the only target vanishes
    interval: 1m
    input_series:
      - series: 'up{instance="flamestore:4040", job="flamestore"}'
        values: '1x60 stale'
      - series: 'up{job="node"}'
        values: '1x120'
    alert_rule_test:
      - alertname: FlamestoreAbsent
        eval_time: 55m
      - alertname: FlamestoreAbsent
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: critical
            exp_annotations:
              summary: Prometheus has no target for Flamestore
              description: 'No process is running, or the name of the job does not contain flamestore.'
              runbook: docs/operations/runbook.md#flamestoreabsent

  - name: compaction has never succeeded, and other roles never start one
    interval: 1m
    input_series:
      - series: 'pyroscope_compactor_last_successful_run_timestamp_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '0x480'
      - series: 'pyroscope_compactor_runs_started_total{instance="flamestore:4040", job="flamestore"}'
        values: '1+1x480'
      - series: 'process_start_time_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '1x480'
      - series: 'pyroscope_compactor_last_successful_run_timestamp_seconds{instance="querier:4040", job="flamestore"}'
        values: '0x480'
      - series: 'pyroscope_compactor_runs_started_total{instance="querier:4040", job="flamestore"}'
        values: '0x480'
      - series: 'process_start_time_seconds{instance="querier:4040", job="flamestore"}'
        values: '1x480'
    alert_rule_test:
      - alertname: FlamestoreCompactionStopped
        eval_time: 55m
      - alertname: FlamestoreCompactionStopped
        eval_time: 7h
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 has completed no compaction run for 6 hours
              description: 'Queries over long ranges read more and more small blocks, and nothing that is past retention is marked.'
              runbook: docs/operations/runbook.md#flamestorecompactionstopped

  - name: cleanup has never succeeded, and other roles never start one
    interval: 1m
    input_series:
      - series: 'pyroscope_compactor_block_cleanup_last_successful_run_timestamp_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '0x480'
      - series: 'pyroscope_compactor_block_cleanup_started_total{instance="flamestore:4040", job="flamestore"}'
        values: '1+1x480'
      - series: 'process_start_time_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '1x480'
      - series: 'pyroscope_compactor_block_cleanup_last_successful_run_timestamp_seconds{instance="querier:4040", job="flamestore"}'
        values: '0x480'
      - series: 'pyroscope_compactor_block_cleanup_started_total{instance="querier:4040", job="flamestore"}'
        values: '0x480'
      - series: 'process_start_time_seconds{instance="querier:4040", job="flamestore"}'
        values: '1x480'
    alert_rule_test:
      - alertname: FlamestoreCleanupStopped
        eval_time: 55m
      - alertname: FlamestoreCleanupStopped
        eval_time: 7h
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 has completed no cleanup for 2 hours
              description: 'Blocks that are past retention keep their space.'
              runbook: docs/operations/runbook.md#flamestorecleanupstopped

  - name: invalid samples, sampling and rare refusals cause no alert
    interval: 1m
    input_series:
      - series: 'pyroscope_distributor_profiles_received_total{instance="flamestore:4040", job="flamestore", tenant="team-a"}'
        values: '0+1000x60'
      - series: 'pyroscope_discarded_samples_total{instance="flamestore:4040", job="flamestore", tenant="team-a", reason="malformed_profile"}'
        values: '0+1000x60'
      - series: 'pyroscope_discarded_bytes_total{instance="flamestore:4040", job="flamestore", tenant="team-a", reason="malformed_profile"}'
        values: '0x60'
      - series: 'pyroscope_discarded_samples_total{instance="flamestore:4040", job="flamestore", tenant="team-a", reason="dropped_by_sampling_rules"}'
        values: '0+500x60'
      - series: 'pyroscope_discarded_samples_total{instance="flamestore:4040", job="flamestore", tenant="team-a", reason="rate_limited"}'
        values: '0+5x60'
    alert_rule_test:
      - alertname: FlamestorePushesRefused
        eval_time: 55m

  - name: no profile arrives after a restart, so the counter is absent
    interval: 1m
    input_series:
      - series: 'pyroscope_distributor_profiles_received_total{instance="flamestore:4040", job="flamestore", tenant="team-a"}'
        values: '0+4x60 stale'
    alert_rule_test:
      - alertname: FlamestoreNoProfiles
        eval_time: 55m
      - alertname: FlamestoreNoProfiles
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: critical
            exp_annotations:
              summary: No profile has come in for 10 minutes
              description: 'Before there were some: look at the agents and at what is between them and Flamestore.'
              runbook: docs/operations/runbook.md#flamestorenoprofiles

  - name: partial responses continue, unlike those of a restart
    interval: 1m
    input_series:
      - series: 'flamestore_partial_responses_total{instance="flamestore:4040", job="flamestore"}'
        values: '0x20 5x40 6+1x60'
    alert_rule_test:
      - alertname: FlamestorePartialResponses
        eval_time: 29m
      - alertname: FlamestorePartialResponses
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
            exp_annotations:
              summary: "Queries return partial results"
              description: "An ingester, a block or the bucket cannot be read."
              runbook: docs/operations/runbook.md#flamestorepartialresponses

  - name: FlamestoreRoleAbsent
    interval: 1m
    input_series:
      - series: 'pyroscope_ring_members{instance="flamestore:4040", job="flamestore", name="compactor", state="ACTIVE"}'
        values: '1x50 0x5 1x3 0x60 1x60'
    alert_rule_test:
      - alertname: FlamestoreRoleAbsent
        eval_time: 55m
      - alertname: FlamestoreRoleAbsent
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: critical
              name: compactor
            exp_annotations:
              summary: The cluster has no active compactor
              description: No process does the work of this role, and its own alerts cannot fire.
              runbook: docs/operations/runbook.md#flamestoreroleabsent
      - alertname: FlamestoreRoleAbsent
        eval_time: 2h10m

  - name: FlamestorePushesFailing
    interval: 1m
    input_series:
      - series: 'flamestore_requests_total{instance="flamestore:4040", job="flamestore", role="writer", route="ingest", status_code="200"}'
        values: '0+60x180'
      - series: 'flamestore_requests_total{instance="flamestore:4040", job="flamestore", role="writer", route="profiling_v1_input", status_code="503"}'
        values: '0x60 60+60x59 3600x60'
    alert_rule_test:
      - alertname: FlamestorePushesFailing
        eval_time: 55m
      - alertname: FlamestorePushesFailing
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: flamestore:4040
            exp_annotations:
              summary: 50% of the pushes to flamestore:4040 fail
              description: No ingester stores them, and most SDKs lose what is refused.
              runbook: docs/operations/runbook.md#flamestorepushesfailing
      - alertname: FlamestorePushesFailing
        eval_time: 2h10m

  - name: FlamestoreVolumeTooSmall
    interval: 1m
    input_series:
      - series: 'flamestore_compactor_disk_history_seconds{instance="flamestore:4040", job="flamestore"}'
        values: '172800x180'
      - series: 'flamestore_compactor_disk_too_small{instance="flamestore:4040", job="flamestore"}'
        values: '0x60 1x59 0x60'
    alert_rule_test:
      - alertname: FlamestoreVolumeTooSmall
        eval_time: 1h20m
      - alertname: FlamestoreVolumeTooSmall
        eval_time: 1h40m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: The disk of flamestore:4040 holds only about 2d 0h 0m 0s of profiles
              description: That is less than the retention period. When the disk is full, the oldest profiles are deleted, or pushes are refused.
              runbook: docs/operations/runbook.md#flamestorevolumetoosmall
      - alertname: FlamestoreVolumeTooSmall
        eval_time: 2h10m

  - name: FlamestoreDeletingForSpace
    interval: 1m
    input_series:
      - series: 'pyroscope_compactor_blocks_marked_for_deletion_total{instance="flamestore:4040", job="flamestore", reason="disk"}'
        values: '0x60 3x420'
      - series: 'pyroscope_compactor_blocks_marked_for_deletion_total{instance="flamestore:4040", job="flamestore", reason="retention"}'
        values: '0+1x480'
    alert_rule_test:
      - alertname: FlamestoreDeletingForSpace
        eval_time: 55m
      - alertname: FlamestoreDeletingForSpace
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
              reason: disk
            exp_annotations:
              summary: flamestore:4040 deletes the oldest profiles because its disk is nearly full
              description: The history is shorter than the retention period.
              runbook: docs/operations/runbook.md#flamestoredeletingforspace
      - alertname: FlamestoreDeletingForSpace
        eval_time: 7h10m

  - name: FlamestoreDiskFull
    interval: 1m
    input_series:
      - series: 'flamestore_compactor_disk_retention_stopped{instance="flamestore:4040", job="flamestore", reason="other_files"}'
        values: '0x29 1 1 0x27 1x30'
    alert_rule_test:
      - alertname: FlamestoreDiskFull
        eval_time: 31m
      - alertname: FlamestoreDiskFull
        eval_time: 1h10m
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: flamestore:4040
              job: flamestore
              reason: other_files
            exp_annotations:
              summary: 'The disk of flamestore:4040 is nearly full, and no profiles are deleted for it: other_files'
              description: Pushes are refused when the rest is used up, and most SDKs lose what is refused.
              runbook: docs/operations/runbook.md#flamestorediskfull

  - name: FlamestoreBucketFailing by throttling
    interval: 1m
    input_series:
      - series: 'objstore_bucket_operations_total{instance="flamestore:4040", job="flamestore", operation="get"}'
        values: '0+60x180'
      - series: 'flamestore_bucket_retried_requests_total{instance="flamestore:4040", job="flamestore"}'
        values: '0+1x60 120+60x59 3660x60'
    alert_rule_test:
      - alertname: FlamestoreBucketFailing
        eval_time: 55m
      - alertname: FlamestoreBucketFailing
        eval_time: 1h30m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              operation: HTTP
            exp_annotations:
              summary: 50% of the HTTP requests of flamestore:4040 to the bucket fail
              description: Requests are repeated, so that queries and flushes take longer before they fail.
              runbook: docs/operations/runbook.md#flamestorebucketfailing
      - alertname: FlamestoreBucketFailing
        eval_time: 2h10m

  - name: FlamestoreLossOpen
    interval: 1m
    input_series:
      - series: 'flamestore_compactor_open_losses{instance="flamestore:4040", job="flamestore", tenant="team-a"}'
        values: '0x60 2x60'
    alert_rule_test:
      - alertname: FlamestoreLossOpen
        eval_time: 55m
      - alertname: FlamestoreLossOpen
        eval_time: 1h40m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
              tenant: team-a
            exp_annotations:
              summary: Answers of tenant team-a are partial because of 2 lost blocks or logs
              description: They stay partial until the data returns or expires, or until you accept the loss.
              runbook: docs/operations/runbook.md#flamestorelossopen

  - name: FlamestoreSuddenExpiry
    interval: 1m
    input_series:
      - series: 'flamestore_compactor_suddenly_expired{instance="flamestore:4040", job="flamestore", tenant="team-a"}'
        values: '0x60 150x60'
    alert_rule_test:
      - alertname: FlamestoreSuddenExpiry
        eval_time: 55m
      - alertname: FlamestoreSuddenExpiry
        eval_time: 1h40m
        exp_alerts:
          - exp_labels:
              severity: critical
              instance: flamestore:4040
              job: flamestore
              tenant: team-a
            exp_annotations:
              summary: Retention will delete far more history of tenant team-a than usual
              description: If the retention is wrong, correct it within compactor.deletion_delay, and the history returns.
              runbook: docs/operations/runbook.md#flamestoresuddenexpiry

  - name: FlamestoreCertificateExpiring
    interval: 1m
    input_series:
      - series: 'flamestore_tls_certificate_expiry_timestamp_seconds{instance="flamestore:4040", job="flamestore", source="grpc"}'
        values: '608400x120'
    alert_rule_test:
      - alertname: FlamestoreCertificateExpiring
        eval_time: 55m
      - alertname: FlamestoreCertificateExpiring
        eval_time: 1h40m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
              source: grpc
            exp_annotations:
              summary: The certificate for grpc of flamestore:4040 expires within 7 days, or has expired
              description: Open connections go on working, so the failure may show only after a restart.
              runbook: docs/operations/runbook.md#flamestorecertificateexpiring

  - name: FlamestoreMemberWithdrawn
    interval: 1m
    input_series:
      - series: 'flamestore_member_withdrawn{instance="flamestore:4040", job="flamestore"}'
        values: '0x60 1x60'
    alert_rule_test:
      - alertname: FlamestoreMemberWithdrawn
        eval_time: 55m
      - alertname: FlamestoreMemberWithdrawn
        eval_time: 1h40m
        exp_alerts:
          - exp_labels:
              severity: warning
              instance: flamestore:4040
              job: flamestore
            exp_annotations:
              summary: flamestore:4040 has withdrawn from its cluster
              description: It is cut off, cannot call other members, or has a wrong clock. Its log has the reason.
              runbook: docs/operations/runbook.md#flamestorememberwithdrawn
