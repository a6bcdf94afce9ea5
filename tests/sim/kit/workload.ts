// The produce workload: an idempotent producer that retries each batch until it is acknowledged.
import type { Clock } from '@streambus/base'
import type { Random } from './random.ts'
import { Violation } from './violation.ts'

export interface Acked {
  readonly partition: number
  readonly baseOffset: number
  readonly values: readonly string[]
  /** The highest offset that was acknowledged before this batch was first sent; −1: none, or not tracked. */
  readonly after: number
}

export interface WorkloadOptions {
  readonly id: number
  readonly partition: number
  readonly clock: Pick<Clock, 'after'>
  readonly random: Random
  readonly pauseMsMax: number
  /** The partition's highest acknowledged offset, by any producer. */
  readonly lastAcked?: () => number
  readonly onAcked: (acked: Acked) => void
}

/** Subclasses send the batches. Their attempts reject with Violation to fail the run, or with any error to retry. */
export abstract class ProducerWorkload {
  readonly #options: WorkloadOptions
  #sequence = 0
  isStopped = false
  /** No batch is in flight. */
  isIdle = true

  constructor(options: WorkloadOptions) {
    this.#options = options
  }

  /** Resolves when the producer is stopped and all its batches are acknowledged. */
  async run(): Promise<void> {
    const { id, partition, random, pauseMsMax, lastAcked, onAcked } = this.#options
    await this.#retry(() => this.initialize())
    while (!this.isStopped) {
      await this.#sleep(random.between(0, pauseMsMax))
      this.isIdle = false
      const values = Array.from({ length: random.between(1, 3) }, (_, i) => `p${id}-${this.#sequence + i}`)
      const after = lastAcked?.() ?? -1
      const baseOffset = await this.#retry(this.prepare(values, this.#sequence))
      onAcked({ partition, baseOffset, values, after })
      this.#sequence += values.length
      this.isIdle = true
    }
  }

  protected async initialize(): Promise<void> {}

  /** Returns a function that makes one attempt to write the batch with acks=all, and resolves with its offset. */
  protected abstract prepare(values: readonly string[], baseSequence: number): () => Promise<number>

  /** Called after each failed attempt. */
  protected abstract forgetLeader(): void

  async #retry<T>(attempt: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await attempt()
      } catch (error) {
        if (error instanceof Violation) throw error
        this.forgetLeader()
        await this.#sleep(this.#options.random.between(5, 50))
      }
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise(resolve => void this.#options.clock.after(ms, resolve))
  }
}
