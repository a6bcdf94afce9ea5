// Sends the responses of one connection in the order of its requests.
import type net from 'node:net'
import { AssertionError } from '@streambus/base'
import type { MessagePart } from '@streambus/protocol'
import { PieceWriter } from './piece-writer.ts'
import type { Exchange, NetworkErrorReason, RequestName, SentListener } from './pipeline/exchange.ts'
import type { RequestClock } from './pipeline/request-clock.ts'
import { ANSWER_BYTES_MIN, type AnswerHolder, type ResponseMemoryLimit } from './response-memory-limit.ts'
import type { Turns } from './turns.ts'

/** Above this a peer that does not read its answers is not asked for more requests. */
const OUTPUT_BYTES_HIGH = 256 * 1024
/** What a quick reader is given at once: a single read and a single write are the cheapest way to send records. */
const BYTES_AT_ONCE_MAX = 4 * 1024 * 1024
/** An answer, or a piece of one, that takes longer to leave is no sign of a quick reader. */
const SLOW_MS = 1_000

/** The connection, as its outbox sees it. */
export interface OutboxOwner {
  /** Nothing more is to be read from the peer for so long. */
  throttle(durationMs: number): void
  close(reason: NetworkErrorReason | 'policy', detail: string, request?: RequestName): void
  /** An answer is there. */
  answered(): void
  /** The socket has taken an answer that may have kept the outbox full, or was the last one. */
  onRoom(): void
}

export interface OutboxOptions {
  readonly socket: net.Socket
  readonly owner: OutboxOwner
  readonly budget: ResponseMemoryLimit
  readonly turns: Turns
  readonly clock: RequestClock
  /** Hears of the bytes of answers that the socket has taken whole. */
  readonly bytesOut: (count: number) => void
}

class PendingAnswer implements Exchange {
  holdsBack = false
  afterWrite: (() => void) | null = null
  onSent: SentListener | null = null
  parts: readonly MessagePart[] | null = null
  bytes = 0
  /** The memory that it keeps until it has left. */
  heldBytes = 0
  /** Some of it is read only when it leaves. */
  isLate = false
  readonly arrivedMs: number
  readonly #outbox: Outbox

  constructor(outbox: Outbox, arrivedMs: number) {
    this.#outbox = outbox
    this.arrivedMs = arrivedMs
  }

  get bytesAtOnce(): number {
    return this.#outbox.bytesAtOnce
  }

  throttle(durationMs: number): void {
    this.#outbox.owner.throttle(durationMs)
  }

  respond(parts: readonly MessagePart[]): void {
    this.parts = parts
    this.holdsBack = false
    for (const part of parts) {
      this.bytes += part.length
      if (!Buffer.isBuffer(part)) this.isLate = true
    }
    this.heldBytes = this.isLate ? this.bytesAtOnce : this.bytes
    this.#outbox.ready(this)
  }

  close(reason: NetworkErrorReason | 'policy', detail: string, request?: RequestName): void {
    this.#outbox.owner.close(reason, detail, request)
  }

  release(): void {
    const { afterWrite } = this
    this.afterWrite = null
    afterWrite?.()
  }
}

/**
 * Sends answers in the order of their requests. What is in memory goes to the socket as soon as it is its turn, with
 * its neighbours in one write. An answer with a source in it is sent alone: each piece is read when the socket has
 * taken the one before, so that its peer decides how fast, and how little is in memory.
 */
export class Outbox implements AnswerHolder {
  readonly owner: OutboxOwner
  readonly #options: OutboxOptions
  readonly #pending: PendingAnswer[] = []
  /** Bytes of responses that are ready but not yet written to the socket, including byte sources. */
  #readyBytes = 0
  /** What the budget knows of. */
  #heldBytes = 0
  /** The latest answer that has left; 0 when it has not done so quickly. */
  #takenBytes = 0
  /** What was asked for at most when this peer has read the answer, by what it was: whole batches, so a little less. */
  #provenBytes = 0
  #isSlow = false
  /** Sends the first pending answer piece by piece. */
  #late: PieceWriter | null = null
  #lastTakenMs = 0
  #keptSinceMs = -1
  #isClosed = false

  constructor(options: OutboxOptions) {
    this.#options = options
    this.owner = options.owner
  }

  /** Requests whose answers have not been handed to the socket. */
  get pendingCount(): number {
    return this.#pending.length
  }

  /** Answers that are ready and wait for an earlier one. */
  get queuedCount(): number {
    let count = 0
    for (const { parts } of this.#pending) if (parts !== null) count++
    return count
  }

  /** Some request has no answer yet. */
  get owesAnswer(): boolean {
    return this.queuedCount < this.#pending.length
  }

  /** The next request must wait for the answer to the latest one. */
  get holdsBack(): boolean {
    return this.#pending.at(-1)?.holdsBack ?? false
  }

  /** The peer has to take answers before more of them are made. */
  get isFull(): boolean {
    return this.#readyBytes + this.#options.socket.writableLength > OUTPUT_BYTES_HIGH
  }

  /** For how long deleted files have been kept for an answer under way, as far as somebody asked; 0: there are none. */
  keepsDeletedMs(nowMs: number): number {
    const isKeeping = this.#pending.some(answer => answer.isLate && answer.parts?.some(isLastUser))
    if (!isKeeping) this.#keptSinceMs = -1
    else if (this.#keptSinceMs < 0) this.#keptSinceMs = nowMs
    return isKeeping ? nowMs - this.#keptSinceMs : 0
  }

  /** When the socket has taken something; 0: never. */
  get lastTakenMs(): number {
    return this.#lastTakenMs
  }

  get bytesAtOnce(): number {
    const { shareBytes } = this.#options.budget
    return Math.floor(Math.max(ANSWER_BYTES_MIN, Math.min(this.#provenBytes, shareBytes, BYTES_AT_ONCE_MAX)))
  }

  /** The place of a request's answer. */
  expect(arrivedMs: number): Exchange {
    // Kernels take megabytes for a peer that reads nothing; one that asks again afterwards has read.
    if (this.#takenBytes > this.#provenBytes && arrivedMs >= this.#lastTakenMs) {
      this.#provenBytes = 2 ** Math.ceil(Math.log2(this.#takenBytes))
    }
    const answer = new PendingAnswer(this, arrivedMs)
    this.#pending.push(answer)
    return answer
  }

  /** Called by an answer when it is there. */
  ready(answer: PendingAnswer): void {
    if (this.#isClosed) return answer.release()
    this.#readyBytes += answer.bytes
    this.#hold(answer.heldBytes)
    this.owner.answered()
  }

  /** Sends what is ready and has its turn. In the turn of a reading of the clock. */
  flush(): void {
    if (this.#late !== null || this.#isClosed) return
    let count = 0
    while (this.#isPlain(this.#pending[count])) count++
    const next = this.#pending[count]
    const late = next?.isLate === true ? next : null
    if (count === 0 && late === null) return
    const { socket, clock, budget } = this.#options
    const flushedMs = clock.latestMs
    socket.cork()
    if (count > 0) this.#writePlain(this.#pending.splice(0, count), flushedMs)
    if (late !== null) this.#beginLate(late, flushedMs)
    socket.uncork()
    if (socket.writableLength > 0) budget.waits(this, flushedMs)
  }

  /** Nothing is sent any more. */
  close(): void {
    this.#isClosed = true
    this.#options.budget.isDone(this)
    this.#hold(-this.#heldBytes)
    // What is with the kernel is let go of when its write has ended, with an error as a rule.
    for (const answer of this.#pending.splice(this.#late === null ? 0 : 1)) if (answer.parts !== null) answer.release()
    this.#late?.close()
  }

  evict(): void {
    this.owner.close(
      'memory',
      'the response memory limit (output.bytes.max) was reached, and this client was the slowest reader'
    )
  }

  #isPlain(answer: PendingAnswer | undefined): boolean {
    return answer !== undefined && answer.parts !== null && !answer.isLate
  }

  #hold(bytes: number): void {
    this.#heldBytes += bytes
    if (bytes > 0) this.#options.budget.take(bytes)
    else this.#options.budget.give(-bytes)
  }

  #writePlain(ready: readonly PendingAnswer[], flushedMs: number): void {
    // Behind it there is nothing to write.
    const last = ready.findLastIndex(({ parts }) => parts?.length !== 0)
    for (let i = 0; i < ready.length; i++) {
      const answer = ready[i] as PendingAnswer
      this.#readyBytes -= answer.bytes
      this.#write(answer, i === last ? error => this.#sent(ready, flushedMs, error) : null)
    }
  }

  /** `taken` hears when the socket has taken this answer, which has some bytes, and with it all before it. */
  #write(answer: PendingAnswer, taken: ((error?: Error | null) => void) | null): void {
    const { socket } = this.#options
    const parts = answer.parts as readonly Buffer[]
    for (let i = 0; i < parts.length; i++) {
      const part = parts[i] as Buffer
      if (i < parts.length - 1 || (answer.afterWrite === null && taken === null)) socket.write(part)
      else
        socket.write(part, error => {
          answer.release()
          taken?.(error)
        })
    }
    if (parts.length === 0) answer.release()
  }

  #sent(answers: readonly PendingAnswer[], flushedMs: number, error?: Error | null): void {
    if (error || this.#isClosed) return
    const { clock, bytesOut } = this.#options
    const sentMs = clock.read()
    let bytes = 0
    for (const answer of answers) {
      if (answer.bytes === 0) continue
      bytes += answer.bytes
      this.#hold(-answer.heldBytes)
      answer.onSent?.sent(flushedMs, sentMs)
    }
    bytesOut(bytes)
    this.#taken(sentMs - flushedMs)
    this.#answerTaken(bytes)
  }

  #answerTaken(bytes: number): void {
    this.#takenBytes = this.#isSlow ? 0 : bytes
    this.#isSlow = false
  }

  #taken(tookMs: number): void {
    const { socket, budget, clock } = this.#options
    this.#lastTakenMs = clock.latestMs
    if (tookMs > SLOW_MS) {
      this.#isSlow = true
      this.#provenBytes = 0
    }
    if (socket.writableLength > 0) budget.waits(this, this.#lastTakenMs)
    else budget.isDone(this)
  }

  #beginLate(answer: PendingAnswer, flushedMs: number): void {
    const { socket, turns, clock } = this.#options
    this.#late = new PieceWriter({
      socket,
      turns,
      clock,
      parts: answer.parts ?? [],
      onTaken: tookMs => this.#taken(tookMs),
      onEnd: error => this.#endLate(answer, flushedMs, error),
      onFailure: error => {
        if (error instanceof AssertionError) throw error
        // The length is promised, so the answer cannot end any earlier.
        this.owner.close('write', `the records of a response cannot be read: ${(error as Error).message}`)
      }
    })
    this.#late.goOn()
  }

  #endLate(answer: PendingAnswer, flushedMs: number, error: Error | null): void {
    this.#late = null
    this.#pending.shift()
    answer.release()
    if (error !== null) this.owner.close('reset', error.message)
    if (this.#isClosed) return
    const { clock, bytesOut } = this.#options
    this.#readyBytes -= answer.bytes
    this.#hold(-answer.heldBytes)
    this.#answerTaken(answer.bytes)
    bytesOut(answer.bytes)
    answer.onSent?.sent(flushedMs, clock.latestMs)
    this.flush()
    this.owner.onRoom()
  }
}

function isLastUser(part: MessagePart): boolean {
  return !Buffer.isBuffer(part) && part.isLastUser
}
