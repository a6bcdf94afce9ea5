// Lets a request to several brokers return a partial result, and records which brokers were unavailable.
import { WireError } from '@streambus/wire-client'

export class MissingBrokers {
  readonly #ids = new Set<number>()

  /** The ids of the missing brokers, sorted. Empty if the result is complete. */
  get ids(): number[] {
    return [...this.#ids].sort((a, b) => a - b)
  }

  add(nodeIds: readonly number[]): void {
    for (const nodeId of nodeIds) this.#ids.add(nodeId)
  }

  /** Calls `send`. Resolves with null if the broker is unreachable or already marked missing. Other errors throw. */
  async request<T>(nodeId: number, send: () => Promise<T>): Promise<T | null> {
    if (this.#ids.has(nodeId)) return null
    try {
      return await send()
    } catch (error) {
      const isDown = error instanceof WireError && (error.retriable || error.failure === 'advertised-unreachable')
      if (!isDown) throw error
      this.#ids.add(nodeId)
      return null
    }
  }
}
