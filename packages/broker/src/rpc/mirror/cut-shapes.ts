// One topic's part of the last cut that a standby has copied completely.
import { array, number, struct, type ValueOf } from '../shape.ts'
import { groupOffsets } from './group-shapes.ts'

export const topicCut = struct({ endOffsets: array(number), groups: array(groupOffsets) })
export type TopicCut = ValueOf<typeof topicCut>
