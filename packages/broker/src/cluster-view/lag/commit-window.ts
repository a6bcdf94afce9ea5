// Keeps the last few offset commits of each group and partition, for Burrow's rules.
import type { GroupPartition } from '../../coordinator/group/offsets/offset-store.ts'
import type { CommitSample } from './burrow.ts'

const ENTRY_FIELDS = 3

export interface CommitWindowOptions {
  /** The number of commits kept, at 24 bytes each. Burrow's default is 10. */
  readonly commitsMax: number
  /** Commits closer together than this share one entry (Burrow's `min-distance`). */
  readonly minDistanceMs: number
}

/** The minimum time span of a full window, however often the group commits. Clients auto-commit every 5 s. */
export const WINDOW_WIDTH_MS = 60_000

const COMMITS_MAX = 10
/** Skipped records are reported for this long. */
export const SKIPPED_MS = 3_600_000

/**
 * The usual commit interval is the longest recent pause, and shrinks by at most this factor with each commit. So one
 * early commit lowers an interval of 60 s only to 48 s.
 */
const INTERVAL_DECAY = 0.8
/** A longer pause between two commits counts as this long. */
const INTERVAL_MS_MAX = 1_200_000
/** Many clients do not commit while a topic is idle, so an idle time adds at most this much to the commit interval. */
const IDLE_MS_MAX = 60_000

const COMMIT_WINDOW_DEFAULTS: CommitWindowOptions = {
  commitsMax: COMMITS_MAX,
  minDistanceMs: Math.ceil(WINDOW_WIDTH_MS / (COMMITS_MAX - 1))
}

/** The last commits of one group for one partition, in the order in which they were made. Fixed size. */
export class CommitWindow {
  readonly #options: CommitWindowOptions
  /** A ring buffer of (offset, time, lag). A lag of NaN is unknown. */
  readonly #ring: Float64Array
  #count = 0
  #writeIndex = 0
  #allReadMs = Number.NEGATIVE_INFINITY
  #lastCommitMs = 0
  #lastOffset = -1
  /** When the group was last seen without lag. */
  idleMs = Number.NEGATIVE_INFINITY
  #intervalMs: number | null = null
  #skippedRecords = 0
  #skippedMs = Number.NEGATIVE_INFINITY

  constructor(options: CommitWindowOptions = COMMIT_WINDOW_DEFAULTS) {
    if (options.commitsMax < 1) throw new RangeError(`commitsMax must be at least 1, got ${options.commitsMax}`)
    this.#options = options
    this.#ring = new Float64Array(options.commitsMax * ENTRY_FIELDS)
  }

  /**
   * A commit within `minDistanceMs` replaces the last entry but keeps its time, as in Burrow. Otherwise a group that
   * commits often would never get a second entry. The entry keeps the smaller lag, because a group that caught up even
   * briefly is not falling behind.
   */
  add({ offset, timeMs, lag }: CommitSample): void {
    const { commitsMax, minDistanceMs } = this.#options
    const sinceMs = Math.max(this.#lastCommitMs, offset === this.#lastOffset ? 0 : this.idleMs - IDLE_MS_MAX)
    const pauseMs = Math.min(timeMs - sinceMs, INTERVAL_MS_MAX)
    if (this.#count > 0) this.#intervalMs = Math.max(pauseMs, (this.#intervalMs ?? 0) * INTERVAL_DECAY)
    this.#lastCommitMs = timeMs
    this.#lastOffset = offset
    const lastIndex = (this.#writeIndex + commitsMax - 1) % commitsMax
    const lastMs = this.#ring[lastIndex * ENTRY_FIELDS + 1] as number
    const isWithinMinDistance = this.#count > 0 && timeMs - lastMs < minDistanceMs
    if (isWithinMinDistance) {
      const lastLag = this.#ring[lastIndex * ENTRY_FIELDS + 2] as number
      this.#ring.set([offset, lastMs, smallerOf(lastLag, lag ?? Number.NaN)], lastIndex * ENTRY_FIELDS)
      return
    }
    this.#ring.set([offset, timeMs, lag ?? Number.NaN], this.#writeIndex * ENTRY_FIELDS)
    this.#writeIndex = (this.#writeIndex + 1) % commitsMax
    this.#count = Math.min(commitsMax, this.#count + 1)
  }

  /** Records the lag of the latest commit. Returns false if `offset` is no longer the latest commit. */
  recordLag(offset: number, lag: number): boolean {
    const { commitsMax } = this.#options
    const lastIndex = ((this.#writeIndex + commitsMax - 1) % commitsMax) * ENTRY_FIELDS
    if (this.#count === 0 || this.#ring[lastIndex] !== offset) return false
    this.#ring[lastIndex + 2] = smallerOf(this.#ring[lastIndex + 2] as number, lag)
    return true
  }

  /** Records a lag of 0 for the commit at `offset`, because no consumable record follows that offset. */
  recordCaughtUp(offset: number, nowMs: number): void {
    if (this.recordLag(offset, 0)) this.#allReadMs = nowMs
  }

  /** Counts records that the group skipped because they were deleted before it read them. */
  recordSkipped(records: number, nowMs: number): void {
    this.#skippedRecords = this.skippedRecords(nowMs) + records
    this.#skippedMs = nowMs
  }

  skippedRecords(nowMs: number): number {
    return nowMs - this.#skippedMs < SKIPPED_MS ? this.#skippedRecords : 0
  }

  /** The usual time between two commits; null before the second one. */
  get intervalMs(): number | null {
    return this.#intervalMs
  }

  /** When the group was last seen to have read all consumable records; −Infinity if never. */
  get allReadMs(): number {
    return this.#allReadMs
  }

  /** The commits, oldest first. */
  commits(): CommitSample[] {
    const { commitsMax } = this.#options
    const commits: CommitSample[] = []
    for (let i = 0; i < this.#count; i++) {
      const index = ((this.#writeIndex + commitsMax - this.#count + i) % commitsMax) * ENTRY_FIELDS
      const lag = this.#ring[index + 2] as number
      const timeMs = this.#ring[index + 1] as number
      commits.push({ offset: this.#ring[index] as number, timeMs, lag: Number.isNaN(lag) ? null : lag })
    }
    return commits
  }
}

/** The minimum of two numbers, ignoring NaN. */
function smallerOf(a: number, b: number): number {
  return a < b || Number.isNaN(b) ? a : b
}

export interface CommitWindowsOptions {
  /** The maximum number of (group, partition) pairs with a commit window. */
  readonly windowsMax: number
  readonly window?: CommitWindowOptions
}

/**
 * The commit windows of all groups. At the limit, new partitions get no window. Evicting the oldest window instead
 * would hide the groups that have stopped committing, which matter most.
 */
export class CommitWindows {
  readonly #windowsMax: number
  readonly #options: CommitWindowOptions
  readonly #groups = new Map<string, Map<string, CommitWindow>>()
  #count = 0

  constructor({ windowsMax, window = COMMIT_WINDOW_DEFAULTS }: CommitWindowsOptions) {
    this.#windowsMax = windowsMax
    this.#options = window
  }

  get windowCount(): number {
    return this.#count
  }

  /** Call for every commit, in order. Returns false if the window limit has been reached. */
  add(groupPartition: GroupPartition, commit: CommitSample): boolean {
    const window = this.find(groupPartition) ?? this.#create(groupPartition)
    window?.add(commit)
    return window !== null
  }

  find({ group, topic, partition }: GroupPartition): CommitWindow | null {
    return this.#groups.get(group)?.get(keyOf(topic, partition)) ?? null
  }

  /** Call when the offset is deleted or expires. */
  forget({ group, topic, partition }: GroupPartition): void {
    const windows = this.#groups.get(group)
    if (windows?.delete(keyOf(topic, partition)) !== true) return
    this.#count--
    if (windows.size === 0) this.#groups.delete(group)
  }

  /** Call when the group is deleted or moves to another coordinator. */
  forgetGroup(group: string): void {
    this.#count -= this.#groups.get(group)?.size ?? 0
    this.#groups.delete(group)
  }

  #create({ group, topic, partition }: GroupPartition): CommitWindow | null {
    if (this.#count >= this.#windowsMax) return null
    const windows = this.#groups.get(group) ?? new Map<string, CommitWindow>()
    const window = new CommitWindow(this.#options)
    this.#groups.set(group, windows.set(keyOf(topic, partition), window))
    this.#count++
    return window
  }
}

/** The key is unambiguous, because topic names have no colons. */
function keyOf(topic: string, partition: number): string {
  return `${topic}:${partition}`
}
