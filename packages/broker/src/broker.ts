// Starts and stops the broker's subsystems in the right order.

import { mayBeInUse, STARTUP_HELD_FILE_WAIT_MS } from '@streambus/base'
import { type PeriodicTask, waitAtMost } from '@streambus/base/scheduling'
import type { BrokerMetrics } from '@streambus/metrics'
import type { LogDirectory } from '@streambus/storage-log'
import { EffectiveSettings } from './config/dynamic.ts'
import { addressText } from './config/listeners.ts'
import { staticDefaultsOf, writeStaticDefaults } from './config/static-defaults.ts'
import { balanceSettingWarning } from './controller/balance/settings.ts'
import { markerOf } from './controller/quorum/meta-properties.ts'
import { markAsSecondCluster } from './controller/quorum/second-cluster.ts'
import { retentionSettingWarning } from './controller/topic-deletion.ts'
import { type ReleasedNames, withReleasedNames } from './deprecated.ts'
import type { GatewayServer } from './http/gateway/gateway-server.ts'
import { HistoryRecorder } from './http/history/history-recorder.ts'
import type { SchemaService } from './http/schema-registry/schema-service.ts'
import type { AdminServer, BoundHttpAddress } from './http/server.ts'
import { MetadataPublisher } from './metadata/publisher.ts'
import { warnOfNoMetrics } from './observability/instruments.ts'
import { metadataChangeLog } from './observability/logs/cluster-events.ts'
import { LifecycleLines } from './observability/logs/lifecycle.ts'
import type { EndToEndProbe } from './observability/probe/end-to-end-probe.ts'
import { checkClientPorts, listenOrReclaim } from './server/startup/check-ports.ts'
import { isCleanRestart, provenEpoch } from './server/startup/clean-restart.ts'
import { registrationOf } from './server/startup/identity.ts'
import { ListenerSecurity } from './server/startup/listener-security.ts'
import { claimLogDirs, markAsDecommissioned } from './server/startup/open-directories.ts'
import { announcePorts, warnOfUnreachable } from './server/startup/open-ports.ts'
import { StartCancelled, throwIfAborted } from './server/startup/start-failure.ts'
import { BrokerHistory } from './server/wiring/broker-history.ts'
import {
  type BrokerContext,
  type BrokerOptions,
  createContext,
  type Monitoring,
  startPoolTrimming
} from './server/wiring/context.ts'
import { SHUTDOWN_WAIT_MS } from './server/wiring/held-file-policy.ts'
import { createAdminServer, createGateway, createSchemaService } from './server/wiring/http.ts'
import { createEndToEndProbe, createHistoryArchive, createMonitoring } from './server/wiring/monitoring.ts'
import {
  type BrokerListener,
  connectionsOf,
  createListeners,
  createRequestPipeline,
  type RequestPipeline
} from './server/wiring/network.ts'
import { consoleUrlOf } from './server/wiring/notifier.ts'
import type { RunningSubsystems } from './server/wiring/running.ts'
import { createSubsystems } from './server/wiring/subsystems.ts'

/** How long a graceful shutdown waits for the fates of the last commits. */
const FATES_FLUSH_MS = 1_000
/** How long a graceful shutdown waits for the controller's queued commands. */
const DRAIN_TIMEOUT_MS = 5_000

export type { BrokerOptions }

export interface Addresses {
  /** The bound address of each listener, in the order of `listeners`. */
  readonly kafka: readonly { readonly host: string; readonly port: number }[]
  /** Null when the admin port is disabled. */
  readonly admin: BoundHttpAddress | null
  /** Null when the schema registry has no port of its own. */
  readonly schemaRegistry: BoundHttpAddress | null
  /** Null when the HTTP gateway is disabled. */
  readonly http: BoundHttpAddress | null
  /** The entries of `log.dirs`, and whether each was empty when the broker started. */
  readonly logDirs: readonly { readonly path: string; readonly isNew: boolean }[]
}

/**
 * Owns the order of startup and shutdown; `wiring/` builds the subsystems.
 *
 * Startup: check the ports, lock and claim the log directories, remove the clean-shutdown marker, replay metadata,
 * register, open logs, listen. Shutdown: stop accepting requests, drain responses, fsync and close logs, write
 * checkpoints, then the marker.
 */
export class Broker {
  readonly metrics: BrokerMetrics
  readonly schemas: SchemaService
  readonly #options: BrokerOptions
  readonly #context: BrokerContext
  readonly #monitoring: Monitoring
  readonly #settings: EffectiveSettings
  readonly #lifecycleLog: LifecycleLines
  readonly #history: BrokerHistory
  readonly #directories: LogDirectory[] = []
  #clusterId: string | null = null
  /** Whether this broker's previous process exited without a graceful shutdown. */
  #isAfterCrash = false
  #admin: AdminServer | null = null
  #gateway: GatewayServer | null = null
  /** Records the history that the console shows. Null without an admin port. */
  #recorder: HistoryRecorder | null = null
  #subsystems: (RunningSubsystems & ReleasedNames) | null = null
  #probe: EndToEndProbe | null = null
  #publisher: MetadataPublisher | null = null
  #requests: RequestPipeline | null = null
  #security: ListenerSecurity | null = null
  readonly #tasks: (PeriodicTask | null)[] = []
  #listeners: readonly BrokerListener[] = []
  #ports: ReturnType<typeof announcePorts> = () => []

  constructor(options: BrokerOptions) {
    this.#options = options
    this.#settings = new EffectiveSettings(options.config)
    const context = createContext(options, {
      settings: () => this.#settings.values,
      running: () => (this.#monitoring.view.status() === 'running' ? this.#subsystems : null),
      parts: () => this.#subsystems,
      kafkaAddress: () => addressText(this.#listeners[0]?.listener.advertised)
    })
    this.metrics = context.metrics
    this.#lifecycleLog = new LifecycleLines(options.log, options.clock)
    this.#context = context
    this.#monitoring = createMonitoring(context, {
      listeners: () => this.#listeners,
      probe: () => this.#probe?.facts ?? null
    })
    this.#history = new BrokerHistory(context, this.#monitoring.instruments.clients)
    this.schemas = createSchemaService(context)
  }

  /** Null until startup has locked the log directories. Remains set after shutdown, for the final log messages. */
  get clusterId(): string | null {
    return this.#clusterId
  }

  /** The subsystems, for the invariant checks of simulations. Null before startup and after shutdown. */
  get parts(): (RunningSubsystems & ReleasedNames) | null {
    return this.#subsystems
  }

  /**
   * Resolves when clients can connect. Rejects with a message for the operator, or with StartCancelled soon after
   * `signal` is aborted; in both cases everything is closed again.
   */
  async start(signal: AbortSignal | null = null): Promise<Addresses> {
    const context = this.#context
    const { clock, log } = context
    const { view, runtime, instruments, diagnosis, notifier } = this.#monitoring
    runtime.start()
    if (!this.metrics.isEnabled) warnOfNoMetrics(log)
    context.heldFiles.allow(STARTUP_HELD_FILE_WAIT_MS)
    try {
      context.auditTrail.start()
      if (context.config.values['probe.enabled']) this.#probe = await createEndToEndProbe(context, view)
      if (context.config.values['ssl.keystore.location'] + context.config.values['cluster.ssl.ca.location'] !== '')
        this.#tasks.push((await import('./server/startup/certificate-renewal.ts')).startCertificateRenewal(context))
      this.#tasks.push(startPoolTrimming(context))
      const admin = await this.#startAdmin()
      await checkClientPorts(context.config, clock)
      const subsystems = await this.#openStorage()
      await this.#startStorage(subsystems, signal)
      throwIfAborted(signal)
      const kafka = await this.#startListeners(subsystems)
      const schemaRegistry = await this.schemas.start()
      const http = (await this.#gateway?.start()) ?? null
      await subsystems.peers.ready(connectionsOf(this.#listeners, this.#gateway))
      view.setStatus('running')
      const logDirs = view.logDirectories().map(({ path, isNew = false }) => ({ path, isNew }))
      this.#ports = announcePorts(context, { kafka, admin, schemaRegistry, http }, subsystems)
      this.#lifecycleLog.started({
        kafka: kafka.map(addressText),
        admin: admin === null ? null : addressText(admin),
        logDirs: logDirs.map(({ path }) => path)
      })
      const isRunning = (): boolean => view.status() === 'running'
      const onProblem = (problem: string): void => instruments.clients?.advertisedAddressFailed(problem)
      void warnOfUnreachable(this.#listeners, { clock, log, isRunning, isContainer: process.pid === 1, onProblem })
      this.#probe?.start(subsystems)
      if (admin !== null) diagnosis.start()
      const createArchive = () => createHistoryArchive(this.#options, subsystems, context.events.table)
      this.#history.start(this.#recorder, createArchive, this.#isAfterCrash)
      const consoleUrl = consoleUrlOf(context.config, admin, context.kafkaAddress())
      notifier.start({ clusterId: this.#clusterId ?? '', consoleUrl })
      return { kafka, admin, schemaRegistry, http, logDirs }
    } catch (error) {
      if (error instanceof StartCancelled) this.#lifecycleLog.cancelled()
      else this.#lifecycleLog.notStarted(error as Error)
      await this.stop({ isClean: false })
      throw error
    }
  }

  /** In-flight responses get `shutdown.grace.ms` to drain. An unclean shutdown fsyncs nothing, like a crash. */
  async stop({ isClean }: { readonly isClean: boolean } = { isClean: true }): Promise<void> {
    const { auditTrail, repeated, settings } = this.#context
    const { view, runtime, diagnosis, notifier } = this.#monitoring
    const graceMs = isClean ? settings()['shutdown.grace.ms'] : 0
    // The gateway is a client of the cluster, so its writes can finish only while this broker is running.
    if (this.#gateway !== null) await this.#gateway.stop(graceMs)
    view.setStatus('stopping')
    this.#lifecycleLog.stopping()
    this.#options.testHooks?.stopping()
    this.#probe?.stop()
    for (const task of this.#tasks.splice(0)) task?.stop()
    diagnosis.stop()
    notifier.stop()
    this.#history.stopping(isClean)
    const historyClosed = this.#recorder?.stop(isClean)
    if (isClean && this.#subsystems)
      await waitAtMost(this.#context.clock, FATES_FLUSH_MS, this.#subsystems.lag.fates.flush())
    if (isClean) await this.#subsystems?.peers.controlledShutdown()
    const stopPromises = [this.schemas, ...this.#listeners.map(({ listener }) => listener)].map(part =>
      part.stop(graceMs)
    )
    this.#subsystems?.parked.releaseAll()
    this.#subsystems?.fetchSessions.close()
    this.#subsystems?.shares.close()
    this.#subsystems?.jobRetention.stop()
    this.#subsystems?.coordinators.close('NOT_COORDINATOR')
    this.#subsystems?.lag.stop()
    this.#subsystems?.deletedTopics.stop()
    this.#subsystems?.remote?.stop()
    this.#subsystems?.mirrors.stop()
    await Promise.all(stopPromises)
    this.#history.stop()
    // Throw a failure only after the cleanup, so that another broker can start on the same directories and ports.
    const failure = await this.#stopStorage(isClean).catch((error: unknown) => error ?? null)
    this.#publisher?.stop()
    await historyClosed
    this.#subsystems = null
    for (const directory of this.#directories.splice(0)) directory.release()
    await this.#admin?.stop(graceMs)
    await this.#requests?.close({ isClean })
    this.#security?.stop()
    auditTrail.stop()
    runtime.stop()
    view.setStatus('stopped')
    repeated.flush()
    this.#lifecycleLog.stopped({ isClean: isClean && failure === null })
    // A held file only keeps the shutdown from being clean, so the next startup recovers the logs.
    if (failure !== null && !mayBeInUse(failure)) throw failure
  }

  /** Synchronously closes every port and connection, and nothing else: for a process that must exit now. */
  disconnect(): void {
    for (const { listener } of this.#listeners) listener.disconnect()
    this.#admin?.disconnect()
    this.#gateway?.disconnect()
    this.schemas.disconnect()
  }

  async #startAdmin(): Promise<Addresses['admin']> {
    const { config, clock, tasks } = this.#context
    const monitoring = this.#monitoring
    if (config.adminListener === null) return null
    const { view, clusterView: cluster } = monitoring
    this.#recorder = new HistoryRecorder({ clock, tasks, view, cluster })
    const needs = { monitoring, history: this.#recorder.history, ports: () => this.#ports(), schemas: this.schemas }
    this.#admin = await createAdminServer(this.#context, config.adminListener, needs)
    return this.#admin.start()
  }

  /** Locks the log directories, and creates the subsystems on them. */
  async #openStorage(): Promise<RunningSubsystems> {
    const { config, disk, clock, prng, log, onFatal } = this.#context
    const { values, cluster } = config
    const directories = this.#directories
    const claimed = await claimLogDirs({ disk, clock, prng, log, onFatal, values, cluster, opened: directories })
    this.#clusterId = claimed.clusterId
    writeStaticDefaults(disk, claimed.home.logDirectory, staticDefaultsOf(config))
    const subsystems = await createSubsystems(this.#context, {
      claimed,
      directories,
      monitoring: this.#monitoring,
      schemas: this.schemas,
      onLeft: () => this.#onRemoved(),
      onSecondCluster: problem => this.#onSecondCluster(claimed.home.logDirectory, problem)
    })
    this.#subsystems = withReleasedNames(subsystems)
    this.#monitoring.view.attach(subsystems)
    return subsystems
  }

  async #startStorage(subsystems: RunningSubsystems, signal: AbortSignal | null): Promise<void> {
    const context = this.#context
    const { nodeId, config, clock } = context
    const { claimed, directories, controller, cluster, peers, partitions, coordinators } = subsystems
    const { diskWatch, logChecks, maintenance } = subsystems
    diskWatch.start()
    await subsystems.startMetadata(() => throwIfAborted(signal))
    await subsystems.remote?.check()
    const directoryIds = [...claimed.directoryIds.values(), ...claimed.formerIds]
    const isClean = isCleanRestart(directories, controller.image, nodeId)
    this.#isAfterCrash = !isClean && controller.image.brokers.has(nodeId)
    context.heldFiles.allow(0)
    await cluster.register({
      ...registrationOf(config, peers.address),
      isClean,
      directoryIds,
      clusterId: claimed.clusterId
    })
    const applySettings = (): void => {
      if (this.#settings.update(controller.image)) this.#security?.reload()
    }
    applySettings()
    for (const warningOf of [retentionSettingWarning, balanceSettingWarning]) {
      const warning = warningOf(controller.image, context.settings())
      if (warning !== null) context.log.warn(warning, { event: 'setting_ignored' })
    }
    await logChecks.run(controller.image, signal)
    const onChanged = (): void => {
      this.#monitoring.diagnosis.onMetadata(controller.image)
      subsystems.mirrors.onMetadata()
    }
    onChanged()
    const publisher = new MetadataPublisher({
      nodeId,
      clock,
      controller,
      partitions,
      coordinators,
      applySettings,
      onChanged
    })
    this.#publisher = publisher
    await publisher.openPartitions(() => throwIfAborted(signal))
    peers.replication?.start(partitions)
    coordinators.onLeadershipChange()
    subsystems.lag.start()
    publisher.start(
      metadataChangeLog(context.log.named('metadata'), clock, controller.image, this.#history.addOnController)
    )
    diskWatch.reserveBallast()
    maintenance.start()
    subsystems.jobRetention.start()
    subsystems.mover.start()
    subsystems.deletedTopics.start()
    subsystems.remote?.start()
    subsystems.mirrors.start()
  }

  async #startListeners(subsystems: RunningSubsystems): Promise<Addresses['kafka']> {
    const context = this.#context
    const { config, clock } = context
    const { instruments, view } = this.#monitoring
    this.#requests = await createRequestPipeline(context, subsystems, { instruments, view, schemas: this.schemas })
    const security = new ListenerSecurity(context, subsystems.controller)
    this.#security = security
    await security.open()
    const { execute } = this.#requests
    this.#listeners = createListeners(context, {
      instruments,
      execute,
      security,
      clusterAddress: subsystems.peers.address
    })
    const gatewayNeeds = { instruments, security, requests: this.#requests, schemas: this.schemas }
    this.#gateway = await createGateway(context, subsystems, gatewayNeeds)
    const boundAddresses = await Promise.all(
      this.#listeners.map(({ listener }) => listenOrReclaim(() => listener.start(), clock))
    )
    return boundAddresses.slice(0, config.listeners.length)
  }

  /** Resolves with the error that prevented a log from closing cleanly, or null. */
  async #stopStorage(isClean: boolean): Promise<unknown> {
    if (this.#subsystems === null) return null
    const { directories, quorum, controller, partitions, maintenance, diskWatch, peers } = this.#subsystems
    this.#subsystems.mover.stop()
    await maintenance.stop()
    if (isClean) {
      // Limit the wait, because a command cannot be committed while the fsyncs of the other voters hang.
      const commandsSettled = waitAtMost(this.#context.clock, DRAIN_TIMEOUT_MS, controller.settled())
      await Promise.all([commandsSettled, ...directories.map(({ journal }) => journal.flushLogs())])
    }
    // Keep the disk monitors running until here, so that they detect an fsync that hangs in the steps above.
    diskWatch.stop()
    this.#monitoring.diskProbe.close()
    if (isClean) for (const { ballast } of directories) ballast.drop()
    peers.stop()
    const brokerEpoch = provenEpoch(partitions, controller.image, this.#monitoring.view.brokerId)
    this.#context.heldFiles.allow(isClean ? SHUTDOWN_WAIT_MS : 0)
    const failure = partitions.close(isClean)
    await quorum.close(isClean)
    if (isClean && failure === null) {
      maintenance.housekeeping.saveCheckpoints()
      for (const { ballast } of directories) ballast.allocate()
      for (const directory of directories) directory.markClean(markerOf(brokerEpoch))
    }
    return failure
  }

  #onSecondCluster(logDirectory: string, problem: string): void {
    const { disk, log } = this.#context
    markAsSecondCluster(disk, logDirectory, problem)
    if (this.#monitoring.view.status() !== 'running') return
    log.error(`this broker is shutting down: ${problem}`, { event: 'second_cluster' })
    for (const { listener } of this.#listeners) listener.disconnect()
    this.#options.onLeft?.(new Error(problem))
  }

  #onRemoved(): void {
    const { disk, log } = this.#context
    markAsDecommissioned(disk, this.#directories)
    log.warn('this broker was removed from its cluster and is shutting down', { event: 'cluster_left' })
    this.#options.onLeft?.()
  }
}
