// The coordinator's side of adding occurrences: chooses their partition, and sends them to its leader.
import type { Prng } from '@streambus/base'
import type { ScheduleValue } from '@streambus/protocol/group-records'
import { partitionForKey } from '@streambus/protocol/records'
import type { MetadataImage, PartitionImage, TopicImage } from '../../../metadata/image.ts'
import { type DataAccess, leaderOf, WRITE_TIMEOUT_MS } from '../../../partition-access/cluster-access.ts'
import { asOutcome, DataAccessError, type Outcome, unwrap } from '../../../partition-access/partition-access.ts'
import { InFlightLimit } from '../../../partition-access/router.ts'
import type { RpcResponse } from '../../../rpc/table.ts'
import type { ScheduleKey } from './schedule-store.ts'

/** The requests share the inter-broker connection with Raft. */
const BROKER_REQUESTS_MAX = 128

export interface OccurrenceSenderOptions {
  readonly data: DataAccess
  readonly image: Pick<MetadataImage, 'topicById' | 'topicByName'>
  readonly prng: Prng
  /** The effective min.insync.replicas. */
  readonly minInSync: (topic: TopicImage, partition: PartitionImage) => number
}

/** Methods retry across a failover, and reject with DataAccessError. */
export class OccurrenceSender {
  readonly #options: OccurrenceSenderOptions
  readonly #limits = new Map<number, InFlightLimit>()

  constructor(options: OccurrenceSenderOptions) {
    this.#options = options
  }

  /** The key's partition, or without a key any writable one, and its high watermark. */
  async chooseTarget(topic: TopicImage, key: Buffer | null): Promise<{ partition: number; fromOffset: number }> {
    const partition = key === null ? this.#anyPartition(topic) : partitionForKey(key, topic.partitions.length)
    unwrap(this.#writableLeader(topic.id, partition))
    const [offsets] = await this.#options.data.reader.offsets({
      topic: topic.name,
      partitions: [partition],
      timestamp: null
    })
    return { partition, fromOffset: unwrap(offsets).highWatermark }
  }

  append(schedule: ScheduleKey, intent: ScheduleValue): Promise<RpcResponse<'appendOccurrences'>> {
    const { router, broker } = this.#options.data
    const { partition, fromOffset, dueMs, key, value, headers } = intent
    const request = { ...schedule, partition, fromOffset, dueMs, key, value, headers }
    const route = {
      locate: () => this.#writableLeader(schedule.topicId, partition),
      timeoutMs: WRITE_TIMEOUT_MS,
      limitOf: (brokerId: number) => this.#limitOf(brokerId)
    }
    return router.one(route, brokerId => broker(brokerId)('appendOccurrences', [request]))
  }

  /** Asks the leader of the schedule's last job whether the group has yet to finish it. */
  async isLastUnfinished(schedule: ScheduleKey, value: ScheduleValue): Promise<boolean> {
    const { data, image } = this.#options
    const { lastPartition: partition, lastOffset: offset } = value
    const route = {
      locate: () => leaderOf(image, image.topicById(schedule.topicId)?.name ?? '', partition),
      timeoutMs: WRITE_TIMEOUT_MS,
      limitOf: (brokerId: number) => this.#limitOf(brokerId)
    }
    const request = { ...schedule, partition, offset }
    try {
      return await data.router.one(route, brokerId => data.broker(brokerId)('isOccurrenceUnfinished', [request]))
    } catch (error) {
      const { errorName, message } = asOutcome(error)
      throw new DataAccessError(errorName, `the state of its last job, ${partition}:${offset}, is unknown: ${message}`)
    }
  }

  #anyPartition({ id, partitions }: TopicImage): number {
    const first = this.#options.prng.u32() % partitions.length
    for (let step = 0; step < partitions.length; step++) {
      const partition = (first + step) % partitions.length
      if (typeof this.#writableLeader(id, partition) === 'number') return partition
    }
    return first
  }

  /** The router does not retry these errors, so a partition's outage does not delay the queue's other schedules. */
  #writableLeader(topicId: string, index: number): Outcome<number> {
    const { image, minInSync } = this.#options
    const topic = image.topicById(topicId)
    const partition = topic?.partitions[index]
    if (topic === undefined || partition === undefined || partition.leader < 0)
      return new DataAccessError('LEADER_NOT_AVAILABLE', `partition ${index} has no leader`)
    if (partition.isr.length >= minInSync(topic, partition)) return partition.leader
    return new DataAccessError('REPLICA_NOT_AVAILABLE', `the ISR of partition ${index} is below min.insync.replicas`)
  }

  #limitOf(brokerId: number): InFlightLimit {
    const limit = this.#limits.get(brokerId) ?? new InFlightLimit(BROKER_REQUESTS_MAX)
    this.#limits.set(brokerId, limit)
    return limit
  }
}
