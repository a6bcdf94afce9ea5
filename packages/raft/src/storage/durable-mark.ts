// Records the durable end of the log, so that corruption is not mistaken for a torn write after a power loss.
import { type Clock, crc32c, type Disk, type DiskError, type DiskFile, type Timer } from '@streambus/base'

const SLOT_COUNT = 2
/** The file has two copies (slots) of the offset. Each fills a disk sector, so a torn write corrupts only one. */
const SLOT_BYTES = 512
const VALUE_BYTES = 8
/** The delay before the background fsync, which covers all writes since the last fsync. Commits do not wait for it. */
const SYNC_DELAY_MS = 1_000

/**
 * The durable mark is a file with the log's durable end offset, written alternately to two slots. It is exact after a
 * process crash. After a power loss it may be too low, because recent writes are missing, but it is never too high.
 */
export class DurableMark {
  readonly #file: DiskFile
  readonly #bytes = Buffer.alloc(VALUE_BYTES + 4)
  #slot = 0
  #syncTimer: Timer | null = null
  #isClosed = false
  readonly offset: number
  /** Whether the file had no valid offset when it was opened, because it is new or corrupt. */
  readonly isBlank: boolean

  constructor(disk: Disk, path: string) {
    this.#file = disk.open(path, { create: true })
    const offset = Math.max(...Array.from({ length: SLOT_COUNT }, (_, slot) => this.#read(slot)))
    this.offset = Math.max(0, offset)
    this.isBlank = offset < 0
  }

  /** Records that all entries below `offset` are durable. */
  write(offset: number): void {
    this.#slot = (this.#slot + 1) % SLOT_COUNT
    this.#writeSlot(this.#slot, offset)
  }

  /** Schedules a background fsync, unless one is scheduled already. */
  syncSoon(clock: Clock, onFatal: (error: DiskError) => void): void {
    this.#syncTimer ??= clock.after(SYNC_DELAY_MS, () => {
      this.#syncTimer = null
      this.#file.sync(error => {
        if (error !== null && !this.#isClosed) onFatal(error)
      })
    })
  }

  /**
   * Writes `offset` to both slots and fsyncs. Unlike `write`, this can lower the stored offset, as a log truncation
   * requires.
   */
  reset(offset: number): void {
    for (let slot = 0; slot < SLOT_COUNT; slot++) this.#writeSlot(slot, offset)
    this.#file.syncNow()
  }

  close(): void {
    this.#isClosed = true
    this.#syncTimer?.cancel()
    this.#file.close()
  }

  #writeSlot(slot: number, offset: number): void {
    this.#bytes.writeBigUInt64BE(BigInt(offset))
    this.#bytes.writeUInt32BE(crc32c(this.#bytes.subarray(0, VALUE_BYTES)), VALUE_BYTES)
    this.#file.write([this.#bytes], slot * SLOT_BYTES)
  }

  #read(slot: number): number {
    const bytes = Buffer.alloc(VALUE_BYTES + 4)
    const count = this.#file.read(bytes, slot * SLOT_BYTES)
    const isValid = count === bytes.length && bytes.readUInt32BE(VALUE_BYTES) === crc32c(bytes.subarray(0, VALUE_BYTES))
    return isValid ? Number(bytes.readBigUInt64BE()) : -1
  }
}
