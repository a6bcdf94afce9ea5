// The outbound connection to one peer; the peer sends over its own connection.

import { type Clock, microtask, type Timer } from '@streambus/base'
import { nextBackoffMs } from '@streambus/base/wait'
import type { Member, NodeId } from '../core/entry.ts'
import { FrameReader, frame } from './frames.ts'
import {
  HANDSHAKE_BYTES_MAX,
  type HandshakeRequest,
  type HandshakeResponse,
  IDLE_TIMEOUT_MS,
  parseHandshakeResponse
} from './handshake.ts'
import type { Socket, Sockets } from './sockets.ts'

const IDLE_RECHECK_MS = 20
const RECONNECT_BACKOFF_MS = { first: 20, max: 1_000 }

/** The events of the outbound connections. */
export interface LinkListener {
  /** Called when a handshake succeeds. Messages sent to the peer earlier may have been lost. */
  connected(id: NodeId): void
  /** Called for each keepalive, which a peer sends several times a second. */
  alive?(id: NodeId): void
  /** Called when the connection to a peer closes. `gone` follows if its process has exited, otherwise `connected`. */
  lost?(id: NodeId): void
  /** Called when a peer's process is known to have exited. */
  gone(id: NodeId): void
  /** Called when a peer is connected to another process with this node's id, which implies a copied data directory. */
  refusedAsCopy?(id: NodeId): void
  /** Called when a peer rejects this node because the operator has removed it from the quorum as permanently lost. */
  refusedAsLost?(member: Member): void
}

export interface LinkOptions {
  readonly clock: Clock
  readonly sockets: Sockets
  readonly peer: Member
  readonly request: HandshakeRequest
  readonly queuedBytesMax: number
  readonly listener: LinkListener
}

export class Link {
  readonly #options: LinkOptions
  #address: string
  #socket: Socket | null = null
  #isOpen = false
  #isDisconnectReported = false
  #isClosed = false
  #isFirstAttempt = true
  #reconnectBackoffMs = RECONNECT_BACKOFF_MS.first
  #reconnectTimer: Timer | null = null
  #lastReceivedMs = 0
  #idleTimer: Timer | null = null
  /** The incarnation of the last connected peer process, unless it is known to have exited. */
  #incarnation: string | null = null

  constructor(options: LinkOptions) {
    this.#options = options
    this.#address = options.peer.address
    this.#connect()
  }

  get address(): string {
    return this.#address
  }

  /** Keeps an open connection, and uses `address` for the next one. Does nothing if the link is not connected. */
  changeAddressIfOpen(address: string): void {
    if (this.#isOpen) this.#address = address
  }

  /** Whether the first connection attempt is still in progress. */
  get isFirstAttempt(): boolean {
    return this.#isFirstAttempt
  }

  /** Whether the link is connected to a different incarnation (process) of the peer. */
  hasOtherIncarnation(incarnation: string): boolean {
    return this.#isOpen && this.#incarnation !== incarnation
  }

  /** Returns false and drops the message if the link is disconnected or its send buffer is full. */
  send(bytes: Buffer): boolean {
    const socket = this.#socket
    if (socket === null || !this.#isOpen || socket.writableLength > this.#options.queuedBytesMax) return false
    // Batch the messages of one event loop turn into one write.
    if (socket.writableCorked === 0) {
      socket.cork()
      microtask(() => socket.uncork())
    }
    socket.write(bytes)
    return true
  }

  /** Reconnects without waiting for the backoff, because the peer is known to be up. */
  reconnectNow(): void {
    if (this.#socket !== null || this.#isClosed) return
    this.#reconnectTimer?.cancel()
    this.#connect()
  }

  close(): void {
    this.#isClosed = true
    this.#reconnectTimer?.cancel()
    this.#idleTimer?.cancel()
    this.#socket?.destroy()
  }

  #connect(): void {
    const { sockets, request } = this.#options
    const socket = sockets.dial(this.address)
    const reader = new FrameReader(HANDSHAKE_BYTES_MAX)
    this.#socket = socket
    this.#lastReceivedMs = this.#options.clock.monotonicMs()
    this.#closeWhenIdle(socket)
    socket.write(frame(Buffer.from(JSON.stringify(request))))
    socket.on('data', (chunk: Buffer) => this.#handleData(socket, reader, chunk))
    let code: string | undefined
    socket.on('error', (error: NodeJS.ErrnoException) => {
      code = error.code
      this.#reportDisconnect()
    })
    socket.on('end', () => this.#reportDisconnect())
    socket.on('close', () => this.#handleClose(code))
  }

  /**
   * Enforces the idle timeout. `socket.setTimeout` cannot, because every write resets it, even one that never arrives.
   */
  #closeWhenIdle(socket: Socket, isRecheck = false): void {
    const { clock } = this.#options
    const remainingMs = this.#lastReceivedMs + IDLE_TIMEOUT_MS - clock.monotonicMs()
    if (remainingMs > 0) this.#idleTimer = clock.after(remainingMs, () => this.#closeWhenIdle(socket))
    else if (isRecheck) socket.destroy()
    // After a process pause, this timer fires before pending data is read, so check once more.
    else this.#idleTimer = clock.after(IDLE_RECHECK_MS, () => this.#closeWhenIdle(socket, true))
  }

  /** After the handshake response, the peer sends only keepalives, which are empty frames. */
  #handleData(socket: Socket, reader: FrameReader, chunk: Buffer): void {
    this.#lastReceivedMs = this.#options.clock.monotonicMs()
    try {
      reader.push(chunk)
      for (let body = reader.next(); body !== null; body = reader.next()) {
        if (body.length === 0) {
          this.#options.listener.alive?.(this.#options.peer.id)
          continue
        }
        const response = parseHandshakeResponse(body)
        if (response === null || this.#isOpen) throw new Error('the handshake response is invalid')
        this.#handleHandshakeResponse(socket, response)
      }
    } catch {
      socket.destroy()
    }
  }

  #handleHandshakeResponse(socket: Socket, { id, incarnation, refusal }: HandshakeResponse): void {
    this.#isFirstAttempt = false
    const { listener, peer } = this.#options
    const isNewIncarnation = this.#incarnation !== null && this.#incarnation !== incarnation
    // A different process now has the address, so the previous one has exited.
    if (isNewIncarnation) this.#reportExit()
    if (refusal === 'another process') listener.refusedAsCopy?.(peer.id)
    if (refusal === 'another quorum') listener.refusedAsLost?.({ id: peer.id, address: this.#address })
    if (refusal !== null || id !== peer.id) {
      socket.destroy()
      return
    }
    this.#incarnation = incarnation
    this.#isOpen = true
    this.#isDisconnectReported = false
    this.#reconnectBackoffMs = RECONNECT_BACKOFF_MS.first
    listener.connected(id)
  }

  #handleClose(code: string | undefined): void {
    const wasOpen = this.#isOpen
    this.#isFirstAttempt = false
    if (!this.#isClosed) this.#reportDisconnect()
    this.#isOpen = false
    this.#socket = null
    this.#idleTimer?.cancel()
    if (this.#isClosed) return
    // A closed connection followed by a refused one means that the peer's process has exited.
    if (code === 'ECONNREFUSED') this.#reportExit()
    const delayMs = wasOpen ? 0 : this.#reconnectBackoffMs
    this.#reconnectBackoffMs = nextBackoffMs(
      this.#reconnectBackoffMs,
      RECONNECT_BACKOFF_MS.max,
      RECONNECT_BACKOFF_MS.first
    )
    this.#reconnectTimer = this.#options.clock.after(delayMs, () => this.#connect())
  }

  /**
   * Reports a disconnect once. It also runs on the socket's `end` and `error` events, because Node emits `close` only
   * after the other I/O events of the event loop turn.
   */
  #reportDisconnect(): void {
    if (this.#isDisconnectReported || !this.#isOpen) return
    this.#isDisconnectReported = true
    this.#options.listener.lost?.(this.#options.peer.id)
  }

  #reportExit(): void {
    if (this.#incarnation === null) return
    this.#incarnation = null
    this.#options.listener.gone(this.#options.peer.id)
  }
}
