# Unit tests of the alerts in group streambus-remote: promtool test rules alerts/tests/*.yml
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # RemoteStoreUnavailable ignores a short outage
  - interval: 1m
    input_series:
      - series: 'streambus_remote_store_usable{job="streambus",instance="b1:8080",backend="s3"}'
        values: '0+0x8'
      - series: 'streambus_remote_store_usable{job="streambus",instance="b2:8080",backend="s3"}'
        values: '1 1 1 1 0 0 0 1 1'
    alert_rule_test:
      - eval_time: 4m
        alertname: RemoteStoreUnavailable
        exp_alerts: []
      - eval_time: 6m
        alertname: RemoteStoreUnavailable
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: b1:8080
              backend: s3
              severity: warning
              component: remote
            exp_annotations:
              summary: "A broker cannot use the object store"
              description: "Broker b1:8080 has been unable to use the object store (backend s3) for 5 minutes, so its uploads, cuts and remote reads fail. First step: run `streambus cluster status` for the cause."
              runbook_url: "http://localhost:8080/runbooks/RemoteStoreUnavailable"
              dashboard_url: "http://localhost:3000/d/streambus-remote?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # RemoteStoreUnavailable reports a broker without the URL, unless the feature is off and no segments remain
  - interval: 1m
    input_series:
      - series: 'streambus_remote_store_usable{job="streambus",instance="b1:8080",cluster="mixed",backend="none"}'
        values: '0+0x8'
      - series: 'streambus_remote_store_usable{job="streambus",instance="b2:8080",cluster="mixed",backend="s3"}'
        values: '1+0x8'
      - series: 'streambus_remote_store_usable{job="streambus",instance="b3:8080",cluster="off",backend="none"}'
        values: '0+0x8'
      - series: 'streambus_remote_store_usable{job="streambus",instance="b4:8080",cluster="stranded",backend="none"}'
        values: '0+0x8'
      - series: 'streambus_remote_segments{job="streambus",instance="b4:8080",cluster="stranded",topic="orders"}'
        values: '3+0x8'
    alert_rule_test:
      - eval_time: 6m
        alertname: RemoteStoreUnavailable
        exp_alerts:
          - exp_labels:
              job: streambus
              cluster: mixed
              instance: b1:8080
              backend: none
              severity: warning
              component: remote
            exp_annotations:
              summary: "A broker cannot use the object store"
              description: "Broker b1:8080 has been unable to use the object store (backend none) for 5 minutes, so its uploads, cuts and remote reads fail. First step: run `streambus cluster status` for the cause."
              runbook_url: "http://localhost:8080/runbooks/RemoteStoreUnavailable"
              dashboard_url: "http://localhost:3000/d/streambus-remote?var-job=streambus&var-cluster=mixed&var-namespace=&var-instance=b1%3A8080"
          - exp_labels:
              job: streambus
              cluster: stranded
              instance: b4:8080
              backend: none
              severity: warning
              component: remote
            exp_annotations:
              summary: "A broker cannot use the object store"
              description: "Broker b4:8080 has been unable to use the object store (backend none) for 5 minutes, so its uploads, cuts and remote reads fail. First step: run `streambus cluster status` for the cause."
              runbook_url: "http://localhost:8080/runbooks/RemoteStoreUnavailable"
              dashboard_url: "http://localhost:3000/d/streambus-remote?var-job=streambus&var-cluster=stranded&var-namespace=&var-instance=b4%3A8080"

  # RemoteUploadLagHigh stays pending across a leader failover
  - interval: 1m
    input_series:
      - series: 'streambus_remote_upload_lag_seconds{job="streambus",instance="b1:8080",topic="orders"}'
        values: '901+0x4 stale'
      - series: 'streambus_remote_upload_lag_seconds{job="streambus",instance="b2:8080",topic="orders"}'
        values: '_x6 901+0x10'
      - series: 'streambus_remote_upload_lag_seconds{job="streambus",instance="b1:8080",topic="audit"}'
        values: '900+0x16'
    alert_rule_test:
      - eval_time: 9m
        alertname: RemoteUploadLagHigh
        exp_alerts: []
      - eval_time: 11m
        alertname: RemoteUploadLagHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              topic: orders
              severity: warning
              component: remote
            exp_annotations:
              summary: "Uploads are more than 15 minutes behind"
              description: "Data of topic 'orders' has waited 15m 1s for its upload, and local retention cannot delete it. First step: look for the event remote_upload_failed in the log of the partition leaders."
              runbook_url: "http://localhost:8080/runbooks/RemoteUploadLagHigh"
              dashboard_url: "http://localhost:3000/d/streambus-remote?var-job=streambus&var-cluster=&var-namespace="

  # BackupStale follows the interval, and ignores a broker with old metadata
  - interval: 1m
    input_series:
      - series: 'streambus_backup_last_cut_timestamp_seconds{job="streambus",instance="b1:8080",cluster="stale",backend="s3"}'
        values: '60+0x12'
      - series: 'streambus_backup_interval_seconds{job="streambus",instance="b1:8080",cluster="stale",backend="s3"}'
        values: '20+0x12'
      - series: 'streambus_backup_last_cut_timestamp_seconds{job="streambus",instance="b2:8080",cluster="hourly",backend="s3"}'
        values: '60+0x12'
      - series: 'streambus_backup_interval_seconds{job="streambus",instance="b2:8080",cluster="hourly",backend="s3"}'
        values: '3600+0x12'
      - series: 'streambus_backup_last_cut_timestamp_seconds{job="streambus",instance="b3:8080",cluster="fresh",backend="s3"}'
        values: '0+60x12'
      - series: 'streambus_backup_last_cut_timestamp_seconds{job="streambus",instance="b4:8080",cluster="fresh",backend="s3"}'
        values: '60+0x12'
      - series: 'streambus_backup_interval_seconds{job="streambus",instance="b3:8080",cluster="fresh",backend="s3"}'
        values: '20+0x12'
    alert_rule_test:
      - eval_time: 7m
        alertname: BackupStale
        exp_alerts: []
      - eval_time: 10m
        alertname: BackupStale
        exp_alerts:
          - exp_labels:
              job: streambus
              cluster: stale
              severity: critical
              component: remote
            exp_annotations:
              summary: "The continuous backup has no recent cut"
              description: "The last restorable cut is 9m 0s old. First step: look for the event backup_cut_failed in the log of the active controller."
              runbook_url: "http://localhost:8080/runbooks/BackupStale"
              dashboard_url: "http://localhost:3000/d/streambus-remote?var-job=streambus&var-cluster=stale&var-namespace="

  # BackupStale fires if there has never been a cut. The test clock starts at 0, so the sample is shifted by 57 years
  - interval: 1m
    input_series:
      - series: 'streambus_backup_last_cut_timestamp_seconds{job="streambus",instance="b1:8080",backend="s3"}'
        values: '-1800000000+0x8'
      - series: 'streambus_backup_interval_seconds{job="streambus",instance="b1:8080",backend="s3"}'
        values: '20+0x8'
    alert_rule_test:
      - eval_time: 4m
        alertname: BackupStale
        exp_alerts: []
      - eval_time: 6m
        alertname: BackupStale
        exp_alerts:
          - exp_labels:
              job: streambus
              severity: critical
              component: remote
            exp_annotations:
              summary: "The continuous backup has no recent cut"
              description: "The object store has no restorable cut. First step: look for the event backup_cut_failed in the log of the active controller."
              runbook_url: "http://localhost:8080/runbooks/BackupStale"
              dashboard_url: "http://localhost:3000/d/streambus-remote?var-job=streambus&var-cluster=&var-namespace="

  # RemoteObjectCorrupt fires at the first failed read
  - interval: 1m
    input_series:
      - series: 'streambus_remote_corruptions_total{job="streambus",instance="b1:8080",reason="corrupt"}'
        values: '0+0x19 1+0x20'
      - series: 'streambus_remote_corruptions_total{job="streambus",instance="b1:8080",reason="not-found"}'
        values: '0+0x40'
    alert_rule_test:
      - eval_time: 19m
        alertname: RemoteObjectCorrupt
        exp_alerts: []
      - eval_time: 21m
        alertname: RemoteObjectCorrupt
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: b1:8080
              reason: corrupt
              severity: critical
              component: remote
            exp_annotations:
              summary: "An object in the store is corrupt or missing"
              description: "Broker b1:8080 could not read an object (corrupt), and does not serve its records. First step: find its key in the broker log, under the event remote_object_corrupt or remote_collect_failed."
              runbook_url: "http://localhost:8080/runbooks/RemoteObjectCorrupt"
              dashboard_url: "http://localhost:3000/d/streambus-remote?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
      - eval_time: 39m
        alertname: RemoteObjectCorrupt
        exp_alerts: []
