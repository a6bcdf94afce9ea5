// Verifies the CRCs of batches that were not written recently, both on reads and in the background.
import { type Clock, crc32c, type DiskFile } from '@streambus/base'
import { CRC_START, HEADER_BYTES } from '@streambus/protocol/records'
import type { EpochCache } from './epoch-cache.ts'
import { LogCorrupt } from './errors.ts'
import type { ReadBufferPool } from './log-options.ts'
import type { Segment } from './segment/segment.ts'
import type { SegmentList } from './segment/segment-list.ts'
import { StoredBatch } from './segment/stored-batch.ts'

/** The size of one read. */
const CHUNK_BYTES = 256 * 1024
/** How long a verification stays valid. Bit rot can corrupt a batch later. */
const VERIFICATION_TTL_MS = 3_600_000

/** Called for corrupt records, and if their segment cannot be opened or read. Returns true to withhold corrupt ones. */
export type CorruptionListener = (error: Error, endOffset: number) => boolean

export interface LogParts {
  readonly segments: SegmentList
  readonly epochs: Pick<EpochCache, 'epochOf'>
}

interface VerifiedRange {
  /** The segment's size when the verified ranges were last reset. Bytes appended since then are trusted unverified. */
  readonly initialBytes: number
  from: number
  until: number
}

/** Where a scan stopped. `reason` describes the invalid batch at that position, or is null if all were valid. */
interface ScanResult {
  readonly position: number
  readonly reason: string | null
}

/**
 * Verifies batches and remembers the verified range, so that further readers do not repeat the work. The CRC does not
 * cover base offset, length and leader epoch, so these are checked against the previous batch.
 */
export class ReadVerifier {
  readonly #segments: SegmentList
  readonly #epochs: LogParts['epochs']
  readonly #pool: ReadBufferPool
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** The verified range of each segment. A segment without an entry was written recently, and is trusted. */
  #verifiedRanges = new WeakMap<Segment, VerifiedRange>()
  #periodStartMs = Number.NEGATIVE_INFINITY

  constructor({ segments, epochs }: LogParts, pool: ReadBufferPool, clock: Pick<Clock, 'monotonicMs'>) {
    this.#segments = segments
    this.#epochs = epochs
    this.#pool = pool
    this.#clock = clock
    this.#expireIfDue()
  }

  /** Marks all batches as unverified. */
  distrust(): void {
    this.#periodStartMs = Number.NEGATIVE_INFINITY
  }

  #expireIfDue(): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#periodStartMs <= VERIFICATION_TTL_MS) return
    this.#periodStartMs = nowMs
    const initialRanges = this.#segments.all.map(segment => [
      segment,
      { initialBytes: segment.sizeBytes, from: 0, until: 0 }
    ])
    this.#verifiedRanges = new WeakMap(initialRanges as [Segment, VerifiedRange][])
  }

  /** Verifies whole batches in `segment`. Returns null if they are intact. Throws DiskError. */
  findCorruption(segment: Segment, position: number, end: number): LogCorrupt | null {
    this.#expireIfDue()
    const verifiedRange = this.#verifiedRanges.get(segment)
    if (verifiedRange === undefined || position >= verifiedRange.initialBytes) return null
    const isContiguous = position >= verifiedRange.from && position <= verifiedRange.until
    if (isContiguous && Math.min(end, verifiedRange.initialBytes) <= verifiedRange.until) return null
    const before = { endOffset: -1, leaderEpoch: -1 }
    const { position: corruptPosition, reason } = this.#scan(segment, {
      from: position,
      until: end,
      bytesMax: end,
      before
    })
    if (reason !== null) return corruptionError(segment, corruptPosition, reason)
    // If the last batch's base offset is too high, only an overlap with the following batch reveals it.
    const scanner = segment.scanNear(end)
    if (scanner.next() === 'batch' && scanner.batch.baseOffset < before.endOffset)
      return corruptionError(segment, end, 'the offsets of two batches overlap')
    if (!isContiguous) verifiedRange.from = position
    verifiedRange.until = isContiguous ? Math.max(verifiedRange.until, end) : end
    return null
  }

  /**
   * Verifies the whole log in steps of about `stepBytes`, and yields each step's size. Throws LogCorrupt at the first
   * corrupt batch, or DiskError.
   */
  *all(stepBytes: number): Generator<number, void> {
    for (const segment of this.#segments.all.slice()) {
      let position = 0
      let before = { endOffset: segment.baseOffset, leaderEpoch: -1 }
      let { truncationCount } = segment
      // Retention, compaction and truncation may change the segments between steps.
      while (position < segment.sizeBytes && this.#segments.all.includes(segment)) {
        const scanResult = this.#scan(segment, {
          from: position,
          until: segment.sizeBytes,
          bytesMax: stepBytes,
          before
        })
        if (scanResult.reason !== null) throw corruptionError(segment, scanResult.position, scanResult.reason)
        yield scanResult.position - position
        position = scanResult.position
        if (segment.truncationCount === truncationCount) continue
        // The truncation may have moved the batch boundaries, so the scan starts over.
        truncationCount = segment.truncationCount
        position = 0
        before = { endOffset: segment.baseOffset, leaderEpoch: -1 }
      }
    }
  }

  #scan(segment: Segment, range: ScanRange): ScanResult {
    const bytes = this.#pool.take(
      Math.min(CHUNK_BYTES, range.until - range.from, Math.max(range.bytesMax, HEADER_BYTES))
    )
    try {
      const { endOffset } = segment
      const offsetMax = endOffset < 0 ? Number.POSITIVE_INFINITY : endOffset - 1
      return scanBatches(new ChunkReader(segment.handle, bytes, range.until), range, offsetMax, this.#epochs)
    } finally {
      this.#pool.give(bytes)
    }
  }
}

function corruptionError({ path }: Segment, position: number, reason: string): LogCorrupt {
  return new LogCorrupt({ path, position, reason, quarantined: null })
}

interface ScanRange {
  readonly from: number
  /** The end position, which must be a batch boundary. */
  readonly until: number
  /** The scan stops after the batch that reaches this size. */
  readonly bytesMax: number
  /** The previous batch's end offset and leader epoch; −1 if unknown. */
  readonly before: { endOffset: number; leaderEpoch: number }
}

function scanBatches(
  chunk: ChunkReader,
  { from, until, bytesMax, before }: ScanRange,
  offsetMax: number,
  epochs: LogParts['epochs']
): ScanResult {
  const batch = new StoredBatch()
  let position = from
  while (position < until && position - from < bytesMax) {
    if (!chunk.tryLoad(position, HEADER_BYTES)) return { position, reason: 'the file ends too early' }
    batch.read(chunk.bytes, position - chunk.start)
    const end = position + batch.sizeBytes
    // The previous batch is outside this scan. A filler is exempt, because an epoch may start in its gap.
    if (before.leaderEpoch < 0 && batch.recordCount > 0) before.leaderEpoch = epochs.epochOf(batch.baseOffset - 1)
    const isInOrder = batch.baseOffset >= before.endOffset && batch.lastOffset <= offsetMax
    const isValidSuccessor = isInOrder && batch.leaderEpoch >= before.leaderEpoch
    if (!batch.isPlausible || end > until || !isValidSuccessor)
      return { position, reason: 'the bytes are not a record batch' }
    if (chunk.crcOf(position + CRC_START, end) !== batch.crc) return { position, reason: 'the checksum is wrong' }
    before.endOffset = batch.lastOffset + 1
    before.leaderEpoch = batch.leaderEpoch
    position = end
  }
  return { position, reason: null }
}

/** Reads a file in chunks through one buffer. */
class ChunkReader {
  readonly bytes: Buffer
  start = 0
  readonly #file: DiskFile
  readonly #endPosition: number
  #end = 0

  constructor(file: DiskFile, bytes: Buffer, until: number) {
    this.#file = file
    this.bytes = bytes
    this.#endPosition = until
  }

  /** Loads `count` bytes at `position` unless they are buffered. Returns false if the file is too short. */
  tryLoad(position: number, count: number): boolean {
    if (position >= this.start && position + count <= this.#end) return true
    const target = this.bytes.subarray(0, Math.min(this.bytes.length, this.#endPosition - position))
    this.start = position
    this.#end = position + this.#file.read(target, position)
    return position + count <= this.#end
  }

  /** The CRC-32C of the bytes [from, end), or −1 if the file is too short. */
  crcOf(from: number, end: number): number {
    let crc = 0
    for (let position = from; position < end;) {
      if (!this.tryLoad(position, 1)) return -1
      const partEnd = Math.min(end, this.#end)
      crc = crc32c(this.bytes.subarray(position - this.start, partEnd - this.start), crc)
      position = partEnd
    }
    return crc
  }
}
