// Creates all request handlers with the parts of the broker that they need.
import type { Clock } from '@streambus/base'
import type { ConfigValues } from '../config/schema.ts'
import type { TopicSettings } from '../config/topic.ts'
import type { ClusterCommands } from '../controller/cluster-commands.ts'
import type { Commands } from '../controller/controller.ts'
import type { QuorumAdmin } from '../controller/quorum/quorum-admin.ts'
import type { GroupCoordinator } from '../coordinator/group/group-coordinator.ts'
import type { InternalTopic } from '../coordinator/runtime/internal-topic.ts'
import type { Transactions } from '../coordinator/transaction/transactions.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { PartitionReader } from '../partition-access/partition-reader.ts'
import type { ParkedFetches } from '../replica/parked-fetches.ts'
import type { PartitionProbe } from '../replica/partition-probe.ts'
import type { PartitionSet } from '../replica/replica-manager.ts'
import type { SharePartitions } from '../share/share-partitions.ts'
import { produceHandler, type SchemaChecks } from './00-produce.ts'
import { type FetchDependencies, fetchHandler } from './01-fetch.ts'
import { listOffsetsHandler } from './02-list-offsets.ts'
import { metadataHandler } from './03-metadata.ts'
import { offsetCommitHandler } from './08-offset-commit.ts'
import { offsetFetchHandler } from './09-offset-fetch.ts'
import { findCoordinatorHandler } from './10-find-coordinator.ts'
import { joinGroupHandler } from './11-join-group.ts'
import { heartbeatHandler } from './12-heartbeat.ts'
import { leaveGroupHandler } from './13-leave-group.ts'
import { syncGroupHandler } from './14-sync-group.ts'
import { describeGroupsHandler } from './15-describe-groups.ts'
import { listGroupsHandler } from './16-list-groups.ts'
import { saslHandshakeHandler } from './17-sasl-handshake.ts'
import { apiVersionsHandler } from './18-api-versions.ts'
import { createTopicsHandler } from './19-create-topics.ts'
import { deleteTopicsHandler } from './20-delete-topics.ts'
import { deleteRecordsHandler } from './21-delete-records.ts'
import { initProducerIdHandler } from './22-init-producer-id.ts'
import { offsetForLeaderEpochHandler } from './23-offset-for-leader-epoch.ts'
import { addPartitionsToTxnHandler } from './24-add-partitions-to-txn.ts'
import { addOffsetsToTxnHandler } from './25-add-offsets-to-txn.ts'
import { endTxnHandler } from './26-end-txn.ts'
import { writeTxnMarkersHandler } from './27-write-txn-markers.ts'
import { txnOffsetCommitHandler } from './28-txn-offset-commit.ts'
import { aclHandlers } from './29-acls.ts'
import { describeConfigsHandler } from './32-describe-configs.ts'
import { alterConfigsHandler } from './33-alter-configs.ts'
import { type AlterReplicaLogDirsDependencies, alterReplicaLogDirsHandler } from './34-alter-replica-log-dirs.ts'
import { describeLogDirsHandler } from './35-describe-log-dirs.ts'
import { saslAuthenticateHandler } from './36-sasl-authenticate.ts'
import { createPartitionsHandler } from './37-create-partitions.ts'
import { deleteGroupsHandler } from './42-delete-groups.ts'
import { electLeadersHandler } from './43-elect-leaders.ts'
import { incrementalAlterConfigsHandler } from './44-incremental-alter-configs.ts'
import { alterPartitionReassignmentsHandler } from './45-alter-partition-reassignments.ts'
import { listPartitionReassignmentsHandler } from './46-list-partition-reassignments.ts'
import { offsetDeleteHandler } from './47-offset-delete.ts'
import { alterClientQuotasHandler, describeClientQuotasHandler } from './48-client-quotas.ts'
import { describeUserScramCredentialsHandler } from './50-describe-user-scram-credentials.ts'
import { alterUserScramCredentialsHandler } from './51-alter-user-scram-credentials.ts'
import { describeQuorumHandler } from './55-describe-quorum.ts'
import { updateFeaturesHandler } from './57-update-features.ts'
import { describeClusterHandler } from './60-describe-cluster.ts'
import { describeProducersHandler } from './61-describe-producers.ts'
import { unregisterBrokerHandler } from './64-unregister-broker.ts'
import { describeTransactionsHandler } from './65-describe-transactions.ts'
import { listTransactionsHandler } from './66-list-transactions.ts'
import { consumerGroupHeartbeatHandler } from './68-consumer-group-heartbeat.ts'
import { consumerGroupDescribeHandler } from './69-consumer-group-describe.ts'
import { listConfigResourcesHandler } from './74-list-config-resources.ts'
import { describeTopicPartitionsHandler } from './75-describe-topic-partitions.ts'
import { shareGroupHeartbeatHandler } from './76-share-group-heartbeat.ts'
import { shareGroupDescribeHandler } from './77-share-group-describe.ts'
import { shareFetchHandler } from './78-share-fetch.ts'
import { shareAcknowledgeHandler } from './79-share-acknowledge.ts'
import { voterHandlers } from './80-change-voters.ts'
import { describeShareGroupOffsetsHandler } from './90-describe-share-group-offsets.ts'
import { alterShareGroupOffsetsHandler } from './91-alter-share-group-offsets.ts'
import { deleteShareGroupOffsetsHandler } from './92-delete-share-group-offsets.ts'
import { exportMetadataHandler } from './1000-export-metadata.ts'
import { holdCommitsHandler } from './1001-hold-commits.ts'
import type { AlterConfigsDependencies } from './alter-resources.ts'
import type { ConfigCatalogue } from './config-catalogue.ts'
import type { Versions } from './features.ts'
import type { AnyHandler } from './handler.ts'
import { HandlerRegistry } from './registry.ts'
import { ShareSessions } from './share/share-sessions.ts'
import type { StorageErrorListener } from './storage-error.ts'

export interface HandlerDependencies
  extends AlterReplicaLogDirsDependencies,
    Pick<FetchDependencies, 'followers' | 'nearest' | 'tellLeaders' | 'fetchSessions'> {
  /** Resolves when it is known who leads what: clients are told then. Default: there is only this broker. */
  readonly settled?: () => Promise<void> | null
  /** See ExportMetadataDependencies. */
  readonly isUpToDate?: () => Promise<boolean>
  readonly nodeId: number
  readonly controller: Commands
  readonly cluster: Pick<ClusterCommands, 'electLeaders' | 'raiseVersion' | 'reassign' | 'unregister'>
  readonly configs: ConfigCatalogue
  readonly partitions: PartitionSet
  readonly groups: GroupCoordinator
  readonly offsetsTopic: InternalTopic
  readonly reader: Pick<PartitionReader, 'offsets'>
  readonly transactions: Transactions
  readonly parked: ParkedFetches
  /** Default: share groups cannot fetch. */
  readonly shares?: SharePartitions
  readonly quorumAdmin: Pick<QuorumAdmin, 'describeQuorum' | 'changeVoter'>
  readonly probe: PartitionProbe
  readonly schemas: SchemaChecks
  readonly clock: Clock
  /** Settings in force now, dynamic ones included. */
  readonly settings: () => ConfigValues
  readonly onStorageError: StorageErrorListener
  /** Access rules are in force. */
  readonly hasAuthorizer: boolean
  readonly localProblem?: AlterConfigsDependencies['localProblem']
}

/** Every API this broker answers; what is not in this list is not advertised. */
export function createRegistry(dependencies: HandlerDependencies): HandlerRegistry {
  const registry: HandlerRegistry = new HandlerRegistry([
    ...dataHandlers(dependencies),
    ...groupHandlers(dependencies),
    ...shareGroupHandlers(dependencies),
    ...shareHandlers(dependencies),
    ...transactionHandlers({ ...dependencies, image: dependencies.controller.image }),
    ...adminHandlers(dependencies),
    exportMetadataHandler({ ...dependencies, image: dependencies.controller.image }),
    holdCommitsHandler(dependencies),
    apiVersionsHandler({
      nodeId: dependencies.nodeId,
      image: dependencies.controller.image,
      ranges: () => registry.ranges(),
      versions: () => versionsOf(dependencies),
      featuresEpoch: () => dependencies.controller.appliedIndex
    })
  ])
  return registry
}

function versionsOf({ settings, controller }: HandlerDependencies): Versions {
  return { transactionVersion: settings()['transaction.version'], protocolVersion: controller.image.protocolVersion }
}

function dataHandlers(dependencies: HandlerDependencies): AnyHandler[] {
  const { nodeId, controller, partitions, offsetsTopic, transactions, probe, clock } = dependencies
  const { settings, onStorageError, schemas, settled } = dependencies
  const told = dependencies.tellLeaders !== undefined && { tellLeaders: dependencies.tellLeaders }
  return [
    produceHandler({ ...told, partitions, probe, clock, schemas, transactions: transactions.starts }),
    fetchHandler({
      ...dependencies,
      bytesMax: () => settings()['fetch.max.bytes'],
      remoteWaitMs: () => settings()['remote.fetch.max.wait.ms']
    }),
    listOffsetsHandler({
      partitions,
      clock,
      onStorageError,
      remoteWaitMs: () => settings()['remote.list.offsets.request.timeout.ms']
    }),
    metadataHandler({
      ...(settled !== undefined && { settled }),
      controller,
      clock,
      nodeId,
      offsetsTopic,
      isAutoCreateEnabled: () => settings()['auto.create.topics.enable'],
      isOffline: (topic, index) => partitions.isOffline(topic, index),
      isDamaged: (topic, index) => partitions.find(topic, index)?.isCorrupt === true
    }),
    findCoordinatorHandler({
      ...(settled !== undefined && { settled }),
      nodeId,
      image: controller.image,
      offsetsTopic,
      transactionsTopic: transactions.topic
    }),
    offsetForLeaderEpochHandler({ partitions, clock })
  ]
}

function shareHandlers({ shares, ...dependencies }: HandlerDependencies): AnyHandler[] {
  if (shares === undefined) return []
  const { settings } = dependencies
  const shareSessions = new ShareSessions(shares, () => settings()['group.share.max.share.sessions'])
  const own = { ...dependencies, shares, shareSessions, bytesMax: () => settings()['fetch.max.bytes'] }
  return [shareFetchHandler(own), shareAcknowledgeHandler(own)]
}

export function groupHandlers({
  groups,
  controller: { image },
  clock
}: Pick<HandlerDependencies, 'groups' | 'controller' | 'clock'>): AnyHandler[] {
  return [
    offsetCommitHandler({ groups, image }),
    offsetFetchHandler({ groups, image, clock }),
    joinGroupHandler({ groups }),
    heartbeatHandler({ groups }),
    leaveGroupHandler({ groups }),
    syncGroupHandler({ groups }),
    describeGroupsHandler({ groups, clock }),
    listGroupsHandler({ groups, clock }),
    deleteGroupsHandler({ groups, clock }),
    offsetDeleteHandler({ groups, image }),
    consumerGroupHeartbeatHandler({ groups }),
    consumerGroupDescribeHandler({ groups, clock })
  ]
}

function shareGroupHandlers({ groups, reader, controller: { image }, clock }: HandlerDependencies): AnyHandler[] {
  return [
    shareGroupHeartbeatHandler({ groups }),
    shareGroupDescribeHandler({ groups, image, clock }),
    describeShareGroupOffsetsHandler({ groups, reader, image, clock }),
    alterShareGroupOffsetsHandler({ groups, image }),
    deleteShareGroupOffsetsHandler({ groups, image })
  ]
}

export function transactionHandlers(dependencies: {
  readonly transactions: Pick<Transactions, 'coordinator' | 'starts' | 'producerIds' | 'markers'>
  readonly groups: GroupCoordinator
  readonly partitions: PartitionSet
  readonly image: MetadataImage
  readonly clock: Clock
}): AnyHandler[] {
  const { groups, partitions, image, clock } = dependencies
  const { producerIds, markers, starts, coordinator: transactions } = dependencies.transactions
  return [
    initProducerIdHandler({ producerIds, transactions }),
    addPartitionsToTxnHandler({ transactions, image }),
    addOffsetsToTxnHandler({ transactions }),
    endTxnHandler({ transactions }),
    writeTxnMarkersHandler({ clock, partitions, markers }),
    txnOffsetCommitHandler({ groups, transactions: starts, image }),
    describeProducersHandler({ clock, partitions }),
    describeTransactionsHandler({ clock, transactions }),
    listTransactionsHandler({ clock, transactions })
  ]
}

function adminHandlers(dependencies: HandlerDependencies): AnyHandler[] {
  const { nodeId, controller, cluster, configs, partitions, logDirs, quorumAdmin, settings, clock } = dependencies
  const { image } = controller
  return [
    createTopicsHandler({
      controller,
      configs,
      clock,
      partitionCountDefault: () => settings()['num.partitions']
    }),
    deleteTopicsHandler({ ...dependencies, isEnabled: () => settings()['delete.topic.enable'] }),
    deleteRecordsHandler({
      controller,
      partitions,
      clock,
      isOnlyCompacted: topic => isOnlyCompacted(partitions.find(topic, 0)?.settings)
    }),
    saslHandshakeHandler,
    saslAuthenticateHandler,
    describeUserScramCredentialsHandler({ image }),
    alterUserScramCredentialsHandler({ controller }),
    describeClientQuotasHandler({ image }),
    alterClientQuotasHandler({ controller }),
    ...aclHandlers({ controller, isEnabled: dependencies.hasAuthorizer }),
    describeConfigsHandler({ nodeId, image, configs, clock }),
    alterConfigsHandler(dependencies),
    alterReplicaLogDirsHandler(dependencies),
    describeLogDirsHandler({ logDirs }),
    createPartitionsHandler({ controller, clock }),
    electLeadersHandler({ cluster, image }),
    incrementalAlterConfigsHandler(dependencies),
    updateFeaturesHandler({ controller, cluster, versions: () => versionsOf(dependencies) }),
    alterPartitionReassignmentsHandler({ cluster, image }),
    listPartitionReassignmentsHandler({ image }),
    describeQuorumHandler({ nodeId, image, quorumAdmin }),
    ...voterHandlers({ quorumAdmin, image }),
    describeClusterHandler({ nodeId, image }),
    unregisterBrokerHandler({ cluster }),
    listConfigResourcesHandler({ image }),
    describeTopicPartitionsHandler({ image, isOffline: (topic, index) => partitions.isOffline(topic, index) })
  ]
}

function isOnlyCompacted(settings: TopicSettings | undefined): boolean {
  return settings !== undefined && settings.isCompacted && !settings.retentionDeletes
}
