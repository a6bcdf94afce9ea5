// The request with which the controller has a leader prepare a handover: a planned change of a live leader.
import { array, number, string, struct } from './shape.ts'

export interface PlannedHandover {
  readonly topicId: string
  readonly index: number
  /** The leader epoch that is about to end. */
  readonly leaderEpoch: number
  /** The next leader, or all candidates if a comparison of logs will choose it. */
  readonly successorIds: readonly number[]
}

export interface HandoverRequest {
  /** The index of the metadata log at which the recipient leads the partitions. */
  readonly metadataIndex: number
  /** How long the recipient may wait for the successors. */
  readonly timeoutMs: number
  readonly partitions: readonly PlannedHandover[]
}

export const handoverRequest = struct({
  metadataIndex: number,
  timeoutMs: number,
  partitions: array(struct({ topicId: string, index: number, leaderEpoch: number, successorIds: array(number) }))
})
