// The record batches of one partition in a cluster backup: a file that grows as the backup fetches.
import { crc32 } from 'node:zlib'
import type { Disk } from '@streambus/base'
import {
  computeCrc,
  LAST_OFFSET_DELTA_AT,
  readBaseOffset,
  readCrc,
  readLastOffset,
  readLeaderEpoch,
  readRecordCount,
  recomputeCrc,
  stampOffsetAndEpoch,
  walkBatches
} from '@streambus/protocol/records'
import { RetriableCutError } from '../cut/protocol.ts'

/** The cluster has served a batch whose checksum is wrong. */
export class CorruptBatchError extends RetriableCutError {}

export interface AppendResult {
  readonly bytes: number
  /** Whether compaction has removed records. The records that replaced them may not be in the copy yet. */
  readonly hasGap: boolean
}

export interface AppendLimits {
  /** Batches from this offset on are left out. */
  readonly untilOffset: number
  /**
   * Whether the copy is older than `delete.retention.ms`, so that compaction may have removed tombstones or markers.
   */
  readonly exceedsDeleteRetention: boolean
}

export class PartitionCopy {
  readonly #disk: Disk
  readonly #path: string
  readonly #name: string
  /** The log start offset. Earlier records count as deleted, even if the file has them. */
  startOffset = 0
  nextOffset = 0
  /** The leader epoch of the last batch, or −1 if the copy is empty. */
  lastEpoch = -1
  bytes = 0
  /** CRC-32 of the file. */
  checksum = 0
  /** The copy may lack a tombstone or transaction marker that compaction has removed, so it must be fetched again. */
  mayLackTombstones = false
  #recordCount = 0
  /**
   * The copy's end offset and record count before `restartAt` discarded it. If the new copy has the same count at that
   * offset, compaction removed nothing in between.
   */
  #previousPass: { readonly nextOffset: number; readonly recordCount: number } | null = null

  constructor(disk: Disk, path: string, name: string) {
    this.#disk = disk
    this.#path = path
    this.#name = name
  }

  /** Discards everything; the next batch is the one that contains `offset`. */
  restartAt(offset: number): void {
    this.#previousPass = this.mayLackTombstones ? { nextOffset: this.nextOffset, recordCount: this.#recordCount } : null
    if (this.bytes > 0) this.#disk.unlink(this.#path)
    this.startOffset = this.nextOffset = offset
    this.bytes = this.checksum = this.#recordCount = 0
    this.lastEpoch = -1
    this.mayLackTombstones = false
  }

  /** Appends fetched batches. On a CRC mismatch, throws CorruptBatchError and appends nothing. */
  append(batches: Buffer, { untilOffset, exceedsDeleteRetention }: AppendLimits): AppendResult {
    walkBatches(batches, (position, sizeBytes) => {
      if (computeCrc(batches, position, position + sizeBytes) === readCrc(batches, position)) return
      throw new CorruptBatchError(
        `${this.#name}: CRC mismatch in the batch at offset ${readBaseOffset(batches, position)}`
      )
    })
    let hasGap = false
    let end = 0
    walkBatches(batches, (position, sizeBytes) => {
      if (this.nextOffset >= untilOffset) return false
      const batch = batches.subarray(position, position + sizeBytes)
      if (this.bytes + end > 0 && readBaseOffset(batch, 0) < this.nextOffset) this.#trimOverlap(batch)
      const isCompacted = readRecordCount(batch, 0) <= readLastOffset(batch, 0) - readBaseOffset(batch, 0)
      if (isCompacted || readBaseOffset(batch, 0) > this.nextOffset) {
        hasGap = true
        this.mayLackTombstones ||= exceedsDeleteRetention && this.bytes > 0
      }
      this.#advancePast(batch)
      end = position + sizeBytes
      return true
    })
    if (end > 0) this.#write(batches.subarray(0, end))
    return { bytes: end, hasGap }
  }

  /**
   * Trims an empty batch so that it starts where the copy ends. Replicas fill offset gaps with empty batches, so after
   * a failover the new leader may return one that overlaps offsets already copied.
   */
  #trimOverlap(batch: Buffer): void {
    const lastOffset = readLastOffset(batch, 0)
    if (readRecordCount(batch, 0) > 0 || lastOffset < this.nextOffset) {
      // The copy has an empty batch where this leader still has records, so start the copy again. Only the first batch
      // of a response can overlap, so nothing from this response has been appended.
      this.restartAt(this.startOffset)
      throw new RetriableCutError(`${this.#name}: its replicas are compacted differently`)
    }
    stampOffsetAndEpoch(batch, 0, this.nextOffset, readLeaderEpoch(batch, 0))
    batch.writeInt32BE(lastOffset - this.nextOffset, LAST_OFFSET_DELTA_AT)
    recomputeCrc(batch, 0, batch.length)
  }

  #advancePast(batch: Buffer): void {
    this.nextOffset = readLastOffset(batch, 0) + 1
    this.lastEpoch = readLeaderEpoch(batch, 0)
    this.#recordCount += readRecordCount(batch, 0)
    const previousPass = this.#previousPass
    if (previousPass?.nextOffset === this.nextOffset && previousPass.recordCount === this.#recordCount)
      this.mayLackTombstones = false
  }

  /** Opens the file for each write, because there may be more partitions than available file descriptors. */
  #write(bytes: Buffer): void {
    const file = this.#disk.open(this.#path, { create: this.bytes === 0 })
    try {
      file.write([bytes], this.bytes)
    } finally {
      file.close()
    }
    this.bytes += bytes.length
    this.checksum = crc32(bytes, this.checksum)
  }
}
