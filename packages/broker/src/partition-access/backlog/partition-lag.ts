// Counts the records between a committed offset and the end of its partition.
export interface PartitionOffsets {
  /** The offset of the next record that the group will consume; −1 if it has not committed. */
  readonly committedOffset: number
  readonly logStartOffset: number
  /** The high watermark, as in Kafka's tools. The coordinator does not know the group's isolation level. */
  readonly endOffset: number
}

export interface PartitionLag {
  /**
   * The offsets from the committed offset, or the log start if that is later, to the end. This includes compaction gaps
   * and transaction markers. LocalBacklogs subtracts them: a client that commits "last record + 1" would otherwise stay
   * behind a trailing marker forever.
   */
  readonly records: number
  /** The offsets below the log start that were deleted before the group read them. Not part of `records`. */
  readonly lostRecords: number
  /** The committed offset is above the end, because the topic was recreated or truncated. `records` is 0. */
  readonly isAboveEnd: boolean
}

/** A group's lag in one partition; null if it has no committed offset there. */
export function lagOf({ committedOffset, logStartOffset, endOffset }: PartitionOffsets): PartitionLag | null {
  if (committedOffset < 0) return null
  const records = Math.max(0, endOffset - Math.max(committedOffset, logStartOffset))
  const lostRecords = Math.max(0, logStartOffset - committedOffset)
  return { records, lostRecords, isAboveEnd: committedOffset > endOffset }
}
