// Creates the subsystems that need the log directories, and connects them. Nothing is started or read yet.
import type { LogDirectory, LogProbe } from '@streambus/storage-log'
import { GroupTimelines } from '../../coordinator/group/timeline.ts'
import type { Transactions } from '../../coordinator/transaction/transactions.ts'
import type { ConfigCatalogue } from '../../handlers/config-catalogue.ts'
import { configChanges } from '../../handlers/config-changes.ts'
import { currentConfigs } from '../../handlers/current-configs.ts'
import { FetchSessions } from '../../handlers/fetch/fetch-sessions.ts'
import { LocalConnector } from '../../net/pipeline/local-connection.ts'
import { bindMetadataLog, bindQuorum } from '../../observability/metrics/cluster.ts'
import { bindLog } from '../../observability/metrics/storage.ts'
import { bindFetchSessions } from '../../observability/metrics/traffic.ts'
import { ReplicaSizeReader } from '../../partition-access/replica-sizes.ts'
import type { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import { freeSpaceProblem } from '../../replica/log-dirs/free-space.ts'
import { ParkedFetches } from '../../replica/parked-fetches.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'
import { servicesOf } from '../../rpc/other-brokers.ts'
import type { ClaimedDirectories } from '../startup/open-directories.ts'
import type { BrokerContext } from './context.ts'
import { createCoordinators } from './coordinators.ts'
import { createDataAccess } from './data-access.ts'
import { createLag, type Lag } from './lag.ts'
import { createDiskWatch, createLogChecks } from './log-dirs.ts'
import { createLogMaintenance, type LogMaintenance } from './log-maintenance.ts'
import { createMetadata, type MetadataParts } from './metadata.ts'
import type { Monitoring } from './monitoring.ts'
import { createPartitions } from './partitions.ts'
import { createPeers } from './peers.ts'
import { createQueues } from './queues.ts'
import { createReplicaMover } from './replica-mover.ts'
import type { Running } from './running.ts'
import type { SchemaService } from './schemas.ts'

export interface SubsystemOptions extends BrokerContext, Monitoring {
  readonly claimed: ClaimedDirectories
  readonly directories: readonly LogDirectory[]
  readonly schemas: SchemaService
  readonly onLeft: () => void
  readonly onSecondCluster: (problem: string) => void
}

export async function createSubsystems(options: SubsystemOptions): Promise<Running> {
  const { config, disk, log, metrics, instruments, claimed, directories } = options
  const logProbe = createLogProbe(options)
  const peers = await createPeers({ ...options, ...claimed })
  const remoteCode = config.values['remote.storage.url'] === '' ? null : await import('./remote.ts')
  const metadata: MetadataParts = createMetadata({
    ...options,
    ...claimed,
    peers,
    nodeId: config.values['node.id'],
    onDamage: what => log.error(what, { event: 'metadata_damaged' }),
    quorumProbe: bindQuorum(metrics, log.named('metadata')),
    logProbe: instruments.logs(bindMetadataLog(metrics, logProbe)),
    controllerProbe: instruments.controller,
    given: config.sources,
    makeRoom: () => diskWatch.releaseBallastIn(claimed.home.directory),
    placement: () => partitions.placement(),
    spaceProblem: () => diskWatch.fullFor(quorum.directory) ?? freeSpaceProblem(disk, directories),
    configChanges: (alteration, current) => configChanges(configs, alteration, current)
  })
  const { quorum, controller, settingsOf } = metadata
  const configs: ConfigCatalogue = currentConfigs({ config, image: controller.image })
  const diskWatch: DiskWatch = createDiskWatch({ ...options, quorum, partitions: () => partitions })
  const logChecks = createLogChecks({ ...options, logProbe })
  const partitions: PartitionSet = createPartitions({
    ...options,
    peers,
    logProbe,
    diskWatch,
    logChecks,
    settingsOf,
    remoteTier: () => remote?.reader,
    onDeletable: replica => maintenance.housekeeping.retainSoon(replica)
  })
  const retentionNowMs = (): number => maintenance.retentionClock.nowMs()
  const transactions = (): Transactions => coordinators.transactions
  const remoteParts = { ...options, ...claimed, ...metadata, peers, partitions, retentionNowMs, transactions }
  const remote = remoteCode && new remoteCode.RemoteStorage(remoteParts)
  const maintenance: LogMaintenance = createLogMaintenance({ ...options, partitions, diskWatch, peers, remote })
  const local = { nodeId: config.values['node.id'], image: controller.image, controller, partitions, peers }
  const groups = (): Running['coordinators']['groups'] => coordinators.groups
  const lag: Lag = createLag({ ...local, clock: peers.clock, others: peers, groups, retentionNowMs })
  const timelines = new GroupTimelines()
  const coordinators = createCoordinators({ ...options, ...local, listener: lag.groups, timelines })
  peers.serve(new Map([...coordinators.transactions.services(), ...options.schemas.services()]))
  peers.serve(servicesOf({ ...lag.services, ...options.viewServices }))
  const replicaSizes = new ReplicaSizeReader(local)
  peers.serve(replicaSizes.services())
  const data = createDataAccess({ ...options, controller, partitions, coordinators, peers })
  const storage = { replicaSizes, data, directories, logChecks, partitions, diskWatch, maintenance, remote }
  return {
    ...metadata,
    ...storage,
    configs,
    mover: createReplicaMover({ ...options, controller, partitions, diskWatch }),
    parked: new ParkedFetches(),
    fetchSessions: createFetchSessions(options),
    connector: new LocalConnector(),
    coordinators,
    ...createQueues({ ...options, ...local, clock: peers.clock, coordinators, data, configs, lag }),
    lag,
    timelines,
    peers,
    clusterView: options.cluster
  }
}

function createFetchSessions({ config, clock, prng, metrics }: SubsystemOptions): FetchSessions {
  const slots = config.values['max.incremental.fetch.session.cache.slots']
  return new FetchSessions({ clock, prng, slots, probe: bindFetchSessions(metrics) })
}

function createLogProbe({ instruments, metrics, log, repeated, directories }: SubsystemOptions): LogProbe {
  const probe = instruments.logs(bindLog(metrics, log.named('log'), repeated))
  for (const { ignored } of directories) for (const file of ignored) probe.fileIgnored(file)
  return probe
}
