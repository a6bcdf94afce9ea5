// A rewind removes the end of a topic's logs on all replicas.
import { array, number, string, struct, type ValueOf } from '../shape.ts'

/** For each partition: the records from `offset` on are void if their leader epoch is below `leaderEpoch`. */
export const rewind = array(struct({ leaderEpoch: number, offset: number }))
export type Rewind = ValueOf<typeof rewind>

/** The offsets, by partition index, to which a rejoin is about to rewind a topic. */
export const truncation = struct({ topicId: string, endOffsets: array(number) })
export type Truncation = ValueOf<typeof truncation>
