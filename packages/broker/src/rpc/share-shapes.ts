// The wire shapes of the state of share partitions. share-state.ts documents their fields.
import { array, bytes, nullable, number, string, struct } from './shape.ts'

const partitionId = { groupId: string, topicId: string, partition: number }

export const shareOwner = { ...partitionId, ownerId: string }

export const shareState = {
  progress: struct({ startOffset: number, nextOffset: number, unfinishedCount: number, leaderEpoch: number }),
  pages: array(struct({ slot: number, bytes: nullable(bytes) }))
}

export const startQueries = array(struct({ topicId: string, partition: number }))

export const shareStarts = struct({
  shards: array(number),
  starts: array(struct({ ...partitionId, startOffset: number, leaderEpoch: number }))
})
