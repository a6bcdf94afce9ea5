// Records the durable end of the log, so that corruption is not mistaken for a torn write after a power loss.
import { crc32c, type Disk, type DiskFile } from '@streambus/base'

const SLOTS = 2
/** Slots share no sector: a torn write spoils one. */
const SLOT_BYTES = 512
const VALUE_BYTES = 8

/**
 * Two slots, written in turn and without a sync: after a kill the mark is exact, after a power cut it may be some
 * seconds old, which only makes it say less. It never says more than was durable.
 */
export class DurableMark {
  readonly #file: DiskFile
  readonly #bytes = Buffer.alloc(VALUE_BYTES + 4)
  #slot = 0
  readonly offset: number

  constructor(disk: Disk, path: string) {
    this.#file = disk.open(path, { create: true })
    this.offset = Math.max(0, ...Array.from({ length: SLOTS }, (_, slot) => this.#read(slot)))
  }

  /** Everything below `offset` is durable. */
  write(offset: number): void {
    this.#slot = (this.#slot + 1) % SLOTS
    this.#writeSlot(this.#slot, offset)
  }

  /** What was durable is about to be cut: no slot may promise more than `offset` when this returns. */
  lowerTo(offset: number): void {
    for (let slot = 0; slot < SLOTS; slot++) this.#writeSlot(slot, offset)
    this.#file.syncNow()
  }

  close(): void {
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
    return isValid ? Number(bytes.readBigUInt64BE()) : 0
  }
}
