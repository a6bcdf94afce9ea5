// Reads a file from front to back through a buffer of limited size.
import type { DiskFile } from '@streambus/base'

const WINDOW_BYTES = 1024 * 1024

/**
 * Reads a file sequentially, 1 MiB at a time, and returns views without copying. The buffer grows for a larger view, up
 * to `bytesMax`.
 */
export class FileWindow {
  readonly fileBytes: number
  readonly #file: DiskFile
  readonly #bytesMax: number
  #window: Buffer
  #start = 0
  #bytes = 0

  constructor(file: DiskFile, fileBytes: number, bytesMax = WINDOW_BYTES) {
    this.#file = file
    this.fileBytes = fileBytes
    this.#bytesMax = bytesMax
    this.#window = Buffer.allocUnsafe(Math.min(WINDOW_BYTES, fileBytes))
  }

  /**
   * Returns up to `bytes` bytes from `position`, as a view that is valid until the next call. Returns null if the view
   * would exceed `bytesMax`. Throws DiskError.
   */
  view(position: number, bytes: number): Buffer | null {
    const length = Math.min(bytes, this.fileBytes - position)
    if (length <= 0) return this.#window.subarray(0, 0)
    const positionInWindow = position - this.#start
    if (positionInWindow < 0 || positionInWindow + length > this.#bytes) {
      if (length > Math.max(WINDOW_BYTES, this.#bytesMax)) return null
      if (length > this.#window.length) this.#window = Buffer.allocUnsafe(length)
      this.#start = position
      this.#bytes = this.#file.read(this.#window, position)
    }
    const start = position - this.#start
    return this.#window.subarray(start, Math.min(start + length, this.#bytes))
  }

  /** Whether all bytes from `position` on are zero, as after preallocation or a power loss. Throws DiskError. */
  isZeroFrom(position: number): boolean {
    for (let start = position; start < this.fileBytes; start += WINDOW_BYTES) {
      const bytes = this.view(start, WINDOW_BYTES)
      if (bytes === null) return false
      for (const byte of bytes) if (byte !== 0) return false
    }
    return true
  }
}
