// The list of transactional ids and hanging transactions, and one transaction with its partitions.
import type { HangingFacts, TransactionFacts } from './broker-facts.ts'
import { type ClusterResult, type ClusterSource, type Completeness, missingIn, valueOrThrow } from './cluster-source.ts'
import { ROWS_MAX } from './groups.ts'
import { isNonNegativeInteger, parseJsonObject } from './http.ts'

/** Identifies the transaction shown to the user, so that the producer's next transaction is not aborted by mistake. */
export type AbortTarget =
  | { readonly kind: 'known'; readonly id: string; readonly producerId: number; readonly producerEpoch: number }
  | ({ readonly kind: 'hanging' } & Omit<HangingFacts, 'lastTimestampMs'>)

export interface TransactionRow {
  readonly id: string
  readonly state: string
  /** The age of the open transaction; null if none is open. */
  readonly openMs: number | null
  readonly timeoutMs: number
  /** The number of partitions in the current transaction. */
  readonly partitions: number
  /** When the transaction last changed, in epoch milliseconds. */
  readonly updatedMs: number
}

/** A partition of an open transaction, with the number of records that `read_committed` consumers cannot read yet. */
export interface BlockedPartition {
  readonly topic: string
  readonly partition: number
  /** The last stable offset. This field and `waiting` are null while the partition's leader is unavailable. */
  readonly undecided: number | null
  readonly waiting: number | null
}

export interface TransactionList extends Completeness {
  readonly transactions: readonly TransactionRow[]
  readonly found: number
  readonly total: number
  readonly open: number
  readonly hanging: readonly (HangingFacts & Pick<BlockedPartition, 'waiting'>)[]
}

export interface TransactionPage extends TransactionRow, Completeness {
  readonly producerId: number
  readonly producerEpoch: number
  readonly places: readonly BlockedPartition[]
}

const OPEN_STATES = new Set(['Ongoing', 'PrepareCommit', 'PrepareAbort'])
const HANGING_MAX = 100

/** Lists the transactional ids that contain `find`: longest open first, then most recently updated. */
export async function transactionList(cluster: ClusterSource, find: string, nowMs: number): Promise<TransactionList> {
  const transactions = await cluster.transactions()
  const rows = transactions.value.all.map(each => rowOf(each, nowMs))
  const searchText = find.toLowerCase()
  const matches = rows.filter(({ id }) => id.toLowerCase().includes(searchText))
  matches.sort((a, b) => (b.openMs ?? -1) - (a.openMs ?? -1) || b.updatedMs - a.updatedMs || (a.id < b.id ? -1 : 1))
  const hanging = transactions.value.hanging.slice(0, HANGING_MAX)
  const blockedPartitions = await blockedPartitionsOf(cluster, hanging)
  return {
    missingBrokers: missingIn(transactions, blockedPartitions),
    transactions: matches.slice(0, ROWS_MAX),
    found: matches.length,
    total: rows.length,
    open: rows.filter(({ openMs }) => openMs !== null).length,
    hanging: hanging.map((each, index) => ({ ...each, waiting: blockedPartitions.value[index]?.waiting ?? null }))
  }
}

/** Resolves to null for an unknown transactional id. Throws BrokersMissing. */
export async function transactionPage(
  cluster: ClusterSource,
  id: string,
  nowMs: number
): Promise<TransactionPage | null> {
  const { value, missingBrokers } = await cluster.transactions()
  const transaction = valueOrThrow({
    value: value.all.find(each => each.transactionalId === id) ?? null,
    missingBrokers
  })
  if (transaction === null) return null
  const { producerId, producerEpoch, partitions } = transaction
  const row = rowOf(transaction, nowMs)
  const topicPartitions = [...partitions].flatMap(([topic, indexes]) =>
    [...indexes].map(partition => ({ topic, partition }))
  )
  // A completed transaction blocks no consumer.
  const blockedPartitions = await blockedPartitionsOf(cluster, row.openMs === null ? [] : topicPartitions)
  return {
    ...row,
    producerId,
    producerEpoch,
    places: blockedPartitions.value,
    missingBrokers: blockedPartitions.missingBrokers
  }
}

function rowOf(
  { transactionalId, state, partitions, ...transaction }: TransactionFacts,
  nowMs: number
): TransactionRow {
  return {
    id: transactionalId,
    state,
    openMs: OPEN_STATES.has(state) ? Math.max(0, nowMs - transaction.startedMs) : null,
    timeoutMs: transaction.timeoutMs,
    partitions: [...partitions.values()].reduce((sum, indexes) => sum + indexes.size, 0),
    updatedMs: transaction.updatedMs
  }
}

async function blockedPartitionsOf(
  cluster: ClusterSource,
  targets: readonly Pick<BlockedPartition, 'topic' | 'partition'>[]
): Promise<ClusterResult<BlockedPartition[]>> {
  const { value: topics, missingBrokers } = await cluster.topics([...new Set(targets.map(({ topic }) => topic))])
  const byName = new Map(topics.map(({ name, partitions }) => [name, partitions]))
  const value = targets.map(({ topic, partition }) => {
    const log = byName.get(topic)?.[partition]?.log ?? null
    const waiting = log && Math.max(0, log.highWatermark - log.lastStableOffset)
    return { topic, partition, undecided: log?.lastStableOffset ?? null, waiting }
  })
  return { value, missingBrokers }
}

/** Parses the body of an abort request; null if it is invalid. */
export function readAbortTarget(text: string): AbortTarget | null {
  const { kind, id, topic, partition, producerId, producerEpoch, firstOffset } =
    parseJsonObject<Record<string, unknown>>(text)
  if (!isNonNegativeInteger(producerId) || !isNonNegativeInteger(producerEpoch)) return null
  // A known transaction is aborted in all its partitions.
  const hasPartition = (topic ?? partition ?? firstOffset ?? null) !== null
  if (kind === 'known') return typeof id === 'string' && !hasPartition ? { kind, id, producerId, producerEpoch } : null
  if (
    kind !== 'hanging' ||
    (id ?? null) !== null ||
    typeof topic !== 'string' ||
    !isNonNegativeInteger(partition) ||
    !isNonNegativeInteger(firstOffset)
  )
    return null
  return { kind, topic, partition, producerId, producerEpoch, firstOffset }
}
