// Keeps an index of job ids for each partition that this broker leads and whose ids are in use, within their limits.
import type { Clock, Prng } from '@streambus/base'
import { JOB_ID_WINDOW_SETTING } from '@streambus/protocol'
import { KeyHash } from '@streambus/storage-log'
import { type Leadership, type LogEndWatcher, untilAllCommitted } from '../replica/leadership.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { IdIndex } from './id-index.ts'
import { JOBS_MAX } from './job-batch.ts'
import { SharedSlicer } from './shared-slicer.ts'

const COMMIT_WAIT_MS = 10_000
/** An index is freed when it has been unused for its deduplication window plus this time. */
const IDLE_MS = 3_600_000
const CLEANUP_INTERVAL_MS = 1000
/** A partition with at most this fraction of the broker's limit is exempt, so that large queues do not stop it. */
const EXEMPT_FRACTION = 1 / 1000
/** Produce requests and failovers can exceed the limits. An index stops reading its log at this multiple of them. */
const OVERLOAD_FACTOR = 2

interface Entry {
  readonly index: IdIndex
  readonly watcher: LogEndWatcher
  usedMs: number
}

export class JobIds {
  /** The clock by which ids expire. */
  readonly clock: Clock
  readonly #prng: Prng
  readonly #brokerCountMax: () => number
  readonly #slicer: SharedSlicer
  readonly #entries = new Map<Leadership, Entry>()
  #cleanup: Promise<void> | null = null
  #lastCleanupMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, prng: Prng, brokerCountMax: () => number) {
    this.clock = clock
    this.#prng = prng
    this.#brokerCountMax = brokerCountMax
    this.#slicer = new SharedSlicer(clock)
  }

  /**
   * The offset of the latest job with this id, once that job is committed. Null if the partition has no such job within
   * its deduplication window. Rejects with CoordinatorError.
   */
  async find(leader: Leadership, id: string): Promise<number | null> {
    const [offset = null] = await this.withIndex(leader, index => index.offsetsOf([Buffer.from(id)]))
    if (offset !== null && offset >= leader.replica.highWatermark) await untilAllCommitted([leader], COMMIT_WAIT_MS)
    if (leader.endedBy === null && (offset === null || offset < leader.replica.highWatermark)) return offset
    throw new CoordinatorError(leader.endedBy ?? 'REQUEST_TIMED_OUT', `job ${id} is not known to be committed`)
  }

  /** Calls `action` as `IdIndex.whenCurrent` does. */
  async withIndex<T>(leader: Leadership, action: (index: IdIndex) => T): Promise<T> {
    // The index may lack the previous batch, and `action` may add another.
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
    if (count > factor * countMax) return limitMessage('partition', countMax, "topic's streambus.job.id.count.max")
    const brokerMax = this.#brokerCountMax()
    if (count <= brokerMax * EXEMPT_FRACTION || this.#totalCount() + newCount <= factor * brokerMax) return null
    return limitMessage('broker', brokerMax, "broker's job.id.count.max")
  }

  /** The highest used fraction of the broker's limit or of a partition's limit. */
  usageRatio(): number {
    this.#cleanUpIfDue()
    let ratio = this.#totalCount() / this.#brokerCountMax()
    for (const [{ replica }, { index }] of this.#entries)
      ratio = Math.max(ratio, index.size / replica.settings.jobIds.countMax)
    return ratio
  }

  #totalCount(): number {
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

  #open(leader: Leadership): Entry {
    const prng = this.#prng
    const index = new IdIndex(leader, {
      clock: this.clock,
      hash: new KeyHash([prng.u32(), prng.u32(), prng.u32(), prng.u32()]),
      slicer: this.#slicer,
      overloadProblem: () => this.limitProblem(leader, 0, OVERLOAD_FACTOR)
    })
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

function limitMessage(owner: string, countMax: number, setting: string): string {
  const remedy = `raise the ${setting}, or lower the topic's ${JOB_ID_WINDOW_SETTING}`
  return `the ${owner} has reached its limit of ${countMax} job ids; ${remedy}`
}
