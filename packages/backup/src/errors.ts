// The errors of backups and restores that callers distinguish.

/** The arguments do not match the backup, the object store or this machine. The message states the remedy. */
export class BackupUsageError extends Error {}

/** The topic has no unfinished restore, for example because another command has cancelled or completed it. */
export class NoRestoreError extends BackupUsageError {}

/** Data of the backup, or of the cluster that is being backed up, is missing or corrupt. */
export class CorruptBackupError extends Error {}

export class StoreUnreachableError extends Error {}

/** The cluster deleted the cut while it was being read. The backup is not corrupt. */
export class ExpiredCutError extends Error {}
