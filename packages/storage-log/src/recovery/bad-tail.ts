// Decides whether invalid bytes in a segment come from a torn write or from corruption of stored data.
import type { DiskFile } from '@streambus/base'
import { HEADER_BYTES, MAGIC, MAGIC_AT, readBaseOffset, readLength, readMagic } from '@streambus/protocol/records'
import { BatchScanner } from '../segment/batch-scanner.ts'
import { StoredBatch } from '../segment/stored-batch.ts'

const SEARCH_CHUNK_BYTES = 1024 * 1024
/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512
/** The size of a batch's first two fields, base offset and length, which its CRC does not cover. */
const UNCHECKED_BYTES = 12
/** No topic accepts a larger batch. */
const BATCH_BYTES_MAX = 128 * 1024 * 1024

/**
 * The cause of invalid bytes in the last segment:
 * - `torn`: no valid batch follows them.
 * - `lost-sectors`: valid batches follow, but an earlier sector was never written.
 * - `corrupt`: stored bytes have changed.
 * - `foreign`: the file has no batch, and does not begin like one.
 */
export type BadTail = 'torn' | 'lost-sectors' | 'corrupt' | 'foreign'

export interface BadTailOptions {
  /** The position of the first byte after the valid batches. */
  readonly position: number
  readonly fileBytes: number
  /** The offset that the next batch should have. */
  readonly endOffset: number
  /** All records below this offset were durable. */
  readonly recoveryPoint: number
}

/**
 * Distinguishes a torn write from bit rot. A power loss can drop any sector that was not fsynced, and a dropped sector
 * reads as zeros. Invalid bytes are therefore corruption if they lie below the recovery point, or if valid batches
 * follow them with no zero sector in between. Throws DiskError.
 */
export function classifyBadTail(file: DiskFile, options: BadTailOptions): BadTail {
  const { position, fileBytes, endOffset } = options
  if (endOffset < options.recoveryPoint) return 'corrupt'
  const next = findValidBatch(file, { from: position + 1, until: fileBytes }, endOffset)
  if (next < 0) return position === 0 && !beginsLikeABatch(file, endOffset) ? 'foreign' : 'torn'
  // Extend the search for a zero sector into the next batch's base offset and length, which its CRC does not cover.
  // Also search up to the invalid batch's declared end, because `next` may point at record data that looks like a
  // batch.
  const gapEnd = Math.max(next + UNCHECKED_BYTES, position + declaredBytes(file, position, fileBytes))
  return hasZeroSector(file, position, gapEnd) ? 'lost-sectors' : 'corrupt'
}

/**
 * Whether the file could start with a torn batch. That requires a plausible base offset, or a plausible length and
 * magic. Missing bytes and the zeros of a lost sector count as plausible.
 */
function beginsLikeABatch(file: DiskFile, baseOffset: number): boolean {
  const bytes = Buffer.alloc(HEADER_BYTES)
  if (file.read(bytes, 0) <= MAGIC_AT) return true
  const length = readLength(bytes, 0)
  const magic = readMagic(bytes, 0)
  const isOffsetValid = isZero(bytes, 0, 8) || readBaseOffset(bytes, 0) === baseOffset
  const isLengthValid = length === 0 || (length >= HEADER_BYTES - UNCHECKED_BYTES && length <= BATCH_BYTES_MAX)
  return isOffsetValid || (isLengthValid && (magic === MAGIC || magic === 0))
}

/** Searches the range byte by byte for a valid batch with an offset ≥ `minOffset`. Returns its position, or −1. */
export function findValidBatch(file: DiskFile, range: { from: number; until: number }, minOffset: number): number {
  const chunk = Buffer.allocUnsafe(Math.min(SEARCH_CHUNK_BYTES, Math.max(0, range.until - range.from)))
  const batch = new StoredBatch()
  let start = range.from
  while (range.until - start >= HEADER_BYTES) {
    const bytes = chunk.subarray(0, file.read(chunk.subarray(0, range.until - start), start))
    const lastHeaderStart = bytes.length - HEADER_BYTES
    if (lastHeaderStart < 0) return -1
    for (let magicAt = bytes.indexOf(2, 16); magicAt >= 0; magicAt = bytes.indexOf(2, magicAt + 1)) {
      const position = magicAt - 16
      if (position > lastHeaderStart) break
      batch.read(bytes, position)
      if (!batch.isPlausible || batch.baseOffset < minOffset || batch.baseOffset > Number.MAX_SAFE_INTEGER) continue
      if (isValidAt(file, start + position, range.until)) return start + position
    }
    start += lastHeaderStart + 1
  }
  return -1
}

function isValidAt(file: DiskFile, position: number, until: number): boolean {
  const scanner = new BatchScanner(file, { from: position, until, chunkBytes: HEADER_BYTES })
  return scanner.next() === 'batch' && scanner.hasValidCrc()
}

/** The size in the invalid batch's header, or 0 if the header is implausible. */
function declaredBytes(file: DiskFile, position: number, fileBytes: number): number {
  const scanner = new BatchScanner(file, { from: position, until: fileBytes, chunkBytes: HEADER_BYTES })
  return scanner.next() === 'batch' ? scanner.batch.sizeBytes : 0
}

/** Whether any sector that ends in (from, until] is all zeros. Bytes before `from` are ignored. */
function hasZeroSector(file: DiskFile, from: number, until: number): boolean {
  const chunk = Buffer.allocUnsafe(Math.min(SEARCH_CHUNK_BYTES, until - from + SECTOR_BYTES))
  let position = from
  while (position < until) {
    const count = file.read(chunk, position)
    if (count === 0) return false
    let start = 0
    for (;;) {
      const end = SECTOR_BYTES - ((position + start) % SECTOR_BYTES) + start
      if (end > count || position + end > until) break
      if (isZero(chunk, start, end)) return true
      start = end
    }
    if (start === 0) return false
    position += start
  }
  return false
}

/** Whether the file has nothing but zeros in [from, until). */
export function isZeroUntil(file: DiskFile, from: number, until: number): boolean {
  const chunk = Buffer.allocUnsafe(Math.min(SEARCH_CHUNK_BYTES, until - from))
  for (let position = from; position < until;) {
    const count = file.read(chunk.subarray(0, until - position), position)
    if (count === 0 || !isZero(chunk, 0, count)) return count === 0
    position += count
  }
  return true
}

function isZero(bytes: Buffer, start: number, end: number): boolean {
  for (let i = start; i < end; i++) if (bytes[i] !== 0) return false
  return true
}
