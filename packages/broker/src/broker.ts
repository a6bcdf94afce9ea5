// Puts all parts of the broker together, and starts and stops them in the right order.
import { BufferPool, type Clock, type Disk, type DiskError, type Prng } from '@streambus/base'
import { nodeSystem } from '@streambus/base/node'
import { type BrokerMetrics, createBrokerMetrics, observeHost, RuntimeMonitor } from '@streambus/metrics'
import type { Sockets } from '@streambus/raft/network'
import { type LogConfig, type LogDirectory, type LogProbe, OpenFiles } from '@streambus/storage-log'
import { DiskProbe } from './admin/disk-probe.ts'
import type { Health } from './admin/health.ts'
import type { AdminServer, BoundHttp } from './admin/server.ts'
import { diskLimits } from './config/disk-limits.ts'
import { effectiveValues } from './config/dynamic.ts'
import { parseAddress } from './config/listeners.ts'
import type { Config } from './config/load.ts'
import type { ConfigValues } from './config/schema.ts'
import { topicSettings } from './config/topic.ts'
import type { Commands } from './controller/controller.ts'
import { GroupTimelines } from './coordinator/group/timeline.ts'
import type { ConfigCatalogue } from './handlers/config-catalogue.ts'
import { configChanges } from './handlers/config-changes.ts'
import { createRegistry } from './handlers/index.ts'
import type { CompactionRunner } from './log-dirs/cleaner/runner.ts'
import { DiskWatch } from './log-dirs/disk-watch.ts'
import { LogChecks } from './log-dirs/recovery/log-checks.ts'
import type { LogChecker } from './log-dirs/recovery/worker-threads.ts'
import type { TopicImage } from './metadata/image.ts'
import { countDescriptors, openFilesMax, segmentFilesThatFit } from './net/descriptor-limit.ts'
import type { AuditEvents } from './observability/audit-events.ts'
import { bindDisks } from './observability/bind-disks.ts'
import { bindLog, bindOffline } from './observability/bind-log.ts'
import { bindLogLines } from './observability/bind-log-lines.ts'
import { bindMetadataLog, bindQuorum } from './observability/bind-metadata.ts'
import { bindQuotas } from './observability/bind-quotas.ts'
import { LifecycleLines } from './observability/lifecycle-lines.ts'
import { clientText, type Log, type LogControl } from './observability/log.ts'
import { measuredDisk } from './observability/measured-disk.ts'
import { RepeatedLines } from './observability/repeated-lines.ts'
import { TopicLines } from './observability/topic-lines.ts'
import { type RequestWatch, watchRequests } from './observability/watch-requests.ts'
import { ParkedFetches } from './partition/parked-fetches.ts'
import { PartitionSet } from './partition/partition-set.ts'
import { Pipeline } from './pipeline/pipeline.ts'
import { runSliced } from './scheduling/time-slices.ts'
import { Quotas } from './security/quota/quotas.ts'
import { type ClaimedDirectories, claimLogDirs, markAsLeft } from './startup/open-directories.ts'
import { announcePorts } from './startup/open-ports.ts'
import { registrationOf } from './startup/registration.ts'
import { StartCancelled, stepsUnless, throwIfAborted } from './startup/start-cancelled.ts'
import { listenInstead } from './startup/taken-port.ts'
import { liveAccess } from './wiring/access.ts'
import { accessGaps } from './wiring/access-gaps.ts'
import { liveAdmin } from './wiring/admin.ts'
import { LiveAudit } from './wiring/audit.ts'
import type { LiveCluster } from './wiring/cluster.ts'
import { liveConfigs } from './wiring/configs.ts'
import { liveCoordinators } from './wiring/coordinators.ts'
import { liveHealth } from './wiring/health.ts'
import { connectInstruments, type Instruments, warnOfNoMetrics } from './wiring/instruments.ts'
import { addressText, connectionsOf, type LiveListener, liveListeners, warnOfUnreachable } from './wiring/listeners.ts'
import { LiveView } from './wiring/local-view.ts'
import { logDirViews } from './wiring/log-dirs.ts'
import { openUpkeep } from './wiring/log-maintenance.ts'
import { createMetadata, type LiveMetadata } from './wiring/metadata.ts'
import { openPeers } from './wiring/peers.ts'
import type { Running } from './wiring/running.ts'
import { LiveSchemas, type SchemaThreadOption } from './wiring/schemas.ts'
import { tlsChangeProblem } from './wiring/tls-change-check.ts'
import { LiveDoors } from './wiring/transports.ts'

/** Idle buffers kept for reuse by sockets and by fetches. */
const IDLE_BUFFER_BYTES_MAX = 16 * 1024 * 1024
/** Topics are not created into less free space than this. */
const ROOM_BYTES_MIN = 1024 * 1024

export interface BrokerOptions extends SchemaThreadOption {
  readonly config: Config
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  readonly log: Log
  readonly logControl: LogControl
  readonly version: string
  /** The commit of Git that runs. Default: it is not known. */
  readonly revision?: string
  /** A disk error after which nothing may be acknowledged: the process must end now, without an orderly stop. */
  readonly onFatal: (error: DiskError) => void
  /** It was taken out of its cluster, and has nothing to do any more. */
  readonly onLeft?: () => void
  /** Where compaction runs. Default: a thread, which sees the real disk and no other. */
  readonly compaction?: CompactionRunner
  /** Where logs are checked after an unclean stop. Default: on the event loop, each when it is opened. */
  readonly logChecker?: LogChecker
  /** Counts log lines, if the log was given a hook. */
  readonly metrics?: BrokerMetrics
  /** Between brokers. Default: TCP. */
  readonly sockets?: Sockets
}

export interface Addresses {
  /** Bound port of each listener, in the order of the setting. */
  readonly kafka: readonly { readonly host: string; readonly port: number }[]
  /** Null when the admin port is turned off. */
  readonly admin: BoundHttp | null
  /** Null when the schema registry has no port of its own. */
  readonly schemaRegistry: BoundHttp | null
  /** Where the data is, as in `log.dirs`, and whether there was none before. */
  readonly logDirs: readonly { readonly path: string; readonly isNew: boolean }[]
}

/**
 * The composition root: picks the implementations, connects probes to metrics, and owns the order of start and stop.
 *
 * Start: lock and claim directories, take the clean marker, replay metadata, register, open logs, listen.
 * Stop: no new requests, answers leave, logs synced and closed, checkpoints, and last the clean marker.
 */
export class Broker {
  readonly metrics: BrokerMetrics
  readonly #options: BrokerOptions & { readonly audit: AuditEvents | null }
  readonly #view: LiveView
  readonly #repeated: RepeatedLines
  readonly #lifecycle: LifecycleLines
  readonly #runtime: RuntimeMonitor
  readonly #diskProbe: DiskProbe
  readonly #health: Health
  readonly #pool = new BufferPool(IDLE_BUFFER_BYTES_MAX)
  readonly #fetchPool = new BufferPool(IDLE_BUFFER_BYTES_MAX)
  readonly #directories: LogDirectory[] = []
  #settings: ConfigValues
  #clusterId: string | null = null
  #listeners: readonly LiveListener[] = []
  #admin: AdminServer | null = null
  #running: Running | null = null
  #requests: RequestWatch | null = null
  readonly #audit: LiveAudit
  #doors: LiveDoors | null = null
  #ports: ReturnType<typeof announcePorts> = () => []
  readonly #openFiles = new OpenFiles(segmentFilesThatFit(openFilesMax()))
  readonly #instruments: Instruments
  readonly schemas: LiveSchemas

  constructor(options: BrokerOptions) {
    const { config, clock, version } = options
    this.#settings = config.values
    this.metrics = options.metrics ?? createBrokerMetrics(clock, config.values['metrics.enabled'])
    const lines = bindLogLines(this.metrics)
    this.#repeated = new RepeatedLines(clock, () => lines.suppressed())
    const disk = measuredDisk(options.disk, { ...options, metrics: this.metrics, repeated: this.#repeated })
    this.#audit = new LiveAudit({
      ...options,
      disk,
      values: config.values,
      metrics: this.metrics,
      repeated: this.#repeated
    })
    this.#options = { ...options, disk, audit: this.#audit.events }
    this.#lifecycle = new LifecycleLines(options.log, clock)
    const maxDescriptors = openFilesMax() ?? 0
    this.#runtime = new RuntimeMonitor(this.metrics, { clock, openDescriptors: countDescriptors, maxDescriptors })
    observeHost(this.metrics, nodeSystem)
    this.metrics.serveCompatibility(() => this.#settings['metrics.compat.enable'])
    this.metrics.cacheFor(() => this.#settings['metrics.cache.ms'])
    this.#view = new LiveView({
      brokerId: config.values['node.id'],
      rack: config.values['broker.rack'] || null,
      version,
      revision: options.revision ?? '',
      environment: config.values['environment'],
      startedWallMs: clock.wallMs(),
      startedMonotonicMs: clock.monotonicMs(),
      clock,
      disk,
      listeners: () =>
        this.#listeners.map(({ name, listener, connectionsMax }) => {
          const { isListening, connectionCount: connections, pendingCount } = listener
          return { name, ...listener.advertised, isListening, connections, connectionsMax, pendingCount }
        })
    })
    this.#diskProbe = new DiskProbe(disk, clock)
    const timeLimitMs = (): number => this.#settings['admin.health.timeout.ms']
    this.#health = liveHealth({
      view: this.#view,
      metrics: this.metrics,
      clock,
      disk: this.#diskProbe,
      timeLimitMs,
      uncleanablePartitions: () => this.#running?.upkeep.cleaner.uncleanableCount ?? 0,
      accessGaps: () => (this.#running === null ? [] : accessGaps(config, this.#running.controller.image))
    })
    this.#instruments = connectInstruments({
      metrics: this.metrics,
      view: this.#view,
      clock,
      settings: () => this.#settings,
      listeners: () => this.#listeners,
      pools: { input: this.#pool, output: this.#fetchPool },
      openFiles: this.#openFiles
    })
    this.schemas = new LiveSchemas({
      ...this.#options,
      settings: () => this.#settings,
      repeated: this.#repeated,
      metrics: this.metrics,
      kafkaAddress: () => this.#kafkaAddress(),
      running: () => this.#whileRunning()
    })
  }

  /** Null until the log directories were asked. Stays, for the last lines of the log. */
  get clusterId(): string | null {
    return this.#clusterId
  }

  /** For simulations, which look after each event whether what must hold does; null before the start, and after it. */
  get parts(): Running | null {
    return this.#running
  }

  /**
   * Resolves when clients can connect. Rejects with a sentence for the operator, or with StartCancelled soon after
   * `cancelled` is aborted; then nothing is left behind.
   */
  async start(cancelled: AbortSignal | null = null): Promise<Addresses> {
    this.#runtime.start()
    if (!this.metrics.isEnabled) warnOfNoMetrics(this.#options.log)
    try {
      this.#audit.start()
      const admin = await this.#startAdmin()
      const running = await this.#startStorage(cancelled)
      throwIfAborted(cancelled)
      const kafka = await this.#startListeners(running)
      const schemaRegistry = await this.schemas.start()
      await running.peers?.ready(connectionsOf(this.#listeners))
      this.#view.setStatus('running')
      const logDirs = this.#view.logDirectories().map(({ path, isNew = false }) => ({ path, isNew }))
      this.#ports = announcePorts(this.#options, { kafka, admin, schemaRegistry }, running)
      const addresses = { kafka: kafka.map(addressText), admin: admin === null ? null : addressText(admin) }
      this.#lifecycle.started({ ...addresses, logDirs: logDirs.map(({ path }) => path) })
      const isRunning = (): boolean => this.#view.status() === 'running'
      void warnOfUnreachable(this.#listeners, { ...this.#options, isRunning, isContainer: process.pid === 1 })
      return { kafka, admin, schemaRegistry, logDirs }
    } catch (error) {
      if (error instanceof StartCancelled) this.#lifecycle.cancelled()
      else this.#lifecycle.notStarted(error as Error)
      await this.stop({ isClean: false })
      throw error
    }
  }

  /** Answers under way leave within `shutdown.grace.ms`. Unclean: nothing is synced, as after a crash. */
  async stop({ isClean }: { readonly isClean: boolean } = { isClean: true }): Promise<void> {
    const graceMs = isClean ? this.#settings['shutdown.grace.ms'] : 0
    this.#view.setStatus('stopping')
    this.#lifecycle.stopping()
    if (isClean) await this.#running?.peers?.handOver()
    const stopping = [this.schemas, ...this.#listeners.map(({ listener }) => listener)].map(part => part.stop(graceMs))
    this.#running?.parked.releaseAll()
    this.#running?.coordinators.close('NOT_COORDINATOR')
    await Promise.all(stopping)
    // Whoever runs the broker hears of it when all is closed, and can start another one.
    const failure = await this.#stopStorage(isClean).catch((error: unknown) => error ?? null)
    this.#running = null
    for (const directory of this.#directories.splice(0)) directory.release()
    await this.#admin?.stop(graceMs)
    await this.#requests?.close({ isClean })
    this.#doors?.stop()
    this.#audit.stop()
    this.#runtime.stop()
    this.#view.setStatus('stopped')
    this.#repeated.flush()
    this.#lifecycle.stopped({ isClean: isClean && failure === null })
    if (failure !== null) throw failure
  }

  /** Closes every port and connection before it returns, and nothing else: for a process that must end now. */
  disconnect(): void {
    for (const { listener } of this.#listeners) listener.disconnect()
    this.#admin?.disconnect()
    this.schemas.disconnect()
  }

  async #startAdmin(): Promise<Addresses['admin']> {
    const { config } = this.#options
    if (config.adminListener === null) return null
    this.#admin = await liveAdmin(config.adminListener, {
      ...this.#options,
      settings: () => this.#settings,
      view: this.#view,
      ports: () => this.#ports(),
      health: this.#health,
      metrics: this.metrics,
      repeated: this.#repeated,
      schemas: this.schemas,
      running: () => this.#whileRunning(),
      kafkaAddress: () => this.#kafkaAddress()
    })
    return this.#admin.start()
  }

  #left(): void {
    const { disk, log, onLeft } = this.#options
    markAsLeft(disk, this.#directories)
    log.warn('this broker was taken out of its cluster, and stops', { event: 'cluster_left' })
    onLeft?.()
  }

  #whileRunning(): Running | null {
    return this.#view.status() === 'running' ? this.#running : null
  }

  #kafkaAddress(): string {
    return addressText(this.#listeners[0]?.listener.advertised)
  }

  async #startStorage(cancelled: AbortSignal | null): Promise<Running> {
    const { config } = this.#options
    const directories = this.#directories
    const claimed = await claimLogDirs({ ...this.#options, ...config, opened: directories })
    this.#clusterId = claimed.clusterId
    const isClean = directories.every(({ cleanStart }) => cleanStart)
    const { running, checks, begin } = await this.#openStorage(claimed)
    this.#running = running
    const { controller, cluster, diskWatch, upkeep } = running
    this.#view.attach({ ...running, ...claimed })
    diskWatch.start()
    await begin(() => throwIfAborted(cancelled))
    const ownHost = parseAddress(running.peers?.network.address ?? '')?.host ?? ''
    const registration = {
      ...registrationOf(config, ownHost),
      isClean,
      directoryIds: [...claimed.directoryIds.values(), ...claimed.formerIds]
    }
    await cluster.register({ ...registration, clusterId: claimed.clusterId })
    this.#adoptSettings(controller)
    await checks.run(controller.image, cancelled)
    await this.#follow(running, cancelled)
    diskWatch.keepRoom()
    upkeep.start()
    return running
  }

  /** Nothing is read before `begin`, which starts the log of the metadata. */
  async #openStorage(claimed: ClaimedDirectories): Promise<{
    readonly running: Running
    readonly checks: LogChecks
    readonly begin: (goOn: () => void) => Promise<void>
  }> {
    const { config, log } = this.#options
    const { home } = claimed
    const directories = this.#directories
    const logProbe = this.#instruments.logs(bindLog(this.metrics, log.named('log'), this.#repeated))
    for (const { ignored } of directories) for (const file of ignored) logProbe.fileIgnored(file)
    const settings = () => this.#settings
    const common = { ...this.#options, metrics: this.metrics, repeated: this.#repeated, settings }
    const peers = await openPeers({ ...common, ...claimed, pool: this.#pool, onLeft: () => this.#left() })
    const { start: begin, ...metadata } = createMetadata({
      ...common,
      ...claimed,
      peers,
      nodeId: config.values['node.id'],
      onDamage: what => log.error(what, { event: 'metadata_damaged' }),
      quorumProbe: bindQuorum(this.metrics, log.named('metadata')),
      logProbe: this.#instruments.logs(bindMetadataLog(this.metrics, logProbe)),
      controllerProbe: this.#instruments.controller,
      given: config.sources,
      makeRoom: () => this.#running?.diskWatch.makeRoomIn(home.directory) ?? false,
      placement: () => partitions.placement(),
      roomProblem: () => this.#roomProblem(),
      configChanges: (alteration, current) => configChanges(configs, alteration, current)
    })
    const { quorum, controller } = metadata
    const configs: ConfigCatalogue = liveConfigs({ config, image: controller.image })
    const diskWatch: DiskWatch = this.#createDiskWatch((directory, nowMs) => {
      const own = home.logDirectory === directory.path ? (quorum.files?.syncRunningMs(nowMs) ?? 0) : 0
      const probing = this.#diskProbe.runningMs(directory.path, nowMs)
      return Math.max(own, probing, partitions.syncRunningMs(directory, nowMs))
    })
    const checks = this.#createChecks(logProbe)
    const parts = { logProbe, diskWatch, claimed, checks, peers, settingsOf: metadata.settingsOf }
    const partitions: PartitionSet = this.#createPartitions(parts)
    const upkeep = openUpkeep({ ...common, directories, partitions, diskWatch, peers })
    const timelines = new GroupTimelines()
    const { retentionClock } = upkeep
    const on = { controller, partitions, retentionClock, timelines, others: peers }
    const coordinators = liveCoordinators({ ...common, ...on })
    peers?.serve(new Map([...coordinators.transactions.services(), ...this.schemas.services()]))
    const parked = new ParkedFetches()
    const running = {
      ...metadata,
      directories,
      configs,
      partitions,
      diskWatch,
      upkeep,
      parked,
      coordinators,
      timelines,
      peers
    }
    return { running, checks, begin }
  }

  /** Opens what the metadata has, and from then on whatever it says. */
  async #follow(running: Running, cancelled: AbortSignal | null): Promise<void> {
    const { controller, partitions, coordinators, peers } = running
    const { image } = controller
    const { clock } = this.#options
    const topics = [...image.topics()]
    const names = topics.map(({ name }) => name)
    await runSliced(clock, stepsUnless(cancelled, partitions.applySteps(image, names)))
    await runSliced(clock, stepsUnless(cancelled, partitions.straySteps(image)))
    await partitions.lateSyncs.over()
    await controller.assignDirectories(this.#view.brokerId, partitions.takeAssignments())
    peers?.replication.start(partitions)
    coordinators.start()
    const topicLines = new TopicLines(this.#options.log.named('metadata'), image)
    controller.onImage(changed => {
      this.#adoptSettings(controller)
      topicLines.changed(changed, image)
      const applied = partitions.follow(image, changed)
      const adopt = (): void => {
        coordinators.adopt()
        // Nobody waits for it: its answer comes when this change is carried out.
        void controller.assignDirectories(this.#view.brokerId, partitions.takeAssignments())
      }
      if (applied === null) adopt()
      return applied?.then(adopt) ?? null
    }, topics)
  }

  #createDiskWatch(syncRunningMs: (directory: LogDirectory, nowMs: number) => number): DiskWatch {
    const { disk, clock, log, onFatal } = this.#options
    const paths = this.#directories.map(({ path }) => path)
    return new DiskWatch({
      disk,
      clock,
      directories: this.#directories,
      syncRunningMs,
      limits: () => diskLimits(this.#settings),
      probe: bindDisks(this.metrics, { log: log.named('disk'), repeated: this.#repeated }, paths),
      onStuck: onFatal
    })
  }

  #createChecks(probe: LogProbe): LogChecks {
    const { disk, clock, logChecker: checker = null } = this.#options
    const configOf = (topic: TopicImage): LogConfig => topicSettings(topic.configs, this.#settings).log
    const checks = new LogChecks({ disk, clock, directories: this.#directories, checker, probe, configOf })
    this.#view.recovering(() => checks.progress())
    return checks
  }

  #createPartitions(parts: {
    readonly logProbe: LogProbe
    readonly diskWatch: DiskWatch
    readonly claimed: ClaimedDirectories
    readonly checks: LogChecks
    readonly peers: LiveCluster | null
    readonly settingsOf: LiveMetadata['settingsOf']
  }): PartitionSet {
    const { logProbe, diskWatch, claimed, checks, peers, settingsOf } = parts
    const { config, disk, clock, prng, log, onFatal } = this.#options
    return new PartitionSet({
      disk,
      syncsLater: true,
      clock: peers?.clock.ofLogs ?? clock,
      nodeId: config.values['node.id'],
      directories: this.#directories,
      idOf: ({ path }) => claimed.directoryIds.get(path) ?? '',
      lostIds: new Set([...config.values['log.dirs.lost'], ...claimed.formerIds]),
      stateOf: directory => diskWatch.stateOf(directory),
      buffers: this.#fetchPool,
      openFiles: this.#openFiles,
      probe: this.#instruments.partitions,
      logProbe,
      settingsOf,
      onFatal,
      jitterShare: () => prng.u32() / 2 ** 32,
      onOffline: bindOffline(this.metrics, log),
      ...(peers !== null && { replication: peers.replication }),
      onDeletable: partition => this.#running?.upkeep.housekeeping.retainSoon(partition),
      checkedLog: directory => checks.take(directory),
      onStray: directory =>
        log.warn('a directory that belongs to no topic was set aside', { event: 'stray_directory', directory })
    })
  }

  /** Null when new partitions fit: each needs a directory and some small files at once. */
  #roomProblem(): string | null {
    const { disk } = this.#options
    const full = this.#running?.diskWatch.fullFor(this.#running.quorum.directory) ?? null
    if (full !== null) return full
    const free = Math.max(...this.#directories.map(({ path }) => disk.space(path).availableBytes))
    return free >= ROOM_BYTES_MIN
      ? null
      : `${free} bytes are free in log.dirs, ${ROOM_BYTES_MIN} are needed: free space`
  }

  /** Dynamic settings take effect with the record that changed them. */
  #adoptSettings({ image }: Commands): void {
    const { config } = this.#options
    const broker = image.configsOf('broker', String(config.values['node.id']))
    const clusterDefault = image.configsOf('broker', '')
    const isChanged = broker.size > 0 || clusterDefault.size > 0 || this.#settings !== config.values
    if (!isChanged) return
    this.#settings = effectiveValues(config, { broker, clusterDefault })
    this.#doors?.reread()
  }

  async #startListeners(running: Running): Promise<Addresses['kafka']> {
    const { controller, cluster, configs, partitions, parked, coordinators, directories, peers } = running
    const { groups, transactions } = coordinators
    const { config, clock, log, audit } = this.#options
    const { values } = config
    const { metrics } = this
    const reports = { log: log.named('security'), repeated: this.#repeated, image: controller.image }
    const accessOf = liveAccess({ config, metrics, audit, ...reports })
    const registry = createRegistry({
      hasAuthorizer: accessOf !== null,
      localProblem: change => tlsChangeProblem({ ...this.#options, configs, image: controller.image }, change),
      nodeId: values['node.id'],
      configs,
      controller,
      cluster,
      partitions,
      ...peers?.dependencies,
      groups: groups.coordinator,
      offsetsTopic: groups.topic,
      transactions,
      parked,
      schemas: this.schemas.checks,
      desk: running.desk,
      logDirs: () => logDirViews(directories, this.#view.logDirectories(), partitions),
      probe: this.#instruments.partitions,
      clock,
      settings: () => this.#settings,
      onStorageError: ({ topic, index }, error) => {
        const fields = { event: 'read_failed', topic, partition: index, err: error }
        const line = { log, level: 'error', message: 'a log cannot be read', fields } as const
        this.#repeated.remind(`read ${topic}-${index}`, line)
      }
    })
    this.#requests = await watchRequests({
      ...this.#options,
      metrics: this.metrics,
      apis: registry.apis(),
      settings: () => this.#settings,
      waits: this.#instruments.waits,
      clusterId: controller.image.clusterId,
      topicNames: id => controller.image.topicById(id)?.name,
      repeated: this.#repeated
    })
    const pipeline = new Pipeline({
      registry,
      probe: this.#audit.watching(this.#requests.probe, registry.apis(), controller.image),
      clock: this.#instruments.requestClock,
      accessOf,
      quotas: new Quotas(controller.image.quotas, bindQuotas(metrics, controller.image)),
      onBug: (api, error, { session, correlationId, clientId }) => {
        const who = { request_id: `${session.connectionId}-${correlationId}`, api, client_id: clientText(clientId) }
        log.error('a request handler failed', { event: 'handler_failed', ...who, err: error as Error })
      }
    })
    const doors = new LiveDoors({ ...this.#options, controller, metrics, repeated: this.#repeated })
    this.#doors = doors
    await doors.open()
    this.#listeners = liveListeners({
      ...this.#options,
      repeated: this.#repeated,
      instruments: this.#instruments,
      pool: this.#pool,
      execute: (frame, session, exchange) => pipeline.execute(frame, session, exchange),
      doorOf: listener => doors.of(listener),
      authenticateOf: listener => doors.authenticateOf(listener),
      clusterAddress: peers === null ? null : parseAddress(peers.network.address)
    })
    const bound = await Promise.all(this.#listeners.map(({ listener }) => listenInstead(() => listener.start(), clock)))
    return bound.slice(0, config.listeners.length)
  }

  /** Resolves with what kept a log from being closed clean. */
  async #stopStorage(isClean: boolean): Promise<unknown> {
    if (this.#running === null) return null
    const { directories, quorum, controller, partitions, upkeep, diskWatch, peers } = this.#running
    await upkeep.stop()
    if (isClean) await Promise.all([controller.settled(), ...directories.map(({ journal }) => journal.settle())])
    // Until here: what the stop waits for may be a sync that never ends.
    diskWatch.stop()
    this.#diskProbe.close()
    if (isClean) for (const { ballast } of this.#directories) ballast.drop()
    peers?.stop()
    const failure = partitions.close(isClean)
    await quorum.close(isClean)
    if (isClean && failure === null) {
      upkeep.housekeeping.saveCheckpoints()
      for (const { ballast } of this.#directories) ballast.takeOn()
      for (const directory of directories) directory.markClean(quorum.status.term)
    }
    return failure
  }
}
