// Asynchronous appends to a partition, wherever its leader is. Produce does not use this: it appends to local logs.
import type { Outcome } from './access-error.ts'
import type { PartitionName } from './partition-reader.ts'

export interface AppendRequest extends PartitionName {
  /** One non-transactional batch. With a producer id and a sequence it is written at most once. */
  readonly batch: Uint8Array
}

export interface ProducerRequest {
  readonly topic: string
  readonly partitions: readonly number[]
  readonly producerId: number
}

/** The last committed record of a producer in a partition. */
export interface ProducerPosition {
  readonly lastSequence: number
  readonly lastOffset: number
}

/** Methods reject with DataAccessError. They check no ACLs: that is the caller's job. */
export interface PartitionWriter {
  /** Appends with acks=all and the checks of Produce. Resolves with the base offset; −1 for an old duplicate. */
  append(request: AppendRequest): Promise<number>
  /** Where an interrupted producer resumes, for each partition in order. Null: the partition does not know it. */
  producerPositions(request: ProducerRequest): Promise<readonly Outcome<ProducerPosition | null>[]>
}
