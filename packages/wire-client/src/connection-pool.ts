// Keeps one connection per broker address and lane, so that slow requests do not delay others.
import { type Address, formatAddress } from './address.ts'
import type { Connection } from './connection.ts'

export type OpenConnection = (address: Address) => Promise<Connection>

/**
 * A lane names a separate connection to the same broker. Lanes prevent head-of-line blocking: a long-polling fetch
 * delays every later request on its connection.
 */
export class ConnectionPool {
  readonly #open: OpenConnection
  readonly #connections = new Map<string, Promise<Connection>>()

  constructor(open: OpenConnection) {
    this.#open = open
  }

  /** The open connection, the one being opened, or a new one. Rejects with a WireError. */
  async get(address: Address, lane = ''): Promise<Connection> {
    const key = `${formatAddress(address)} ${lane}`
    const known = this.#connections.get(key)
    if (known !== undefined) {
      const connection = await known
      // Responses arrive in order, so a new request would wait too. TCP may take many minutes to detect a dead host.
      if (connection.isStalled) connection.destroy()
      if (connection.isOpen) return connection
      // Another caller may have replaced it while this one waited.
      if (this.#connections.get(key) !== known) return this.get(address, lane)
    }
    const opening = this.#open(address)
    this.#connections.set(key, opening)
    try {
      return await opening
    } catch (error) {
      if (this.#connections.get(key) === opening) this.#connections.delete(key)
      throw error
    }
  }

  /** Waits for in-flight requests, then closes. */
  async closeAll(): Promise<void> {
    const all = [...this.#connections.values()]
    this.#connections.clear()
    await Promise.allSettled(all.map(async opening => (await opening).close()))
  }

  /** Closes immediately and rejects in-flight requests. */
  async destroyAll(): Promise<void> {
    const all = [...this.#connections.values()]
    this.#connections.clear()
    await Promise.allSettled(all.map(async opening => (await opening).destroy()))
  }
}
