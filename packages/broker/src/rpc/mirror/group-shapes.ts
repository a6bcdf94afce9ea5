// The state of a mirrored group, and the requests to its coordinator.
import { array, boolean, nullable, number, string, struct, type ValueOf } from '../shape.ts'

/** A group that has moved to this cluster, and gets no more offsets from the source. */
export const movedGroup = struct({ movedMs: number })
export type MovedGroup = ValueOf<typeof movedGroup>

export const groupOffsets = struct({
  groupId: string,
  isShareGroup: boolean,
  /** `topicId` is the id in this cluster. */
  offsets: array(struct({ topicId: string, index: number, offset: number, metadata: string }))
})
export type GroupOffsets = ValueOf<typeof groupOffsets>

export const importRequest = struct({ link: string, groups: array(groupOffsets) })
/** For each group, why its offsets were not imported, or null. */
export const importResponse = array(nullable(string))
