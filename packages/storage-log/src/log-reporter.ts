// Interface through which a log reports appends, reads, fsyncs and recoveries to the metrics and the operator's log.
/** A metadata file that failed its checksum and is treated as missing. */
export interface IgnoredFile {
  readonly path: string
  /** Why the file is invalid. */
  readonly problem: string
  /** The effect of ignoring the file. */
  readonly consequence: string
}

export interface TornTail {
  readonly path: string
  readonly bytes: number
  /** The offset of the first truncated record. */
  readonly fromOffset: number
  /** Whether the tail has valid batches after sectors that never reached the disk. */
  readonly hasBatches: boolean
}

/** A range of offsets that is missing from the segment files. */
export interface Hole {
  /** The path of the segment that ends too early, or of the first segment if earlier segments are missing. */
  readonly path: string
  readonly fromOffset: number
  /** The exclusive end of the missing range. */
  readonly untilOffset: number
}

/** What triggered a group commit: an append that awaits durability, or a limit such as `flush.messages`. */
export type FlushTrigger = 'append' | 'limit'

/** Why an index was rebuilt: its file was missing, or did not match the segment. */
export type IndexFault = 'missing' | 'wrong'

/** The events of a log. The broker connects them to metrics and to the operator's log. Must not throw. */
export interface LogReporter {
  /** The log in `directory` was opened; `durationMs` includes its recovery, if it needed one. */
  opened(durationMs: number, directory: string): void
  /** Reports an append. `durationMs` is the duration of its write. */
  appended(records: number, bytes: number, durationMs: number): void
  /** Reports a completed group commit. */
  flushed(durationMs: number, trigger: FlushTrigger): void
  rolled(): void
  /** Reports a read that returned data. `durationMs` includes the lookup of the file position. */
  readBytes(bytes: number, durationMs: number): void
  segmentsDeleted(segments: number, bytes: number): void
  /** Reports idle producers whose state has expired. */
  producersExpired(count: number): void
  /** The index of the segment file `path` was rebuilt from it. */
  indexRebuilt(path: string, fault: IndexFault): void
  /** Reports recovery from an unclean shutdown: the bytes scanned, and the bytes truncated as a torn tail. */
  recovered(scannedBytes: number, cutBytes: number): void
  /** Recovery has saved the invalid bytes after the last valid batch to `tail.path`, and is about to truncate them. */
  tailSetAside(tail: TornTail): void
  fileIgnored(file: IgnoredFile): void
  /** Reports missing records that compaction does not account for. The remaining records are still served. */
  holeFound(hole: Hole): void
  /** A read failed; records in [fromOffset, untilOffset) are not served for a while. */
  rangeOffline(path: string, fromOffset: number, untilOffset: number, cause: Error): void
  /** A lookup has failed because the offsets of two batches overlap. The rest of the segment is still served. */
  overlapFound?(): void
  /** An append was rejected because the disk is full. Reads still work. */
  diskFull(path: string): void
  /** An append was rejected because the process has no file descriptor for a new file. */
  outOfDescriptors?(error: Error): void
}

export const SILENT_LOG_REPORTER: LogReporter = {
  opened() {},
  appended() {},
  flushed() {},
  rolled() {},
  readBytes() {},
  segmentsDeleted() {},
  producersExpired() {},
  indexRebuilt() {},
  recovered() {},
  tailSetAside() {},
  fileIgnored() {},
  holeFound() {},
  rangeOffline() {},
  diskFull() {}
}
