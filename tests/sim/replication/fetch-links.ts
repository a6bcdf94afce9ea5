// The followers' Fetch connections to their leaders, on the simulated network.
import {
  decodeResponse,
  encodeResponseFrame,
  type FetchResponse,
  fetchApi,
  WireReader,
  WireWriter
} from '@streambus/protocol'
import type { LeaderLink, ResponseContext } from '../broker-parts.ts'
import type { SimNetwork } from '../kit/network.ts'
import type { ProcessClock } from '../kit/process-clock.ts'
import type { Timeline } from '../kit/timeline.ts'

const VERSION = 18

/** The broker process at the other end of a connection. */
export interface Server {
  readonly life: ProcessClock
  fetch(
    request: ReturnType<typeof fetchApi.request.decode>,
    room: ResponseContext
  ): Promise<Parameters<typeof fetchApi.response.encode>[1]>
}

export interface FetchLinksOptions {
  readonly timeline: Timeline
  readonly network: SimNetwork
  /** Null: the broker is down, and connections to it are refused. */
  readonly serverOf: (id: number) => Server | null
}

export class FetchLinks {
  readonly #options: FetchLinksOptions
  readonly #connections = new Set<Connection>()

  constructor(options: FetchLinksOptions) {
    this.#options = options
  }

  link(from: number, to: number, life: ProcessClock): LeaderLink {
    let connection: Connection | null = null
    return {
      fetch: request => {
        if (connection === null || connection.isClosed) {
          connection = new Connection(this.#options, from, to, life)
          this.#connections.add(connection)
        }
        return connection.fetch(request)
      },
      close: () => connection?.close('closed')
    }
  }

  /** Resets the connections to a killed process. Not called after a power loss. */
  ended(life: ProcessClock): void {
    for (const connection of this.#connections) {
      if (connection.isClosed || connection.life.isOver) this.#connections.delete(connection)
      else if (connection.server?.life === life) this.#options.timeline.after(1, () => connection.close('reset'))
    }
  }
}

class Connection {
  readonly life: ProcessClock
  readonly server: Server | null
  readonly #toServer: (request: Buffer) => void
  readonly #toClient: (response: Buffer) => void
  readonly #waiting: { resolve(response: FetchResponse): void; reject(error: Error): void }[] = []
  /** Answers leave in the order of the requests. */
  #answers: Promise<void> = Promise.resolve()
  isClosed = false

  constructor({ network, serverOf }: FetchLinksOptions, from: number, to: number, life: ProcessClock) {
    this.life = life
    this.server = serverOf(to)
    this.#toServer = network.stream(`${from}`, `${to}`, request => this.#arrived(request))
    this.#toClient = network.stream(`${to}`, `${from}`, response => this.#answered(response))
  }

  fetch(request: Parameters<LeaderLink['fetch']>[0]): Promise<FetchResponse> {
    const writer = new WireWriter()
    fetchApi.request.encode(writer, request, VERSION)
    const bytes = Buffer.concat(writer.chunks())
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject })
      this.#toServer(bytes)
    })
  }

  close(reason: string): void {
    this.isClosed = true
    const waiting = this.#waiting.splice(0)
    this.life.turn(() => {
      for (const { reject } of waiting) reject(new Error(reason))
    })
  }

  /** Also after `close`: what was sent before it arrives. */
  #arrived(bytes: Buffer): void {
    const server = this.server
    if (server === null || server.life.isOver) return this.close('connection refused')
    server.life.turn(() => {
      const request = fetchApi.request.decode(new WireReader(bytes), VERSION)
      const released: (() => void)[] = []
      const room: ResponseContext = {
        bytesAtOnce: Number.POSITIVE_INFINITY,
        afterWrite: run => void released.push(run),
        unpark() {}
      }
      const answer = server.fetch(request, room)
      this.#answers = this.#answers.then(async () => {
        const body = await answer
        const frame = Buffer.concat(encodeResponseFrame({ api: fetchApi, version: VERSION, correlationId: 0, body }))
        for (const run of released) run()
        if (!server.life.isOver) this.#toClient(frame)
      })
    })
  }

  #answered(frame: Buffer): void {
    this.life.turn(() => {
      const { body } = decodeResponse(fetchApi, VERSION, frame.subarray(4))
      this.#waiting.shift()?.resolve(body)
    })
  }
}
