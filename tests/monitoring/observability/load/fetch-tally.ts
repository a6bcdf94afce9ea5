// Counts the records, bytes and errors that consumers received in fetch responses.
import type { FetchResponse } from '@streambus/protocol'
import { Counts } from './counts.ts'
import { readBatches, sumOf } from './record-batches.ts'
import type { TopicTally } from './topic-tally.ts'

/** A partition with this error exists, so it still counts as fetched. */
const OFFSET_OUT_OF_RANGE = 1

export class FetchTally {
  /** Records by topic. Whole batches count, even if the consumer requested only a part. */
  readonly records = new Counts()
  readonly bytes = new Counts()
  /** The number of partition entries in all responses. */
  answered = 0
  /** The entries of existing partitions, by topic. */
  readonly partitions = new Counts()
  /** The entries with OFFSET_OUT_OF_RANGE, by topic. */
  readonly outOfRange = new Counts()
  partitionsWithRecords = 0
  answersWithRecords = 0
  answersWithout = 0

  answer({ errorCode, responses }: FetchResponse, topics: TopicTally): void {
    if (errorCode !== 0) return
    let hasRecords = false
    for (const { topic, topicId, partitions } of responses) {
      const name = topics.nameOf(topic, topicId)
      for (const partition of partitions) {
        this.answered++
        if (partition.errorCode === 0 || partition.errorCode === OFFSET_OUT_OF_RANGE) this.partitions.add(1, name)
        if (partition.errorCode === OFFSET_OUT_OF_RANGE) this.outOfRange.add(1, name)
        if (partition.records === null || partition.records.length === 0) continue
        hasRecords = true
        this.partitionsWithRecords++
        this.bytes.add(partition.records.length, name)
        this.records.add(sumOf(readBatches(partition.records)).records, name)
      }
    }
    if (hasRecords) this.answersWithRecords++
    else this.answersWithout++
  }
}
