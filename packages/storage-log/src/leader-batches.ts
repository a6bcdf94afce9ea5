// Validates the batches that a follower fetched from its leader, and fills compaction gaps with empty batches.
import {
  BASE_TIMESTAMP_AT,
  computeCrc,
  HEADER_BYTES,
  LAST_OFFSET_DELTA_AT,
  LENGTH_AT,
  MAGIC,
  MAGIC_AT,
  PREFIX_BYTES,
  RECORD_COUNT_AT,
  readBaseOffset,
  readProducerId,
  readSizeInBytes,
  recomputeCrc,
  stampOffsetAndEpoch
} from '@streambus/protocol/records'
import { AppendError } from './errors.ts'
import { StoredBatch } from './segment/stored-batch.ts'

/** The most offsets that one empty gap-filling batch can span, because the last offset delta is an int32. */
const GAP_MAX = 2 ** 31 - 1

export interface RunLimits {
  /** The follower's log end offset. */
  readonly endOffset: number
  /** Epoch of the leader that sent the bytes; no batch in its log is newer. */
  readonly leaderEpoch: number
  /** Leader epoch of the preceding batch. */
  readonly latestEpoch: number
  /** The maximum total size of the batches appended in one write. The first batch may exceed it. */
  readonly bytesMax: number
  readonly offsetMax: number
}

/**
 * Returns the end of the run that begins at `start`. A run is a series of batches without offset gaps, appended in one
 * write. Reads the first batch's header into `first`. Throws AppendError if a batch is invalid.
 */
export function runEnd(bytes: Buffer, start: number, first: StoredBatch, limits: RunLimits): number {
  let end = validatedBatchEnd(bytes, start, first, limits.latestEpoch)
  if (first.baseOffset < limits.endOffset) throw appendError(`offset ${first.baseOffset} is below ${limits.endOffset}`)
  const batch = new StoredBatch()
  let { leaderEpoch, lastOffset } = first
  while (end < bytes.length) {
    const nextEnd = validatedBatchEnd(bytes, end, batch, leaderEpoch)
    if (batch.baseOffset <= lastOffset) throw appendError(`offset ${batch.baseOffset} comes after ${lastOffset}`)
    const isContiguous = batch.baseOffset === lastOffset + 1
    if (!isContiguous || nextEnd - start > limits.bytesMax || batch.lastOffset > limits.offsetMax) break
    leaderEpoch = batch.leaderEpoch
    lastOffset = batch.lastOffset
    end = nextEnd
  }
  if (leaderEpoch > limits.leaderEpoch) throw appendError(`epoch ${leaderEpoch} is newer than its leader's`)
  return end
}

/**
 * An empty batch that fills a compaction gap on the leader (see `fillerFor`) may begin below the follower's log end
 * offset. Returns the part that the follower lacks, or null if `bytes` begin with any other batch. Throws AppendError
 * as `runEnd` does.
 */
export function restOfFiller(bytes: Buffer, limits: Omit<RunLimits, 'bytesMax' | 'offsetMax'>): Buffer | null {
  if (bytes.length < HEADER_BYTES || !isFiller(bytes) || readBaseOffset(bytes, 0) >= limits.endOffset) return null
  const batch = new StoredBatch()
  validatedBatchEnd(bytes, 0, batch, limits.latestEpoch)
  if (batch.lastOffset < limits.endOffset) return null
  if (batch.leaderEpoch > limits.leaderEpoch) throw appendError(`epoch ${batch.leaderEpoch} is newer than its leader's`)
  return fillerFor(limits.endOffset, batch.lastOffset + 1, batch.leaderEpoch)
}

function isFiller(bytes: Buffer): boolean {
  return readSizeInBytes(bytes, 0) === HEADER_BYTES && readProducerId(bytes, 0) < 0
}

function validatedBatchEnd(bytes: Buffer, position: number, batch: StoredBatch, epochMin: number): number {
  if (bytes.length - position < HEADER_BYTES) throw appendError('a batch header is truncated')
  batch.read(bytes, position)
  const end = position + batch.sizeBytes
  if (!batch.isPlausible || end > bytes.length) throw appendError('the bytes are not a whole batch')
  if (batch.leaderEpoch < epochMin) throw appendError(`epoch ${batch.leaderEpoch} comes after ${epochMin}`)
  if (computeCrc(bytes, position, end) !== batch.crc)
    throw appendError(`the batch at offset ${batch.baseOffset} is corrupt`)
  return end
}

function appendError(reason: string): AppendError {
  return new AppendError('CORRUPT_MESSAGE', `from the leader: ${reason}`)
}

/**
 * Builds a filler: an empty batch that spans the offsets [from, until), or as many as one batch can. It closes a
 * compaction gap, so that crash recovery can still treat non-consecutive offsets as corruption.
 */
export function fillerFor(from: number, until: number, leaderEpoch: number): Buffer {
  const bytes = Buffer.alloc(HEADER_BYTES)
  stampOffsetAndEpoch(bytes, 0, from, leaderEpoch)
  bytes.writeInt32BE(HEADER_BYTES - PREFIX_BYTES, LENGTH_AT)
  bytes.writeInt8(MAGIC, MAGIC_AT)
  bytes.writeInt32BE(Math.min(until - from, GAP_MAX) - 1, LAST_OFFSET_DELTA_AT)
  // Set the timestamps and the producer fields to −1.
  bytes.fill(0xff, BASE_TIMESTAMP_AT, RECORD_COUNT_AT)
  recomputeCrc(bytes, 0, bytes.length)
  return bytes
}
