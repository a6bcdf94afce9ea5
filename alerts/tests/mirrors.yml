# Unit tests of the alerts in group streambus-mirrors: promtool test rules alerts/tests/*.yml
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

# The controller fails over after minute 5. The mirror named quiet must not fire.
tests:
  - interval: 1m
    input_series:
      - series: 'streambus_mirror_topics{job="streambus",instance="b1:8080",mirror="old",state="failed"}'
        values: '_ 2+0x4 stale'
      - series: 'streambus_mirror_topics{job="streambus",instance="b2:8080",mirror="old",state="failed"}'
        values: '_x7 2+0x60'
      - series: 'streambus_mirror_topics{job="streambus",instance="b1:8080",mirror="quiet",state="mirroring"}'
        values: '2+0x70'
    alert_rule_test:
      - eval_time: 0m
        alertname: MirrorTopicFailed
        exp_alerts: []
      - eval_time: 6m
        alertname: MirrorTopicFailed
        exp_alerts:
          - exp_labels:
              job: streambus
              mirror: old
              state: failed
              severity: critical
              component: mirrors
            exp_annotations:
              summary: "A mirror has stopped copying a topic"
              description: "Mirror 'old' has stopped copying 2 of its topics, because they could differ from the source. First step: run `streambus mirror status old` for the cause and the remedy."
              runbook_url: "http://localhost:8080/runbooks/MirrorTopicFailed"
              dashboard_url: "http://localhost:3000/d/streambus-mirrors?var-job=streambus&var-cluster=&var-namespace="

  - interval: 1m
    input_series:
      - series: 'streambus_mirror_problems{job="streambus",instance="b1:8080",mirror="old",kind="late-write"}'
        values: '_ 2+0x4 stale'
      - series: 'streambus_mirror_problems{job="streambus",instance="b2:8080",mirror="old",kind="late-write"}'
        values: '_x7 2+0x60'
      - series: 'streambus_mirror_problems{job="streambus",instance="b1:8080",mirror="quiet",kind="copy-stalled"}'
        values: '2+0x70'
    alert_rule_test:
      - eval_time: 0m
        alertname: MirrorLateWrite
        exp_alerts: []
      - eval_time: 6m
        alertname: MirrorLateWrite
        exp_alerts:
          - exp_labels:
              job: streambus
              mirror: old
              kind: late-write
              severity: critical
              component: mirrors
            exp_annotations:
              summary: "The source has records that a promoted topic lacks"
              description: "The source of mirror 'old' has newer records in 2 of the promoted topics, and they are not copied. First step: run `streambus mirror status old` for their offsets."
              runbook_url: "http://localhost:8080/runbooks/MirrorLateWrite"
              dashboard_url: "http://localhost:3000/d/streambus-mirrors?var-job=streambus&var-cluster=&var-namespace="

  - interval: 1m
    input_series:
      - series: 'streambus_mirror_problems{job="streambus",instance="b1:8080",mirror="old",kind="records-missed"}'
        values: '_ 2+0x4 stale'
      - series: 'streambus_mirror_problems{job="streambus",instance="b2:8080",mirror="old",kind="records-missed"}'
        values: '_x7 2+0x60'
      - series: 'streambus_mirror_problems{job="streambus",instance="b1:8080",mirror="quiet",kind="copy-stalled"}'
        values: '2+0x70'
    alert_rule_test:
      - eval_time: 0m
        alertname: MirrorRecordsMissed
        exp_alerts: []
      - eval_time: 6m
        alertname: MirrorRecordsMissed
        exp_alerts:
          - exp_labels:
              job: streambus
              mirror: old
              kind: records-missed
              severity: critical
              component: mirrors
            exp_annotations:
              summary: "The source has deleted records before they were copied"
              description: "Mirror 'old' has skipped offsets that its source no longer has. First step: run `streambus mirror status old` for the topics and offsets."
              runbook_url: "http://localhost:8080/runbooks/MirrorRecordsMissed"
              dashboard_url: "http://localhost:3000/d/streambus-mirrors?var-job=streambus&var-cluster=&var-namespace="

  - interval: 1m
    input_series:
      - series: 'streambus_mirror_problems{job="streambus",instance="b1:8080",mirror="old",kind="copy-stalled"}'
        values: '_ 2+0x4 stale'
      - series: 'streambus_mirror_problems{job="streambus",instance="b2:8080",mirror="old",kind="copy-stalled"}'
        values: '_x7 2+0x60'
      - series: 'streambus_mirror_problems{job="streambus",instance="b1:8080",mirror="quiet",kind="late-write"}'
        values: '2+0x70'
      - series: 'streambus_mirror_problems{job="streambus",instance="b1:8080",mirror="quiet",kind="topic-failed"}'
        values: '2+0x70'
    alert_rule_test:
      - eval_time: 10m
        alertname: MirrorProblem
        exp_alerts: []
      - eval_time: 16m
        alertname: MirrorProblem
        exp_alerts:
          - exp_labels:
              job: streambus
              mirror: old
              kind: copy-stalled
              severity: warning
              component: mirrors
            exp_annotations:
              summary: "A mirror has a persistent problem"
              description: "Mirror 'old' has reported copy-stalled for 10 minutes. First step: run `streambus mirror status old` for the cause and the remedy."
              runbook_url: "http://localhost:8080/runbooks/MirrorProblem"
              dashboard_url: "http://localhost:3000/d/streambus-mirrors?var-job=streambus&var-cluster=&var-namespace="

  - interval: 1m
    input_series:
      - series: 'streambus_mirror_lag_seconds{job="streambus",instance="b1:8080",mirror="old"}'
        values: '_ 400+0x4 stale'
      - series: 'streambus_mirror_lag_seconds{job="streambus",instance="b2:8080",mirror="old"}'
        values: '_x7 400+0x60'
      - series: 'streambus_mirror_lag_seconds{job="streambus",instance="b1:8080",mirror="quiet"}'
        values: '400+0x70'
      - series: 'streambus_mirror_remaining_seconds{job="streambus",instance="b1:8080",mirror="quiet"}'
        values: '900+0x70'
    alert_rule_test:
      - eval_time: 10m
        alertname: MirrorLagHigh
        exp_alerts: []
      - eval_time: 16m
        alertname: MirrorLagHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              mirror: old
              severity: warning
              component: mirrors
            exp_annotations:
              summary: "A mirror is behind and is not catching up"
              description: "Mirror 'old' is more than 5 minutes behind its source. First step: run `streambus mirror status old`, and compare the rate with the throttle."
              runbook_url: "http://localhost:8080/runbooks/MirrorLagHigh"
              dashboard_url: "http://localhost:3000/d/streambus-mirrors?var-job=streambus&var-cluster=&var-namespace="

  - interval: 1m
    input_series:
      - series: 'streambus_mirror_topics{job="streambus",instance="b1:8080",mirror="old",state="paused"}'
        values: '_ 2+0x4 stale'
      - series: 'streambus_mirror_topics{job="streambus",instance="b2:8080",mirror="old",state="paused"}'
        values: '_x7 2+0x60'
      - series: 'streambus_mirror_topics{job="streambus",instance="b1:8080",mirror="quiet",state="promoted"}'
        values: '2+0x70'
    alert_rule_test:
      - eval_time: 60m
        alertname: MirrorPaused
        exp_alerts: []
      - eval_time: 66m
        alertname: MirrorPaused
        exp_alerts:
          - exp_labels:
              job: streambus
              mirror: old
              state: paused
              severity: warning
              component: mirrors
            exp_annotations:
              summary: "A mirror has been paused for an hour"
              description: "Mirror 'old' copies nothing, while its source's retention continues. First step: run `streambus mirror resume old`."
              runbook_url: "http://localhost:8080/runbooks/MirrorPaused"
              dashboard_url: "http://localhost:3000/d/streambus-mirrors?var-job=streambus&var-cluster=&var-namespace="
