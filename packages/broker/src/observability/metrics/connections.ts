// Metrics of connections: their number, traffic, errors, buffers and client software.
import type { BrokerMetrics, Cells, Counter } from '@streambus/metrics'
import type { ConnectionReporter, RejectReason } from '../../net/connection-reporter.ts'
import type { SocketTotals } from '../../net/listener.ts'
import type { NetworkErrorReason, NormalCloseReason } from '../../net/pipeline/exchange.ts'

// The label value of each reason. The Record type makes a missing reason a compile error.
const REJECT_REASONS: Record<RejectReason, string> = {
  'connections-max': 'max_connections',
  'connections-per-ip': 'per_ip',
  memory: 'memory',
  descriptors: 'descriptors'
}

const ERROR_REASONS: Record<NetworkErrorReason, string> = {
  reset: 'reset',
  'frame-size': 'frame_size',
  malformed: 'malformed',
  unsupported: 'unsupported',
  timeout: 'timeout',
  write: 'write',
  memory: 'memory',
  tls: 'tls'
}

const CLOSE_REASONS: Record<NetworkErrorReason | NormalCloseReason, string> = {
  ...ERROR_REASONS,
  policy: 'policy',
  client: 'client',
  idle: 'idle',
  shutdown: 'shutdown'
}

/**
 * Creates a listener's metrics callbacks. The inter-broker listener has its own series, and is excluded from the client
 * totals.
 */
export function bindConnections({ cells }: BrokerMetrics, listener: string, isInterBroker = false): ConnectionReporter {
  const clientCells = isInterBroker ? null : cells
  const activeGauge = cells.connectionsActive.child(listener)
  const createdCounter = cells.connectionsCreated.child(listener)
  const closedCounters = countersByLabel(CLOSE_REASONS, reason => cells.connectionsClosed.child(listener, reason))
  const rejectedCounters = countersByLabel(REJECT_REASONS, reason => cells.connectionsRejected.child(listener, reason))
  const errorCounters = countersByLabel(ERROR_REASONS, reason => cells.networkErrorsByReason.child(listener, reason))
  return {
    opened() {
      activeGauge.add(1)
      createdCounter.add(1)
      clientCells?.brokerConnections.add(1)
    },
    closed(reason) {
      closedCounters[reason].add(1)
      activeGauge.add(-1)
      clientCells?.brokerConnections.add(-1)
    },
    rejected: reason => rejectedCounters[reason].add(1),
    bytesIn: count => clientCells?.networkBytesIn.add(count),
    bytesOut: count => clientCells?.networkBytesOut.add(count),
    requestFramed: () => clientCells?.networkRequests.add(1),
    networkError(reason) {
      errorCounters[reason].add(1)
      cells.networkErrors.add(1)
    }
  }
}

function countersByLabel<Key extends string>(
  labels: Record<Key, string>,
  child: (label: string) => Counter
): Record<Key, Counter> {
  const entries = Object.entries<string>(labels).map(([key, label]) => [key, child(label)] as const)
  return Object.fromEntries(entries) as Record<Key, Counter>
}

/** Clients choose their software names, so only the most frequent names get a series. */
const SOFTWARE_SERIES_MAX = 50

export interface SocketSources {
  readonly listeners: () => Iterable<{
    readonly name: string
    readonly isEncrypted: boolean
    readonly isInterBroker?: boolean
    readonly listener: { sockets(): SocketTotals }
  }>
  /** The memory held by partly received requests. */
  readonly inputBytes: () => number
}

export function bindSockets(metrics: BrokerMetrics, { listeners, inputBytes }: SocketSources): void {
  const { cells } = metrics
  metrics.beforeRender(() => {
    let outputBytes = 0
    let queuedResponses = 0
    const software = new Map<string, { readonly labels: readonly [string, string]; count: number }>()
    for (const { name, listener, isEncrypted, isInterBroker = false } of listeners()) {
      const totals = listener.sockets()
      cells.connectionsBackpressured.child(name).set(totals.backpressured)
      cells.connectionsThrottled.child(name).set(totals.throttled)
      if (!isEncrypted) cells.insecureConnections.child(name, 'plaintext').set(totals.connections)
      outputBytes += totals.outputBytes
      queuedResponses += totals.queuedResponses
      if (isInterBroker) continue
      for (const client of totals.software) {
        const key = `${client.name} ${client.version}`
        const entry = software.get(key)
        if (entry === undefined) software.set(key, { labels: [client.name, client.version], count: 1 })
        else entry.count++
      }
    }
    cells.socketBuffered.child('in').set(inputBytes())
    cells.socketBuffered.child('out').set(outputBytes)
    cells.responseQueueSize.set(queuedResponses)
    collectClientSoftware(cells, [...software.values()])
  })
}

function collectClientSoftware(
  { clientSoftware }: Cells,
  softwareCounts: readonly { readonly labels: readonly [string, string]; readonly count: number }[]
): void {
  const sortedCounts = softwareCounts.toSorted((a, b) => b.count - a.count)
  const stagedFamily = clientSoftware.blank(SOFTWARE_SERIES_MAX)
  for (const { labels, count } of sortedCounts) stagedFamily.child(...labels).add(count)
  clientSoftware.become(stagedFamily)
}
