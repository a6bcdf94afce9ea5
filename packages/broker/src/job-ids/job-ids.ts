// Keeps an index of job ids for each partition that this broker leads and whose ids are in use.
import type { Clock, Prng } from '@streambus/base'
import { KeyHash } from '@streambus/storage-log'
import { type Leadership, type LogEndWatcher, untilAllCommitted } from '../replica/leadership.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { IdIndex } from './id-index.ts'

const COMMIT_WAIT_MS = 10_000
/** An index is freed when it has been unused for its deduplication window plus this time. */
const IDLE_MS = 3_600_000

interface Entry {
  readonly index: IdIndex
  readonly usedMs: number
}

export class JobIds {
  /** The clock by which ids expire. */
  readonly clock: Clock
  readonly #prng: Prng
  readonly #entries = new WeakMap<Leadership, Entry>()

  constructor(clock: Clock, prng: Prng) {
    this.clock = clock
    this.#prng = prng
  }

  /**
   * The offset of the latest job with this id, once that job is committed. Null if the partition has no such job within
   * its deduplication window. Rejects with CoordinatorError.
   */
  async find(leader: Leadership, id: string): Promise<number | null> {
    const index = this.indexOf(leader)
    const [offset = null] = await index.whenCurrent(() => index.offsetsOf([Buffer.from(id)]))
    if (offset !== null && offset >= leader.replica.highWatermark) await untilAllCommitted([leader], COMMIT_WAIT_MS)
    if (leader.endedBy === null && (offset === null || offset < leader.replica.highWatermark)) return offset
    throw new CoordinatorError(leader.endedBy ?? 'REQUEST_TIMED_OUT', `job ${id} is not known to be committed`)
  }

  /** A changed window starts a new index, because a longer one includes ids that the old index has freed. */
  indexOf(leader: Leadership): IdIndex {
    let index = this.#entries.get(leader)?.index
    if (index === undefined) this.#freeWhenUnused(leader)
    if (index?.windowMs !== leader.replica.settings.jobIds.windowMs) {
      const prng = this.#prng
      index = new IdIndex(leader, this.clock, new KeyHash([prng.u32(), prng.u32(), prng.u32(), prng.u32()]))
    }
    this.#entries.set(leader, { index, usedMs: this.clock.monotonicMs() })
    return index
  }

  #freeWhenUnused(leader: Leadership): void {
    const free = (): void => {
      this.#entries.delete(leader)
      leader.unwatchLogEnd(watcher)
    }
    const tick = (): void => {
      const { index, usedMs } = this.#entries.get(leader) as Entry
      if (this.clock.monotonicMs() - usedMs > index.windowMs + IDLE_MS) free()
    }
    const watcher: LogEndWatcher = { appended() {}, committed() {}, tick, ended: free }
    leader.watchLogEnd(watcher)
  }
}
