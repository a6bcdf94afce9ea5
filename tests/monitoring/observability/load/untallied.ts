// Lists the counters that the load test cannot check from outside the broker, each with the reason.
export const UNTALLIED: Readonly<Record<string, string>> = {
  streambus_fetch_session_evictions_total: 'an eviction is not visible on the wire until the session is used',
  streambus_fetch_session_rejections_total: 'the load does not fill the fetch session cache',
  streambus_request_phase_time_seconds_total:
    'a time; how often each phase is passed is compared, as _count of request_phase_seconds',
  streambus_log_messages_total: 'log lines depend on timing; transactions-and-replication.test.ts checks the count',
  streambus_log_suppressed_total: 'follows a limit per time; repeated-lines.test.ts has a clock of its own',
  streambus_task_failures_total: 'only a bug fails a periodic task; tasks.test.ts checks the count',
  streambus_log_dir_stalls_total: 'how long the disk of this machine takes for its syncs',
  streambus_retention_clock_steps_total: 'steps of the clock of this machine',
  process_cpu_user_seconds_total: 'a time that the kernel counts',
  process_cpu_system_seconds_total: 'a time that the kernel counts',
  process_cpu_seconds_total: 'a time that the kernel counts',
  nodejs_eventloop_time_seconds_total: 'a time that Node counts',
  streambus_process_io_bytes_total: 'what the kernel counts, caches and read-ahead included',
  streambus_cpu_throttled_seconds_total: 'a time that the kernel counts',
  streambus_pressure_stalled_seconds_total: 'a time that the kernel counts, of the whole machine',
  ...Object.fromEntries(
    [
      'audit_dropped',
      'audit_events',
      'audit_write_errors',
      'authorization_decisions',
      'expired_connections_closed',
      'quota_throttled_requests',
      'sasl_authentication_failures',
      'sasl_authentications',
      'sasl_reauthentications',
      'tls_handshakes',
      'tls_reloads'
    ].map(name => [`streambus_${name}_total`, 'the load is that of an open broker; a test of its own moves each'])
  ),
  ...Object.fromEntries(
    ['deliveries', 'finished_jobs', 'retries', 'invalid_delays', 'dead_letter_failures', 'errors'].map(name => [
      `streambus_queue_${name}_total`,
      'the load has no share group; queue-events.test.ts and cluster-queues.test.ts check these'
    ])
  ),
  ...Object.fromEntries(
    [
      'requests',
      'request_bytes',
      'uploaded_bytes',
      'failures',
      'corruptions',
      'cache_reads',
      'collected_objects',
      'collected_bytes'
    ].map(name => [`streambus_remote_${name}_total`, 'the load has no object store; remote.test.ts checks these'])
  ),
  ...Object.fromEntries(
    ['records', 'requests', 'slow_readers'].map(name => [
      `streambus_gateway_${name}_total`,
      'the load has no HTTP gateway; the tests of the gateway check these'
    ])
  ),
  streambus_probes_total: 'the load runs without the probe; end-to-end-probe.test.ts checks it',
  ...Object.fromEntries(
    ['requests', 'errors', 'throttle_seconds', 'connections_created'].map(name => [
      `streambus_client_${name}_total`,
      'the tally does not follow single clients; client-accounting.test.ts checks these'
    ])
  ),
  streambus_raft_elections_total: 'passes on no wire, and is not told by the files',
  streambus_raft_snapshots_total: 'passes on no wire, and those that were replaced are gone'
}

/** Counters of which only some series can be checked, each with the reason. */
export const PARTLY_TALLIED: Readonly<Record<string, string>> = {
  streambus_purgatory_completed_total: 'whether a fetch or a join had to wait at all depends on when others came'
}
