# The full set of StreamBus alerts, for Prometheus 2.42 or later. It replaces starter/streambus-alerts.yml. Load
# streambus-recording.yml too: the SLO and consumer alerts and InsecureConnections read its series.
#
#   severity       critical: page now. warning: handle on the next working day. info: no action required.
#   component      the affected part, used by Alertmanager's inhibit rules. The first group has none.
#   description    the symptom and the first step.
#   runbook_url    docs/runbooks/<alert>.md, which every broker serves on its admin port.
#   dashboard_url  the matching Grafana dashboard.
#
# The links point to localhost. Set your own base URLs, without a trailing slash, in prometheus.yml:
#
#   global:
#     external_labels:
#       streambus_runbook_url: https://streambus.example.com/runbooks
#       streambus_grafana_url: https://grafana.example.com
#
# After changing a threshold, run: promtool test rules alerts/tests/*.yml
#
# Three patterns recur:
# * A labeled counter appears with its first event, which increase() misses. Where one event matters,
#   `or (x unless x offset ...)` adds the new series.
# * Per-group gauges move between brokers with the group coordinator. `max without (instance, pod)` keeps the alert's
#   identity and counts overlapping series once; `or ... last_over_time(x[2m])` bridges the gap during failover.
# * `unless ... job_group:streambus_group_healthy:bool == 1` skips the consumer groups with a healthy verdict.

groups:
  - name: streambus
    interval: 30s
    rules:
      - alert: HighProduceLatency
        # The shorter window keeps one spike, which stays in the 5m window for the whole `for`, from firing the alert.
        expr: histogram_quantile(0.99, rate(streambus_produce_latency_seconds_bucket[5m])) > 0.1 and histogram_quantile(0.99, rate(streambus_produce_latency_seconds_bucket[3m])) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Produce p99 latency is above 100 ms"
          description: "Produce p99 latency on broker {{ $labels.instance }} is {{ $value | humanizeDuration }}. First step: open the dashboard and find the slow request phase."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HighProduceLatency"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-performance?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: HighAuthFailureRate
        expr: rate(streambus_authentication_failures_total[5m]) / rate(streambus_authentication_attempts_total[5m]) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "More than 10 % of authentications fail"
          description: "Broker {{ $labels.instance }} rejects {{ $value | humanizePercentage }} of authentication attempts. First step: search its log for authentication_failed to find the user and address."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HighAuthFailureRate"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-security?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: BrokerDown
        expr: up{job="streambus"} == 0
        for: 1m
        # Inhibits RaftQuorumAtRisk until the other brokers have been scraped again.
        keep_firing_for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus cannot scrape a broker"
          description: "Scrapes of broker {{ $labels.instance }} have failed for a minute. First step: check that its process is running, and run `streambus cluster status` against another broker."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/BrokerDown"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-overview?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: HighStorageUsage
        expr: (streambus_storage_used_bytes / (streambus_storage_used_bytes + streambus_storage_available_bytes)) * 100 > 80
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Log directories are more than 80 % full"
          description: "Broker {{ $labels.instance }} uses {{ $value | printf `%.0f` }} % of the disk space available to it. First step: find the largest topics with `streambus cluster log-dirs`."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HighStorageUsage"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: HighConsumerLag
        expr: (max without (instance, pod) (streambus_consumer_group_lag) or max without (instance, pod) (last_over_time(streambus_consumer_group_lag[2m]))) > 10000 unless on (job, cluster, namespace, group) job_group:streambus_group_healthy:bool == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Consumer lag is above 10,000 records"
          description: "Group '{{ $labels.group }}' is {{ $value | printf `%.0f` }} records behind. First step: run `streambus group lag` for the group to find the partitions and their consumers."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HighConsumerLag"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: HighNetworkErrors
        expr: rate(streambus_network_errors_total[5m]) > 10
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "More than 10 network errors per second"
          description: "Broker {{ $labels.instance }} sees {{ $value | humanize }} network errors per second. First step: search its log for connection_closed to find the reason and the client."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HighNetworkErrors"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-overview?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

  # Turns the brokers' diagnosis into one page per incident; docs/runbooks/Incident.md describes the behavior. The
  # recording rules are in this group because each rule needs the results of the previous ones from the same evaluation.
  - name: streambus-diagnosis
    interval: 15s
    rules:
      # Two problems can page before the diagnosis reports them, so their findings are inferred from the alerts: a broker
      # that was shut down less than 5 minutes ago, and a disk that is filling by the alerts' thresholds only.
      - record: job_subject:streambus_finding:inferred
        expr: >-
          max without (instance, pod, broker_id, cluster_id, rack, roles) (
            label_join(last_over_time(streambus_broker_info[10m]), "subject", "", "broker_id")
            unless on (job, cluster, namespace, broker_id) (streambus_broker_info or streambus_broker_info offset 1m)
            unless on (job, cluster, namespace, subject) streambus_finding_consequence{cause="broker-down"}
            and on (job, cluster, namespace) ALERTS{alertname=~"BrokerDown|BrokersMissing", alertstate="firing"}
            and on (job, cluster, namespace) streambus_brokers{state="fenced"} > 0
          )
        labels: { cause: broker-down, severity: warning, subject_kind: broker }
      - record: job_subject:streambus_finding:inferred
        expr: >-
          max without (instance, pod, broker_id, cluster_id, rack, roles) (
            label_join(streambus_broker_info, "subject", "", "broker_id")
            and on (job, cluster, namespace, instance) ALERTS{alertname="StorageCritical", alertstate="firing"}
          )
        labels: { cause: disk-filling, severity: warning, subject_kind: broker }

      # The findings, once per cluster. Stale copies are ignored. So is the view of an isolated broker, as long as
      # another broker knows the controller. Consequences that have symptoms of their own are included, without a
      # severity. The label `incident` links them to their cause.
      - record: job_subject:streambus_finding:max
        expr: >-
          max without (instance, pod) (
            (
              label_join(streambus_finding, "incident", "/", "cause", "subject")
              or streambus_finding_consequence and on (job, cluster, namespace, cause) streambus_finding_scope{scope!="outage"}
              or streambus_finding_consequence{subject_kind=~"group|queue", incident=~"(transaction-.*|topic-deleted|hot-key|client-throttled|authorization-denied)/.*"}
            )
            and on (job, cluster, namespace, instance) streambus_diagnosis_age_seconds < 60
            unless on (job, cluster, namespace, instance) (
              streambus_raft_leader_id < 0 and on (job, cluster, namespace) streambus_raft_leader_id >= 0
            )
          )
          or on (job, cluster, namespace, cause, subject) (
            label_join(job_subject:streambus_finding:inferred, "incident", "/", "cause", "subject")
            and on (job, cluster, namespace) streambus_diagnosis_age_seconds < 60
          )

      # Adds the label `scope`, the family of related causes, and the `instance` or `group` that the subject has in
      # other alerts. A cause without a family is its own scope. So is every cause if all brokers run release 0.3.0, which
      # exports no scopes; the symptoms then page by themselves.
      - record: job_subject:streambus_finding:scoped
        expr: >-
          job_subject:streambus_finding:max * on (job, cluster, namespace, cause) group_left (scope)
            topk by (job, cluster, namespace, cause) (1, last_over_time(streambus_finding_scope{scope="outage"}[1h]))
          or ignoring (scope, instance, group) (
            job_subject:streambus_finding:max * on (job, cluster, namespace, cause) group_left (scope)
              topk by (job, cluster, namespace, cause) (1, last_over_time(streambus_finding_scope{scope!="outage"}[1h]))
          ) * on (job, cluster, namespace, subject) group_left (instance)
            topk by (job, cluster, namespace, subject) (1, label_join(streambus_broker_info or 0 * last_over_time(streambus_broker_info[10m]), "subject", "", "broker_id"))
          or ignoring (scope, instance, group)
            label_replace(label_join(job_subject:streambus_finding:max{subject_kind=~"group|queue"}, "group", "", "subject"), "scope", "group", "", "")
          or ignoring (scope, instance, group) label_join(job_subject:streambus_finding:max, "scope", "", "cause")

      # The pages that are open. The loss of all brokers counts as an outage.
      - record: job_subject:streambus_incident:open
        expr: >-
          max without (alertname, alertstate, severity, component) (
            ALERTS{alertname="Incident", severity="critical"}
            or label_replace(ALERTS{alertname="BrokersMissing", extent="all", alertstate="firing"}, "scope", "outage", "", "")
          )

      # The scopes and subjects that each open page covers: its own; the brokers that got the same problem with it, even
      # after the first is repaired; and the outage of its broker, which may exit or be restarted for the repair.
      - record: job_subject:streambus_incident:covered
        expr: >-
          group by (job, cluster, namespace, incident, scope, subject_kind, subject) (
            job_subject:streambus_incident:open
            or last_over_time(job_subject:streambus_finding:scoped{scope=~"disk|load"}[12h]) and on (job, cluster, namespace, incident) job_subject:streambus_incident:open
            or label_replace(job_subject:streambus_incident:open{scope=~"disk|load", cause!="disk-filling"}, "scope", "outage", "", "")
          )

      # The open pages that still have a finding: one that they cover, their own as the consequence of another, or the
      # replicas of their repaired broker, which must catch up.
      - record: job_subject:streambus_incident:observed
        expr: >-
          job_subject:streambus_incident:open and on (job, cluster, namespace, incident) (job_subject:streambus_incident:covered and on (job, cluster, namespace, scope, subject_kind, subject) job_subject:streambus_finding:scoped)
          or job_subject:streambus_incident:open{scope="outage"} and on (job, cluster, namespace, scope) job_subject:streambus_finding:scoped
          or job_subject:streambus_incident:open and on (job, cluster, namespace, cause, subject_kind, subject) streambus_finding_consequence
          or job_subject:streambus_incident:open and on (job, cluster, namespace, incident) (job_subject:streambus_incident:covered and on (job, cluster, namespace, scope) job_subject:streambus_finding:scoped{cause=~"under-.*"})

      # Symptoms are the pending and firing alerts that a finding of the same scope explains. Any outage, disk or load
      # finding explains the scope "cluster". The inhibit rules in alertmanager.yml name the same alerts.
      - record: job_scope:streambus_symptom:active
        expr: max by (job, cluster, namespace, alertstate) (ALERTS{alertname=~"BrokerDown|BrokersMissing|BrokerFenced|NoActiveController|RaftQuorumAtRisk", extent=""})
        labels:
          scope: outage
      - record: job_scope:streambus_symptom:active
        expr: max by (job, cluster, namespace, alertstate, symptom) (label_join(ALERTS{alertname=~"OfflinePartitions|PartitionsUnderMinIsr|UnderReplicatedPartitions|ReplicaLagHigh|ProduceLatencyCritical|RequestErrorRateHigh|ErrorBudgetBurnFast|MetadataErrors|BackupStale", severity="critical", sli!="delivery_freshness"}, "symptom", "", "alertname"))
        labels:
          scope: cluster
      - record: job_scope:streambus_symptom:active
        expr: max by (job, cluster, namespace, alertstate, instance) (ALERTS{alertname=~"StorageCritical|WritesRefused|LogDirOffline|StorageErrors|HealthCheckFailing|RaftFsyncSlow|EventLoopBlocked", severity="critical"})
        labels:
          scope: disk
      - record: job_scope:streambus_symptom:active
        expr: max by (job, cluster, namespace, alertstate, instance) (ALERTS{alertname=~"EventLoopBlocked|HeapNearLimit", severity="critical"})
        labels:
          scope: load
      - record: job_scope:streambus_symptom:active
        expr: max by (job, cluster, namespace, alertstate, group) (ALERTS{alertname=~"ConsumerLagSecondsHigh|ConsumerDataLossRisk|QueueRetentionRisk", severity="critical"})
        labels:
          scope: group

      # Unfenced brokers according to the active controller, or 0 without one.
      - record: job:streambus_brokers:live
        expr: >-
          max by (job, cluster, namespace) (streambus_brokers{state="active"} and on (job, cluster, namespace, instance) streambus_active_controller == 1)
          or 0 * max by (job, cluster, namespace) (up{job="streambus"})

      # The clusters in which a missing finding does not mean that its problem has ended: there is no current diagnosis, a
      # failover has restarted its hold times, or a broker was just lost and is not yet reported.
      - record: job:streambus_diagnosis:uncertain
        expr: >-
          group by (job, cluster, namespace) (
            last_over_time(streambus_diagnosis_age_seconds[5m]) unless on (job, cluster, namespace) streambus_diagnosis_age_seconds < 60
            or changes(streambus_raft_leader_id[2m]) > 0
            or job:streambus_brokers:live < max_over_time(job:streambus_brokers:live[5m])
          )

      # An incident is urgent if it has been critical for 30 s, or if a symptom of one of its findings would page. Cluster
      # symptoms and the freshness SLO do not identify a subject, so they count only if no recent broker page explains them.
      - record: job_subject:streambus_finding:urgent
        expr: >-
          max without (severity) (job_subject:streambus_finding:scoped{severity!=""}) and on (job, cluster, namespace, incident) (
            job_subject:streambus_finding:scoped{severity="critical"} and job_subject:streambus_finding:scoped offset 30s
            or job_subject:streambus_finding:scoped and on (job, cluster, namespace, scope, instance, group) job_scope:streambus_symptom:active{alertstate="firing"}
            or job_subject:streambus_finding:scoped{cause="replica-corrupt"} and on (job, cluster, namespace, instance) ALERTS{alertname="LogCorruption"}
            or job_subject:streambus_finding:scoped{cause=~"remote-store-unavailable|backup-overdue"} and on (job, cluster, namespace) ALERTS{alertname="BackupStale", alertstate="firing"}
            or (
              job_subject:streambus_finding:scoped{scope=~"outage|disk|load", cause!~"disk-filling|memory-low"}
              and on (job, cluster, namespace) (
                job_scope:streambus_symptom:active{scope="cluster", alertstate="firing", symptom!="ErrorBudgetBurnFast"}
                or ALERTS{alertname="ErrorBudgetBurnFast", alertstate="firing", sli!="delivery_freshness"}
                unless on (job, cluster, namespace, sli) ALERTS{alertname="IncidentRecovering", after="burn"}
              )
              or job_subject:streambus_finding:scoped
              and on (job, cluster, namespace, group) min_over_time(job_group:streambus_consumer_group_fresh:bool[35m]) == 0
              and on (job, cluster, namespace) ALERTS{alertname="ErrorBudgetBurnFast", sli="delivery_freshness", alertstate="firing"}
            ) unless on (job, cluster, namespace) (
              job_subject:streambus_incident:open{scope=~"outage|disk|load"} or ALERTS{alertname="IncidentRecovering", after="critical", scope=~"outage|disk|load"}
            )
          )

      # Alertmanager notifies again whenever labels change, so an open page keeps the labels with which it began.
      - alert: Incident
        expr: |-
          (
            # A page stays open while it has a finding, and that is urgent, a consequence of another, or has symptoms.
            job_subject:streambus_incident:observed and (
              job_subject:streambus_incident:open and on (job, cluster, namespace, incident) (job_subject:streambus_incident:covered and on (job, cluster, namespace, scope, subject_kind, subject) last_over_time(job_subject:streambus_finding:urgent[4m]))
              or job_subject:streambus_incident:open{scope="outage"} and on (job, cluster, namespace, scope) last_over_time(job_subject:streambus_finding:urgent[4m])
              or job_subject:streambus_incident:open and on (job, cluster, namespace, cause, subject_kind, subject) last_over_time(streambus_finding_consequence[4m])
              or job_subject:streambus_incident:open and on (job, cluster, namespace, scope, instance, group) job_scope:streambus_symptom:active
              or job_subject:streambus_incident:open{scope=~"outage|disk|load"} and on (job, cluster, namespace) job_scope:streambus_symptom:active{scope="cluster"}
              or job_subject:streambus_incident:open and on (job, cluster, namespace) ALERTS{alertname="ErrorBudgetBurnFast", sli="delivery_freshness"}
            )
            and on (job, cluster, namespace) streambus_diagnosis_age_seconds < 60
            # An uncertain diagnosis keeps it open only briefly, so that its symptoms can page if the diagnosis is lost.
            or job_subject:streambus_incident:open and last_over_time(job_subject:streambus_incident:observed[4m])
            and on (job, cluster, namespace) job:streambus_diagnosis:uncertain
          )
          unless job_subject:streambus_incident:open{extent="all"}

          # An urgent incident opens a page, unless a page covers it.
          or topk by (job, cluster, namespace, scope, subject_kind, subject) (1,
            job_subject:streambus_finding:urgent{scope!="outage"} unless on (job, cluster, namespace, scope, subject_kind, subject) job_subject:streambus_incident:covered
          )

          # The cause and subject of an outage change as brokers fail and return, so the cluster has one outage page.
          or topk by (job, cluster, namespace) (1,
            job_subject:streambus_finding:urgent{scope="outage"} unless on (job, cluster, namespace, scope, subject_kind, subject) job_subject:streambus_incident:covered
            unless on (job, cluster, namespace) job_subject:streambus_incident:open{scope="outage"}
            # The replicas of a repaired broker must catch up.
            unless (job_subject:streambus_finding:urgent{cause=~"under-.*"} and on (job, cluster, namespace, scope) job_subject:streambus_incident:covered)
          )

          # A later loss of another broker or of the quorum pages again, at most every 5 minutes.
          or topk by (job, cluster, namespace) (1,
            job_subject:streambus_finding:urgent{cause=~"broker-(down|unresponsive)|quorum-lost"}
            and on (job, cluster, namespace) job_subject:streambus_incident:open{scope="outage"}
            and on (job, cluster, namespace) max_over_time(job:streambus_brokers:live[1m]) < max_over_time(job:streambus_brokers:live[1m] offset 3m)
            unless on (job, cluster, namespace, scope, subject_kind, subject) job_subject:streambus_incident:open
            unless on (job, cluster, namespace, cause, subject) streambus_finding_consequence offset 5m
            unless on (job, cluster, namespace) (job_subject:streambus_incident:open{scope="outage"} unless job_subject:streambus_incident:open offset 5m)
          )
        for: 0m
        keep_firing_for: 1m
        labels:
          severity: critical
          component: diagnosis
        annotations:
          summary: "The diagnosis reports an incident"
          description: "The diagnosis found {{ $labels.cause }} for {{ if $labels.subject }}{{ $labels.subject_kind }} '{{ $labels.subject }}'{{ else }}the cluster{{ end }}. First step: run `streambus doctor` for the current evidence, the consequences and the next step."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/Incident"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: Incident
        expr: >-
          (
            count without (severity) (job_subject:streambus_finding:scoped) > 0
            or max without (alertname, alertstate, severity, component) (ALERTS{alertname="Incident", severity="warning", alertstate="firing"})
            and on (job, cluster, namespace, scope, subject_kind, subject) last_over_time(job_subject:streambus_finding:scoped[4m])
            and on (job, cluster, namespace) job:streambus_diagnosis:uncertain
          )
          unless on (job, cluster, namespace, scope, subject_kind, subject) job_subject:streambus_incident:open
        for: 1m
        keep_firing_for: 1m
        labels:
          severity: warning
          component: diagnosis
        annotations:
          summary: "The diagnosis reports an incident"
          description: "The diagnosis found {{ $labels.cause }} for {{ if $labels.subject }}{{ $labels.subject_kind }} '{{ $labels.subject }}'{{ else }}the cluster{{ end }}. First step: run `streambus doctor` for the current evidence, the consequences and the next step."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/Incident"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      # Symptoms have windows of up to 5 minutes, and so outlast their incident. This alert, which has no receiver, inhibits
      # them in its place. It begins when the finding ends, so it overlaps with the Incident's keep_firing_for.
      - alert: IncidentRecovering
        expr: >-
          (
            label_replace(last_over_time(job_subject:streambus_incident:open{extent=""}[10m]) unless job_subject:streambus_incident:observed, "after", "critical", "", "")
            or label_replace(
              max without (alertname, alertstate, severity, component) (last_over_time(ALERTS{alertname="Incident", severity="warning", alertstate="firing"}[10m]))
              unless on (job, cluster, namespace, scope, subject_kind, subject) job_subject:streambus_finding:scoped,
              "after", "warning", "", ""
            )
          )
          and on (job, cluster, namespace) min_over_time(streambus_diagnosis_age_seconds[4m]) < 60
        for: 0m
        labels:
          severity: info
          component: diagnosis
        annotations:
          summary: "An incident has ended, and its symptoms are subsiding"
          description: "The diagnosis no longer reports {{ $labels.cause }}. First step: none; a symptom that lasts is delivered by itself."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/IncidentRecovering"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      # The fast burn alert looks back 30 minutes. It stays inhibited for as long as the budget no longer burns.
      - alert: IncidentRecovering
        expr: >-
          max by (job, cluster, namespace, sli) (ALERTS{alertname="ErrorBudgetBurnFast"})
          unless on (job, cluster, namespace, sli) job_sli:slo_burn:ratio_rate5m > 6
          and on (job, cluster, namespace) last_over_time(job_subject:streambus_incident:open[40m])
        for: 0m
        labels:
          severity: info
          component: diagnosis
          after: burn
        annotations:
          summary: "An incident has ended, and its symptoms are subsiding"
          description: "The error budget of {{ $labels.sli }} has stopped burning. First step: none; a symptom that lasts is delivered by itself."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/IncidentRecovering"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-slo?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      # A broker page inhibits the cluster symptoms. This alert pages for one that begins much later, unless a newer page,
      # a lost quorum or a returning broker explains it. The offset of 7 minutes exceeds the `for` of these symptoms.
      - alert: IncidentWorsened
        expr: >-
          max by (job, cluster, namespace, symptom) (job_scope:streambus_symptom:active{alertstate="firing", symptom=~"OfflinePartitions|PartitionsUnderMinIsr|ProduceLatencyCritical|RequestErrorRateHigh|MetadataErrors|BackupStale"})
          and on (job, cluster, namespace) job_subject:streambus_incident:open{scope=~"outage|disk|load"}
          and on (job, cluster, namespace, symptom) (
            ALERTS{alertname="IncidentWorsened"}
            or job_scope:streambus_symptom:active
            unless on (job, cluster, namespace, symptom) last_over_time(job_scope:streambus_symptom:active[10m] offset 7m)
            unless on (job, cluster, namespace) (job_subject:streambus_incident:open{scope=~"outage|disk|load"} unless job_subject:streambus_incident:open offset 15m)
            unless on (job, cluster, namespace) (job:streambus_brokers:live == 0 or job:streambus_brokers:live > job:streambus_brokers:live offset 10m)
          )
        for: 0m
        labels:
          severity: critical
          component: diagnosis
        annotations:
          summary: "A new symptom began during an incident"
          description: "{{ $labels.symptom }} began long after the open incident paged, and may have another cause. First step: run `streambus doctor`, and follow the runbook of that alert."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/IncidentWorsened"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: DiagnosisStale
        expr: min without (instance, pod) (streambus_diagnosis_age_seconds) >= 60
        for: 2m
        labels:
          severity: warning
          component: diagnosis
        annotations:
          summary: "No broker has a current diagnosis"
          description: "The newest diagnosis is {{ $value | humanizeDuration }} old, so Incident cannot report problems. First step: find the active controller with `streambus cluster status` and check its log."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/DiagnosisStale"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

  # Broker availability.
  - name: streambus-broker
    interval: 30s
    rules:
      - alert: StreamBusTargetsAbsent
        expr: absent(up{job="streambus"})
        for: 5m
        labels:
          severity: critical
          component: broker
        annotations:
          summary: "Prometheus has no broker targets"
          description: "No scrape target has job={{ $labels.job }}, so no broker alert can fire. First step: check service discovery and the job name on the Prometheus targets page."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/StreamBusTargetsAbsent"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-overview?var-job={{ $labels.job | urlquery }}"

      - alert: BrokersMissing
        expr: max by (job, cluster, namespace) (streambus_cluster_size) - count by (job, cluster, namespace) (up{job="streambus"} == 1) > 0
        for: 2m
        labels:
          severity: critical
          component: broker
        annotations:
          summary: "Registered brokers are not scraped"
          description: "{{ $value }} registered brokers are down or missing from the scrape configuration. First step: compare `streambus cluster status` with the Prometheus targets page."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/BrokersMissing"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      # Without any broker there is no diagnosis. This one alert pages for all brokers, and the second operand keeps it
      # firing until the cluster has recovered, but at most 40 minutes after the last broker has returned.
      - alert: BrokersMissing
        expr: >-
          (count by (job, cluster, namespace) (up{job="streambus"}) > 1 unless on (job, cluster, namespace) up == 1)
          or (
            max by (job, cluster, namespace) (ALERTS{alertname="BrokersMissing", extent="all", alertstate="firing"})
            and on (job, cluster, namespace) job_scope:streambus_symptom:active{scope=~"outage|cluster"}
            and on (job, cluster, namespace) last_over_time(job_scope:streambus_symptom:active{scope="outage"}[40m])
          )
        for: 1m
        keep_firing_for: 5m
        labels:
          severity: critical
          component: broker
          extent: all
        annotations:
          summary: "All brokers were lost"
          description: "Prometheus lost contact with all brokers, and the cluster has not fully recovered. First step: check that the brokers are running and that Prometheus can reach them."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/BrokersMissing"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: BrokerFlapping
        expr: changes(streambus_start_timestamp_seconds[15m]) > 2
        for: 0m
        labels:
          severity: warning
          component: broker
        annotations:
          summary: "A broker restarts repeatedly"
          description: "Broker {{ $labels.instance }} restarted {{ $value }} times in 15 minutes. First step: check its last exit code and search its log for event=fatal."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/BrokerFlapping"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: BrokerNotReady
        expr: streambus_ready == 0
        for: 5m
        labels:
          severity: warning
          component: broker
        annotations:
          summary: "A broker is running but not ready"
          description: "Broker {{ $labels.instance }} has not been ready for 5 minutes. First step: read the reason at /health/ready on its admin port."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/BrokerNotReady"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: HealthCheckFailing
        expr: streambus_health_check_status == 0
        for: 2m
        labels:
          severity: critical
          component: broker
        annotations:
          summary: "A health check is failing"
          description: "The {{ $labels.check }} check of broker {{ $labels.instance }} has failed for 2 minutes. First step: read the cause at /health?verbose=1 on its admin port."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HealthCheckFailing"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      # Which brokers count a leaderless partition changes with the controller, so this takes the maximum. Without a
      # controller the count may be incomplete; the second operand keeps the alert active until a controller reports.
      - alert: OfflinePartitions
        expr: >-
          max without (instance, pod) (streambus_offline_partitions) > 0
          or (
            max without (instance, pod, alertname, alertstate, severity, component) (ALERTS{alertname="OfflinePartitions"})
            and on (job, cluster, namespace) up{job="streambus"}
            unless on (job, cluster, namespace) streambus_active_controller == 1
          )
        for: 1m
        labels:
          severity: critical
          component: storage
        annotations:
          summary: "Partitions are offline"
          description: "At least {{ $value }} partitions have no leader or an unusable log. First step: run `streambus cluster status` and restart the brokers that are down."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/OfflinePartitions"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

  # Request errors and latency. The group streambus-slo covers longer windows.
  - name: streambus-requests
    interval: 30s
    rules:
      - alert: ProduceLatencyCritical
        expr: histogram_quantile(0.99, rate(streambus_produce_latency_seconds_bucket[3m])) > 0.5
        for: 5m
        labels:
          severity: critical
          component: requests
        annotations:
          summary: "Produce p99 latency is above 500 ms"
          description: "Produce p99 latency on broker {{ $labels.instance }} is {{ $value | humanizeDuration }}. First step: check its fsync latency and stop other load on its disk."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ProduceLatencyCritical"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-performance?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      # More than 1 % of slow requests means that p99 exceeds slow.request.ms. The broker excludes long polls.
      - alert: RequestLatencyHigh
        expr: rate(streambus_slow_requests_total[3m]) / rate(streambus_request_duration_seconds_count[3m]) > 0.01
        for: 5m
        labels:
          severity: warning
          component: requests
        annotations:
          summary: "More than 1 % of requests are slow"
          description: "{{ $value | humanizePercentage }} of {{ $labels.api }} requests on broker {{ $labels.instance }} exceed slow.request.ms, excluding long polls. First step: search its log for slow_request to find the slow phase."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RequestLatencyHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-performance?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      # Both sides count per-partition results: one failed partition of ten in every response is 10 %.
      - alert: RequestErrorRateHigh
        expr: sum without (outcome) (rate(streambus_request_results_total{outcome="bad"}[5m])) / sum without (outcome) (rate(streambus_request_results_total[5m])) > 0.01
        for: 5m
        labels:
          severity: warning
          component: requests
        annotations:
          summary: "Server error rate is above 1 %"
          description: "{{ $value | humanizePercentage }} of the results in {{ $labels.api }} responses of broker {{ $labels.instance }} are server errors. First step: search its log for request_failed to find the error code."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RequestErrorRateHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-performance?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RequestErrorRateHigh
        expr: sum without (outcome) (rate(streambus_request_results_total{outcome="bad"}[5m])) / sum without (outcome) (rate(streambus_request_results_total[5m])) > 0.05
        for: 5m
        labels:
          severity: critical
          component: requests
        annotations:
          summary: "Server error rate is above 5 %"
          description: "{{ $value | humanizePercentage }} of the results in {{ $labels.api }} responses of broker {{ $labels.instance }} are server errors. First step: search its log for request_failed to find the error code."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RequestErrorRateHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-performance?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RequestHandlerFailed
        expr: increase(streambus_request_failures_total[5m]) > 0
        for: 0m
        labels:
          severity: warning
          component: requests
        annotations:
          summary: "A request handler failed"
          description: "A broker bug failed {{ $value | printf `%.0f` }} {{ $labels.api }} requests on {{ $labels.instance }} in 5 minutes and closed their connections. First step: save the handler_failed log line with its stack trace and report it."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RequestHandlerFailed"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-performance?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ConnectionsNearLimit
        expr: streambus_connections_active / streambus_connections_limit > 0.9
        for: 5m
        labels:
          severity: warning
          component: network
        annotations:
          summary: "A listener is near its connection limit"
          description: "Listener {{ $labels.listener }} of broker {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its connection limit. First step: find the client that holds the connections, or raise max.connections."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConnectionsNearLimit"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-performance?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ConnectionChurnHigh
        expr: rate(streambus_connections_created_total[5m]) > 50
        for: 10m
        labels:
          severity: warning
          component: network
        annotations:
          summary: "Connection churn is high"
          description: "Listener {{ $labels.listener }} of broker {{ $labels.instance }} accepts {{ $value | humanize }} new connections per second. First step: look for a client that is crash-looping or connects once per record."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConnectionChurnHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-performance?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ConnectionsRejected
        expr: rate(streambus_connections_rejected_total[5m]) > 1
        for: 5m
        labels:
          severity: warning
          component: network
        annotations:
          summary: "Connections are rejected"
          description: "Listener {{ $labels.listener }} of broker {{ $labels.instance }} rejects {{ $value | humanize }} connections per second ({{ $labels.reason }}). First step: search its log for connection_refused to find the client address."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConnectionsRejected"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-security?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ProducersOutOfOrder
        expr: rate(streambus_producer_out_of_order_total[5m]) > 1
        for: 10m
        labels:
          severity: warning
          component: requests
        annotations:
          summary: "Idempotent producers have sequence gaps"
          description: "Broker {{ $labels.instance }} rejects {{ $value | humanize }} batches per second with OUT_OF_ORDER_SEQUENCE_NUMBER. First step: find the topic on the Topics dashboard and check the logs of its producers."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ProducersOutOfOrder"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-transactions?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ProducersFenced
        expr: rate(streambus_producer_fenced_total[5m]) > 1
        for: 10m
        labels:
          severity: warning
          component: requests
        annotations:
          summary: "Fenced producers keep sending"
          description: "Broker {{ $labels.instance }} rejects {{ $value | humanize }} batches per second from producers with a stale epoch. First step: look for two application instances with the same transactional.id."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ProducersFenced"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-transactions?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

  - name: streambus-storage
    interval: 30s
    rules:
      - alert: StorageCritical
        expr: streambus_log_dir_free_bytes / streambus_log_dir_total_bytes < 0.1
        for: 5m
        labels:
          severity: critical
          component: storage
        annotations:
          summary: "Less than 10 % of disk space is free"
          description: "The filesystem of {{ $labels.log_dir }} on broker {{ $labels.instance }} has {{ $value | humanizePercentage }} free. First step: run `streambus cluster log-dirs`, then shorten the retention of the largest topic."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/StorageCritical"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      # Both forecasts need an hour of history, because the growth right after a start is not representative.
      - alert: DiskFullIn24h
        expr: predict_linear(streambus_log_dir_free_bytes[6h], 86400) < 0 and streambus_log_dir_free_bytes offset 1h
        for: 30m
        labels:
          severity: warning
          component: storage
        annotations:
          summary: "A disk will be full within 24 hours"
          description: "At the growth rate of the last 6 hours, {{ $labels.log_dir }} on broker {{ $labels.instance }} fills up within 24 hours. First step: find the growing topic on the Topics dashboard."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/DiskFullIn24h"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: DiskFullIn4h
        expr: predict_linear(streambus_log_dir_free_bytes[6h], 14400) < 0 and streambus_log_dir_free_bytes offset 1h
        for: 15m
        labels:
          severity: warning
          component: storage
        annotations:
          summary: "A disk will be full within 4 hours"
          description: "At the growth rate of the last 6 hours, {{ $labels.log_dir }} on broker {{ $labels.instance }} fills up within 4 hours. First step: run `streambus cluster log-dirs`, then shorten the retention of the largest topic."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/DiskFullIn4h"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: WritesRefused
        expr: streambus_log_dir_writes_refused == 1
        for: 1m
        labels:
          severity: critical
          component: storage
        annotations:
          summary: "A log directory rejects writes"
          description: "Broker {{ $labels.instance }} rejects writes to {{ $labels.log_dir }} ({{ $labels.reason }}). First step: for 'space' or 'full', free disk space; for 'stall', check the device with dmesg."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/WritesRefused"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: LogDirOffline
        expr: streambus_log_dir_offline == 1
        for: 1m
        labels:
          severity: critical
          component: storage
        annotations:
          summary: "A log directory is offline"
          description: "Broker {{ $labels.instance }} cannot use {{ $labels.log_dir }}, and the replicas in it are offline. First step: check its mount and permissions; the log_dir_offline log line has the cause."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/LogDirOffline"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: StorageErrors
        expr: increase(streambus_storage_errors_total[5m]) > 0 or (streambus_storage_errors_total unless streambus_storage_errors_total offset 5m) > 0
        for: 0m
        labels:
          severity: critical
          component: storage
        annotations:
          summary: "A disk operation failed"
          description: "{{ $labels.op }} failed with {{ $labels.code }} {{ $value | printf `%.0f` }} times in 5 minutes on broker {{ $labels.instance }}. First step: check dmesg and the free space on its host."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/StorageErrors"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: LogCorruption
        expr: increase(streambus_log_corruptions_total[5m]) > 0 or (streambus_log_corruptions_total unless streambus_log_corruptions_total offset 5m) > 0
        for: 0m
        labels:
          severity: critical
          component: storage
        annotations:
          summary: "Corrupt data was detected"
          description: "Broker {{ $labels.instance }} detected corruption ({{ $labels.reason }}) {{ $value | printf `%.0f` }} times in 5 minutes. First step: run `streambus cluster status` to see whether the replica is being repaired from another broker."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/LogCorruption"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: FlushSlow
        expr: histogram_quantile(0.99, rate(streambus_log_flush_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
          component: storage
        annotations:
          summary: "Fsync p99 latency is above 250 ms"
          description: "Fsync p99 latency on broker {{ $labels.instance }} is {{ $value | humanizeDuration }}, which delays writes with acks=all. First step: check for other load on its disk and for volume IOPS limits."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/FlushSlow"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: UnflushedDataOld
        expr: streambus_log_unflushed_oldest_seconds > 60
        for: 5m
        labels:
          severity: warning
          component: storage
        annotations:
          summary: "Records have awaited fsync for over a minute"
          description: "The oldest unflushed record on broker {{ $labels.instance }} is {{ $value | humanizeDuration }} old. First step: check whether flush.policy=os is set; if not, look for disk_stalled in its log."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/UnflushedDataOld"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: InodesLow
        expr: streambus_log_dir_free_inodes / streambus_log_dir_total_inodes < 0.05
        for: 10m
        labels:
          severity: warning
          component: storage
        annotations:
          summary: "Less than 5 % of inodes are free"
          description: "The filesystem of {{ $labels.log_dir }} on broker {{ $labels.instance }} has {{ $value | humanizePercentage }} of its inodes free. First step: look for topics with a small segment.bytes or segment.ms."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/InodesLow"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: FilesNearLimit
        expr: process_open_fds{job="streambus"} / process_max_fds{job="streambus"} > 0.85
        for: 10m
        labels:
          severity: warning
          component: runtime
        annotations:
          summary: "File descriptors are near their limit"
          description: "Broker {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptor limit. First step: compare its connection and open segment counts, then raise the nofile limit."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/FilesNearLimit"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: CompactionStalled
        expr: time() - streambus_compaction_last_success_timestamp_seconds > 21600 and streambus_compaction_backlog_bytes > 0
        for: 15m
        labels:
          severity: warning
          component: storage
        annotations:
          summary: "Log compaction makes no progress"
          description: "Broker {{ $labels.instance }} has a compaction backlog, and its last successful round was {{ $value | humanizeDuration }} ago. First step: search its log for compaction_failed."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/CompactionStalled"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: CompactionFailing
        expr: streambus_compaction_uncleanable_partitions > 0
        for: 15m
        labels:
          severity: warning
          component: storage
        annotations:
          summary: "Partitions are uncleanable"
          description: "Broker {{ $labels.instance }} keeps failing to compact {{ $value }} partitions. First step: search its log for compaction_failed."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/CompactionFailing"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RetentionClockBehind
        expr: streambus_retention_clock_behind_seconds > 0
        for: 10m
        labels:
          severity: warning
          component: storage
        annotations:
          summary: "The wall clock is ahead of the retention clock"
          description: "A clock jump or clock skew put broker {{ $labels.instance }} {{ $value | humanizeDuration }} ahead of its retention clock. First step: check NTP on its host, and correct a wrong clock within an hour."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RetentionClockBehind"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-storage?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

  - name: streambus-remote
    interval: 30s
    rules:
      # A broker without remote.storage.url has the backend "none". That is correct once the feature is off everywhere.
      - alert: RemoteStoreUnavailable
        expr: >-
          streambus_remote_store_usable{backend!="none"} == 0
          or (
            streambus_remote_store_usable{backend="none"} == 0
            and on (job, cluster, namespace) (streambus_remote_store_usable{backend!="none"} or streambus_remote_segments > 0)
          )
        for: 5m
        labels:
          severity: warning
          component: remote
        annotations:
          summary: "A broker cannot use the object store"
          description: "Broker {{ $labels.instance }} has been unable to use the object store (backend {{ $labels.backend }}) for 5 minutes, so its uploads, cuts and remote reads fail. First step: run `streambus cluster status` for the cause."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RemoteStoreUnavailable"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-remote?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RemoteUploadLagHigh
        expr: (max without (instance, pod) (streambus_remote_upload_lag_seconds) or max without (instance, pod) (last_over_time(streambus_remote_upload_lag_seconds[2m]))) > 900
        for: 10m
        labels:
          severity: warning
          component: remote
        annotations:
          summary: "Uploads are more than 15 minutes behind"
          description: "Data of topic '{{ $labels.topic }}' has waited {{ $value | humanizeDuration }} for its upload, and local retention cannot delete it. First step: look for the event remote_upload_failed in the log of the partition leaders."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RemoteUploadLagHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-remote?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      # The timestamp is 0 until the first cut, so a backup that has never worked fires too.
      - alert: BackupStale
        expr: >-
          time() - max without (instance, pod, backend) (streambus_backup_last_cut_timestamp_seconds)
          > 2 * max without (instance, pod, backend) (streambus_backup_interval_seconds) + 60
        for: 5m
        labels:
          severity: critical
          component: remote
        annotations:
          summary: "The continuous backup has no recent cut"
          description: "{{ if gt $value 1e9 }}The object store has no restorable cut{{ else }}The last restorable cut is {{ $value | humanizeDuration }} old{{ end }}. First step: look for the event backup_cut_failed in the log of the active controller."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/BackupStale"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-remote?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: RemoteObjectCorrupt
        expr: increase(streambus_remote_corruptions_total[15m]) > 0 or (streambus_remote_corruptions_total unless streambus_remote_corruptions_total offset 15m) > 0
        for: 0m
        labels:
          severity: critical
          component: remote
        annotations:
          summary: "An object in the store is corrupt or missing"
          description: "Broker {{ $labels.instance }} could not read an object ({{ $labels.reason }}), and does not serve its records. First step: find its key in the broker log, under the event remote_object_corrupt or remote_collect_failed."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RemoteObjectCorrupt"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-remote?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

  # The active controller has the series, so last_over_time bridges its failover.
  - name: streambus-mirrors
    interval: 30s
    rules:
      - alert: MirrorTopicFailed
        expr: max without (instance, pod) (last_over_time(streambus_mirror_topics{state="failed"}[2m])) > 0
        for: 0m
        labels:
          severity: critical
          component: mirrors
        annotations:
          summary: "A mirror has stopped copying a topic"
          description: "Mirror '{{ $labels.mirror }}' has stopped copying {{ $value }} of its topics, because they could differ from the source. First step: run `streambus mirror status {{ $labels.mirror }}` for the cause and the remedy."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MirrorTopicFailed"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-mirrors?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: MirrorLateWrite
        expr: max without (instance, pod) (last_over_time(streambus_mirror_problems{kind="late-write"}[2m])) > 0
        for: 0m
        labels:
          severity: critical
          component: mirrors
        annotations:
          summary: "The source has records that a promoted topic lacks"
          description: "The source of mirror '{{ $labels.mirror }}' has newer records in {{ $value }} of the promoted topics, and they are not copied. First step: run `streambus mirror status {{ $labels.mirror }}` for their offsets."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MirrorLateWrite"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-mirrors?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: MirrorRecordsMissed
        expr: max without (instance, pod) (last_over_time(streambus_mirror_problems{kind="records-missed"}[2m])) > 0
        for: 0m
        labels:
          severity: critical
          component: mirrors
        annotations:
          summary: "The source has deleted records before they were copied"
          description: "Mirror '{{ $labels.mirror }}' has skipped offsets that its source no longer has. First step: run `streambus mirror status {{ $labels.mirror }}` for the topics and offsets."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MirrorRecordsMissed"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-mirrors?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: MirrorProblem
        expr: max without (instance, pod) (last_over_time(streambus_mirror_problems{kind!~"topic-failed|late-write|records-missed"}[2m])) > 0
        for: 10m
        labels:
          severity: warning
          component: mirrors
        annotations:
          summary: "A mirror has a persistent problem"
          description: "Mirror '{{ $labels.mirror }}' has reported {{ $labels.kind }} for 10 minutes. First step: run `streambus mirror status {{ $labels.mirror }}` for the cause and the remedy."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MirrorProblem"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-mirrors?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: MirrorLagHigh
        expr: >-
          (max without (instance, pod) (last_over_time(streambus_mirror_lag_seconds[2m])) > 300
          or max without (instance, pod) (last_over_time(streambus_mirror_cut_age_seconds[2m])) > 300)
          unless min without (instance, pod) (streambus_mirror_remaining_seconds) > 0
          unless ignoring (state) max without (instance, pod) (last_over_time(streambus_mirror_topics{state="paused"}[2m]))
        for: 10m
        labels:
          severity: warning
          component: mirrors
        annotations:
          summary: "A mirror is behind and is not catching up"
          description: "Mirror '{{ $labels.mirror }}' is more than 5 minutes behind its source. First step: run `streambus mirror status {{ $labels.mirror }}`, and compare the rate with the throttle."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MirrorLagHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-mirrors?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: MirrorPaused
        expr: max without (instance, pod) (last_over_time(streambus_mirror_topics{state="paused"}[2m])) > 0
        for: 1h
        labels:
          severity: warning
          component: mirrors
        annotations:
          summary: "A mirror has been paused for an hour"
          description: "Mirror '{{ $labels.mirror }}' copies nothing, while its source's retention continues. First step: run `streambus mirror resume {{ $labels.mirror }}`."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MirrorPaused"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-mirrors?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

  - name: streambus-groups
    interval: 30s
    rules:
      - alert: ConsumerLagSecondsHigh
        expr: (max without (instance, pod) (streambus_consumer_group_lag_seconds) or max without (instance, pod) (last_over_time(streambus_consumer_group_lag_seconds[2m]))) > 300 unless on (job, cluster, namespace, group) job_group:streambus_group_healthy:bool == 1
        for: 10m
        labels:
          severity: warning
          component: groups
        annotations:
          summary: "Consumer lag is above 5 minutes"
          description: "The oldest unconsumed record of group '{{ $labels.group }}' is {{ $value | humanizeDuration }} old. First step: run `streambus group lag` for the group to find the partitions and their consumers."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConsumerLagSecondsHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: ConsumerLagSecondsHigh
        expr: (max without (instance, pod) (streambus_consumer_group_lag_seconds) or max without (instance, pod) (last_over_time(streambus_consumer_group_lag_seconds[2m]))) > 1800 unless on (job, cluster, namespace, group) job_group:streambus_group_healthy:bool == 1
        for: 10m
        labels:
          severity: critical
          component: groups
        annotations:
          summary: "Consumer lag is above 30 minutes"
          description: "The oldest unconsumed record of group '{{ $labels.group }}' is {{ $value | humanizeDuration }} old. First step: run `streambus group lag` for the group to find the partitions and their consumers."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConsumerLagSecondsHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      # Requires growth of 10 % per hour, because a merely fluctuating lag is rising half of the time.
      - alert: ConsumerLagGrowing
        expr: deriv(max without (instance, pod) (streambus_consumer_group_lag)[15m:1m]) * 3600 > 0.1 * ((max without (instance, pod) (streambus_consumer_group_lag) or max without (instance, pod) (last_over_time(streambus_consumer_group_lag[2m]))) > 1000) unless on (job, cluster, namespace, group) job_group:streambus_group_healthy:bool == 1
        for: 30m
        labels:
          severity: warning
          component: groups
        annotations:
          summary: "Consumer lag keeps growing"
          description: "The lag of group '{{ $labels.group }}' has grown for 30 minutes, now by {{ $value | humanize }} records per hour. First step: run `streambus group lag` for the group to find the partitions and their consumers."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConsumerLagGrowing"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: ConsumerLagUnknown
        expr: (max without (instance, pod) (streambus_consumer_group_lag_unknown_partitions) or max without (instance, pod) (last_over_time(streambus_consumer_group_lag_unknown_partitions[2m]))) > 0 unless on (job, cluster, namespace, group) job_group:streambus_group_healthy:bool == 1
        for: 3m
        labels:
          severity: warning
          component: groups
        annotations:
          summary: "Consumer lag is unknown"
          description: "The lag of group '{{ $labels.group }}' is unknown on {{ $value }} partitions, so its lag alerts cannot fire. First step: run `streambus cluster status` to find offline partitions and unreachable brokers."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConsumerLagUnknown"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      # A new coordinator needs a minute or more of commits before it can report a stall again.
      - alert: ConsumerGroupStalled
        expr: (max without (instance, pod) (streambus_consumer_group_status{status=~"STALL|STOP"}) or max without (instance, pod) (last_over_time(streambus_consumer_group_status{status=~"STALL|STOP"}[2m]))) == 1 unless on (job, cluster, namespace, group) job_group:streambus_group_healthy:bool == 1
        for: 5m
        keep_firing_for: 3m
        labels:
          severity: warning
          component: groups
        annotations:
          summary: "A consumer group makes no progress"
          description: "Group '{{ $labels.group }}' has lag and status {{ $labels.status }} (STALL: the committed offset does not advance; STOP: no commits). First step: run `streambus group lag` for the group to find the partitions and their consumers."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConsumerGroupStalled"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: ConsumerDataLossRisk
        expr: (min without (instance, pod) (streambus_consumer_group_retention_headroom_seconds) or min without (instance, pod) (last_over_time(streambus_consumer_group_retention_headroom_seconds[2m]))) < 3600 unless on (job, cluster, namespace, group) job_group:streambus_group_healthy:bool == 1
        for: 10m
        labels:
          severity: critical
          component: groups
        annotations:
          summary: "Retention is about to delete unconsumed records"
          description: "In {{ $value | humanizeDuration }}, retention may delete records of topic '{{ $labels.topic }}' that group '{{ $labels.group }}' has not consumed. First step: raise retention.ms of the topic if the disk has space."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConsumerDataLossRisk"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}&var-topic={{ $labels.topic | urlquery }}"

      - alert: ConsumerRecordsLost
        expr: (max without (instance, pod) (streambus_consumer_group_lost_records) or max without (instance, pod) (last_over_time(streambus_consumer_group_lost_records[2m]))) > 0 unless on (job, cluster, namespace, group) job_group:streambus_group_healthy:bool == 1
        for: 1m
        labels:
          severity: warning
          component: groups
        annotations:
          summary: "Records were deleted before they were consumed"
          description: "{{ $value | humanize }} records of topic '{{ $labels.topic }}' were deleted before group '{{ $labels.group }}' consumed them. First step: raise retention.ms of the topic to protect the remaining records."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConsumerRecordsLost"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}&var-topic={{ $labels.topic | urlquery }}"

      - alert: ConsumerGroupEmptyWithLag
        expr: (max without (instance, pod) (streambus_consumer_group_lag) or max without (instance, pod) (last_over_time(streambus_consumer_group_lag[2m]))) > 0 and (max without (instance, pod) (streambus_consumer_group_members) or max without (instance, pod) (last_over_time(streambus_consumer_group_members[2m]))) == 0 unless on (job, cluster, namespace, group) last_over_time(streambus_consumer_group_active[2m]) == 1 unless on (job, cluster, namespace, group) job_group:streambus_group_healthy:bool == 1
        for: 15m
        labels:
          severity: warning
          component: groups
        annotations:
          summary: "A consumer group has lag and no members"
          description: "Group '{{ $labels.group }}' has no members and is {{ $value | humanize }} records behind. First step: start its consumers, or delete the group if it is unused."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ConsumerGroupEmptyWithLag"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: RebalanceStorm
        # The rebalances must continue for three minutes after the sixth: the offset plus `for`, minus the second window.
        expr: >-
          sum without (instance, pod, reason) (increase(streambus_consumer_group_rebalances_total[10m] offset 1m)) > 5
          and sum without (instance, pod, reason) (increase(streambus_consumer_group_rebalances_total[3m])) > 0
        for: 5m
        labels:
          severity: warning
          component: groups
        annotations:
          summary: "A consumer group rebalances repeatedly"
          description: "Group '{{ $labels.group }}' started {{ $value | printf `%.0f` }} rebalances in 10 minutes. First step: search the coordinator's log for rebalance_started to find the reason."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RebalanceStorm"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-consumers?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

  - name: streambus-queues
    interval: 30s
    rules:
      - alert: QueueJobsOld
        expr: (max without (instance, pod) (streambus_queue_oldest_job_age_seconds) or max without (instance, pod) (last_over_time(streambus_queue_oldest_job_age_seconds[2m]))) > 900 unless (max without (instance, pod) (streambus_queue_paused) or max without (instance, pod) (last_over_time(streambus_queue_paused[2m]))) == 1
        for: 10m
        labels:
          severity: warning
          component: queues
        annotations:
          summary: "The oldest job of a queue is more than 15 minutes old"
          description: "The oldest due job of share group '{{ $labels.group }}' is {{ $value | humanizeDuration }} old. First step: run `streambus queues describe` for the group to see its workers and the states of its jobs."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/QueueJobsOld"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-queues?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: QueueWithoutWorkers
        expr: (max without (instance, pod) (streambus_queue_runnable_jobs) or max without (instance, pod) (last_over_time(streambus_queue_runnable_jobs[2m]))) > 0 and (max without (instance, pod) (streambus_queue_workers) or max without (instance, pod) (last_over_time(streambus_queue_workers[2m]))) == 0 unless (max without (instance, pod) (streambus_queue_paused) or max without (instance, pod) (last_over_time(streambus_queue_paused[2m]))) == 1
        for: 10m
        labels:
          severity: warning
          component: queues
        annotations:
          summary: "A queue has runnable jobs and no workers"
          description: "Share group '{{ $labels.group }}' has {{ $value | humanize }} runnable jobs and no workers. First step: check that its workers are running and can connect."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/QueueWithoutWorkers"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-queues?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: QueueBacklogUnknown
        expr: (max without (instance, pod) (streambus_queue_unknown_partitions) or max without (instance, pod) (last_over_time(streambus_queue_unknown_partitions[2m]))) > 0
        for: 3m
        labels:
          severity: warning
          component: queues
        annotations:
          summary: "The backlog of a queue is unknown"
          description: "The backlog of share group '{{ $labels.group }}' is unknown on {{ $value }} partitions, so its age alert cannot fire and its autoscaler has no input. First step: run `streambus cluster status` to find offline partitions and unreachable brokers."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/QueueBacklogUnknown"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-queues?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: QueueDeadLettersRising
        expr: sum without (instance, pod) (increase(streambus_queue_finished_jobs_total{outcome="dead_lettered"}[15m]) > 0 or (streambus_queue_finished_jobs_total{outcome="dead_lettered"} unless streambus_queue_finished_jobs_total{outcome="dead_lettered"} offset 15m)) > 0
        for: 0m
        labels:
          severity: warning
          component: queues
        annotations:
          summary: "Jobs are being dead-lettered"
          description: "Share group '{{ $labels.group }}' has recently dead-lettered jobs of topic '{{ $labels.topic }}'. First step: read the newest records of its dead-letter topic."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/QueueDeadLettersRising"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-queues?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: QueueJobsDiscarded
        expr: sum without (instance, pod) (increase(streambus_queue_finished_jobs_total{outcome="discarded"}[15m]) > 0 or (streambus_queue_finished_jobs_total{outcome="discarded"} unless streambus_queue_finished_jobs_total{outcome="discarded"} offset 15m)) > 0
        for: 0m
        labels:
          severity: warning
          component: queues
        annotations:
          summary: "Failed jobs are being discarded"
          description: "Share group '{{ $labels.group }}' has recently discarded failed jobs of topic '{{ $labels.topic }}', because it has no dead-letter topic. First step: set errors.deadletterqueue.topic.name on the group."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/QueueJobsDiscarded"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-queues?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: QueueDeadLetterWritesFailing
        expr: sum without (instance, pod) (rate(streambus_queue_dead_letter_failures_total[5m])) > 0
        for: 10m
        labels:
          severity: warning
          component: queues
        annotations:
          summary: "Writes to a dead-letter topic keep failing"
          description: "Share group '{{ $labels.group }}' cannot write the dead letters of topic '{{ $labels.topic }}', so these jobs stay in the queue. First step: check that the dead-letter topic exists and has a leader."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/QueueDeadLetterWritesFailing"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-queues?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      # Fires before the five minutes after which a schedule skips occurrences.
      - alert: QueueScheduleLate
        expr: max without (instance, pod) (streambus_schedule_lag_seconds) > 60
        for: 2m
        labels:
          severity: warning
          component: queues
        annotations:
          summary: "A schedule is late in adding its job"
          description: "A schedule has been due for {{ $value | humanizeDuration }} without adding its job. First step: find the event schedule_failed in the brokers' logs."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/QueueScheduleLate"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-queues?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      # A short retention alone is no risk while the workers keep up and no job is delayed.
      - alert: QueueRetentionRisk
        expr: (min without (instance, pod) (streambus_queue_retention_headroom_seconds) or min without (instance, pod) (last_over_time(streambus_queue_retention_headroom_seconds[2m]))) < 3600 unless on (job, cluster, namespace, group) (streambus_queue_oldest_job_age_seconds < 30 and on (job, cluster, namespace, group) streambus_queue_jobs{state="delayed"} == 0)
        for: 5m
        labels:
          severity: critical
          component: queues
        annotations:
          summary: "Retention is about to delete unfinished jobs"
          description: "In {{ $value | humanizeDuration }}, retention may delete jobs of topic '{{ $labels.topic }}' that share group '{{ $labels.group }}' has not finished. First step: set streambus.retention.keep.unfinished.jobs=true on the topic if the disk has space."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/QueueRetentionRisk"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-queues?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

      - alert: QueueJobsDeleted
        expr: sum without (instance, pod) (increase(streambus_queue_finished_jobs_total{outcome="deleted"}[15m]) > 0 or (streambus_queue_finished_jobs_total{outcome="deleted"} unless streambus_queue_finished_jobs_total{outcome="deleted"} offset 15m)) > 0
        for: 0m
        labels:
          severity: critical
          component: queues
        annotations:
          summary: "Unfinished jobs were deleted"
          description: "Jobs of topic '{{ $labels.topic }}' were deleted before share group '{{ $labels.group }}' finished them. First step: set streambus.retention.keep.unfinished.jobs=true on the topic to protect the remaining jobs."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/QueueJobsDeleted"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-queues?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-group={{ $labels.group | urlquery }}"

  - name: streambus-transactions
    interval: 30s
    rules:
      - alert: TransactionAbortRateHigh
        expr: rate(streambus_transactions_aborted_total[5m]) / (rate(streambus_transactions_aborted_total[5m]) + rate(streambus_transactions_committed_total[5m])) > 0.1
        for: 10m
        labels:
          severity: info
          component: transactions
        annotations:
          summary: "More than 10 % of transactions abort"
          description: "{{ $value | humanizePercentage }} of the transactions coordinated by broker {{ $labels.instance }} abort. First step: check the abort reasons on the dashboard."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/TransactionAbortRateHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-transactions?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: LongRunningTransaction
        expr: streambus_transaction_oldest_open_seconds > sum without (key) (streambus_config_value{key="transaction.max.timeout.ms"}) / 1000
        for: 5m
        labels:
          severity: warning
          component: transactions
        annotations:
          summary: "A transaction has outlived its timeout"
          description: "A transaction on broker {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}, beyond transaction.max.timeout.ms, and blocks read_committed consumers. First step: run `streambus txn list --open`."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/LongRunningTransaction"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-transactions?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: HangingTransaction
        expr: streambus_transactions_hanging > 0
        for: 15m
        labels:
          severity: warning
          component: transactions
        annotations:
          summary: "Transactions are hanging"
          description: "{{ $value }} transactions are open in partitions of broker {{ $labels.instance }} but unknown to their coordinator. First step: run `streambus txn find-hanging`."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HangingTransaction"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-transactions?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

  # These alerts need more than one broker.
  - name: streambus-replication
    interval: 30s
    rules:
      - alert: PartitionsUnderMinIsr
        expr: streambus_under_min_isr_partitions > 0
        for: 2m
        labels:
          severity: critical
          component: replication
        annotations:
          summary: "Partitions are under min ISR"
          description: "{{ $value }} partitions led by broker {{ $labels.instance }} are below min.insync.replicas and reject writes with acks=all. First step: run `streambus cluster status` and restart the brokers that are down."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/PartitionsUnderMinIsr"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: UnderReplicatedPartitions
        expr: streambus_under_replicated_partitions > 0 unless on (job, cluster, namespace) max by (job, cluster, namespace) (streambus_reassigning_partitions) > 0
        for: 5m
        labels:
          severity: warning
          component: replication
        annotations:
          summary: "Partitions are under-replicated"
          description: "{{ $value }} partitions led by broker {{ $labels.instance }} have replicas outside the ISR. First step: run `streambus cluster status` to find the follower that is down or behind."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/UnderReplicatedPartitions"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: UnderReplicatedPartitions
        expr: streambus_under_replicated_partitions > 0 unless on (job, cluster, namespace) max by (job, cluster, namespace) (streambus_reassigning_partitions) > 0
        for: 30m
        labels:
          severity: critical
          component: replication
        annotations:
          summary: "Partitions have been under-replicated for 30 minutes"
          description: "{{ $value }} partitions led by broker {{ $labels.instance }} have replicas outside the ISR. First step: run `streambus cluster status` to find the follower that is down or behind."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/UnderReplicatedPartitions"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: IsrFlapping
        # One restart shrinks the ISR of every partition once, so the threshold scales with the partition count.
        expr: increase(streambus_isr_shrinks_total[15m]) > 10 and increase(streambus_isr_shrinks_total[15m]) > 3 * streambus_leader_partitions
        for: 5m
        labels:
          severity: warning
          component: replication
        annotations:
          summary: "The ISR shrinks repeatedly"
          description: "Partitions led by broker {{ $labels.instance }} had {{ $value | printf `%.0f` }} ISR shrinks in 15 minutes. First step: find the lagging follower on the dashboard and check its disk and event loop."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/IsrFlapping"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: UncleanLeaderElection
        expr: increase(streambus_leader_elections_total{type="unclean"}[15m]) > 0 or (streambus_leader_elections_total{type="unclean"} unless streambus_leader_elections_total{type="unclean"} offset 15m) > 0
        for: 0m
        labels:
          severity: critical
          component: replication
        annotations:
          summary: "An unclean leader election occurred"
          description: "Controller {{ $labels.instance }} elected an out-of-sync replica {{ $value | printf `%.0f` }} times in 15 minutes, so acknowledged records may be lost. First step: copy the old leader's log directory before that broker restarts."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/UncleanLeaderElection"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ReplicaLagHigh
        expr: streambus_replica_max_lag_seconds > 30
        for: 10m
        labels:
          severity: warning
          component: replication
        annotations:
          summary: "A follower is more than 30 seconds behind"
          description: "Follower {{ $labels.peer }} is {{ $value | humanizeDuration }} behind leader {{ $labels.instance }}. First step: check the follower's disk, CPU and network."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ReplicaLagHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ReplicaLagHigh
        expr: streambus_replica_max_lag_seconds > 120
        for: 10m
        labels:
          severity: critical
          component: replication
        annotations:
          summary: "A follower is more than 2 minutes behind"
          description: "Follower {{ $labels.peer }} is {{ $value | humanizeDuration }} behind leader {{ $labels.instance }}. First step: check the follower's disk, CPU and network."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ReplicaLagHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ReplicaFetchFailing
        expr: sum without (error) (rate(streambus_replica_fetch_failures_total[5m])) > 0.1
        for: 5m
        labels:
          severity: warning
          component: replication
        annotations:
          summary: "Replica fetches are failing"
          description: "{{ $value | humanize }} fetches per second from follower {{ $labels.instance }} to leader {{ $labels.peer }} fail. First step: check that the follower can reach the leader's inter-broker port."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ReplicaFetchFailing"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: BalancingStuck
        expr: |
          max by (job, cluster, namespace) (streambus_balance_state{state=~"moving|waiting"}) == 1
          unless sum by (job, cluster, namespace) (changes(streambus_balance_remaining_reassignments[5m])) > 0
          unless sum by (job, cluster, namespace) (rate(streambus_reassignment_bytes_in_total[5m])) > 0
        for: 30m
        labels:
          severity: warning
          component: replication
        annotations:
          summary: "Balancing makes no progress"
          description: "Replicas still have to move to new brokers or off leaving ones, but none has moved for 30 minutes. First step: run `streambus cluster balance` to see why."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/BalancingStuck"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: PreferredLeaderImbalance
        expr: streambus_preferred_leader_imbalance_ratio > 0.1
        for: 30m
        labels:
          severity: info
          component: replication
        annotations:
          summary: "Preferred leaders are not leading"
          description: "Broker {{ $labels.instance }} does not lead {{ $value | humanizePercentage }} of the partitions for which it is the preferred leader. First step: run `streambus cluster elect`."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/PreferredLeaderImbalance"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

  # The controller and the metadata log. A single broker is a quorum of one, so the disk alerts apply to it too.
  - name: streambus-metadata
    interval: 30s
    rules:
      - alert: NoActiveController
        expr: sum by (job, cluster, namespace) (streambus_active_controller) == 0
        for: 1m
        labels:
          severity: critical
          component: controller
        annotations:
          summary: "The cluster has no active controller"
          description: "No scraped broker is the active controller, so metadata changes and leader elections are blocked. First step: start enough voters to restore a majority."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/NoActiveController"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: MultipleControllers
        expr: sum by (job, cluster, namespace) (streambus_active_controller) > 1
        for: 1m
        labels:
          severity: critical
          component: controller
        annotations:
          summary: "Several brokers report being the controller"
          description: "{{ $value }} brokers report being the active controller. First step: check whether several clusters share one cluster label."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MultipleControllers"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: BrokerFenced
        expr: max by (job, cluster, namespace) (streambus_brokers{state="fenced"}) > 0
        for: 2m
        labels:
          severity: warning
          component: controller
        annotations:
          summary: "A broker is fenced"
          description: "The controller has fenced {{ $value }} brokers, which lead no partitions. First step: run `streambus cluster status` to identify them."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/BrokerFenced"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      # Uses the leader's view, or every voter's view if there is no leader. It never fires for a quorum of one.
      - alert: RaftQuorumAtRisk
        expr: (streambus_raft_voters_reachable < streambus_raft_voters and streambus_raft_voters_reachable <= floor(streambus_raft_voters / 2) + 1) and on (job, cluster, namespace, instance, group) streambus_raft_state{state="leader"} == 1 or (streambus_raft_voters_reachable < streambus_raft_voters and streambus_raft_voters_reachable <= floor(streambus_raft_voters / 2) + 1) unless on (job, cluster, namespace, group) streambus_raft_state{state="leader"} == 1
        for: 2m
        labels:
          severity: critical
          component: controller
        annotations:
          summary: "The metadata quorum is lost or one failure from it"
          description: "Broker {{ $labels.instance }} reaches only {{ $value }} voters of quorum '{{ $labels.group }}', including itself. First step: pause restarts and upgrades, and bring back the missing voter."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RaftQuorumAtRisk"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RaftLeaderChurn
        expr: increase(streambus_raft_leader_changes_total[15m]) >= 4
        for: 5m
        labels:
          severity: warning
          component: controller
        annotations:
          summary: "The controller changes repeatedly"
          description: "Broker {{ $labels.instance }} saw {{ $value | printf `%.0f` }} leader changes in quorum '{{ $labels.group }}' in 15 minutes. First step: check fsync latency and event loop delay on the voters."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RaftLeaderChurn"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RaftFsyncSlow
        expr: histogram_quantile(0.99, rate(streambus_raft_fsync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
          component: metadata
        annotations:
          summary: "Metadata fsync p99 latency is above 250 ms"
          description: "Fsync p99 latency of the {{ $labels.group }} log on broker {{ $labels.instance }} is {{ $value | humanizeDuration }}. First step: check for other load on the disk that holds __cluster_metadata."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RaftFsyncSlow"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RaftFsyncSlow
        expr: histogram_quantile(0.99, rate(streambus_raft_fsync_seconds_bucket[5m])) > 1
        for: 10m
        labels:
          severity: critical
          component: metadata
        annotations:
          summary: "Metadata fsync p99 latency is above 1 s"
          description: "Fsync p99 latency of the {{ $labels.group }} log on broker {{ $labels.instance }} is {{ $value | humanizeDuration }}. First step: check for other load on the disk that holds __cluster_metadata."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RaftFsyncSlow"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RaftCommitSlow
        expr: histogram_quantile(0.99, rate(streambus_raft_commit_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
          component: metadata
        annotations:
          summary: "Metadata commit p99 latency is above 250 ms"
          description: "Commit p99 latency of quorum '{{ $labels.group }}' on broker {{ $labels.instance }} is {{ $value | humanizeDuration }}. First step: compare fsync latency and voter round-trip time on the dashboard."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RaftCommitSlow"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RaftApplyBacklog
        expr: streambus_raft_unapplied_entries > 1000
        for: 5m
        labels:
          severity: warning
          component: metadata
        annotations:
          summary: "Committed metadata is not being applied"
          description: "Broker {{ $labels.instance }} has {{ $value | humanize }} committed but unapplied entries of quorum '{{ $labels.group }}'. First step: check its event loop delay."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RaftApplyBacklog"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: RaftProposalsFailing
        expr: sum without (result) (rate(streambus_raft_proposals_total{result!="committed"}[5m])) > 0
        for: 15m
        labels:
          severity: warning
          component: metadata
        annotations:
          summary: "Metadata proposals are failing"
          description: "{{ $value | humanize }} proposals per second from broker {{ $labels.instance }} to quorum '{{ $labels.group }}' do not commit. First step: run `streambus cluster status` to check the quorum and the disks."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/RaftProposalsFailing"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: MetadataErrors
        expr: increase(streambus_metadata_errors_total[5m]) > 0
        for: 0m
        labels:
          severity: critical
          component: metadata
        annotations:
          summary: "The controller failed to write metadata"
          description: "{{ $value | printf `%.0f` }} commands of controller {{ $labels.instance }} failed in 5 minutes because their records were not written. First step: check its free disk space and search its log for disk_full."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MetadataErrors"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: MetadataLagHigh
        expr: streambus_metadata_lag_records > 0
        for: 5m
        labels:
          severity: warning
          component: metadata
        annotations:
          summary: "A broker lags behind the metadata log"
          description: "Broker {{ $labels.instance }} has been behind for 5 minutes, now by {{ $value | humanize }} metadata records. First step: check its event loop delay and its connection to the controller."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MetadataLagHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      # The cluster health check is 0.5 for three reasons: no known controller, a fenced broker, or this one.
      - alert: MetadataVersionUnsafe
        expr: >-
          max by (job, cluster, namespace) (streambus_health_check_status{check="cluster"}) == 0.5
          and min by (job, cluster, namespace) (streambus_raft_leader_id) >= 0
          and max by (job, cluster, namespace) (streambus_brokers{state="fenced"}) == 0
        for: 1h
        labels:
          severity: warning
          component: metadata
        annotations:
          summary: "An unfinished upgrade can lose records"
          description: "All brokers are upgraded, but metadata.version has stayed below 26 for an hour, so an election after a crash can lose acknowledged records. First step: run streambus cluster status, which prints the command that finalizes the upgrade."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MetadataVersionUnsafe"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-cluster?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

  # These alerts need the feature in question: SASL, ACLs, TLS, the audit log or the schema registry.
  - name: streambus-security
    interval: 30s
    rules:
      - alert: AuthFailureBurst
        expr: increase(streambus_authentication_failures_total[10m]) >= 10
        for: 1m
        labels:
          severity: warning
          component: security
        annotations:
          summary: "A burst of authentication failures"
          description: "{{ $value | printf `%.0f` }} authentications failed on broker {{ $labels.instance }} in 10 minutes. First step: search its log for authentication_failed to find the user and address."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/AuthFailureBurst"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-security?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: AuthorizationDenialsHigh
        expr: rate(streambus_authorization_denials_total[5m]) > 5
        for: 5m
        labels:
          severity: warning
          component: security
        annotations:
          summary: "ACLs deny many requests"
          description: "Broker {{ $labels.instance }} denies {{ $value | humanize }} authorizations per second. First step: search its log for access_denied to find the principal and resource."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/AuthorizationDenialsHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-security?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      # Inactive until the policy in streambus-recording.yml forbids plaintext connections.
      - alert: InsecureConnections
        expr: streambus_insecure_connections > 0 and on () policy:streambus_insecure_connections:allowed == 0
        for: 15m
        labels:
          severity: info
          component: security
        annotations:
          summary: "Clients connect without TLS"
          description: "Listener {{ $labels.listener }} of broker {{ $labels.instance }} has {{ $value | humanize }} insecure connections ({{ $labels.reason }}), which your policy forbids. First step: move these clients to a TLS listener."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/InsecureConnections"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-security?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: TlsCertificateExpiring
        expr: streambus_tls_certificate_expiry_timestamp_seconds > 0 and streambus_tls_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 1h
        labels:
          severity: warning
          component: security
        annotations:
          summary: "A TLS certificate expires within 30 days"
          description: "The {{ $labels.role }} certificate of listener {{ $labels.listener }} on broker {{ $labels.instance }} expires within 30 days. First step: replace the certificate file; the broker reloads it without a restart."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/TlsCertificateExpiring"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-security?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: AuditEventsDropped
        expr: increase(streambus_audit_dropped_total[5m]) > 0 or (streambus_audit_dropped_total unless streambus_audit_dropped_total offset 5m) > 0
        for: 0m
        labels:
          severity: critical
          component: security
        annotations:
          summary: "Audit events were dropped"
          description: "Broker {{ $labels.instance }} dropped {{ $value | printf `%.0f` }} audit events for sink '{{ $labels.sink }}' in 5 minutes. First step: check the disk of audit.log.path and search the broker's log for audit_failed."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/AuditEventsDropped"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-security?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: SchemaRegistryErrors
        expr: sum without (route, status) (rate(streambus_schema_requests_total{status=~"5.."}[5m])) / sum without (route, status) (rate(streambus_schema_requests_total[5m])) > 0.01
        for: 5m
        labels:
          severity: warning
          component: schema-registry
        annotations:
          summary: "The schema registry returns server errors"
          description: "{{ $value | humanizePercentage }} of schema registry requests on broker {{ $labels.instance }} return 5xx. First step: run `streambus cluster status` and check that the _schemas topic is online."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/SchemaRegistryErrors"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-topics?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: SchemaValidationErrorsHigh
        expr: rate(streambus_schema_validation_errors_total[5m]) / rate(streambus_schema_validations_total[5m]) > 0.05
        for: 10m
        labels:
          severity: warning
          component: schema-registry
        annotations:
          summary: "More than 5 % of schema checks fail"
          description: "{{ $value | humanizePercentage }} of schema compatibility and id checks on broker {{ $labels.instance }} fail. First step: find the producer whose schema changed."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/SchemaValidationErrorsHigh"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-topics?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

  # Other Node.js programs export the same metric names, so these rules filter by job.
  - name: streambus-runtime
    interval: 30s
    rules:
      - alert: HighMemoryUsage
        expr: process_resident_memory_bytes{job="streambus"} / streambus_memory_limit_bytes > 0.9
        for: 5m
        labels:
          severity: warning
          component: runtime
        annotations:
          summary: "Memory usage is above 90 % of the limit"
          description: "Broker {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit. First step: compare heap and buffer usage on the dashboard."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HighMemoryUsage"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: HeapNearLimit
        expr: nodejs_heap_size_used_bytes{job="streambus"} / nodejs_heap_limit_bytes{job="streambus"} > 0.9
        for: 5m
        labels:
          severity: critical
          component: runtime
        annotations:
          summary: "The V8 heap is above 90 % of its limit"
          description: "Broker {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its heap limit and will crash at 100 %. First step: raise --max-old-space-size in NODE_OPTIONS and restart it."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HeapNearLimit"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: HighCPUUsage
        expr: rate(process_cpu_seconds_total{job="streambus"}[5m]) / streambus_cpu_limit_cores > 0.8
        for: 5m
        labels:
          severity: warning
          component: runtime
        annotations:
          summary: "CPU usage is above 80 % of the limit"
          description: "Broker {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its CPU limit. First step: find the busiest APIs on the Performance dashboard."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/HighCPUUsage"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-capacity?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: CpuThrottled
        expr: rate(streambus_cpu_throttled_seconds_total[5m]) > 0.25
        for: 10m
        labels:
          severity: warning
          component: runtime
        annotations:
          summary: "A broker is CPU-throttled"
          description: "Its cgroup CPU quota throttles broker {{ $labels.instance }} {{ $value | humanizePercentage }} of the time. First step: raise or remove the container's CPU limit."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/CpuThrottled"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: EventLoopBlocked
        expr: histogram_quantile(0.99, rate(nodejs_eventloop_delay_seconds_bucket{job="streambus"}[3m])) > 0.1
        for: 5m
        labels:
          severity: warning
          component: runtime
        annotations:
          summary: "Event loop p99 delay is above 100 ms"
          description: "Event loop p99 delay on broker {{ $labels.instance }} is {{ $value | humanizeDuration }}, which delays every request. First step: check GC pauses, CPU throttling and disk latency."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/EventLoopBlocked"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: EventLoopBlocked
        expr: histogram_quantile(0.99, rate(nodejs_eventloop_delay_seconds_bucket{job="streambus"}[3m])) > 0.5
        for: 5m
        labels:
          severity: critical
          component: runtime
        annotations:
          summary: "Event loop p99 delay is above 500 ms"
          description: "Event loop p99 delay on broker {{ $labels.instance }} is {{ $value | humanizeDuration }}, which delays every request. First step: check GC pauses, CPU throttling and disk latency."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/EventLoopBlocked"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: EventLoopSaturated
        expr: sum without (state) (rate(nodejs_eventloop_time_seconds_total{job="streambus",state="active"}[5m])) / sum without (state) (rate(nodejs_eventloop_time_seconds_total{job="streambus"}[5m])) > 0.9
        for: 10m
        labels:
          severity: warning
          component: runtime
        annotations:
          summary: "Event loop utilization is above 90 %"
          description: "The event loop of broker {{ $labels.instance }} is busy {{ $value | humanizePercentage }} of the time. First step: check the batch sizes on the Performance dashboard; small batches cost the most."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/EventLoopSaturated"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: GcPressure
        expr: sum without (kind) (rate(nodejs_gc_duration_seconds_sum{job="streambus"}[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
          component: runtime
        annotations:
          summary: "GC takes more than 10 % of the time"
          description: "Broker {{ $labels.instance }} spends {{ $value | humanizePercentage }} of its time in garbage collection. First step: check how close its heap is to the limit."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/GcPressure"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ErrorLogBurst
        expr: sum without (level) (rate(streambus_log_messages_total{level=~"error|fatal"}[5m])) > 1
        for: 10m
        labels:
          severity: warning
          component: broker
        annotations:
          summary: "A broker logs many errors"
          description: "Broker {{ $labels.instance }} logs {{ $value | humanize }} error or fatal lines per second. First step: group its error lines by their event field."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ErrorLogBurst"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

  # Multiwindow burn-rate alerts on the SLOs in streambus-recording.yml. Burn rate 1 exhausts the budget in 30 days. The
  # long window shows significance, the short one that the burn continues. Traffic below one event per second is
  # ignored.
  - name: streambus-slo
    interval: 30s
    rules:
      - alert: ErrorBudgetBurnFast
        expr: job_sli:slo_burn:ratio_rate1h > 14.4 and job_sli:slo_burn:ratio_rate5m > 14.4 unless job_sli:streambus_sli_events:rate1h < 1
        for: 2m
        labels:
          severity: critical
          component: slo
          window: 1h
        annotations:
          summary: "The error budget lasts under 50 hours at this burn rate"
          description: "SLI {{ $labels.sli }} burns its 30-day error budget at {{ $value | humanize }} times the sustainable rate. First step: roll back the latest deployment or configuration change."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ErrorBudgetBurnFast"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-slo?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: ErrorBudgetBurnFast
        expr: job_sli:slo_burn:ratio_rate6h > 6 and job_sli:slo_burn:ratio_rate30m > 6 unless job_sli:streambus_sli_events:rate6h < 1
        for: 15m
        labels:
          severity: critical
          component: slo
          window: 6h
        annotations:
          summary: "The error budget lasts under 5 days at this burn rate"
          description: "SLI {{ $labels.sli }} burns its 30-day error budget at {{ $value | humanize }} times the sustainable rate. First step: roll back the latest deployment or configuration change."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ErrorBudgetBurnFast"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-slo?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: ErrorBudgetBurnSlow
        expr: job_sli:slo_burn:ratio_rate1d > 3 and job_sli:slo_burn:ratio_rate2h > 3 unless job_sli:streambus_sli_events:rate1d < 1
        for: 1h
        labels:
          severity: warning
          component: slo
          window: 1d
        annotations:
          summary: "The error budget lasts under 10 days at this burn rate"
          description: "SLI {{ $labels.sli }} burns its 30-day error budget at {{ $value | humanize }} times the sustainable rate. First step: find on the dashboard when the burn began."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ErrorBudgetBurnSlow"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-slo?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

      - alert: ErrorBudgetBurnSlow
        expr: job_sli:slo_burn:ratio_rate3d > 1 and job_sli:slo_burn:ratio_rate6h > 1 unless job_sli:streambus_sli_events:rate3d < 1
        for: 3h
        labels:
          severity: warning
          component: slo
          window: 3d
        annotations:
          summary: "The error budget will not last 30 days at this burn rate"
          description: "SLI {{ $labels.sli }} burns its 30-day error budget at {{ $value | humanize }} times the sustainable rate. First step: find on the dashboard when the burn began."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ErrorBudgetBurnSlow"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-slo?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}"

  # The monitoring stack.
  - name: streambus-monitoring
    interval: 30s
    rules:
      # Always fires. Route it to a dead man's switch.
      - alert: Watchdog
        expr: vector(1)
        for: 0m
        labels:
          severity: info
          component: monitoring
        annotations:
          summary: "The alerting pipeline works"
          description: "This alert always fires. First step: if it stops arriving, check Prometheus and Alertmanager."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/Watchdog"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-monitoring"

      - alert: MonitoringTargetDown
        expr: up{job!="streambus"} == 0
        for: 1m
        labels:
          severity: warning
          component: monitoring
        annotations:
          summary: "A monitoring component is down"
          description: "Prometheus cannot scrape {{ $labels.job }} at {{ $labels.instance }}. First step: restart it, or remove it from the scrape configuration."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MonitoringTargetDown"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-monitoring?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: ScrapeSlow
        expr: scrape_duration_seconds{job="streambus"} > 5
        for: 10m
        labels:
          severity: warning
          component: monitoring
        annotations:
          summary: "Scrapes take more than 5 seconds"
          description: "A scrape of broker {{ $labels.instance }} takes {{ $value | humanizeDuration }}; the default timeout is 10 s. First step: check its series count and event loop delay."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/ScrapeSlow"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: MetricsSeriesDropped
        expr: increase(streambus_metrics_series_dropped_total[10m]) > 0
        for: 10m
        labels:
          severity: info
          component: monitoring
        annotations:
          summary: "A metric has reached its series limit"
          description: "Broker {{ $labels.instance }} aggregates new label values of {{ $labels.family }} under __other__. First step: look for generated topic or group names, or raise the metrics limits."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/MetricsSeriesDropped"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"

      - alert: TelemetryExportFailing
        expr: sum without (result) (rate(streambus_otel_spans_total{result=~"failed|dropped"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
          component: monitoring
        annotations:
          summary: "Trace export is failing"
          description: "Broker {{ $labels.instance }} fails to export {{ $value | humanize }} spans per second. First step: check the collector at tracing.otlp.endpoint."
          runbook_url: "{{ or $externalLabels.streambus_runbook_url `http://localhost:8080/runbooks` }}/TelemetryExportFailing"
          dashboard_url: "{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/streambus-runtime?var-job={{ $labels.job | urlquery }}&var-cluster={{ $labels.cluster | urlquery }}&var-namespace={{ $labels.namespace | urlquery }}&var-instance={{ $labels.instance | urlquery }}"
