// Allocates producer ids that are never used twice, even after a crash.
import { assert } from '@streambus/base'

export interface ProducerIdBlock {
  readonly first: number
  readonly count: number
}

/** The controller commits a whole block before any of its ids is used, and a restart skips the rest of the block. */
export class ProducerIds {
  readonly #allocateBlock: () => Promise<ProducerIdBlock>
  #next = 0
  #end = 0
  #pending: Promise<void> | null = null

  constructor(allocateBlock: () => Promise<ProducerIdBlock>) {
    this.#allocateBlock = allocateBlock
  }

  /** Rejects when the controller cannot commit a block. */
  async take(): Promise<number> {
    while (this.#next >= this.#end) {
      this.#pending ??= this.#refill()
      await this.#pending
    }
    return this.#next++
  }

  async #refill(): Promise<void> {
    try {
      const { first, count } = await this.#allocateBlock()
      assert(first >= this.#end && count > 0, 'producer id blocks never overlap')
      this.#next = first
      this.#end = first + count
    } finally {
      this.#pending = null
    }
  }
}
