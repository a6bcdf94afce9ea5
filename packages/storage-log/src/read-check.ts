// Compares the checksums of batches that have been on the disk for a while, when they are read and in the background.
import { type Clock, crc32c, type DiskFile } from '@streambus/base'
import { CRC_START, HEADER_BYTES } from '@streambus/protocol/records'
import { LogCorrupt } from './errors.ts'
import type { ReadBufferPool } from './log-options.ts'
import type { Segment } from './segment/segment.ts'
import type { SegmentList } from './segment/segment-list.ts'
import { StoredBatch } from './segment/stored-batch.ts'

/** Read at a time. */
const PIECE_BYTES = 256 * 1024
/** After that everything counts as not checked: disks go on rotting. */
const TRUSTED_MS = 3_600_000

/** Told of records that are not what was written, or cannot be read. True: nobody may get them. */
export type DamageListener = (error: Error, endOffset: number) => boolean

interface Checked {
  /** What comes behind was written a moment ago. */
  readonly foundBytes: number
  from: number
  until: number
}

/** Where a walk has ended, at the end of a batch; or at a bad one, and why it is bad. */
interface Walked {
  readonly position: number
  readonly reason: string | null
}

/**
 * Batches are checked once: whoever reads on after another reader must not pay again. Base offset, length and epoch are
 * not covered by the checksum, but have to follow those of the batch before.
 */
export class ReadCheck {
  readonly #segments: SegmentList
  readonly #pool: ReadBufferPool
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** Segments that are missing here were written a moment ago. */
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

  /** Everything counts as not checked. */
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
   * Checks everything again, `stepBytes` or a batch in each step, and yields how much that was. Throws the first
   * damage, or a DiskError.
   */
  *all(stepBytes: number): Generator<number, void> {
    for (const segment of this.#segments.all.slice()) {
      let position = 0
      let before = { endOffset: segment.baseOffset, leaderEpoch: -1 }
      let isDoubtful = false
      // Retention, compaction and cuts go on meanwhile.
      while (position < segment.sizeBytes && this.#segments.all.includes(segment)) {
        const walked = this.#walk(segment, { from: position, until: segment.sizeBytes, bytesMax: stepBytes, before })
        if (walked.reason !== null && isDoubtful) throw damaged(segment, walked.position, walked.reason)
        yield walked.position - position
        position = walked.position
        if (walked.reason === null) continue
        // A cut may have moved the batches: then all is well from the beginning on.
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
  /** Where a batch ends. */
  readonly until: number
  /** The walk stops behind the batch that reaches it. */
  readonly bytesMax: number
  /** What the next batch has to follow; −1: not known. */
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

  /** Reads on if it has to. False: the file is too short. */
  has(position: number, count: number): boolean {
    if (position >= this.start && position + count <= this.#end) return true
    const wanted = this.bytes.subarray(0, Math.min(this.bytes.length, this.#until - position))
    this.start = position
    this.#end = position + this.#file.read(wanted, position)
    return position + count <= this.#end
  }

  /** −1 when the file is too short. */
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
