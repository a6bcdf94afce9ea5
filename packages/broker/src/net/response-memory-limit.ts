// Limits the memory of unsent responses by closing the connection that has read nothing for longest.

/** What each connection may hold, however many there are. */
export const ANSWER_BYTES_MIN = 64 * 1024
/** No answer takes more than this part of what is left. */
const SHARE = 16
/** Whoever has taken something so lately is not closed for it. */
const PATIENCE_MS = 1_000

export interface AnswerHolder {
  /** Closes its connection and gives back what it took from the budget, at once. */
  evict(): void
}

/**
 * Bytes of answers that sockets have not taken yet, over all connections. Answers are there before anybody can ask for
 * room, so nobody is refused: beyond the limit the connection goes that has taken nothing for the longest time.
 */
export class ResponseMemoryLimit {
  readonly #bytesMax: number
  /** Those whose peers have to read before they can go on, the longest first, and since when. */
  readonly #waiting = new Map<AnswerHolder, number>()
  #usedBytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  /** What a further answer may hold in memory. */
  get shareBytes(): number {
    return Math.max(ANSWER_BYTES_MIN, (this.#bytesMax - this.#usedBytes) / SHARE)
  }

  take(bytes: number): void {
    this.#usedBytes += bytes
  }

  give(bytes: number): void {
    this.#usedBytes -= bytes
  }

  /** The peer of `holder` has taken something, or is given something, at `nowMs`, and has not taken all. */
  waits(holder: AnswerHolder, nowMs: number): void {
    this.#waiting.delete(holder)
    this.#waiting.set(holder, nowMs)
    for (const [longest, sinceMs] of this.#waiting) {
      if (this.#usedBytes <= this.#bytesMax || nowMs - sinceMs < PATIENCE_MS) return
      longest.evict()
    }
  }

  /** It has taken all, or is gone. */
  isDone(holder: AnswerHolder): void {
    this.#waiting.delete(holder)
  }
}
