// Keeps the indexes of job ids, for deduplication and for lookups, of the partitions that this broker leads.
import type { Clock, Prng } from '@streambus/base'
import { KeyHash } from '@streambus/storage-log'
import { type Leadership, type LogEndWatcher, untilAllCommitted } from '../replica/leadership.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { accessErrorOf, type SharePartition } from '../share/share-partition.ts'
import { IdIndex } from './id-index.ts'
import { type IdKind, JOB_IDS } from './id-kinds.ts'
import type { IndexOptions } from './index-loader.ts'
import { JOBS_MAX } from './job-batch.ts'
import { SharedSlicer } from './shared-slicer.ts'
import { UnfinishedIndex } from './unfinished-index.ts'

const COMMIT_WAIT_MS = 10_000
/** An index is freed when it has been unused for this time, plus the window if it serves deduplication. */
const IDLE_MS = 3_600_000
const CLEANUP_INTERVAL_MS = 1000
/** A partition with at most this fraction of the broker's limit is exempt, so that large queues cannot block it. */
const EXEMPT_FRACTION = 1 / 1000
/** Produce requests and failovers can exceed the limits. An index stops reading its log at this multiple of them. */
const OVERLOAD_FACTOR = 2
/** The share of the broker's memory for ids by default. With OVERLOAD_FACTOR, they can take twice as much. */
const MEMORY_FRACTION = 1 / 3
/** A slot of an `IdTable` has 32 bytes, and at least half of the slots are used. */
const ID_BYTES_MAX = 64

/** The default of job.id.count.max. */
export function countMaxFor(memoryBytes: number): number {
  return Math.floor((memoryBytes * MEMORY_FRACTION) / ID_BYTES_MAX)
}

interface Usage {
  /** Null for the whole broker. */
  readonly partition: { readonly topic: string; readonly index: number } | null
  readonly count: number
  readonly countMax: number
}

interface Entry {
  readonly index: IdIndex
  readonly watcher: LogEndWatcher
  usedMs: number
}

interface UnfinishedEntry {
  readonly index: UnfinishedIndex
  readonly usedMs: number
}

export class JobIds {
  /** The clock by which ids expire. */
  readonly clock: Clock
  readonly #kind: IdKind
  readonly #prng: Prng
  readonly #brokerCountMax: () => number
  readonly #slicer: SharedSlicer
  readonly #entries = new Map<Leadership, Entry>()
  readonly #unfinished = new Map<SharePartition, UnfinishedEntry>()
  #cleanup: Promise<void> | null = null
  #lastCleanupMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, prng: Prng, brokerCountMax: () => number, kind = JOB_IDS) {
    this.#kind = kind
    this.clock = clock
    this.#prng = prng
    this.#brokerCountMax = brokerCountMax
    this.#slicer = new SharedSlicer(clock)
  }

  /**
   * The offsets of the jobs with this id that the group has not finished, latest first, once those jobs are committed.
   * Rejects with CoordinatorError or DataAccessError.
   */
  async findUnfinished(queue: SharePartition, id: string): Promise<number[]> {
    const { leadership: leader } = queue
    await queue.settled
    this.#cleanUpIfDue()
    const offsets = await this.#unfinishedIndexOf(queue).offsetsOf(id)
    const isCommitted = (): boolean => (offsets[0] ?? -1) < leader.replica.highWatermark
    if (!isCommitted()) await untilAllCommitted([leader], COMMIT_WAIT_MS)
    // The index omits finished jobs, so the state must not be stale, as it is after an offset reset.
    const error = await queue.commit()
    if (error !== null) throw accessErrorOf(error)
    if (leader.endedBy === null && isCommitted()) return offsets
    throw new CoordinatorError(leader.endedBy ?? 'REQUEST_TIMED_OUT', `job ${id} is not known to be committed`)
  }

  /** Calls `action` as `IdIndex.whenCurrent` does. */
  async withIndex<T>(leader: Leadership, action: (index: IdIndex) => T): Promise<T> {
    // Allow for two batches: the index may lack the previous one, and `action` may add another.
    const isNearLimit = this.limitProblem(leader, 2 * JOBS_MAX) !== null
    if (isNearLimit) await this.#cleanUp()
    else this.#cleanUpIfDue()
    if (leader.endedBy !== null) throw new CoordinatorError(leader.endedBy, 'this broker no longer leads the partition')
    const index = this.#indexOf(leader)
    return index.whenCurrent(() => action(index))
  }

  /** Why the partition cannot take `newCount` more ids within `factor` times the limits, or null if it can. */
  limitProblem(leader: Leadership, newCount: number, factor = 1): string | null {
    const count = (this.#entries.get(leader)?.index.size ?? 0) + newCount
    const { countMax } = leader.replica.settings.jobIds
    if (count > factor * countMax)
      return limitMessage(this.#kind, 'partition', countMax, "topic's streambus.job.id.count.max")
    const brokerMax = this.#brokerCountMax()
    if (count <= brokerMax * EXEMPT_FRACTION || this.totalCount() + newCount <= factor * brokerMax) return null
    return limitMessage(this.#kind, 'broker', brokerMax, "broker's job.id.count.max")
  }

  /** The highest used fraction of the broker's limit or of a partition's limit. */
  usageRatio(): number {
    return this.usage().reduce((ratio, { count, countMax }) => Math.max(ratio, count / countMax), 0)
  }

  /** The ids of the broker, and of each partition that has an index. */
  usage(): Usage[] {
    this.#cleanUpIfDue()
    const partitions = Array.from(this.#entries, ([{ replica }, { index }]) => ({
      partition: { topic: replica.topic, index: replica.index },
      count: index.size,
      countMax: replica.settings.jobIds.countMax
    }))
    return [{ partition: null, count: this.totalCount(), countMax: this.#brokerCountMax() }, ...partitions]
  }

  totalCount(): number {
    let count = 0
    for (const { index } of this.#entries.values()) count += index.size
    return count
  }

  #indexOf(leader: Leadership): IdIndex {
    if (this.#entries.get(leader)?.index.isObsolete) this.#free(leader)
    const entry = this.#entries.get(leader) ?? this.#open(leader)
    entry.usedMs = this.clock.monotonicMs()
    return entry.index
  }

  #unfinishedIndexOf(queue: SharePartition): UnfinishedIndex {
    this.#freeUnfinished(queue, ({ index }) => index.isObsolete)
    const index =
      this.#unfinished.get(queue)?.index ??
      new UnfinishedIndex(
        queue,
        this.#indexOptions(() => this.#lookupProblem())
      )
    this.#unfinished.set(queue, { index, usedMs: this.clock.monotonicMs() })
    return index
  }

  /** Lookups use only the memory that deduplication leaves, so that they never make `add` fail. */
  #lookupProblem(): string | null {
    let count = this.totalCount()
    for (const { index } of this.#unfinished.values()) count += index.size
    if (count <= OVERLOAD_FACTOR * this.#brokerCountMax()) return null
    const remedy = "raise the broker's job.id.count.max, or refer to the job by its partition and offset"
    return `the broker has too many unfinished jobs with ids; ${remedy}`
  }

  #freeUnfinished(queue: SharePartition, shouldFree: (entry: UnfinishedEntry) => boolean): void {
    const entry = this.#unfinished.get(queue)
    if (entry === undefined || !shouldFree(entry)) return
    entry.index.close()
    this.#unfinished.delete(queue)
  }

  #indexOptions(overloadProblem: () => string | null): IndexOptions {
    const prng = this.#prng
    const hash = new KeyHash([prng.u32(), prng.u32(), prng.u32(), prng.u32()])
    return { clock: this.clock, hash, slicer: this.#slicer, overloadProblem }
  }

  #open(leader: Leadership): Entry {
    const options = this.#indexOptions(() => this.limitProblem(leader, 0, OVERLOAD_FACTOR))
    const index = new IdIndex(leader, options, this.#kind)
    const watcher = { appended() {}, committed() {}, tick() {}, ended: () => this.#free(leader) }
    const entry = { index, watcher, usedMs: 0 }
    leader.watchLogEnd(watcher)
    this.#entries.set(leader, entry)
    return entry
  }

  #free(leader: Leadership): void {
    const { index, watcher } = this.#entries.get(leader) as Entry
    index.close()
    leader.unwatchLogEnd(watcher)
    this.#entries.delete(leader)
  }

  #cleanUpIfDue(): void {
    if (this.clock.monotonicMs() - this.#lastCleanupMs >= CLEANUP_INTERVAL_MS) void this.#cleanUp()
  }

  /** Frees the expired ids of all partitions, because idle partitions count toward the broker's limit too. */
  #cleanUp(): Promise<void> {
    const run = async (): Promise<void> => {
      this.#lastCleanupMs = this.clock.monotonicMs()
      for (const queue of this.#unfinished.keys())
        this.#freeUnfinished(queue, ({ index, usedMs }) => index.isObsolete || this.#lastCleanupMs - usedMs > IDLE_MS)
      for (const [leader, { index, usedMs }] of this.#entries) {
        if (index.isObsolete || this.#lastCleanupMs - usedMs > index.windowMs + IDLE_MS) this.#free(leader)
        else for (const _ of index.expire()) await this.#slicer.pause()
      }
    }
    this.#cleanup ??= run().finally(() => {
      this.#cleanup = null
    })
    return this.#cleanup
  }
}

function limitMessage({ noun, windowSetting }: IdKind, owner: string, countMax: number, setting: string): string {
  const remedy = `raise the ${setting}, or lower the topic's ${windowSetting}`
  return `the ${owner} has reached its limit of ${countMax} ${noun}s; ${remedy}`
}
