// Limits the memory that requests use across all connections.
import { assert } from '../assert.ts'

/**
 * The memory for incoming requests, across all ports. A Kafka connection that is denied memory stops reading its socket
 * and waits; an HTTP request is rejected.
 */
export class MemoryBudget {
  readonly bytesMax: number
  readonly #waiters: (() => void)[] = []
  #usedBytes = 0

  constructor(bytesMax: number) {
    assert(bytesMax > 0, 'a memory budget is positive')
    this.bytesMax = bytesMax
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get isContended(): boolean {
    return this.#waiters.length > 0
  }

  /**
   * Reserves `bytes`, or returns false if they do not fit. `heldBytes` is what the caller has already reserved. The
   * only user of the budget may exceed it, because a request larger than the budget could otherwise never complete.
   */
  tryTake(bytes: number, heldBytes = 0): boolean {
    if (this.#usedBytes > heldBytes && this.#usedBytes + bytes > this.bytesMax) return false
    this.#usedBytes += bytes
    return true
  }

  /** Charges bytes that are already in memory, even if they exceed the budget. */
  take(bytes: number): void {
    this.#usedBytes += bytes
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes
    assert(this.#usedBytes >= 0, 'no more is given back than was taken')
    if (bytes === 0) return
    // Every waiter retries once, and queues again if it is denied.
    const waiters = this.#waiters.splice(0)
    for (const retry of waiters) retry()
  }

  /** Calls `retry` once, after the next release of memory. */
  wait(retry: () => void): void {
    this.#waiters.push(retry)
  }
}
