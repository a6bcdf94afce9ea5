// Brings an index of job ids up to date with its log, in time slices, for the requests that need the index.
import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import { isUnreadable, type KeyHash } from '@streambus/storage-log'
import { whenLoaded } from '../replica/across-tiers.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import type { SharedSlicer } from './shared-slicer.ts'

/** A request waits only this long for the index, because it delays the later responses on its connection. */
const LOAD_WAIT_MS = 1000
/** How long one read may wait for the object store. */
const DOWNLOAD_WAIT_MS = 10_000

export interface IndexOptions {
  readonly clock: Clock
  readonly hash: KeyHash
  readonly slicer: SharedSlicer
  /** Why the index must not grow any further, or null if it may. */
  readonly overloadProblem: () => string | null
}

export interface IndexSource {
  /** Throws if the index is no longer valid. */
  isBehind(): boolean
  /** Reads a bounded part of the log. Throws log read errors (see `isUnreadable`). */
  readNext(): void
  /** Frees the cached reads. */
  clear(): void
}

export class IndexLoader {
  readonly #options: IndexOptions
  readonly #source: IndexSource
  #update: Promise<void> | null = null
  #isClosed = false

  constructor(options: IndexOptions, source: IndexSource) {
    this.#options = options
    this.#source = source
  }

  /** Stops a running read. Requests that wait for it fail with a retriable error. */
  close(): void {
    this.#isClosed = true
  }

  /** Calls `action` at a moment when the index is not behind. Rejects with CoordinatorError. */
  async whenCurrent<T>(action: () => T): Promise<T> {
    while (this.#isBehind()) {
      this.#update ??= this.#startUpdate()
      await this.#update
    }
    return action()
  }

  /** Rejects after LOAD_WAIT_MS. The read then continues, and further requests fail at once until it ends. */
  #startUpdate(): Promise<void> {
    const update = this.#catchUp().finally(() => (this.#update = null))
    return waitAtMost(this.#options.clock, LOAD_WAIT_MS, update, () => {
      throw loadingError()
    })
  }

  #isBehind(): boolean {
    const isBehind = this.#source.isBehind()
    if (this.#isClosed) throw loadingError()
    return isBehind
  }

  async #catchUp(): Promise<void> {
    const { clock, slicer } = this.#options
    try {
      while (await whenLoaded(clock, DOWNLOAD_WAIT_MS, () => this.#readNext())) await slicer.pause()
    } catch (error) {
      if (!isUnreadable(error)) throw error
      throw new CoordinatorError('KAFKA_STORAGE_ERROR', `the job ids cannot be read: ${error.message}`)
    } finally {
      this.#source.clear()
    }
  }

  /** Returns whether there is more to read. */
  #readNext(): boolean {
    if (!this.#isBehind()) return false
    const problem = this.#options.overloadProblem()
    if (problem !== null) throw new CoordinatorError('POLICY_VIOLATION', `the job ids cannot be indexed: ${problem}`)
    this.#source.readNext()
    return this.#isBehind()
  }
}

function loadingError(): CoordinatorError {
  return new CoordinatorError('LEADER_NOT_AVAILABLE', 'the leader is still reading the job ids from its log')
}
