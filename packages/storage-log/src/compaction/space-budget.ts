// Limits what a round of compaction writes on a disk that is almost full, by skipping the segments that do not fit.
import type { SegmentFacts } from './plan.ts'
import type { CleanedGroup } from './rewrite.ts'
import type { AbortedRange } from './transactions.ts'

/** The files of a cleaned segment and its manifest take whole blocks. */
const FILES_BYTES = 5 * 4096

/**
 * Limits what a round writes on a nearly full disk; segments that do not fit are skipped. All cleaned segments of the
 * round count, because it does not wait until the old files are deleted.
 */
export class SpaceBudget {
  /** The end offset of the last skipped segment; −1: none was skipped. */
  skippedEndOffset = -1
  #leftBytes: number
  readonly #aborted: readonly AbortedRange[]

  constructor(spareBytes: number, aborted: readonly AbortedRange[]) {
    this.#leftBytes = spareBytes
    this.#aborted = aborted
  }

  /**
   * The largest size that the cleaned segment may have with its indexes; negative: it must stay as it is. A cleaned
   * segment lists no aborted transactions, so one must stay if a skipped segment may have records that it aborts.
   */
  bytesFor({ baseOffset, endOffset }: SegmentFacts): number {
    const abortsSkipped = ({ firstOffset, lastOffset }: AbortedRange): boolean =>
      firstOffset < this.skippedEndOffset && lastOffset >= baseOffset && lastOffset < endOffset
    return this.skippedEndOffset >= 0 && this.#aborted.some(abortsSkipped) ? -1 : this.#leftBytes - FILES_BYTES
  }

  spend({ sizeBytes, indexBytes }: CleanedGroup): void {
    this.#leftBytes -= sizeBytes + 2 * indexBytes + FILES_BYTES
  }
}
