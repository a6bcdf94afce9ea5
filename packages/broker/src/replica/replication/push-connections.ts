// Keeps one push connection to each broker that this broker replicates with.
import type { Socket } from '@streambus/raft/network'
import { PushConnection, type PushConnectionOptions } from './push-connection.ts'

/** The longest backoff for a broker that closes its push connections, because it has push replication disabled. */
const BACKOFF_TICKS_MAX = 64

export interface PushNetwork extends Pick<PushConnectionOptions, 'pool' | 'readInto'> {
  /** Rejects if the broker is unknown or unreachable. */
  readonly dial: (brokerId: number) => Promise<Socket>
}

export interface PushConnectionsOptions extends PushNetwork, PushConnectionOptions {
  readonly nodeId: number
  readonly isEnabled: () => boolean
}

/** The broker with the lower id dials. Without a connection, followers fetch all records. */
export class PushConnections {
  readonly #options: PushConnectionsOptions
  readonly #byPeer = new Map<number, PushConnection>()
  readonly #dialing = new Set<number>()
  /** The backoff of each broker whose last connection has not opened. */
  readonly #backoffs = new Map<number, { readonly ticks: number; readonly untilTick: number }>()
  #tick = 0

  constructor(options: PushConnectionsOptions) {
    this.#options = options
  }

  /** The open connection to a broker, or null. */
  get(peerId: number): PushConnection | null {
    const connection = this.#byPeer.get(peerId)
    return connection?.state === 'open' ? connection : null
  }

  /** Replaces the connection to a broker. Returns null if push replication is disabled. */
  add(peerId: number, socket: Socket): PushConnection | null {
    if (!this.#options.isEnabled()) socket.destroy()
    if (socket.destroyed) return null
    this.#byPeer.get(peerId)?.close()
    const connection = new PushConnection(peerId, socket, this.#options)
    this.#byPeer.set(peerId, connection)
    return connection
  }

  /** Called a few times a second with this broker's leaders and followers. */
  tick(peerIds: readonly number[]): void {
    if (!this.#options.isEnabled()) return this.closeAll()
    this.#tick++
    for (const [peerId, connection] of this.#byPeer) {
      if (connection.state === 'open') this.#backoffs.delete(peerId)
      if (connection.state === 'closed') this.#byPeer.delete(peerId)
      else connection.tick()
    }
    for (const peerId of peerIds)
      if (peerId > this.#options.nodeId && !this.#byPeer.has(peerId) && !this.#dialing.has(peerId))
        void this.#dial(peerId)
  }

  closeAll(): void {
    for (const connection of this.#byPeer.values()) connection.close()
    this.#byPeer.clear()
  }

  async #dial(peerId: number): Promise<void> {
    const { ticks = 0, untilTick = 0 } = this.#backoffs.get(peerId) ?? {}
    if (this.#tick < untilTick) return
    this.#dialing.add(peerId)
    const socket = await this.#options.dial(peerId).catch(() => null)
    this.#dialing.delete(peerId)
    if (socket === null) return void this.#backoffs.delete(peerId)
    this.#backoffs.set(peerId, { ticks: Math.min(2 * ticks + 1, BACKOFF_TICKS_MAX), untilTick: this.#tick + ticks })
    this.add(peerId, socket)?.sendKeepalive()
  }
}
