// Sockets on the simulated network: listening ports, refused connections, resets, and machines without power.
import type { Socket, Sockets } from '@streambus/raft/network'
import type { SimNetwork } from './network.ts'
import type { ProcessClock } from './process-clock.ts'
import { type Segment, SimSocket } from './sim-socket.ts'

interface Port {
  readonly life: ProcessClock
  readonly accept: (socket: Socket) => void
}

export class SimTcp {
  readonly network: SimNetwork
  readonly #ports = new Map<string, Port>()
  readonly #sockets = new Set<SimSocket>()
  #clientPort = 40_000

  constructor(network: SimNetwork) {
    this.network = network
  }

  /** The sockets of one process on `machine`. */
  socketsOf(machine: string, life: ProcessClock): Sockets {
    return {
      dial: address => this.#dial(machine, life, address) as unknown as Socket,
      listen: (address, accept) => {
        // Pending promises of a killed process may still run, and must not take its successor's port.
        if (life.isOver) return new Promise(() => {})
        if (this.#ports.has(address)) return Promise.reject(new Error(`${address} is in use`))
        const port = { life, accept }
        this.#ports.set(address, port)
        const close = (): void => {
          if (this.#ports.get(address) === port) this.#ports.delete(address)
        }
        return Promise.resolve({ address, close })
      }
    }
  }

  /** After a kill the kernel resets the process's connections. After a power loss its peers receive nothing. */
  ended(machine: string, life: ProcessClock, how: 'kill' | 'power'): void {
    for (const [address, port] of this.#ports) if (port.life === life) this.#ports.delete(address)
    if (how === 'power') this.network.unpowered.add(machine)
    for (const socket of this.#sockets) {
      if (socket.life !== life) continue
      this.#sockets.delete(socket)
      if (how === 'kill') socket.sendLast('reset')
    }
  }

  /** The machine has booted again, and resets segments of its former connections. */
  powered(machine: string): void {
    this.network.unpowered.delete(machine)
  }

  isKnown(socket: SimSocket): boolean {
    return this.#sockets.has(socket)
  }

  forget(socket: SimSocket): void {
    this.#sockets.delete(socket)
  }

  #dial(machine: string, life: ProcessClock, address: string): SimSocket {
    const { network } = this
    const host = address.slice(0, address.lastIndexOf(':'))
    const client = new SimSocket({ life, system: this, remote: host, port: this.#clientPort })
    this.#sockets.add(client)
    const toClient = network.stream<Segment>(host, machine, segment => client.arrived(segment), coalesce)
    const sendSyn = network.stream<void>(machine, host, () => {
      const port = this.#ports.get(address)
      if (port === undefined) return toClient('reset')
      const server = new SimSocket({ life: port.life, system: this, remote: machine, port: this.#clientPort++ })
      this.#sockets.add(server)
      server.connect(toClient)
      port.life.turn(() => port.accept(server as unknown as Socket))
      client.connect(network.stream<Segment>(machine, host, segment => server.arrived(segment), coalesce))
    })
    sendSyn()
    return client
  }
}

/** Bytes that arrive together are read together; the end of a connection is an event of its own. */
function coalesce(a: Segment, b: Segment): Segment | null {
  return typeof a === 'string' || typeof b === 'string' ? null : Buffer.concat([a, b])
}
