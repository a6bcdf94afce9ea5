# Unit tests of the alerts in group streambus-queues: promtool test rules alerts/tests/*.yml
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # QueueJobsOld stays pending across a coordinator failover with a gap of one scrape
  - interval: 1m
    input_series:
      - series: 'streambus_queue_oldest_job_age_seconds{job="streambus",instance="b1:8080",group="mailers"}'
        values: '901+0x4 stale'
      - series: 'streambus_queue_oldest_job_age_seconds{job="streambus",instance="b2:8080",group="mailers"}'
        values: '_x6 901+0x10'
      - series: 'streambus_queue_oldest_job_age_seconds{job="streambus",instance="b1:8080",group="audit"}'
        values: '900+0x16'
    alert_rule_test:
      - eval_time: 9m
        alertname: QueueJobsOld
        exp_alerts: []
      - eval_time: 11m
        alertname: QueueJobsOld
        exp_alerts:
          - exp_labels:
              job: streambus
              group: mailers
              severity: warning
              component: queues
            exp_annotations:
              summary: "The oldest job of a queue is more than 15 minutes old"
              description: "The oldest due job of share group 'mailers' is 15m 1s old. First step: run `streambus queues describe` for the group to see its workers and the states of its jobs."
              runbook_url: "http://localhost:8080/runbooks/QueueJobsOld"
              dashboard_url: "http://localhost:3000/d/streambus-queues?var-job=streambus&var-cluster=&var-namespace=&var-group=mailers"

  # QueueWithoutWorkers ignores queues with workers, and queues without runnable jobs
  - interval: 1m
    input_series:
      - series: 'streambus_queue_runnable_jobs{job="streambus",instance="b1:8080",group="mailers"}'
        values: '7+0x16'
      - series: 'streambus_queue_workers{job="streambus",instance="b1:8080",group="mailers"}'
        values: '0+0x16'
      - series: 'streambus_queue_runnable_jobs{job="streambus",instance="b1:8080",group="busy"}'
        values: '7+0x16'
      - series: 'streambus_queue_workers{job="streambus",instance="b1:8080",group="busy"}'
        values: '1+0x16'
      - series: 'streambus_queue_runnable_jobs{job="streambus",instance="b1:8080",group="idle"}'
        values: '0+0x16'
      - series: 'streambus_queue_workers{job="streambus",instance="b1:8080",group="idle"}'
        values: '0+0x16'
    alert_rule_test:
      - eval_time: 9m
        alertname: QueueWithoutWorkers
        exp_alerts: []
      - eval_time: 11m
        alertname: QueueWithoutWorkers
        exp_alerts:
          - exp_labels:
              job: streambus
              group: mailers
              severity: warning
              component: queues
            exp_annotations:
              summary: "A queue has runnable jobs and no workers"
              description: "Share group 'mailers' has 7 runnable jobs and no workers. First step: check that its workers are running and can connect."
              runbook_url: "http://localhost:8080/runbooks/QueueWithoutWorkers"
              dashboard_url: "http://localhost:3000/d/streambus-queues?var-job=streambus&var-cluster=&var-namespace=&var-group=mailers"

  # A paused queue fires neither QueueJobsOld nor QueueWithoutWorkers
  - interval: 1m
    input_series:
      - series: 'streambus_queue_paused{job="streambus",instance="b1:8080",group="mailers"}'
        values: '1+0x16'
      - series: 'streambus_queue_oldest_job_age_seconds{job="streambus",instance="b1:8080",group="mailers"}'
        values: '901+60x16'
      - series: 'streambus_queue_runnable_jobs{job="streambus",instance="b1:8080",group="mailers"}'
        values: '1+0x16'
      - series: 'streambus_queue_workers{job="streambus",instance="b1:8080",group="mailers"}'
        values: '0+0x16'
    alert_rule_test:
      - eval_time: 15m
        alertname: QueueJobsOld
        exp_alerts: []
      - eval_time: 15m
        alertname: QueueWithoutWorkers
        exp_alerts: []

  # QueueBacklogUnknown
  - interval: 1m
    input_series:
      - series: 'streambus_queue_unknown_partitions{job="streambus",instance="b1:8080",group="mailers"}'
        values: '2+0x8'
      - series: 'streambus_queue_unknown_partitions{job="streambus",instance="b1:8080",group="audit"}'
        values: '0+0x8'
    alert_rule_test:
      - eval_time: 2m
        alertname: QueueBacklogUnknown
        exp_alerts: []
      - eval_time: 4m
        alertname: QueueBacklogUnknown
        exp_alerts:
          - exp_labels:
              job: streambus
              group: mailers
              severity: warning
              component: queues
            exp_annotations:
              summary: "The backlog of a queue is unknown"
              description: "The backlog of share group 'mailers' is unknown on 2 partitions, so its age alert cannot fire and its autoscaler has no input. First step: run `streambus cluster status` to find offline partitions and unreachable brokers."
              runbook_url: "http://localhost:8080/runbooks/QueueBacklogUnknown"
              dashboard_url: "http://localhost:3000/d/streambus-queues?var-job=streambus&var-cluster=&var-namespace=&var-group=mailers"

  # QueueDeadLettersRising fires once for two leaders, ignores completed jobs, and resolves
  - interval: 1m
    input_series:
      - series: 'streambus_queue_finished_jobs_total{job="streambus",instance="b1:8080",group="mailers",outcome="dead_lettered",topic="emails"}'
        values: '0+0x19 1+0x20'
      - series: 'streambus_queue_finished_jobs_total{job="streambus",instance="b2:8080",group="mailers",outcome="dead_lettered",topic="emails"}'
        values: '0+0x19 3+0x20'
      - series: 'streambus_queue_finished_jobs_total{job="streambus",instance="b1:8080",group="mailers",outcome="completed",topic="emails"}'
        values: '0+100x40'
    alert_rule_test:
      - eval_time: 19m
        alertname: QueueDeadLettersRising
        exp_alerts: []
      - eval_time: 21m
        alertname: QueueDeadLettersRising
        exp_alerts:
          - exp_labels:
              job: streambus
              group: mailers
              outcome: dead_lettered
              topic: emails
              severity: warning
              component: queues
            exp_annotations:
              summary: "Jobs are being dead-lettered"
              description: "Share group 'mailers' has recently dead-lettered jobs of topic 'emails'. First step: read the newest records of its dead-letter topic."
              runbook_url: "http://localhost:8080/runbooks/QueueDeadLettersRising"
              dashboard_url: "http://localhost:3000/d/streambus-queues?var-job=streambus&var-cluster=&var-namespace=&var-group=mailers"
      - eval_time: 21m
        alertname: QueueJobsDiscarded
        exp_alerts: []
      - eval_time: 21m
        alertname: QueueJobsDeleted
        exp_alerts: []
      - eval_time: 36m
        alertname: QueueDeadLettersRising
        exp_alerts: []

  # QueueJobsDiscarded
  - interval: 1m
    input_series:
      - series: 'streambus_queue_finished_jobs_total{job="streambus",instance="b1:8080",group="mailers",outcome="discarded",topic="emails"}'
        values: '0+0x19 1+0x20'
    alert_rule_test:
      - eval_time: 19m
        alertname: QueueJobsDiscarded
        exp_alerts: []
      - eval_time: 21m
        alertname: QueueJobsDiscarded
        exp_alerts:
          - exp_labels:
              job: streambus
              group: mailers
              outcome: discarded
              topic: emails
              severity: warning
              component: queues
            exp_annotations:
              summary: "Failed jobs are being discarded"
              description: "Share group 'mailers' has recently discarded failed jobs of topic 'emails', because it has no dead-letter topic. First step: set errors.deadletterqueue.topic.name on the group."
              runbook_url: "http://localhost:8080/runbooks/QueueJobsDiscarded"
              dashboard_url: "http://localhost:3000/d/streambus-queues?var-job=streambus&var-cluster=&var-namespace=&var-group=mailers"

  # QueueDeadLetterWritesFailing ignores a single failure
  - interval: 1m
    input_series:
      - series: 'streambus_queue_dead_letter_failures_total{job="streambus",instance="b1:8080",group="mailers",topic="emails"}'
        values: '0+2x16'
      - series: 'streambus_queue_dead_letter_failures_total{job="streambus",instance="b1:8080",group="audit",topic="emails"}'
        values: '0 1+0x15'
    alert_rule_test:
      - eval_time: 9m
        alertname: QueueDeadLetterWritesFailing
        exp_alerts: []
      - eval_time: 12m
        alertname: QueueDeadLetterWritesFailing
        exp_alerts:
          - exp_labels:
              job: streambus
              group: mailers
              topic: emails
              severity: warning
              component: queues
            exp_annotations:
              summary: "Writes to a dead-letter topic keep failing"
              description: "Share group 'mailers' cannot write the dead letters of topic 'emails', so these jobs stay in the queue. First step: check that the dead-letter topic exists and has a leader."
              runbook_url: "http://localhost:8080/runbooks/QueueDeadLetterWritesFailing"
              dashboard_url: "http://localhost:3000/d/streambus-queues?var-job=streambus&var-cluster=&var-namespace=&var-group=mailers"

  # QueueScheduleLate counts its time across a coordinator failover
  - interval: 1m
    input_series:
      - series: 'streambus_schedule_lag_seconds{job="streambus",instance="b1:8080"}'
        values: '0 60 120 0 0'
      - series: 'streambus_schedule_lag_seconds{job="streambus",instance="b2:8080"}'
        values: '0 0 0 180 240'
    alert_rule_test:
      - eval_time: 3m
        alertname: QueueScheduleLate
        exp_alerts: []
      - eval_time: 4m
        alertname: QueueScheduleLate
        exp_alerts:
          - exp_labels:
              job: streambus
              severity: warning
              component: queues
            exp_annotations:
              summary: "A schedule is late in adding its job"
              description: "A schedule has been due for 4m 0s without adding its job. First step: find the event schedule_failed in the brokers' logs."
              runbook_url: "http://localhost:8080/runbooks/QueueScheduleLate"
              dashboard_url: "http://localhost:3000/d/streambus-queues?var-job=streambus&var-cluster=&var-namespace="

  # QueueRetentionRisk also fires if all jobs are delayed, which the other alerts ignore
  - interval: 1m
    input_series:
      - series: 'streambus_queue_retention_headroom_seconds{job="streambus",instance="b1:8080",group="mailers",topic="emails"}'
        values: '3599+0x16'
      - series: 'streambus_queue_retention_headroom_seconds{job="streambus",instance="b1:8080",group="audit",topic="emails"}'
        values: '3600+0x16'
      - series: 'streambus_queue_backlog_jobs{job="streambus",instance="b1:8080",group="mailers"}'
        values: '9+0x16'
      - series: 'streambus_queue_runnable_jobs{job="streambus",instance="b1:8080",group="mailers"}'
        values: '0+0x16'
      - series: 'streambus_queue_oldest_job_age_seconds{job="streambus",instance="b1:8080",group="mailers"}'
        values: '0+0x16'
      - series: 'streambus_queue_workers{job="streambus",instance="b1:8080",group="mailers"}'
        values: '0+0x16'
    alert_rule_test:
      - eval_time: 4m
        alertname: QueueRetentionRisk
        exp_alerts: []
      - eval_time: 6m
        alertname: QueueRetentionRisk
        exp_alerts:
          - exp_labels:
              job: streambus
              group: mailers
              topic: emails
              severity: critical
              component: queues
            exp_annotations:
              summary: "Retention is about to delete unfinished jobs"
              description: "In 59m 59s, retention may delete jobs of topic 'emails' that share group 'mailers' has not finished. First step: set streambus.retention.keep.unfinished.jobs=true on the topic if the disk has space."
              runbook_url: "http://localhost:8080/runbooks/QueueRetentionRisk"
              dashboard_url: "http://localhost:3000/d/streambus-queues?var-job=streambus&var-cluster=&var-namespace=&var-group=mailers"
      - eval_time: 15m
        alertname: QueueJobsOld
        exp_alerts: []
      - eval_time: 15m
        alertname: QueueWithoutWorkers
        exp_alerts: []

  # QueueJobsDeleted fires for a new leader whose first sample already has the loss
  - interval: 1m
    input_series:
      - series: 'streambus_queue_finished_jobs_total{job="streambus",instance="b2:8080",group="mailers",outcome="deleted",topic="emails"}'
        values: '_x20 40+0x20'
    alert_rule_test:
      - eval_time: 19m
        alertname: QueueJobsDeleted
        exp_alerts: []
      - eval_time: 23m
        alertname: QueueJobsDeleted
        exp_alerts:
          - exp_labels:
              job: streambus
              group: mailers
              outcome: deleted
              topic: emails
              severity: critical
              component: queues
            exp_annotations:
              summary: "Unfinished jobs were deleted"
              description: "Jobs of topic 'emails' were deleted before share group 'mailers' finished them. First step: set streambus.retention.keep.unfinished.jobs=true on the topic to protect the remaining jobs."
              runbook_url: "http://localhost:8080/runbooks/QueueJobsDeleted"
              dashboard_url: "http://localhost:3000/d/streambus-queues?var-job=streambus&var-cluster=&var-namespace=&var-group=mailers"
      - eval_time: 37m
        alertname: QueueJobsDeleted
        exp_alerts: []
