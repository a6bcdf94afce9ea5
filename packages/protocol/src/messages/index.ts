export { type ProduceRequest, type ProduceResponse, produceApi, produceRequest, produceResponse } from './00-produce.ts'
export { type FetchRequest, type FetchResponse, fetchApi, fetchRequest, fetchResponse } from './01-fetch.ts'
export {
  type ListOffsetsRequest,
  type ListOffsetsResponse,
  listOffsetsApi,
  listOffsetsRequest,
  listOffsetsResponse
} from './02-list-offsets.ts'
export {
  type MetadataRequest,
  type MetadataResponse,
  metadataApi,
  metadataRequest,
  metadataResponse
} from './03-metadata.ts'
export {
  type OffsetCommitRequest,
  type OffsetCommitResponse,
  offsetCommitApi,
  offsetCommitRequest,
  offsetCommitResponse
} from './08-offset-commit.ts'
export {
  type OffsetFetchRequest,
  type OffsetFetchResponse,
  offsetFetchApi,
  offsetFetchRequest,
  offsetFetchResponse
} from './09-offset-fetch.ts'
export {
  type FindCoordinatorRequest,
  type FindCoordinatorResponse,
  findCoordinatorApi,
  findCoordinatorRequest,
  findCoordinatorResponse
} from './10-find-coordinator.ts'
export {
  type JoinGroupRequest,
  type JoinGroupResponse,
  joinGroupApi,
  joinGroupRequest,
  joinGroupResponse
} from './11-join-group.ts'
export {
  type HeartbeatRequest,
  type HeartbeatResponse,
  heartbeatApi,
  heartbeatRequest,
  heartbeatResponse
} from './12-heartbeat.ts'
export {
  type LeaveGroupRequest,
  type LeaveGroupResponse,
  leaveGroupApi,
  leaveGroupRequest,
  leaveGroupResponse
} from './13-leave-group.ts'
export {
  type SyncGroupRequest,
  type SyncGroupResponse,
  syncGroupApi,
  syncGroupRequest,
  syncGroupResponse
} from './14-sync-group.ts'
export {
  type DescribeGroupsRequest,
  type DescribeGroupsResponse,
  describeGroupsApi,
  describeGroupsRequest,
  describeGroupsResponse
} from './15-describe-groups.ts'
export {
  type ListGroupsRequest,
  type ListGroupsResponse,
  listGroupsApi,
  listGroupsRequest,
  listGroupsResponse
} from './16-list-groups.ts'
export {
  type SaslHandshakeRequest,
  type SaslHandshakeResponse,
  saslHandshakeApi,
  saslHandshakeRequest,
  saslHandshakeResponse
} from './17-sasl-handshake.ts'
export {
  type ApiVersionsRequest,
  type ApiVersionsResponse,
  apiVersionsApi,
  apiVersionsRequest,
  apiVersionsResponse
} from './18-api-versions.ts'
export {
  type CreateTopicsRequest,
  type CreateTopicsResponse,
  createTopicsApi,
  createTopicsRequest,
  createTopicsResponse
} from './19-create-topics.ts'
export {
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
  deleteTopicsApi,
  deleteTopicsRequest,
  deleteTopicsResponse
} from './20-delete-topics.ts'
export {
  type DeleteRecordsRequest,
  type DeleteRecordsResponse,
  deleteRecordsApi,
  deleteRecordsRequest,
  deleteRecordsResponse
} from './21-delete-records.ts'
export {
  type InitProducerIdRequest,
  type InitProducerIdResponse,
  initProducerIdApi,
  initProducerIdRequest,
  initProducerIdResponse
} from './22-init-producer-id.ts'
export {
  type OffsetForLeaderEpochRequest,
  type OffsetForLeaderEpochResponse,
  offsetForLeaderEpochApi,
  offsetForLeaderEpochRequest,
  offsetForLeaderEpochResponse
} from './23-offset-for-leader-epoch.ts'
export {
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  addPartitionsToTxnApi,
  addPartitionsToTxnRequest,
  addPartitionsToTxnResponse
} from './24-add-partitions-to-txn.ts'
export {
  type AddOffsetsToTxnRequest,
  type AddOffsetsToTxnResponse,
  addOffsetsToTxnApi,
  addOffsetsToTxnRequest,
  addOffsetsToTxnResponse
} from './25-add-offsets-to-txn.ts'
export {
  type EndTxnRequest,
  type EndTxnResponse,
  endTxnApi,
  endTxnRequest,
  endTxnResponse
} from './26-end-txn.ts'
export {
  type WriteTxnMarkersRequest,
  type WriteTxnMarkersResponse,
  writeTxnMarkersApi,
  writeTxnMarkersRequest,
  writeTxnMarkersResponse
} from './27-write-txn-markers.ts'
export {
  type TxnOffsetCommitRequest,
  type TxnOffsetCommitResponse,
  txnOffsetCommitApi,
  txnOffsetCommitRequest,
  txnOffsetCommitResponse
} from './28-txn-offset-commit.ts'
export {
  type DescribeAclsRequest,
  type DescribeAclsResponse,
  describeAclsApi,
  describeAclsRequest,
  describeAclsResponse
} from './29-describe-acls.ts'
export {
  type CreateAclsRequest,
  type CreateAclsResponse,
  createAclsApi,
  createAclsRequest,
  createAclsResponse
} from './30-create-acls.ts'
export {
  type DeleteAclsRequest,
  type DeleteAclsResponse,
  deleteAclsApi,
  deleteAclsRequest,
  deleteAclsResponse
} from './31-delete-acls.ts'
export {
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
  describeConfigsApi,
  describeConfigsRequest,
  describeConfigsResponse
} from './32-describe-configs.ts'
export {
  type AlterConfigsRequest,
  type AlterConfigsResponse,
  alterConfigsApi,
  alterConfigsRequest,
  alterConfigsResponse
} from './33-alter-configs.ts'
export {
  type AlterReplicaLogDirsRequest,
  type AlterReplicaLogDirsResponse,
  alterReplicaLogDirsApi,
  alterReplicaLogDirsRequest,
  alterReplicaLogDirsResponse
} from './34-alter-replica-log-dirs.ts'
export {
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
  describeLogDirsApi,
  describeLogDirsRequest,
  describeLogDirsResponse
} from './35-describe-log-dirs.ts'
export {
  type SaslAuthenticateRequest,
  type SaslAuthenticateResponse,
  saslAuthenticateApi,
  saslAuthenticateRequest,
  saslAuthenticateResponse
} from './36-sasl-authenticate.ts'
export {
  type CreatePartitionsRequest,
  type CreatePartitionsResponse,
  createPartitionsApi,
  createPartitionsRequest,
  createPartitionsResponse
} from './37-create-partitions.ts'
export {
  type DeleteGroupsRequest,
  type DeleteGroupsResponse,
  deleteGroupsApi,
  deleteGroupsRequest,
  deleteGroupsResponse
} from './42-delete-groups.ts'
export {
  type ElectLeadersRequest,
  type ElectLeadersResponse,
  electLeadersApi,
  electLeadersRequest,
  electLeadersResponse
} from './43-elect-leaders.ts'
export {
  type IncrementalAlterConfigsRequest,
  type IncrementalAlterConfigsResponse,
  incrementalAlterConfigsApi,
  incrementalAlterConfigsRequest,
  incrementalAlterConfigsResponse
} from './44-incremental-alter-configs.ts'
export {
  type AlterPartitionReassignmentsRequest,
  type AlterPartitionReassignmentsResponse,
  alterPartitionReassignmentsApi,
  alterPartitionReassignmentsRequest,
  alterPartitionReassignmentsResponse
} from './45-alter-partition-reassignments.ts'
export {
  type ListPartitionReassignmentsRequest,
  type ListPartitionReassignmentsResponse,
  listPartitionReassignmentsApi,
  listPartitionReassignmentsRequest,
  listPartitionReassignmentsResponse
} from './46-list-partition-reassignments.ts'
export {
  type OffsetDeleteRequest,
  type OffsetDeleteResponse,
  offsetDeleteApi,
  offsetDeleteRequest,
  offsetDeleteResponse
} from './47-offset-delete.ts'
export {
  type DescribeClientQuotasRequest,
  type DescribeClientQuotasResponse,
  describeClientQuotasApi,
  describeClientQuotasRequest,
  describeClientQuotasResponse
} from './48-describe-client-quotas.ts'
export {
  type AlterClientQuotasRequest,
  type AlterClientQuotasResponse,
  alterClientQuotasApi,
  alterClientQuotasRequest,
  alterClientQuotasResponse
} from './49-alter-client-quotas.ts'
export {
  type DescribeUserScramCredentialsRequest,
  type DescribeUserScramCredentialsResponse,
  describeUserScramCredentialsApi,
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse
} from './50-describe-user-scram-credentials.ts'
export {
  type AlterUserScramCredentialsRequest,
  type AlterUserScramCredentialsResponse,
  alterUserScramCredentialsApi,
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse
} from './51-alter-user-scram-credentials.ts'
export {
  type DescribeQuorumRequest,
  type DescribeQuorumResponse,
  describeQuorumApi,
  describeQuorumRequest,
  describeQuorumResponse
} from './55-describe-quorum.ts'
export {
  type UpdateFeaturesRequest,
  type UpdateFeaturesResponse,
  updateFeaturesApi,
  updateFeaturesRequest,
  updateFeaturesResponse
} from './57-update-features.ts'
export {
  type DescribeClusterRequest,
  type DescribeClusterResponse,
  describeClusterApi,
  describeClusterRequest,
  describeClusterResponse
} from './60-describe-cluster.ts'
export {
  type DescribeProducersRequest,
  type DescribeProducersResponse,
  describeProducersApi,
  describeProducersRequest,
  describeProducersResponse
} from './61-describe-producers.ts'
export {
  type UnregisterBrokerRequest,
  type UnregisterBrokerResponse,
  unregisterBrokerApi,
  unregisterBrokerRequest,
  unregisterBrokerResponse
} from './64-unregister-broker.ts'
export {
  type DescribeTransactionsRequest,
  type DescribeTransactionsResponse,
  describeTransactionsApi,
  describeTransactionsRequest,
  describeTransactionsResponse
} from './65-describe-transactions.ts'
export {
  type ListTransactionsRequest,
  type ListTransactionsResponse,
  listTransactionsApi,
  listTransactionsRequest,
  listTransactionsResponse
} from './66-list-transactions.ts'
export {
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
  consumerGroupHeartbeatApi,
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse
} from './68-consumer-group-heartbeat.ts'
export {
  type ConsumerGroupDescribeRequest,
  type ConsumerGroupDescribeResponse,
  consumerGroupDescribeApi,
  consumerGroupDescribeRequest,
  consumerGroupDescribeResponse
} from './69-consumer-group-describe.ts'
export {
  type ListConfigResourcesRequest,
  type ListConfigResourcesResponse,
  listConfigResourcesApi,
  listConfigResourcesRequest,
  listConfigResourcesResponse
} from './74-list-config-resources.ts'
export {
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
  describeTopicPartitionsApi,
  describeTopicPartitionsRequest,
  describeTopicPartitionsResponse
} from './75-describe-topic-partitions.ts'
export {
  type ShareGroupHeartbeatRequest,
  type ShareGroupHeartbeatResponse,
  shareGroupHeartbeatApi
} from './76-share-group-heartbeat.ts'
export {
  type ShareGroupDescribeRequest,
  type ShareGroupDescribeResponse,
  shareGroupDescribeApi
} from './77-share-group-describe.ts'
export { type ShareFetchRequest, type ShareFetchResponse, shareFetchApi } from './78-share-fetch.ts'
export {
  type ShareAcknowledgeRequest,
  type ShareAcknowledgeResponse,
  shareAcknowledgeApi
} from './79-share-acknowledge.ts'
export {
  type AddRaftVoterRequest,
  type AddRaftVoterResponse,
  addRaftVoterApi,
  addRaftVoterRequest,
  addRaftVoterResponse
} from './80-add-raft-voter.ts'
export {
  type RemoveRaftVoterRequest,
  type RemoveRaftVoterResponse,
  removeRaftVoterApi,
  removeRaftVoterRequest,
  removeRaftVoterResponse
} from './81-remove-raft-voter.ts'
export {
  type DescribeShareGroupOffsetsRequest,
  type DescribeShareGroupOffsetsResponse,
  describeShareGroupOffsetsApi
} from './90-describe-share-group-offsets.ts'
export {
  type AlterShareGroupOffsetsRequest,
  type AlterShareGroupOffsetsResponse,
  alterShareGroupOffsetsApi
} from './91-alter-share-group-offsets.ts'
export {
  type DeleteShareGroupOffsetsRequest,
  type DeleteShareGroupOffsetsResponse,
  deleteShareGroupOffsetsApi
} from './92-delete-share-group-offsets.ts'
export { type ExportMetadataRequest, type ExportMetadataResponse, exportMetadataApi } from './1000-export-metadata.ts'
export { type HoldCommitsRequest, type HoldCommitsResponse, holdCommitsApi } from './1001-hold-commits.ts'
