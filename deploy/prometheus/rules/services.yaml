# Alerts for the resource usage of services, which is calculated from their profiles. The label `profile_type` is in the links to the
# comparison of the profiles. Replace http://localhost:4040 with the URL of your web UI.
groups:
  - name: flamestore-usage
    interval: 1m
    rules:
      # CPU cores used by all processes of a service. The SDK for Node.js sends its CPU time in a wall profile.
      - record: service:flamestore_cpu_cores:rate5m
        expr: |
          sum by (tenant, service_name, profile_type) (
            rate(flamestore_profile_value_total{profile_type=~"(process_cpu|wall):cpu:nanoseconds:.*", service_name!="other"}[5m])
          ) / 1e9
      # Average memory in use per process, in bytes.
      - record: service:flamestore_memory_bytes:avg10m
        expr: |
          sum by (tenant, service_name, profile_type) (
            increase(flamestore_profile_value_total{profile_type=~"memory:inuse_space:bytes:.*", service_name!="other"}[10m])
          )
          / (sum by (tenant, service_name, profile_type) (
            increase(flamestore_profile_value_profiles_total{profile_type=~"memory:inuse_space:bytes:.*", service_name!="other"}[10m])
          ) > 0)
      # Average of 24 hours. Absent until there are a few hours of data.
      - record: service:flamestore_cpu_cores:avg24h
        expr: |
          avg_over_time(service:flamestore_cpu_cores:rate5m[24h])
          and count_over_time(service:flamestore_cpu_cores:rate5m[24h]) > 360
      - record: service:flamestore_memory_bytes:avg6h
        expr: |
          avg_over_time(service:flamestore_memory_bytes:avg10m[6h])
          and count_over_time(service:flamestore_memory_bytes:avg10m[6h]) > 180
      # Relative growth over the average: 0.5 means 50 % more. Ignores services with less than 0.05 cores.
      - record: service:flamestore_cpu_growth:ratio
        expr: |
          (service:flamestore_cpu_cores:rate5m > 0.05) / service:flamestore_cpu_cores:avg24h - 1
      - record: service:flamestore_memory_growth:ratio
        expr: service:flamestore_memory_bytes:avg10m / service:flamestore_memory_bytes:avg6h - 1

  - name: flamestore-regressions
    interval: 1m
    rules:
      - alert: ServiceCpuHigh
        expr: service:flamestore_cpu_growth:ratio > 0.5
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.service_name }} uses {{ $value | humanizePercentage }} more CPU than usual"
          description: "Compared with its average of the last 24 hours, for 15 minutes."
          comparison: 'http://localhost:4040/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
          runbook: docs/operations/runbook.md#servicecpuhigh
      - alert: ServiceCpuHigh
        expr: service:flamestore_cpu_growth:ratio > 1
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.service_name }} uses {{ $value | humanizePercentage }} more CPU than usual"
          description: "Compared with its average of the last 24 hours, for 15 minutes."
          comparison: 'http://localhost:4040/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
          runbook: docs/operations/runbook.md#servicecpuhigh
      - alert: ServiceMemoryHigh
        expr: service:flamestore_memory_growth:ratio > 0.25
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.service_name }} holds {{ $value | humanizePercentage }} more memory than usual"
          description: "Compared with its average of the last 6 hours, for 30 minutes."
          comparison: 'http://localhost:4040/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
          runbook: docs/operations/runbook.md#servicememoryhigh
      - alert: ServiceMemoryHigh
        expr: service:flamestore_memory_growth:ratio > 0.5
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.service_name }} holds {{ $value | humanizePercentage }} more memory than usual"
          description: "Compared with its average of the last 6 hours, for 30 minutes."
          comparison: 'http://localhost:4040/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
          runbook: docs/operations/runbook.md#servicememoryhigh
      - alert: ServiceMemoryLeak
        expr: |
          predict_linear(service:flamestore_memory_bytes:avg10m[6h], 86400) > 2 * service:flamestore_memory_bytes:avg10m
          and count_over_time(service:flamestore_memory_bytes:avg10m[6h]) > 180
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.service_name }} will hold twice as much memory within a day"
          description: "At the pace of the last 6 hours it reaches {{ $value | humanize1024 }}B in 24 hours."
          comparison: 'http://localhost:4040/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-7h&leftUntil=now-6h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
          runbook: docs/operations/runbook.md#servicememoryleak
      - alert: SeveralServicesCpuHigh
        expr: |
          service:flamestore_cpu_growth:ratio > 0.3
          and on (tenant) count by (tenant) (
            max by (tenant, service_name) (service:flamestore_cpu_growth:ratio) > 0.3
          ) >= 2
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.service_name }} and others use at least 30 % more CPU than usual"
          description: "One of two or more services of tenant {{ $labels.tenant }}: they may share a cause, such as a dependency, a release or the load."
          comparison: 'http://localhost:4040/diff?leftQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&leftFrom=now-25h&leftUntil=now-24h&rightQuery={{ $labels.profile_type | urlquery }}%7Bservice_name%3D%22{{ $labels.service_name | urlquery }}%22%7D&rightFrom=now-1h&rightUntil=now'
          runbook: docs/operations/runbook.md#severalservicescpuhigh
