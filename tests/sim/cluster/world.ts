// What the clusters of one simulation share: time, the trace, and the routes between their networks.
import type { Sockets } from '@streambus/raft/network'
import { EventLoop } from '../kit/event-loop.ts'
import type { ProcessClock } from '../kit/process-clock.ts'
import { Random } from '../kit/random.ts'
import type { SimTcp } from '../kit/tcp.ts'
import { Timeline } from '../kit/timeline.ts'
import { Trace } from '../trace.ts'

const FIRST_PORT = 9_000

export interface WorldOptions {
  readonly seed?: number
  readonly wallStartMs?: number
  /** How many lines of the trace are kept. */
  readonly linesMax?: number
}

export function nameOf(id: number): string {
  return `n${id}`
}

export function addressOf(id: number, port = FIRST_PORT): string {
  return `${nameOf(id)}:${port}`
}

/** The name of a broker's machine on the network of another cluster. */
export function remoteNameOf(id: number): string {
  return `remote ${nameOf(id)}`
}

/** All clusters use the same broker ids and host names, so the port of an address selects the cluster. */
export class World {
  readonly timeline: Timeline
  readonly trace: Trace
  readonly loop: EventLoop
  readonly networks: SimTcp[] = []
  clientCount = 0

  constructor({ seed = 1, wallStartMs, linesMax = 80 }: WorldOptions) {
    this.timeline = new Timeline(new Random(seed).fork('ties'))
    this.timeline.wallStartMs = wallStartMs ?? this.timeline.wallStartMs
    this.trace = new Trace(this.timeline, linesMax)
    this.loop = new EventLoop(this.timeline)
  }

  /** Returns the port of the network's brokers. */
  addNetwork(tcp: SimTcp): number {
    return FIRST_PORT + this.networks.push(tcp) - 1
  }

  /** Sockets that reach the brokers of every cluster. */
  socketsOf(host: string, life: ProcessClock): Sockets {
    const all = this.networks.map(tcp => tcp.socketsOf(host, life))
    const first = all[0] as Sockets
    return { ...first, dial: address => (all[Number(address.split(':')[1]) - FIRST_PORT] ?? first).dial(address) }
  }

  /** Adds the end of the trace, with the brokers' logs, to the error of `run`. */
  async withTrace(run: Promise<void>): Promise<void> {
    try {
      await run
    } catch (error) {
      if (error instanceof Error) error.message += `\n${this.trace.lines().join('\n')}`
      throw error
    }
  }
}
