// Looks up the fates of records for the groups and queues that this broker coordinates.
import type { ReaderFate, RecordFate, RecordPosition } from '@streambus/diagnosis/fates'
import type { Ledger } from '../../coordinator/group/fates/ledger.ts'
import { consumerFate, jobFate, unknownFate, unlessGap } from '../../coordinator/group/fates/record-fate.ts'
import type { AnyGroup, GroupShard } from '../../coordinator/group/group-shard.ts'
import { respondIfLeader } from '../../coordinator/runtime/shard.ts'
import type { Evidence } from '../../partition-access/backlog/evidence.ts'
import { type Consumer, Consumers } from './consumers.ts'
import { type FateTracker, type FateTrackerOptions, queryOf } from './fate-tracker.ts'

export interface FateQuery {
  readonly topic: string
  /** Null if the topic is deleted. Each group then reports its last topic of that name. */
  readonly topicId: string | null
  readonly records: readonly RecordPosition[]
}

/** The fates of a query's records for one group, in the query's order. */
export interface ReaderFates {
  readonly groupId: string
  readonly fates: readonly ReaderFate[]
}

export interface FateLookup {
  /** The partitions of `__consumer_offsets` whose groups the result covers. */
  readonly shards: readonly number[]
  readonly readers: readonly ReaderFates[]
}

interface Reader {
  readonly shard: GroupShard
  readonly group: AnyGroup
}

interface Lookup extends Reader, RecordPosition {
  readonly ledger: Ledger | null
}

export class ReaderFateLookup {
  readonly #options: FateTrackerOptions
  readonly #tracker: FateTracker

  constructor(options: FateTrackerOptions, tracker: FateTracker) {
    this.#options = options
    this.#tracker = tracker
  }

  /** Covers all readers of the topic, or only `groupId`. */
  async lookUp(query: FateQuery, groupId: string | null = null): Promise<FateLookup> {
    const { runtime, clock, evidence } = this.#options
    const shards = [...runtime().shards()]
    const readers = shards.flatMap(shard => {
      const groups = groupId === null ? [...shard.groups()] : [shard.find(groupId) ?? []].flat()
      return groups.map(group => ({ shard, group })).filter(reader => reads(reader, query))
    })
    const lookups = readers.flatMap(reader =>
      query.records.map((record): Lookup => ({ ...reader, ...record, ledger: this.#ledgerOf(reader, query, record) }))
    )
    const withLedger = lookups.filter((each): each is Lookup & { ledger: Ledger } => each.ledger !== null)
    await this.#tracker.settle([...new Map(withLedger.map(each => [each.ledger, each])).values()])
    const consumers = new Consumers(this.#options, clock.wallMs())
    const asked = withLedger.filter(({ ledger }) => ledger.exists)
    const owners = asked.map(({ shard, ledger }) => consumers.of(shard, ledger, null))
    const results = await evidence.gather(
      asked.map(({ ledger, offset }, index) => queryOf(ledger, offset, offset + 1, owners[index]?.client ?? null)),
      (_, index) => asked[index]?.ledger.head.isQueue === true
    )
    const fates = new Map<Lookup, RecordFate>()
    // A deposed coordinator, or a write that a failover can still lose, would give a wrong fate.
    const confirmed = await runtime().partitionsWhere(shard => {
      if (!shards.includes(shard)) return respondIfLeader(false)
      for (const [index, each] of asked.entries())
        if (each.shard === shard) fates.set(each, fateOf(each, results[index] as Evidence, owners[index] as Consumer))
      return respondIfLeader(true)
    })
    const byGroup = Map.groupBy(lookups, ({ group }) => group.groupId)
    const covered = [...byGroup].filter(([id]) => confirmed.includes(runtime().partitionOf(id)))
    return {
      shards: confirmed,
      readers: covered.map(([id, own]) => ({ groupId: id, fates: own.map(each => withReader(each, fates.get(each))) }))
    }
  }

  #ledgerOf({ shard, group }: Reader, { topic, topicId }: FateQuery, { partition }: RecordPosition): Ledger | null {
    const { groupId } = group
    if (topicId === null) {
      const ledgers = deletedLedgers(shard, groupId, topic).filter(({ id }) => id.partition === partition)
      return ledgers.sort((a, b) => a.head.generation - b.head.generation).at(-1) ?? null
    }
    const offset = shard.retainedOffsets.visible(groupId).get(topic)?.get(partition)?.offset
    const id = { groupId, topic, partition }
    const isRead = offset !== undefined || shard.isSubscriber(groupId, topic) || shard.consumerFates.isAdded(id)
    if (group.type === 'share' || !isRead) return shard.ledgers.get({ groupId, topicId, partition }) ?? null
    return shard.consumerFates.ledgerOf(id, offset ?? -1, this.#options.clock.wallMs())
  }
}

function reads({ shard, group }: Reader, { topic, topicId }: FateQuery): boolean {
  const { groupId } = group
  if (topicId === null) return deletedLedgers(shard, groupId, topic).length > 0
  const hasOffsets = shard.store.of(groupId).has(topic) || shard.share.store.topicsOf(groupId).has(topicId)
  // A classic group counts as a subscriber of every topic while its subscription is unknown, as in its first rebalance.
  const isKnown = group.type !== 'classic' || Iterator.from(group.subscribedTopics()).some(name => name === topic)
  const subscribes = isKnown && shard.isSubscriber(groupId, topic)
  return hasOffsets || subscribes || shard.ledgers.of(groupId, topicId).next().done !== true
}

function deletedLedgers(shard: GroupShard, groupId: string, topic: string): Ledger[] {
  return [...shard.ledgers.of(groupId)].filter(({ head }) => head.topic === topic)
}

function fateOf(
  { shard, ledger, offset }: Lookup & { ledger: Ledger },
  evidence: Evidence,
  { client, hasHadMembers }: Consumer
): RecordFate {
  if (!ledger.exists) return unknownFate('not-recorded')
  if (ledger.head.isQueue)
    return unlessGap(jobFate(ledger, offset, evidence, shard.share.store), ledger, offset, evidence)
  // A commit that is still pending may move the position past the record, or back before it.
  const { position } = ledger.head
  const pending = shard.consumerFates.pendingOf(ledger)
  if (pending.some(commit => offset < commit.offset !== offset < position)) return unknownFate('unavailable')
  const state = { isReader: shard.isReader(ledger), hasConsumer: client !== null, hasHadMembers }
  return unlessGap(consumerFate(ledger, offset, evidence, state), ledger, offset, evidence)
}

function withReader({ shard, group, ledger }: Lookup, fate: RecordFate | undefined): ReaderFate {
  const head = ledger?.exists === true ? ledger.head : null
  const position = head === null || head.position < 0 ? null : head.position
  return {
    ...(fate ?? unknownFate(shard.ledgers.isEnabled ? 'no-position' : 'not-recorded')),
    group: group.groupId,
    isQueue: group.type === 'share',
    memberCount: group.memberCount,
    position,
    movedMs: position === null ? null : (head?.movedMs ?? null)
  }
}
