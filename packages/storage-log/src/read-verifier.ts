// Compares the checksums of batches that have been on the disk for a while, when they are read and in the background.
import { type Clock, crc32c, type DiskFile } from '@streambus/base'
import { CRC_START, HEADER_BYTES } from '@streambus/protocol/records'
import { LogCorrupt } from './errors.ts'
import type { ReadBufferPool } from './log-options.ts'
import type { Segment } from './segment/segment.ts'
import type { SegmentList } from './segment/segment-list.ts'
import { StoredBatch } from './segment/stored-batch.ts'

/** The size of one read. */
const PIECE_BYTES = 256 * 1024
/** How long a verification stays valid. Bit rot can corrupt a batch later. */
const TRUSTED_MS = 3_600_000

/** Called for corrupt or unreadable records. Returns true to withhold them from the reader. */
export type DamageListener = (error: Error, endOffset: number) => boolean

interface Checked {
  /** The segment's size when the verification period began. Later bytes are new, and are not verified. */
  readonly foundBytes: number
  from: number
  until: number
}

/**
 * Where a scan stopped. `reason` is null at the end of a valid batch; otherwise it describes the invalid batch there.
 */
interface Walked {
  readonly position: number
  readonly reason: string | null
}

/**
 * Verifies batches and remembers the verified range, so that further readers do not repeat the work. The CRC does not
 * cover base offset, length and leader epoch, so these are checked against the previous batch.
 */
export class ReadCheck {
  readonly #segments: SegmentList
  readonly #pool: ReadBufferPool
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** The verified range of each segment. A segment without an entry was written recently, and is trusted. */
  #checked = new WeakMap<Segment, Checked>()
  #sinceMs = Number.NEGATIVE_INFINITY

  constructor(
    segments: SegmentList,
    options: { readonly pool: ReadBufferPool; readonly clock: Pick<Clock, 'monotonicMs'> }
  ) {
    this.#segments = segments
    this.#pool = options.pool
    this.#clock = options.clock
    this.#renew()
  }

  /** Marks all batches as unverified. */
  distrust(): void {
    this.#sinceMs = Number.NEGATIVE_INFINITY
  }

  #renew(): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#sinceMs <= TRUSTED_MS) return
    this.#sinceMs = nowMs
    const found = this.#segments.all.map(segment => [segment, { foundBytes: segment.sizeBytes, from: 0, until: 0 }])
    this.#checked = new WeakMap(found as [Segment, Checked][])
  }

  /** Verifies whole batches in `segment`. Returns null if they are intact. Throws DiskError. */
  damageIn(segment: Segment, position: number, end: number): LogCorrupt | null {
    this.#renew()
    const checked = this.#checked.get(segment)
    if (checked === undefined || position >= checked.foundBytes) return null
    const isNext = position >= checked.from && position <= checked.until
    if (isNext && Math.min(end, checked.foundBytes) <= checked.until) return null
    const before = { endOffset: -1, leaderEpoch: -1 }
    const { position: at, reason } = this.#walk(segment, { from: position, until: end, bytesMax: end, before })
    if (reason !== null) return damaged(segment, at, reason)
    // Only the next batch shows that the base offset of the last one is too high.
    const next = segment.scanNear(end)
    if (next.next() === 'batch' && next.batch.baseOffset < before.endOffset)
      return damaged(segment, end, 'the offsets of two batches overlap')
    if (!isNext) checked.from = position
    checked.until = isNext ? Math.max(checked.until, end) : end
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
      let isDoubtful = false
      // Retention, compaction and truncation may change the segments between steps.
      while (position < segment.sizeBytes && this.#segments.all.includes(segment)) {
        const walked = this.#walk(segment, { from: position, until: segment.sizeBytes, bytesMax: stepBytes, before })
        if (walked.reason !== null && isDoubtful) throw damaged(segment, walked.position, walked.reason)
        yield walked.position - position
        position = walked.position
        if (walked.reason === null) continue
        // A truncation may have moved the batch boundaries, so rescan the segment before reporting corruption.
        isDoubtful = true
        position = 0
        before = { endOffset: segment.baseOffset, leaderEpoch: -1 }
      }
    }
  }

  #walk(segment: Segment, range: Range): Walked {
    const bytes = this.#pool.take(
      Math.min(PIECE_BYTES, range.until - range.from, Math.max(range.bytesMax, HEADER_BYTES))
    )
    try {
      const { endOffset } = segment
      const offsetMax = endOffset < 0 ? Number.POSITIVE_INFINITY : endOffset - 1
      return walk(new Piece(segment.handle, bytes, range.until), range, offsetMax)
    } finally {
      this.#pool.give(bytes)
    }
  }
}

function damaged({ path }: Segment, position: number, reason: string): LogCorrupt {
  return new LogCorrupt({ path, position, reason, quarantined: null })
}

interface Range {
  readonly from: number
  /** The end position, which must be a batch boundary. */
  readonly until: number
  /** The scan stops after the batch that reaches this size. */
  readonly bytesMax: number
  /** The previous batch's end offset and leader epoch; −1 if unknown. */
  readonly before: { endOffset: number; leaderEpoch: number }
}

function walk(piece: Piece, { from, until, bytesMax, before }: Range, offsetMax: number): Walked {
  const batch = new StoredBatch()
  let position = from
  while (position < until && position - from < bytesMax) {
    if (!piece.has(position, HEADER_BYTES)) return { position, reason: 'the file ends too early' }
    batch.read(piece.bytes, position - piece.start)
    const end = position + batch.sizeBytes
    const isInOrder = batch.baseOffset >= before.endOffset && batch.lastOffset <= offsetMax
    const isNext = isInOrder && batch.leaderEpoch >= before.leaderEpoch
    if (!batch.isPlausible || end > until || !isNext) return { position, reason: 'the bytes are not a record batch' }
    if (piece.crcOf(position + CRC_START, end) !== batch.crc) return { position, reason: 'the checksum is wrong' }
    before.endOffset = batch.lastOffset + 1
    before.leaderEpoch = batch.leaderEpoch
    position = end
  }
  return { position, reason: null }
}

/** The part of a file that is in memory. */
class Piece {
  readonly bytes: Buffer
  start = 0
  readonly #file: DiskFile
  readonly #until: number
  #end = 0

  constructor(file: DiskFile, bytes: Buffer, until: number) {
    this.#file = file
    this.bytes = bytes
    this.#until = until
  }

  /** Loads `count` bytes at `position` unless they are buffered. Returns false if the file is too short. */
  has(position: number, count: number): boolean {
    if (position >= this.start && position + count <= this.#end) return true
    const wanted = this.bytes.subarray(0, Math.min(this.bytes.length, this.#until - position))
    this.start = position
    this.#end = position + this.#file.read(wanted, position)
    return position + count <= this.#end
  }

  /** The CRC-32C of the bytes [from, end), or −1 if the file is too short. */
  crcOf(from: number, end: number): number {
    let crc = 0
    for (let at = from; at < end; ) {
      if (!this.has(at, 1)) return -1
      const partEnd = Math.min(end, this.#end)
      crc = crc32c(this.bytes.subarray(at - this.start, partEnd - this.start), crc)
      at = partEnd
    }
    return crc
  }
}
