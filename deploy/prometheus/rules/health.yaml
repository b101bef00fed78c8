# Alerts for Flamestore itself. The name of its job must contain `flamestore`, because Pyroscope, Mimir and Thanos have metrics of the
# same names.
groups:
  - name: flamestore-health
    interval: 30s
    rules:
      - alert: FlamestoreDown
        expr: up{job=~".*flamestore.*"} == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: "The process is down, or Prometheus cannot reach it. Agents keep sending; most SDKs lose what is refused."
          runbook: docs/operations/runbook.md#flamestoredown
      - alert: FlamestoreAbsent
        expr: absent(up{job=~".*flamestore.*"})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus has no target for Flamestore"
          description: "No process is running, or the name of the job does not contain flamestore."
          runbook: docs/operations/runbook.md#flamestoreabsent
      - alert: FlamestoreRoleAbsent
        # The other members report this, because the metrics of a role vanish with its last process.
        expr: |
          max by (name) (pyroscope_ring_members{job=~".*flamestore.*", state="ACTIVE"}) == 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The cluster has no active {{ $labels.name }}"
          description: "No process does the work of this role, and its own alerts cannot fire."
          runbook: docs/operations/runbook.md#flamestoreroleabsent
      - alert: FlamestoreLogFailing
        expr: increase(flamestore_wal_failures_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot write its log"
          description: "Pushes go to other ingesters or get 503 until the disk takes writes again."
          runbook: docs/operations/runbook.md#flamestorelogfailing
      - alert: FlamestoreLogCopyLagging
        expr: flamestore_wal_copy_lag_seconds > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The WAL archive of {{ $labels.instance }} is {{ $value | humanizeDuration }} behind"
          description: "The profiles of that time are on one disk only. With log_copy: sync, the process refuses pushes."
          runbook: docs/operations/runbook.md#flamestorelogcopylagging
      - alert: FlamestoreAcknowledgingFromDisk
        # The wait is longer than the window, so that one slow upload raises no alert.
        expr: increase(flamestore_wal_acknowledged_from_disk_total[3m]) > 0
        for: 4m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} acknowledges pushes before they are in the bucket"
          description: "The bucket fails or is slow. Until the WAL archive has caught up, the loss of this disk loses profiles."
          runbook: docs/operations/runbook.md#flamestoreacknowledgingfromdisk
      - alert: FlamestoreLogLost
        # A new process can count the loss before its first scrape, which increase() does not see. The takeover of an archive that may lag
        # often loses nothing, so it is left to FlamestoreLossOpen.
        expr: |
          (increase(flamestore_wal_lost_total[1h]) > 0
            unless increase(flamestore_wal_async_takeovers_total[1h]) >= increase(flamestore_wal_lost_total[1h]))
          or ((flamestore_wal_lost_total > 0 unless flamestore_wal_async_takeovers_total >= flamestore_wal_lost_total)
            and time() - process_start_time_seconds < 3600)
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} reports that acknowledged profiles may be lost"
          description: "An ingester is gone without a WAL archive, a log is damaged, or an index has gone back. In the last case, answers are not marked as partial."
          runbook: docs/operations/runbook.md#flamestoreloglost
      - alert: FlamestoreFlushFailing
        expr: increase(pyroscope_head_flushed_blocks_total{job=~".*flamestore.*", status="failed"}[5m]) > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot write blocks to the bucket"
          description: "Profiles stay in the log, which grows."
          runbook: docs/operations/runbook.md#flamestoreflushfailing
      - alert: FlamestoreMemoryTooSmall
        expr: flamestore_ingester_memory_needed_bytes{job=~".*flamestore.*"} > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} needs about {{ $value | humanize1024 }}B of memory for its services"
          description: "Heads are flushed early, so each profile costs more CPU and storage. Nothing is lost."
          runbook: docs/operations/runbook.md#flamestorememorytoosmall
      - alert: FlamestoreBucketFailing
        # An operation succeeds if one of its retries does, so throttling shows only in the second part.
        expr: |
          sum by (instance, operation) (rate(objstore_bucket_operation_failures_total{job=~".*flamestore.*"}[5m]))
          / sum by (instance, operation) (rate(objstore_bucket_operations_total{job=~".*flamestore.*"}[5m])) > 0.05
          or label_replace(
            sum by (instance) (rate(flamestore_bucket_retried_requests_total[5m])) / (
              sum by (instance) (rate(flamestore_bucket_retried_requests_total[5m]))
              + sum by (instance) (rate(objstore_bucket_operations_total{job=~".*flamestore.*"}[5m]))
            ) > 0.05,
            "operation", "HTTP", "", ""
          )
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.operation }} requests of {{ $labels.instance }} to the bucket fail"
          description: "Requests are repeated, so that queries and flushes take longer before they fail."
          runbook: docs/operations/runbook.md#flamestorebucketfailing
      - alert: FlamestoreCompactionStopped
        # Before the first success, the time counts from the start of the process.
        expr: |
          time() - (
            pyroscope_compactor_last_successful_run_timestamp_seconds{job=~".*flamestore.*"} > 0
            or (process_start_time_seconds and pyroscope_compactor_runs_started_total{job=~".*flamestore.*"} > 0)
          ) > 6 * 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has completed no compaction run for 6 hours"
          description: "Queries over long ranges read more and more small blocks, and nothing that is past retention is marked."
          runbook: docs/operations/runbook.md#flamestorecompactionstopped
      - alert: FlamestoreCleanupStopped
        # Before the first success, the time counts from the start of the process.
        expr: |
          time() - (
            pyroscope_compactor_block_cleanup_last_successful_run_timestamp_seconds{job=~".*flamestore.*"} > 0
            or (process_start_time_seconds and pyroscope_compactor_block_cleanup_started_total{job=~".*flamestore.*"} > 0)
          ) > 2 * 3600
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has completed no cleanup for 2 hours"
          description: "Blocks that are past retention keep their space."
          runbook: docs/operations/runbook.md#flamestorecleanupstopped
      - alert: FlamestoreVolumeTooSmall
        expr: flamestore_compactor_disk_history_seconds and flamestore_compactor_disk_too_small == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} holds only about {{ $value | humanizeDuration }} of profiles"
          description: "That is less than the retention period. When the disk is full, the oldest profiles are deleted, or pushes are refused."
          runbook: docs/operations/runbook.md#flamestorevolumetoosmall
      - alert: FlamestoreDeletingForSpace
        # A new process can delete before its first scrape, which increase() does not see.
        expr: |
          increase(pyroscope_compactor_blocks_marked_for_deletion_total{job=~".*flamestore.*", reason="disk"}[6h]) > 0
          or (pyroscope_compactor_blocks_marked_for_deletion_total{job=~".*flamestore.*", reason="disk"} > 0
            and ignoring (reason) time() - process_start_time_seconds < 21600)
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} deletes the oldest profiles because its disk is nearly full"
          description: "The history is shorter than the retention period."
          runbook: docs/operations/runbook.md#flamestoredeletingforspace
      - alert: FlamestoreDiskFull
        expr: flamestore_compactor_disk_retention_stopped == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, and no profiles are deleted for it: {{ $labels.reason }}"
          description: "Pushes are refused when the rest is used up, and most SDKs lose what is refused."
          runbook: docs/operations/runbook.md#flamestorediskfull
      - alert: FlamestoreSuddenExpiry
        expr: flamestore_compactor_suddenly_expired > 0
        for: 0m
        labels:
          severity: critical
        annotations:
          summary: "Retention will delete far more history of tenant {{ $labels.tenant }} than usual"
          description: "If the retention is wrong, correct it within compactor.deletion_delay, and the history returns."
          runbook: docs/operations/runbook.md#flamestoresuddenexpiry
      - alert: FlamestoreDataLost
        expr: flamestore_compactor_lost_blocks > 0 or flamestore_compactor_quarantined_blocks > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} blocks of tenant {{ $labels.tenant }} are damaged or gone"
          description: "Answers over their time are partial."
          runbook: docs/operations/runbook.md#flamestoredatalost
      - alert: FlamestoreLossOpen
        expr: flamestore_compactor_open_losses > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Answers of tenant {{ $labels.tenant }} are partial because of {{ $value }} lost blocks or logs"
          description: "They stay partial until the data returns or expires, or until you accept the loss."
          runbook: docs/operations/runbook.md#flamestorelossopen
      - alert: FlamestoreSummariesIncomplete
        expr: max by (tenant) (flamestore_compactor_incomplete_summaries) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} summaries of tenant {{ $labels.tenant }} lack a service or are damaged"
          description: "Queries read the samples instead. When those have expired, the history lacks this data."
          runbook: docs/operations/runbook.md#flamestoresummariesincomplete
      - alert: FlamestoreHistoryLost
        # Holes stay for months, so only growth counts. The day bridges a time without a compactor.
        expr: |
          max by (tenant) (flamestore_compactor_history_holes)
          - min_over_time((max by (tenant) (flamestore_compactor_history_holes))[1d:5m]) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "The history of tenant {{ $labels.tenant }} has {{ $value }} new holes"
          description: "The profiles of these hours are gone, and their summaries lack data. Answers over them are partial."
          runbook: docs/operations/runbook.md#flamestorehistorylost
      - alert: FlamestorePushesRefused
        # A refused profile counts as one sample. Invalid samples of an accepted profile count without bytes.
        expr: |
          sum by (tenant, reason) (rate(pyroscope_discarded_samples_total{job=~".*flamestore.*", reason!~"dropped_by_.*"}[5m])) > 0
          unless sum by (tenant, reason) (rate(pyroscope_discarded_bytes_total{job=~".*flamestore.*", reason=~"malformed_profile|unknown"}[5m])) == 0
          unless sum by (tenant, reason) (rate(pyroscope_discarded_samples_total{job=~".*flamestore.*"}[5m]))
            / on (tenant) group_left sum by (tenant) (rate(pyroscope_distributor_profiles_received_total{job=~".*flamestore.*"}[5m])) < 0.01
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Profiles of tenant {{ $labels.tenant }} are refused: {{ $labels.reason }}"
          description: "At least 1 % of its profiles have been refused for 15 minutes."
          runbook: docs/operations/runbook.md#flamestorepushesrefused
      - alert: FlamestorePushesFailing
        expr: |
          sum by (instance) (rate(flamestore_requests_total{role="writer", status_code=~"5.."}[5m]))
          / sum by (instance) (rate(flamestore_requests_total{role="writer"}[5m])) > 0.01
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $value | humanizePercentage }} of the pushes to {{ $labels.instance }} fail"
          description: "No ingester stores them, and most SDKs lose what is refused."
          runbook: docs/operations/runbook.md#flamestorepushesfailing
      - alert: FlamestorePushesUnauthorized
        expr: sum by (credential, reason) (rate(flamestore_auth_refused_total{role="writer"}[5m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Pushes with the credential {{ $labels.credential }} are refused: {{ $labels.reason }}"
          description: "These profiles are lost, and most SDKs do not report it. The log of the server names the client."
          runbook: docs/operations/runbook.md#flamestorepushesunauthorized
      - alert: FlamestorePushesSlow
        expr: |
          histogram_quantile(0.99, sum by (instance, le) (
            rate(pyroscope_request_duration_seconds_bucket{job=~".*flamestore.*"}[5m])
            and on (instance, route) flamestore_requests_total{role="writer"}
          )) > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Pushes to {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          description: "One in a hundred takes longer than that. The disk of the log or the memory for decoding is short."
          runbook: docs/operations/runbook.md#flamestorepushesslow
      - alert: FlamestoreQueriesFailing
        # Clients get 501 if they ask for a feature that is not there.
        expr: |
          sum by (instance) (rate(flamestore_requests_total{role="reader", status_code=~"5..", status_code!="501"}[5m]))
          / sum by (instance) (rate(flamestore_requests_total{role="reader"}[5m])) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the queries to {{ $labels.instance }} fail"
          description: "The log of the process has the reasons."
          runbook: docs/operations/runbook.md#flamestorequeriesfailing
      - alert: FlamestorePartialResponses
        expr: sum(increase(flamestore_partial_responses_total[10m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Queries return partial results"
          description: "An ingester, a block or the bucket cannot be read."
          runbook: docs/operations/runbook.md#flamestorepartialresponses
      - alert: FlamestoreNoProfiles
        expr: |
          sum(increase(pyroscope_distributor_profiles_received_total{job=~".*flamestore.*"}[1d])) > 0
          unless sum(increase(pyroscope_distributor_profiles_received_total{job=~".*flamestore.*"}[10m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "No profile has come in for 10 minutes"
          description: "Before there were some: look at the agents and at what is between them and Flamestore."
          runbook: docs/operations/runbook.md#flamestorenoprofiles
      - alert: FlamestoreConfigurationRefused
        expr: runtime_config_last_reload_successful{job=~".*flamestore.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refuses the file with the limits of tenants"
          description: "The last good one stays in force."
          runbook: docs/operations/runbook.md#flamestoreconfigurationrefused
      - alert: FlamestoreSecretsNotReloaded
        expr: flamestore_auth_last_reload_successful == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reload {{ $labels.source }}"
          description: "The last valid version stays in use, so removed secrets still work. The process would not start again."
          runbook: docs/operations/runbook.md#flamestoresecretsnotreloaded
      - alert: FlamestoreCertificateExpiring
        expr: flamestore_tls_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The certificate for {{ $labels.source }} of {{ $labels.instance }} expires within 7 days, or has expired"
          description: "Open connections go on working, so the failure may show only after a restart."
          runbook: docs/operations/runbook.md#flamestorecertificateexpiring
      - alert: FlamestorePanicked
        expr: increase(pyroscope_panic_total{job=~".*flamestore.*"}[15m]) > 0
        for: 0m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has caught a panic"
          description: "A request or a background task failed because of a bug. Please report the lines around it in the log."
          runbook: docs/operations/runbook.md#flamestorepanicked
      - alert: FlamestoreMembersUnhealthy
        expr: max by (name) (pyroscope_ring_members{job=~".*flamestore.*", state="Unhealthy"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} members of the ring {{ $labels.name }} are unhealthy"
          description: "They have stopped, or the network between the members is cut. flamectl members lists them. If they are ingesters, answers may lack their newest profiles."
          runbook: docs/operations/runbook.md#flamestoremembersunhealthy
      - alert: FlamestoreMemberWithdrawn
        expr: flamestore_member_withdrawn == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has withdrawn from its cluster"
          description: "It is cut off, cannot call other members, or has a wrong clock. Its log has the reason."
          runbook: docs/operations/runbook.md#flamestorememberwithdrawn
      - alert: FlamestoreClockSkew
        expr: abs(flamestore_clock_skew_seconds{job=~".*flamestore.*"}) > 10
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from those of the other members by {{ $value }} s"
          description: "Profiles may get wrong times, and recording rules may skip or repeat windows."
          runbook: docs/operations/runbook.md#flamestoreclockskew
      - alert: FlamestorePortFull
        expr: sum by (instance, port) (increase(flamestore_port_full_total[3m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "The port {{ $labels.port }} of {{ $labels.instance }} is at its limit of connections"
          description: "New connections wait, or requests get 503."
          runbook: docs/operations/runbook.md#flamestoreportfull
      - alert: FlamestoreFilesShort
        # The ports cannot take more than their limits. All other files must fit into the rest.
        expr: |
          process_open_fds{job=~".*flamestore.*"} - on (instance, job) sum by (instance, job) (pyroscope_tcp_connections)
          > on (instance, job) 0.8 * (process_max_fds - on (instance, job) sum by (instance, job) (flamestore_port_connection_limit))
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} open files beside the connections of its ports"
          description: "That is over 80 % of what the ports leave. At the limit, the log and requests to the bucket fail."
          runbook: docs/operations/runbook.md#flamestorefilesshort
