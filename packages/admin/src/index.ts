export {
  alterBalance,
  type Balance,
  balancingUpdate,
  describeBalance,
  leavingIdsOf,
  readBalance,
  remainingText
} from './cluster/balance.ts'
export {
  type BrokerState,
  type ClusterState,
  describeCluster,
  type OngoingReassignment,
  type PartitionState,
  partitionName,
  type ReplicaSizes,
  readClusterState,
  readFencedBrokers,
  readReplicaSizes,
  readStateForChange
} from './cluster/cluster-state.ts'
export { decommissionBroker, decommissionBrokers } from './cluster/decommission.ts'
export { abbreviatedList, diagnoseCluster, diskRecoveryRemedy, topicsOnOneBroker } from './cluster/diagnose-cluster.ts'
export { type ElectionResult, electLeaders, planElection } from './cluster/elections.ts'
export {
  describeFeatures,
  describePendingUpgrade,
  type PendingUpgrade,
  readPendingUpgrade,
  updateFeatures
} from './cluster/features.ts'
export { type ClusterFinding, quorumError, readActiveController, readQuorum } from './cluster/quorum.ts'
export {
  awaitReassignments,
  fractionCopied,
  planAssignment,
  type ReassignmentPlan,
  submitReassignments,
  throttleUpdate,
  unchangedTargets,
  withBytesToCopy
} from './cluster/reassignments.ts'
export { deleteGroups, deleteOffsets, deleteShareGroups, type FailedDeletion } from './groups/delete-groups.ts'
export {
  CONSUMER_OFFSETS,
  type OffsetStore,
  partitionsByTopic,
  rejectShareGroup,
  requireNoMembers,
  SHARE_GROUPS_HINT,
  SHARE_OFFSETS
} from './groups/offset-stores.ts'
export { type GroupLag, lagOfGroups, lagText, unreadSeconds } from './groups/partition-lag.ts'
export { planReset, type ResetPlan, type ResetRow, type ResetTarget, resetGroup } from './groups/reset-plan.ts'
export { isInternalAtSource } from './mirror/internal-topics.ts'
export { changesCleanup } from './previews/cleanup-configs.ts'
export { type ConfigEdit, dataLossWarnings, diffConfig } from './previews/config-diff.ts'
export type { ProposedChanges } from './previews/data-loss.ts'
export { dataLossReport } from './previews/data-loss-report.ts'
export { replacementWarnings } from './previews/deleted-topics.ts'
export { protectedTopics } from './previews/protected-topics.ts'
export { findTopicReaders } from './previews/topic-readers.ts'
export {
  createAcls,
  deleteAcls,
  describeAcls,
  isAuthorizedOnCluster,
  readAcls,
  readAuthorizer,
  readOpenAccess
} from './requests/acls.ts'
export {
  alterConfigs,
  type ConfigChange,
  type ConfigEntry,
  type ConfigKind,
  type ConfigResource,
  ConfigResourceType,
  type Configs,
  type ConfigUpdate,
  configResourceText,
  configsOf,
  configuredGroups,
  describeConfigs,
  incrementalAlterConfigs,
  isBrokerOverride,
  isOverride,
  readConfigs,
  settingsWithoutEffect,
  sourceName,
  THROTTLE_CONFIG
} from './requests/configs.ts'
export {
  aclDigest,
  type MirrorInventory,
  NO_MIRRORS,
  quotaDigest,
  readMirrorInventory
} from './requests/mirror-inventory.ts'
export {
  alterQuotas,
  describeQuotas,
  type EntityPart,
  entityKey,
  entityParts,
  type QuotaLimits,
  type Quotas,
  readQuotas,
  userFirst
} from './requests/quotas.ts'
export { registerVersion, type SubjectVersion, withReferencesFirst } from './requests/schema-import.ts'
export {
  findInRegistry,
  inProcessRegistry,
  listSubjects,
  type Registry,
  type RegistryConfig,
  readRegistryConfig,
  readSubject,
  referencedSubject,
  registryBody,
  registryPath,
  type SchemaVersion,
  type StoredVersion,
  type Subject
} from './requests/schemas.ts'
export {
  inProcessSender,
  isStreamBus,
  type ResourceResult,
  retryingSender,
  type Sender,
  viaAnyBroker,
  viaController
} from './requests/sender.ts'
export {
  ADDED_PARTITIONS_WARNING,
  createPartitions,
  createTopics,
  deleteTopics,
  isBrokerManagedTopic,
  isInternalTopic,
  liveBrokerCount,
  readTopics,
  type Topic
} from './requests/topics.ts'
export {
  ALL_MECHANISMS,
  alterCredentials,
  alterUser,
  type CredentialChange,
  describeUsers,
  readUsers,
  splitByMechanism
} from './requests/users.ts'
export {
  abortHanging,
  everyPartition,
  findHanging,
  type HangingSearchResult,
  type OpenTransaction
} from './transactions/hanging.ts'
export {
  describeTransactions,
  fenceProducer,
  isOpen,
  type ListedTransaction,
  listTransactions,
  offlineNotice,
  requireOngoing,
  TRANSACTION_STATES,
  type TransactionDescription,
  unknownTransaction
} from './transactions/transactions.ts'
