// Reads a cluster's brokers, partitions, reassignments and metadata quorum.
import { check } from '@streambus/client'
import {
  describeClusterApi,
  describeLogDirsApi,
  Errors,
  listPartitionReassignmentsApi,
  metadataApi
} from '@streambus/protocol'
import { BrokerError, type ClusterClient, WireError } from '@streambus/wire-client'
import type { Sender } from '../requests/sender.ts'
import { isInternalTopic } from '../requests/topics.ts'
import { type QuorumState, quorumError, readQuorum, unreachableVoters } from './quorum.ts'

const READ_ATTEMPTS_MAX = 3

export interface BrokerState {
  readonly id: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
  readonly isThere: boolean
}

export interface PartitionRef {
  readonly topic: string
  readonly index: number
}

export interface PartitionState extends PartitionRef {
  readonly isInternal: boolean
  /** The leader's broker id; −1 if there is no leader. */
  readonly leader: number
  readonly replicas: readonly number[]
  readonly inSync: readonly number[]
}

export interface OngoingReassignment extends PartitionRef {
  readonly adding: readonly number[]
  readonly removing: readonly number[]
}

/** A replica that its broker reports as offline. */
export interface OfflineReplica extends PartitionRef {
  readonly broker: number
}

export interface ClusterState {
  readonly clusterId: string
  readonly brokers: readonly BrokerState[]
  /** Sorted by topic and partition. */
  readonly partitions: readonly PartitionState[]
  readonly moves: readonly OngoingReassignment[]
  /** Replicas that are offline on a live broker, because their log is corrupt or missing. */
  readonly offlineReplicas?: readonly OfflineReplica[]
  /** Null if the cluster does not support DescribeQuorum. */
  readonly quorum: QuorumState | null
  /** Voters that cannot be reached; probed only while the quorum has no leader. */
  readonly unreachable?: readonly number[]
}

const DESCRIBE_ALL_BROKERS = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true }

export function partitionName({ topic, index }: PartitionRef): string {
  return `${topic}-${index}`
}

/** Throws BrokerError. */
export async function describeCluster(cluster: ClusterClient) {
  const response = await cluster.sendToAny(describeClusterApi, DESCRIBE_ALL_BROKERS)
  check('cluster', response)
  const brokers = response.brokers.map(({ brokerId: id, host, port, rack, isFenced }): BrokerState => {
    return { id, host, port, rack, isThere: !isFenced }
  })
  return { clusterId: response.clusterId, controllerId: response.controllerId, brokers }
}

/** Throws BrokerError. */
export async function readClusterState(cluster: ClusterClient): Promise<ClusterState> {
  const { clusterId, brokers } = await describeCluster(cluster)
  const { partitions, moves } = await readAssignment(cluster)
  const quorum = await readQuorum(cluster)
  return {
    clusterId,
    brokers: brokers.toSorted((a, b) => a.id - b.id),
    partitions: partitions.toSorted((a, b) => compareStrings(a.topic, b.topic) || a.index - b.index),
    moves,
    offlineReplicas: await readOfflineReplicas(cluster, brokers),
    quorum,
    unreachable: quorum !== null && quorum.leaderId < 0 ? await unreachableVoters(cluster, quorum) : []
  }
}

/**
 * No API returns the partitions and their reassignments together, and a reassignment can start or end between two
 * requests. Its old and new replicas would then look like one assignment with a higher replication factor. So Metadata
 * is read before and after the reassignments, and a partition without one gets the shorter of its two replica lists.
 * That fails only if both lists are from during a reassignment, as when Kafka's broker lags behind its controller.
 */
export async function readAssignment(cluster: ClusterClient): Promise<Pick<ClusterState, 'partitions' | 'moves'>> {
  const before = new Map((await readPartitions(cluster)).map(partition => [partitionName(partition), partition]))
  const moves = await readReassignments(cluster)
  const replicasOfMoves = new Map(moves.map(move => [partitionName(move), move.replicas]))
  const partitions = (await readPartitions(cluster)).map(partition => {
    const replicas = replicasOfMoves.get(partitionName(partition))
    if (replicas !== undefined) return { ...partition, replicas }
    const earlier = before.get(partitionName(partition)) ?? partition
    return earlier.replicas.length < partition.replicas.length ? earlier : partition
  })
  return { partitions, moves: moves.map(({ topic, index, adding, removing }) => ({ topic, index, adding, removing })) }
}

async function readPartitions(cluster: ClusterClient): Promise<PartitionState[]> {
  const { topics } = await cluster.retry(() => cluster.metadata(null))
  return topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex: index, leaderId: leader, replicaNodes: replicas, isrNodes: inSync }) => {
      return { topic: name ?? '', index, leader, replicas, inSync, isInternal: isInternalTopic(name ?? '') }
    })
  )
}

/** Ids of fenced brokers; empty for older Apache Kafka versions, which do not report them. */
export async function readFencedBrokers(sender: Pick<Sender, 'send'>): Promise<readonly number[]> {
  try {
    const { brokers } = await sender.send(describeClusterApi, DESCRIBE_ALL_BROKERS)
    return brokers.filter(({ isFenced }) => isFenced).map(({ brokerId }) => brokerId)
  } catch (error) {
    if (error instanceof WireError && error.failure === 'unsupported') return []
    throw error
  }
}

export async function readReassignments(
  cluster: ClusterClient
): Promise<readonly (OngoingReassignment & Pick<PartitionState, 'replicas'>)[]> {
  const response = await cluster.sendToAny(listPartitionReassignmentsApi, { topics: null })
  check('reassignments', response)
  return response.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: index, replicas, addingReplicas: adding, removingReplicas: removing }) => {
      return { topic, index, replicas, adding, removing }
    })
  )
}

/** Queries each live broker, because it reports only its own offline replicas. Skips unresponsive brokers. */
async function readOfflineReplicas(
  cluster: ClusterClient,
  brokers: readonly BrokerState[]
): Promise<readonly OfflineReplica[]> {
  const liveBrokers = brokers.filter(({ isThere }) => isThere)
  if (liveBrokers.length < 2) return []
  const read = async ({ id: broker }: BrokerState): Promise<OfflineReplica[]> => {
    const { topics } = await (await cluster.node(broker)).send(metadataApi, { topics: null })
    return topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(({ offlineReplicas }) => offlineReplicas.includes(broker))
        .map(({ partitionIndex: index }) => ({ topic: name ?? '', index, broker }))
    )
  }
  return (await Promise.all(liveBrokers.map(broker => read(broker).catch(() => [])))).flat()
}

/** A replica's size on disk in bytes; `ifUnknown`, by default 0, if its broker has not reported it. */
export type ReplicaSizes = (partition: PartitionRef, broker: number, ifUnknown?: number) => number

/** Reads the disk size of each replica from its broker. Skips unresponsive brokers. */
export async function readReplicaSizes(cluster: ClusterClient, brokers: readonly BrokerState[]): Promise<ReplicaSizes> {
  const sizes = new Map<string, number>()
  const liveBrokers = brokers.filter(({ isThere }) => isThere)
  const read = async ({ id }: BrokerState): Promise<void> => {
    const { results } = await (await cluster.node(id)).send(describeLogDirsApi, { topics: null })
    for (const { topics } of results) {
      for (const { name: topic, partitions } of topics) {
        for (const { partitionIndex: index, partitionSize, isFutureKey } of partitions) {
          if (!isFutureKey) sizes.set(`${partitionName({ topic, index })} ${id}`, partitionSize)
        }
      }
    }
  }
  await Promise.all(liveBrokers.map(broker => read(broker).catch(() => {})))
  return (partition, broker, ifUnknown = 0) => sizes.get(`${partitionName(partition)} ${broker}`) ?? ifUnknown
}

function compareStrings(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}

/** Reads the cluster state. If it is stale for lack of a quorum, a dry run calls `notify`, and any other run throws. */
export async function readStateForChange(
  cluster: ClusterClient,
  isDryRun = false,
  notify?: (message: string) => void
): Promise<ClusterState> {
  if (isDryRun) {
    const state = await readClusterState(cluster)
    if (isStale(state)) notify?.('the cluster has no active controller, so the real plan may differ from this dry run')
    return state
  }
  for (let attempt = 0; attempt < READ_ATTEMPTS_MAX; attempt++) {
    const error = await quorumError(cluster)
    if (error !== null) throw error
    const state = await readClusterState(cluster)
    // The controller can be lost during the read.
    if (!isStale(state)) return state
  }
  throw new BrokerError(Errors.NOT_CONTROLLER, 'the cluster', 'it keeps losing its active controller; try again')
}

/** Without an active controller, the metadata may be out of date, and the pins and the leaving brokers are unknown. */
function isStale({ quorum }: ClusterState): boolean {
  return quorum !== null && quorum.leaderId < 0
}
