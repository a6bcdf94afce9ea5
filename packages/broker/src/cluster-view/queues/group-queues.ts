// Gathers the backlog of the share groups that this broker coordinates from the leaders of their partitions.
import { SharedResult, slicedResult } from '@streambus/base/scheduling'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { BrokerCalls, type BrokerCallsOptions, fromLeaders } from '../broker-calls.ts'
import { exceptionsOf, type OpenCounts, topicFates } from '../fates/fate-counts.ts'
import type { QueueQuery } from './leader-queues.ts'
import type { JobCounts, QueueDetails, QueueMeasurement, QueueSetting, QueueView } from './queue-view.ts'

/** Shorter than the cluster view's timeout, so that a hung leader makes only its own partitions unknown. */
const TIMEOUT_MS = 2_500
/** Callers within this time share one result. */
const CACHE_MS = 1_000
const SLICE_MS = 5

export interface QueueServices {
  measureQueues(queries: readonly QueueQuery[]): Promise<readonly (QueueMeasurement | null)[]>
}

export interface GroupQueuesOptions extends Omit<BrokerCallsOptions<QueueServices>, 'timeoutMs'> {
  readonly image: Pick<MetadataImage, 'topicByName' | 'topicById'>
  readonly shards: () => Iterable<GroupShard>
  /** Null if another broker coordinates the group, or its __consumer_offsets partition is still loading. */
  readonly shardOf: (groupId: string) => GroupShard | null
  readonly isPaused: (groupId: string) => boolean
  readonly settingsOf: (groupId: string) => readonly QueueSetting[]
}

interface QueueSnapshot extends Omit<QueueView, 'partitions'> {
  readonly queries: readonly QueueQuery[]
}

interface MeasurementRound {
  /** The __consumer_offsets partitions that were loaded when the measurement began. */
  readonly shards: WeakSet<GroupShard>
  readonly views: readonly QueueView[]
}

export class GroupQueues {
  readonly #options: GroupQueuesOptions
  readonly #brokers: BrokerCalls<QueueServices>
  readonly #round: SharedResult<MeasurementRound>

  constructor(options: GroupQueuesOptions) {
    this.#options = options
    this.#brokers = new BrokerCalls({ ...options, timeoutMs: TIMEOUT_MS })
    this.#round = new SharedResult({ clock: options.clock, ttlMs: CACHE_MS, compute: () => this.#computeRound() })
  }

  /** The share groups that this broker coordinates now. The values may be one second old. */
  async all(): Promise<readonly QueueView[]> {
    const { shards, views } = await this.#round.get()
    if (Array.from(this.#options.shards()).every(shard => shards.has(shard)))
      return views.filter(({ groupId }) => this.#find(groupId) !== null)
    this.#round.drop()
    return this.all()
  }

  /** The details of one share group; null if this broker has no such group. */
  async one(groupId: string): Promise<QueueDetails | null> {
    const [view] = await this.#measure([groupId])
    const group = this.#find(groupId)
    if (view === undefined || group === null) return null
    const workers = Array.from(group.members.values(), ({ memberId, clientId, clientHost, subscribedTopics }) => {
      return { memberId, clientId, clientHost, topics: subscribedTopics }
    })
    const exceptions = exceptionsOf(this.#options.shardOf(groupId)?.ledgers.of(groupId) ?? [])
    return { ...view, workerCount: workers.length, workers, exceptions, settings: this.#options.settingsOf(groupId) }
  }

  async #computeRound(): Promise<MeasurementRound> {
    const shards = [...this.#options.shards()]
    const ids: string[] = []
    for (const shard of shards) for (const { type, groupId } of shard.groups()) if (type === 'share') ids.push(groupId)
    return { shards: new WeakSet(shards), views: await this.#measure(ids) }
  }

  async #measure(groupIds: readonly string[]): Promise<QueueView[]> {
    const { clock, image } = this.#options
    const groups = await slicedResult(clock, this.#snapshotSteps(groupIds), SLICE_MS)
    const allQueries = groups.flatMap(({ queries }) => queries)
    const measurements = await fromLeaders(image, allQueries, (leader, page) =>
      this.#brokers.call(leader, 'measureQueues', page)
    )
    let measureIndex = 0
    return groups.map(({ queries, ...group }) => {
      const partitions = queries.map(({ topic, partition }) => {
        return { topic, partition, measure: measurements[measureIndex++] ?? null }
      })
      const ledgers = this.#options.shardOf(group.groupId)?.ledgers
      if (ledgers?.isEnabled !== true) return { ...group, partitions }
      const measured = partitions.map(({ measure, ...id }) => ({ ...id, open: measure && openCountsOf(measure.jobs) }))
      return { ...group, partitions, fates: topicFates(ledgers.of(group.groupId), measured) }
    })
  }

  *#snapshotSteps(groupIds: readonly string[]): Generator<void, QueueSnapshot[]> {
    const snapshots: QueueSnapshot[] = []
    for (const groupId of groupIds) {
      const group = this.#find(groupId)
      const shard = this.#options.shardOf(groupId)
      if (group === null || shard === null) continue
      const queries: QueueQuery[] = []
      for (const { topicId, partition, ownerId } of shard.share.store.partitionsOf(groupId)) {
        const topic = this.#options.image.topicById(topicId)?.name
        if (topic !== undefined) queries.push({ group: groupId, topic, topicId, partition, ownerId })
      }
      queries.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
      const pause = this.#options.isPaused(groupId) ? { isPaused: true } : {}
      snapshots.push({ groupId, state: group.stateName, workerCount: group.members.size, ...pause, queries })
      yield
    }
    return snapshots
  }

  #find(groupId: string) {
    const group = this.#options.shardOf(groupId)?.find(groupId)
    return group?.type === 'share' ? group : null
  }
}

function openCountsOf({ ready, delayed, backingOff, blocked, inFlight, deadLettersPending }: JobCounts): OpenCounts {
  return { waiting: ready + delayed + backingOff + blocked, inProgress: inFlight + deadLettersPending }
}

const QUEUE_SETTING = /^(share|errors\.deadletterqueue)\./

/** The group's effective share group and dead-letter queue configs. */
export function queueSettings(
  configs: readonly { readonly name: string; readonly value: string | null }[],
  overrides: ReadonlyMap<string, string>
): QueueSetting[] {
  return configs
    .filter(({ name }) => QUEUE_SETTING.test(name))
    .map(({ name, value }) => ({ name, value: value ?? '', isOwn: overrides.has(name) }))
}
