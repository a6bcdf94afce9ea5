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

/** A chunk is larger only if it is a single batch. Equals the default `max.partition.fetch.bytes` of consumers. */
const CHUNK_BYTES = 1024 * 1024

export interface SegmentSummary extends SegmentExtent {
  /** −1 if no record has a timestamp. */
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
   * Keeps the buffer. Throws a `corrupt` StoreError for an invalid batch; the builder is unusable afterwards.
   * `keepsCorrupt`: a CRC mismatch alone does not make a batch invalid.
   */
  add(batches: Buffer, keepsCorrupt = false): void {
    let chunk = this.#chunks.at(-1)
    let summedTo = 0
    const sum = (until: number): void => {
      if (chunk !== undefined && until > summedTo) chunk.crc = crc32c(batches.subarray(summedTo, until), chunk.crc)
      summedTo = until
    }
    const end = walkBatches(batches, (at, sizeBytes) => {
      const isIntact = readCrc(batches, at) === computeCrc(batches, at, at + sizeBytes)
      if (!isIntact && !keepsCorrupt) throw this.#invalid('has a CRC mismatch')
      this.#checkOrder(batches, at)
      if (!isIntact) this.corruptOffsets.push(this.endOffset)
      if (chunk === undefined || chunk.sizeBytes + sizeBytes > CHUNK_BYTES) {
        sum(at)
        chunk = this.#openChunk(isIntact ? readBaseTimestamp(batches, at) : -1)
      }
      const epoch = readLeaderEpoch(batches, at)
      if (epoch !== this.#epochs.at(-1)?.epoch) this.#epochs.push({ epoch, startOffset: this.endOffset })
      this.endOffset = readLastOffset(batches, at) + 1
      this.sizeBytes += sizeBytes
      chunk.endOffset = this.endOffset
      chunk.sizeBytes += sizeBytes
      // A corrupt timestamp could block retention for ever.
      if (isIntact) chunk.maxTimestampMs = Math.max(chunk.maxTimestampMs, readMaxTimestamp(batches, at))
      if (!isControl(batches, at)) chunk.records += readRecordCount(batches, at)
    })
    if (end !== batches.length) throw this.#invalid('is incomplete')
    sum(end)
    this.#parts.push(batches)
  }

  /** `aborted`: all aborted transactions that overlap the segment. Needs at least one batch. */
  finish(aborted: readonly AbortedRange[]): { readonly parts: Uint8Array[]; readonly summary: SegmentSummary } {
    const [baseOffset, chunks, epochs] = [this.#baseOffset, this.#chunks, this.#epochs]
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

  #checkOrder(batches: Buffer, at: number): void {
    const overlaps = this.sizeBytes > 0 && readBaseOffset(batches, at) < this.endOffset
    if (overlaps || readLastOffset(batches, at) < this.endOffset) throw this.#invalid('is out of order')
  }

  #invalid(problem: string): StoreError {
    return new StoreError('corrupt', `the local batch at offset ${this.endOffset} ${problem}`)
  }

  #openChunk(firstTimestampMs: number): OpenChunk {
    const { endOffset, sizeBytes: position } = this
    const empty = { sizeBytes: 0, crc: 0, maxTimestampMs: -1, records: 0, abortedRecords: 0 }
    const chunk = { baseOffset: endOffset, endOffset, position, firstTimestampMs, ...empty }
    this.#chunks.push(chunk)
    return chunk
  }

  #countAborted(aborted: readonly AbortedRange[]): void {
    const isAborted = abortedBatches(aborted)
    let next = 0
    for (const part of this.#parts) {
      walkBatches(part, at => {
        if (!isAborted(part, at)) return
        while ((this.#chunks[next] as OpenChunk).endOffset <= readLastOffset(part, at)) next++
        const chunk = this.#chunks[next] as OpenChunk
        chunk.abortedRecords += readRecordCount(part, at)
      })
    }
  }
}

/** A test for the data batches of aborted transactions. Call it with batches in ascending order. */
export function abortedBatches(aborted: readonly AbortedRange[]): (batches: Buffer, at: number) => boolean {
  const latestFirst = aborted.toSorted((a, b) => b.lastOffset - a.lastOffset)
  const byProducer = Map.groupBy(latestFirst, range => range.producerId)
  return (batches, at) => {
    if (!isTransactional(batches, at) || isControl(batches, at)) return false
    const ranges = byProducer.get(readProducerId(batches, at)) ?? []
    const offset = readLastOffset(batches, at)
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
