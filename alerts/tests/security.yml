# Unit tests of the alerts in group streambus-security: promtool test rules alerts/tests/*.yml
# Each alert is inactive before its `for` and just below its threshold, then fires for b1 only.
rule_files:
  - ../streambus-alerts.yml

evaluation_interval: 1m

tests:
  # AuthFailureBurst: ten wrong passwords within a scrape of b1, among good ones; b2 has nine. It resolves when they stop
  - interval: 15s
    input_series:
      - series: 'streambus_authentication_failures_total{job="streambus",instance="b1:8080"}'
        values: '0x19 10x100'
      - series: 'streambus_authentication_failures_total{job="streambus",instance="b2:8080"}'
        values: '0x19 9x100'
    alert_rule_test:
      - eval_time: 5m
        alertname: AuthFailureBurst
        exp_alerts: []
      - eval_time: 7m
        alertname: AuthFailureBurst
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: security
            exp_annotations:
              summary: "A burst of authentication failures"
              description: "10 authentications failed on broker b1:8080 in 10 minutes. First step: search its log for authentication_failed to find the user and address."
              runbook_url: "http://localhost:8080/runbooks/AuthFailureBurst"
              dashboard_url: "http://localhost:3000/d/streambus-security?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"
      - eval_time: 17m
        alertname: AuthFailureBurst
        exp_alerts: []

  # AuthFailureBurst: one in half a minute is ten within five minutes
  - interval: 15s
    input_series:
      - series: 'streambus_authentication_failures_total{job="streambus",instance="b1:8080"}'
        values: '0 1 1 2 2 3 3 4 4 5 5 6 6 7 7 8 8 9 9 10x60'
    alert_rule_test:
      - eval_time: 4m
        alertname: AuthFailureBurst
        exp_alerts: []
      - eval_time: 7m
        alertname: AuthFailureBurst
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: security
            exp_annotations:
              summary: "A burst of authentication failures"
              description: "10 authentications failed on broker b1:8080 in 10 minutes. First step: search its log for authentication_failed to find the user and address."
              runbook_url: "http://localhost:8080/runbooks/AuthFailureBurst"
              dashboard_url: "http://localhost:3000/d/streambus-security?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # AuthorizationDenialsHigh
  - interval: 1m
    input_series:
      - series: 'streambus_authorization_denials_total{job="streambus",instance="b1:8080"}'
        values: '0+360x17'
      - series: 'streambus_authorization_denials_total{job="streambus",instance="b2:8080"}'
        values: '0+300x17'
    alert_rule_test:
      - eval_time: 9m
        alertname: AuthorizationDenialsHigh
        exp_alerts: []
      - eval_time: 12m
        alertname: AuthorizationDenialsHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: security
            exp_annotations:
              summary: "ACLs deny many requests"
              description: "Broker b1:8080 denies 6 authorizations per second. First step: search its log for access_denied to find the principal and resource."
              runbook_url: "http://localhost:8080/runbooks/AuthorizationDenialsHigh"
              dashboard_url: "http://localhost:3000/d/streambus-security?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # TlsCertificateExpiring: 30 days are 2592000 s
  - interval: 5m
    input_series:
      - series: 'streambus_tls_certificate_expiry_timestamp_seconds{job="streambus",instance="b1:8080",listener="SSL",role="server"}'
        values: '2592000x40'
      - series: 'streambus_tls_certificate_expiry_timestamp_seconds{job="streambus",instance="b2:8080",listener="SSL",role="server"}'
        values: '2692000x40'
    alert_rule_test:
      - eval_time: 1h
        alertname: TlsCertificateExpiring
        exp_alerts: []
      - eval_time: 2h
        alertname: TlsCertificateExpiring
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              listener: SSL
              role: server
              severity: warning
              component: security
            exp_annotations:
              summary: "A TLS certificate expires within 30 days"
              description: "The server certificate of listener SSL on broker b1:8080 expires within 30 days. First step: replace the certificate file; the broker reloads it without a restart."
              runbook_url: "http://localhost:8080/runbooks/TlsCertificateExpiring"
              dashboard_url: "http://localhost:3000/d/streambus-security?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # AuditEventsDropped
  - interval: 1m
    input_series:
      - series: 'streambus_audit_dropped_total{job="streambus",instance="b1:8080",sink="file"}'
        values: '_x6 1+0x13'
      - series: 'streambus_audit_dropped_total{job="streambus",instance="b2:8080",sink=""}'
        values: '0+0x13'
    alert_rule_test:
      - eval_time: 5m
        alertname: AuditEventsDropped
        exp_alerts: []
      - eval_time: 8m
        alertname: AuditEventsDropped
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              sink: file
              severity: critical
              component: security
            exp_annotations:
              summary: "Audit events were dropped"
              description: "Broker b1:8080 dropped 1 audit events for sink 'file' in 5 minutes. First step: check the disk of audit.log.path and search the broker's log for audit_failed."
              runbook_url: "http://localhost:8080/runbooks/AuditEventsDropped"
              dashboard_url: "http://localhost:3000/d/streambus-security?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # SchemaRegistryErrors: b2 is at exactly 1 %, and what clients do wrong does not count
  - interval: 1m
    input_series:
      - series: 'streambus_schema_requests_total{job="streambus",instance="b1:8080",route="/subjects",status="500"}'
        values: '0+6x17'
      - series: 'streambus_schema_requests_total{job="streambus",instance="b1:8080",route="/subjects",status="200"}'
        values: '0+54x17'
      - series: 'streambus_schema_requests_total{job="streambus",instance="b2:8080",route="/subjects",status="500"}'
        values: '0+1x17'
      - series: 'streambus_schema_requests_total{job="streambus",instance="b2:8080",route="/subjects",status="409"}'
        values: '0+99x17'
    alert_rule_test:
      - eval_time: 4m
        alertname: SchemaRegistryErrors
        exp_alerts: []
      - eval_time: 7m
        alertname: SchemaRegistryErrors
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: schema-registry
            exp_annotations:
              summary: "The schema registry returns server errors"
              description: "10% of schema registry requests on broker b1:8080 return 5xx. First step: run `streambus cluster status` and check that the _schemas topic is online."
              runbook_url: "http://localhost:8080/runbooks/SchemaRegistryErrors"
              dashboard_url: "http://localhost:3000/d/streambus-topics?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # SchemaValidationErrorsHigh: b2 is at exactly 5 %; b3 checks nothing
  - interval: 1m
    input_series:
      - series: 'streambus_schema_validation_errors_total{job="streambus",instance="b1:8080"}'
        values: '0+6x17'
      - series: 'streambus_schema_validations_total{job="streambus",instance="b1:8080"}'
        values: '0+60x17'
      - series: 'streambus_schema_validation_errors_total{job="streambus",instance="b2:8080"}'
        values: '0+3x17'
      - series: 'streambus_schema_validations_total{job="streambus",instance="b2:8080"}'
        values: '0+60x17'
      - series: 'streambus_schema_validation_errors_total{job="streambus",instance="b3:8080"}'
        values: '0+0x17'
      - series: 'streambus_schema_validations_total{job="streambus",instance="b3:8080"}'
        values: '0+0x17'
    alert_rule_test:
      - eval_time: 9m
        alertname: SchemaValidationErrorsHigh
        exp_alerts: []
      - eval_time: 12m
        alertname: SchemaValidationErrorsHigh
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              severity: warning
              component: schema-registry
            exp_annotations:
              summary: "More than 5 % of schema checks fail"
              description: "10% of schema compatibility and id checks on broker b1:8080 fail. First step: find the producer whose schema changed."
              runbook_url: "http://localhost:8080/runbooks/SchemaValidationErrorsHigh"
              dashboard_url: "http://localhost:3000/d/streambus-topics?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # InsecureConnections: none of b2's, and those of b3 are closed in time
  - interval: 1m
    input_series:
      - series: 'policy:streambus_insecure_connections:allowed'
        values: '0+0x40'
      - series: 'streambus_insecure_connections{job="streambus",instance="b1:8080",listener="PLAINTEXT",reason="plaintext"}'
        values: '7+0x40'
      - series: 'streambus_insecure_connections{job="streambus",instance="b2:8080",listener="PLAINTEXT",reason="plaintext"}'
        values: '0+0x40'
      - series: 'streambus_insecure_connections{job="streambus",instance="b3:8080",listener="PLAINTEXT",reason="plaintext"}'
        values: '7+0x9 0+0x30'
    alert_rule_test:
      - eval_time: 14m
        alertname: InsecureConnections
        exp_alerts: []
      - eval_time: 16m
        alertname: InsecureConnections
        exp_alerts:
          - exp_labels:
              job: streambus
              instance: "b1:8080"
              listener: PLAINTEXT
              reason: plaintext
              severity: info
              component: security
            exp_annotations:
              summary: "Clients connect without TLS"
              description: "Listener PLAINTEXT of broker b1:8080 has 7 insecure connections (plaintext), which your policy forbids. First step: move these clients to a TLS listener."
              runbook_url: "http://localhost:8080/runbooks/InsecureConnections"
              dashboard_url: "http://localhost:3000/d/streambus-security?var-job=streambus&var-cluster=&var-namespace=&var-instance=b1%3A8080"

  # InsecureConnections, where they are allowed
  - interval: 1m
    input_series:
      - series: 'policy:streambus_insecure_connections:allowed'
        values: '1+0x40'
      - series: 'streambus_insecure_connections{job="streambus",instance="b1:8080",listener="PLAINTEXT",reason="plaintext"}'
        values: '7+0x40'
    alert_rule_test:
      - eval_time: 30m
        alertname: InsecureConnections
        exp_alerts: []
