// Schedules partitions round-robin on a few concurrent transfers, and backs off after failures.

import { AssertionError, assert, type Clock } from '@streambus/base'
import { nextBackoffMs } from '@streambus/base/scheduling'
import { StoreError } from '@streambus/tiered-storage'
import type { Leadership } from '../replica/leadership.ts'

const BACKOFF_MS_MIN = 500
const BACKOFF_MS_MAX = 15_000

export interface TransferQueueOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly slots: number
  /** Returns false if the rate limit postpones the next transfer. */
  readonly isAdmitted: () => boolean
  /**
   * Transfers one object; resolves with true if more may follow. Calling `onStored` lets another transfer start while
   * this one is being committed to the metadata.
   */
  readonly transfer: (leadership: Leadership, onStored: () => void) => Promise<boolean>
  readonly onFailed: (leadership: Leadership, error: Error) => void
}

interface Backoff {
  readonly delayMs: number
  readonly untilMs: number
}

/** The queue has no timer: the caller must call `add` and `pump` periodically. */
export class TransferQueue {
  readonly #options: TransferQueueOptions
  /** The partitions that wait to start a transfer, in FIFO order. */
  readonly #waitingPartitions = new Set<Leadership>()
  readonly #runningTransfers = new Map<Leadership, Promise<void>>()
  readonly #backoffs = new WeakMap<Leadership, Backoff>()
  /** Pauses all partitions, so that an object store outage does not cost a log read and a failed request for each. */
  #outageBackoff: Backoff | undefined
  #usedSlots = 0
  #isStopped = false

  constructor(options: TransferQueueOptions) {
    this.#options = options
  }

  add(leadership: Leadership): void {
    if (!this.#runningTransfers.has(leadership) && this.#hasElapsed(this.#backoffs.get(leadership)))
      this.#waitingPartitions.add(leadership)
  }

  /** Starts as many transfers as the limits allow. */
  pump(): void {
    const { slots, isAdmitted } = this.#options
    for (const leadership of this.#waitingPartitions) {
      if (this.#isStopped || this.#usedSlots >= slots || !this.#hasElapsed(this.#outageBackoff) || !isAdmitted()) return
      this.#waitingPartitions.delete(leadership)
      if (leadership.endedBy === null) this.#runningTransfers.set(leadership, this.#run(leadership))
    }
  }

  /** Resolves when no transfer is running. Others may be waiting for a backoff or the rate limit. */
  async settled(): Promise<void> {
    while (this.#runningTransfers.size > 0) await Promise.all(this.#runningTransfers.values())
  }

  stop(): void {
    this.#isStopped = true
  }

  async #run(leadership: Leadership): Promise<void> {
    assert(!this.#runningTransfers.has(leadership), 'a partition has one transfer at a time')
    this.#usedSlots++
    let hasSlot = true
    const onStored = (): void => {
      assert(hasSlot, 'a transfer releases its slot once')
      hasSlot = false
      this.#usedSlots--
      this.#outageBackoff = undefined
      this.#backoffs.delete(leadership)
      this.pump()
    }
    const hasMore = await this.#options.transfer(leadership, onStored).catch((error: Error) => {
      if (error instanceof AssertionError) throw error
      this.#onFailure(leadership, error)
      return false
    })
    if (hasSlot) this.#usedSlots--
    this.#runningTransfers.delete(leadership)
    if (hasMore) this.#waitingPartitions.add(leadership)
    this.pump()
  }

  #onFailure(leadership: Leadership, error: Error): void {
    if (this.#isStopped || leadership.endedBy !== null) return
    this.#options.onFailed(leadership, error)
    this.#backoffs.set(leadership, this.#nextBackoff(this.#backoffs.get(leadership)))
    const isOutage = error instanceof StoreError && error.kind !== 'corrupt' && error.kind !== 'not-found'
    if (isOutage && this.#hasElapsed(this.#outageBackoff)) this.#outageBackoff = this.#nextBackoff(this.#outageBackoff)
  }

  #nextBackoff(last: Backoff | undefined): Backoff {
    const delayMs = nextBackoffMs(last?.delayMs ?? 0, BACKOFF_MS_MAX, BACKOFF_MS_MIN)
    return { delayMs, untilMs: this.#options.clock.monotonicMs() + delayMs }
  }

  #hasElapsed(backoff: Backoff | undefined): boolean {
    return backoff === undefined || backoff.untilMs <= this.#options.clock.monotonicMs()
  }
}
