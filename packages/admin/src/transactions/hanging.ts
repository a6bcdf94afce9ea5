// Finds and aborts hanging transactions: open in a partition, but unknown to every coordinator (KIP-664).
import { check } from '@streambus/client'
import {
  describeProducersApi,
  describeTransactionsApi,
  Errors,
  errorByCode,
  type MetadataResponse,
  TRANSACTIONS_TOPIC,
  writeTxnMarkersApi
} from '@streambus/protocol'
import { FIRST_IMPORTED_PRODUCER_ID } from '@streambus/protocol/records'
import { BrokerError, type ClusterClient, type Connection } from '@streambus/wire-client'
import { WILDCARD } from '../acl/rule.ts'
import { partitionsByTopic, type TopicPartition } from '../groups/offset-stores.ts'
import { byTopicAndPartition } from '../groups/partition-lag.ts'
import { readAcls } from '../requests/acls.ts'
import { viaAnyBroker } from '../requests/sender.ts'
import {
  describeTransactions,
  isOpen,
  listTransactions,
  type OfflinePartition,
  offlinePartitionsIn,
  offlineText
} from './transactions.ts'

const PARTITIONS_PER_REQUEST = 500

/** A transaction as one partition sees it. */
export interface OpenTransaction extends TopicPartition {
  readonly producerId: number
  readonly producerEpoch: number
  /** The coordinator epoch; −1 if the producer has never ended a transaction in this partition. */
  readonly coordinatorEpoch: number
  /** The last stable offset cannot advance beyond this offset. */
  readonly startOffset: number
  /** Timestamp of the transaction's last record. */
  readonly lastTimestampMs: number
}

export interface HangingSearchResult {
  /** Sorted by topic and partition. Excludes transactions that are just completing. */
  readonly hanging: readonly OpenTransaction[]
  /** The partitions that could not be searched. */
  readonly offline: readonly OfflinePartition[]
}

export type PartitionsByTopic = ReadonlyMap<string, readonly number[]>

/** Every partition of the cluster, those of internal topics as well. */
export async function everyPartition(cluster: ClusterClient): Promise<PartitionsByTopic> {
  const { topics } = await cluster.retry(() => cluster.metadata(null))
  const validTopics = topics.filter(({ errorCode, name }) => errorCode === 0 && name !== null)
  return new Map(
    validTopics.map(({ name, partitions }) => [name as string, partitions.map(each => each.partitionIndex)])
  )
}

/** Finds hanging transactions. Throws BrokerError, also if an offline coordinator or an ACL may hide a transaction. */
export async function findHanging(
  cluster: ClusterClient,
  partitionsToSearch: PartitionsByTopic
): Promise<HangingSearchResult> {
  const { open, offline } = await openTransactions(cluster, partitionsToSearch)
  // The coordinator of a mirrored transaction is at the source.
  const local = open.filter(({ producerId }) => producerId < FIRST_IMPORTED_PRODUCER_ID)
  const suspects = local.length === 0 ? [] : await withoutCoordinator(cluster, local)
  if (suspects.length === 0) return { hanging: [], offline }
  // Check again, to exclude transactions that completed between the requests to the leader and the coordinator.
  const recheck = await openTransactions(cluster, partitionsByTopic(suspects))
  const stillOpen = new Set(recheck.open.map(each => `${producerPartitionKey(each)} ${each.startOffset}`))
  const hanging = suspects.filter(each => stillOpen.has(`${producerPartitionKey(each)} ${each.startOffset}`))
  return { hanging, offline: [...offline, ...recheck.offline] }
}

/** Writes an abort marker to one partition, as the coordinator would. Throws BrokerError. */
export function abortHanging(cluster: ClusterClient, transaction: OpenTransaction): Promise<void> {
  const { topic, partition, producerId, producerEpoch, coordinatorEpoch } = transaction
  const markerTopic = { name: topic, partitionIndexes: [partition] }
  const marker = { producerId, producerEpoch, transactionResult: false, topics: [markerTopic] }
  // The leader would reject coordinator epoch −1; 0 is the lowest valid epoch.
  const request = { markers: [{ ...marker, coordinatorEpoch: Math.max(0, coordinatorEpoch) }] }
  return cluster.retry(async () => {
    const { connection } = await cluster.leader(topic, partition)
    const { markers } = await connection.send(writeTxnMarkersApi, request)
    const response = markers[0]?.topics[0]?.partitions[0]
    check(`transaction in partition ${partition} of topic ${topic}`, response ?? { errorCode: -1 })
  })
}

/** Selects the transactions that are open in a partition although no coordinator lists them as open there. */
async function withoutCoordinator(
  cluster: ClusterClient,
  candidates: readonly OpenTransaction[]
): Promise<OpenTransaction[]> {
  const producerIds = [...new Set(candidates.map(({ producerId }) => producerId))]
  const { transactions, offline } = await listTransactions(cluster, { producerIds })
  const ongoingTransactions = transactions.filter(isOpen)
  const targets = new Set<string>()
  const descriptions = await describeTransactions(
    cluster,
    ongoingTransactions.map(({ transactionalId }) => transactionalId)
  )
  for (const { producerId, topics } of descriptions) {
    for (const { topic, partitions } of topics)
      for (const partition of partitions) targets.add(producerPartitionKey({ topic, partition, producerId }))
  }
  const suspects = candidates.filter(each => !targets.has(producerPartitionKey(each)))
  const listedProducers = new Set(transactions.map(({ producerId }) => producerId))
  if (suspects.some(({ producerId }) => !listedProducers.has(producerId))) await requireDescribeAccess(cluster)
  if (suspects.length === 0 || offline.length === 0) return suspects
  // The offline coordinator may have decided to commit, so an abort could break the transaction's atomicity.
  const detail = `${offlineText(offline)}, so open transactions cannot be told from hanging ones`
  throw new BrokerError(Errors.COORDINATOR_NOT_AVAILABLE, 'transaction coordinator', detail)
}

/**
 * ListTransactions silently omits the ids that the caller may not describe. This check therefore describes the wildcard
 * and, if the caller may list the ACLs, every id or prefix that an ACL names. Throws BrokerError if one is denied.
 */
async function requireDescribeAccess(cluster: ClusterClient): Promise<void> {
  const sender = viaAnyBroker(cluster)
  const acls = await readAcls(sender).catch((error: unknown) => {
    if (error instanceof BrokerError && error.code === Errors.CLUSTER_AUTHORIZATION_FAILED.code) return []
    throw error
  })
  if (acls === null) return
  const names = acls.filter(acl => acl.resourceType === 'TRANSACTIONAL_ID').map(acl => acl.resourceName)
  const transactionalIds = [...new Set([WILDCARD, ...names])]
  // A broker checks the ACLs even if it is not the coordinator.
  const { transactionStates } = await sender.send(describeTransactionsApi, { transactionalIds })
  const { TRANSACTIONAL_ID_AUTHORIZATION_FAILED: idDenied, TOPIC_AUTHORIZATION_FAILED: topicDenied } = Errors
  const detail = 'the Describe ACL is required to distinguish open transactions from hanging ones'
  const hidden = transactionStates.find(({ errorCode }) => errorCode === idDenied.code)
  if (hidden !== undefined) throw new BrokerError(idDenied, `transactional id ${hidden.transactionalId}`, detail)
  const { topics } = await cluster.retry(() => cluster.metadata([TRANSACTIONS_TOPIC]))
  if (topics[0]?.errorCode === topicDenied.code)
    throw new BrokerError(topicDenied, `topic ${TRANSACTIONS_TOPIC}`, detail)
}

function openTransactions(
  cluster: ClusterClient,
  partitionsToSearch: PartitionsByTopic
): Promise<{ readonly open: OpenTransaction[]; readonly offline: OfflinePartition[] }> {
  return cluster.retry(async () => {
    const { topics } = await cluster.metadata([...partitionsToSearch.keys()])
    const offline = offlinePartitionsIn(topics).filter(({ topic, partition }) =>
      partitionsToSearch.get(topic)?.includes(partition)
    )
    const transactions: OpenTransaction[] = []
    for (const [nodeId, targets] of byLeader(topics, partitionsToSearch)) {
      const connection = await cluster.node(nodeId)
      for (let start = 0; start < targets.length; start += PARTITIONS_PER_REQUEST)
        transactions.push(
          ...(await describeOpenTransactions(connection, targets.slice(start, start + PARTITIONS_PER_REQUEST)))
        )
    }
    transactions.sort(byTopicAndPartition)
    return { open: transactions, offline }
  })
}

/** Groups the partitions by leader, and skips offline partitions. */
function byLeader(topics: MetadataResponse['topics'], partitionsToSearch: PartitionsByTopic) {
  const byNode = new Map<number, TopicPartition[]>()
  for (const { name, partitions } of topics) {
    const selectedIndexes = new Set(partitionsToSearch.get(name ?? '') ?? [])
    for (const { partitionIndex, leaderId } of partitions) {
      if (leaderId < 0 || !selectedIndexes.has(partitionIndex)) continue
      const targets = byNode.get(leaderId) ?? []
      byNode.set(leaderId, targets)
      targets.push({ topic: name ?? '', partition: partitionIndex })
    }
  }
  return byNode
}

async function describeOpenTransactions(
  connection: Connection,
  targets: readonly TopicPartition[]
): Promise<OpenTransaction[]> {
  const byTopic = partitionsByTopic(targets)
  const request = { topics: Array.from(byTopic, ([name, partitionIndexes]) => ({ name, partitionIndexes })) }
  const { topics } = await connection.send(describeProducersApi, request)
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, errorCode, errorMessage, activeProducers }) => {
      // The topic may have been deleted since the Metadata response.
      if (errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code) return []
      const resource = `producers of partition ${partition} of topic ${topic}`
      if (errorCode !== 0) throw new BrokerError(errorByCode(errorCode), resource, errorMessage)
      const transactionalProducers = activeProducers.filter(({ currentTxnStartOffset }) => currentTxnStartOffset >= 0)
      return transactionalProducers.map(
        ({ producerId, producerEpoch, coordinatorEpoch, currentTxnStartOffset, lastTimestamp }) => {
          const transaction = { topic, partition, producerId, producerEpoch, coordinatorEpoch }
          return { ...transaction, startOffset: currentTxnStartOffset, lastTimestampMs: lastTimestamp }
        }
      )
    })
  )
}

function producerPartitionKey({ topic, partition, producerId }: TopicPartition & { readonly producerId: number }) {
  return `${topic} ${partition} ${producerId}`
}
