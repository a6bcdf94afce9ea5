// Counts the records that producers sent, and which of them the broker accepted or rejected.
import { type ErrorName, errorByCode, type ProduceRequest, type ProduceResponse } from '@streambus/protocol'
import { Counts } from './counts.ts'
import { type Batch, readBatches, sumOf } from './record-batches.ts'
import type { TopicTally } from './topic-tally.ts'

/** A summary of a request, kept until its result is known. The records themselves are views of a transient buffer. */
export interface SentRecords {
  readonly acks: number
  readonly parts: readonly SentPart[]
}

interface SentPart {
  readonly topic: string
  readonly partition: number
  /** The size of the `records` field, valid or not. */
  readonly bytes: number
  readonly batches: readonly Batch[]
}

/** Errors that are not counted for a topic, because it does not exist or was not looked up. */
const WITHOUT_TOPIC = new Set([
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'INVALID_TOPIC_EXCEPTION',
  'INVALID_REQUIRED_ACKS'
])

export class ProduceTally {
  /** Requests by their acks. */
  readonly requests = new Counts()
  /** Accepted records by topic, without duplicates. */
  readonly records = new Counts()
  readonly bytes = new Counts()
  /** Accepted batches by codec. */
  readonly batches = new Counts()
  /** All accepted batches. */
  readonly taken: Batch[] = []
  /** Retried batches that the broker had already accepted. */
  duplicates = 0
  /** The broker reads the original of each duplicate, to compare them. */
  duplicateBytes = 0
  /** Partition writes by existing topic, including those with acks=0. */
  readonly partitions = new Counts()
  /** Rejected partition writes, by topic and error. */
  readonly errors = new Counts()
  /** The number of all partition writes, accepted or rejected. */
  judged = 0
  /** Rejected partition writes with acks=0, by error. */
  readonly unanswered = new Counts()
  /** Rejected bytes, by topic and error. `refusals` counts the rejections by error. */
  readonly refusedBytes = new Counts()
  readonly refusals = new Counts()
  /** The number of requests whose response waited for the records to be durable. */
  waited = 0
  /** Log end offsets by topic and partition, computed from the accepted records. */
  readonly ends = new Counts()
  /** Rejected writes with acks=0, whose error is not visible on the wire. */
  readonly #unexplained: SentPart[] = []
  readonly #sequences = new Set<string>()
  readonly #producers = new Map<string, Set<string>>()
  readonly #topics: Pick<TopicTally, 'nameOf'>

  constructor(topics: Pick<TopicTally, 'nameOf'>) {
    this.#topics = topics
  }

  /** The number of producer ids that a topic's partitions have seen. */
  producersOf(topic: string): number {
    return this.#producers.get(topic)?.size ?? 0
  }

  sent({ acks, topicData }: ProduceRequest): SentRecords {
    this.requests.add(1, String(acks))
    const parts = topicData.flatMap(({ name, topicId, partitionData }) =>
      partitionData.map(({ index, records }) => ({
        topic: this.#topics.nameOf(name, topicId),
        partition: index,
        bytes: records?.length ?? 0,
        batches: records === null ? [] : readBatches(records)
      }))
    )
    return { acks, parts }
  }

  answer(sent: SentRecords, { responses }: ProduceResponse): void {
    let hasWaited = false
    for (const { name, topicId, partitionResponses } of responses) {
      const topic = this.#topics.nameOf(name, topicId)
      for (const { index, errorCode } of partitionResponses) {
        const part = sent.parts.find(each => each.topic === topic && each.partition === index)
        this.judged++
        if (part === undefined) continue
        if (errorCode === 0) hasWaited = this.#countAccepted(part) || hasWaited
        else this.#countRejected(part, errorByCode(errorCode).name)
      }
    }
    if (sent.acks === -1 && hasWaited) this.waited++
  }

  get unexplainedCount(): number {
    return this.#unexplained.length
  }

  /** Counts a request with acks=0. The broker rejects such a request by closing the connection. */
  wantedNoAnswer({ parts }: SentRecords, isRejected: boolean): void {
    for (const part of parts) {
      this.judged++
      if (isRejected) this.#unexplained.push(part)
      else this.#countAccepted(part)
    }
  }

  /** Lets the sender supply the error of the acks=0 writes that were rejected since the last call. */
  explain(error: ErrorName): void {
    for (const part of this.#unexplained.splice(0)) {
      this.unanswered.add(1, error)
      this.#countRejected(part, error)
    }
  }

  /** Returns false if all batches are duplicates. */
  #countAccepted({ topic, partition, batches }: SentPart): boolean {
    this.partitions.add(1, topic)
    const newBatches = batches.filter(batch => this.#isFirst(topic, partition, batch))
    this.duplicates += batches.length - newBatches.length
    for (const batch of batches) if (!newBatches.includes(batch)) this.duplicateBytes += batch.bytes
    const { records, bytes } = sumOf(newBatches)
    this.records.add(records, topic)
    this.bytes.add(bytes, topic)
    this.ends.add(records, topic, String(partition))
    this.taken.push(...newBatches)
    for (const { codec } of newBatches) this.batches.add(1, codec)
    return newBatches.length > 0
  }

  #isFirst(topic: string, partition: number, { sequence }: Batch): boolean {
    if (sequence === null) return true
    const { producerId, epoch, base } = sequence
    const producer = `${partition} ${producerId}`
    const known = this.#producers.get(topic) ?? new Set()
    this.#producers.set(topic, known.add(producer))
    const key = `${topic} ${producer} ${epoch} ${base}`
    if (this.#sequences.has(key)) return false
    this.#sequences.add(key)
    return true
  }

  #countRejected({ topic, bytes }: SentPart, error: string): void {
    if (!WITHOUT_TOPIC.has(error)) {
      this.partitions.add(1, topic)
      this.errors.add(1, topic, error)
    }
    this.refusals.add(1, error)
    this.refusedBytes.add(bytes, topic, error)
  }
}
