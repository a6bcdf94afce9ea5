// Creates the subsystems that need the log directories, and connects them. Nothing is started or read yet.

import { createLag, type LagMonitor } from '../../cluster-view/lag/lag-monitor.ts'
import type { Transactions } from '../../coordinator/transaction/transactions.ts'
import type { ConfigCatalogue } from '../../handlers/config-catalogue.ts'
import { currentConfigs } from '../../handlers/config-catalogue.ts'
import { configChanges } from '../../handlers/config-changes.ts'
import { FetchSessions } from '../../handlers/fetch/fetch-sessions.ts'
import { settingsServices } from '../../http/console/broker-settings.ts'
import { JobIds } from '../../job-ids/job-ids.ts'
import { LocalConnector } from '../../net/pipeline/local-connection.ts'
import { bindMetadataLog, bindQuorum } from '../../observability/metrics/cluster.ts'
import { bindJobIds } from '../../observability/metrics/queues.ts'
import { bindFetchSessions } from '../../observability/metrics/traffic.ts'
import { ReplicaSizeReader } from '../../partition-access/replica-sizes.ts'
import { SpareSpaceReader } from '../../partition-access/spare-space.ts'
import { DelayedFetches } from '../../replica/fetch-watchers.ts'
import type { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import { freeSpaceProblem } from '../../replica/log-dirs/space-watch.ts'
import type { LogMaintenance } from '../../replica/log-maintenance.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { type Services, servicesOf } from '../../rpc/other-brokers.ts'
import { createMetadata, createPeers } from './cluster.ts'
import type { StorageContext } from './context.ts'
import { createCoordinators, createDataAccess, createDeletedTopics, createQueues } from './coordinators.ts'
import { fetchServices } from './history-sources.ts'
import { MirrorLoader } from './mirror-loader.ts'
import type { MetadataParts, RunningSubsystems } from './running.ts'
import { createScheduler } from './schedules.ts'
import {
  createDiskWatch,
  createLogChecks,
  createLogMaintenance,
  createLogReporter,
  createPartitions,
  createReplicaMover
} from './storage.ts'

export async function createSubsystems(context: StorageContext): Promise<RunningSubsystems> {
  const { config, disk, log, metrics, instruments, claimed, directories } = context
  const logReporter = createLogReporter(context)
  const peers = await createPeers({ ...context, ...claimed }, () => metadata.controller.image)
  const remoteModule = config.values['remote.storage.url'] === '' ? null : await import('./remote.ts')
  const metadata: MetadataParts = createMetadata({
    ...context,
    ...claimed,
    peers,
    onDamage: message => log.error(message, { event: 'metadata_damaged' }),
    quorumReporter: bindQuorum(metrics, log.named('metadata')),
    logReporter: instruments.logs(bindMetadataLog(metrics, logReporter)),
    makeRoom: () => diskWatch.releaseBallastIn(claimed.home.directory),
    replicaSizes: (brokerId, ids) => replicaSizes.of(brokerId, ids),
    spareSpace: brokerId => spareSpace.of(brokerId),
    placement: () => partitions.placement(),
    spaceProblem: () => diskWatch.diskFullReason(quorum.directory) ?? freeSpaceProblem(disk, directories),
    configChanges: (alteration, currentValues) => configChanges(configs, alteration, currentValues)
  })
  const { quorum, controller, settingsOf } = metadata
  const configs: ConfigCatalogue = currentConfigs({ config, image: controller.image })
  const diskWatch: DiskWatch = createDiskWatch({ ...context, quorum }, () => partitions)
  const logChecks = createLogChecks(context, logReporter)
  const partitions: ReplicaManager = createPartitions({
    ...context,
    peers,
    logReporter,
    diskWatch,
    logChecks,
    settingsOf,
    remoteTier: () => remote?.reader,
    onDeletable: replica => maintenance.housekeeping.retainSoon(replica)
  })
  const retentionNowMs = (): number => maintenance.retentionClock.nowMs()
  const transactions = (): Transactions => coordinators.transactions
  const remoteParts = { ...context, ...claimed, ...metadata, peers, partitions, retentionNowMs, transactions }
  const remote = remoteModule?.createRemoteStorage(remoteParts) ?? null
  const maintenanceParts = { ...metadata, ...context, partitions, diskWatch, peers, remote }
  const maintenance: LogMaintenance = createLogMaintenance(maintenanceParts)
  const localParts = { nodeId: context.nodeId, image: controller.image, controller, partitions, peers, instruments }
  const groups = (): RunningSubsystems['coordinators']['groups'] => coordinators.groups
  const lag: LagMonitor = createLag({ ...localParts, clock: peers.clock, others: peers, groups, retentionNowMs })
  const { timelines } = lag
  const coordinators = createCoordinators({ ...context, ...localParts, listener: lag.groups, timelines })
  peers.serve(new Map([...coordinators.transactions.services(), ...context.schemas.services()]))
  peers.serve(monitoringServices(context, { partitions, lag }))
  const replicaSizes: ReplicaSizeReader = new ReplicaSizeReader(localParts)
  const spareSpace: SpareSpaceReader = new SpareSpaceReader({ ...localParts, localSpace: () => diskWatch.spareSpace() })
  peers.serve(new Map([...replicaSizes.services(), ...spareSpace.services(), ...servicesOf(settingsServices(configs))]))
  const data = createDataAccess({ ...context, controller, partitions, coordinators, peers })
  const storage = { replicaSizes, data, directories, logChecks, partitions, diskWatch, maintenance, remote }
  return withMirrors(context, {
    ...metadata,
    ...storage,
    deletedTopics: createDeletedTopics({ ...remoteParts, coordinators }),
    scheduler: createScheduler({ ...context, controller, settingsOf, peers, coordinators, data }),
    configs,
    mover: createReplicaMover({ ...context, controller, partitions, diskWatch }),
    parked: new DelayedFetches(),
    fetchSessions: createFetchSessions(context),
    connector: new LocalConnector(),
    coordinators,
    ...createQueues({ ...context, ...localParts, clock: peers.clock, coordinators, data, configs, lag }),
    jobIds: createJobIds({ ...context, clock: peers.clock }),
    lag,
    timelines,
    peers,
    clusterView: context.cluster
  })
}

function monitoringServices(context: StorageContext, parts: Pick<RunningSubsystems, 'partitions' | 'lag'>): Services {
  const { viewServices, diagnosis, notifier, events } = context
  const historyServices = { ...events.services, ...notifier.services, ...fetchServices(parts) }
  return servicesOf({ ...parts.lag.services, ...viewServices, ...diagnosis.services, ...historyServices })
}

function withMirrors(context: StorageContext, subsystems: Omit<RunningSubsystems, 'mirrors'>): RunningSubsystems {
  const mirrors = new MirrorLoader(subsystems.controller.image, async () =>
    (await import('./mirror.ts')).startMirrors({ ...context, ...subsystems })
  )
  subsystems.peers.serve(mirrors.services())
  subsystems.coordinators.groups.coordinator.gate.admit = async use => (await mirrors.load()).groups.admit(use)
  context.schemas.refreshMirrored = async name => (await mirrors.load()).links.refreshSchemas(name)
  return { ...subsystems, mirrors }
}

function createJobIds({ clock, prng, settings, metrics }: StorageContext): JobIds {
  const jobIds = new JobIds(clock, prng, () => settings()['job.id.count.max'])
  bindJobIds(metrics, () => jobIds.usageRatio())
  return jobIds
}

function createFetchSessions({ config, clock, prng, metrics }: StorageContext): FetchSessions {
  const slots = config.values['max.incremental.fetch.session.cache.slots']
  return new FetchSessions({ clock, prng, slots, reporter: bindFetchSessions(metrics) })
}
