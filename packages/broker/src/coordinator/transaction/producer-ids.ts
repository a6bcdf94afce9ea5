// Allocates producer ids that are never used twice, even after a crash.
import { assert } from '@streambus/base'

export interface ProducerIdBlock {
  readonly first: number
  readonly count: number
}

/**
 * Producer ids are reserved in blocks, which the controller commits before use. A restarted broker discards the rest of
 * its block.
 */
export class ProducerIds {
  readonly #allocateBlock: () => Promise<ProducerIdBlock>
  #nextId = 0
  #blockEnd = 0
  #pendingRefill: Promise<void> | null = null

  constructor(allocateBlock: () => Promise<ProducerIdBlock>) {
    this.#allocateBlock = allocateBlock
  }

  /** Resolves with an unused producer id. Rejects if the controller cannot commit a new block of ids. */
  async take(): Promise<number> {
    while (this.#nextId >= this.#blockEnd) {
      this.#pendingRefill ??= this.#refill()
      await this.#pendingRefill
    }
    return this.#nextId++
  }

  async #refill(): Promise<void> {
    try {
      const { first, count } = await this.#allocateBlock()
      assert(first >= this.#blockEnd && count > 0, 'producer id blocks never overlap')
      this.#nextId = first
      this.#blockEnd = first + count
    } finally {
      this.#pendingRefill = null
    }
  }
}
