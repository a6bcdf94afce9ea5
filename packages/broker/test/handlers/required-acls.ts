// The table of the ACL permissions that each API requires.
import type { Operation, ResourceType } from '@streambus/admin/acl'

export type Permission = `${Operation} ${ResourceType}`

/** All entries are required, and any one permission of a nested list. They apply to the resources in the request. */
type Requirements = readonly (Permission | readonly Permission[])[]

/** Every API that the broker serves must have a row. */
export const REQUIRED_ACLS = {
  Produce: ['WRITE TOPIC'],
  AddJobs: ['WRITE TOPIC'],
  Fetch: ['READ TOPIC'],
  ListOffsets: ['DESCRIBE TOPIC'],
  Metadata: ['DESCRIBE TOPIC'],
  OffsetCommit: ['READ GROUP', 'READ TOPIC'],
  OffsetFetch: ['DESCRIBE GROUP', 'DESCRIBE TOPIC'],
  FindCoordinator: ['DESCRIBE GROUP'],
  JoinGroup: ['READ GROUP'],
  Heartbeat: ['READ GROUP'],
  LeaveGroup: ['READ GROUP'],
  SyncGroup: ['READ GROUP'],
  DescribeGroups: ['DESCRIBE GROUP'],
  ListGroups: [['DESCRIBE CLUSTER', 'DESCRIBE GROUP']],
  ApiVersions: [],
  CreateTopics: [['CREATE CLUSTER', 'CREATE TOPIC']],
  DeleteTopics: [['DELETE CLUSTER', 'DELETE TOPIC']],
  DeleteRecords: ['DELETE TOPIC'],
  InitProducerId: [['IDEMPOTENT_WRITE CLUSTER', 'WRITE TOPIC']],
  OffsetForLeaderEpoch: ['DESCRIBE TOPIC'],
  AddPartitionsToTxn: ['WRITE TRANSACTIONAL_ID', 'WRITE TOPIC'],
  AddOffsetsToTxn: ['WRITE TRANSACTIONAL_ID', 'READ GROUP'],
  EndTxn: ['WRITE TRANSACTIONAL_ID'],
  WriteTxnMarkers: [['ALTER CLUSTER', 'CLUSTER_ACTION CLUSTER']],
  TxnOffsetCommit: ['WRITE TRANSACTIONAL_ID', 'READ GROUP', 'READ TOPIC'],
  SaslHandshake: [],
  SaslAuthenticate: [],
  DescribeUserScramCredentials: ['DESCRIBE CLUSTER'],
  AlterUserScramCredentials: ['ALTER CLUSTER'],
  DescribeAcls: ['DESCRIBE CLUSTER'],
  CreateAcls: ['ALTER CLUSTER'],
  DeleteAcls: ['ALTER CLUSTER'],
  DescribeConfigs: ['DESCRIBE_CONFIGS TOPIC'],
  AlterConfigs: ['ALTER_CONFIGS TOPIC'],
  AlterReplicaLogDirs: ['ALTER CLUSTER'],
  DescribeLogDirs: ['DESCRIBE CLUSTER'],
  CreatePartitions: ['ALTER TOPIC'],
  DeleteGroups: ['DELETE GROUP'],
  ElectLeaders: ['ALTER CLUSTER'],
  IncrementalAlterConfigs: ['ALTER_CONFIGS TOPIC'],
  AlterPartitionReassignments: ['ALTER CLUSTER'],
  ApplyReplicaPlan: ['ALTER CLUSTER'],
  AlterBalance: ['ALTER CLUSTER'],
  DescribeBalance: ['DESCRIBE CLUSTER'],
  ListPartitionReassignments: ['DESCRIBE CLUSTER'],
  OffsetDelete: ['DELETE GROUP', 'READ TOPIC'],
  DescribeClientQuotas: ['DESCRIBE_CONFIGS CLUSTER'],
  AlterClientQuotas: ['ALTER_CONFIGS CLUSTER'],
  DescribeQuorum: ['DESCRIBE CLUSTER'],
  UpdateFeatures: ['ALTER CLUSTER'],
  DescribeCluster: [],
  UnregisterBroker: ['ALTER CLUSTER'],
  DescribeProducers: ['READ TOPIC'],
  DescribeTransactions: ['DESCRIBE TRANSACTIONAL_ID'],
  ListTransactions: ['DESCRIBE TRANSACTIONAL_ID'],
  ConsumerGroupHeartbeat: ['READ GROUP', 'DESCRIBE TOPIC'],
  ConsumerGroupDescribe: ['DESCRIBE GROUP'],
  ListConfigResources: ['DESCRIBE_CONFIGS CLUSTER'],
  DescribeTopicPartitions: ['DESCRIBE TOPIC'],
  AcquireJobPermits: ['READ GROUP'],
  ShareGroupHeartbeat: ['READ GROUP', 'DESCRIBE TOPIC'],
  ShareGroupDescribe: ['DESCRIBE GROUP'],
  ShareFetch: ['READ GROUP', 'READ TOPIC'],
  ShareAcknowledge: ['READ GROUP', 'READ TOPIC'],
  ControlJob: ['READ GROUP', 'READ TOPIC'],
  CountJobs: ['DESCRIBE GROUP', 'DESCRIBE TOPIC'],
  AddRaftVoter: ['ALTER CLUSTER'],
  RemoveRaftVoter: ['ALTER CLUSTER'],
  DescribeShareGroupOffsets: ['DESCRIBE GROUP', 'DESCRIBE TOPIC'],
  AlterShareGroupOffsets: ['READ GROUP', 'READ TOPIC'],
  DeleteShareGroupOffsets: ['DELETE GROUP', 'READ TOPIC'],
  BeginTopicRestore: ['CLUSTER_ACTION CLUSTER', ['CREATE CLUSTER', 'CREATE TOPIC']],
  ListTopicRestores: [['DESCRIBE CLUSTER', 'CLUSTER_ACTION CLUSTER']],
  EndTopicRestore: ['CLUSTER_ACTION CLUSTER'],
  AppendBatches: ['CLUSTER_ACTION CLUSTER'],
  RestoreGroupOffsets: ['CLUSTER_ACTION CLUSTER', 'READ GROUP'],
  AlterSchedule: ['READ GROUP', 'WRITE TOPIC'],
  ListSchedules: ['DESCRIBE GROUP', 'READ TOPIC'],
  ListDeletedTopics: [],
  UndeleteTopic: [
    ['DELETE TOPIC', 'DELETE CLUSTER'],
    ['CREATE TOPIC', 'CREATE CLUSTER']
  ],
  PurgeTopic: [['DELETE TOPIC', 'DELETE CLUSTER']],
  ExportMetadata: ['CLUSTER_ACTION CLUSTER'],
  HoldCommits: ['CLUSTER_ACTION CLUSTER']
} as const satisfies Readonly<Record<string, Requirements>>

export type ServedApi = keyof typeof REQUIRED_ACLS

export function requiredAclsOf(api: ServedApi): Requirements {
  return REQUIRED_ACLS[api]
}
