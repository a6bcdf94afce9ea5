// The shapes of the continuous backup's RPCs. `tiered/backup/backup-source.ts` documents their fields.
import { array, boolean, nullable, number, optional, string, struct } from './shape.ts'

const partition = { topicId: string, index: number, leaderEpoch: number }

export const holdResponse = struct({
  shards: array(struct({ partitionIndex: number, leaderEpoch: number })),
  pendingCommits: array(struct({ topic: string, index: number, producerId: number }))
})

export const endQuery = struct({
  ...partition,
  keptOffset: number,
  lastEpoch: number,
  committingProducerIds: array(number)
})

export const partitionEnd = struct({
  clientStartOffset: number,
  startOffset: number,
  endOffset: number,
  committedOffset: number,
  lastEpochEndOffset: number,
  purgedOffset: number,
  lostOffset: number,
  sizeBytes: number,
  unmarkedProducerIds: optional(array(number))
})

export const packRange = struct({ ...partition, fromOffset: number, untilOffset: number, purgeLimit: number })

export const packedRange = struct({
  range: number,
  extent: nullable(
    struct({ key: string, position: number, length: number, baseOffset: number, endOffset: number, crc: number })
  ),
  problem: nullable(struct({ message: string, isUnreadable: boolean }))
})
