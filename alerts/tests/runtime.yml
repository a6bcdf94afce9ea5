# Unit tests of the alerts in group streambus-runtime: promtool test rules alerts/tests/*.yml
# Each alert is inactive before its `for` and just below its threshold, then fires for b1 only.
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # HighMemoryUsage
  - interval: 1m
    input_series:
      - series: 'process_resident_memory_bytes{job="streambus",instance="b1:8080"}'
        values: '91+0x11'
      - series: 'streambus_memory_limit_bytes{job="streambus",instance="b1:8080"}'
        values: '100+0x11'
      - series: 'process_resident_memory_bytes{job="streambus",instance="b2:8080"}'
        values: '90+0x11'
      - series: 'streambus_memory_limit_bytes{job="streambus",instance="b2:8080"}'
        values: '100+0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: HighMemoryUsage
        exp_alerts: []
      - eval_time: 6m
        alertname: HighMemoryUsage
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: runtime
            exp_annotations:
              summary: "Memory usage is above 90 % of the limit"
              description: "Broker b1:8080 uses 91% of its memory limit. First step: compare heap and buffer usage on the dashboard."
              runbook_url: "http://localhost:8080/runbooks/HighMemoryUsage"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # HeapNearLimit
  - interval: 1m
    input_series:
      - series: 'nodejs_heap_size_used_bytes{job="streambus",instance="b1:8080"}'
        values: '91+0x11'
      - series: 'nodejs_heap_limit_bytes{job="streambus",instance="b1:8080"}'
        values: '100+0x11'
      - series: 'nodejs_heap_size_used_bytes{job="streambus",instance="b2:8080"}'
        values: '90+0x11'
      - series: 'nodejs_heap_limit_bytes{job="streambus",instance="b2:8080"}'
        values: '100+0x11'
      - series: 'nodejs_heap_size_used_bytes{job="other",instance="x:1"}'
        values: '99+0x11'
      - series: 'nodejs_heap_limit_bytes{job="other",instance="x:1"}'
        values: '100+0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: HeapNearLimit
        exp_alerts: []
      - eval_time: 6m
        alertname: HeapNearLimit
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: critical
              component: runtime
            exp_annotations:
              summary: "The V8 heap is above 90 % of its limit"
              description: "Broker b1:8080 uses 91% of its heap limit and will crash at 100 %. First step: raise --max-old-space-size in NODE_OPTIONS and restart it."
              runbook_url: "http://localhost:8080/runbooks/HeapNearLimit"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # HighCPUUsage
  - interval: 1m
    input_series:
      - series: 'process_cpu_seconds_total{job="streambus",instance="b1:8080"}'
        values: '0+54x17'
      - series: 'streambus_cpu_limit_cores{job="streambus",instance="b1:8080"}'
        values: '1+0x17'
      - series: 'process_cpu_seconds_total{job="streambus",instance="b2:8080"}'
        values: '0+54x17'
      - series: 'streambus_cpu_limit_cores{job="streambus",instance="b2:8080"}'
        values: '2+0x17'
    alert_rule_test:
      - eval_time: 9m
        alertname: HighCPUUsage
        exp_alerts: []
      - eval_time: 12m
        alertname: HighCPUUsage
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: runtime
            exp_annotations:
              summary: "CPU usage is above 80 % of the limit"
              description: "Broker b1:8080 uses 90% of its CPU limit. First step: find the busiest APIs on the Performance dashboard."
              runbook_url: "http://localhost:8080/runbooks/HighCPUUsage"
              dashboard_url: "http://localhost:3000/d/streambus-capacity?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # CpuThrottled
  - interval: 1m
    input_series:
      - series: 'streambus_cpu_throttled_seconds_total{job="streambus",instance="b1:8080"}'
        values: '0+30x22'
      - series: 'streambus_cpu_throttled_seconds_total{job="streambus",instance="b2:8080"}'
        values: '0+15x22'
    alert_rule_test:
      - eval_time: 12m
        alertname: CpuThrottled
        exp_alerts: []
      - eval_time: 17m
        alertname: CpuThrottled
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: runtime
            exp_annotations:
              summary: "A broker is CPU-throttled"
              description: "Its cgroup CPU quota throttles broker b1:8080 50% of the time. First step: raise or remove the container's CPU limit."
              runbook_url: "http://localhost:8080/runbooks/CpuThrottled"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # EventLoopBlocked
  - interval: 1m
    input_series:
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b1:8080",le="0.1"}'
        values: '0+0x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b1:8080",le="0.25"}'
        values: '0+60x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b1:8080",le="+Inf"}'
        values: '0+60x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b2:8080",le="0.05"}'
        values: '0+0x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b2:8080",le="0.1"}'
        values: '0+60x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b2:8080",le="+Inf"}'
        values: '0+60x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="other",instance="x:1",le="0.1"}'
        values: '0+0x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="other",instance="x:1",le="0.25"}'
        values: '0+60x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="other",instance="x:1",le="+Inf"}'
        values: '0+60x12'
    alert_rule_test:
      - eval_time: 4m
        alertname: EventLoopBlocked
        exp_alerts: []
      - eval_time: 7m
        alertname: EventLoopBlocked
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: runtime
            exp_annotations:
              summary: "Event loop p99 delay is above 100 ms"
              description: "Event loop p99 delay on broker b1:8080 is 248.5ms, which delays every request. First step: check GC pauses, CPU throttling and disk latency."
              runbook_url: "http://localhost:8080/runbooks/EventLoopBlocked"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # EventLoopBlocked
  - interval: 1m
    input_series:
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b1:8080",le="0.5"}'
        values: '0+0x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b1:8080",le="1.0"}'
        values: '0+60x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b1:8080",le="+Inf"}'
        values: '0+60x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b2:8080",le="0.25"}'
        values: '0+0x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b2:8080",le="0.5"}'
        values: '0+60x12'
      - series: 'nodejs_eventloop_delay_seconds_bucket{job="streambus",instance="b2:8080",le="+Inf"}'
        values: '0+60x12'
    alert_rule_test:
      - eval_time: 4m
        alertname: EventLoopBlocked
        exp_alerts: []
      - eval_time: 7m
        alertname: EventLoopBlocked
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: runtime
            exp_annotations:
              summary: "Event loop p99 delay is above 100 ms"
              description: "Event loop p99 delay on broker b1:8080 is 995ms, which delays every request. First step: check GC pauses, CPU throttling and disk latency."
              runbook_url: "http://localhost:8080/runbooks/EventLoopBlocked"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
          - exp_labels:
              job: streambus
              instance: "b2:8080"
              severity: warning
              component: runtime
            exp_annotations:
              summary: "Event loop p99 delay is above 100 ms"
              description: "Event loop p99 delay on broker b2:8080 is 497.5ms, which delays every request. First step: check GC pauses, CPU throttling and disk latency."
              runbook_url: "http://localhost:8080/runbooks/EventLoopBlocked"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b2%3A8080"
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: critical
              component: runtime
            exp_annotations:
              summary: "Event loop p99 delay is above 500 ms"
              description: "Event loop p99 delay on broker b1:8080 is 995ms, which delays every request. First step: check GC pauses, CPU throttling and disk latency."
              runbook_url: "http://localhost:8080/runbooks/EventLoopBlocked"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # EventLoopSaturated
  - interval: 1m
    input_series:
      - series: 'nodejs_eventloop_time_seconds_total{job="streambus",instance="b1:8080",state="active"}'
        values: '0+57x17'
      - series: 'nodejs_eventloop_time_seconds_total{job="streambus",instance="b1:8080",state="idle"}'
        values: '0+3x17'
      - series: 'nodejs_eventloop_time_seconds_total{job="streambus",instance="b2:8080",state="active"}'
        values: '0+54x17'
      - series: 'nodejs_eventloop_time_seconds_total{job="streambus",instance="b2:8080",state="idle"}'
        values: '0+6x17'
    alert_rule_test:
      - eval_time: 9m
        alertname: EventLoopSaturated
        exp_alerts: []
      - eval_time: 12m
        alertname: EventLoopSaturated
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: runtime
            exp_annotations:
              summary: "Event loop utilization is above 90 %"
              description: "The event loop of broker b1:8080 is busy 95% of the time. First step: check the batch sizes on the Performance dashboard; small batches cost the most."
              runbook_url: "http://localhost:8080/runbooks/EventLoopSaturated"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # GcPressure
  - interval: 1m
    input_series:
      - series: 'nodejs_gc_duration_seconds_sum{job="streambus",instance="b1:8080",kind="major"}'
        values: '0+6x22'
      - series: 'nodejs_gc_duration_seconds_sum{job="streambus",instance="b1:8080",kind="minor"}'
        values: '0+6x22'
      - series: 'nodejs_gc_duration_seconds_sum{job="streambus",instance="b2:8080",kind="major"}'
        values: '0+6x22'
    alert_rule_test:
      - eval_time: 12m
        alertname: GcPressure
        exp_alerts: []
      - eval_time: 17m
        alertname: GcPressure
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: runtime
            exp_annotations:
              summary: "GC takes more than 10 % of the time"
              description: "Broker b1:8080 spends 20% of its time in garbage collection. First step: check how close its heap is to the limit."
              runbook_url: "http://localhost:8080/runbooks/GcPressure"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ErrorLogBurst
  - interval: 1m
    input_series:
      - series: 'streambus_log_messages_total{job="streambus",instance="b1:8080",level="error"}'
        values: '0+90x22'
      - series: 'streambus_log_messages_total{job="streambus",instance="b1:8080",level="fatal"}'
        values: '0+30x22'
      - series: 'streambus_log_messages_total{job="streambus",instance="b1:8080",level="info"}'
        values: '0+9000x22'
      - series: 'streambus_log_messages_total{job="streambus",instance="b2:8080",level="error"}'
        values: '0+60x22'
    alert_rule_test:
      - eval_time: 12m
        alertname: ErrorLogBurst
        exp_alerts: []
      - eval_time: 17m
        alertname: ErrorLogBurst
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: broker
            exp_annotations:
              summary: "A broker logs many errors"
              description: "Broker b1:8080 logs 2 error or fatal lines per second. First step: group its error lines by their event field."
              runbook_url: "http://localhost:8080/runbooks/ErrorLogBurst"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
