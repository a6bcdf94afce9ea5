# Unit tests of the alerts in group streambus: promtool test rules alerts/tests/*.yml
# Each alert is inactive before its `for` and just below its threshold, then fires for b1 only.
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # HighProduceLatency
  - interval: 1m
    input_series:
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b1:8080",le="0.1"}'
        values: '0+0x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b1:8080",le="0.25"}'
        values: '0+60x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b1:8080",le="+Inf"}'
        values: '0+60x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b2:8080",le="0.05"}'
        values: '0+0x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b2:8080",le="0.1"}'
        values: '0+60x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b2:8080",le="+Inf"}'
        values: '0+60x12'
    alert_rule_test:
      - eval_time: 4m
        alertname: HighProduceLatency
        exp_alerts: []
      - eval_time: 7m
        alertname: HighProduceLatency
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
            exp_annotations:
              summary: "Produce p99 latency is above 100 ms"
              description: "Produce p99 latency on broker b1:8080 is 248.5ms. First step: open the dashboard and find the slow request phase."
              runbook_url: "http://localhost:8080/runbooks/HighProduceLatency"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # HighAuthFailureRate: b2 is at exactly 10 %; b3 has no attempts
  - interval: 1m
    input_series:
      - series: 'streambus_authentication_failures_total{job="streambus",instance="b1:8080"}'
        values: '0+6x12'
      - series: 'streambus_authentication_attempts_total{job="streambus",instance="b1:8080"}'
        values: '0+12x12'
      - series: 'streambus_authentication_failures_total{job="streambus",instance="b2:8080"}'
        values: '0+6x12'
      - series: 'streambus_authentication_attempts_total{job="streambus",instance="b2:8080"}'
        values: '0+60x12'
      - series: 'streambus_authentication_failures_total{job="streambus",instance="b3:8080"}'
        values: '0+0x12'
      - series: 'streambus_authentication_attempts_total{job="streambus",instance="b3:8080"}'
        values: '0+0x12'
    alert_rule_test:
      - eval_time: 4m
        alertname: HighAuthFailureRate
        exp_alerts: []
      - eval_time: 7m
        alertname: HighAuthFailureRate
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
            exp_annotations:
              summary: "More than 10 % of authentications fail"
              description: "Broker b1:8080 rejects 50% of authentication attempts. First step: search its log for authentication_failed to find the user and address."
              runbook_url: "http://localhost:8080/runbooks/HighAuthFailureRate"
              dashboard_url: "http://localhost:3000/d/streambus-security?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # BrokerDown
  - interval: 1m
    input_series:
      - series: 'up{job="streambus",instance="b1:8080"}'
        values: '1 1 0+0x9'
      - series: 'up{job="streambus",instance="b2:8080"}'
        values: '1+0x9'
      - series: 'up{job="other",instance="x:1"}'
        values: '0+0x9'
    alert_rule_test:
      - eval_time: 2m30s
        alertname: BrokerDown
        exp_alerts: []
      - eval_time: 4m
        alertname: BrokerDown
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: critical
            exp_annotations:
              summary: "Prometheus cannot scrape a broker"
              description: "Scrapes of broker b1:8080 have failed for a minute. First step: check that its process is running, and run `streambus cluster status` against another broker."
              runbook_url: "http://localhost:8080/runbooks/BrokerDown"
              dashboard_url: "http://localhost:3000/d/streambus-overview?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # HighStorageUsage
  - interval: 1m
    input_series:
      - series: 'streambus_storage_used_bytes{job="streambus",instance="b1:8080"}'
        values: '90+0x16'
      - series: 'streambus_storage_available_bytes{job="streambus",instance="b1:8080"}'
        values: '10+0x16'
      - series: 'streambus_storage_used_bytes{job="streambus",instance="b2:8080"}'
        values: '80+0x16'
      - series: 'streambus_storage_available_bytes{job="streambus",instance="b2:8080"}'
        values: '20+0x16'
    alert_rule_test:
      - eval_time: 9m
        alertname: HighStorageUsage
        exp_alerts: []
      - eval_time: 11m
        alertname: HighStorageUsage
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
            exp_annotations:
              summary: "Log directories are more than 80 % full"
              description: "Broker b1:8080 uses 90 % of the disk space available to it. First step: find the largest topics with `streambus cluster log-dirs`."
              runbook_url: "http://localhost:8080/runbooks/HighStorageUsage"
              dashboard_url: "http://localhost:3000/d/streambus-storage?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # HighConsumerLag
  - interval: 1m
    input_series:
      - series: 'streambus_consumer_group_lag{job="streambus",instance="b1:8080",group="orders"}'
        values: '10001+0x11'
      - series: 'streambus_consumer_group_lag{job="streambus",instance="b1:8080",group="audit"}'
        values: '10000+0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: HighConsumerLag
        exp_alerts: []
      - eval_time: 6m
        alertname: HighConsumerLag
        exp_alerts:
          - exp_labels:
              job: streambus
              group: orders
              severity: warning
            exp_annotations:
              summary: "Consumer lag is above 10,000 records"
              description: "Group 'orders' is 10001 records behind. First step: run `streambus group lag` for the group to find the partitions and their consumers."
              runbook_url: "http://localhost:8080/runbooks/HighConsumerLag"
              dashboard_url: "http://localhost:3000/d/streambus-consumers?var-job=streambus&var-cluster=&var-namespace=&var-group=orders"

  # HighNetworkErrors
  - interval: 1m
    input_series:
      - series: 'streambus_network_errors_total{job="streambus",instance="b1:8080"}'
        values: '0+660x17'
      - series: 'streambus_network_errors_total{job="streambus",instance="b2:8080"}'
        values: '0+600x17'
    alert_rule_test:
      - eval_time: 9m
        alertname: HighNetworkErrors
        exp_alerts: []
      - eval_time: 12m
        alertname: HighNetworkErrors
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
            exp_annotations:
              summary: "More than 10 network errors per second"
              description: "Broker b1:8080 sees 11 network errors per second. First step: search its log for connection_closed to find the reason and the client."
              runbook_url: "http://localhost:8080/runbooks/HighNetworkErrors"
              dashboard_url: "http://localhost:3000/d/streambus-overview?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # Why these metrics have no labels: with a label on one side only, nothing matches and no alert fires.
  - interval: 1m
    input_series:
      - series: 'streambus_authentication_failures_total{job="streambus",instance="b1:8080",mechanism="PLAIN"}'
        values: '0+6x12'
      - series: 'streambus_authentication_attempts_total{job="streambus",instance="b1:8080"}'
        values: '0+6x12'
    alert_rule_test:
      - eval_time: 12m
        alertname: HighAuthFailureRate
        exp_alerts: []
