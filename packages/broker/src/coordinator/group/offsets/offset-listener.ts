// Interface for code that is notified of every committed or deleted offset, such as the lag calculation.
import type { CommittedOffset } from './offset-store.ts'

export interface GroupPartition {
  readonly group: string
  readonly topic: string
  readonly partition: number
}

/** Hears of every committed offset, in the order of the log. Called in the middle of a replay: must not throw. */
export interface OffsetListener {
  /** Written, or read from the log at a start (`isLive` is false). `before`: what it replaces. */
  offsetStored(
    of: GroupPartition,
    offset: CommittedOffset,
    how: { readonly isLive: boolean; readonly before: CommittedOffset | undefined }
  ): void
  /** By a request, with its group, or because it has expired. */
  offsetDeleted(of: GroupPartition): void
}

export interface GroupListener extends OffsetListener {
  /** The group was deleted, or moved to another coordinator. */
  groupDeleted(groupId: string): void
}
