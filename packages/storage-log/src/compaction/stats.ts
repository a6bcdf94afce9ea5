// Counts what one round of compaction read, kept and removed.
/** The statistics of one compaction round. They are plain data, because they are sent between threads. */
export interface CompactionStats {
  /** The bytes read to build the key map. */
  mapBytesRead: number
  keys: number
  /** The key map was full before the end: the round ended early, and another one is due. */
  isMapFull: boolean
  /** The bytes read while rewriting segments. */
  bytesRead: number
  bytesWritten: number
  /** Segments that stay as they are for lack of disk space. The counts of records include theirs. */
  segmentsSkipped: number
  recordsRead: number
  recordsKept: number
  /** Dropped records that had no key, and so could never be superseded. */
  keylessDropped: number
  tombstonesDropped: number
  abortedDropped: number
  /** The number of commit and abort markers removed. */
  markersDropped: number
  /** The earliest delete horizon of the tombstones and markers that were kept; −1: none. */
  nextHorizonMs: number
  durationMs: number
}

export function newStats(): CompactionStats {
  return {
    mapBytesRead: 0,
    keys: 0,
    isMapFull: false,
    bytesRead: 0,
    bytesWritten: 0,
    segmentsSkipped: 0,
    recordsRead: 0,
    recordsKept: 0,
    keylessDropped: 0,
    tombstonesDropped: 0,
    abortedDropped: 0,
    markersDropped: 0,
    nextHorizonMs: -1,
    durationMs: 0
  }
}
