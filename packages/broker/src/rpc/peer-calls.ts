// Requests and responses between brokers, over connections that may drop messages. The last element of a request or
// error frame is the sender's highest protocol version; version 0 omits and ignores it.
import { type Clock, DiskError, type Timer } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import { LATEST_VERSION } from './table.ts'

/** A broker's member id in the quorum; see MetadataQuorum. */
export type PeerId = string

/**
 * `unreachable`: the request was not sent. `unknown`: it may or may not have been executed. Any other reason is the
 * error name in the peer's response.
 */
export class PeerCallFailed extends Error {
  override readonly name = 'PeerCallFailed'
  readonly reason: 'unreachable' | 'unknown' | ErrorName
  /** The highest protocol version of the peer; null if it has not responded. */
  readonly peerVersion: number | null

  constructor(reason: PeerCallFailed['reason'], message: string, peerVersion: number | null = null) {
    super(message)
    this.reason = reason
    this.peerVersion = peerVersion
  }

  /** The error to return to the original caller if this broker has forwarded the request. */
  get errorName(): ErrorName {
    return this.reason === 'unreachable' || this.reason === 'unknown' ? 'NOT_CONTROLLER' : this.reason
  }
}

export interface PeerCallsOptions {
  readonly clock: Clock
  /** The first request id. It differs in each process, because a response to the previous process may still arrive. */
  readonly firstId: number
  /** Sends a message to a peer. Returns false if it was not sent. */
  send(to: PeerId, bytes: Uint8Array): boolean
  /** Handles a request. Errors are sent to the caller, except failed assertions and disk errors. */
  handle(name: string, args: readonly unknown[], from: PeerId, peerVersion: number): Promise<unknown>
}

type Request = [name: string, args: readonly unknown[], peerVersion?: number]

interface PendingCall {
  readonly to: PeerId
  readonly timer: Timer
  resolve(response: unknown): void
  reject(error: PeerCallFailed): void
}

const MSGPACK_OPTIONS = { useRecords: true, mapsAsObjects: false, moreTypes: true } as const

export class PeerCalls {
  readonly #options: PeerCallsOptions
  readonly #packr = new Packr(MSGPACK_OPTIONS)
  readonly #unpackr = new Unpackr(MSGPACK_OPTIONS)
  readonly #pendingCalls = new Map<number, PendingCall>()
  #lastId: number

  constructor(options: PeerCallsOptions) {
    this.#options = options
    this.#lastId = options.firstId
  }

  /** Arguments and responses are plain objects, arrays, maps, strings and numbers. Rejects with PeerCallFailed. */
  call(to: PeerId, name: string, args: readonly unknown[], timeoutMs: number): Promise<unknown> {
    const id = ++this.#lastId
    return new Promise((resolve, reject) => {
      if (!this.#options.send(to, this.#packr.pack(['call', id, name, args, LATEST_VERSION]))) {
        reject(new PeerCallFailed('unreachable', `broker ${to} cannot be reached`))
        return
      }
      const timer = this.#options.clock.after(timeoutMs, () => {
        this.#failCall(id, `broker ${to} has not responded to ${name} within ${timeoutMs} ms`)
      })
      this.#pendingCalls.set(id, { to, timer, resolve, reject })
    })
  }

  /** Handles a message from another broker. */
  receive(from: PeerId, bytes: Uint8Array): void {
    let message: unknown
    try {
      message = this.#unpackr.unpack(bytes)
    } catch {
      // Drop a message that cannot be decoded. Its sender gets no response and times out.
      return
    }
    if (!Array.isArray(message)) return
    const [kind, id, ...rest] = message as [string, number, ...unknown[]]
    if (kind === 'call') void this.#handleRequest(from, id, rest as Request)
    else this.#onResponse(from, id, { kind, rest })
  }

  /** Fails the pending calls to a peer whose process has exited. */
  onPeerExited(peer: PeerId): void {
    for (const [id, { to }] of this.#pendingCalls) if (to === peer) this.#failCall(id, `broker ${peer} has exited`)
  }

  close(): void {
    for (const id of this.#pendingCalls.keys()) this.#failCall(id, 'this broker is stopping')
  }

  async #handleRequest(from: PeerId, id: number, [name, args, peerVersion = 0]: Request): Promise<void> {
    let response: readonly unknown[]
    try {
      response = ['answer', id, await this.#options.handle(name, args, from, peerVersion)]
    } catch (error) {
      if (!(error instanceof Error) || error instanceof DiskError || error.name === 'AssertionError') throw error
      const reason = 'errorName' in error ? error.errorName : 'UNKNOWN_SERVER_ERROR'
      response = ['error', id, reason, error.message, LATEST_VERSION]
    }
    this.#options.send(from, this.#packr.pack(response))
  }

  #onResponse(from: PeerId, id: number, { kind, rest }: { kind: string; rest: readonly unknown[] }): void {
    const pendingCall = this.#pendingCalls.get(id)
    if (pendingCall?.to !== from) return
    this.#pendingCalls.delete(id)
    pendingCall.timer.cancel()
    if (kind === 'answer') pendingCall.resolve(rest[0])
    else pendingCall.reject(new PeerCallFailed(rest[0] as ErrorName, String(rest[1]), Number(rest[2] ?? 0)))
  }

  #failCall(id: number, message: string): void {
    const pendingCall = this.#pendingCalls.get(id)
    this.#pendingCalls.delete(id)
    pendingCall?.timer.cancel()
    pendingCall?.reject(new PeerCallFailed('unknown', message))
  }
}
