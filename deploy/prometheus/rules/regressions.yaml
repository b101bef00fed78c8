# Alerts for the regressions that Flamestore finds, and for failures that would hide them. Replace http://localhost:4040 with the URL of
# your web UI.
groups:
  - name: flamestore-findings
    interval: 1m
    rules:
      # If the scraped target has a label such as namespace, Prometheus renames that of the finding to exported_namespace.
      - record: finding:flamestore_regression_share_increase:max
        expr: |
          max by (tenant, service_name, profile_type, function, version, finding_group, environment, cluster, namespace, team, owner) (
            label_replace(label_replace(label_replace(label_replace(label_replace(
              flamestore_regression_share_increase,
              "environment", "$1", "exported_environment", "(.+)"),
              "cluster", "$1", "exported_cluster", "(.+)"),
              "namespace", "$1", "exported_namespace", "(.+)"),
              "team", "$1", "exported_team", "(.+)"),
              "owner", "$1", "exported_owner", "(.+)")
          )
      # With regressions.alertmanager_urls, Flamestore sends an alert with the same name and labels.
      - alert: ProfileRegression
        # A tenant has no metrics from a restart to its next evaluation. The second part keeps its alerts firing during that time.
        expr: |
          finding:flamestore_regression_share_increase:max
          or (
            last_over_time(finding:flamestore_regression_share_increase:max[30m])
            and ignoring (alertname, alertstate, severity) ALERTS{alertname="ProfileRegression"}
            unless on (tenant) flamestore_regressions_open
          )
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.service_name }}{{ with $labels.version }} {{ . }}{{ end }}{{ with $labels.environment }} in {{ . }}{{ end }}: {{ $labels.function }} has grown"
          description: "The function takes a further {{ $value | humanizePercentage }} of the service's {{ $labels.profile_type }}.{{ if match `^(memory:inuse_|goroutine)` $labels.profile_type }} It keeps growing, and may be a leak.{{ end }}"
          link: 'http://localhost:4040/regression?service={{ $labels.service_name | urlquery }}&type={{ $labels.profile_type | urlquery }}&function={{ $labels.function | urlquery }}{{ with $labels.version }}&version={{ . | urlquery }}{{ end }}{{ with $labels.environment }}&in.environment={{ . | urlquery }}{{ end }}{{ with $labels.cluster }}&in.cluster={{ . | urlquery }}{{ end }}{{ with $labels.namespace }}&in.namespace={{ . | urlquery }}{{ end }}&tenant={{ $labels.tenant | urlquery }}'
          runbook: docs/operations/runbook.md#profileregression
      - alert: FlamestoreEvaluationFailing
        expr: sum by (task) (increase(flamestore_tenant_job_runs_total{result="failure"}[15m])) > 0
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The task {{ $labels.task }} has been failing for 30 minutes"
          description: "At least one tenant is not evaluated. The log of the query-frontend names it."
          runbook: docs/operations/runbook.md#flamestoreevaluationfailing
      - alert: FlamestoreAlertsNotDelivered
        expr: |
          sum(increase(flamestore_alertmanager_requests_total{result="failure"}[15m])) > 0
          unless sum(increase(flamestore_alertmanager_requests_total{result="success"}[15m])) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "No Alertmanager accepts the alerts of Flamestore"
          description: "Regressions are found and stored, but all requests to regressions.alertmanager_urls fail."
          runbook: docs/operations/runbook.md#flamestorealertsnotdelivered
