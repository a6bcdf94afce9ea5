// Connections over which this broker fetches from those that lead the partitions it follows.
import type { BufferPool, Clock, ReadInto } from '@streambus/base'
import { type FetchRequest, type FetchResponse, fetchApi, type Input } from '@streambus/protocol'
import type { Socket } from '@streambus/raft/network'
import type { Connection } from '@streambus/wire-client'
import type { LeaderLink } from '../replication/fetcher.ts'
import { FetchResponseReader } from './fetch-response-reader.ts'

const CONNECT_TIMEOUT_MS = 1_000
/** Above what is asked for, by one batch. */
const ANSWER_BYTES_MAX = 128 * 1024 * 1024

export interface LeaderLinkOptions {
  readonly clock: Clock
  /** For what is fetched. */
  readonly pool: BufferPool
  /** The socket reads into `into`. Rejects when the broker is not known, or not there. */
  readonly dial: (into: ReadInto) => Promise<Socket>
}

/** Connects with the first fetch, and again with the next one after the connection has ended. */
export class TcpLeaderLink implements LeaderLink {
  readonly #options: LeaderLinkOptions
  #connection: Promise<Connection> | null = null
  #isClosed = false

  constructor(options: LeaderLinkOptions) {
    this.#options = options
  }

  async fetch(request: Input<FetchRequest>): Promise<FetchResponse> {
    this.#connection ??= this.#connect()
    const own = this.#connection
    try {
      return await (await own).send(fetchApi, request)
    } catch (error) {
      // The next fetch begins with a new connection, and so with a new session.
      if (this.#connection === own) this.#connection = null
      destroy(own)
      throw error
    }
  }

  close(): void {
    this.#isClosed = true
    if (this.#connection !== null) destroy(this.#connection)
    this.#connection = null
  }

  async #connect(): Promise<Connection> {
    const { clock } = this.#options
    if (this.#isClosed) throw new Error('nothing is fetched any more')
    const address = { host: 'leader', port: 0 }
    // Loaded by the first fetch: a broker that is alone needs no client.
    const client = await import('@streambus/wire-client')
    const answers = new FetchResponseReader(this.#options.pool, ANSWER_BYTES_MAX)
    const dial = (): Promise<Socket> => this.#dial(answers)
    const connectTimeoutMs = CONNECT_TIMEOUT_MS
    return client.Connection.open({ address, clientId: 'replica', connectTimeoutMs, clock, dial, answers })
  }

  async #dial(answers: FetchResponseReader): Promise<Socket> {
    try {
      return (await this.#options.dial(answers)).once('close', () => answers.close())
    } catch (error) {
      answers.close()
      throw error
    }
  }
}

function destroy(opening: Promise<Connection>): void {
  opening.then(
    connection => connection.destroy(),
    () => {}
  )
}
