// Closes this broker's connections to the brokers on the other side of a network partition.
import { Socket } from 'node:net'
import type { HookContext, TestHooks } from '@streambus/broker'

type Sockets = Parameters<TestHooks['sockets']>[0]

/** Both sides apply a partition, so each needs to close only the connections that it opened. */
export class PeerLinks {
  /** The inter-broker addresses of the unreachable brokers, by node id. */
  #unreachable: ReadonlyMap<number, string> = new Map()
  readonly #dialed = new Map<Socket, string>()
  /** A follower moves its socket's handle to another socket, so its leader closes the connection. By node id. */
  readonly #followers = new Map<number, HookContext['exchange']>()

  setUnreachable(unreachable: ReadonlyMap<number, string>): void {
    this.#unreachable = unreachable
    for (const [socket, address] of this.#dialed)
      if (this.#isUnreachable(address)) socket.destroy(unreachableError(address))
    for (const [nodeId, exchange] of this.#followers) this.admitFollower(nodeId, exchange)
  }

  /** Called for each replica fetch. Closes the connection and returns false if the follower is unreachable. */
  admitFollower(nodeId: number, exchange: HookContext['exchange']): boolean {
    this.#followers.set(nodeId, exchange)
    if (!this.#unreachable.has(nodeId)) return true
    exchange.close('policy', 'the testkit has partitioned the network')
    return false
  }

  wrap(sockets: Sockets): Sockets {
    return {
      listen: (address, accept) => sockets.listen(address, accept),
      dial: address => {
        if (this.#isUnreachable(address)) return new Socket().destroy(unreachableError(address))
        const socket = sockets.dial(address)
        this.#dialed.set(socket, address)
        return socket.once('close', () => this.#dialed.delete(socket))
      }
    }
  }

  #isUnreachable(address: string): boolean {
    return [...this.#unreachable.values()].includes(address)
  }
}

/** Not ECONNREFUSED, from which a broker concludes that its peer has crashed. */
function unreachableError(address: string): Error {
  return Object.assign(new Error(`connect EHOSTUNREACH ${address}`), { code: 'EHOSTUNREACH' })
}
