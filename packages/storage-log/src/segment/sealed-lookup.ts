// Searches the index files of an inactive segment on disk, without loading them into memory.
import { DiskError, type DiskFile } from '@streambus/base'
import { HEADER_BYTES } from '@streambus/protocol/records'
import type { LogFileKind } from '../file-names.ts'
import { BatchScanner, LOOKUP_CHUNK_BYTES } from './batch-scanner.ts'
import type { IndexedSegment } from './segment-indexes.ts'

const INDEX_ENTRY_BYTES = 8
const TIME_ENTRY_BYTES = 12
/** The binary search reads its remaining range in one call once that has at most this many entries. */
const PAGE_ENTRIES = 256

/** The result of a lookup whose index file is missing or wrong, and must be rebuilt. */
export const UNKNOWN = -1

/**
 * Searches the index files of a sealed (inactive) segment on disk. That takes a dozen small reads instead of megabytes
 * of memory per segment. Each entry found is verified against the batch it points to. Throws DiskError.
 */
export class SealedLookup {
  readonly #segment: IndexedSegment

  constructor(segment: IndexedSegment) {
    this.#segment = segment
  }

  /** Position of the last indexed batch at or before `offset`; 0 when there is none. */
  floorPosition(offset: number): number {
    return this.floorWithin(Number.POSITIVE_INFINITY, offset)
  }

  /** Finds the last index entry at or before both `offset` and `positionMax`. */
  floorWithin(positionMax: number, offset: number): number {
    const relativeOffset = offset - this.#segment.baseOffset
    const isBelow = (bytes: Buffer, entryStart: number): boolean =>
      bytes.readInt32BE(entryStart) <= relativeOffset && bytes.readInt32BE(entryStart + 4) <= positionMax
    return this.#withIndexFile('index', file => {
      const [entry] = findLastEntries(file, { entryBytes: INDEX_ENTRY_BYTES, count: 1, isBelow })
      if (entry === undefined) return 0
      const position = entry.readInt32BE(4)
      const scanner = this.#scannerAt(position, HEADER_BYTES)
      const isValid =
        scanner?.next() === 'batch' && scanner.batch.lastOffset === this.#absoluteOffset(entry.readInt32BE(0))
      return isValid ? position : UNKNOWN
    })
  }

  /**
   * The position from which to scan for the first record with a timestamp ≥ `timestamp`. It is the earlier position of
   * two adjacent index entries, because a corrupt entry passes validation if it points to a later batch with the same
   * timestamp.
   */
  positionForTimestamp(timestamp: number): number {
    const entries = this.#withIndexFile('timeindex', file => lastTimeEntries(file, timestamp))
    if (entries === UNKNOWN) return UNKNOWN
    let position = entries.length < 2 ? 0 : Number.POSITIVE_INFINITY
    for (const entry of entries) {
      const batchPosition = this.#positionOfBatch(this.#absoluteOffset(entry.readInt32BE(8)), readTimestamp(entry, 0))
      if (batchPosition === UNKNOWN) return UNKNOWN
      position = Math.min(position, batchPosition)
    }
    return position
  }

  /** The position of the batch with this last offset and maximum timestamp, or UNKNOWN. */
  #positionOfBatch(lastOffset: number, maxTimestamp: number): number {
    const from = this.floorPosition(lastOffset)
    const scanner = from === UNKNOWN ? null : this.#scannerAt(from, LOOKUP_CHUNK_BYTES)
    while (scanner?.next() === 'batch') {
      const { batch } = scanner
      if (batch.lastOffset < lastOffset) continue
      return batch.lastOffset === lastOffset && batch.maxTimestamp === maxTimestamp ? scanner.position : UNKNOWN
    }
    return UNKNOWN
  }

  #absoluteOffset(relativeOffset: number): number {
    return this.#segment.baseOffset + relativeOffset
  }

  #scannerAt(position: number, chunkBytes: number): BatchScanner | null {
    const { handle, sizeBytes } = this.#segment
    if (position < 0 || position >= sizeBytes) return null
    return new BatchScanner(handle, { from: position, until: sizeBytes, chunkBytes })
  }

  #withIndexFile<T>(kind: LogFileKind, run: (file: DiskFile) => T): T | typeof UNKNOWN {
    let file: DiskFile
    try {
      file = this.#segment.disk.open(this.#segment.pathOf(kind), { readOnly: true })
    } catch (error) {
      if (error instanceof DiskError && error.code === 'ENOENT') return UNKNOWN
      throw error
    }
    try {
      return run(file)
    } finally {
      file.close()
    }
  }
}

function readTimestamp(bytes: Buffer, entryStart: number): number {
  return bytes.readInt32BE(entryStart) * 2 ** 32 + bytes.readUInt32BE(entryStart + 4)
}

/** Returns up to two of the last time index entries below `timestamp`. */
function lastTimeEntries(file: DiskFile, timestamp: number): readonly Buffer[] {
  const isBelow = (bytes: Buffer, entryStart: number): boolean => readTimestamp(bytes, entryStart) < timestamp
  return findLastEntries(file, { entryBytes: TIME_ENTRY_BYTES, count: 2, isBelow })
}

interface EntrySearch {
  readonly entryBytes: number
  readonly count: number
  readonly isBelow: (bytes: Buffer, entryStart: number) => boolean
}

/** The last `count` entries that satisfy `isBelow`. The entries that satisfy it must be a prefix of the file. */
function findLastEntries(file: DiskFile, { entryBytes, count, isBelow }: EntrySearch): readonly Buffer[] {
  let low = 0
  let high = Math.floor(file.sizeBytes() / entryBytes)
  const entryBuffer = Buffer.allocUnsafe(entryBytes)
  while (high - low > PAGE_ENTRIES) {
    const middle = (low + high) >>> 1
    file.read(entryBuffer, middle * entryBytes)
    if (isBelow(entryBuffer, 0)) low = middle + 1
    else high = middle
  }
  const first = Math.max(0, low - count)
  const page = Buffer.allocUnsafe((high - first) * entryBytes)
  let entryStart = file.read(page, first * entryBytes) - entryBytes
  while (entryStart >= 0 && !isBelow(page, entryStart)) entryStart -= entryBytes
  const entries: Buffer[] = []
  for (let from = entryStart; from >= 0 && entries.length < count; from -= entryBytes) {
    entries.unshift(page.subarray(from, from + entryBytes))
  }
  return entries
}
