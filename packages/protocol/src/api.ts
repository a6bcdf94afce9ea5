// All Kafka APIs that this package can encode and decode, by name and by key.
import { produceApi } from './messages/00-produce.ts'
import { fetchApi } from './messages/01-fetch.ts'
import { listOffsetsApi } from './messages/02-list-offsets.ts'
import { metadataApi } from './messages/03-metadata.ts'
import { offsetCommitApi } from './messages/08-offset-commit.ts'
import { offsetFetchApi } from './messages/09-offset-fetch.ts'
import { findCoordinatorApi } from './messages/10-find-coordinator.ts'
import { joinGroupApi } from './messages/11-join-group.ts'
import { heartbeatApi } from './messages/12-heartbeat.ts'
import { leaveGroupApi } from './messages/13-leave-group.ts'
import { syncGroupApi } from './messages/14-sync-group.ts'
import { describeGroupsApi } from './messages/15-describe-groups.ts'
import { listGroupsApi } from './messages/16-list-groups.ts'
import { saslHandshakeApi } from './messages/17-sasl-handshake.ts'
import { apiVersionsApi } from './messages/18-api-versions.ts'
import { createTopicsApi } from './messages/19-create-topics.ts'
import { deleteTopicsApi } from './messages/20-delete-topics.ts'
import { deleteRecordsApi } from './messages/21-delete-records.ts'
import { initProducerIdApi } from './messages/22-init-producer-id.ts'
import { offsetForLeaderEpochApi } from './messages/23-offset-for-leader-epoch.ts'
import { addPartitionsToTxnApi } from './messages/24-add-partitions-to-txn.ts'
import { addOffsetsToTxnApi } from './messages/25-add-offsets-to-txn.ts'
import { endTxnApi } from './messages/26-end-txn.ts'
import { writeTxnMarkersApi } from './messages/27-write-txn-markers.ts'
import { txnOffsetCommitApi } from './messages/28-txn-offset-commit.ts'
import { describeAclsApi } from './messages/29-describe-acls.ts'
import { createAclsApi } from './messages/30-create-acls.ts'
import { deleteAclsApi } from './messages/31-delete-acls.ts'
import { describeConfigsApi } from './messages/32-describe-configs.ts'
import { alterConfigsApi } from './messages/33-alter-configs.ts'
import { alterReplicaLogDirsApi } from './messages/34-alter-replica-log-dirs.ts'
import { describeLogDirsApi } from './messages/35-describe-log-dirs.ts'
import { saslAuthenticateApi } from './messages/36-sasl-authenticate.ts'
import { createPartitionsApi } from './messages/37-create-partitions.ts'
import { deleteGroupsApi } from './messages/42-delete-groups.ts'
import { electLeadersApi } from './messages/43-elect-leaders.ts'
import { incrementalAlterConfigsApi } from './messages/44-incremental-alter-configs.ts'
import { alterPartitionReassignmentsApi } from './messages/45-alter-partition-reassignments.ts'
import { listPartitionReassignmentsApi } from './messages/46-list-partition-reassignments.ts'
import { offsetDeleteApi } from './messages/47-offset-delete.ts'
import { describeClientQuotasApi } from './messages/48-describe-client-quotas.ts'
import { alterClientQuotasApi } from './messages/49-alter-client-quotas.ts'
import { describeUserScramCredentialsApi } from './messages/50-describe-user-scram-credentials.ts'
import { alterUserScramCredentialsApi } from './messages/51-alter-user-scram-credentials.ts'
import { describeQuorumApi } from './messages/55-describe-quorum.ts'
import { updateFeaturesApi } from './messages/57-update-features.ts'
import { describeClusterApi } from './messages/60-describe-cluster.ts'
import { describeProducersApi } from './messages/61-describe-producers.ts'
import { unregisterBrokerApi } from './messages/64-unregister-broker.ts'
import { describeTransactionsApi } from './messages/65-describe-transactions.ts'
import { listTransactionsApi } from './messages/66-list-transactions.ts'
import { consumerGroupHeartbeatApi } from './messages/68-consumer-group-heartbeat.ts'
import { consumerGroupDescribeApi } from './messages/69-consumer-group-describe.ts'
import { listConfigResourcesApi } from './messages/74-list-config-resources.ts'
import { describeTopicPartitionsApi } from './messages/75-describe-topic-partitions.ts'
import { shareGroupHeartbeatApi } from './messages/76-share-group-heartbeat.ts'
import { shareGroupDescribeApi } from './messages/77-share-group-describe.ts'
import { shareFetchApi } from './messages/78-share-fetch.ts'
import { shareAcknowledgeApi } from './messages/79-share-acknowledge.ts'
import { addRaftVoterApi } from './messages/80-add-raft-voter.ts'
import { removeRaftVoterApi } from './messages/81-remove-raft-voter.ts'
import { describeShareGroupOffsetsApi } from './messages/90-describe-share-group-offsets.ts'
import { alterShareGroupOffsetsApi } from './messages/91-alter-share-group-offsets.ts'
import { deleteShareGroupOffsetsApi } from './messages/92-delete-share-group-offsets.ts'
import { exportMetadataApi } from './messages/1000-export-metadata.ts'
import { holdCommitsApi } from './messages/1001-hold-commits.ts'
import type { ApiSchema } from './schema/index.ts'

/** Every supported Kafka API, by name. */
export const apis = {
  produce: produceApi,
  fetch: fetchApi,
  listOffsets: listOffsetsApi,
  metadata: metadataApi,
  offsetCommit: offsetCommitApi,
  offsetFetch: offsetFetchApi,
  findCoordinator: findCoordinatorApi,
  joinGroup: joinGroupApi,
  heartbeat: heartbeatApi,
  leaveGroup: leaveGroupApi,
  syncGroup: syncGroupApi,
  describeGroups: describeGroupsApi,
  listGroups: listGroupsApi,
  apiVersions: apiVersionsApi,
  createTopics: createTopicsApi,
  deleteTopics: deleteTopicsApi,
  deleteRecords: deleteRecordsApi,
  initProducerId: initProducerIdApi,
  offsetForLeaderEpoch: offsetForLeaderEpochApi,
  addPartitionsToTxn: addPartitionsToTxnApi,
  addOffsetsToTxn: addOffsetsToTxnApi,
  endTxn: endTxnApi,
  writeTxnMarkers: writeTxnMarkersApi,
  txnOffsetCommit: txnOffsetCommitApi,
  saslHandshake: saslHandshakeApi,
  saslAuthenticate: saslAuthenticateApi,
  describeUserScramCredentials: describeUserScramCredentialsApi,
  alterUserScramCredentials: alterUserScramCredentialsApi,
  describeAcls: describeAclsApi,
  createAcls: createAclsApi,
  deleteAcls: deleteAclsApi,
  describeConfigs: describeConfigsApi,
  alterConfigs: alterConfigsApi,
  alterReplicaLogDirs: alterReplicaLogDirsApi,
  describeLogDirs: describeLogDirsApi,
  createPartitions: createPartitionsApi,
  deleteGroups: deleteGroupsApi,
  electLeaders: electLeadersApi,
  incrementalAlterConfigs: incrementalAlterConfigsApi,
  alterPartitionReassignments: alterPartitionReassignmentsApi,
  listPartitionReassignments: listPartitionReassignmentsApi,
  offsetDelete: offsetDeleteApi,
  describeClientQuotas: describeClientQuotasApi,
  alterClientQuotas: alterClientQuotasApi,
  updateFeatures: updateFeaturesApi,
  describeQuorum: describeQuorumApi,
  describeCluster: describeClusterApi,
  describeProducers: describeProducersApi,
  unregisterBroker: unregisterBrokerApi,
  describeTransactions: describeTransactionsApi,
  listTransactions: listTransactionsApi,
  consumerGroupHeartbeat: consumerGroupHeartbeatApi,
  consumerGroupDescribe: consumerGroupDescribeApi,
  shareGroupHeartbeat: shareGroupHeartbeatApi,
  shareGroupDescribe: shareGroupDescribeApi,
  shareFetch: shareFetchApi,
  shareAcknowledge: shareAcknowledgeApi,
  describeShareGroupOffsets: describeShareGroupOffsetsApi,
  alterShareGroupOffsets: alterShareGroupOffsetsApi,
  deleteShareGroupOffsets: deleteShareGroupOffsetsApi,
  listConfigResources: listConfigResourcesApi,
  describeTopicPartitions: describeTopicPartitionsApi,
  addRaftVoter: addRaftVoterApi,
  removeRaftVoter: removeRaftVoterApi
} as const

/** An API whose message types do not matter: routing, headers, tables of versions. */
export type AnyApi = ApiSchema<unknown, unknown>

/** StreamBus's own APIs, with keys far above Kafka's. */
const OWN_APIS = [exportMetadataApi, holdCommitsApi] as const

const byKey: ReadonlyMap<number, AnyApi> = new Map(
  [...Object.values(apis), ...OWN_APIS].map(schema => [schema.key, schema])
)

/** Returns undefined for an unsupported API key. */
export function apiByKey(key: number): AnyApi | undefined {
  return byKey.get(key)
}
