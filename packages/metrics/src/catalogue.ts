// The catalogue of all metrics, assembled from its sections. The types of the metric objects are derived from it.

import { adminMetrics } from './catalogue/admin.ts'
import { brokerMetrics } from './catalogue/broker.ts'
import { clientMetrics } from './catalogue/clients.ts'
import { connectionMetrics } from './catalogue/connections.ts'
import { diagnosisMetrics } from './catalogue/diagnosis.ts'
import { gatewayMetrics } from './catalogue/gateway.ts'
import { groupMetrics } from './catalogue/groups.ts'
import { metadataMetrics } from './catalogue/metadata.ts'
import { mirrorMetrics } from './catalogue/mirrors.ts'
import { probeMetrics } from './catalogue/probe.ts'
import { produceMetrics } from './catalogue/produce.ts'
import { queueMetrics } from './catalogue/queues.ts'
import { remoteMetrics } from './catalogue/remote.ts'
import { replicationMetrics } from './catalogue/replication.ts'
import { requestMetrics, waitMetrics } from './catalogue/requests.ts'
import { compatMetrics, hostMetrics, runtimeMetrics } from './catalogue/runtime.ts'
import { schemaMetrics } from './catalogue/schemas.ts'
import { accessMetrics, securityMetrics, tlsMetrics } from './catalogue/security.ts'
import { compactionMetrics, logDirectoryMetrics, storageMetrics } from './catalogue/storage.ts'
import { topicMetrics } from './catalogue/topics.ts'
import { totalMetrics } from './catalogue/totals.ts'
import { transactionMetrics } from './catalogue/transactions.ts'
import type { CellOf, Definition } from './definition.ts'

/**
 * The only definition of each metric's name, type, labels and buckets. HELP lines, dashboards and docs/METRICS.md are
 * generated from it.
 */
export const catalogue = {
  ...totalMetrics,
  ...brokerMetrics,
  ...diagnosisMetrics,
  ...requestMetrics,
  ...connectionMetrics,
  ...clientMetrics,
  ...waitMetrics,
  ...produceMetrics,
  ...topicMetrics,
  ...replicationMetrics,
  ...metadataMetrics,
  ...groupMetrics,
  ...queueMetrics,
  ...transactionMetrics,
  ...storageMetrics,
  ...logDirectoryMetrics,
  ...compactionMetrics,
  ...remoteMetrics,
  ...mirrorMetrics,
  ...securityMetrics,
  ...tlsMetrics,
  ...accessMetrics,
  ...schemaMetrics,
  ...probeMetrics,
  ...gatewayMetrics,
  ...adminMetrics,
  ...runtimeMetrics,
  ...hostMetrics,
  ...compatMetrics
} as const satisfies Record<string, Definition>

/** The catalogue by section of docs/METRICS.md. */
export const sections: readonly { readonly title: string; readonly metrics: Readonly<Record<string, Definition>> }[] = [
  { title: 'Totals', metrics: totalMetrics },
  { title: 'Broker', metrics: brokerMetrics },
  { title: 'Diagnosis', metrics: diagnosisMetrics },
  { title: 'Requests', metrics: requestMetrics },
  { title: 'Connections', metrics: connectionMetrics },
  { title: 'Clients', metrics: clientMetrics },
  { title: 'Delayed requests (purgatory)', metrics: waitMetrics },
  { title: 'Produce and fetch', metrics: produceMetrics },
  { title: 'Topics and partitions', metrics: topicMetrics },
  { title: 'Replication', metrics: replicationMetrics },
  { title: 'Controller and metadata quorum', metrics: metadataMetrics },
  { title: 'Consumer groups', metrics: groupMetrics },
  { title: 'Job queues', metrics: queueMetrics },
  { title: 'Transactions', metrics: transactionMetrics },
  { title: 'Partition logs', metrics: storageMetrics },
  { title: 'Log directories', metrics: logDirectoryMetrics },
  { title: 'Compaction', metrics: compactionMetrics },
  { title: 'Tiered storage and continuous backup', metrics: remoteMetrics },
  { title: 'Mirrors', metrics: mirrorMetrics },
  { title: 'Authentication', metrics: securityMetrics },
  { title: 'TLS', metrics: tlsMetrics },
  { title: 'ACLs, quotas and audit log', metrics: accessMetrics },
  { title: 'Schema registry', metrics: schemaMetrics },
  { title: 'End-to-end probe', metrics: probeMetrics },
  { title: 'HTTP gateway', metrics: gatewayMetrics },
  { title: 'Admin port, logging and tracing', metrics: adminMetrics },
  { title: 'Process and runtime', metrics: runtimeMetrics },
  { title: 'Host', metrics: hostMetrics },
  { title: 'Compatibility names', metrics: compatMetrics }
]

export type MetricKey = keyof typeof catalogue

/** The metrics of one broker, by catalogue key. A cell is the counter, gauge, histogram or summary of one label set. */
export type Cells = { readonly [Key in MetricKey]: CellOf<(typeof catalogue)[Key]> }
