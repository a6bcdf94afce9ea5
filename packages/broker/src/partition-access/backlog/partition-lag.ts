// Counts the records between a committed offset and the end of its partition.
export interface PartitionOffsets {
  /** What the group has committed: the offset of the next record it wants; −1: nothing yet. */
  readonly committedOffset: number
  readonly logStartOffset: number
  /**
   * The high watermark, whatever the group's isolation level: Kafka's tools ask for the latest offset without one, and
   * the coordinator does not know it.
   */
  readonly endOffset: number
}

export interface PartitionLag {
  /**
   * From what was committed, or from the log start where that is later, to the end; never negative. Counts offsets, so
   * gaps of compaction and transaction markers count as well. When nothing else is left, PairLags makes it 0: a client
   * that commits "last record + 1" stays behind a trailing marker for ever.
   */
  readonly records: number
  /** Those between what was committed and the log start: they were not read and never can be. Not in `records`. */
  readonly lostRecords: number
  /** Committed above the end: the topic was created again or truncated, and the group will be reset. `records` is 0. */
  readonly isAboveEnd: boolean
}

/** How many records a group is behind in one partition; null when it has committed nothing there. Pure. */
export function lagOf({ committedOffset, logStartOffset, endOffset }: PartitionOffsets): PartitionLag | null {
  if (committedOffset < 0) return null
  const records = Math.max(0, endOffset - Math.max(committedOffset, logStartOffset))
  const lostRecords = Math.max(0, logStartOffset - committedOffset)
  return { records, lostRecords, isAboveEnd: committedOffset > endOffset }
}
