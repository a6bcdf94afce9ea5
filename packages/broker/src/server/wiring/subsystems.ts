// Creates the subsystems that need the log directories, and connects them. Nothing is started or read yet.

import type { Clock } from '@streambus/base'
import { createLag } from '../../cluster-view/lag/lag-monitor.ts'
import type { Coordinators } from '../../coordinator/coordinators.ts'
import type { Scheduler } from '../../coordinator/group/schedules/scheduler.ts'
import type { Transactions } from '../../coordinator/transaction/transactions.ts'
import type { ConfigCatalogue } from '../../handlers/config-catalogue.ts'
import { currentConfigs } from '../../handlers/config-catalogue.ts'
import { configChanges } from '../../handlers/config-changes.ts'
import { FetchSessions } from '../../handlers/fetch/fetch-sessions.ts'
import { settingsServices } from '../../http/console/broker-settings.ts'
import type { SchemaService } from '../../http/schema-registry/schema-service.ts'
import { IDEMPOTENCY_KEYS } from '../../job-ids/id-kinds.ts'
import { countMaxFor, JobIds } from '../../job-ids/job-ids.ts'
import { LocalConnector } from '../../net/pipeline/local-connection.ts'
import { bindJobIds } from '../../observability/metrics/queues.ts'
import { bindFetchSessions } from '../../observability/metrics/traffic.ts'
import { ReplicaSizeReader } from '../../partition-access/replica-sizes.ts'
import { SpareSpaceReader } from '../../partition-access/spare-space.ts'
import { DelayedFetches } from '../../replica/fetch-watchers.ts'
import type { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import { freeSpaceProblem } from '../../replica/log-dirs/space-watch.ts'
import type { LogMaintenance } from '../../replica/log-maintenance.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { servicesOf } from '../../rpc/other-brokers.ts'
import { createMetadata, createPeers, type MembershipEvents } from './cluster.ts'
import type { BrokerContext, Monitoring } from './context.ts'
import { createCoordinators, createDataAccess, createDeletedTopics, createQueues } from './coordinators.ts'
import { fetchServices } from './history-sources.ts'
import { createJobRetention } from './job-retention.ts'
import { MirrorLoader } from './mirror-loader.ts'
import type { MetadataParts, Needs, RunningSubsystems, StorageParts } from './running.ts'
import { createScheduler } from './schedules.ts'
import {
  createDiskWatch,
  createLogChecks,
  createLogMaintenance,
  createLogReporter,
  createPartitions,
  createReplicaMover
} from './storage.ts'

interface SubsystemsNeeds extends Needs<'claimed' | 'directories'>, MembershipEvents {
  readonly monitoring: Monitoring
  readonly schemas: SchemaService
}

export async function createSubsystems(context: BrokerContext, needs: SubsystemsNeeds): Promise<RunningSubsystems> {
  const { monitoring, schemas } = needs
  const storage = await createStorage(context, needs, () => coordinators.transactions)
  const { controller, settingsOf, configs, partitions, maintenance, peers } = storage
  const { image } = controller
  const lag = createLag({
    nodeId: context.nodeId,
    clock: peers.clock,
    tasks: context.tasks,
    image,
    partitions,
    instruments: monitoring.instruments,
    others: peers,
    groups: () => coordinators.groups,
    importedTopics: (id): ((topic: string) => boolean) => mirrors.loaded?.groups.importedTopics(id) ?? (() => false),
    retentionNowMs: () => maintenance.retentionClock.nowMs()
  })
  const coordinators: Coordinators = createCoordinators(context, {
    controller,
    partitions,
    peers,
    lag,
    maintenance,
    admit: async use => (await mirrors.load()).groups.admit(use),
    onScheduleTick: store => scheduler.tick(store)
  })
  const ids = createIdIndexes(context, peers.clock, monitoring.memoryBytes)
  const data = createDataAccess(context, { controller, partitions, coordinators, peers, ...ids }, schemas.checks)
  const deletedTopics = createDeletedTopics(context, storage, coordinators)
  const scheduler: Scheduler = createScheduler(context, { controller, settingsOf, peers, coordinators, data })
  const mirrors = new MirrorLoader(image, async () =>
    (await import('./mirror.ts')).startMirrors(context, subsystems, schemas)
  )
  const subsystems: RunningSubsystems = {
    ...storage,
    lag,
    coordinators,
    data,
    deletedTopics,
    scheduler,
    mirrors,
    mover: createReplicaMover(context, storage),
    parked: new DelayedFetches(),
    fetchSessions: createFetchSessions(context),
    connector: new LocalConnector(),
    ...createQueues(context, { controller, partitions, peers, coordinators, data, configs, lag }),
    jobRetention: createJobRetention(context, storage, coordinators, data),
    ...ids,
    timelines: lag.timelines,
    clusterView: monitoring.clusterView
  }
  for (const part of [coordinators.transactions, schemas, mirrors]) peers.serve(part.services())
  data.serve(servicesOf({ forwardRequest: request => subsystems.connector.executeForwarded(request) }))
  serveMonitoring(context, monitoring, subsystems)
  return subsystems
}

async function createStorage(
  context: BrokerContext,
  needs: SubsystemsNeeds,
  transactions: () => Transactions
): Promise<StorageParts> {
  const { nodeId, config, disk } = context
  const { claimed, directories, onLeft, onSecondCluster } = needs
  const { instruments, diskProbe } = needs.monitoring
  const logReporter = createLogReporter(context, directories, instruments)
  const peers = await createPeers(context, { claimed, onLeft, onSecondCluster, image: () => metadata.controller.image })
  const remoteModule = config.values['remote.storage.url'] === '' ? null : await import('./remote.ts')
  const metadata: MetadataParts = createMetadata(context, {
    claimed,
    peers,
    instruments,
    logReporter,
    makeRoom: () => diskWatch.releaseBallastIn(claimed.home.directory),
    replicaSizes: (brokerId, ids) => replicaSizes.of(brokerId, ids),
    spareSpace: brokerId => spareSpace.of(brokerId),
    placement: () => partitions.placement(),
    spaceProblem: () => diskWatch.diskFullReason(quorum.directory) ?? freeSpaceProblem(disk, directories),
    configChanges: (alteration, currentValues) => configChanges(configs, alteration, currentValues)
  })
  const { quorum, controller, isActiveController, settingsOf } = metadata
  const { image } = controller
  const configs: ConfigCatalogue = currentConfigs({ config, image })
  const diskWatch: DiskWatch = createDiskWatch(context, {
    claimed,
    directories,
    quorum,
    diskProbe,
    partitions: () => partitions
  })
  const logChecks = createLogChecks(context, directories, logReporter)
  const partitions: ReplicaManager = createPartitions(context, {
    claimed,
    directories,
    peers,
    reporter: instruments.partitions,
    logReporter,
    diskWatch,
    logChecks,
    settingsOf,
    remoteTier: () => remote?.reader,
    onDeletable(replica) {
      maintenance.housekeeping.retainSoon(replica)
      context.running()?.jobRetention.checkSoon(replica)
    }
  })
  const retentionNowMs = (): number => maintenance.retentionClock.nowMs()
  const runningMsSince = (wallMs: number): number => maintenance.retentionClock.runningMsSince(wallMs)
  const ages = { retentionNowMs, runningMsSince }
  const remoteNeeds = { ...ages, clusterId: claimed.clusterId, metadata, peers, partitions, transactions }
  const remote = remoteModule?.createRemoteStorage(context, remoteNeeds) ?? null
  const maintenanceNeeds = { directories, controller, isActiveController, partitions, diskWatch, peers, remote }
  const maintenance: LogMaintenance = createLogMaintenance(context, maintenanceNeeds)
  const replicaSizes = new ReplicaSizeReader({ nodeId, image, partitions, peers })
  const spareSpace = new SpareSpaceReader({ nodeId, peers, localSpace: () => diskWatch.spareSpace() })
  peers.serve(new Map([...replicaSizes.services(), ...spareSpace.services(), ...servicesOf(settingsServices(configs))]))
  const replicas = { claimed, directories, logChecks, partitions, diskWatch, maintenance, remote, replicaSizes }
  return { ...metadata, ...replicas, peers, configs }
}

function serveMonitoring(
  { events }: BrokerContext,
  { viewServices, diagnosis, notifier }: Monitoring,
  { peers, partitions, lag }: Needs<'peers' | 'partitions' | 'lag'>
): void {
  for (const { services } of [lag, diagnosis, events, notifier]) peers.serve(servicesOf(services))
  peers.serve(servicesOf(viewServices))
  peers.serve(servicesOf(fetchServices({ partitions, lag })))
}

function createIdIndexes(
  { prng, settings, metrics }: BrokerContext,
  clock: Clock,
  memoryBytes: number
): Needs<'jobIds' | 'idempotencyKeys'> {
  const defaultCountMax = countMaxFor(memoryBytes)
  const countMax = (): number => settings()['job.id.count.max'] ?? defaultCountMax
  const jobIds = new JobIds(clock, prng, countMax)
  // Idempotency keys use only the memory that job ids leave, so that they never make a queue's `add` fail.
  const idempotencyKeys = new JobIds(clock, prng, () => Math.max(1, countMax() - jobIds.totalCount()), IDEMPOTENCY_KEYS)
  bindJobIds(metrics, () => Math.max(jobIds.usageRatio(), idempotencyKeys.usageRatio()))
  return { jobIds, idempotencyKeys }
}

function createFetchSessions({ config, clock, prng, metrics, tasks }: BrokerContext): FetchSessions {
  const slots = config.values['max.incremental.fetch.session.cache.slots']
  return new FetchSessions({ clock, tasks, prng, slots, reporter: bindFetchSessions(metrics) })
}
