// Pools broker connections by address and purpose, so that slow requests do not delay others.
import { type Address, formatAddress } from './address.ts'
import type { Connection } from './connection.ts'

export type OpenConnection = (address: Address) => Promise<Connection>

/**
 * Keeps one connection for each broker address and `purpose`, a name that the caller chooses. That prevents
 * head-of-line blocking: a long-polling fetch delays every later request on its connection.
 */
export class ConnectionPool {
  readonly #open: OpenConnection
  readonly #connections = new Map<string, Promise<Connection>>()

  constructor(open: OpenConnection) {
    this.#open = open
  }

  /** The open connection, the one being opened, or a new one. Rejects with a WireError. */
  async get(address: Address, purpose = ''): Promise<Connection> {
    const key = `${formatAddress(address)} ${purpose}`
    const pooledConnection = this.#connections.get(key)
    if (pooledConnection !== undefined) {
      const connection = await pooledConnection
      // Replace a stalled connection: new requests would wait too, and TCP may take minutes to detect a dead host.
      if (connection.isStalled) connection.destroy()
      if (connection.isOpen) return connection
      // Another caller may have replaced the pooled connection during the await.
      if (this.#connections.get(key) !== pooledConnection) return this.get(address, purpose)
    }
    const pendingConnection = this.#open(address)
    this.#connections.set(key, pendingConnection)
    try {
      return await pendingConnection
    } catch (error) {
      if (this.#connections.get(key) === pendingConnection) this.#connections.delete(key)
      throw error
    }
  }

  /** Waits for in-flight requests, then closes. */
  async closeAll(): Promise<void> {
    const connections = [...this.#connections.values()]
    this.#connections.clear()
    await Promise.allSettled(connections.map(async pendingConnection => (await pendingConnection).close()))
  }

  /** Closes immediately and rejects in-flight requests. */
  async destroyAll(): Promise<void> {
    const connections = [...this.#connections.values()]
    this.#connections.clear()
    await Promise.allSettled(connections.map(async pendingConnection => (await pendingConnection).destroy()))
  }
}
