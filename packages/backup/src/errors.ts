// The errors of backups and restores that callers distinguish.

/** The arguments do not match the backup, the object store or this machine. The message states the remedy. */
export class BackupUsageError extends Error {}

/** Data of the backup, or of the cluster that is being backed up, is missing or corrupt. */
export class CorruptBackupError extends Error {}

export class StoreUnreachableError extends Error {}

export class TargetNotEmptyError extends Error {
  readonly target: string

  constructor(target: string) {
    super(`${target} is not empty, and restore never overwrites data`)
    this.target = target
  }
}

/** Sizes are in bytes. */
export interface DiskSpace {
  readonly needed: number
  readonly free: number
  readonly total: number
  /** The broker writes to the same disk. */
  readonly isShared: boolean
}

export class DiskSpaceError extends Error {
  readonly space: DiskSpace

  constructor(target: string, space: DiskSpace) {
    super(`not enough disk space for ${target}`)
    this.space = space
  }
}
