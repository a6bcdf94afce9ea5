// Limits the connections to an HTTP port by closing the one that has been idle longest.
import type { Socket } from 'node:net'
import type { BudgetedPort, ConnectionBudget } from '@streambus/base/budget'

/**
 * The connections of an HTTP port, in LRU order. A new connection evicts an idle one. Otherwise a client with many
 * idle connections could make liveness probes fail, and so get the broker restarted.
 */
export class AdminConnections implements BudgetedPort {
  readonly #connectionsMax: number
  readonly #budget: ConnectionBudget
  readonly #reservedCount: number
  /** The number of requests in flight on each connection. */
  readonly #inFlightBySocket = new Map<Socket, number>()

  /** The first `reservedCount` connections need no room in the budget. */
  constructor(max: number, budget: ConnectionBudget, reservedCount: number) {
    this.#connectionsMax = max
    this.#budget = budget
    this.#reservedCount = reservedCount
    budget.add(this)
  }

  get chargedCount(): number {
    return Math.max(0, this.count - this.#reservedCount)
  }

  /** Its limit, or fewer if other ports have taken the file descriptors. */
  get countMax(): number {
    return Math.min(this.#connectionsMax, this.#reservedCount + this.chargedCount + this.#budget.freeCount)
  }

  get count(): number {
    return this.#inFlightBySocket.size
  }

  /** Returns true if a limit closed a connection: the longest idle one, or the new one if none is idle. */
  add(socket: Socket): boolean {
    const { count } = this
    const isBudgetFull = count >= this.#reservedCount && this.#budget.freeCount <= 0
    const isFull = count >= this.#connectionsMax || (isBudgetFull && !this.#budget.makeRoom())
    if (isFull && !this.closeOldestIdle()) {
      socket.destroy()
      return true
    }
    this.#inFlightBySocket.set(socket, 0)
    socket.once('close', () => this.#inFlightBySocket.delete(socket))
    return isFull || isBudgetFull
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

  closeOldestIdle(): boolean {
    for (const [socket, inFlightCount] of this.#inFlightBySocket) {
      if (inFlightCount > 0) continue
      this.#inFlightBySocket.delete(socket)
      socket.destroy()
      return true
    }
    return false
  }
}
