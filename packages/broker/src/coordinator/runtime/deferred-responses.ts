// Holds back responses until their records are committed or a timeout has passed.
import { assert, type Clock, type Timer } from '@streambus/base'

/** A response that waits for the high watermark to reach `endOffset`. Exactly one callback is called. */
export interface DeferredResponse {
  /** The log end offset when the response was computed. */
  readonly endOffset: number
  committed(): void
  timedOut(): void
}

interface QueuedResponse {
  readonly response: DeferredResponse
  /** The deadline on the monotonic clock. */
  readonly dueMs: number
}

/** A FIFO queue, which is therefore ordered by both offset and deadline. */
export class DeferredResponses {
  readonly #clock: Clock
  readonly #timeoutMs: () => number
  #entries: QueuedResponse[] = []
  #head = 0
  #timer: Timer | null = null

  constructor(clock: Clock, timeoutMs: () => number) {
    this.#clock = clock
    this.#timeoutMs = timeoutMs
  }

  get isEmpty(): boolean {
    return this.#head === this.#entries.length
  }

  push(response: DeferredResponse): void {
    const lastOffset = this.isEmpty ? 0 : (this.#entries.at(-1) as QueuedResponse).response.endOffset
    assert(response.endOffset >= lastOffset, 'responses wait in log order')
    const timeoutMs = this.#timeoutMs()
    this.#entries.push({ response, dueMs: this.#clock.monotonicMs() + timeoutMs })
    this.#timer ??= this.#clock.after(timeoutMs, () => this.#expire())
  }

  advance(highWatermark: number): void {
    for (let entry = this.#entries[this.#head]; entry !== undefined; entry = this.#entries[this.#head]) {
      if (entry.response.endOffset > highWatermark) break
      this.#head++
      entry.response.committed()
    }
    this.#compact()
  }

  /** Times out all responses. Their records may or may not be committed later. */
  failAll(): void {
    const entries = this.#entries.slice(this.#head)
    this.#entries = []
    this.#head = 0
    this.#compact()
    for (const { response } of entries) response.timedOut()
  }

  #expire(): void {
    this.#timer = null
    const nowMs = this.#clock.monotonicMs()
    for (let entry = this.#entries[this.#head]; entry !== undefined; entry = this.#entries[this.#head]) {
      if (entry.dueMs > nowMs) {
        this.#timer = this.#clock.after(entry.dueMs - nowMs, () => this.#expire())
        break
      }
      this.#head++
      entry.response.timedOut()
    }
    this.#compact()
  }

  #compact(): void {
    if (this.isEmpty) {
      this.#timer?.cancel()
      this.#timer = null
    }
    if (this.#head <= 64 || this.#head * 2 <= this.#entries.length) return
    this.#entries.splice(0, this.#head)
    this.#head = 0
  }
}
