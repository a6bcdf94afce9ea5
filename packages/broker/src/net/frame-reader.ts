// Splits the bytes from a client socket into request frames, with as little copying as possible.
import type { BufferPool } from '@streambus/base'
import type { MemoryBudget } from '@streambus/base/budget'
import { checkFrameLength } from '@streambus/protocol'

const LENGTH_BYTES = 4
/**
 * The most memory that is allocated for a frame based only on its length field. It is not charged to the memory budget,
 * because the connection limit bounds the total.
 */
const UNTRUSTED_BYTES = 64 * 1024
const TRUSTED_BYTES_MAX = 8 * 1024 * 1024

export interface FrameReaderOptions {
  readonly frameBytesMax: () => number
  /** The read buffer that all connections share. Its content is consumed before the read callback returns. */
  readonly scratch: Buffer
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  /** Gets a frame without its length field, valid only during the call. Returning false pauses until `resume`. */
  readonly onFrame: (frame: Buffer) => boolean
}

/**
 * Splits a byte stream into frames, with at most one partial copy per frame. Reads go into the shared scratch buffer,
 * and complete frames are passed on in place. An incomplete frame is copied to its own buffer (`#partialFrame`), into
 * which the socket then reads up to the frame's end. That buffer doubles as data arrives, or starts at the size of the
 * connection's largest frame so far. So a forged length field cannot allocate more than 64 KiB.
 */
export class FrameReader {
  readonly #options: FrameReaderOptions
  #partialFrame: Buffer | null = null
  #partialBytes = 0
  #chargedBytes = 0
  #largestFrameBytes = 0
  /** The bytes that were read but not processed, because the reader is paused. */
  #backlog: Buffer | null = null
  /** Chunks that arrived after `#backlog`. They are concatenated once, to avoid quadratic copying. */
  #backlogTail: Buffer[] = []
  #backlogTailBytes = 0
  /** The bytes of the backlog that are charged to the memory budget. */
  #backlogBytes = 0
  #isTargetPartial = false
  #isStarved = false
  #isReleased = false

  constructor(options: FrameReaderOptions) {
    this.#options = options
  }

  /** Where the next socket read must go. */
  target(): Buffer {
    const frameBuffer = this.#backlog === null ? this.#partialFrame : null
    this.#isTargetPartial =
      frameBuffer !== null && this.#partialBytes < frameBuffer.length && this.#partialBytes >= LENGTH_BYTES
    if (frameBuffer === null || !this.#isTargetPartial) return this.#options.scratch
    return frameBuffer.subarray(this.#partialBytes, Math.min(frameBuffer.length, frameTotalBytes(frameBuffer)))
  }

  /** True while a frame has begun and not ended. */
  get isMidFrame(): boolean {
    return this.#partialFrame !== null
  }

  /** Whether the memory budget denied a larger buffer. Stop reading, and call `resume` when memory is released. */
  get isStarved(): boolean {
    return this.#isStarved
  }

  /** Whether buffered frames wait for `resume`. The socket must not be read until then. */
  get hasBacklog(): boolean {
    return this.#backlog !== null
  }

  /** Processes `count` bytes that were read into `target()`. Throws FrameError, which is fatal, for a bad length. */
  advance(count: number): void {
    if (this.#isTargetPartial) {
      this.#partialBytes += count
      this.#completePartial()
    } else this.#splitFrames(this.#options.scratch, count, false)
    if (this.#backlog !== null) this.#chargeBacklog()
  }

  /** Buffers `count` bytes that were read into `target()` while the reader is paused. */
  addToBacklog(count: number): void {
    const frameBuffer = this.#partialFrame
    const source =
      this.#isTargetPartial && frameBuffer !== null ? frameBuffer.subarray(this.#partialBytes) : this.#options.scratch
    const chunk = Buffer.from(source.subarray(0, count))
    if (this.#backlog === null) this.#backlog = chunk
    else {
      this.#backlogTail.push(chunk)
      this.#backlogTailBytes += count
    }
    this.#chargeBacklog()
  }

  /** Continues after a pause or an exhausted budget. Read the socket again only if `isStarved` is then false. */
  resume(): void {
    this.#isStarved = false
    const backlog =
      this.#backlog === null || this.#backlogTailBytes === 0
        ? this.#backlog
        : Buffer.concat([this.#backlog, ...this.#backlogTail])
    this.#clearBacklog()
    if (backlog !== null) this.#splitFrames(backlog, backlog.length, true)
    else if (this.#partialFrame !== null && this.#partialBytes === this.#partialFrame.length) this.#growBuffer()
    this.#chargeBacklog()
  }

  release(): void {
    if (this.#partialFrame !== null) this.#options.pool.give(this.#partialFrame)
    this.#partialFrame = null
    this.#partialBytes = 0
    this.#isReleased = true
    this.#clearBacklog()
    this.#chargeBacklog()
    this.#releaseBudget()
  }

  #clearBacklog(): void {
    this.#backlog = null
    if (this.#backlogTailBytes === 0) return
    this.#backlogTail = []
    this.#backlogTailBytes = 0
  }

  /**
   * Charges the backlog's whole buffer to the memory budget, even if it is partly consumed. Only the difference from
   * the previous charge is applied: every release wakes all waiting readers, so releasing and charging again would make
   * them wake each other forever.
   */
  #chargeBacklog(): void {
    const backlogBytes =
      this.#backlog === null ? 0 : Math.max(this.#backlogBytes, this.#backlog.length + this.#backlogTailBytes)
    const change = backlogBytes - this.#backlogBytes
    this.#backlogBytes = backlogBytes
    if (change > 0) this.#options.budget.take(change)
    else if (change < 0) this.#options.budget.release(-change)
  }

  /** `isBacklog` means that `buffer` is this reader's backlog, not the shared scratch buffer. */
  #splitFrames(buffer: Buffer, end: number, isBacklog: boolean): void {
    let position = 0
    while (position < end && !this.#isReleased) {
      if (this.#partialFrame !== null) {
        const frameBuffer: Buffer = this.#partialFrame
        if (this.#partialBytes === frameBuffer.length && !this.#growBuffer()) break
        position += this.#fillPartial(buffer, position, end)
        if (!this.#completePartial()) break
        continue
      }
      const frameEnd = end - position < LENGTH_BYTES ? end + 1 : position + this.#checkedTotalBytes(buffer, position)
      if (frameEnd > end) {
        this.#beginPartial(buffer, position, end)
        return
      }
      const start = position + LENGTH_BYTES
      position = frameEnd
      if (!this.#options.onFrame(buffer.subarray(start, frameEnd))) break
    }
    if (position === end || this.#isReleased) return
    const remainder = buffer.subarray(position, end)
    // The next read of any connection overwrites the scratch buffer, so unconsumed bytes are copied.
    this.#backlog = isBacklog ? remainder : Buffer.from(remainder)
  }

  #fillPartial(buffer: Buffer, start: number, end: number): number {
    const frameBuffer = this.#partialFrame as Buffer
    const targetBytes =
      this.#partialBytes < LENGTH_BYTES ? LENGTH_BYTES : Math.min(frameBuffer.length, frameTotalBytes(frameBuffer))
    const count = Math.min(end - start, targetBytes - this.#partialBytes)
    buffer.copy(frameBuffer, this.#partialBytes, start, start + count)
    this.#partialBytes += count
    return count
  }

  #beginPartial(buffer: Buffer, start: number, end: number): void {
    const receivedBytes = end - start
    const totalBytes = receivedBytes < LENGTH_BYTES ? LENGTH_BYTES : frameTotalBytes(buffer, start)
    const trustedBytes = Math.max(UNTRUSTED_BYTES, receivedBytes, this.#largestFrameBytes)
    let bufferBytes = Math.min(totalBytes, trustedBytes)
    // If the budget is exhausted, start with UNTRUSTED_BYTES or the bytes received, and grow when more data arrives.
    if (!this.#chargeBudget(bufferBytes)) bufferBytes = Math.min(bufferBytes, Math.max(UNTRUSTED_BYTES, receivedBytes))
    this.#partialFrame = this.#options.pool.take(bufferBytes)
    buffer.copy(this.#partialFrame, 0, start, end)
    this.#partialBytes = receivedBytes
  }

  /** Emits the partial frame if it is now complete. Returns whether the reader may continue. */
  #completePartial(): boolean {
    const frameBuffer = this.#partialFrame as Buffer
    if (this.#partialBytes < LENGTH_BYTES) return true
    const totalBytes = this.#checkedTotalBytes(frameBuffer, 0)
    if (this.#partialBytes < totalBytes) return this.#partialBytes < frameBuffer.length || this.#growBuffer()
    // Clear the field before `onFrame`, which may close the connection and thereby release this reader's buffers.
    this.#partialFrame = null
    this.#partialBytes = 0
    this.#largestFrameBytes = Math.min(Math.max(this.#largestFrameBytes, totalBytes), TRUSTED_BYTES_MAX)
    try {
      return this.#options.onFrame(frameBuffer.subarray(LENGTH_BYTES, totalBytes))
    } finally {
      this.#options.pool.give(frameBuffer)
      this.#releaseBudget()
    }
  }

  #checkedTotalBytes(buffer: Buffer, position: number): number {
    const totalBytes = frameTotalBytes(buffer, position)
    checkFrameLength(totalBytes - LENGTH_BYTES, this.#options.frameBytesMax())
    return totalBytes
  }

  #growBuffer(): boolean {
    const frameBuffer = this.#partialFrame as Buffer
    const targetBytes = Math.min(frameTotalBytes(frameBuffer), frameBuffer.length * 2)
    this.#isStarved = !this.#chargeBudget(targetBytes)
    if (this.#isStarved) return false
    const largerBuffer = this.#options.pool.take(targetBytes)
    frameBuffer.copy(largerBuffer, 0, 0, this.#partialBytes)
    this.#options.pool.give(frameBuffer)
    this.#partialFrame = largerBuffer
    return true
  }

  #chargeBudget(bufferBytes: number): boolean {
    const targetBytes = Math.max(0, bufferBytes - UNTRUSTED_BYTES)
    if (targetBytes <= this.#chargedBytes) return true
    if (!this.#options.budget.tryTake(targetBytes - this.#chargedBytes, this.#chargedBytes)) return false
    this.#chargedBytes = targetBytes
    return true
  }

  #releaseBudget(): void {
    const bytes = this.#chargedBytes
    this.#chargedBytes = 0
    this.#isStarved = false
    if (bytes > 0) this.#options.budget.release(bytes)
  }
}

/** The size of the frame that begins at `position`, including its length field. */
function frameTotalBytes(buffer: Buffer, position = 0): number {
  return LENGTH_BYTES + buffer.readInt32BE(position)
}
