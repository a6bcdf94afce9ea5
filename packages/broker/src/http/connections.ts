// Limits the connections to the admin port by closing the one that has been idle longest.
import type { Socket } from 'node:net'

/**
 * The connections of the admin port, in LRU order. A new connection evicts an idle one. Otherwise a client with many
 * idle connections could make liveness probes fail, and so get the broker restarted.
 */
export class AdminConnections {
  readonly #max: number
  /** The number of requests in flight on each connection. */
  readonly #busyBySocket = new Map<Socket, number>()

  constructor(max: number) {
    this.#max = max
  }

  get count(): number {
    return this.#busyBySocket.size
  }

  /** Returns true if the limit closed a connection: the longest idle one, or the new one if none is idle. */
  add(socket: Socket): boolean {
    const isFull = this.#busyBySocket.size >= this.#max
    if (isFull) {
      const idle = this.#oldestIdle()
      if (idle === null) {
        socket.destroy()
        return true
      }
      this.#busyBySocket.delete(idle)
      idle.destroy()
    }
    this.#busyBySocket.set(socket, 0)
    socket.once('close', () => this.#busyBySocket.delete(socket))
    return isFull
  }

  /** Replaces the TCP socket `accepted` with the TLS socket that wraps it. */
  replace(accepted: Socket, socket: Socket): void {
    if (!this.#busyBySocket.delete(accepted)) return void socket.destroy()
    this.#busyBySocket.set(socket, 0)
    socket.once('close', () => this.#busyBySocket.delete(socket))
  }

  /** Marks the connection as busy. Call once the request is complete, because its body may never arrive. */
  began(socket: Socket): void {
    const busy = this.#busyBySocket.get(socket)
    if (busy !== undefined) this.#busyBySocket.set(socket, busy + 1)
  }

  ended(socket: Socket): void {
    const busy = this.#busyBySocket.get(socket)
    if (busy === undefined) return
    // Reinserting the key keeps the map in LRU order.
    this.#busyBySocket.delete(socket)
    this.#busyBySocket.set(socket, busy - 1)
  }

  #oldestIdle(): Socket | null {
    for (const [socket, busy] of this.#busyBySocket) if (busy === 0) return socket
    return null
  }
}
