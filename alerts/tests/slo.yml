# Unit tests of the error budgets: recording rules and alerts together. promtool test rules alerts/tests/*.yml
rule_files:
  - ../streambus-recording.yml
  - ../streambus-alerts.yml

group_eval_order:
  - streambus-state
  - streambus-slo-objectives
  - streambus-slo-freshness
  - streambus-slo-hours
  - streambus-slo-days
  - streambus-slo

evaluation_interval: 1m

tests:
  # ErrorBudgetBurnFast and ErrorBudgetBurnSlow: the higher the burn, the sooner, and what is within its budget never.
  - interval: 1m
    input_series:
      # 3 % bad against 0.1 %: burns 30 times as fast as it may.
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="produce_availability",outcome="good"}'
        values: '0+5820x300'
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="produce_availability",outcome="bad"}'
        values: '0+180x300'
      # 5 % against 1 %, on two brokers together.
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="fetch_latency",outcome="good"}'
        values: '0+5400x300'
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="fetch_latency",outcome="bad"}'
        values: '0+600x300'
      - series: 'streambus_sli_events_total{job="streambus",instance="b2:8080",sli="fetch_latency",outcome="good"}'
        values: '0+6000x300'
      - series: 'streambus_sli_events_total{job="streambus",instance="b2:8080",sli="fetch_latency",outcome="bad"}'
        values: '0+0x300'
      # 2 % against 1 %.
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="produce_latency",outcome="good"}'
        values: '0+5880x300'
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="produce_latency",outcome="bad"}'
        values: '0+120x300'
      # 0.1 % against 0.1 %: just enough.
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="fetch_availability",outcome="good"}'
        values: '0+5994x300'
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="fetch_availability",outcome="bad"}'
        values: '0+6x300'
      # Everything bad, but only every other second.
      - series: 'streambus_sli_events_total{job="quiet",instance="b1:8080",sli="produce_availability",outcome="good"}'
        values: '0+0x300'
      - series: 'streambus_sli_events_total{job="quiet",instance="b1:8080",sli="produce_availability",outcome="bad"}'
        values: '0+30x300'
      # Nothing happens.
      - series: 'streambus_sli_events_total{job="idle",instance="b1:8080",sli="produce_availability",outcome="good"}'
        values: '7+0x300'
      - series: 'streambus_sli_events_total{job="idle",instance="b1:8080",sli="produce_availability",outcome="bad"}'
        values: '0+0x300'
    alert_rule_test:
      - eval_time: 1m
        alertname: ErrorBudgetBurnFast
        exp_alerts: []
      - eval_time: 10m
        alertname: ErrorBudgetBurnFast
        exp_alerts:
          - exp_labels: &fast1h
              job: streambus
              sli: produce_availability
              window: 1h
              severity: critical
              component: slo
            exp_annotations: &fast1hText
              summary: "The error budget lasts under 50 hours at this burn rate"
              description: "SLI produce_availability burns its 30-day error budget at 30 times the sustainable rate. First step: roll back the latest deployment or configuration change."
              runbook_url: http://localhost:8080/runbooks/ErrorBudgetBurnFast
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="
      - eval_time: 30m
        alertname: ErrorBudgetBurnFast
        exp_alerts:
          - exp_labels: *fast1h
            exp_annotations: *fast1hText
          - exp_labels:
              job: streambus
              sli: produce_availability
              window: 6h
              severity: critical
              component: slo
            exp_annotations:
              summary: "The error budget lasts under 5 days at this burn rate"
              description: "SLI produce_availability burns its 30-day error budget at 30 times the sustainable rate. First step: roll back the latest deployment or configuration change."
              runbook_url: "http://localhost:8080/runbooks/ErrorBudgetBurnFast"
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="
      - eval_time: 50m
        alertname: ErrorBudgetBurnSlow
        exp_alerts: []
      - eval_time: 90m
        alertname: ErrorBudgetBurnSlow
        exp_alerts:
          - exp_labels: &slow1dProduce
              job: streambus
              sli: produce_availability
              window: 1d
              severity: warning
              component: slo
            exp_annotations: &slow1dProduceText
              summary: "The error budget lasts under 10 days at this burn rate"
              description: "SLI produce_availability burns its 30-day error budget at 30 times the sustainable rate. First step: find on the dashboard when the burn began."
              runbook_url: http://localhost:8080/runbooks/ErrorBudgetBurnSlow
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="
          - exp_labels: &slow1dFetch
              job: streambus
              sli: fetch_latency
              window: 1d
              severity: warning
              component: slo
            exp_annotations: &slow1dFetchText
              summary: "The error budget lasts under 10 days at this burn rate"
              description: "SLI fetch_latency burns its 30-day error budget at 5 times the sustainable rate. First step: find on the dashboard when the burn began."
              runbook_url: http://localhost:8080/runbooks/ErrorBudgetBurnSlow
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="
      - eval_time: 4h
        alertname: ErrorBudgetBurnSlow
        exp_alerts:
          - exp_labels: *slow1dProduce
            exp_annotations: *slow1dProduceText
          - exp_labels: *slow1dFetch
            exp_annotations: *slow1dFetchText
          - exp_labels:
              job: streambus
              sli: produce_availability
              window: 3d
              severity: warning
              component: slo
            exp_annotations:
              summary: "The error budget will not last 30 days at this burn rate"
              description: "SLI produce_availability burns its 30-day error budget at 30 times the sustainable rate. First step: find on the dashboard when the burn began."
              runbook_url: "http://localhost:8080/runbooks/ErrorBudgetBurnSlow"
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="
          - exp_labels:
              job: streambus
              sli: fetch_latency
              window: 3d
              severity: warning
              component: slo
            exp_annotations:
              summary: "The error budget will not last 30 days at this burn rate"
              description: "SLI fetch_latency burns its 30-day error budget at 5 times the sustainable rate. First step: find on the dashboard when the burn began."
              runbook_url: "http://localhost:8080/runbooks/ErrorBudgetBurnSlow"
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="
          - exp_labels:
              job: streambus
              sli: produce_latency
              window: 3d
              severity: warning
              component: slo
            exp_annotations:
              summary: "The error budget will not last 30 days at this burn rate"
              description: "SLI produce_latency burns its 30-day error budget at 2 times the sustainable rate. First step: find on the dashboard when the burn began."
              runbook_url: "http://localhost:8080/runbooks/ErrorBudgetBurnSlow"
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="

  # An outage that is over: the long window is still above its limit, the short one no more.
  - interval: 1m
    input_series:
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="produce_availability",outcome="good"}'
        values: '0+5400x20 108000+6000x40'
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="produce_availability",outcome="bad"}'
        values: '0+600x20 12000+0x40'
    promql_expr_test:
      - expr: job_sli:slo_burn:ratio_rate1h > bool 14.4
        eval_time: 40m
        exp_samples:
          - labels: '{job="streambus",sli="produce_availability"}'
            value: 1
      - expr: job_sli:slo_burn:ratio_rate5m
        eval_time: 40m
        exp_samples:
          - labels: 'job_sli:slo_burn:ratio_rate5m{job="streambus",sli="produce_availability"}'
            value: 0
    alert_rule_test:
      - eval_time: 20m
        alertname: ErrorBudgetBurnFast
        exp_alerts:
          - exp_labels: *fast1h
            exp_annotations:
              summary: "The error budget lasts under 50 hours at this burn rate"
              description: "SLI produce_availability burns its 30-day error budget at 100 times the sustainable rate. First step: roll back the latest deployment or configuration change."
              runbook_url: http://localhost:8080/runbooks/ErrorBudgetBurnFast
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="
          - exp_labels:
              job: streambus
              sli: produce_availability
              window: 6h
              severity: critical
              component: slo
            exp_annotations:
              summary: "The error budget lasts under 5 days at this burn rate"
              description: "SLI produce_availability burns its 30-day error budget at 100 times the sustainable rate. First step: roll back the latest deployment or configuration change."
              runbook_url: "http://localhost:8080/runbooks/ErrorBudgetBurnFast"
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="
      - eval_time: 55m
        alertname: ErrorBudgetBurnFast
        exp_alerts: []

  # Freshness has no events, only minutes of groups: one of two groups is late all the time.
  - interval: 1m
    input_series:
      - series: 'streambus_consumer_group_lag_seconds{job="streambus",instance="b1:8080",group="orders"}'
        values: '61+0x60'
      - series: 'streambus_consumer_group_members{job="streambus",instance="b1:8080",group="orders"}'
        values: '1+0x60'
      - series: 'streambus_consumer_group_lag_seconds{job="streambus",instance="b2:8080",group="audit"}'
        values: '60+0x60'
      - series: 'streambus_consumer_group_members{job="streambus",instance="b2:8080",group="audit"}'
        values: '2+0x60'
      # An abandoned group.
      - series: 'streambus_consumer_group_lag_seconds{job="streambus",instance="b2:8080",group="test"}'
        values: '90000+60x60'
      - series: 'streambus_consumer_group_members{job="streambus",instance="b2:8080",group="test"}'
        values: '0+0x60'
    promql_expr_test:
      - expr: job_group:streambus_consumer_group_fresh:bool
        eval_time: 10m
        exp_samples:
          - labels: 'job_group:streambus_consumer_group_fresh:bool{job="streambus",group="orders"}'
            value: 0
          - labels: 'job_group:streambus_consumer_group_fresh:bool{job="streambus",group="audit"}'
            value: 1
    alert_rule_test:
      - eval_time: 10m
        alertname: ErrorBudgetBurnFast
        exp_alerts:
          - exp_labels:
              job: streambus
              sli: delivery_freshness
              window: 1h
              severity: critical
              component: slo
            exp_annotations:
              summary: "The error budget lasts under 50 hours at this burn rate"
              description: "SLI delivery_freshness burns its 30-day error budget at 50 times the sustainable rate. First step: roll back the latest deployment or configuration change."
              runbook_url: "http://localhost:8080/runbooks/ErrorBudgetBurnFast"
              dashboard_url: "http://localhost:3000/d/streambus-slo?var-job=streambus&var-cluster=&var-namespace="

  # A group without members does not count; its earlier minutes do.
  - interval: 1m
    input_series:
      - series: 'streambus_consumer_group_lag_seconds{job="streambus",instance="b1:8080",group="orders"}'
        values: '0+0x360'
      - series: 'streambus_consumer_group_members{job="streambus",instance="b1:8080",group="orders"}'
        values: '1+0x360'
      - series: 'streambus_consumer_group_lag_seconds{job="streambus",instance="b1:8080",group="test"}'
        values: '90000+60x360'
      - series: 'streambus_consumer_group_members{job="streambus",instance="b1:8080",group="test"}'
        values: '1+0x17 0+0x340'
    promql_expr_test:
      # 18 late minutes of 361 + 18, not half of all.
      - expr: round(job_sli:streambus_sli_errors:ratio_rate6h{sli="delivery_freshness"}, 0.0001)
        eval_time: 6h
        exp_samples:
          - labels: '{job="streambus",sli="delivery_freshness"}'
            value: 0.0475
      - expr: job_sli:streambus_sli_errors:ratio_rate5m{sli="delivery_freshness"}
        eval_time: 6h
        exp_samples:
          - labels: 'job_sli:streambus_sli_errors:ratio_rate5m{job="streambus",sli="delivery_freshness"}'
            value: 0
    alert_rule_test:
      - eval_time: 1h
        alertname: ErrorBudgetBurnFast
        exp_alerts: []

  # Every recorded window, and what is left of the budget.
  - interval: 1m
    input_series:
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="produce_latency",outcome="good"}'
        values: '0+5880x30'
      - series: 'streambus_sli_events_total{job="streambus",instance="b1:8080",sli="produce_latency",outcome="bad"}'
        values: '0+120x30'
    promql_expr_test:
      - expr: sli:slo_objective:ratio
        eval_time: 10m
        exp_samples:
          - labels: 'sli:slo_objective:ratio{sli="produce_availability"}'
            value: 0.999
          - labels: 'sli:slo_objective:ratio{sli="fetch_availability"}'
            value: 0.999
          - labels: 'sli:slo_objective:ratio{sli="produce_latency"}'
            value: 0.99
          - labels: 'sli:slo_objective:ratio{sli="fetch_latency"}'
            value: 0.99
          - labels: 'sli:slo_objective:ratio{sli="delivery_freshness"}'
            value: 0.99
      - expr: round(job_sli:streambus_sli_events:rate5m, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 100
      - expr: round(job_sli:streambus_sli_events:rate30m, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 66.667
      - expr: round(job_sli:streambus_sli_events:rate1h, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 33.333
      - expr: round(job_sli:streambus_sli_events:rate2h, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 16.667
      - expr: round(job_sli:streambus_sli_events:rate6h, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 5.556
      - expr: round(job_sli:streambus_sli_events:rate1d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 1.389
      - expr: round(job_sli:streambus_sli_events:rate3d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.463
      - expr: round(job_sli:streambus_sli_events:rate30d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.046
      - expr: round(job_sli:streambus_sli_errors:ratio_rate5m, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.02
      - expr: round(job_sli:streambus_sli_errors:ratio_rate30m, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.02
      - expr: round(job_sli:streambus_sli_errors:ratio_rate1h, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.02
      - expr: round(job_sli:streambus_sli_errors:ratio_rate2h, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.02
      - expr: round(job_sli:streambus_sli_errors:ratio_rate6h, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.02
      - expr: round(job_sli:streambus_sli_errors:ratio_rate1d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.02
      - expr: round(job_sli:streambus_sli_errors:ratio_rate3d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.02
      - expr: round(job_sli:streambus_sli_errors:ratio_rate30d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 0.02
      - expr: round(job_sli:slo_burn:ratio_rate5m, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 2
      - expr: round(job_sli:slo_burn:ratio_rate30m, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 2
      - expr: round(job_sli:slo_burn:ratio_rate1h, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 2
      - expr: round(job_sli:slo_burn:ratio_rate2h, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 2
      - expr: round(job_sli:slo_burn:ratio_rate6h, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 2
      - expr: round(job_sli:slo_burn:ratio_rate1d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 2
      - expr: round(job_sli:slo_burn:ratio_rate3d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 2
      - expr: round(job_sli:slo_burn:ratio_rate30d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: 2
      - expr: round(job_sli:slo_error_budget_remaining:ratio30d, 0.001)
        eval_time: 20m
        exp_samples:
          - labels: '{job="streambus",sli="produce_latency"}'
            value: -1
