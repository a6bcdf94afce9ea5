# Nothing is scraped: only Watchdog and StreamBusTargetsAbsent fire. promtool test rules alerts/tests/*.yml
rule_files:
  - ../streambus-recording.yml
  - ../streambus-alerts.yml

evaluation_interval: 5m

tests:
  - interval: 5m
    alert_rule_test:
      - eval_time: 2h
        alertname: HighProduceLatency
        exp_alerts: []
      - eval_time: 2h
        alertname: HighAuthFailureRate
        exp_alerts: []
      - eval_time: 2h
        alertname: BrokerDown
        exp_alerts: []
      - eval_time: 2h
        alertname: HighStorageUsage
        exp_alerts: []
      - eval_time: 2h
        alertname: HighConsumerLag
        exp_alerts: []
      - eval_time: 2h
        alertname: HighNetworkErrors
        exp_alerts: []
      - eval_time: 2h
        alertname: StreamBusTargetsAbsent
        exp_alerts:
          - exp_labels:
              job: streambus
              severity: critical
              component: broker
            exp_annotations:
              summary: "Prometheus has no broker targets"
              description: "No scrape target has job=streambus, so no broker alert can fire. First step: check service discovery and the job name on the Prometheus targets page."
              runbook_url: "http://localhost:8080/runbooks/StreamBusTargetsAbsent"
              dashboard_url: "http://localhost:3000/d/streambus-overview?var-job=streambus"
      - eval_time: 2h
        alertname: BrokersMissing
        exp_alerts: []
      - eval_time: 2h
        alertname: BrokerFlapping
        exp_alerts: []
      - eval_time: 2h
        alertname: BrokerNotReady
        exp_alerts: []
      - eval_time: 2h
        alertname: HealthCheckFailing
        exp_alerts: []
      - eval_time: 2h
        alertname: OfflinePartitions
        exp_alerts: []
      - eval_time: 2h
        alertname: ProduceLatencyCritical
        exp_alerts: []
      - eval_time: 2h
        alertname: RequestLatencyHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: RequestErrorRateHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: RequestHandlerFailed
        exp_alerts: []
      - eval_time: 2h
        alertname: ConnectionsNearLimit
        exp_alerts: []
      - eval_time: 2h
        alertname: ConnectionChurnHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: ConnectionsRejected
        exp_alerts: []
      - eval_time: 2h
        alertname: ProducersOutOfOrder
        exp_alerts: []
      - eval_time: 2h
        alertname: ProducersFenced
        exp_alerts: []
      - eval_time: 2h
        alertname: StorageCritical
        exp_alerts: []
      - eval_time: 2h
        alertname: DiskFullIn24h
        exp_alerts: []
      - eval_time: 2h
        alertname: DiskFullIn4h
        exp_alerts: []
      - eval_time: 2h
        alertname: WritesRefused
        exp_alerts: []
      - eval_time: 2h
        alertname: LogDirOffline
        exp_alerts: []
      - eval_time: 2h
        alertname: StorageErrors
        exp_alerts: []
      - eval_time: 2h
        alertname: LogCorruption
        exp_alerts: []
      - eval_time: 2h
        alertname: FlushSlow
        exp_alerts: []
      - eval_time: 2h
        alertname: UnflushedDataOld
        exp_alerts: []
      - eval_time: 2h
        alertname: InodesLow
        exp_alerts: []
      - eval_time: 2h
        alertname: FilesNearLimit
        exp_alerts: []
      - eval_time: 2h
        alertname: CompactionStalled
        exp_alerts: []
      - eval_time: 2h
        alertname: CompactionFailing
        exp_alerts: []
      - eval_time: 2h
        alertname: RetentionClockBehind
        exp_alerts: []
      - eval_time: 2h
        alertname: RemoteStoreUnavailable
        exp_alerts: []
      - eval_time: 2h
        alertname: RemoteUploadLagHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: BackupStale
        exp_alerts: []
      - eval_time: 2h
        alertname: RemoteObjectCorrupt
        exp_alerts: []
      - eval_time: 2h
        alertname: MirrorTopicFailed
        exp_alerts: []
      - eval_time: 2h
        alertname: MirrorLateWrite
        exp_alerts: []
      - eval_time: 2h
        alertname: MirrorRecordsMissed
        exp_alerts: []
      - eval_time: 2h
        alertname: MirrorProblem
        exp_alerts: []
      - eval_time: 2h
        alertname: MirrorLagHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: MirrorPaused
        exp_alerts: []
      - eval_time: 2h
        alertname: ConsumerLagSecondsHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: ConsumerLagGrowing
        exp_alerts: []
      - eval_time: 2h
        alertname: ConsumerGroupStalled
        exp_alerts: []
      - eval_time: 2h
        alertname: ConsumerDataLossRisk
        exp_alerts: []
      - eval_time: 2h
        alertname: ConsumerRecordsLost
        exp_alerts: []
      - eval_time: 2h
        alertname: ConsumerGroupEmptyWithLag
        exp_alerts: []
      - eval_time: 2h
        alertname: RebalanceStorm
        exp_alerts: []
      - eval_time: 2h
        alertname: QueueJobsOld
        exp_alerts: []
      - eval_time: 2h
        alertname: QueueWithoutWorkers
        exp_alerts: []
      - eval_time: 2h
        alertname: QueueBacklogUnknown
        exp_alerts: []
      - eval_time: 2h
        alertname: QueueDeadLettersRising
        exp_alerts: []
      - eval_time: 2h
        alertname: QueueJobsDiscarded
        exp_alerts: []
      - eval_time: 2h
        alertname: QueueDeadLetterWritesFailing
        exp_alerts: []
      - eval_time: 2h
        alertname: QueueScheduleLate
        exp_alerts: []
      - eval_time: 2h
        alertname: QueueRetentionRisk
        exp_alerts: []
      - eval_time: 2h
        alertname: QueueJobsDeleted
        exp_alerts: []
      - eval_time: 2h
        alertname: TransactionAbortRateHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: LongRunningTransaction
        exp_alerts: []
      - eval_time: 2h
        alertname: HangingTransaction
        exp_alerts: []
      - eval_time: 2h
        alertname: PartitionsUnderMinIsr
        exp_alerts: []
      - eval_time: 2h
        alertname: UnderReplicatedPartitions
        exp_alerts: []
      - eval_time: 2h
        alertname: IsrFlapping
        exp_alerts: []
      - eval_time: 2h
        alertname: UncleanLeaderElection
        exp_alerts: []
      - eval_time: 2h
        alertname: ReplicaLagHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: ReplicaFetchFailing
        exp_alerts: []
      - eval_time: 2h
        alertname: BalancingStuck
        exp_alerts: []
      - eval_time: 2h
        alertname: PreferredLeaderImbalance
        exp_alerts: []
      - eval_time: 2h
        alertname: NoActiveController
        exp_alerts: []
      - eval_time: 2h
        alertname: MultipleControllers
        exp_alerts: []
      - eval_time: 2h
        alertname: BrokerFenced
        exp_alerts: []
      - eval_time: 2h
        alertname: RaftQuorumAtRisk
        exp_alerts: []
      - eval_time: 2h
        alertname: RaftLeaderChurn
        exp_alerts: []
      - eval_time: 2h
        alertname: RaftFsyncSlow
        exp_alerts: []
      - eval_time: 2h
        alertname: RaftCommitSlow
        exp_alerts: []
      - eval_time: 2h
        alertname: RaftApplyBacklog
        exp_alerts: []
      - eval_time: 2h
        alertname: RaftProposalsFailing
        exp_alerts: []
      - eval_time: 2h
        alertname: MetadataErrors
        exp_alerts: []
      - eval_time: 2h
        alertname: MetadataLagHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: MetadataVersionUnsafe
        exp_alerts: []
      - eval_time: 2h
        alertname: AuthFailureBurst
        exp_alerts: []
      - eval_time: 2h
        alertname: AuthorizationDenialsHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: AuditEventsDropped
        exp_alerts: []
      - eval_time: 2h
        alertname: SchemaRegistryErrors
        exp_alerts: []
      - eval_time: 2h
        alertname: SchemaValidationErrorsHigh
        exp_alerts: []
      - eval_time: 2h
        alertname: HighMemoryUsage
        exp_alerts: []
      - eval_time: 2h
        alertname: HeapNearLimit
        exp_alerts: []
      - eval_time: 2h
        alertname: HighCPUUsage
        exp_alerts: []
      - eval_time: 2h
        alertname: CpuThrottled
        exp_alerts: []
      - eval_time: 2h
        alertname: EventLoopBlocked
        exp_alerts: []
      - eval_time: 2h
        alertname: EventLoopSaturated
        exp_alerts: []
      - eval_time: 2h
        alertname: GcPressure
        exp_alerts: []
      - eval_time: 2h
        alertname: ErrorLogBurst
        exp_alerts: []
      - eval_time: 2h
        alertname: ErrorBudgetBurnFast
        exp_alerts: []
      - eval_time: 2h
        alertname: ErrorBudgetBurnSlow
        exp_alerts: []
      - eval_time: 2h
        alertname: Watchdog
        exp_alerts:
          - exp_labels:
              severity: info
              component: monitoring
            exp_annotations:
              summary: "The alerting pipeline works"
              description: "This alert always fires. First step: if it stops arriving, check Prometheus and Alertmanager."
              runbook_url: "http://localhost:8080/runbooks/Watchdog"
              dashboard_url: "http://localhost:3000/d/streambus-monitoring"
      - eval_time: 2h
        alertname: MonitoringTargetDown
        exp_alerts: []
      - eval_time: 2h
        alertname: ScrapeSlow
        exp_alerts: []
      - eval_time: 2h
        alertname: MetricsSeriesDropped
        exp_alerts: []
      - eval_time: 2h
        alertname: InsecureConnections
        exp_alerts: []
      - eval_time: 2h
        alertname: TlsCertificateExpiring
        exp_alerts: []
      - eval_time: 2h
        alertname: TelemetryExportFailing
        exp_alerts: []
