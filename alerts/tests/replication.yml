# Unit tests of the alerts in group streambus-replication: promtool test rules alerts/tests/*.yml
# Each alert is inactive before its `for` and just below its threshold, then fires for b1 only.
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # PartitionsUnderMinIsr
  - interval: 1m
    input_series:
      - series: 'streambus_under_min_isr_partitions{job="streambus",instance="b1:8080"}'
        values: '3+0x8'
      - series: 'streambus_under_min_isr_partitions{job="streambus",instance="b2:8080"}'
        values: '0+0x8'
    alert_rule_test:
      - eval_time: 1m
        alertname: PartitionsUnderMinIsr
        exp_alerts: []
      - eval_time: 3m
        alertname: PartitionsUnderMinIsr
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: critical
              component: replication
            exp_annotations:
              summary: "Partitions are under min ISR"
              description: "3 partitions led by broker b1:8080 are below min.insync.replicas and reject writes with acks=all. First step: run `streambus cluster status` and restart the brokers that are down."
              runbook_url: "http://localhost:8080/runbooks/PartitionsUnderMinIsr"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # UnderReplicatedPartitions: in cluster b replicas are being moved
  - interval: 1m
    input_series:
      - series: 'streambus_under_replicated_partitions{job="streambus",instance="b1:8080",cluster="a"}'
        values: '3+0x11'
      - series: 'streambus_reassigning_partitions{job="streambus",instance="b1:8080",cluster="a"}'
        values: '0+0x11'
      - series: 'streambus_under_replicated_partitions{job="streambus",instance="b2:8080",cluster="b"}'
        values: '3+0x11'
      - series: 'streambus_reassigning_partitions{job="streambus",instance="b2:8080",cluster="b"}'
        values: '1+0x11'
      - series: 'streambus_under_replicated_partitions{job="streambus",instance="b3:8080",cluster="a"}'
        values: '0+0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: UnderReplicatedPartitions
        exp_alerts: []
      - eval_time: 6m
        alertname: UnderReplicatedPartitions
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              cluster: a
              severity: warning
              component: replication
            exp_annotations:
              summary: "Partitions are under-replicated"
              description: "3 partitions led by broker b1:8080 have replicas outside the ISR. First step: run `streambus cluster status` to find the follower that is down or behind."
              runbook_url: "http://localhost:8080/runbooks/UnderReplicatedPartitions"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=a&var-namespace=&var-instance=b1%3A8080"

  # UnderReplicatedPartitions
  - interval: 1m
    input_series:
      - series: 'streambus_under_replicated_partitions{job="streambus",instance="b1:8080"}'
        values: '3+0x36'
      - series: 'streambus_reassigning_partitions{job="streambus",instance="b1:8080"}'
        values: '0+0x36'
    alert_rule_test:
      - eval_time: 29m
        alertname: UnderReplicatedPartitions
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: replication
            exp_annotations:
              summary: "Partitions are under-replicated"
              description: "3 partitions led by broker b1:8080 have replicas outside the ISR. First step: run `streambus cluster status` to find the follower that is down or behind."
              runbook_url: "http://localhost:8080/runbooks/UnderReplicatedPartitions"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
      - eval_time: 31m
        alertname: UnderReplicatedPartitions
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: replication
            exp_annotations:
              summary: "Partitions are under-replicated"
              description: "3 partitions led by broker b1:8080 have replicas outside the ISR. First step: run `streambus cluster status` to find the follower that is down or behind."
              runbook_url: "http://localhost:8080/runbooks/UnderReplicatedPartitions"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: critical
              component: replication
            exp_annotations:
              summary: "Partitions have been under-replicated for 30 minutes"
              description: "3 partitions led by broker b1:8080 have replicas outside the ISR. First step: run `streambus cluster status` to find the follower that is down or behind."
              runbook_url: "http://localhost:8080/runbooks/UnderReplicatedPartitions"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # IsrFlapping
  - interval: 1m
    input_series:
      - series: 'streambus_isr_shrinks_total{job="streambus",instance="b1:8080"}'
        values: '0+1x27'
      - series: 'streambus_isr_shrinks_total{job="streambus",instance="b2:8080"}'
        values: '0+0.5x27'
      - series: 'streambus_isr_shrinks_total{job="streambus",instance="b3:8080"}'
        values: '0x10 60x16'
      - series: 'streambus_leader_partitions{job="streambus",instance="b1:8080"}'
        values: '4x27'
      - series: 'streambus_leader_partitions{job="streambus",instance="b2:8080"}'
        values: '0x27'
      - series: 'streambus_leader_partitions{job="streambus",instance="b3:8080"}'
        values: '60x27'
    alert_rule_test:
      - eval_time: 9m
        alertname: IsrFlapping
        exp_alerts: []
      - eval_time: 22m
        alertname: IsrFlapping
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: replication
            exp_annotations:
              summary: "The ISR shrinks repeatedly"
              description: "Partitions led by broker b1:8080 had 15 ISR shrinks in 15 minutes. First step: find the lagging follower on the dashboard and check its disk and event loop."
              runbook_url: "http://localhost:8080/runbooks/IsrFlapping"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # UncleanLeaderElection
  - interval: 1m
    input_series:
      - series: 'streambus_leader_elections_total{job="streambus",instance="b1:8080",type="unclean"}'
        values: '_x6 1+0x13'
      - series: 'streambus_leader_elections_total{job="streambus",instance="b2:8080",type="clean"}'
        values: '1+0x13'
    alert_rule_test:
      - eval_time: 5m
        alertname: UncleanLeaderElection
        exp_alerts: []
      - eval_time: 8m
        alertname: UncleanLeaderElection
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              type: unclean
              severity: critical
              component: replication
            exp_annotations:
              summary: "An unclean leader election occurred"
              description: "Controller b1:8080 elected an out-of-sync replica 1 times in 15 minutes, so acknowledged records may be lost. First step: copy the old leader's log directory before that broker restarts."
              runbook_url: "http://localhost:8080/runbooks/UncleanLeaderElection"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ReplicaLagHigh
  - interval: 1m
    input_series:
      - series: 'streambus_replica_max_lag_seconds{job="streambus",instance="b1:8080",peer="2"}'
        values: '31+0x16'
      - series: 'streambus_replica_max_lag_seconds{job="streambus",instance="b1:8080",peer="3"}'
        values: '30+0x16'
    alert_rule_test:
      - eval_time: 9m
        alertname: ReplicaLagHigh
        exp_alerts: []
      - eval_time: 11m
        alertname: ReplicaLagHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              peer: "2"
              severity: warning
              component: replication
            exp_annotations:
              summary: "A follower is more than 30 seconds behind"
              description: "Follower 2 is 31s behind leader b1:8080. First step: check the follower's disk, CPU and network."
              runbook_url: "http://localhost:8080/runbooks/ReplicaLagHigh"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ReplicaLagHigh
  - interval: 1m
    input_series:
      - series: 'streambus_replica_max_lag_seconds{job="streambus",instance="b1:8080",peer="2"}'
        values: '121+0x16'
      - series: 'streambus_replica_max_lag_seconds{job="streambus",instance="b1:8080",peer="3"}'
        values: '120+0x16'
    alert_rule_test:
      - eval_time: 9m
        alertname: ReplicaLagHigh
        exp_alerts: []
      - eval_time: 11m
        alertname: ReplicaLagHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              peer: "2"
              severity: warning
              component: replication
            exp_annotations:
              summary: "A follower is more than 30 seconds behind"
              description: "Follower 2 is 2m 1s behind leader b1:8080. First step: check the follower's disk, CPU and network."
              runbook_url: "http://localhost:8080/runbooks/ReplicaLagHigh"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              peer: "3"
              severity: warning
              component: replication
            exp_annotations:
              summary: "A follower is more than 30 seconds behind"
              description: "Follower 3 is 2m 0s behind leader b1:8080. First step: check the follower's disk, CPU and network."
              runbook_url: "http://localhost:8080/runbooks/ReplicaLagHigh"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              peer: "2"
              severity: critical
              component: replication
            exp_annotations:
              summary: "A follower is more than 2 minutes behind"
              description: "Follower 2 is 2m 1s behind leader b1:8080. First step: check the follower's disk, CPU and network."
              runbook_url: "http://localhost:8080/runbooks/ReplicaLagHigh"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # ReplicaFetchFailing
  - interval: 1m
    input_series:
      - series: 'streambus_replica_fetch_failures_total{job="streambus",instance="b1:8080",peer="2",error="NETWORK_EXCEPTION"}'
        values: '0+6x17'
      - series: 'streambus_replica_fetch_failures_total{job="streambus",instance="b1:8080",peer="2",error="UNKNOWN_SERVER_ERROR"}'
        values: '0+6x17'
      - series: 'streambus_replica_fetch_failures_total{job="streambus",instance="b1:8080",peer="3",error="NETWORK_EXCEPTION"}'
        values: '0+6x17'
    alert_rule_test:
      - eval_time: 7m
        alertname: ReplicaFetchFailing
        exp_alerts: []
      - eval_time: 12m
        alertname: ReplicaFetchFailing
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              peer: "2"
              severity: warning
              component: replication
            exp_annotations:
              summary: "Replica fetches are failing"
              description: "200m fetches per second from follower b1:8080 to leader 2 fail. First step: check that the follower can reach the leader's inter-broker port."
              runbook_url: "http://localhost:8080/runbooks/ReplicaFetchFailing"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # BalancingStuck: a waits, b copies a large replica, c moves empty ones, and d is paused
  - interval: 1m
    input_series:
      - series: 'streambus_balance_state{job="streambus",instance="a:8080",cluster="a",state="waiting"}'
        values: '1+0x36'
      - series: 'streambus_balance_state{job="streambus",instance="b:8080",cluster="b",state="moving"}'
        values: '1+0x36'
      - series: 'streambus_balance_state{job="streambus",instance="c:8080",cluster="c",state="moving"}'
        values: '1+0x36'
      - series: 'streambus_balance_state{job="streambus",instance="d:8080",cluster="d",state="paused"}'
        values: '1+0x36'
      - series: 'streambus_reassignment_bytes_in_total{job="streambus",instance="b:8080",cluster="b"}'
        values: '0+1000x36'
      - series: 'streambus_balance_remaining_reassignments{job="streambus",instance="c:8080",cluster="c"}'
        values: '100-1x36'
    alert_rule_test:
      - eval_time: 29m
        alertname: BalancingStuck
        exp_alerts: []
      - eval_time: 31m
        alertname: BalancingStuck
        exp_alerts:
          - exp_labels:
              job: streambus
              cluster: a
              severity: warning
              component: replication
            exp_annotations:
              summary: "Balancing makes no progress"
              description: "Replicas still have to move to new brokers or off leaving ones, but none has moved for 30 minutes. First step: run `streambus cluster balance` to see why."
              runbook_url: "http://localhost:8080/runbooks/BalancingStuck"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=a&var-namespace="

  # PreferredLeaderImbalance
  - interval: 1m
    input_series:
      - series: 'streambus_preferred_leader_imbalance_ratio{job="streambus",instance="b1:8080"}'
        values: '0.25+0x36'
      - series: 'streambus_preferred_leader_imbalance_ratio{job="streambus",instance="b2:8080"}'
        values: '0.1+0x36'
    alert_rule_test:
      - eval_time: 29m
        alertname: PreferredLeaderImbalance
        exp_alerts: []
      - eval_time: 31m
        alertname: PreferredLeaderImbalance
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: info
              component: replication
            exp_annotations:
              summary: "Preferred leaders are not leading"
              description: "Broker b1:8080 does not lead 25% of the partitions for which it is the preferred leader. First step: run `streambus cluster elect`."
              runbook_url: "http://localhost:8080/runbooks/PreferredLeaderImbalance"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
