// Opens the history store on demand and catches its errors: a failure is logged once and only loses history.
import type { Clock } from '@streambus/base'
import type { Log } from '../../observability/logs/log.ts'
import { type HistoryBackend, HistoryCorrupt, HistoryStore, HistoryUnsupported } from './history-store.ts'

export const RETRY_MS = 10 * 60_000
/** The interval at which the database is reopened, because LevelDB's own log file and manifest grow until then. */
const REOPEN_MS = 24 * 3_600_000

export interface GuardedStoreOptions {
  readonly backend: HistoryBackend
  readonly directory: string
  readonly clock: Clock
  readonly log: Log
  /** Why the disk must not be written to; null if it is writable. */
  readonly diskProblem: () => string | null
  /** Runs after each open, before any other work. */
  readonly onOpen: (store: HistoryStore) => Promise<void>
}

export class GuardedStore {
  readonly #options: GuardedStoreOptions
  #store: HistoryStore | null = null
  #queue: Promise<unknown> = Promise.resolve()
  #openedMs = 0
  #retryMs = Number.NEGATIVE_INFINITY
  #resetMs = Number.NEGATIVE_INFINITY
  #isFailing = false
  #isClosed = false

  constructor(options: GuardedStoreOptions) {
    this.#options = options
  }

  /** Queues `work` behind all earlier work. Resolves with null if the store is unavailable. */
  read<T>(work: (store: HistoryStore) => Promise<T>): Promise<T | null> {
    const result = this.#queue.then(() => this.#attempt(work))
    this.#queue = result
    return result
  }

  /** Queues `work` like `read`. Resolves with false if the store is unavailable. */
  async write(work: (store: HistoryStore) => Promise<void>): Promise<boolean> {
    const { diskProblem, log, directory } = this.#options
    const problem = diskProblem()
    if (problem !== null) {
      this.#report(problem)
      return false
    }
    if ((await this.read(work)) === null) return false
    if (this.#isFailing) log.info('console history is stored again', { event: 'history_resumed', path: directory })
    this.#isFailing = false
    return true
  }

  /** Waits for running work. Work that has not started is dropped. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#queue
    await this.#closeStore()
  }

  async #attempt<T>(work: (store: HistoryStore) => Promise<T>): Promise<T | null> {
    const { clock, diskProblem } = this.#options
    if (this.#isClosed || clock.monotonicMs() < this.#retryMs) return null
    // Opening the database also writes to the disk.
    const mayOpen = diskProblem() === null
    if (mayOpen && clock.monotonicMs() - this.#openedMs > REOPEN_MS) await this.#closeStore()
    if (!mayOpen && this.#store === null) return null
    try {
      return await work(this.#store ?? (await this.#open()))
    } catch (error) {
      // After a failed write, LevelDB rejects all further ones until it is reopened.
      await this.#closeStore()
      this.#recover(error as Error)
      return null
    }
  }

  async #open(): Promise<HistoryStore> {
    const { backend, directory, clock, onOpen } = this.#options
    this.#store = new HistoryStore(await backend.open(directory))
    this.#openedMs = clock.monotonicMs()
    await onOpen(this.#store)
    return this.#store
  }

  #recover(error: Error): void {
    const { backend, directory, clock, log } = this.#options
    const nowMs = clock.monotonicMs()
    // If a recently recreated store is corrupt again, the disk is probably failing, so do not recreate it in a loop.
    if (error instanceof HistoryCorrupt && nowMs - this.#resetMs > REOPEN_MS) {
      this.#resetMs = nowMs
      try {
        backend.destroy(directory)
      } catch (failure) {
        return this.#recover(failure as Error)
      }
      const fields = { event: 'history_reset', path: directory, reason: error.message }
      return log.warn('the console history was corrupt and has been deleted; no other data is affected', fields)
    }
    this.#retryMs = error instanceof HistoryUnsupported ? Number.POSITIVE_INFINITY : nowMs + RETRY_MS
    this.#report(error.message)
  }

  #report(reason: string): void {
    if (this.#isFailing) return
    this.#isFailing = true
    const { log, directory } = this.#options
    const message =
      'console history cannot be stored: the last 24 hours are kept in memory, and nothing else is affected'
    log.warn(message, { event: 'history_unavailable', path: directory, reason })
  }

  async #closeStore(): Promise<void> {
    const store = this.#store
    this.#store = null
    await store?.close().catch(() => {})
  }
}
