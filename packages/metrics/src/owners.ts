// Names the source file that sets each metric, and when; tests and the metrics reference use it.
/** A feature that is not implemented ('security': delegation tokens). Its metric is served as zero. */
export type Awaited = 'security'

export interface Source {
  /** The path relative to `packages/`; null if the metric is not implemented. */
  readonly file: string | null
  readonly moment: string
  /** The unimplemented feature that the metric depends on, if any. */
  readonly awaits: Awaited | null
}

function source(file: string | null, moment: string, awaits: Awaited | null = null): Source {
  return { file, moment, awaits }
}

/** The source file that updates each group of metrics, and when. Tests check it, and docs/METRICS.md uses it. */
export const owners = {
  broker: source('broker/src/observability/metrics/broker.ts', 'at a scrape'),
  limits: source('broker/src/observability/metrics/broker.ts', 'at a scrape'),
  health: source('broker/src/observability/metrics/broker.ts', 'before a scrape and on a health request'),
  diagnosis: source('broker/src/observability/metrics/diagnosis.ts', 'at a scrape'),
  http: source('broker/src/http/server.ts', 'after each HTTP response'),
  gateway: source('broker/src/http/gateway/reporter.ts', 'after each request or event'),
  logging: source('broker/src/observability/metrics/broker.ts', 'when a line is logged'),
  tasks: source('broker/src/observability/metrics/tasks.ts', 'when a periodic task fails'),
  tracing: source('broker/src/observability/traces/tracing.ts', 'when spans are sent'),
  probe: source('broker/src/observability/probe/end-to-end-probe.ts', 'after each round of probes'),
  self: source('metrics/src/broker-metrics.ts', 'at a scrape'),
  requests: source('broker/src/observability/metrics/requests.ts', 'after each request'),
  connections: source('broker/src/observability/metrics/connections.ts', 'on socket events'),
  clients: source('broker/src/observability/metrics/clients.ts', 'at a scrape, and every 5 s'),
  sockets: source('broker/src/observability/metrics/connections.ts', 'at a scrape'),
  waits: source('broker/src/observability/metrics/requests.ts', 'when a wait ends; sizes at a scrape'),
  partitions: source('broker/src/observability/metrics/traffic.ts', 'when a batch or a request is handled'),
  fetchSessions: source('broker/src/observability/metrics/traffic.ts', 'when the cache changes'),
  topics: source('broker/src/observability/metrics/traffic.ts', 'when a batch or a request is handled'),
  topicState: source('broker/src/observability/metrics/partitions.ts', 'at a scrape, time-sliced'),
  replicas: source('broker/src/observability/metrics/cluster.ts', 'at a scrape'),
  replication: source(
    'broker/src/observability/metrics/cluster.ts',
    'when replicas and voters report; states at a scrape'
  ),
  metadata: source('broker/src/observability/metrics/cluster.ts', 'when metadata is written; states at a scrape'),
  elections: source('broker/src/observability/metrics/cluster.ts', 'when a leader is elected'),
  groups: source('broker/src/observability/metrics/coordinators.ts', 'when a group changes or commits'),
  lag: source('broker/src/observability/metrics/lag.ts', 'at a scrape, time-sliced'),
  lagState: source('broker/src/observability/metrics/lag.ts', 'at a scrape'),
  queues: source('broker/src/observability/metrics/queues.ts', 'at a scrape'),
  queueEvents: source('broker/src/observability/metrics/queues.ts', 'when a job is delivered or acknowledged'),
  log: source('broker/src/observability/metrics/storage.ts', 'on log I/O'),
  logState: source('broker/src/observability/metrics/storage.ts', 'at a scrape'),
  disks: source('broker/src/observability/metrics/storage.ts', 'once a second'),
  io: source('broker/src/observability/metrics/measured-disk.ts', 'when a disk operation ends'),
  clock: source('broker/src/observability/metrics/storage.ts', 'on each retention check'),
  cleaner: source('broker/src/observability/metrics/storage.ts', 'when compaction plans or ends a round'),
  remote: source('broker/src/observability/metrics/remote.ts', 'when a store request, an upload or a cut ends'),
  mirrors: source('broker/src/observability/metrics/mirrors.ts', 'at a scrape'),
  remoteState: source('broker/src/observability/metrics/remote-gauges.ts', 'at a scrape'),
  remoteTopics: source('broker/src/observability/metrics/remote-gauges.ts', 'at a scrape'),
  transactions: source('broker/src/observability/metrics/coordinators.ts', 'when a transaction changes'),
  authorization: source('broker/src/observability/metrics/security.ts', 'on each decision; the ACL count at a scrape'),
  authentication: source(
    'broker/src/observability/metrics/security.ts',
    'when an authentication ends; users at a scrape'
  ),
  tls: source(
    'broker/src/observability/metrics/security.ts',
    'when a handshake ends, a connection closes or a certificate is read'
  ),
  security: source(null, 'never', 'security'),
  audit: source('broker/src/observability/audit/audit-trail.ts', 'when an event is written or lost'),
  auditEvents: source('broker/src/observability/audit/audit-trail.ts', 'on each audited event'),
  quotas: source(
    'broker/src/observability/metrics/security.ts',
    'when a client is throttled; the quota count at a scrape'
  ),
  schemas: source(
    'broker/src/http/schema-registry/metrics.ts',
    'after a registry request or a batch validation; counts at a scrape'
  ),
  process: source('metrics/src/process-collectors.ts', "at a scrape, from prom-client's collectors"),
  runtime: source('metrics/src/runtime.ts', 'at a scrape; delays and pauses when they happen'),
  host: source('metrics/src/host.ts', 'at a scrape, from /proc and /sys'),
  compat: source('metrics/src/runtime.ts', 'with the metric that it copies')
} as const satisfies Record<string, Source>

export type Owner = keyof typeof owners
