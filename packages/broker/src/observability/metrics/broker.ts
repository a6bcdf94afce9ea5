// Metrics of the broker as a whole: its status, configured limits, health checks and log volume.
import type { Clock } from '@streambus/base'
import type { BrokerMetrics, Cells } from '@streambus/metrics'
import type { BrokerStatus, BrokerView, LogDirectoryView } from '../../cluster-view/broker-view.ts'
import { LOG_LEVELS } from '../logs/log.ts'

/** The value of `streambus_broker_status` for each status. */
const STATUS_NUMBERS: Record<BrokerStatus, number> = { stopped: 0, starting: 1, running: 2, stopping: 3 }

/** Updates the gauges of the broker's status, cluster, storage and recovery before each scrape. */
export function bindState(metrics: BrokerMetrics, view: BrokerView, clock: Clock): void {
  metrics.beforeCollect(() => view.measureFiles())
  metrics.beforeRender(() => {
    const { cells } = metrics
    collectLifecycle(cells, view, clock)
    collectCounts(cells, view)
    collectCluster(cells, view)
    collectStorage(cells, view.logDirectories())
    collectRecovery(cells, view)
    for (const { name, connectionsMax } of view.listeners()) cells.connectionsLimit.child(name).set(connectionsMax)
  })
}

function collectLifecycle(cells: Cells, view: BrokerView, clock: Clock): void {
  const status = view.status()
  cells.brokerUptime.set(Math.max(0, clock.monotonicMs() - view.startedMonotonicMs) / 1000)
  cells.startTimestamp.set(view.startedWallMs / 1000)
  cells.brokerStatus.set(STATUS_NUMBERS[status])
  for (const state of Object.keys(STATUS_NUMBERS)) cells.brokerState.child(state).set(state === status ? 1 : 0)
  cells.shutdownInProgress.set(status === 'stopping' ? 1 : 0)
  cells.buildInfo.child(view.version, view.revision, process.version, view.environment).set(1)
}

function collectCounts(cells: Cells, view: BrokerView): void {
  const { topics, partitions, replicas, segments, pendingRequests, pendingDeletion } = view.counts()
  cells.topicsPendingDeletion.set(pendingDeletion.topics)
  cells.replicasPendingDeletion.set(pendingDeletion.replicas)
  cells.topics.set(topics)
  cells.topicsTotal.set(topics)
  cells.partitions.set(partitions)
  cells.partitionsTotal.set(partitions)
  cells.replicas.set(replicas)
  cells.replicasTotal.set(replicas)
  cells.segments.set(segments)
  cells.segmentsTotal.set(segments)
  cells.brokerActiveRequests.set(pendingRequests)
}

function collectCluster(cells: Cells, view: BrokerView): void {
  const { brokers, clusterId, controllerId, term, commitIndex } = view.cluster()
  const isLeader = controllerId === view.brokerId ? 1 : 0
  cells.clusterSize.set(brokers.length)
  cells.clusterLeader.set(isLeader)
  cells.activeController.set(isLeader)
  cells.raftTerm.set(term)
  cells.raftCommitIndex.set(commitIndex)
  // Remove the series from early in startup, when the cluster id label was still unknown.
  cells.brokerInfo.clear()
  cells.brokerInfo.child(String(view.brokerId), clusterId, view.rack ?? '', view.roles).set(1)
}

function collectRecovery(cells: Cells, view: BrokerView): void {
  for (const { path } of view.logDirectories()) cells.recoveryRemaining.child(path).set(0)
  if (view.status() !== 'starting') return
  for (const { path, segments, checkedSegments } of view.recovery()) {
    cells.recoveryRemaining.child(path).set(segments - checkedSegments)
  }
}

function collectStorage(cells: Cells, directories: readonly LogDirectoryView[]): void {
  let usedBytes = 0
  const availableByDevice = new Map<string, number>()
  for (const { path, usedBytes: directoryBytes, space, error } of directories) {
    usedBytes += directoryBytes
    cells.logDirectoryUsed.child(path).set(directoryBytes)
    cells.logDirectoryOffline.child(path).set(error === null ? 0 : 1)
    if (space === null) continue
    availableByDevice.set(space.device, space.availableBytes)
    cells.logDirectoryTotal.child(path).set(space.totalBytes)
    cells.logDirectoryFree.child(path).set(space.availableBytes)
    if (space.inodes === null) continue
    cells.logDirectoryInodes.child(path).set(space.inodes.total)
    cells.logDirectoryFreeInodes.child(path).set(space.inodes.free)
  }
  let availableBytes = 0
  for (const bytes of availableByDevice.values()) availableBytes += bytes
  cells.storageUsed.set(usedBytes)
  cells.storageAvailable.set(availableBytes)
}

/** The settings that alert rules compare usage with. */
const LIMITS = [
  'max.connections',
  'max.connections.per.ip',
  'queued.max.request.bytes',
  'output.bytes.max',
  'metrics.series.max',
  'metrics.topics.max',
  'metrics.groups.max',
  'slow.request.ms',
  'slo.produce.latency.ms',
  'slo.fetch.latency.ms',
  'transaction.max.timeout.ms'
] as const

export interface LimitSources {
  /** The effective settings, dynamic ones included. */
  readonly settings: () => Readonly<Record<(typeof LIMITS)[number], number>>
  readonly pools: readonly { readonly takenBytes: number; readonly idleBytes: number }[]
}

export function bindLimits(metrics: BrokerMetrics, { settings, pools }: LimitSources): void {
  const { configValue, bufferPool } = metrics.cells
  const limits = LIMITS.map(name => ({ name, cell: configValue.child(name) }))
  const takenGauge = bufferPool.child('taken')
  const idleGauge = bufferPool.child('idle')
  metrics.beforeRender(() => {
    const values = settings()
    for (const { name, cell } of limits) cell.set(values[name])
    takenGauge.set(pools.reduce((sum, pool) => sum + pool.takenBytes, 0))
    idleGauge.set(pools.reduce((sum, pool) => sum + pool.idleBytes, 0))
  })
}

/**
 * Readiness, for /ready and `streambus_ready`: the broker is running and can serve at least some clients. A broker that
 * rejects producers stays ready, because consumers need it, and so do the requests that free disk space.
 */
export function isReady(view: BrokerView, isServing: boolean): boolean {
  return isServing && view.status() === 'running'
}

const STATE_NUMBERS = { ok: 1, warning: 0.5, degraded: 0.5, error: 0 } as const

/** The result of one run of one health check. */
export interface CheckOutcome {
  readonly name: string
  readonly state: keyof typeof STATE_NUMBERS
  readonly durationMs: number
}

export interface HealthBinding {
  readonly onReport: (outcome: CheckOutcome) => void
  /** Runs the checks before each scrape, so that their metrics are current. */
  runBeforeScrapes(run: () => Promise<{ readonly isServing: boolean }>): void
}

export function bindHealth(metrics: BrokerMetrics, view: BrokerView): HealthBinding {
  const { healthCheckStatus, healthCheckDuration, ready } = metrics.cells
  let isServing = false
  metrics.beforeRender(() => ready.set(isReady(view, isServing) ? 1 : 0))
  return {
    onReport({ name, state, durationMs }) {
      healthCheckStatus.child(name).set(STATE_NUMBERS[state])
      healthCheckDuration.child(name).observe(durationMs / 1000)
    },
    runBeforeScrapes(run) {
      metrics.beforeCollect(async () => {
        isServing = (await run()).isServing
      })
    }
  }
}

export interface LogLineCounter {
  written(level: string): void
  /** The rate limit dropped a repeated line. */
  suppressed(): void
}

/** Counts log lines by level. Every series starts at zero. */
export function bindLogLines({ cells }: BrokerMetrics): LogLineCounter {
  for (const level of LOG_LEVELS) cells.logMessages.child(level)
  return {
    written: level => cells.logMessages.child(level).add(1),
    suppressed: () => cells.logSuppressed.add(1)
  }
}
