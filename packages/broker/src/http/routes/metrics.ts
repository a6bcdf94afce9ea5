// GET /metrics for Prometheus, and GET /api/v1/monitoring/metrics for the main metrics as JSON.
import { type BrokerMetrics, type Cells, OVERFLOW_LABEL } from '@streambus/metrics'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import { acceptsGzip, GzipCache } from '../body.ts'
import { type AdminResponse, failure, json, type Route } from '../route.ts'

/** The status 404 fails the scrape, so Prometheus reports `up == 0`. */
export function metricsDisabledResponse(): AdminResponse {
  const message = 'metrics are disabled because metrics.enabled is false; set it to true and restart the broker'
  return failure(404, 'metrics_off', message)
}

/** Negotiates OpenMetrics or text format 0.0.4, and gzip. */
export function metricsRoute(metrics: BrokerMetrics): Route {
  const gzipCache = new GzipCache()
  const vary = { Vary: 'Accept, Accept-Encoding' }
  return {
    method: 'GET',
    path: '/metrics',
    clusterOperation: 'DESCRIBE',
    summary: 'Prometheus metrics, as text or OpenMetrics',
    input: 'unchecked',
    async handle({ accept, acceptEncoding }) {
      if (!metrics.isEnabled) return metricsDisabledResponse()
      const { contentType, pieces } = await metrics.expose(accept)
      const plainResponse = { status: 200, contentType, text: '', pieces, headers: vary }
      if (!acceptsGzip(acceptEncoding)) return plainResponse
      return {
        ...plainResponse,
        pieces: await gzipCache.getOrCompress(pieces),
        headers: { ...vary, 'Content-Encoding': 'gzip' }
      }
    }
  }
}

const MIB = 2 ** 20
const GIB = 2 ** 30

/** For scripts and operators without Prometheus. All values are sampled together; MB and GB are powers of 1024. */
export function monitoringMetricsRoute(metrics: BrokerMetrics, view: BrokerView): Route {
  return {
    method: 'GET',
    path: '/api/v1/monitoring/metrics',
    summary: 'the most important metrics as JSON',
    access: 'token',
    clusterOperation: 'DESCRIBE',
    async handle() {
      if (!metrics.isEnabled) return metricsDisabledResponse()
      await metrics.refresh()
      const { cells } = metrics
      return json(200, {
        uptime_seconds: cells.brokerUptime.value,
        version: view.version,
        node_version: process.version,
        num_active_handles: sum(cells.activeResources),
        memory_alloc_mb: cells.heapUsed.value / MIB,
        memory_total_alloc_mb: cells.heapTotal.value / MIB,
        memory_sys_mb: cells.processResidentMemory.value / MIB,
        num_gc: cells.goGcDuration.count,
        gc_pause_ms: cells.goGcDuration.last * 1000,
        ...responseSections(cells, view)
      })
    }
  }
}

function responseSections(cells: Cells, view: BrokerView): object {
  return {
    broker: {
      status: view.status(),
      connections: cells.brokerConnections.value,
      active_requests: cells.brokerActiveRequests.value
    },
    network: {
      bytes_in: cells.networkBytesIn.value,
      bytes_out: cells.networkBytesOut.value,
      requests: cells.networkRequests.value,
      errors: cells.networkErrors.value
    },
    messages: {
      produced: cells.messagesProduced.value,
      consumed: cells.messagesConsumed.value,
      stored: cells.messagesStored.value
    },
    groups: {
      total: cells.consumerGroupsTotal.value,
      members: cells.consumerGroupMembersTotal.value,
      max_lag: maxLag(cells)
    },
    storage: {
      total_topics: cells.topicsTotal.value,
      total_partitions: cells.partitionsTotal.value,
      total_segments: cells.segmentsTotal.value,
      total_size_gb: cells.storageUsed.value / GIB,
      available_gb: cells.storageAvailable.value / GIB
    },
    cluster: {
      size: cells.clusterSize.value,
      is_leader: cells.clusterLeader.value === 1,
      term: cells.raftTerm.value,
      commit_index: cells.raftCommitIndex.value,
      under_replicated: cells.underReplicated.value
    },
    transactions: {
      active: cells.transactionsActive.value,
      committed: cells.transactionsCommitted.value,
      aborted: cells.transactionsAborted.value
    },
    quotas: { throttled_clients: sum(cells.connectionsThrottled) }
  }
}

function sum(family: Cells['activeResources' | 'connectionsThrottled' | 'consumerGroupLagUnknownPartitions']): number {
  let total = 0
  for (const { cell } of family.children()) total += cell.value
  return total
}

/** The highest lag of any group. `__other__` is skipped: it sums the groups with the least lag. */
function maxLag({ consumerGroupLag, consumerGroupLagUnknownPartitions }: Cells): number | null {
  if (sum(consumerGroupLagUnknownPartitions) > 0) return null
  let highestLag = 0
  for (const { labels, cell } of consumerGroupLag.children()) {
    if (labels['group'] !== OVERFLOW_LABEL) highestLag = Math.max(highestLag, cell.value)
  }
  return highestLag
}
