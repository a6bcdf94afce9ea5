// Backups of one broker or of a cluster, and their restores. This entry point does not load tiered storage.

export { SECURE_DIRECTORY } from '@streambus/storage-log'
export type { PartitionRemoteLog } from '@streambus/tiered-storage'
export { type BrokerBackup, backupBroker } from './directory/backup-broker.ts'
export { verifyLogDirs } from './directory/copy-logs.ts'
export { type RestoredBroker, restoreBroker } from './directory/restore-broker.ts'
export { BackupUsageError, CorruptBackupError, ExpiredCutError, StoreUnreachableError } from './errors.ts'
export type { CopiedMetadata, RestorePlan, RestorePlanner, TaskHost } from './host.ts'
export {
  clusterIdOf,
  copySecure,
  namedDirectories,
  nodeIdOf,
  requireLocalLogDirs
} from './log-directories.ts'
export { type BrokerManifest, readManifest } from './manifest.ts'
export { backupCluster } from './network/backup-cluster.ts'
export {
  type ClusterRestoreOptions,
  type RestoredCluster,
  restoreCluster,
  startDirectories,
  startsTogether,
  verifyCluster
} from './restore/restore-cluster.ts'
export { type SavedCluster } from './restore/saved-cluster.ts'
export { savedDirectory } from './restore/saved-directory.ts'
export { withBackupDirectory } from './target-directory.ts'
export { readUnfinishedRestore, sourceText, type UnfinishedRestore } from './unfinished-restore.ts'
