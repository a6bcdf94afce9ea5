// Limits the connections to an HTTP port by closing the one that has been idle longest.
import type { Socket } from 'node:net'

/**
 * The connections of an HTTP port, in LRU order. A new connection evicts an idle one. Otherwise a client with many
 * idle connections could make liveness probes fail, and so get the broker restarted.
 */
export class AdminConnections {
  readonly #connectionsMax: number
  /** The number of requests in flight on each connection. */
  readonly #inFlightBySocket = new Map<Socket, number>()

  constructor(max: number) {
    this.#connectionsMax = max
  }

  get count(): number {
    return this.#inFlightBySocket.size
  }

  /** Returns true if the limit closed a connection: the longest idle one, or the new one if none is idle. */
  add(socket: Socket): boolean {
    const isFull = this.#inFlightBySocket.size >= this.#connectionsMax
    if (isFull) {
      const idleSocket = this.#oldestIdle()
      if (idleSocket === null) {
        socket.destroy()
        return true
      }
      this.#inFlightBySocket.delete(idleSocket)
      idleSocket.destroy()
    }
    this.#inFlightBySocket.set(socket, 0)
    socket.once('close', () => this.#inFlightBySocket.delete(socket))
    return isFull
  }

  /** Replaces `tcpSocket` with the TLS socket that wraps it. */
  replace(tcpSocket: Socket, socket: Socket): void {
    if (!this.#inFlightBySocket.delete(tcpSocket)) return void socket.destroy()
    this.#inFlightBySocket.set(socket, 0)
    socket.once('close', () => this.#inFlightBySocket.delete(socket))
  }

  /** Marks the connection as busy. Call after the body has arrived, so that a stalled upload can still be evicted. */
  requestStarted(socket: Socket): void {
    const inFlightCount = this.#inFlightBySocket.get(socket)
    if (inFlightCount !== undefined) this.#inFlightBySocket.set(socket, inFlightCount + 1)
  }

  requestEnded(socket: Socket): void {
    const inFlightCount = this.#inFlightBySocket.get(socket)
    if (inFlightCount === undefined) return
    // Reinserting the key keeps the map in LRU order.
    this.#inFlightBySocket.delete(socket)
    this.#inFlightBySocket.set(socket, inFlightCount - 1)
  }

  /** Closes the connections that have no complete request in flight, after sending their responses. */
  closeIdle(): void {
    for (const [socket, inFlightCount] of this.#inFlightBySocket) if (inFlightCount === 0) socket.destroySoon()
  }

  #oldestIdle(): Socket | null {
    for (const [socket, inFlightCount] of this.#inFlightBySocket) if (inFlightCount === 0) return socket
    return null
  }
}
