// The connections over which this broker's followers fetch from their leaders.
import type { BufferPool, Clock, ReadInto } from '@streambus/base'
import { type FetchRequest, type FetchResponse, fetchApi, type Input } from '@streambus/protocol'
import type { Socket } from '@streambus/raft/network'
import type { Connection } from '@streambus/wire-client'
import { FetchResponseReader } from './fetch-response-reader.ts'
import type { LeaderLink } from './fetcher.ts'

const CLOSED_MESSAGE = 'the link to the leader is closed'
const CONNECT_TIMEOUT_MS = 1_000
/** A large response takes minutes on a slow link. The Fetcher closes a link on which nothing arrives. */
const FETCH_OPTIONS = { timeoutMs: 3_600_000 }
/** A response may exceed the requested size by one batch. */
const RESPONSE_BYTES_MAX = 128 * 1024 * 1024

export interface LeaderLinkOptions {
  readonly clock: Clock
  /** Buffers for Fetch responses. */
  readonly pool: BufferPool
  /** The socket reads into `into`. Rejects if the broker is unknown or unreachable. */
  readonly dial: (into: ReadInto) => Promise<Socket>
}

/** Connects on the first fetch, and reconnects on the next fetch after a disconnect. */
export class TcpLeaderLink implements LeaderLink {
  readonly #options: LeaderLinkOptions
  #connection: Promise<Connection> | null = null
  #socket: Socket | null = null
  #isClosed = false

  constructor(options: LeaderLinkOptions) {
    this.#options = options
  }

  get receivedBytes(): number {
    return this.#socket?.bytesRead ?? 0
  }

  async fetch(request: Input<FetchRequest>): Promise<FetchResponse> {
    this.#connection ??= this.#connect()
    const connectionPromise = this.#connection
    try {
      const connection = await connectionPromise
      // A request on a closed link would replace the fetch session of the newer link.
      if (this.#isClosed) throw new Error(CLOSED_MESSAGE)
      return await connection.send(fetchApi, request, FETCH_OPTIONS)
    } catch (error) {
      // The next fetch opens a new connection, and with it a new fetch session.
      if (this.#connection === connectionPromise) this.#connection = null
      destroyWhenOpen(connectionPromise)
      throw error
    }
  }

  close(): void {
    this.#isClosed = true
    if (this.#connection !== null) destroyWhenOpen(this.#connection)
    this.#connection = null
  }

  async #connect(): Promise<Connection> {
    const { clock } = this.#options
    if (this.#isClosed) throw new Error(CLOSED_MESSAGE)
    const address = { host: 'leader', port: 0 }
    // Loaded by the first fetch, because a single broker needs no client.
    const client = await import('@streambus/wire-client')
    const reader = new FetchResponseReader(this.#options.pool, RESPONSE_BYTES_MAX)
    const dial = (): Promise<Socket> => this.#dial(reader)
    const connectTimeoutMs = CONNECT_TIMEOUT_MS
    return client.Connection.open({ address, clientId: 'replica', connectTimeoutMs, clock, dial, answers: reader })
  }

  async #dial(reader: FetchResponseReader): Promise<Socket> {
    try {
      const socket = await this.#options.dial(reader)
      this.#socket = socket
      return socket.once('close', () => reader.close())
    } catch (error) {
      reader.close()
      throw error
    }
  }
}

function destroyWhenOpen(connectionPromise: Promise<Connection>): void {
  connectionPromise.then(
    connection => connection.destroy(),
    () => {}
  )
}
