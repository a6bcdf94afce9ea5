// One topic's part of the last cut that a standby has copied completely.
import { array, number, since, struct, type ValueOf } from '../shape.ts'
import { groupOffsets, queueSection } from './group-shapes.ts'

/** The source's offsets, by partition index. A partition that is not listed had no records at the cut. */
export const topicCut = struct({
  startOffsets: array(number),
  /** Every transaction that begins below this offset has its marker below the end offset. */
  stableOffsets: array(number),
  endOffsets: array(number),
  groups: array(groupOffsets),
  /** The sections that were staged for the cut. Absent unless both clusters can copy the state of job queues. */
  queues: since(7, array(queueSection))
})
export type TopicCut = ValueOf<typeof topicCut>

/** The cut of a topic that joins a standby, with logs that have no open transaction at `endOffsets`. */
export function initialCut(endOffsets: readonly number[] = []): TopicCut {
  return { startOffsets: [], stableOffsets: endOffsets, endOffsets, groups: [] }
}
