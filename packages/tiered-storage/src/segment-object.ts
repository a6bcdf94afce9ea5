// Builds and verifies a segment object: a partition's batches, unchanged, followed by their index.
import { assert, crc32c } from '@streambus/base'
import {
  computeCrc,
  isControl,
  isTransactional,
  readBaseOffset,
  readBaseTimestamp,
  readCrc,
  readLastOffset,
  readLeaderEpoch,
  readMaxTimestamp,
  readProducerId,
  readRecordCount,
  walkBatches
} from '@streambus/protocol/records'
import type { PartitionId } from './keys.ts'
import { StoreError } from './object-store.ts'
import {
  type AbortedRange,
  checkChunk,
  corruptSegment,
  type EpochStart,
  encodeSegmentIndex,
  parseSegmentIndex,
  type SegmentChunk,
  type SegmentExtent
} from './segment-index.ts'

/** The chunk size limit, which only a single batch may exceed. It equals the default `max.partition.fetch.bytes`. */
const CHUNK_BYTES = 1024 * 1024

export interface SegmentSummary extends SegmentExtent {
  /** The largest record timestamp, or −1 if no record has one. */
  readonly maxTimestampMs: number
  readonly lastEpoch: number
}

type OpenChunk = { -readonly [Field in keyof SegmentChunk]: SegmentChunk[Field] }

export class SegmentObjectBuilder {
  sizeBytes = 0
  endOffset: number
  /** The offsets of the batches that were added despite a CRC mismatch. */
  readonly corruptOffsets: number[] = []
  readonly #partition: PartitionId
  readonly #baseOffset: number
  readonly #parts: Buffer[] = []
  readonly #chunks: OpenChunk[] = []
  readonly #epochs: EpochStart[] = []

  /** `baseOffset` may be inside the first batch, or in a gap before it. */
  constructor(partition: PartitionId, baseOffset: number) {
    this.#partition = partition
    this.#baseOffset = baseOffset
    this.endOffset = baseOffset
  }

  /**
   * Adds batches without copying them. Throws a `corrupt` StoreError for an invalid batch, which leaves the builder
   * unusable. If `keepsCorrupt` is true, a batch with a CRC mismatch is accepted.
   */
  add(batches: Buffer, keepsCorrupt = false): void {
    let chunk = this.#chunks.at(-1)
    let crcPosition = 0
    const updateCrc = (until: number): void => {
      if (chunk !== undefined && until > crcPosition)
        chunk.crc = crc32c(batches.subarray(crcPosition, until), chunk.crc)
      crcPosition = until
    }
    const end = walkBatches(batches, (position, sizeBytes) => {
      const isIntact = readCrc(batches, position) === computeCrc(batches, position, position + sizeBytes)
      if (!isIntact && !keepsCorrupt) throw this.#invalidBatchError('has a CRC mismatch')
      this.#checkOrder(batches, position)
      if (!isIntact) this.corruptOffsets.push(this.endOffset)
      if (chunk === undefined || chunk.sizeBytes + sizeBytes > CHUNK_BYTES) {
        updateCrc(position)
        chunk = this.#openChunk(isIntact ? readBaseTimestamp(batches, position) : -1)
      }
      const epoch = readLeaderEpoch(batches, position)
      if (epoch !== this.#epochs.at(-1)?.epoch) this.#epochs.push({ epoch, startOffset: this.endOffset })
      this.endOffset = readLastOffset(batches, position) + 1
      this.sizeBytes += sizeBytes
      chunk.endOffset = this.endOffset
      chunk.sizeBytes += sizeBytes
      // Ignore the timestamp of a corrupt batch, which could block retention forever.
      if (isIntact) chunk.maxTimestampMs = Math.max(chunk.maxTimestampMs, readMaxTimestamp(batches, position))
      if (!isControl(batches, position)) chunk.records += readRecordCount(batches, position)
    })
    if (end !== batches.length) throw this.#invalidBatchError('is incomplete')
    updateCrc(end)
    this.#parts.push(batches)
  }

  /** Completes the object, which needs at least one batch. `aborted` lists the aborted transactions that overlap it. */
  finish(aborted: readonly AbortedRange[]): { readonly parts: Uint8Array[]; readonly summary: SegmentSummary } {
    const baseOffset = this.#baseOffset
    const chunks = this.#chunks
    const epochs = this.#epochs
    const lastEpoch = epochs.at(-1)?.epoch
    assert(lastEpoch !== undefined, 'a segment object has a batch')
    if (aborted.length > 0) this.#countAborted(aborted)
    const index = encodeSegmentIndex(this.#partition, baseOffset, { chunks, epochs, aborted })
    const maxTimestampMs = Math.max(...chunks.map(chunk => chunk.maxTimestampMs))
    const { endOffset, sizeBytes } = this
    return {
      parts: [...this.#parts, index],
      summary: { baseOffset, endOffset, sizeBytes, indexBytes: index.length, maxTimestampMs, lastEpoch }
    }
  }

  #checkOrder(batches: Buffer, position: number): void {
    const overlaps = this.sizeBytes > 0 && readBaseOffset(batches, position) < this.endOffset
    if (overlaps || readLastOffset(batches, position) < this.endOffset) throw this.#invalidBatchError('is out of order')
  }

  #invalidBatchError(problem: string): StoreError {
    return new StoreError('corrupt', `the local batch at offset ${this.endOffset} ${problem}`)
  }

  #openChunk(firstTimestampMs: number): OpenChunk {
    const { endOffset, sizeBytes: position } = this
    const initialStats = { sizeBytes: 0, crc: 0, maxTimestampMs: -1, records: 0, abortedRecords: 0 }
    const chunk = { baseOffset: endOffset, endOffset, position, firstTimestampMs, ...initialStats }
    this.#chunks.push(chunk)
    return chunk
  }

  #countAborted(aborted: readonly AbortedRange[]): void {
    const isAborted = abortedBatches(aborted)
    let chunkIndex = 0
    for (const part of this.#parts) {
      walkBatches(part, position => {
        if (!isAborted(part, position)) return
        while ((this.#chunks[chunkIndex] as OpenChunk).endOffset <= readLastOffset(part, position)) chunkIndex++
        const chunk = this.#chunks[chunkIndex] as OpenChunk
        chunk.abortedRecords += readRecordCount(part, position)
      })
    }
  }
}

/** Returns a predicate that matches the data batches of aborted transactions. Pass it batches in offset order. */
export function abortedBatches(aborted: readonly AbortedRange[]): (batches: Buffer, position: number) => boolean {
  const latestFirst = aborted.toSorted((a, b) => b.lastOffset - a.lastOffset)
  const byProducer = Map.groupBy(latestFirst, range => range.producerId)
  return (batches, position) => {
    if (!isTransactional(batches, position) || isControl(batches, position)) return false
    const ranges = byProducer.get(readProducerId(batches, position)) ?? []
    const offset = readLastOffset(batches, position)
    while ((ranges.at(-1)?.lastOffset ?? offset) < offset) ranges.pop()
    return (ranges.at(-1)?.firstOffset ?? Number.POSITIVE_INFINITY) <= offset
  }
}

/** Checks every byte of a whole object. Throws a `corrupt` StoreError. */
export function verifySegmentObject(bytes: Buffer, partition: PartitionId, segment: SegmentExtent): void {
  const sizeBytes = segment.sizeBytes + segment.indexBytes
  if (bytes.length !== sizeBytes) throw corruptSegment(segment, `it has ${bytes.length} bytes instead of ${sizeBytes}`)
  for (const chunk of parseSegmentIndex(bytes.subarray(segment.sizeBytes), partition, segment).chunks)
    checkChunk(bytes.subarray(chunk.position, chunk.position + chunk.sizeBytes), chunk, segment)
}
