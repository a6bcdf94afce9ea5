// Sends the body of a response in slices, at the pace of its client, within the broker's memory for responses.
import type { Clock, Timer } from '@streambus/base'
import type { Evictable, ResponseMemoryLimit } from '@streambus/base/budget'
import { afterTurn } from '@streambus/base/scheduling'
import type { GatewayHost, ServerResponse } from './host.ts'
import { STALL_MS_MAX } from './limits.ts'

export const SLICE_BYTES_MAX = 64 * 1024
/** A write of this size is not charged, as long as its connection has no other. */
export const SLICE_BYTES_MIN = 4 * 1024
/** A response may use at most the free memory divided by this, not counting shared bytes: 1 MiB if 64 MiB are free. */
const FREE_MEMORY_DIVISOR = 64
/** About 5 ms of socket writes. */
const STEPS_PER_TURN = 256
const WOKEN_WAITERS_MAX = 64

/** Bytes that many responses may send. They are in memory once, and are charged once. */
export class SharedBytes {
  readonly bytes: Buffer
  holderCount = 0

  constructor(text: string) {
    this.bytes = Buffer.from(text)
  }
}

/** What all responses of a gateway share. */
export class Output {
  readonly clock: Clock
  readonly memory: ResponseMemoryLimit
  readonly reporter: GatewayHost['reporter']
  /** The readers that wait for memory, as the functions that wake them, longest waiting first. */
  readonly waiters = new Set<() => void>()
  readonly #steps = new Set<() => void>()
  #isScheduled = false

  constructor({ clock, reporter }: GatewayHost, memory: ResponseMemoryLimit) {
    this.clock = clock
    this.reporter = reporter
    this.memory = memory
  }

  /** How many bytes a response may collect or write at once. It is SLICE_BYTES_MIN once half of the memory is used. */
  shareBytes(bytesMax: number): number {
    const freeBytes = this.memory.bytesMax / 2 - this.memory.usedBytes
    return Math.max(SLICE_BYTES_MIN, Math.min(bytesMax, Math.floor(freeBytes / FREE_MEMORY_DIVISOR)))
  }

  /** Whether a reader must queue for memory. Otherwise the one that has just released some would take it again. */
  get isContended(): boolean {
    return this.memory.isExceeded || this.waiters.size > 0
  }

  /** Call when memory is released, or a reader has left the queue. */
  wakeWaiters(): void {
    if (this.waiters.size === 0 || this.memory.isExceeded) return
    let count = 0
    for (const wake of this.waiters) {
      wake()
      if (++count === WOKEN_WAITERS_MAX) break
    }
  }

  /** Runs `step` soon, in turn with those of other responses. Thousands at once would delay writers and probes. */
  schedule(step: () => void): void {
    this.#steps.add(step)
    this.#scheduleTurn()
  }

  #scheduleTurn(): void {
    if (this.#isScheduled || this.#steps.size === 0) return
    this.#isScheduled = true
    afterTurn(this.clock, () => {
      let count = Math.min(this.#steps.size, STEPS_PER_TURN)
      for (const step of this.#steps) {
        this.#steps.delete(step)
        step()
        if (--count === 0) break
      }
      this.#isScheduled = false
      this.#scheduleTurn()
    })
  }
}

/** Collects the next bytes of one response, and sends them. They are charged from `add` until they are sent. */
export class Sender implements Evictable {
  /** The bytes that were added since the last flush. */
  byteLength = 0
  readonly #output: Output
  readonly #response: ServerResponse
  #pieces: SharedBytes[] = []
  /** The text that follows `#pieces`. */
  #text = ''
  /** The bytes that no other response shares: the text, or during a flush the encrypted copy of a slice. */
  #ownBytes = 0
  /** The next byte to write. */
  #index = 0
  #position = 0
  #hasWritten = false
  /** False sends the body in one write. Behind thousands of readers, a POST's response would wait too long. */
  takesTurns = true
  #onFlushed: (() => void) | null = null
  #stallTimer: Timer | null = null

  constructor(output: Output, response: ServerResponse) {
    this.#output = output
    this.#response = response
  }

  /** Whether more may be added, for a body or a write of at most `bytesMax`. */
  hasRoom(bytesMax: number): boolean {
    return this.byteLength < this.#output.shareBytes(bytesMax)
  }

  /** Must not be called during a flush. */
  add(piece: string | SharedBytes): void {
    if (typeof piece === 'string') {
      const bytes = Buffer.byteLength(piece)
      this.#text += piece
      this.byteLength += bytes
      this.#setOwnBytes(this.#ownBytes + bytes)
    } else {
      this.#encodeText()
      this.byteLength += piece.bytes.length
      this.#hold(piece)
    }
  }

  /** Returns a promise unless the socket has taken everything. It also resolves if the client is disconnected. */
  flush(): Promise<void> | null {
    const { socket } = this.#response
    const isSmall = this.#pieces.length === 0 && this.byteLength <= SLICE_BYTES_MIN
    // Write to the socket directly. `response.write` defers, so thousands of readers' writes would survive a minor GC.
    if (isSmall && this.#hasWritten && socket?.writableLength === 0) {
      socket.write(this.#text)
      this.discard()
      return null
    }
    this.#hasWritten = true
    this.#encodeText()
    return new Promise(resolve => {
      this.#onFlushed = resolve
      // In Node 26.0, a pipelined response reports no close before it has the socket.
      this.#response.req.socket.setMaxListeners(0).on('close', this.discard)
      this.#writeSlice()
    })
  }

  /** Releases what has not been sent, and ends a flush. */
  readonly discard = (): void => {
    for (const piece of this.#pieces) if (--piece.holderCount === 0) this.#output.memory.release(piece.bytes.length)
    if (this.#pieces.length > 0) this.#pieces = []
    this.#text = ''
    this.byteLength = this.#index = this.#position = 0
    this.#setOwnBytes(0)
    this.#output.wakeWaiters()
    if (this.#onFlushed === null) return
    this.#unblock()
    this.#response.req.socket.off('close', this.discard)
    this.#onFlushed()
    this.#onFlushed = null
  }

  evict(): void {
    this.#output.reporter.slowReaderDisconnected()
    this.#response.req.socket.destroy()
    this.discard()
  }

  readonly #writeSlice = (): void => {
    const output = this.#output
    const response = this.#response
    const { socket } = response.req
    if (this.#onFlushed === null || socket.destroyed || this.#pieces.length === 0) return this.discard()
    const sliceBytes = this.takesTurns ? output.shareBytes(SLICE_BYTES_MAX) : this.byteLength
    socket.cork()
    for (let room = sliceBytes; room > 0;) {
      const { bytes } = this.#pieces[this.#index] as SharedBytes
      const slice = bytes.subarray(this.#position, this.#position + room)
      this.#position = (this.#position + slice.length) % bytes.length
      if (this.#position === 0) this.#index++
      room = this.#index === this.#pieces.length ? 0 : room - slice.length
      response.write(slice, room === 0 ? this.#onWritten : undefined)
    }
    socket.uncork()
    if (response.writableLength === 0) return
    if ('encrypted' in socket) this.#setOwnBytes(response.writableLength)
    this.#stallTimer = output.clock.after(STALL_MS_MAX, () => this.evict())
    output.memory.markBlocked(this, output.clock.monotonicMs())
  }

  readonly #onWritten = (): void => {
    if (this.#index === this.#pieces.length) return this.discard()
    this.#unblock()
    this.#setOwnBytes(0)
    this.#output.schedule(this.#writeSlice)
  }

  #unblock(): void {
    this.#stallTimer?.cancel()
    this.#stallTimer = null
    this.#output.memory.markUnblocked(this)
  }

  #encodeText(): void {
    if (this.#text === '') return
    this.#hold(new SharedBytes(this.#text))
    this.#text = ''
    this.#setOwnBytes(0)
  }

  #hold(piece: SharedBytes): void {
    if (piece.holderCount++ === 0) this.#output.memory.take(piece.bytes.length)
    this.#pieces.push(piece)
  }

  #setOwnBytes(bytes: number): void {
    this.#output.memory.take(bytes - this.#ownBytes)
    this.#ownBytes = bytes
  }
}
