// One client connection: reads requests, sends responses in order, and pauses reading when necessary.

import type net from 'node:net'
import type { BufferPool, Clock, Timer } from '@streambus/base'
import { microtask } from '@streambus/base'
import type { Session } from '../security/session.ts'
import type { Door } from './acceptor.ts'
import { adopt } from './adopt.ts'
import type { ConnectionProbe } from './connection-probe.ts'
import { FrameReader } from './frame-reader.ts'
import type { MemoryBudget } from './memory-budget.ts'
import { Outbox, type OutboxOwner } from './outbox.ts'
import type { Execute, NetworkErrorReason, OrderlyEnd, RequestName } from './pipeline/exchange.ts'
import type { RequestClock } from './pipeline/request-clock.ts'
import type { ResponseMemoryLimit } from './response-memory-limit.ts'
import type { Turns } from './turns.ts'

/** In the detail of an end that was the client's own. */
export const CLOSED_BY_PEER = 'closed by the peer'

export interface ConnectionEnd {
  readonly reason: NetworkErrorReason | OrderlyEnd
  readonly detail: string
  /** The request that ended it, if one did. */
  readonly request: RequestName | null
}

export interface ConnectionOptions {
  readonly execute: Execute
  readonly session: Session
  /** Null: the peer may send requests at once. */
  readonly door: Door | null
  readonly probe: ConnectionProbe
  readonly scratch: Buffer
  readonly pool: BufferPool
  /** The memory budget for requests. */
  readonly budget: MemoryBudget
  readonly answerBudget: ResponseMemoryLimit
  readonly turns: Turns
  readonly frameBytesMax: number
  readonly inFlightMax: number
  readonly clock: RequestClock
  readonly after: Clock['after']
  readonly onClosed: (connection: Connection, end: ConnectionEnd) => void
}

/**
 * One client socket: frames in, answers out in the order of the requests.
 *
 * Reading stops while (a) an answer that holds back later requests is pending, (b) too many answers are pending,
 * (c) the peer does not take its answers, (d) the memory budget has no room, (e) others have their turn, or (f) the
 * peer has used more than its quota. It goes on when none of them holds.
 */
export class Connection implements OutboxOwner {
  readonly #socket: net.Socket
  readonly #options: ConnectionOptions
  readonly #reader: FrameReader
  readonly #outbox: Outbox
  #isInRead = false
  #isFlushPlanned = false
  #isReadStopped = false
  #isWaitingForBudget = false
  #isWaitingForTurn = false
  #throttle: Timer | null = null
  #sliceBeganMs = 0
  #hasPeerEnded = false
  #isFinishing = false
  #isClosed = false
  #lastActivityMs: number
  readonly #openedMs: number
  #isEntering = false

  /** Takes over the accepted socket's handle, so that reads go into our own buffers instead of a fresh 64 KiB each. */
  constructor(accepted: net.Socket, options: ConnectionOptions) {
    this.#options = options
    this.#lastActivityMs = options.clock.arrive()
    const { authentication = null } = options.session
    this.#reader = new FrameReader({
      // Whoever has not said who he is has nothing large to say.
      frameBytesMax: () => (authentication?.isPending === true ? authentication.frameBytesMax : options.frameBytesMax),
      scratch: options.scratch,
      pool: options.pool,
      budget: options.budget,
      onFrame: frame => this.#onFrame(frame)
    })
    this.#openedMs = this.#lastActivityMs
    this.#socket = this.#enter(accepted)
    this.#outbox = new Outbox({
      socket: this.#socket,
      owner: this,
      budget: options.answerBudget,
      turns: options.turns,
      clock: options.clock,
      bytesOut: count => options.probe.bytesOut(count)
    })
    this.#socket.setNoDelay(true)
    this.#socket.on('end', () => this.#onPeerEnd())
    this.#socket.on('drain', () => this.#readAgain())
    this.#socket.on('error', error => this.close('reset', error.message))
    this.#socket.on('close', () => this.close(this.#isFinishing ? 'shutdown' : 'client', CLOSED_BY_PEER))
  }

  get session(): Session {
    return this.#options.session
  }

  /** When the peer has sent or taken something. */
  get lastActivityMs(): number {
    return Math.max(this.#lastActivityMs, this.#outbox.lastTakenMs)
  }

  /** When it came, if it has not proved yet what it has to; null once it has. */
  get enteringSinceMs(): number | null {
    const isEntering = this.#isEntering || this.session.authentication?.isPending === true
    return isEntering ? this.#openedMs : null
  }

  get isMidFrame(): boolean {
    return this.#reader.isMidFrame
  }

  /** Requests whose answers have not been handed to the socket. */
  get pendingCount(): number {
    return this.#outbox.pendingCount
  }

  /** Answers that are ready and wait for an earlier one. */
  get queuedCount(): number {
    return this.#outbox.queuedCount
  }

  /** A request is being worked on. */
  get owesAnswer(): boolean {
    return this.#outbox.owesAnswer
  }

  /** For how long deleted files have been kept for an answer under way; to be asked now and then. */
  keepsDeletedMs(nowMs: number): number {
    return this.#outbox.keepsDeletedMs(nowMs)
  }

  /** Bytes of answers that the socket has not taken yet. */
  get outputBytes(): number {
    return this.#socket.writableLength
  }

  /** Not read, because its peer does not take its answers. */
  get isBackpressured(): boolean {
    return this.#isReadStopped && this.#outbox.isFull
  }

  /** Called by an exchange when its answer is there. */
  answered(): void {
    if (this.#isInRead || this.#isFlushPlanned || this.#isClosed) return
    // Group commit completes many answers in one turn; one microtask later they leave in one write.
    this.#isFlushPlanned = true
    microtask(() => {
      this.#isFlushPlanned = false
      this.#options.clock.read()
      this.#flush()
      this.#readAgain()
    })
  }

  /** The answer that says so leaves at once; what the peer sends meanwhile stays in its socket (KIP-219). */
  throttle(durationMs: number): void {
    this.#throttle?.cancel()
    this.#throttle = this.#options.after(durationMs, () => {
      this.#throttle = null
      this.#sliceBeganMs = this.#options.clock.arrive()
      this.#readAgain()
    })
  }

  get isThrottled(): boolean {
    return this.#throttle !== null
  }

  onRoom(): void {
    this.#endIfDone()
    this.#readAgain()
  }

  /** No new requests; answers under way still leave; then the socket ends. */
  finish(): void {
    this.#isFinishing = true
    this.#hasPeerEnded = true
    this.#stopReading()
    this.#endIfDone()
  }

  close(reason: NetworkErrorReason | OrderlyEnd, detail: string, request: RequestName | null = null): void {
    if (this.#isClosed) return
    this.#isClosed = true
    if (!isOrderly(reason)) this.#options.probe.networkError(reason)
    this.#throttle?.cancel()
    this.#socket.destroy()
    this.#reader.release()
    this.#outbox.close()
    this.session.onEnded?.()
    this.#options.onClosed(this, { reason, detail: isOrderly(reason) ? detail : `${reason}: ${detail}`, request })
  }

  #enter(accepted: net.Socket): net.Socket {
    const { door, session } = this.#options
    const read = { buffer: () => this.#reader.target(), callback: (count: number) => this.#onRead(count) }
    if (door === null) return adopt(accepted, read)
    this.#isEntering = true
    return door.open(accepted, read, {
      entered: principal => {
        this.#isEntering = false
        if (principal !== null) session.principal = principal
      },
      refused: reason => this.close('tls', reason)
    })
  }

  #onRead(count: number): boolean {
    this.#lastActivityMs = this.#sliceBeganMs = this.#options.clock.arrive()
    this.#options.probe.bytesIn(count)
    if (this.#isReadStopped) {
      // TLS decrypts what it has read, whether or not anybody wants it now.
      this.#reader.hold(count)
      return false
    }
    if (!this.#consume(() => this.#reader.advance(count))) return false
    if (!this.#mustStop()) return true
    this.#isReadStopped = true
    return false
  }

  /** Runs one step of the reader, sends what it answered at once; false when the connection is gone. */
  #consume(step: () => void): boolean {
    this.#isInRead = true
    try {
      step()
    } catch (error) {
      this.#refuse(error)
    } finally {
      this.#isInRead = false
    }
    if (this.#isClosed) return false
    if (this.#reader.isStarved) this.#waitForBudget()
    this.#flush()
    // Answers that were ready at once have made room for the frames behind them.
    return this.#reader.hasHeld && !this.#mustStop() ? this.#goOn() : true
  }

  /** False when the connection is gone. */
  #goOn(): boolean {
    // What held the frames back has taken time.
    this.#options.clock.read()
    return this.#consume(() => this.#reader.goOn())
  }

  #onFrame(frame: Buffer): boolean {
    this.#options.probe.requestFramed()
    // What was held back came with the last read at the latest: nothing is read while requests wait.
    const answer = this.#outbox.expect(this.#lastActivityMs)
    this.#options.execute(frame, this.#options.session, answer)
    if (this.#isClosed) return false
    const { clock, turns } = this.#options
    if (clock.since(this.#sliceBeganMs) > turns.sliceMs) this.#waitForTurn()
    return !this.#mustStop()
  }

  #waitForTurn(): void {
    if (this.#isWaitingForTurn) return
    this.#isWaitingForTurn = true
    this.#options.turns.next(() => {
      this.#isWaitingForTurn = false
      this.#sliceBeganMs = this.#options.clock.arrive()
      this.#readAgain()
    })
  }

  #refuse(error: unknown): void {
    if (!(error instanceof Error) || error.name !== 'FrameError') throw error
    this.close('frame-size', error.message)
  }

  #mustStop(): boolean {
    return (
      this.#isWaitingForBudget ||
      this.#isWaitingForTurn ||
      this.#throttle !== null ||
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
      this.#readAgain()
    })
  }

  #stopReading(): void {
    this.#isReadStopped = true
    this.#socket.pause()
  }

  #readAgain(): void {
    if (this.#isClosed || !this.#isReadStopped || this.#isInRead || this.#mustStop()) return
    if (!this.#goOn()) return
    if (this.#mustStop() || this.#hasPeerEnded) return
    this.#isReadStopped = false
    this.#socket.resume()
  }

  /** In the turn of a reading of the clock. */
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
    // Not `end`: nobody reads this socket any more, so the peer's own end would never be seen.
    if (this.#hasPeerEnded && this.#outbox.pendingCount === 0 && !this.#isClosed) this.#socket.destroySoon()
  }
}

function isOrderly(reason: NetworkErrorReason | OrderlyEnd): reason is OrderlyEnd {
  return reason === 'policy' || reason === 'client' || reason === 'idle' || reason === 'shutdown'
}
