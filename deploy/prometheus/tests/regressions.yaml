# promtool test rules deploy/prometheus/tests/regressions.yaml
rule_files:
  - ../rules/regressions.yaml

evaluation_interval: 1m

tests:
  # The function grows in minute 5. Another process evaluates the tenant from minute 20, after a gap. The rollback is in minute 30.
  - name: a regression fires through a restart, and resolves after the rollback
    interval: 1m
    input_series:
      - series: 'flamestore_regressions_open{tenant="shop", instance="a"}'
        values: '0x4 1x4 stale'
      - series: 'flamestore_regression_share_increase{tenant="shop", service_name="check out", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds", function="xml.(*Encoder).Encode", version="1.8.2+a&b", instance="a"}'
        values: '_x5 0.08x4 stale'
      - series: 'flamestore_regressions_open{tenant="shop", instance="b"}'
        values: '_x20 1x9 0x4 stale'
      - series: 'flamestore_regression_share_increase{tenant="shop", service_name="check out", profile_type="process_cpu:cpu:nanoseconds:cpu:nanoseconds", function="xml.(*Encoder).Encode", version="1.8.2+a&b", instance="b"}'
        values: '_x20 0.08x9 stale'
    alert_rule_test:
      - alertname: ProfileRegression
        eval_time: 4m
      - alertname: ProfileRegression
        eval_time: 5m
        exp_alerts: &deploy
          - exp_labels:
              severity: warning
              tenant: shop
              service_name: check out
              profile_type: process_cpu:cpu:nanoseconds:cpu:nanoseconds
              function: xml.(*Encoder).Encode
              version: 1.8.2+a&b
            exp_annotations:
              summary: "check out 1.8.2+a&b: xml.(*Encoder).Encode has grown"
              description: The function takes a further 8% of the service's process_cpu:cpu:nanoseconds:cpu:nanoseconds.
              link: http://localhost:4040/regression?service=check+out&type=process_cpu%3Acpu%3Ananoseconds%3Acpu%3Ananoseconds&function=xml.%28%2AEncoder%29.Encode&version=1.8.2%2Ba%26b&tenant=shop
              runbook: docs/operations/runbook.md#profileregression
      - alertname: ProfileRegression
        eval_time: 19m
        exp_alerts: *deploy
      - alertname: ProfileRegression
        eval_time: 29m
        exp_alerts: *deploy
      - alertname: ProfileRegression
        eval_time: 30m
      # The next restart does not bring it back.
      - alertname: ProfileRegression
        eval_time: 40m

  - name: a regression without a deploy has no version, and ends half an hour after its last metric
    interval: 1m
    input_series:
      - series: 'flamestore_regression_share_increase{tenant="shop", service_name="cache", profile_type="memory:inuse_space:bytes:space:bytes", function="lru.Add"}'
        values: '0.25x5 stale'
    alert_rule_test:
      - alertname: ProfileRegression
        eval_time: 30m
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: shop
              service_name: cache
              profile_type: memory:inuse_space:bytes:space:bytes
              function: lru.Add
            exp_annotations:
              summary: "cache: lru.Add has grown"
              description: The function takes a further 25% of the service's memory:inuse_space:bytes:space:bytes. It keeps growing, and may be a leak.
              link: http://localhost:4040/regression?service=cache&type=memory%3Ainuse_space%3Abytes%3Aspace%3Abytes&function=lru.Add&tenant=shop
              runbook: docs/operations/runbook.md#profileregression
      - alertname: ProfileRegression
        eval_time: 36m

  - name: an alert has the namespace of its service, and not that of the scraped pod
    interval: 1m
    input_series:
      - series: 'flamestore_regression_share_increase{tenant="a", service_name="cart", profile_type="cpu", function="f", environment="staging", team="pay", exported_namespace="shop", namespace="flamestore"}'
        values: '0.25x5'
    alert_rule_test:
      - alertname: ProfileRegression
        eval_time: 2m
        exp_alerts:
          - exp_labels:
              severity: warning
              tenant: a
              service_name: cart
              profile_type: cpu
              function: f
              environment: staging
              namespace: shop
              team: pay
            exp_annotations:
              summary: "cart in staging: f has grown"
              description: The function takes a further 25% of the service's cpu.
              link: http://localhost:4040/regression?service=cart&type=cpu&function=f&in.environment=staging&in.namespace=shop&tenant=a
              runbook: docs/operations/runbook.md#profileregression

  - name: a task that keeps failing fires, and one that fails once does not
    interval: 5m
    input_series:
      - series: 'flamestore_tenant_job_runs_total{task="regressions", result="failure"}'
        values: '0+1x12'
      - series: 'flamestore_tenant_job_runs_total{task="recording_rules", result="failure"}'
        values: '0 1x11'
    alert_rule_test:
      - alertname: FlamestoreEvaluationFailing
        eval_time: 30m
      - alertname: FlamestoreEvaluationFailing
        eval_time: 36m
        exp_alerts:
          - exp_labels:
              severity: warning
              task: regressions
            exp_annotations:
              summary: The task regressions has been failing for 30 minutes
              description: At least one tenant is not evaluated. The log of the query-frontend names it.
              runbook: docs/operations/runbook.md#flamestoreevaluationfailing

  # One of two Alertmanagers is down, and after 30 minutes the other.
  - name: alerts reach no Alertmanager
    interval: 1m
    input_series:
      - series: 'flamestore_alertmanager_requests_total{result="failure"}'
        values: '0+1x30 32+2x40'
      - series: 'flamestore_alertmanager_requests_total{result="success"}'
        values: '0+1x30 30x40'
    alert_rule_test:
      - alertname: FlamestoreAlertsNotDelivered
        eval_time: 55m
      - alertname: FlamestoreAlertsNotDelivered
        eval_time: 65m
        exp_alerts:
          - exp_labels:
              severity: warning
            exp_annotations:
              summary: No Alertmanager accepts the alerts of Flamestore
              description: Regressions are found and stored, but all requests to regressions.alertmanager_urls fail.
              runbook: docs/operations/runbook.md#flamestorealertsnotdelivered
