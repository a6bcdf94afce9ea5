// Creates the read-only views of this broker and the cluster, the health checks, the reporters of the
// subsystems, and the console's history archive.

import { nodeDisk, nodeSystem } from '@streambus/base/node'
import { SharedResult } from '@streambus/base/scheduling'
import type { ProbeFacts } from '@streambus/diagnosis'
import { observeHost, RuntimeMonitor, usableMemoryBytes } from '@streambus/metrics'
import { HISTORY_DIRECTORY } from '@streambus/storage-log'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import type { DiagnosisService } from '../../cluster-view/diagnosis/diagnosis-service.ts'
import { GatheringView } from '../../cluster-view/gathering-view.ts'
import type { EventTable } from '../../cluster-view/history/event-table.ts'
import { LocalView } from '../../cluster-view/local-view.ts'
import { type ViewServicesOptions, viewServices } from '../../cluster-view/view-services.ts'
import { accessControlWarnings } from '../../config/authorizer.ts'
import { DiskProbe } from '../../http/disk-probe.ts'
import type { Health } from '../../http/health.ts'
import { createHealth } from '../../http/health-checks.ts'
import { HistoryArchive } from '../../http/history/history-archive.ts'
import { levelBackend } from '../../http/history/level-backend.ts'
import { orphanedTopics } from '../../metadata/mirror-table.ts'
import { unsafeVersionWarning } from '../../metadata/protocol-version.ts'
import { countDescriptors } from '../../net/descriptor-limit.ts'
import { connectInstruments } from '../../observability/instruments.ts'
import type { KafkaExporter } from '../../observability/metrics/kafka-exporter.ts'
import { bindMirrors } from '../../observability/metrics/mirrors.ts'
import { trafficOf } from '../../observability/metrics/traffic.ts'
import type { EndToEndProbe } from '../../observability/probe/end-to-end-probe.ts'
import type { OtherBrokers } from '../../rpc/other-brokers.ts'
import { SHARE_GROUP_VERSION } from '../../rpc/table.ts'
import type { BrokerContext, BrokerOptions, Monitoring } from './context.ts'
import { createDiagnosis } from './diagnosis.ts'
import type { BrokerListener } from './network.ts'
import { createNotifier } from './notifier.ts'
import { otherBrokersOf, type RunningSubsystems } from './running.ts'

/** Accessors for what the broker creates during startup. */
interface Observed {
  readonly listeners: () => readonly BrokerListener[]
  readonly probe: () => ProbeFacts | null
}

export function createMonitoring(context: BrokerContext, observed: Observed): Monitoring {
  const { disk, clock, metrics, settings, parts, pool, fetchPool, openFiles, tasks } = context
  const { isClientPeer } = context.options
  const runtime = new RuntimeMonitor(metrics, { clock, openDescriptors: countDescriptors })
  observeHost(metrics, nodeSystem)
  metrics.serveCompatibility(() => settings()['metrics.compat.enable'])
  metrics.serveUnused(() => settings()['metrics.unused.series.enable'])
  metrics.cacheFor(() => settings()['metrics.cache.ms'])
  const view = createLocalView(context, observed)
  const diskProbe = new DiskProbe(disk, clock)
  const healthSources = healthSourcesOf(context, { view, diskProbe })
  const health = createHealth(healthSources)
  const hasShareGroups = (): boolean => (parts()?.controller.image.protocolVersion ?? 0) >= SHARE_GROUP_VERSION
  const instruments = connectInstruments({
    metrics,
    clock,
    tasks,
    settings,
    pool,
    fetchPool,
    openFiles,
    clientBudget: context.clientBudget,
    ...(isClientPeer && { isClientPeer }),
    view,
    listeners: observed.listeners,
    image: () => parts()?.controller.image,
    waitingLeaders: () => parts()?.partitions.leadershipsWithWaiters ?? []
  })
  bindMirrors(metrics, () => {
    const broker = parts()
    const orphans = broker?.isActiveController() === true ? orphanedTopics(broker.controller.image) : []
    return { mirrors: broker?.mirrors.loaded?.status.sampled ?? [], orphans }
  })
  const { clients } = instruments
  const { clusterView, viewServices: services } = createClusterView({
    view,
    clients,
    clock,
    health,
    metrics,
    hasShareGroups,
    others: otherBrokersOf(parts),
    diagnosis: () => diagnosis.current(),
    history: options => context.events.list(options)
  })
  const notifier = createNotifier(context, () => diagnosis.current())
  const diagnosis: DiagnosisService = createDiagnosis(
    context,
    { view, clusterView, diskProbe, notifier, instruments },
    healthSources
  )
  serveKafkaExporter(context, view, clusterView)
  return {
    runtime,
    view,
    clusterView,
    viewServices: services,
    diskProbe,
    health,
    instruments,
    diagnosis,
    notifier,
    memoryBytes: usableMemoryBytes(nodeSystem)
  }
}

function healthSourcesOf(
  { config, clock, metrics, settings, parts }: BrokerContext,
  { view, diskProbe }: Pick<Monitoring, 'view' | 'diskProbe'>
): Parameters<typeof createHealth>[0] {
  return {
    view,
    metrics,
    clock,
    disk: diskProbe,
    timeLimitMs: () => settings()['admin.health.timeout.ms'],
    uncleanablePartitions: () => parts()?.maintenance.cleaner.uncleanableCount ?? 0,
    accessGaps() {
      const image = parts()?.controller.image
      return image === undefined ? [] : accessControlWarnings(config, image)
    },
    versionWarning() {
      const image = parts()?.controller.image
      return image === undefined ? null : unsafeVersionWarning(image)
    }
  }
}

function serveKafkaExporter(context: BrokerContext, view: LocalView, cluster: ClusterView): void {
  const { clock, metrics, settings, running, repeated, log } = context
  const onError = (err: Error): void => {
    const fields = { event: 'kafka_exporter_failed', err }
    repeated.remind('exporter', { log, level: 'error', message: "failed to compute kafka_exporter's series", fields })
  }
  let exporter: KafkaExporter | null = null
  metrics.serveExtra(async () => {
    if (!settings()['metrics.kafka.exporter.enable'] || running()?.isActiveController() !== true) {
      exporter = null
      return []
    }
    const exporterModule = await import('../../observability/metrics/kafka-exporter.ts')
    exporter ??= new exporterModule.KafkaExporter({ view, cluster, clock, metrics, onError })
    return exporter.series(settings()['metrics.series.max'])
  })
}

/** Rejects with ConfigErrors if the probe lacks a setting that its listener requires. */
export async function createEndToEndProbe(context: BrokerContext, view: LocalView): Promise<EndToEndProbe> {
  const { config, disk, clock, log, metrics, tasks } = context
  const probeModule = await import('../../observability/probe/end-to-end-probe.ts')
  return new probeModule.EndToEndProbe({ config, disk, clock, tasks, log, metrics, view })
}

function createLocalView(context: BrokerContext, { listeners, probe }: Observed): LocalView {
  const { config, nodeId, clock, disk } = context
  const { version, revision = '' } = context.options
  return new LocalView({
    brokerId: nodeId,
    rack: config.values['broker.rack'] || null,
    version,
    revision,
    environment: config.values['environment'],
    startedWallMs: clock.wallMs(),
    startedMonotonicMs: clock.monotonicMs(),
    clock,
    disk,
    probe,
    listeners: () =>
      listeners().map(({ name, listener, isInterBroker }) => {
        const { isListening, connectionCount: connections, connectionsMax, pendingCount } = listener
        const { host, port } = listener.advertised
        return { name, host, port, isListening, isInterBroker, connections, connectionsMax, pendingCount }
      })
  })
}

/** Health checks write to the disk, so the consoles of all brokers share a result for this long. */
const HEALTH_CACHE_MS = 5_000

interface ClusterViewOptions
  extends Pick<BrokerContext, 'clock' | 'metrics'>,
    Required<Pick<ViewServicesOptions, 'clients'>>,
    Pick<ClusterView, 'diagnosis' | 'history'> {
  readonly view: BrokerView
  readonly health: Health
  readonly others: Pick<OtherBrokers, 'call'>
  readonly hasShareGroups: () => boolean
}

/** Creates the view of the whole cluster, and the services through which other brokers see this one. */
export function createClusterView(options: ClusterViewOptions): Pick<Monitoring, 'clusterView' | 'viewServices'> {
  const { view, clients, clock, health, metrics, others, hasShareGroups, diagnosis, history } = options
  const checks = new SharedResult({ clock, ttlMs: HEALTH_CACHE_MS, compute: async () => (await health.run()).checks })
  const local = viewServices({ view, clients, checks: () => checks.get(), traffic: () => trafficOf(metrics) })
  const clusterView = new GatheringView({ view, clock, local, others, hasShareGroups, diagnosis, history })
  return { clusterView, viewServices: local }
}

/** Creates the console's history archive, or null if none is stored. `options.disk` must not be a MeasuredDisk. */
export function createHistoryArchive(
  options: BrokerOptions,
  running: RunningSubsystems,
  events: EventTable
): HistoryArchive | null {
  const { config, disk, clock, log } = options
  const { historyBackend: backend = disk === nodeDisk ? levelBackend(disk, clock) : null } = options
  const bytesMax = config.values['console.history.max.bytes']
  // Use the log directory that has the metadata log, because it stays the same when log.dirs is reordered.
  const metadataDir = running.directories.find(({ path }) => running.quorum.directory.startsWith(`${path}/`))
  if (backend === null || bytesMax === 0 || metadataDir === undefined) return null
  const state = running.diskWatch.stateOf(metadataDir)
  return new HistoryArchive({
    backend,
    // The extra subdirectory hides LevelDB's .log files from dump-log, which would mistake them for segments.
    directory: `${metadataDir.path}/${HISTORY_DIRECTORY}/leveldb`,
    clock,
    log: log.named('history'),
    timelines: running.timelines,
    events,
    bytesMax,
    isStalled: () => state.isStalled,
    diskProblem: () => (state.isStalled ? null : (state.rejection ?? state.failing))
  })
}
