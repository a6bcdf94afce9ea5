// One client connection: reads requests, sends responses in order, and pauses reading when necessary.
import type net from 'node:net'
import { type BufferPool, type Clock, microtask, type Timer } from '@streambus/base'
import type { MemoryBudget, ResponseMemoryLimit } from '@streambus/base/budget'
import type { Session } from '../security/session.ts'
import { type Acceptor, adopt } from './acceptor.ts'
import type { ConnectionReporter } from './connection-reporter.ts'
import type { ConnectionScheduler } from './connection-scheduler.ts'
import { FrameReader } from './frame-reader.ts'
import { Outbox, type OutboxOwner } from './outbox.ts'
import type { ExecuteRequest, NetworkErrorReason, NormalCloseReason, RequestIdentity } from './pipeline/exchange.ts'
import type { RequestClock } from './pipeline/request-clock.ts'

/** The `detail` of a connection that the client closed. */
export const CLOSED_BY_PEER = 'closed by the peer'

export interface ConnectionEnd {
  readonly reason: NetworkErrorReason | NormalCloseReason
  readonly detail: string
  /** The request that caused the close, if any. */
  readonly request: RequestIdentity | null
}

/** What a listener passes to all of its connections. */
export interface SharedConnectionOptions {
  readonly execute: ExecuteRequest
  /** Null for a plaintext listener, whose clients may send requests immediately. */
  readonly acceptor: Acceptor | null
  readonly reporter: ConnectionReporter
  readonly pool: BufferPool
  /** The memory budget for requests. */
  readonly budget: MemoryBudget
  readonly responseMemory: ResponseMemoryLimit
  /** Divides event loop time among the connections of all listeners in the process. */
  readonly scheduler: ConnectionScheduler
}

export interface ConnectionOptions extends SharedConnectionOptions {
  readonly session: Session
  readonly scratch: Buffer
  readonly frameBytesMax: number
  readonly inFlightMax: number
  readonly clock: RequestClock
  readonly after: Clock['after']
  readonly onClosed: (connection: Connection, end: ConnectionEnd) => void
}

/**
 * One client socket: reads request frames, and sends the responses in request order. Reading pauses while (a) a request
 * that blocks later ones is pending, (b) too many requests are in flight, (c) the client does not read its responses,
 * (d) the memory budget is exhausted, (e) the connection has used its time slice, or (f) it is throttled.
 */
export class Connection implements OutboxOwner {
  readonly #socket: net.Socket
  readonly #options: ConnectionOptions
  readonly #reader: FrameReader
  readonly #outbox: Outbox
  #isInRead = false
  #isFlushScheduled = false
  #isReadStopped = false
  #isWaitingForBudget = false
  #isWaitingForTurn = false
  #throttleTimer: Timer | null = null
  #sliceBeganMs = 0
  #hasPeerEnded = false
  #isFinishing = false
  #isClosed = false
  #lastActivityMs: number
  readonly #openedMs: number
  #isHandshaking = false

  /** Takes over the accepted socket's handle, so that reads go into our own buffers instead of a fresh 64 KiB each. */
  constructor(tcpSocket: net.Socket, options: ConnectionOptions) {
    this.#options = options
    this.#lastActivityMs = options.clock.refresh()
    const { authentication = null } = options.session
    this.#reader = new FrameReader({
      // An unauthenticated client may send only small requests.
      frameBytesMax: () => (authentication?.isPending === true ? authentication.frameBytesMax : options.frameBytesMax),
      scratch: options.scratch,
      pool: options.pool,
      budget: options.budget,
      onFrame: frame => this.#onFrame(frame)
    })
    this.#openedMs = this.#lastActivityMs
    this.#socket = this.#openSocket(tcpSocket)
    this.#outbox = new Outbox({
      socket: this.#socket,
      owner: this,
      budget: options.responseMemory,
      scheduler: options.scheduler,
      clock: options.clock,
      bytesOut: count => options.reporter.bytesOut(count)
    })
    this.#socket.setNoDelay(true)
    this.#socket.on('end', () => this.#onPeerEnd())
    this.#socket.on('drain', () => this.#resumeReading())
    this.#socket.on('error', error => this.close('reset', error.message))
    this.#socket.on('close', () => this.close(this.#isFinishing ? 'shutdown' : 'client', CLOSED_BY_PEER))
  }

  get session(): Session {
    return this.#options.session
  }

  /** When the client last sent or read data. */
  get lastActivityMs(): number {
    return Math.max(this.#lastActivityMs, this.#outbox.lastWriteMs)
  }

  /** When the connection was opened, or null once the TLS handshake and authentication are complete. */
  get unauthenticatedSinceMs(): number | null {
    const isUnauthenticated = this.#isHandshaking || this.session.authentication?.isPending === true
    return isUnauthenticated ? this.#openedMs : null
  }

  get isMidFrame(): boolean {
    return this.#reader.isMidFrame
  }

  /** The number of requests whose responses have not been written to the socket. */
  get pendingCount(): number {
    return this.#outbox.pendingCount
  }

  /** The number of responses that are ready and wait for an earlier one. */
  get queuedCount(): number {
    return this.#outbox.queuedCount
  }

  /** Whether a handler is still working on a request. */
  get isHandlingRequest(): boolean {
    return this.#outbox.isHandlingRequest
  }

  /** How long unsent responses have kept deleted segment files open. Must be polled. */
  deletedFilesOpenMs(nowMs: number): number {
    return this.#outbox.deletedFilesOpenMs(nowMs)
  }

  /** The response bytes in the socket's write buffer. */
  get outputBytes(): number {
    return this.#socket.writableLength
  }

  /** Whether reading is paused because the client does not read its responses. */
  get isBackpressured(): boolean {
    return this.#isReadStopped && this.#outbox.isFull
  }

  onResponseReady(): void {
    if (this.#isInRead || this.#isFlushScheduled || this.#isClosed) return
    // One fsync can complete many responses. Flushing in a microtask sends them all in one socket write.
    this.#isFlushScheduled = true
    microtask(() => {
      this.#isFlushScheduled = false
      this.#options.clock.read()
      this.#flush()
      this.#resumeReading()
    })
  }

  /** Mutes the connection. The response with the throttle time is still sent immediately (KIP-219). */
  throttle(durationMs: number): void {
    this.#throttleTimer?.cancel()
    this.#throttleTimer = this.#options.after(durationMs, () => {
      this.#throttleTimer = null
      this.#sliceBeganMs = this.#options.clock.refresh()
      this.#resumeReading()
    })
  }

  get isThrottled(): boolean {
    return this.#throttleTimer !== null
  }

  onDrained(): void {
    this.#endIfDone()
    this.#resumeReading()
  }

  /** Closes gracefully: stops reading requests, sends the pending responses, and then closes the socket. */
  finish(): void {
    this.#isFinishing = true
    this.#hasPeerEnded = true
    this.#stopReading()
    this.#endIfDone()
  }

  close(reason: NetworkErrorReason | NormalCloseReason, detail: string, request: RequestIdentity | null = null): void {
    if (this.#isClosed) return
    this.#isClosed = true
    if (!isNormalClose(reason)) this.#options.reporter.networkError(reason)
    this.#throttleTimer?.cancel()
    this.#socket.destroy()
    this.#reader.release()
    this.#outbox.close()
    this.session.onEnded?.()
    this.#options.onClosed(this, { reason, detail: isNormalClose(reason) ? detail : `${reason}: ${detail}`, request })
  }

  #openSocket(tcpSocket: net.Socket): net.Socket {
    const { session } = this.#options
    const read = { buffer: () => this.#reader.target(), callback: (count: number) => this.#onRead(count) }
    if (this.#options.acceptor === null) return adopt(tcpSocket, read)
    this.#isHandshaking = true
    return this.#options.acceptor.open(tcpSocket, read, {
      accepted: principal => {
        this.#isHandshaking = false
        if (principal !== null) session.principal = principal
      },
      rejected: reason => this.close('tls', reason)
    })
  }

  #onRead(count: number): boolean {
    this.#lastActivityMs = this.#sliceBeganMs = this.#options.clock.refresh()
    this.#options.reporter.bytesIn(count)
    if (this.#isReadStopped) {
      // A TLS socket delivers what it has already read, even while it is paused.
      this.#reader.addToBacklog(count)
      return false
    }
    if (!this.#readAndFlush(() => this.#reader.advance(count))) return false
    if (!this.#mustPause()) return true
    this.#isReadStopped = true
    return false
  }

  /** Runs one step of the frame reader, and sends the responses that are ready. Returns false if the socket closed. */
  #readAndFlush(step: () => void): boolean {
    this.#isInRead = true
    try {
      step()
    } catch (error) {
      this.#rejectFrame(error)
    } finally {
      this.#isInRead = false
    }
    if (this.#isClosed) return false
    if (this.#reader.isStarved) this.#waitForBudget()
    this.#flush()
    // Sending those responses may have unblocked the buffered frames.
    return this.#reader.hasBacklog && !this.#mustPause() ? this.#processBuffered() : true
  }

  /** Processes the buffered frames. Returns false if the socket closed. */
  #processBuffered(): boolean {
    // Refresh the cached time, which became stale while the frames were buffered.
    this.#options.clock.read()
    return this.#readAndFlush(() => this.#reader.resume())
  }

  #onFrame(frame: Buffer): boolean {
    this.#options.reporter.requestFramed()
    // Use the time of the last read as the frame's arrival time. For a buffered frame it is a close upper bound,
    // because the socket is not read while frames wait.
    const exchange = this.#outbox.enqueue(this.#lastActivityMs)
    this.#options.execute(frame, this.#options.session, exchange)
    if (this.#isClosed) return false
    const { clock, scheduler } = this.#options
    if (clock.since(this.#sliceBeganMs) > scheduler.sliceMs) this.#waitForTurn()
    return !this.#mustPause()
  }

  #waitForTurn(): void {
    if (this.#isWaitingForTurn) return
    this.#isWaitingForTurn = true
    this.#options.scheduler.next(() => {
      this.#isWaitingForTurn = false
      this.#sliceBeganMs = this.#options.clock.refresh()
      this.#resumeReading()
    })
  }

  #rejectFrame(error: unknown): void {
    if (!(error instanceof Error) || error.name !== 'FrameError') throw error
    this.close('frame-size', error.message)
  }

  #mustPause(): boolean {
    return (
      this.#isWaitingForBudget ||
      this.#isWaitingForTurn ||
      this.#throttleTimer !== null ||
      this.#outbox.pendingCount >= this.#options.inFlightMax ||
      this.#outbox.isFull ||
      this.#outbox.holdsBack
    )
  }

  #waitForBudget(): void {
    if (this.#isWaitingForBudget) return
    this.#isWaitingForBudget = true
    this.#options.budget.wait(() => {
      this.#isWaitingForBudget = false
      this.#resumeReading()
    })
  }

  #stopReading(): void {
    this.#isReadStopped = true
    this.#socket.pause()
  }

  #resumeReading(): void {
    if (this.#isClosed || !this.#isReadStopped || this.#isInRead || this.#mustPause()) return
    // At shutdown, a buffered request could no longer get its response.
    if (this.#socket.writableEnded) return
    if (!this.#processBuffered()) return
    if (this.#mustPause() || this.#hasPeerEnded) return
    this.#isReadStopped = false
    this.#socket.resume()
  }

  /** The caller must have refreshed the cached time of `clock` in this event loop turn. */
  #flush(): void {
    this.#outbox.flush()
    this.#endIfDone()
  }

  #onPeerEnd(): void {
    this.#hasPeerEnded = true
    if (!this.#isReadStopped) this.session.onEnded?.()
    this.#endIfDone()
  }

  #endIfDone(): void {
    if (!this.#hasPeerEnded || this.#outbox.pendingCount > 0 || this.#isClosed) return
    // A TLS socket can report the peer's end while its last requests are still buffered here.
    if (this.#reader.hasBacklog && !this.#isFinishing) return
    // `end()` would wait for the client's FIN, which is never seen because the socket is no longer read.
    this.#socket.destroySoon()
  }
}

function isNormalClose(reason: NetworkErrorReason | NormalCloseReason): reason is NormalCloseReason {
  return reason === 'policy' || reason === 'client' || reason === 'idle' || reason === 'shutdown'
}
