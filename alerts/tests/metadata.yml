# Unit tests of the alerts in group streambus-metadata: promtool test rules alerts/tests/*.yml
# Each alert is inactive before its `for` and just below its threshold, then fires for b1 only.
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # NoActiveController
  - interval: 1m
    input_series:
      - series: 'streambus_active_controller{job="streambus",instance="b1:8080",cluster="a"}'
        values: '0+0x7'
      - series: 'streambus_active_controller{job="streambus",instance="b2:8080",cluster="a"}'
        values: '0+0x7'
      - series: 'streambus_active_controller{job="streambus",instance="b3:8080",cluster="b"}'
        values: '1+0x7'
    alert_rule_test:
      - eval_time: 30s
        alertname: NoActiveController
        exp_alerts: []
      - eval_time: 2m
        alertname: NoActiveController
        exp_alerts:
          - exp_labels:
              job: streambus
              cluster: a
              severity: critical
              component: controller
            exp_annotations:
              summary: "The cluster has no active controller"
              description: "No scraped broker is the active controller, so metadata changes and leader elections are blocked. First step: start enough voters to restore a majority."
              runbook_url: "http://localhost:8080/runbooks/NoActiveController"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=a&var-namespace="

  # MultipleControllers
  - interval: 1m
    input_series:
      - series: 'streambus_active_controller{job="streambus",instance="b1:8080",cluster="a"}'
        values: '1+0x7'
      - series: 'streambus_active_controller{job="streambus",instance="b2:8080",cluster="a"}'
        values: '1+0x7'
      - series: 'streambus_active_controller{job="streambus",instance="b3:8080",cluster="b"}'
        values: '1+0x7'
    alert_rule_test:
      - eval_time: 30s
        alertname: MultipleControllers
        exp_alerts: []
      - eval_time: 2m
        alertname: MultipleControllers
        exp_alerts:
          - exp_labels:
              job: streambus
              cluster: a
              severity: critical
              component: controller
            exp_annotations:
              summary: "Several brokers report being the controller"
              description: "2 brokers report being the active controller. First step: check whether several clusters share one cluster label."
              runbook_url: "http://localhost:8080/runbooks/MultipleControllers"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=a&var-namespace="

  # BrokerFenced
  - interval: 1m
    input_series:
      - series: 'streambus_brokers{job="streambus",instance="b1:8080",cluster="a",state="fenced"}'
        values: '1+0x8'
      - series: 'streambus_brokers{job="streambus",instance="b2:8080",cluster="a",state="fenced"}'
        values: '1+0x8'
      - series: 'streambus_brokers{job="streambus",instance="b3:8080",cluster="b",state="fenced"}'
        values: '0+0x8'
    alert_rule_test:
      - eval_time: 1m
        alertname: BrokerFenced
        exp_alerts: []
      - eval_time: 3m
        alertname: BrokerFenced
        exp_alerts:
          - exp_labels:
              job: streambus
              cluster: a
              severity: warning
              component: controller
            exp_annotations:
              summary: "A broker is fenced"
              description: "The controller has fenced 1 brokers, which lead no partitions. First step: run `streambus cluster status` to identify them."
              runbook_url: "http://localhost:8080/runbooks/BrokerFenced"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=a&var-namespace="

  # RaftQuorumAtRisk: b2 is no leader, single is a quorum of one, five can lose one more; the leader of lost reaches
  # no other voter, and gone has no leader
  - interval: 1m
    input_series:
      - series: 'streambus_raft_voters_reachable{job="streambus",instance="b1:8080",group="metadata"}'
        values: '2+0x8'
      - series: 'streambus_raft_voters{job="streambus",instance="b1:8080",group="metadata"}'
        values: '3+0x8'
      - series: 'streambus_raft_state{job="streambus",instance="b1:8080",group="metadata",state="leader"}'
        values: '1+0x8'
      - series: 'streambus_raft_voters_reachable{job="streambus",instance="b2:8080",group="metadata"}'
        values: '2+0x8'
      - series: 'streambus_raft_voters{job="streambus",instance="b2:8080",group="metadata"}'
        values: '3+0x8'
      - series: 'streambus_raft_state{job="streambus",instance="b2:8080",group="metadata",state="leader"}'
        values: '0+0x8'
      - series: 'streambus_raft_voters_reachable{job="streambus",instance="single:8080",group="metadata"}'
        values: '1+0x8'
      - series: 'streambus_raft_voters{job="streambus",instance="single:8080",group="metadata"}'
        values: '1+0x8'
      - series: 'streambus_raft_state{job="streambus",instance="single:8080",group="metadata",state="leader"}'
        values: '1+0x8'
      - series: 'streambus_raft_voters_reachable{job="streambus",instance="five:8080",group="metadata"}'
        values: '4+0x8'
      - series: 'streambus_raft_voters{job="streambus",instance="five:8080",group="metadata"}'
        values: '5+0x8'
      - series: 'streambus_raft_state{job="streambus",instance="five:8080",group="metadata",state="leader"}'
        values: '1+0x8'
      - series: 'streambus_raft_voters_reachable{job="streambus",instance="lost:8080",group="metadata"}'
        values: '1+0x8'
      - series: 'streambus_raft_voters{job="streambus",instance="lost:8080",group="metadata"}'
        values: '3+0x8'
      - series: 'streambus_raft_state{job="streambus",instance="lost:8080",group="metadata",state="leader"}'
        values: '1+0x8'
      - series: 'streambus_raft_voters_reachable{job="cluster2",instance="gone:8080",group="metadata"}'
        values: '1+0x8'
      - series: 'streambus_raft_voters{job="cluster2",instance="gone:8080",group="metadata"}'
        values: '3+0x8'
      - series: 'streambus_raft_state{job="cluster2",instance="gone:8080",group="metadata",state="leader"}'
        values: '0+0x8'
      - series: 'streambus_raft_state{job="cluster2",instance="gone:8080",group="metadata",state="candidate"}'
        values: '1+0x8'
    alert_rule_test:
      - eval_time: 1m
        alertname: RaftQuorumAtRisk
        exp_alerts: []
      - eval_time: 3m
        alertname: RaftQuorumAtRisk
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              group: metadata
              severity: critical
              component: controller
            exp_annotations:
              summary: "The metadata quorum is lost or one failure from it"
              description: "Broker b1:8080 reaches only 2 voters of quorum 'metadata', including itself. First step: pause restarts and upgrades, and bring back the missing voter."
              runbook_url: "http://localhost:8080/runbooks/RaftQuorumAtRisk"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
          - exp_labels:
              job: streambus
              instance: "lost:8080"
              group: metadata
              severity: critical
              component: controller
            exp_annotations:
              summary: "The metadata quorum is lost or one failure from it"
              description: "Broker lost:8080 reaches only 1 voters of quorum 'metadata', including itself. First step: pause restarts and upgrades, and bring back the missing voter."
              runbook_url: "http://localhost:8080/runbooks/RaftQuorumAtRisk"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=lost%3A8080"
          - exp_labels:
              job: cluster2
              instance: "gone:8080"
              group: metadata
              severity: critical
              component: controller
            exp_annotations:
              summary: "The metadata quorum is lost or one failure from it"
              description: "Broker gone:8080 reaches only 1 voters of quorum 'metadata', including itself. First step: pause restarts and upgrades, and bring back the missing voter."
              runbook_url: "http://localhost:8080/runbooks/RaftQuorumAtRisk"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=cluster2&var-cluster=&var-namespace=&var-instance=gone%3A8080"

  # RaftLeaderChurn
  - interval: 1m
    input_series:
      - series: 'streambus_raft_leader_changes_total{job="streambus",instance="b1:8080",group="metadata"}'
        values: '0+0.4x27'
      - series: 'streambus_raft_leader_changes_total{job="streambus",instance="b2:8080",group="metadata"}'
        values: '0+0.2x27'
    alert_rule_test:
      - eval_time: 8m
        alertname: RaftLeaderChurn
        exp_alerts: []
      - eval_time: 22m
        alertname: RaftLeaderChurn
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              group: metadata
              severity: warning
              component: controller
            exp_annotations:
              summary: "The controller changes repeatedly"
              description: "Broker b1:8080 saw 6 leader changes in quorum 'metadata' in 15 minutes. First step: check fsync latency and event loop delay on the voters."
              runbook_url: "http://localhost:8080/runbooks/RaftLeaderChurn"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # RaftFsyncSlow
  - interval: 1m
    input_series:
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b1:8080",group="metadata",le="0.25"}'
        values: '0+0x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b1:8080",group="metadata",le="0.5"}'
        values: '0+60x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b1:8080",group="metadata",le="+Inf"}'
        values: '0+60x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b2:8080",group="metadata",le="0.1"}'
        values: '0+0x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b2:8080",group="metadata",le="0.25"}'
        values: '0+60x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b2:8080",group="metadata",le="+Inf"}'
        values: '0+60x17'
    alert_rule_test:
      - eval_time: 9m
        alertname: RaftFsyncSlow
        exp_alerts: []
      - eval_time: 12m
        alertname: RaftFsyncSlow
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              group: metadata
              severity: warning
              component: metadata
            exp_annotations:
              summary: "Metadata fsync p99 latency is above 250 ms"
              description: "Fsync p99 latency of the metadata log on broker b1:8080 is 497.5ms. First step: check for other load on the disk that holds __cluster_metadata."
              runbook_url: "http://localhost:8080/runbooks/RaftFsyncSlow"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # RaftFsyncSlow
  - interval: 1m
    input_series:
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b1:8080",group="metadata",le="1.0"}'
        values: '0+0x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b1:8080",group="metadata",le="2.5"}'
        values: '0+60x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b1:8080",group="metadata",le="+Inf"}'
        values: '0+60x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b2:8080",group="metadata",le="0.5"}'
        values: '0+0x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b2:8080",group="metadata",le="1.0"}'
        values: '0+60x17'
      - series: 'streambus_raft_fsync_seconds_bucket{job="streambus",instance="b2:8080",group="metadata",le="+Inf"}'
        values: '0+60x17'
    alert_rule_test:
      - eval_time: 9m
        alertname: RaftFsyncSlow
        exp_alerts: []
      - eval_time: 12m
        alertname: RaftFsyncSlow
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              group: metadata
              severity: warning
              component: metadata
            exp_annotations:
              summary: "Metadata fsync p99 latency is above 250 ms"
              description: "Fsync p99 latency of the metadata log on broker b1:8080 is 2.485s. First step: check for other load on the disk that holds __cluster_metadata."
              runbook_url: "http://localhost:8080/runbooks/RaftFsyncSlow"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
          - exp_labels:
              job: streambus
              instance: "b2:8080"
              group: metadata
              severity: warning
              component: metadata
            exp_annotations:
              summary: "Metadata fsync p99 latency is above 250 ms"
              description: "Fsync p99 latency of the metadata log on broker b2:8080 is 995ms. First step: check for other load on the disk that holds __cluster_metadata."
              runbook_url: "http://localhost:8080/runbooks/RaftFsyncSlow"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b2%3A8080"
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              group: metadata
              severity: critical
              component: metadata
            exp_annotations:
              summary: "Metadata fsync p99 latency is above 1 s"
              description: "Fsync p99 latency of the metadata log on broker b1:8080 is 2.485s. First step: check for other load on the disk that holds __cluster_metadata."
              runbook_url: "http://localhost:8080/runbooks/RaftFsyncSlow"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # RaftCommitSlow
  - interval: 1m
    input_series:
      - series: 'streambus_raft_commit_seconds_bucket{job="streambus",instance="b1:8080",group="metadata",le="0.25"}'
        values: '0+0x17'
      - series: 'streambus_raft_commit_seconds_bucket{job="streambus",instance="b1:8080",group="metadata",le="0.5"}'
        values: '0+60x17'
      - series: 'streambus_raft_commit_seconds_bucket{job="streambus",instance="b1:8080",group="metadata",le="+Inf"}'
        values: '0+60x17'
      - series: 'streambus_raft_commit_seconds_bucket{job="streambus",instance="b2:8080",group="metadata",le="0.1"}'
        values: '0+0x17'
      - series: 'streambus_raft_commit_seconds_bucket{job="streambus",instance="b2:8080",group="metadata",le="0.25"}'
        values: '0+60x17'
      - series: 'streambus_raft_commit_seconds_bucket{job="streambus",instance="b2:8080",group="metadata",le="+Inf"}'
        values: '0+60x17'
    alert_rule_test:
      - eval_time: 9m
        alertname: RaftCommitSlow
        exp_alerts: []
      - eval_time: 12m
        alertname: RaftCommitSlow
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              group: metadata
              severity: warning
              component: metadata
            exp_annotations:
              summary: "Metadata commit p99 latency is above 250 ms"
              description: "Commit p99 latency of quorum 'metadata' on broker b1:8080 is 497.5ms. First step: compare fsync latency and voter round-trip time on the dashboard."
              runbook_url: "http://localhost:8080/runbooks/RaftCommitSlow"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # RaftApplyBacklog
  - interval: 1m
    input_series:
      - series: 'streambus_raft_unapplied_entries{job="streambus",instance="b1:8080",group="metadata"}'
        values: '1001+0x11'
      - series: 'streambus_raft_unapplied_entries{job="streambus",instance="b2:8080",group="metadata"}'
        values: '1000+0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: RaftApplyBacklog
        exp_alerts: []
      - eval_time: 6m
        alertname: RaftApplyBacklog
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              group: metadata
              severity: warning
              component: metadata
            exp_annotations:
              summary: "Committed metadata is not being applied"
              description: "Broker b1:8080 has 1.001k committed but unapplied entries of quorum 'metadata'. First step: check its event loop delay."
              runbook_url: "http://localhost:8080/runbooks/RaftApplyBacklog"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # RaftProposalsFailing
  - interval: 1m
    input_series:
      - series: 'streambus_raft_proposals_total{job="streambus",instance="b1:8080",group="metadata",result="failed"}'
        values: '0+6x22'
      - series: 'streambus_raft_proposals_total{job="streambus",instance="b1:8080",group="metadata",result="committed"}'
        values: '0+60x22'
      - series: 'streambus_raft_proposals_total{job="streambus",instance="b2:8080",group="metadata",result="committed"}'
        values: '0+60x22'
    alert_rule_test:
      - eval_time: 14m
        alertname: RaftProposalsFailing
        exp_alerts: []
      - eval_time: 17m
        alertname: RaftProposalsFailing
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              group: metadata
              severity: warning
              component: metadata
            exp_annotations:
              summary: "Metadata proposals are failing"
              description: "100m proposals per second from broker b1:8080 to quorum 'metadata' do not commit. First step: run `streambus cluster status` to check the quorum and the disks."
              runbook_url: "http://localhost:8080/runbooks/RaftProposalsFailing"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # MetadataErrors: those of b2 are old
  - interval: 1m
    input_series:
      - series: 'streambus_metadata_errors_total{job="streambus",instance="b1:8080"}'
        values: '0 0 0 0 0 0 0 1+0x13'
      - series: 'streambus_metadata_errors_total{job="streambus",instance="b2:8080"}'
        values: '5+0x13'
    alert_rule_test:
      - eval_time: 6m
        alertname: MetadataErrors
        exp_alerts: []
      - eval_time: 8m
        alertname: MetadataErrors
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: critical
              component: metadata
            exp_annotations:
              summary: "The controller failed to write metadata"
              description: "1 commands of controller b1:8080 failed in 5 minutes because their records were not written. First step: check its free disk space and search its log for disk_full."
              runbook_url: "http://localhost:8080/runbooks/MetadataErrors"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # MetadataLagHigh: b2 catches up in between
  - interval: 1m
    input_series:
      - series: 'streambus_metadata_lag_records{job="streambus",instance="b1:8080"}'
        values: '4+0x11'
      - series: 'streambus_metadata_lag_records{job="streambus",instance="b2:8080"}'
        values: '4 4 4 0 4+0x11'
    alert_rule_test:
      - eval_time: 4m
        alertname: MetadataLagHigh
        exp_alerts: []
      - eval_time: 6m
        alertname: MetadataLagHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: metadata
            exp_annotations:
              summary: "A broker lags behind the metadata log"
              description: "Broker b1:8080 has been behind for 5 minutes, now by 4 metadata records. First step: check its event loop delay and its connection to the controller."
              runbook_url: "http://localhost:8080/runbooks/MetadataLagHigh"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # MetadataVersionUnsafe: the other jobs are finalized, have no controller, or have a fenced broker
  - interval: 1m
    input_series:
      - series: 'streambus_health_check_status{job="streambus",instance="b1:8080",check="cluster"}'
        values: '0.5+0x70'
      - series: 'streambus_raft_leader_id{job="streambus",instance="b1:8080",group="metadata"}'
        values: '1+0x70'
      - series: 'streambus_brokers{job="streambus",instance="b1:8080",state="fenced"}'
        values: '0+0x70'
      - series: 'streambus_health_check_status{job="finalized",instance="b1:8080",check="cluster"}'
        values: '1+0x70'
      - series: 'streambus_raft_leader_id{job="finalized",instance="b1:8080",group="metadata"}'
        values: '1+0x70'
      - series: 'streambus_brokers{job="finalized",instance="b1:8080",state="fenced"}'
        values: '0+0x70'
      - series: 'streambus_health_check_status{job="leaderless",instance="b1:8080",check="cluster"}'
        values: '0.5+0x70'
      - series: 'streambus_raft_leader_id{job="leaderless",instance="b1:8080",group="metadata"}'
        values: '-1+0x70'
      - series: 'streambus_brokers{job="leaderless",instance="b1:8080",state="fenced"}'
        values: '0+0x70'
      - series: 'streambus_health_check_status{job="fenced",instance="b1:8080",check="cluster"}'
        values: '0.5+0x70'
      - series: 'streambus_raft_leader_id{job="fenced",instance="b1:8080",group="metadata"}'
        values: '1+0x70'
      - series: 'streambus_brokers{job="fenced",instance="b1:8080",state="fenced"}'
        values: '1+0x70'
    alert_rule_test:
      - eval_time: 59m
        alertname: MetadataVersionUnsafe
        exp_alerts: []
      - eval_time: 61m
        alertname: MetadataVersionUnsafe
        exp_alerts:
          - exp_labels:
              job: streambus
              severity: warning
              component: metadata
            exp_annotations:
              summary: "An unfinished upgrade can lose records"
              description: "All brokers are upgraded, but metadata.version has stayed below 26 for an hour, so an election after a crash can lose acknowledged records. First step: run streambus cluster status, which prints the command that finalizes the upgrade."
              runbook_url: "http://localhost:8080/runbooks/MetadataVersionUnsafe"
              dashboard_url: "http://localhost:3000/d/streambus-cluster?var-job=streambus&var-cluster=&var-namespace="
