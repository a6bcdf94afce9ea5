// Finds and aborts hanging transactions: open in a partition, but unknown to every coordinator (KIP-664).

import { check } from '@streambus/client'
import {
  describeProducersApi,
  Errors,
  errorByCode,
  type MetadataResponse,
  writeTxnMarkersApi
} from '@streambus/protocol'
import { BrokerError, type ClusterClient, type Connection } from '@streambus/wire-client'
import { byTopicAndPartition } from '../groups/partition-lag.ts'
import {
  describeTransactions,
  isOpen,
  listTransactions,
  type OfflinePartition,
  offlineIn,
  offlineText
} from './transactions.ts'

/** Partitions named in one request. */
const PARTITIONS_PER_REQUEST = 500

/** A transaction as one partition sees it. */
export interface OpenTransaction {
  readonly topic: string
  readonly partition: number
  readonly producerId: number
  readonly producerEpoch: number
  /** −1: this producer has never ended a transaction here. */
  readonly coordinatorEpoch: number
  /** The last stable offset cannot advance beyond this offset. */
  readonly startOffset: number
  /** Timestamp of the transaction's last record. */
  readonly lastTimestampMs: number
}

export interface Hanging {
  /** By topic and partition. A transaction that is just ending is not among them. */
  readonly hanging: readonly OpenTransaction[]
  /** The partitions that could not be searched. */
  readonly offline: readonly OfflinePartition[]
}

/** Partitions by topic. */
export type Searched = ReadonlyMap<string, readonly number[]>

/** Every partition of the cluster, those of internal topics as well. */
export async function everyPartition(cluster: ClusterClient): Promise<Searched> {
  const { topics } = await cluster.retry(() => cluster.metadata(null))
  const named = topics.filter(({ errorCode, name }) => errorCode === 0 && name !== null)
  return new Map(named.map(({ name, partitions }) => [name as string, partitions.map(each => each.partitionIndex)]))
}

/** Throws BrokerError, also if an open transaction may belong to a coordinator that is offline. */
export async function findHanging(cluster: ClusterClient, searched: Searched): Promise<Hanging> {
  const { open, offline } = await openTransactions(cluster, searched)
  const suspects = open.length === 0 ? [] : await uncoordinated(cluster, open)
  if (suspects.length === 0) return { hanging: [], offline }
  // A transaction that completed between the two requests has its marker by now.
  const again = new Map<string, number[]>()
  for (const { topic, partition } of suspects) again.set(topic, [...(again.get(topic) ?? []), partition])
  const second = await openTransactions(cluster, again)
  const stillOpen = new Set(second.open.map(each => `${placeOf(each)} ${each.startOffset}`))
  const hanging = suspects.filter(each => stillOpen.has(`${placeOf(each)} ${each.startOffset}`))
  return { hanging, offline: [...offline, ...second.offline] }
}

/** Writes an abort marker to one partition, as the coordinator would. Throws BrokerError. */
export function abortHanging(cluster: ClusterClient, transaction: OpenTransaction): Promise<void> {
  const { topic, partition, producerId, producerEpoch, coordinatorEpoch } = transaction
  const place = { name: topic, partitionIndexes: [partition] }
  const marker = { producerId, producerEpoch, transactionResult: false, topics: [place] }
  // The leader would reject epoch −1; 0 is the lowest valid epoch.
  const request = { markers: [{ ...marker, coordinatorEpoch: Math.max(0, coordinatorEpoch) }] }
  return cluster.retry(async () => {
    const { connection } = await cluster.leader(topic, partition)
    const { markers } = await connection.send(writeTxnMarkersApi, request)
    const answer = markers[0]?.topics[0]?.partitions[0]
    check(`transaction in partition ${partition} of topic ${topic}`, answer ?? { errorCode: -1 })
  })
}

/** The open transactions that no coordinator has open in their partition. */
async function uncoordinated(cluster: ClusterClient, open: readonly OpenTransaction[]): Promise<OpenTransaction[]> {
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))]
  const { transactions, offline } = await listTransactions(cluster, { producerIds })
  const listed = transactions.filter(isOpen)
  const places = new Set<string>()
  const described = await describeTransactions(
    cluster,
    listed.map(({ transactionalId }) => transactionalId)
  )
  for (const { producerId, topics } of described) {
    for (const { topic, partitions } of topics)
      for (const partition of partitions) places.add(placeOf({ topic, partition, producerId }))
  }
  const suspects = open.filter(each => !places.has(placeOf(each)))
  if (suspects.length === 0 || offline.length === 0) return suspects
  // The offline coordinator may have decided to commit, so an abort could tear the transaction.
  const detail = `${offlineText(offline)}, so open transactions cannot be told from hanging ones`
  throw new BrokerError(Errors.COORDINATOR_NOT_AVAILABLE, 'transaction coordinator', detail)
}

function openTransactions(
  cluster: ClusterClient,
  searched: Searched
): Promise<{ readonly open: OpenTransaction[]; readonly offline: OfflinePartition[] }> {
  return cluster.retry(async () => {
    const { topics } = await cluster.metadata([...searched.keys()])
    const offline = offlineIn(topics).filter(({ topic, partition }) => searched.get(topic)?.includes(partition))
    const found: OpenTransaction[] = []
    for (const { nodeId, places } of byLeader(topics, searched)) {
      const connection = await cluster.node(nodeId)
      for (let at = 0; at < places.length; at += PARTITIONS_PER_REQUEST)
        found.push(...(await openAmong(connection, places.slice(at, at + PARTITIONS_PER_REQUEST))))
    }
    found.sort(byTopicAndPartition)
    return { open: found, offline }
  })
}

type Place = readonly [topic: string, partition: number]

/** Offline partitions are skipped. */
function byLeader(topics: MetadataResponse['topics'], searched: Searched) {
  const byNode = new Map<number, Place[]>()
  for (const { name, partitions } of topics) {
    const wanted = new Set(searched.get(name ?? '') ?? [])
    for (const { partitionIndex, leaderId } of partitions) {
      if (leaderId < 0 || !wanted.has(partitionIndex)) continue
      const places = byNode.get(leaderId) ?? []
      byNode.set(leaderId, places)
      places.push([name ?? '', partitionIndex])
    }
  }
  return Array.from(byNode, ([nodeId, places]) => ({ nodeId, places }))
}

async function openAmong(connection: Connection, places: readonly Place[]): Promise<OpenTransaction[]> {
  const asked = new Map<string, number[]>()
  for (const [topic, partition] of places) asked.set(topic, [...(asked.get(topic) ?? []), partition])
  const request = { topics: Array.from(asked, ([name, partitionIndexes]) => ({ name, partitionIndexes })) }
  const { topics } = await connection.send(describeProducersApi, request)
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, errorCode, errorMessage, activeProducers }) => {
      // It may have been deleted since.
      if (errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code) return []
      const what = `producers of partition ${partition} of topic ${topic}`
      if (errorCode !== 0) throw new BrokerError(errorByCode(errorCode), what, errorMessage)
      const open = activeProducers.filter(({ currentTxnStartOffset }) => currentTxnStartOffset >= 0)
      return open.map(({ producerId, producerEpoch, coordinatorEpoch, currentTxnStartOffset, lastTimestamp }) => {
        const transaction = { topic, partition, producerId, producerEpoch, coordinatorEpoch }
        return { ...transaction, startOffset: currentTxnStartOffset, lastTimestampMs: lastTimestamp }
      })
    })
  )
}

function placeOf({ topic, partition, producerId }: Pick<OpenTransaction, 'topic' | 'partition' | 'producerId'>) {
  return `${topic} ${partition} ${producerId}`
}
