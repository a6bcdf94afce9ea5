// Creates the subsystems' reporters: the callbacks through which they report events to the metrics.
import type { BufferPool, Clock } from '@streambus/base'
import type { ClientBudget } from '@streambus/base/budget'
import type { PeriodicTasks } from '@streambus/base/scheduling'
import { type BrokerMetrics, SeriesBudget } from '@streambus/metrics'
import { type LogReporter, type OpenFiles, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import type { LocalView } from '../cluster-view/local-view.ts'
import { patternOfSetting } from '../config/name-pattern.ts'
import type { ConfigValues } from '../config/schema.ts'
import { type ControllerReporter, SILENT_CONTROLLER_REPORTER } from '../controller/controller-reporter.ts'
import { INTERNAL_TOPICS } from '../metadata/topic-names.ts'
import { type ConnectionReporter, SILENT_CONNECTION_REPORTER } from '../net/connection-reporter.ts'
import { RequestClock } from '../net/pipeline/request-clock.ts'
import { type PartitionReporter, SILENT_PARTITION_REPORTER } from '../replica/partition-reporter.ts'
import { ClientAccounting, type ClientAccountingOptions } from './clients/client-accounting.ts'
import type { Log } from './logs/log.ts'
import { bindLimits, bindState } from './metrics/broker.ts'
import { bindBalance, bindMetadata, bindReplicas } from './metrics/cluster.ts'
import { bindConnections, bindSockets, type SocketSources } from './metrics/connections.ts'
import { bindLag } from './metrics/lag.ts'
import { bindTopics } from './metrics/partitions.ts'
import { bindQueues } from './metrics/queues.ts'
import { bindRemoteState } from './metrics/remote-gauges.ts'
import { bindWaits, SILENT_WAIT_REPORTER, type WaitReporter } from './metrics/requests.ts'
import { bindLogState } from './metrics/storage.ts'
import { TopicFilter, TopicSlots } from './metrics/topic-slots.ts'
import { bindPartitions } from './metrics/traffic.ts'

export interface InstrumentOptions {
  readonly metrics: BrokerMetrics
  readonly view: LocalView
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  /** The effective settings. */
  readonly settings: () => ConfigValues
  readonly listeners: SocketSources['listeners']
  /** Buffers for incoming frames and for Fetch responses. */
  readonly pool: BufferPool
  readonly fetchPool: BufferPool
  readonly openFiles: OpenFiles
  readonly clientBudget: ClientBudget
  readonly image: ClientAccountingOptions['image']
  readonly isClientPeer?: (brokerId: number) => boolean
  readonly waitingLeaders: ClientAccountingOptions['waitingLeaders']
}

/** The reporters of the broker's subsystems. */
export interface Instruments {
  /** Null if metrics are disabled. */
  readonly clients: ClientAccounting | null
  readonly waits: WaitReporter
  readonly partitions: PartitionReporter
  readonly controller: ControllerReporter
  readonly connections: (listener: string, isInterBroker: boolean) => ConnectionReporter
  /**
   * Adapts the partition logs' event callbacks. If metrics are disabled, drops the append, flush and read events, and
   * keeps the others because they also write to the broker log.
   */
  readonly logs: (reporter: LogReporter) => LogReporter
  readonly requestClock: RequestClock
}

/**
 * Used while metrics are disabled. Rare events are still reported, because they are also logged, but their metrics stay
 * at zero. Per-request and per-batch events are neither reported nor timed.
 */
const SILENT_INSTRUMENTS: Omit<Instruments, 'requestClock'> = {
  clients: null,
  waits: SILENT_WAIT_REPORTER,
  partitions: SILENT_PARTITION_REPORTER,
  controller: SILENT_CONTROLLER_REPORTER,
  connections: () => SILENT_CONNECTION_REPORTER,
  logs(reporter) {
    const { appended, flushed, readBytes } = SILENT_LOG_REPORTER
    return { ...reporter, appended, flushed, readBytes }
  }
}

/** Registers the collectors that run before each scrape, and creates the subsystems' reporters. */
export function connectInstruments(options: InstrumentOptions): Instruments {
  const { metrics, view, clock, settings, listeners, pool, fetchPool, openFiles } = options
  const requestClock = new RequestClock(clock, metrics.isEnabled)
  if (!metrics.isEnabled) return { ...SILENT_INSTRUMENTS, requestClock }
  const budget = new SeriesBudget(metrics, () => settings()['metrics.series.max'])
  const filter = new TopicFilter(
    () => ({ include: settings()['metrics.topics.include'], exclude: settings()['metrics.topics.exclude'] }),
    patternOfSetting
  )
  const slots = new TopicSlots(
    () => settings()['metrics.topics.max'],
    name => INTERNAL_TOPICS.has(name),
    filter
  )
  bindState(metrics, view, clock)
  const groupsMax = (): number => settings()['metrics.groups.max']
  bindLag(metrics, { view, clock, budget, groupsMax })
  bindQueues(metrics, { view, budget, groupsMax })
  bindTopics(metrics, { view, clock, budget, slots })
  bindRemoteState(metrics, view, slots)
  bindReplicas(metrics, view)
  bindBalance(metrics, () => view.balance?.(settings()) ?? null)
  bindLogState(metrics, { logs: () => view.logs(), openFiles: () => openFiles.count }, clock)
  const { requests, responses } = options.clientBudget
  const memoryLimits = { 'queued.max.request.bytes': requests.bytesMax, 'output.bytes.max': responses.bytesMax }
  bindLimits(metrics, { settings: () => ({ ...settings(), ...memoryLimits }), pools: [pool, fetchPool] })
  bindSockets(metrics, { listeners, inputBytes: () => pool.takenBytes })
  const clients = new ClientAccounting({ ...options, brokerId: view.brokerId })
  return {
    clients,
    waits: bindWaits(metrics, () => view.waitCounts()),
    partitions: bindPartitions(metrics, slots),
    controller: bindMetadata(metrics, view),
    connections: (name, isInterBroker) => ({
      ...bindConnections(metrics, name, isInterBroker),
      track: session =>
        !isInterBroker || options.isClientPeer?.(session.brokerId ?? -1) ? clients.track(session) : null
    }),
    logs: reporter => reporter,
    requestClock
  }
}

export function warnOfNoMetrics(log: Log): void {
  const message = 'metrics.enabled is false: nothing is measured, /metrics is not served, slow requests are not logged'
  log.warn(message, { event: 'metrics_off' })
}
