// Keeps large buffers for reuse, because allocating new ones is slow.
import { assert } from './assert.ts'

const CLASS_BITS_MAX = 26

/**
 * Reuses buffers in power-of-two size classes up to 64 MiB. Page faults make a read into a new 1 MB buffer 1.6 times as
 * slow (measured). Buffers are not cleared, and may be returned only after all I/O on them has completed.
 */
export class BufferPool {
  readonly #freeLists: Buffer[][] = []
  /** The lowest length of each free list since the last `trim`. */
  readonly #unusedCounts: number[]
  readonly #idleBytesMax: number
  readonly #bitsMin: number
  #idleBytes = 0
  #takenBytes = 0

  /** `bytesMin` is the smallest size class, and must be a power of two. */
  constructor(idleBytesMax: number, bytesMin = 64 * 1024) {
    this.#bitsMin = Math.log2(bytesMin)
    this.#idleBytesMax = idleBytesMax
    for (let bits = this.#bitsMin; bits <= CLASS_BITS_MAX; bits++) this.#freeLists.push([])
    this.#unusedCounts = this.#freeLists.map(() => 0)
  }

  /** The total size of the buffers that are in use. */
  get takenBytes(): number {
    return this.#takenBytes
  }

  get idleBytes(): number {
    return this.#idleBytes
  }

  /** Returns a buffer of at least `bytes`, rounded up to its size class. Buffers above 64 MiB are not pooled. */
  take(bytes: number): Buffer {
    const index = this.#sizeClassOf(bytes)
    const freeList = this.#freeLists[index]
    const pooledBuffer = freeList?.pop()
    const buffer = pooledBuffer ?? Buffer.allocUnsafeSlow(freeList === undefined ? bytes : 2 ** (index + this.#bitsMin))
    if (pooledBuffer !== undefined) {
      this.#idleBytes -= pooledBuffer.length
      this.#unusedCounts[index] = Math.min(this.#unusedCounts[index] as number, (freeList as Buffer[]).length)
    }
    this.#takenBytes += buffer.length
    return buffer
  }

  give(buffer: Buffer): void {
    this.#takenBytes -= buffer.length
    assert(this.#takenBytes >= 0, 'a buffer is given back once')
    const freeList = this.#freeLists[this.#sizeClassOf(buffer.length)]
    if (freeList === undefined || this.#idleBytes + buffer.length > this.#idleBytesMax) return
    this.#idleBytes += buffer.length
    freeList.push(buffer)
  }

  /** Drops the buffers that have been idle since the previous call, so that the pool shrinks after a peak. */
  trim(): void {
    for (const [index, freeList] of this.#freeLists.entries()) {
      for (const { length } of freeList.splice(0, this.#unusedCounts[index])) this.#idleBytes -= length
      this.#unusedCounts[index] = freeList.length
    }
  }

  #sizeClassOf(bytes: number): number {
    return bytes <= 1 << this.#bitsMin ? 0 : 32 - Math.clz32(bytes - 1) - this.#bitsMin
  }
}
