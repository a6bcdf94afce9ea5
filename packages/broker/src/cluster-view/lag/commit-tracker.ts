// Records each commit in its window, with the lag right after it and the records that it skipped.
import type { Clock, Timer } from '@streambus/base'
import type { CommittedOffset, GroupPartition } from '../../coordinator/group/offsets/offset-store.ts'
import { lagOf, type PartitionBounds } from '../../partition-access/backlog/backlog.ts'
import type { ClusterBacklogs } from './cluster-backlogs.ts'
import { type CommitWindow, CommitWindows } from './commit-window.ts'

/** The maximum number of (group, partition) pairs with a commit window. */
const WINDOWS_MAX = 100_000
/** Commits to partitions with a remote leader are collected this long, for one RPC per leader. */
const BATCH_MS = 200

/** One or more consecutive commits of a group for a partition. */
interface Advance {
  readonly id: GroupPartition
  /** The committed offset before the first of these commits, if there was one. */
  readonly fromOffset: number | null
  readonly toOffset: number
  /** The monotonic time of the first of these commits. */
  readonly atMs: number
}

export class CommitTracker {
  readonly windows = new CommitWindows({ windowsMax: WINDOWS_MAX })
  readonly #clock: Clock
  readonly #backlogs: Pick<ClusterBacklogs, 'bounds' | 'localBounds'>
  #pending = new Map<CommitWindow, Advance>()
  #timer: Timer | null = null

  constructor(clock: Clock, backlogs: Pick<ClusterBacklogs, 'bounds' | 'localBounds'>) {
    this.#clock = clock
    this.#backlogs = backlogs
  }

  /** A commit that was read from the log has no lag: the partition's end at that time is unknown. */
  replayed(id: GroupPartition, { offset, commitMs }: CommittedOffset): void {
    this.windows.add(id, { offset, timeMs: commitMs, lag: null })
  }

  committed(id: GroupPartition, committed: CommittedOffset, before: CommittedOffset | undefined): void {
    this.replayed(id, committed)
    const window = this.windows.find(id)
    if (window === null) return
    const first = this.#pending.get(window) ?? { fromOffset: before?.offset ?? null, atMs: this.#clock.monotonicMs() }
    const advance = { id, fromOffset: first.fromOffset, toOffset: committed.offset, atMs: first.atMs }
    const bounds = this.#pending.has(window) ? null : this.#backlogs.localBounds(id)
    if (bounds !== null) return this.#evaluate(window, advance, bounds, 0)
    this.#pending.set(window, advance)
    this.#timer ??= this.#clock.after(BATCH_MS, () => void this.#flush())
  }

  stop(): void {
    this.#timer?.cancel()
  }

  async #flush(): Promise<void> {
    const pending = [...this.#pending]
    this.#pending = new Map()
    this.#timer = null
    const all = await this.#backlogs.bounds(pending.map(([, { id }]) => ({ topic: id.topic, partition: id.partition })))
    const nowMs = this.#clock.monotonicMs()
    for (const [at, [window, advance]] of pending.entries()) {
      const bounds = all[at]
      if (bounds) this.#evaluate(window, advance, bounds, nowMs - advance.atMs)
    }
  }

  /** `delayMs`: how long after the commit the bounds were read, at most. */
  #evaluate(window: CommitWindow, { fromOffset, toOffset }: Advance, bounds: PartitionBounds, delayMs: number): void {
    const { logStartOffset, endOffset, dataEndOffset, dayAgoStartOffset, lastDeletion } = bounds
    const isAllRead = dataEndOffset > 0 && toOffset >= dataEndOffset
    const lag = isAllRead ? 0 : lagOf({ committedOffset: toOffset, logStartOffset, endOffset })?.records
    if (lag !== undefined) window.noteLag(toOffset, lag)
    if (fromOffset === null || fromOffset < dayAgoStartOffset) return
    const isDeletedSince = lastDeletion !== null && lastDeletion.agoMs < delayMs
    const startOffset = isDeletedSince ? lastDeletion.previousStartOffset : logStartOffset
    const skipped = Math.min(startOffset, toOffset) - fromOffset
    if (skipped > 0) window.noteSkipped(skipped, this.#clock.wallMs())
  }
}
