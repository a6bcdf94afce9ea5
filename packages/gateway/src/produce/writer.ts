// Stores the parts of one request, and reports the result of each record.

import { freeBuffer } from '@streambus/base'
import { afterTurn, timeSlicer } from '@streambus/base/scheduling'
import { partitionForKey } from '@streambus/protocol/records'
import type { Call, GatewayHost, Topic } from '../host.ts'
import { HttpError, writeError } from '../http-error.ts'
import { checkOriginal } from './idempotency.ts'
import { PartitionQueue, type StoredPart } from './partition-queue.ts'
import type { Part, SplitRequest } from './parts.ts'

/** How long a large request may hold the event loop at a time. */
export const SLICE_MS = 10

/** A record without an offset was not stored, or may be. If it has no error either, another record is the cause. */
export interface RecordResult {
  readonly partition: number
  readonly offset: number | null
  readonly isDuplicate: boolean
  readonly error: HttpError | null
}

/** A map has the errors of the part's invalid records, by index. A part that was not sent has no outcome. */
type Outcomes = Map<Part, StoredPart | HttpError | Map<number, HttpError>>

export class Writer {
  readonly #host: GatewayHost
  readonly #queues = new Map<string, PartitionQueue>()
  /** The partition for keyless records, by topic. It lasts for one event loop turn, whose requests share a batch. */
  readonly #stickyPartitions = new Map<string, number>()
  #rotation = 0

  constructor(host: GatewayHost) {
    this.#host = host
  }

  /** Resolves with the result of each record, in order. */
  async write(call: Call, topic: string, request: SplitRequest): Promise<Iterable<RecordResult>> {
    const outcomes: Outcomes = new Map()
    if (request.partitions.length <= 1 || (await this.#areValid(topic, request, outcomes))) {
      const stores = Array.from(request.parts.values(), parts => this.#store(call, topic, parts, outcomes))
      await (stores.length === 1 ? stores[0] : Promise.all(stores))
    }
    return resultsOf(request, outcomes)
  }

  stickyPartition(topic: Topic): number {
    const { name, partitionCount } = topic
    const sticky = this.#stickyPartitions.get(name)
    if (sticky !== undefined && sticky < partitionCount) return sticky
    // Pseudo-random, because a counter could always give the same partition to a sender that alternates topics.
    this.#rotation = (Math.imul(this.#rotation, 1_664_525) + 1_013_904_223) >>> 0
    let partition = Math.floor((this.#rotation / 2 ** 32) * partitionCount)
    for (let count = 1; count < partitionCount && !topic.hasLeader(partition); count++)
      partition = (partition + 1) % partitionCount
    if (this.#stickyPartitions.size === 0) afterTurn(this.#host.clock, () => this.#stickyPartitions.clear())
    this.#stickyPartitions.set(name, partition)
    return partition
  }

  /** A retry must reach the partition of its original, on any broker. The error matters only for a keyless record. */
  async hashedPartition(topic: Topic, idempotencyKey: string): Promise<number | HttpError> {
    const count = await this.#host.partitions.idPartitionCount(topic)
    if (count instanceof Error) return new HttpError('unavailable', count.message, { errorName: count.errorName })
    return partitionForKey(Buffer.from(idempotencyKey), count)
  }

  /** Validates all parts before any is stored, so that a sender can correct its request and repeat all of it. */
  async #areValid(topic: string, request: SplitRequest, outcomes: Outcomes): Promise<boolean> {
    const pause = timeSlicer(this.#host.clock, SLICE_MS)
    for (const part of [...request.parts.values()].flat()) {
      await pause()
      const failure = await this.#host.partitions.check(topic, part.batch)
      if (failure === null) continue
      const { name, errorName, message, recordErrors } = failure
      const errors = new Map<number, HttpError>()
      for (const { index, message: reason } of recordErrors.length > 0 ? recordErrors : [{ index: 0, message }])
        errors.set(index, writeError(part.partition, { name, errorName, message: reason, isUncertain: false }))
      outcomes.set(part, errors)
      return false
    }
    return true
  }

  /** Stops at the first failure, so that a partition's records are never stored out of order. */
  async #store(call: Call, topic: string, parts: readonly Part[], outcomes: Outcomes): Promise<void> {
    for (const part of parts) {
      const outcome = await this.#storePart(topic, part)
      outcomes.set(part, outcome)
      if (outcome instanceof HttpError) return
      if (outcome.isDuplicate) continue
      call.stored(part.partition, part.batch, outcome.baseOffset)
      this.#host.reporter.transferred('in', part.recordCount)
      freeBuffer(part.batch)
    }
  }

  #storePart(topic: string, part: Part): Promise<StoredPart | HttpError> {
    const { partition, mark } = part
    const queueKey = `${topic}/${partition}/${mark === null}`
    let queue = this.#queues.get(queueKey)
    if (queue === undefined) {
      queue = new PartitionQueue(this.#host, { topic, partition }, () => this.#queues.delete(queueKey))
      this.#queues.set(queueKey, queue)
    }
    if (mark === null) return queue.add(part)
    return queue.add(part).then(async outcome => {
      if (outcome instanceof HttpError || !outcome.isDuplicate) return outcome
      const original = { topic, partition, offset: outcome.baseOffset }
      return (await checkOriginal(this.#host.partitions, original, mark)) ?? outcome
    })
  }
}

function* resultsOf({ parts, partitions }: SplitRequest, outcomes: Outcomes): Generator<RecordResult> {
  const resultsByPartition = new Map<number, Iterator<RecordResult>>()
  for (const [partition, each] of parts) resultsByPartition.set(partition, resultsOfParts(each, outcomes))
  for (const partition of partitions) yield resultsByPartition.get(partition)?.next().value as RecordResult
}

function* resultsOfParts(parts: readonly Part[], outcomes: Outcomes): Generator<RecordResult> {
  for (const part of parts) {
    const { partition, recordCount } = part
    const outcome = outcomes.get(part) ?? null
    for (let index = 0; index < recordCount; index++) {
      const result = outcome instanceof Map ? (outcome.get(index) ?? null) : outcome
      if (result === null || result instanceof HttpError)
        yield { partition, offset: null, isDuplicate: false, error: result }
      else yield { partition, offset: result.baseOffset + index, isDuplicate: result.isDuplicate, error: null }
    }
  }
}
