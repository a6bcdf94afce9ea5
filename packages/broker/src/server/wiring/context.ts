// The context that every wiring function receives: the settings, the log, the metrics, the instrumented disk and the
// buffer pools. Also declares the broker's options and its monitoring services.

import { BufferPool, type Clock, type Disk, type DiskError, type Prng } from '@streambus/base'
import { type PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import { UncleanElections } from '@streambus/diagnosis'
import { type BrokerMetrics, createBrokerMetrics, type RuntimeMonitor } from '@streambus/metrics'
import type { Sockets } from '@streambus/raft/network'
import type { OpenStore } from '@streambus/tiered-storage'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import type { DiagnosisService } from '../../cluster-view/diagnosis/diagnosis-service.ts'
import type { EventHistory } from '../../cluster-view/history/event-history.ts'
import type { EventDraft } from '../../cluster-view/history/event-writer.ts'
import type { LocalView } from '../../cluster-view/local-view.ts'
import type { ViewServices } from '../../cluster-view/view-services.ts'
import type { Config } from '../../config/load.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { AnyHandler, HandlerResponse, RequestContext } from '../../handlers/handler.ts'
import type { DiskProbe } from '../../http/disk-probe.ts'
import type { Health } from '../../http/health.ts'
import type { HistoryBackend } from '../../http/history/history-store.ts'
import type { SourceOptions } from '../../mirror/source.ts'
import type { PipelineContext } from '../../net/pipeline/context.ts'
import type { Notifier } from '../../notify/notifier.ts'
import type { SendHttp } from '../../notify/send-http.ts'
import type { AuditEvents } from '../../observability/audit/audit-events.ts'
import { AuditTrail } from '../../observability/audit/audit-trail.ts'
import type { Instruments } from '../../observability/instruments.ts'
import { LastError } from '../../observability/logs/last-error.ts'
import type { Log, LogControl } from '../../observability/logs/log.ts'
import { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import { bindLogLines } from '../../observability/metrics/broker.ts'
import { measuredDisk } from '../../observability/metrics/measured-disk.ts'
import { bindTaskFailures } from '../../observability/metrics/tasks.ts'
import type { CompactionRunner } from '../../replica/log-dirs/cleaner/runner.ts'
import type { LogChecker } from '../../replica/log-dirs/recovery/worker-threads.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import { createResources, type Resources } from './budget.ts'
import { createEventHistory } from './event-history.ts'
import { HeldFilePolicy, heldFileLogger } from './held-file-policy.ts'
import type { RunningSubsystems } from './running.ts'

/** The maximum total size of the idle buffers that each pool keeps for reuse. */
const IDLE_BUFFER_BYTES_MAX = 16 * 1024 * 1024
const POOL_TRIM_MS = 60_000
/** The minimum is small because a Fetch response holds one buffer per partition, often for a single small batch. */
const FETCH_BUFFER_BYTES_MIN = 2 * 1024

export interface BrokerOptions extends Pick<SourceOptions, 'dialSource'> {
  readonly config: Config
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  readonly log: Log
  readonly logControl: LogControl
  readonly version: string
  /** The Git commit of the running code. Default: unknown. */
  readonly revision?: string
  /** A disk error after which nothing may be acknowledged: the process must exit without a graceful shutdown. */
  readonly onFatal: (error: DiskError) => void
  /** Called when the broker should stop: it was decommissioned, or it has formed a second cluster (`error`). */
  readonly onLeft?: (error?: Error) => void
  /** Where compaction runs. Default: a worker thread, which can only access the real disk. */
  readonly compaction?: CompactionRunner
  /** Where logs are checked after an unclean shutdown. Default: on the event loop, when each log is opened. */
  readonly logChecker?: LogChecker
  /** Whether the schema registry parses and compares schemas in a worker thread. Default: on the event loop. */
  readonly hasSchemaThread?: boolean
  /** Whether worker threads validate large batches and upload from the real disk. Default: the event loop does. */
  readonly hasBulkThreads?: boolean
  /** Existing metrics to use, if the logger already counts its log lines in them. Default: new metrics. */
  readonly metrics?: BrokerMetrics
  /** The inter-broker transport. Default: TCP. */
  readonly sockets?: Sockets
  /** For a simulation, whose clients use the inter-broker transport: whether a peer counts as a client. */
  readonly isClientPeer?: (brokerId: number) => boolean
  /** Stores the console history; null keeps it in memory. Default: LevelDB on the real disk, otherwise null. */
  readonly historyBackend?: HistoryBackend | null
  /** Opens `remote.storage.url`. Default: S3 or the file system. */
  readonly openStore?: OpenStore
  /** Sends notifications. Default: Node's HTTP client. */
  readonly sendHttp?: SendHttp
  /** The testkit's fault injection. A production broker has none. */
  readonly testHooks?: TestHooks
}

/** Accessors for what changes while the broker runs. */
export interface BrokerState {
  /** The effective settings, dynamic ones included. */
  readonly settings: () => ConfigValues
  /** Returns the broker's subsystems, or null during startup and shutdown. */
  readonly running: () => RunningSubsystems | null
  /** Like `running`, but also during startup and shutdown, while the subsystems exist. */
  readonly parts: () => RunningSubsystems | null
  /** The advertised `host:port` of the first listener. */
  readonly kafkaAddress: () => string
}

/** The options that the context replaces with instrumented versions. */
type Instrumented = 'disk' | 'log' | 'metrics'

/** The dependencies that all subsystems share, from the broker's construction to its shutdown. */
export interface BrokerContext
  extends BrokerState,
    Resources,
    Pick<BrokerOptions, 'config' | 'clock' | 'prng' | 'onFatal'> {
  readonly options: Omit<BrokerOptions, Instrumented>
  readonly disk: Disk
  readonly heldFiles: HeldFilePolicy
  readonly log: Log
  readonly nodeId: number
  readonly metrics: BrokerMetrics
  readonly repeated: RepeatedLines
  readonly lastError: LastError
  readonly uncleanElections: UncleanElections
  readonly tasks: PeriodicTasks
  readonly events: EventHistory
  /** Adds an event to the cluster's history. */
  readonly addEvent: (draft: EventDraft) => void
  readonly auditTrail: AuditTrail
  /** Records audit events; null if the audit log is disabled. */
  readonly audit: AuditEvents | null
  /** Buffers for incoming frames. */
  readonly pool: BufferPool
  /** Buffers for Fetch responses. */
  readonly fetchPool: BufferPool
}

/** What observes the broker, from its construction to its shutdown. */
export interface Monitoring {
  readonly runtime: RuntimeMonitor
  readonly view: LocalView
  readonly clusterView: ClusterView
  readonly viewServices: RpcHandlers<keyof ViewServices>
  readonly diagnosis: DiagnosisService
  readonly notifier: Notifier
  readonly diskProbe: DiskProbe
  readonly health: Health
  readonly instruments: Instruments
  /** The memory of the machine, or the container's limit. */
  readonly memoryBytes: number
}

export function createContext(options: BrokerOptions, state: BrokerState): BrokerContext {
  const { config, clock, prng, onFatal } = options
  const { settings, running, parts, kafkaAddress } = state
  const metrics = options.metrics ?? createBrokerMetrics(clock, config.values['metrics.enabled'])
  const logLineReporter = bindLogLines(metrics)
  const repeated = new RepeatedLines(clock, () => logLineReporter.suppressed())
  const lastError = new LastError(clock)
  const watchedLog = lastError.watch(options.log)
  const onFailure = bindTaskFailures(metrics, watchedLog, repeated)
  const tasks = new PeriodicTasks({ clock, onFailure })
  const { events, addEvent, log } = createEventHistory({ config, clock, log: watchedLog }, state, tasks)
  const heldFiles = new HeldFilePolicy({ clock, onDelayed: heldFileLogger(log.named('disk'), repeated) })
  const waitingDisk = options.disk.withHeldFileWait?.(heldFiles.mayWait, heldFiles.onWritten) ?? options.disk
  const disk = measuredDisk(options.testHooks?.disk(waitingDisk) ?? waitingDisk, { clock, log, metrics, repeated })
  const auditTrail = new AuditTrail({ disk, clock, tasks, log, values: config.values, metrics, repeated })
  return {
    options,
    config,
    clock,
    prng,
    onFatal,
    settings,
    running,
    parts,
    kafkaAddress,
    events,
    addEvent,
    log,
    nodeId: config.values['node.id'],
    disk,
    heldFiles,
    metrics,
    repeated,
    lastError,
    uncleanElections: new UncleanElections(),
    tasks,
    auditTrail,
    audit: auditTrail.events,
    pool: new BufferPool(IDLE_BUFFER_BYTES_MAX),
    fetchPool: new BufferPool(IDLE_BUFFER_BYTES_MAX, FETCH_BUFFER_BYTES_MIN),
    ...createResources(config)
  }
}

export function startPoolTrimming({ tasks, pool, fetchPool }: BrokerContext): PeriodicTask {
  return tasks.repeat({ name: 'buffer_pools', isCritical: false, intervalMs: POOL_TRIM_MS }, () => {
    pool.trim()
    fetchPool.trim()
  })
}

export type HookContext = RequestContext & Pick<PipelineContext, 'exchange' | 'throttledMs'>

export interface HookedHandler {
  readonly api: AnyHandler['api']
  handle(request: object, context: HookContext): HandlerResponse<object> | Promise<HandlerResponse<object>>
}

/** Where the testkit injects faults. Only code that constructs a Broker can pass hooks; no setting or request can. */
export interface TestHooks {
  /** Returns the function that is called instead of the handler. */
  handler(handler: HookedHandler): HookedHandler['handle']
  disk(disk: Disk): Disk
  /** Wraps the inter-broker transport. */
  sockets(sockets: Sockets): Sockets
  /** Called when the broker begins to shut down. */
  stopping(): void
}
