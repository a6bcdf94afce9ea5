# Unit tests of the alerts in group streambus-broker: promtool test rules alerts/tests/*.yml
# Each alert is inactive before its `for` and just below its threshold, then fires for b1 only.
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # StreamBusTargetsAbsent
  - interval: 1m
    input_series:
      - series: 'up{job="other",instance="x:1"}'
        values: '1+0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: StreamBusTargetsAbsent
        exp_alerts: []
      - eval_time: 6m
        alertname: StreamBusTargetsAbsent
        exp_alerts:
          - exp_labels:
              job: streambus
              severity: critical
              component: broker
            exp_annotations:
              summary: "Prometheus has no broker targets"
              description: "No scrape target has job=streambus, so no broker alert can fire. First step: check service discovery and the job name on the Prometheus targets page."
              runbook_url: "http://localhost:8080/runbooks/StreamBusTargetsAbsent"
              dashboard_url: "http://localhost:3000/d/streambus-overview?var-job=streambus"

  # BrokersMissing
  - interval: 1m
    input_series:
      - series: 'streambus_cluster_size{job="streambus",instance="b1:8080"}'
        values: '3+0x11'
      - series: 'streambus_cluster_size{job="streambus",instance="b2:8080"}'
        values: '3+0x11'
      - series: 'up{job="streambus",instance="b1:8080"}'
        values: '1+0x11'
      - series: 'up{job="streambus",instance="b2:8080"}'
        values: '1+0x11'
      - series: 'up{job="streambus",instance="b3:8080"}'
        values: '1 1 1 0+0x11'
    alert_rule_test:
      - eval_time: 2m
        alertname: BrokersMissing
        exp_alerts: []
      - eval_time: 6m
        alertname: BrokersMissing
        exp_alerts:
          - exp_labels:
              job: streambus
              severity: critical
              component: broker
            exp_annotations:
              summary: "Registered brokers are not scraped"
              description: "1 registered brokers are down or missing from the scrape configuration. First step: compare `streambus cluster status` with the Prometheus targets page."
              runbook_url: "http://localhost:8080/runbooks/BrokersMissing"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace="

  # BrokerFlapping
  - interval: 1m
    input_series:
      - series: 'streambus_start_timestamp_seconds{job="streambus",instance="b1:8080"}'
        values: '100 100 200 300 400 400+0x10'
      - series: 'streambus_start_timestamp_seconds{job="streambus",instance="b2:8080"}'
        values: '100 100 200 300 300 300+0x10'
    alert_rule_test:
      - eval_time: 3m
        alertname: BrokerFlapping
        exp_alerts: []
      - eval_time: 5m
        alertname: BrokerFlapping
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: broker
            exp_annotations:
              summary: "A broker restarts repeatedly"
              description: "Broker b1:8080 restarted 3 times in 15 minutes. First step: check its last exit code and search its log for event=fatal."
              runbook_url: "http://localhost:8080/runbooks/BrokerFlapping"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # BrokerNotReady
  - interval: 1m
    input_series:
      - series: 'streambus_ready{job="streambus",instance="b1:8080"}'
        values: '0+0x11'
      - series: 'streambus_ready{job="streambus",instance="b2:8080"}'
        values: '1+0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: BrokerNotReady
        exp_alerts: []
      - eval_time: 6m
        alertname: BrokerNotReady
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: broker
            exp_annotations:
              summary: "A broker is running but not ready"
              description: "Broker b1:8080 has not been ready for 5 minutes. First step: read the reason at /health/ready on its admin port."
              runbook_url: "http://localhost:8080/runbooks/BrokerNotReady"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # HealthCheckFailing
  - interval: 1m
    input_series:
      - series: 'streambus_health_check_status{job="streambus",instance="b1:8080",check="storage"}'
        values: '0+0x8'
      - series: 'streambus_health_check_status{job="streambus",instance="b2:8080",check="storage"}'
        values: '0.5+0x8'
    alert_rule_test:
      - eval_time: 1m
        alertname: HealthCheckFailing
        exp_alerts: []
      - eval_time: 3m
        alertname: HealthCheckFailing
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              check: storage
              severity: critical
              component: broker
            exp_annotations:
              summary: "A health check is failing"
              description: "The storage check of broker b1:8080 has failed for 2 minutes. First step: read the cause at /health?verbose=1 on its admin port."
              runbook_url: "http://localhost:8080/runbooks/HealthCheckFailing"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # OfflinePartitions
  - interval: 1m
    input_series:
      - series: 'streambus_offline_partitions{job="streambus",instance="b1:8080"}'
        values: '2+0x7'
      - series: 'streambus_offline_partitions{job="streambus",instance="b2:8080"}'
        values: '0+0x7'
    alert_rule_test:
      - eval_time: 30s
        alertname: OfflinePartitions
        exp_alerts: []
      - eval_time: 2m
        alertname: OfflinePartitions
        exp_alerts:
          - exp_labels:
              job: streambus
              severity: critical
              component: storage
            exp_annotations:
              summary: "Partitions are offline"
              description: "At least 2 partitions have no leader or an unusable log. First step: run `streambus cluster status` and restart the brokers that are down."
              runbook_url: "http://localhost:8080/runbooks/OfflinePartitions"
              dashboard_url: "http://localhost:3000/d/streambus-storage?var-job=streambus&var-cluster=&var-namespace="
