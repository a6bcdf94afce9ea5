// Closes this broker's connections to the brokers on the other side of a network partition.
import { Socket } from 'node:net'
import type { HookContext, TestHooks } from '@streambus/broker'

type Sockets = Parameters<TestHooks['sockets']>[0]

/** Simulates a network partition. Both sides apply it, so each broker closes only the connections that it opened. */
export class PeerLinks {
  /** The inter-broker addresses of the unreachable brokers, by node id. */
  #unreachablePeers: ReadonlyMap<number, string> = new Map()
  readonly #outboundSockets = new Map<Socket, string>()
  /**
   * Incoming follower connections by node id. The leader must close these, because a follower moves its connection to a
   * new socket object, which its `#outboundSockets` does not track.
   */
  readonly #followers = new Map<number, HookContext['exchange']>()

  setUnreachable(unreachablePeers: ReadonlyMap<number, string>): void {
    this.#unreachablePeers = unreachablePeers
    for (const [socket, address] of this.#outboundSockets)
      if (this.#isUnreachable(address)) socket.destroy(unreachableError(address))
    for (const [nodeId, exchange] of this.#followers) this.admitFollower(nodeId, exchange)
  }

  /** Called for each replica fetch. Closes the connection and returns false if the follower is unreachable. */
  admitFollower(nodeId: number, exchange: HookContext['exchange']): boolean {
    this.#followers.set(nodeId, exchange)
    if (!this.#unreachablePeers.has(nodeId)) return true
    exchange.close('policy', 'the testkit has partitioned the network')
    return false
  }

  wrap(sockets: Sockets): Sockets {
    return {
      listen: (address, accept) => sockets.listen(address, accept),
      dial: address => {
        if (this.#isUnreachable(address)) return new Socket().destroy(unreachableError(address))
        const socket = sockets.dial(address)
        this.#outboundSockets.set(socket, address)
        return socket.once('close', () => this.#outboundSockets.delete(socket))
      }
    }
  }

  #isUnreachable(address: string): boolean {
    return [...this.#unreachablePeers.values()].includes(address)
  }
}

/** Builds an EHOSTUNREACH error. ECONNREFUSED would make the broker conclude that its peer has crashed. */
function unreachableError(address: string): Error {
  return Object.assign(new Error(`connect EHOSTUNREACH ${address}`), { code: 'EHOSTUNREACH' })
}
