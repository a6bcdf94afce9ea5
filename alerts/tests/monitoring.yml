# Unit tests of the alerts in group streambus-monitoring: promtool test rules alerts/tests/*.yml
# Each alert is inactive before its `for` and just below its threshold, then fires for b1 only.
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # Watchdog: from the first evaluation on, with nothing there at all.
  - interval: 1m
    alert_rule_test:
      - eval_time: 0m
        alertname: Watchdog
        exp_alerts:
          - exp_labels:
              severity: info
              component: monitoring
            exp_annotations:
              summary: "The alerting pipeline works"
              description: "This alert always fires. First step: if it stops arriving, check Prometheus and Alertmanager."
              runbook_url: "http://localhost:8080/runbooks/Watchdog"
              dashboard_url: "http://localhost:3000/d/streambus-monitoring"

  # MonitoringTargetDown
  - interval: 1m
    input_series:
      - series: 'up{job="grafana",instance="g:3000"}'
        values: '1 1 0+0x9'
      - series: 'up{job="streambus",instance="b1:8080"}'
        values: '0+0x9'
    alert_rule_test:
      - eval_time: 2m30s
        alertname: MonitoringTargetDown
        exp_alerts: []
      - eval_time: 4m
        alertname: MonitoringTargetDown
        exp_alerts:
          - exp_labels:
              job: grafana
              instance: "g:3000"
              severity: warning
              component: monitoring
            exp_annotations:
              summary: "A monitoring component is down"
              description: "Prometheus cannot scrape grafana at g:3000. First step: restart it, or remove it from the scrape configuration."
              runbook_url: "http://localhost:8080/runbooks/MonitoringTargetDown"
              dashboard_url: "http://localhost:3000/d/streambus-monitoring?var-job=grafana&var-cluster=&var-namespace=&var-instance=g%3A3000"

  # ScrapeSlow
  - interval: 1m
    input_series:
      - series: 'scrape_duration_seconds{job="streambus",instance="b1:8080"}'
        values: '6+0x16'
      - series: 'scrape_duration_seconds{job="streambus",instance="b2:8080"}'
        values: '5+0x16'
      - series: 'scrape_duration_seconds{job="other",instance="x:1"}'
        values: '9+0x16'
    alert_rule_test:
      - eval_time: 9m
        alertname: ScrapeSlow
        exp_alerts: []
      - eval_time: 11m
        alertname: ScrapeSlow
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: monitoring
            exp_annotations:
              summary: "Scrapes take more than 5 seconds"
              description: "A scrape of broker b1:8080 takes 6s; the default timeout is 10 s. First step: check its series count and event loop delay."
              runbook_url: "http://localhost:8080/runbooks/ScrapeSlow"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # MetricsSeriesDropped
  - interval: 1m
    input_series:
      - series: 'streambus_metrics_series_dropped_total{job="streambus",instance="b1:8080",family="streambus_topic_bytes_in_total"}'
        values: '0+1x18'
      - series: 'streambus_metrics_series_dropped_total{job="streambus",instance="b2:8080",family="streambus_topic_bytes_in_total"}'
        values: '5+0x18'
    alert_rule_test:
      - eval_time: 9m
        alertname: MetricsSeriesDropped
        exp_alerts: []
      - eval_time: 13m
        alertname: MetricsSeriesDropped
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              family: streambus_topic_bytes_in_total
              severity: info
              component: monitoring
            exp_annotations:
              summary: "A metric has reached its series limit"
              description: "Broker b1:8080 aggregates new label values of streambus_topic_bytes_in_total under __other__. First step: look for generated topic or group names, or raise the metrics limits."
              runbook_url: "http://localhost:8080/runbooks/MetricsSeriesDropped"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # TelemetryExportFailing: all of b2's arrive, b3 lost some once
  - interval: 1m
    input_series:
      - series: 'streambus_otel_spans_total{job="streambus",instance="b1:8080",result="exported"}'
        values: '0+60x30'
      - series: 'streambus_otel_spans_total{job="streambus",instance="b1:8080",result="failed"}'
        values: '0+60x30'
      - series: 'streambus_otel_spans_total{job="streambus",instance="b1:8080",result="dropped"}'
        values: '0+30x30'
      - series: 'streambus_otel_spans_total{job="streambus",instance="b2:8080",result="exported"}'
        values: '0+60x30'
      - series: 'streambus_otel_spans_total{job="streambus",instance="b3:8080",result="failed"}'
        values: '0+0x3 60+0x30'
    alert_rule_test:
      - eval_time: 9m
        alertname: TelemetryExportFailing
        exp_alerts: []
      - eval_time: 15m
        alertname: TelemetryExportFailing
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: monitoring
            exp_annotations:
              summary: "Trace export is failing"
              description: "Broker b1:8080 fails to export 1.5 spans per second. First step: check the collector at tracing.otlp.endpoint."
              runbook_url: "http://localhost:8080/runbooks/TelemetryExportFailing"
              dashboard_url: "http://localhost:3000/d/streambus-runtime?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
