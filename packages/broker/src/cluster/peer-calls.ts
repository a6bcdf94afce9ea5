// Requests and responses between brokers, over connections that may lose both. The last element of a request or error
// frame is the sender's highest protocol version; version 0 omits and ignores it.
import { type Clock, DiskError, type Timer } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import { Packr } from 'msgpackr/pack'
import { Unpackr } from 'msgpackr/unpack'
import { LATEST_VERSION } from '../inter-broker/table.ts'

/** Who a broker is among the others; see MetadataQuorum. */
export type PeerId = string

/**
 * `unreachable`: the question did not leave. `unknown`: nobody knows whether it was answered. Anything else is the name
 * of the error that the other broker has answered with.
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

  /** For whoever has asked this broker, when it has only passed the question on. */
  get errorName(): ErrorName {
    return this.reason === 'unreachable' || this.reason === 'unknown' ? 'NOT_CONTROLLER' : this.reason
  }
}

export interface PeerCallsOptions {
  readonly clock: Clock
  /** Another one in each process: an answer to the one before may still come. */
  readonly firstId: number
  /** False: it is lost. */
  tell(to: PeerId, bytes: Uint8Array): boolean
  /** Answers a question. What it throws is told to whoever asked, unless it is a failed assertion or a disk. */
  answer(name: string, args: readonly unknown[], from: PeerId, peerVersion: number): Promise<unknown>
}

type Request = [name: string, args: readonly unknown[], peerVersion?: number]

interface Waiting {
  readonly to: PeerId
  readonly timer: Timer
  resolve(answer: unknown): void
  reject(error: PeerCallFailed): void
}

const OPTIONS = { useRecords: true, mapsAsObjects: false, moreTypes: true } as const

export class PeerCalls {
  readonly #options: PeerCallsOptions
  readonly #packr = new Packr(OPTIONS)
  readonly #unpackr = new Unpackr(OPTIONS)
  readonly #waiting = new Map<number, Waiting>()
  #lastId: number

  constructor(options: PeerCallsOptions) {
    this.#options = options
    this.#lastId = options.firstId
  }

  /** Arguments and answers are data: plain objects, arrays, maps, strings, numbers. Rejects with PeerCallFailed. */
  call(to: PeerId, name: string, args: readonly unknown[], timeoutMs: number): Promise<unknown> {
    const id = ++this.#lastId
    return new Promise((resolve, reject) => {
      if (!this.#options.tell(to, this.#packr.pack(['call', id, name, args, LATEST_VERSION]))) {
        reject(new PeerCallFailed('unreachable', `broker ${to} cannot be reached`))
        return
      }
      const timer = this.#options.clock.after(timeoutMs, () => {
        this.#fail(id, `broker ${to} has not answered ${name} within ${timeoutMs} ms`)
      })
      this.#waiting.set(id, { to, timer, resolve, reject })
    })
  }

  /** Something has come from another broker. */
  told(from: PeerId, bytes: Uint8Array): void {
    let message: unknown
    try {
      message = this.#unpackr.unpack(bytes)
    } catch {
      // Whoever sent it hears nothing, and gives up.
      return
    }
    if (!Array.isArray(message)) return
    const [kind, id, ...rest] = message as [string, number, ...unknown[]]
    if (kind === 'call') void this.#answer(from, id, rest as Request)
    else this.#answered(from, id, { kind, rest })
  }

  /** The process there has ended: it answers nothing any more. */
  gone(peer: PeerId): void {
    for (const [id, { to }] of this.#waiting) if (to === peer) this.#fail(id, `broker ${peer} has ended`)
  }

  close(): void {
    for (const id of this.#waiting.keys()) this.#fail(id, 'this broker is stopping')
  }

  async #answer(from: PeerId, id: number, [name, args, peerVersion = 0]: Request): Promise<void> {
    let answer: readonly unknown[]
    try {
      answer = ['answer', id, await this.#options.answer(name, args, from, peerVersion)]
    } catch (error) {
      if (!(error instanceof Error) || error instanceof DiskError || error.name === 'AssertionError') throw error
      const reason = 'errorName' in error ? error.errorName : 'UNKNOWN_SERVER_ERROR'
      answer = ['error', id, reason, error.message, LATEST_VERSION]
    }
    this.#options.tell(from, this.#packr.pack(answer))
  }

  #answered(from: PeerId, id: number, { kind, rest }: { kind: string; rest: readonly unknown[] }): void {
    const waiting = this.#waiting.get(id)
    if (waiting?.to !== from) return
    this.#waiting.delete(id)
    waiting.timer.cancel()
    if (kind === 'answer') waiting.resolve(rest[0])
    else waiting.reject(new PeerCallFailed(rest[0] as ErrorName, String(rest[1]), Number(rest[2] ?? 0)))
  }

  #fail(id: number, message: string): void {
    const waiting = this.#waiting.get(id)
    this.#waiting.delete(id)
    waiting?.timer.cancel()
    waiting?.reject(new PeerCallFailed('unknown', message))
  }
}
