# Unit tests of alerts across failover, quorum loss and several clusters: promtool test rules alerts/tests/*.yml
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # The coordinator moves from b1 to b2 with a gap at 40m, then to b3 with an overlap from 44m to 46m. Each lag alert
  # fires exactly once in each of the 15 evaluations.
  - interval: 1m
    input_series:
      - series: 'streambus_consumer_group_lag{job="streambus",instance="b1",pod="p1",group="orders"}'
        values: '20000+1000x39 stale'
      - series: 'streambus_consumer_group_lag{job="streambus",instance="b2",pod="p2",group="orders"}'
        values: '_x41 61000+1000x5 stale'
      - series: 'streambus_consumer_group_lag{job="streambus",instance="b3",pod="p3",group="orders"}'
        values: '_x44 64000+1000x15'
      - series: 'streambus_consumer_group_lag_seconds{job="streambus",instance="b1",pod="p1",group="orders"}'
        values: '400+0x39 stale'
      - series: 'streambus_consumer_group_lag_seconds{job="streambus",instance="b2",pod="p2",group="orders"}'
        values: '_x41 400+0x5 stale'
      - series: 'streambus_consumer_group_lag_seconds{job="streambus",instance="b3",pod="p3",group="orders"}'
        values: '_x44 400+0x15'
      - series: 'streambus_consumer_group_status{job="streambus",instance="b1",pod="p1",group="orders",status="STALL"}'
        values: '1+0x39 stale'
      - series: 'streambus_consumer_group_status{job="streambus",instance="b2",pod="p2",group="orders",status="STALL"}'
        values: '_x41 1+0x5 stale'
      - series: 'streambus_consumer_group_status{job="streambus",instance="b3",pod="p3",group="orders",status="STALL"}'
        values: '_x44 1+0x15'
      - series: 'streambus_consumer_group_retention_headroom_seconds{job="streambus",instance="b1",pod="p1",group="orders",topic="t"}'
        values: '60+0x39 stale'
      - series: 'streambus_consumer_group_retention_headroom_seconds{job="streambus",instance="b2",pod="p2",group="orders",topic="t"}'
        values: '_x41 60+0x5 stale'
      - series: 'streambus_consumer_group_retention_headroom_seconds{job="streambus",instance="b3",pod="p3",group="orders",topic="t"}'
        values: '_x44 60+0x15'
      - series: 'streambus_consumer_group_lost_records{job="streambus",instance="b1",pod="p1",group="orders",topic="t"}'
        values: '5+0x39 stale'
      - series: 'streambus_consumer_group_lost_records{job="streambus",instance="b2",pod="p2",group="orders",topic="t"}'
        values: '_x41 5+0x5 stale'
      - series: 'streambus_consumer_group_lost_records{job="streambus",instance="b3",pod="p3",group="orders",topic="t"}'
        values: '_x44 5+0x15'
      - series: 'streambus_consumer_group_members{job="streambus",instance="b1",pod="p1",group="orders"}'
        values: '0+0x39 stale'
      - series: 'streambus_consumer_group_members{job="streambus",instance="b2",pod="p2",group="orders"}'
        values: '_x41 0+0x5 stale'
      - series: 'streambus_consumer_group_members{job="streambus",instance="b3",pod="p3",group="orders"}'
        values: '_x44 0+0x15'
    promql_expr_test:
      - expr: 'sum(count_over_time(ALERTS{alertname="HighConsumerLag",alertstate="firing"}[14m30s]))'
        eval_time: 52m
        exp_samples: [{ labels: '{}', value: 15 }]
      - expr: 'sum(count_over_time(ALERTS{alertname="ConsumerLagSecondsHigh",alertstate="firing"}[14m30s]))'
        eval_time: 52m
        exp_samples: [{ labels: '{}', value: 15 }]
      - expr: 'sum(count_over_time(ALERTS{alertname="ConsumerGroupStalled",alertstate="firing"}[14m30s]))'
        eval_time: 52m
        exp_samples: [{ labels: '{}', value: 15 }]
      - expr: 'sum(count_over_time(ALERTS{alertname="ConsumerDataLossRisk",alertstate="firing"}[14m30s]))'
        eval_time: 52m
        exp_samples: [{ labels: '{}', value: 15 }]
      - expr: 'sum(count_over_time(ALERTS{alertname="ConsumerRecordsLost",alertstate="firing"}[14m30s]))'
        eval_time: 52m
        exp_samples: [{ labels: '{}', value: 15 }]
      - expr: 'sum(count_over_time(ALERTS{alertname="ConsumerGroupEmptyWithLag",alertstate="firing"}[14m30s]))'
        eval_time: 52m
        exp_samples: [{ labels: '{}', value: 15 }]
      - expr: 'sum(count_over_time(ALERTS{alertname="ConsumerLagGrowing",alertstate="firing"}[14m30s]))'
        eval_time: 52m
        exp_samples: [{ labels: '{}', value: 15 }]

  # A current value wins over the last value of the old coordinator.
  - interval: 1m
    input_series:
      - series: 'streambus_consumer_group_lag{job="streambus",instance="b1",pod="p1",group="orders"}'
        values: '20000+0x9 stale'
      - series: 'streambus_consumer_group_lag{job="streambus",instance="b2",pod="p2",group="orders"}'
        values: '_x10 0+0x5'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="HighConsumerLag"}) or vector(0)'
        eval_time: 9m
        exp_samples: [{ labels: '{}', value: 1 }]
      - expr: 'count(ALERTS{alertname="HighConsumerLag"}) or vector(0)'
        eval_time: 10m
        exp_samples: [{ labels: '{}', value: 0 }]

  # ConsumerLagUnknown: the lag of audit is unknown for one scrape only. The links use the configured base URLs.
  - interval: 1m
    external_labels:
      streambus_runbook_url: https://streambus.example.com/runbooks
      streambus_grafana_url: https://grafana.example.com
    input_series:
      - series: 'streambus_consumer_group_lag_unknown_partitions{job="streambus",instance="b1",pod="p1",cluster="a",group="orders"}'
        values: '2+0x6'
      - series: 'streambus_consumer_group_lag_unknown_partitions{job="streambus",instance="b1",pod="p1",cluster="a",group="audit"}'
        values: '0 3 0+0x4'
    alert_rule_test:
      - eval_time: 2m
        alertname: ConsumerLagUnknown
        exp_alerts: []
      - eval_time: 4m
        alertname: ConsumerLagUnknown
        exp_alerts:
          - exp_labels: { job: streambus, cluster: a, group: orders, severity: warning, component: groups }
            exp_annotations:
              summary: "Consumer lag is unknown"
              description: "The lag of group 'orders' is unknown on 2 partitions, so its lag alerts cannot fire. First step: run `streambus cluster status` to find offline partitions and unreachable brokers."
              runbook_url: "https://streambus.example.com/runbooks/ConsumerLagUnknown"
              dashboard_url: "https://grafana.example.com/d/streambus-consumers?var-job=streambus&var-cluster=a&var-namespace=&var-group=orders"

  # OfflinePartitions: the quorum is lost at 5m and the count drops to 0. b2 becomes the controller at 20m and reports
  # no offline partitions from 23m.
  - interval: 1m
    input_series:
      - series: 'up{job="streambus",instance="b1",pod="p1"}'
        values: '1+0x30'
      - series: 'streambus_offline_partitions{job="streambus",instance="b1",pod="p1"}'
        values: '2+0x4 0+0x25'
      - series: 'streambus_active_controller{job="streambus",instance="b1",pod="p1"}'
        values: '1+0x4 0+0x25'
      - series: 'streambus_offline_partitions{job="streambus",instance="b2",pod="p2"}'
        values: '_x20 2 2 2 0+0x7'
      - series: 'streambus_active_controller{job="streambus",instance="b2",pod="p2"}'
        values: '_x20 1+0x10'
    promql_expr_test:
      - expr: 'sum(count_over_time(ALERTS{alertname="OfflinePartitions",alertstate="firing"}[20m30s]))'
        eval_time: 22m
        exp_samples: [{ labels: '{}', value: 21 }]
      - expr: 'count(ALERTS{alertname="OfflinePartitions"}) or vector(0)'
        eval_time: 23m
        exp_samples: [{ labels: '{}', value: 0 }]

  # OfflinePartitions resolves when the targets of the cluster are removed.
  - interval: 1m
    input_series:
      - series: 'up{job="streambus",instance="b1",pod="p1"}'
        values: '1+0x4 stale'
      - series: 'streambus_offline_partitions{job="streambus",instance="b1",pod="p1"}'
        values: '2+0x4 stale'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="OfflinePartitions"}) or vector(0)'
        eval_time: 4m
        exp_samples: [{ labels: '{}', value: 1 }]
      - expr: 'count(ALERTS{alertname="OfflinePartitions"}) or vector(0)'
        eval_time: 6m
        exp_samples: [{ labels: '{}', value: 0 }]

  # Two clusters that differ only in their Kubernetes namespace each have a controller.
  - interval: 1m
    input_series:
      - series: 'streambus_active_controller{job="streambus",instance="b1",pod="p1",namespace="live"}'
        values: '1+0x5'
      - series: 'streambus_active_controller{job="streambus",instance="b1",pod="p1",namespace="staging"}'
        values: '1+0x5'
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="MultipleControllers"}) or vector(0)'
        eval_time: 4m
        exp_samples: [{ labels: '{}', value: 0 }]

  # The offset lag query of docs/MONITORING.md: two replicas report the high watermark, and a third broker coordinates.
  - interval: 1m
    input_series:
      - series: 'streambus_partition_high_watermark{job="streambus",instance="b1",topic="t",partition="0"}'
        values: '100'
      - series: 'streambus_partition_high_watermark{job="streambus",instance="b2",topic="t",partition="0"}'
        values: '90'
      - series: 'streambus_consumer_group_committed_offset{job="streambus",instance="b3",group="g",topic="t",partition="0"}'
        values: '30'
    promql_expr_test:
      - expr: 'max without (instance, pod) (streambus_partition_high_watermark) - ignoring (group) group_right () max without (instance, pod) (streambus_consumer_group_committed_offset)'
        eval_time: 0m
        exp_samples: [{ labels: '{job="streambus",group="g",topic="t",partition="0"}', value: 70 }]
