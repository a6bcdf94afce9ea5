# Unit tests of the alerts in group streambus-requests: promtool test rules alerts/tests/*.yml
# Each alert is inactive before its `for` and just below its threshold, then fires for b1 only.
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # ProduceLatencyCritical
  - interval: 1m
    input_series:
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b1:8080",le="0.5"}'
        values: '0+0x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b1:8080",le="1.0"}'
        values: '0+60x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b1:8080",le="+Inf"}'
        values: '0+60x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b2:8080",le="0.25"}'
        values: '0+0x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b2:8080",le="0.5"}'
        values: '0+60x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b2:8080",le="+Inf"}'
        values: '0+60x12'
    alert_rule_test:
      - eval_time: 4m
        alertname: ProduceLatencyCritical
        exp_alerts: []
      - eval_time: 7m
        alertname: ProduceLatencyCritical
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: critical
              component: requests
            exp_annotations:
              summary: "Produce p99 latency is above 500 ms"
              description: "Produce p99 latency on broker b1:8080 is 995ms. First step: check its fsync latency and stop other load on its disk."
              runbook_url: "http://localhost:8080/runbooks/ProduceLatencyCritical"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ProduceLatencyCritical: two slow minutes, as in a rolling restart, do not page
  - interval: 1m
    input_series:
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b1:8080",le="0.5"}'
        values: '0 0 0+60x10'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b1:8080",le="1.0"}'
        values: '0+60x12'
      - series: 'streambus_produce_latency_seconds_bucket{job="streambus",instance="b1:8080",le="+Inf"}'
        values: '0+60x12'
    alert_rule_test:
      - eval_time: 6m
        alertname: ProduceLatencyCritical
        exp_alerts: []

  # RequestLatencyHigh: two phases of 0.6 s are a slow request; b2 is at exactly 1 %, idle has no requests
  - interval: 1m
    input_series:
      - series: 'streambus_slow_requests_total{job="streambus",instance="b1:8080",api="Produce"}'
        values: '0+3x12'
      - series: 'streambus_request_duration_seconds_count{job="streambus",instance="b1:8080",api="Produce"}'
        values: '0+100x12'
      - series: 'streambus_slow_requests_total{job="streambus",instance="b2:8080",api="Produce"}'
        values: '0+1x12'
      - series: 'streambus_request_duration_seconds_count{job="streambus",instance="b2:8080",api="Produce"}'
        values: '0+100x12'
      - series: 'streambus_slow_requests_total{job="streambus",instance="idle:8080",api="Produce"}'
        values: '0+0x12'
      - series: 'streambus_request_duration_seconds_count{job="streambus",instance="idle:8080",api="Produce"}'
        values: '0+0x12'
    alert_rule_test:
      - eval_time: 4m
        alertname: RequestLatencyHigh
        exp_alerts: []
      - eval_time: 7m
        alertname: RequestLatencyHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              api: Produce
              severity: warning
              component: requests
            exp_annotations:
              summary: "More than 1 % of requests are slow"
              description: "3% of Produce requests on broker b1:8080 exceed slow.request.ms, excluding long polls. First step: search its log for slow_request to find the slow phase."
              runbook_url: "http://localhost:8080/runbooks/RequestLatencyHigh"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # RequestErrorRateHigh: b2 is at exactly 1 %, idle has no requests
  - interval: 1m
    input_series:
      - series: 'streambus_request_results_total{job="streambus",instance="b1:8080",api="Produce",outcome="good"}'
        values: '0+98x12'
      - series: 'streambus_request_results_total{job="streambus",instance="b1:8080",api="Produce",outcome="bad"}'
        values: '0+2x12'
      - series: 'streambus_request_results_total{job="streambus",instance="b2:8080",api="Produce",outcome="good"}'
        values: '0+99x12'
      - series: 'streambus_request_results_total{job="streambus",instance="b2:8080",api="Produce",outcome="bad"}'
        values: '0+1x12'
      - series: 'streambus_request_results_total{job="streambus",instance="idle:8080",api="Produce",outcome="good"}'
        values: '0+0x12'
      - series: 'streambus_request_results_total{job="streambus",instance="idle:8080",api="Produce",outcome="bad"}'
        values: '0+0x12'
    alert_rule_test:
      - eval_time: 4m
        alertname: RequestErrorRateHigh
        exp_alerts: []
      - eval_time: 7m
        alertname: RequestErrorRateHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              api: Produce
              severity: warning
              component: requests
            exp_annotations:
              summary: "Server error rate is above 1 %"
              description: "2% of the results in Produce responses of broker b1:8080 are server errors. First step: search its log for request_failed to find the error code."
              runbook_url: "http://localhost:8080/runbooks/RequestErrorRateHigh"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # RequestErrorRateHigh: b1 fails in one partition of sixteen in every response, b2 is at exactly 5 %
  - interval: 1m
    input_series:
      - series: 'streambus_request_results_total{job="streambus",instance="b1:8080",api="FetchConsumer",outcome="good"}'
        values: '0+1500x12'
      - series: 'streambus_request_results_total{job="streambus",instance="b1:8080",api="FetchConsumer",outcome="bad"}'
        values: '0+100x12'
      - series: 'streambus_request_results_total{job="streambus",instance="b2:8080",api="FetchConsumer",outcome="good"}'
        values: '0+95x12'
      - series: 'streambus_request_results_total{job="streambus",instance="b2:8080",api="FetchConsumer",outcome="bad"}'
        values: '0+5x12'
    alert_rule_test:
      - eval_time: 4m
        alertname: RequestErrorRateHigh
        exp_alerts: []
      - eval_time: 7m
        alertname: RequestErrorRateHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              api: FetchConsumer
              severity: warning
              component: requests
            exp_annotations:
              summary: "Server error rate is above 1 %"
              description: "6.25% of the results in FetchConsumer responses of broker b1:8080 are server errors. First step: search its log for request_failed to find the error code."
              runbook_url: "http://localhost:8080/runbooks/RequestErrorRateHigh"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
          - exp_labels:
              job: streambus
              instance: "b2:8080"
              api: FetchConsumer
              severity: warning
              component: requests
            exp_annotations:
              summary: "Server error rate is above 1 %"
              description: "5% of the results in FetchConsumer responses of broker b2:8080 are server errors. First step: search its log for request_failed to find the error code."
              runbook_url: "http://localhost:8080/runbooks/RequestErrorRateHigh"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b2%3A8080"
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              api: FetchConsumer
              severity: critical
              component: requests
            exp_annotations:
              summary: "Server error rate is above 5 %"
              description: "6.25% of the results in FetchConsumer responses of broker b1:8080 are server errors. First step: search its log for request_failed to find the error code."
              runbook_url: "http://localhost:8080/runbooks/RequestErrorRateHigh"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # RequestHandlerFailed: those of b2 are old
  - interval: 1m
    input_series:
      - series: 'streambus_request_failures_total{job="streambus",instance="b1:8080",api="Fetch"}'
        values: '0 0 0 0 0 0 1+0x12'
      - series: 'streambus_request_failures_total{job="streambus",instance="b2:8080",api="Fetch"}'
        values: '3+0x12'
    alert_rule_test:
      - eval_time: 5m
        alertname: RequestHandlerFailed
        exp_alerts: []
      - eval_time: 7m
        alertname: RequestHandlerFailed
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              api: Fetch
              severity: warning
              component: requests
            exp_annotations:
              summary: "A request handler failed"
              description: "A broker bug failed 1 Fetch requests on b1:8080 in 5 minutes and closed their connections. First step: save the handler_failed log line with its stack trace and report it."
              runbook_url: "http://localhost:8080/runbooks/RequestHandlerFailed"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ConnectionsNearLimit
  - interval: 1m
    input_series:
      - series: 'streambus_connections_active{job="streambus",instance="b1:8080",listener="PLAINTEXT"}'
        values: '95+0x11'
      - series: 'streambus_connections_limit{job="streambus",instance="b1:8080",listener="PLAINTEXT"}'
        values: '100+0x11'
      - series: 'streambus_connections_active{job="streambus",instance="b2:8080",listener="PLAINTEXT"}'
        values: '90+0x11'
      - series: 'streambus_connections_limit{job="streambus",instance="b2:8080",listener="PLAINTEXT"}'
        values: '100+0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: ConnectionsNearLimit
        exp_alerts: []
      - eval_time: 6m
        alertname: ConnectionsNearLimit
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              listener: PLAINTEXT
              severity: warning
              component: network
            exp_annotations:
              summary: "A listener is near its connection limit"
              description: "Listener PLAINTEXT of broker b1:8080 is at 95% of its connection limit. First step: find the client that holds the connections, or raise max.connections."
              runbook_url: "http://localhost:8080/runbooks/ConnectionsNearLimit"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ConnectionChurnHigh
  - interval: 1m
    input_series:
      - series: 'streambus_connections_created_total{job="streambus",instance="b1:8080",listener="PLAINTEXT"}'
        values: '0+3600x22'
      - series: 'streambus_connections_created_total{job="streambus",instance="b2:8080",listener="PLAINTEXT"}'
        values: '0+3000x22'
    alert_rule_test:
      - eval_time: 14m
        alertname: ConnectionChurnHigh
        exp_alerts: []
      - eval_time: 17m
        alertname: ConnectionChurnHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              listener: PLAINTEXT
              severity: warning
              component: network
            exp_annotations:
              summary: "Connection churn is high"
              description: "Listener PLAINTEXT of broker b1:8080 accepts 60 new connections per second. First step: look for a client that is crash-looping or connects once per record."
              runbook_url: "http://localhost:8080/runbooks/ConnectionChurnHigh"
              dashboard_url: "http://localhost:3000/d/streambus-performance?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ConnectionsRejected
  - interval: 1m
    input_series:
      - series: 'streambus_connections_rejected_total{job="streambus",instance="b1:8080",listener="PLAINTEXT",reason="max_connections"}'
        values: '0+120x17'
      - series: 'streambus_connections_rejected_total{job="streambus",instance="b2:8080",listener="PLAINTEXT",reason="max_connections"}'
        values: '0+60x17'
    alert_rule_test:
      - eval_time: 7m
        alertname: ConnectionsRejected
        exp_alerts: []
      - eval_time: 12m
        alertname: ConnectionsRejected
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              listener: PLAINTEXT
              reason: max_connections
              severity: warning
              component: network
            exp_annotations:
              summary: "Connections are rejected"
              description: "Listener PLAINTEXT of broker b1:8080 rejects 2 connections per second (max_connections). First step: search its log for connection_refused to find the client address."
              runbook_url: "http://localhost:8080/runbooks/ConnectionsRejected"
              dashboard_url: "http://localhost:3000/d/streambus-security?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ProducersOutOfOrder
  - interval: 1m
    input_series:
      - series: 'streambus_producer_out_of_order_total{job="streambus",instance="b1:8080"}'
        values: '0+120x22'
      - series: 'streambus_producer_out_of_order_total{job="streambus",instance="b2:8080"}'
        values: '0+60x22'
    alert_rule_test:
      - eval_time: 12m
        alertname: ProducersOutOfOrder
        exp_alerts: []
      - eval_time: 17m
        alertname: ProducersOutOfOrder
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: requests
            exp_annotations:
              summary: "Idempotent producers have sequence gaps"
              description: "Broker b1:8080 rejects 2 batches per second with OUT_OF_ORDER_SEQUENCE_NUMBER. First step: find the topic on the Topics dashboard and check the logs of its producers."
              runbook_url: "http://localhost:8080/runbooks/ProducersOutOfOrder"
              dashboard_url: "http://localhost:3000/d/streambus-transactions?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ProducersFenced
  - interval: 1m
    input_series:
      - series: 'streambus_producer_fenced_total{job="streambus",instance="b1:8080"}'
        values: '0+120x22'
      - series: 'streambus_producer_fenced_total{job="streambus",instance="b2:8080"}'
        values: '0+60x22'
    alert_rule_test:
      - eval_time: 12m
        alertname: ProducersFenced
        exp_alerts: []
      - eval_time: 17m
        alertname: ProducersFenced
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: requests
            exp_annotations:
              summary: "Fenced producers keep sending"
              description: "Broker b1:8080 rejects 2 batches per second from producers with a stale epoch. First step: look for two application instances with the same transactional.id."
              runbook_url: "http://localhost:8080/runbooks/ProducersFenced"
              dashboard_url: "http://localhost:3000/d/streambus-transactions?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
