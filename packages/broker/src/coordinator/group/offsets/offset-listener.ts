// Interface for code that is notified of every committed or deleted offset, such as the lag calculation.
import type { CommittedOffset } from './offset-store.ts'

export interface GroupPartition {
  readonly group: string
  readonly topic: string
  readonly partition: number
}

/** Receives every offset change in log order. It is called during replay, so it must not throw. */
export interface OffsetListener {
  /** `isLive` is false while the shard is loading. `before` is the previous offset. */
  offsetStored(
    of: GroupPartition,
    offset: CommittedOffset,
    how: { readonly isLive: boolean; readonly before: CommittedOffset | undefined }
  ): void
  /** The offset was deleted or has expired. */
  offsetDeleted(of: GroupPartition): void
}

export interface GroupListener extends OffsetListener {
  /** The group was deleted, or moved to another coordinator. */
  groupDeleted(groupId: string): void
}
