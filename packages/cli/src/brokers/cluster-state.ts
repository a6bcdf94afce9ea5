// Reads a cluster's brokers, partitions, reassignments and metadata quorum.

import { check } from '@streambus/client'
import { describeClusterApi, describeLogDirsApi, listPartitionReassignmentsApi, metadataApi } from '@streambus/protocol'
import { type ClusterClient, WireError } from '@streambus/wire-client'
import { isInternalTopic } from '../internal-topics.ts'
import { unreachableVoters } from './missing-quorum.ts'
import { type QuorumState, readQuorum } from './quorum-state.ts'

export interface BrokerState {
  readonly id: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
  readonly isThere: boolean
}

export interface PartitionState {
  readonly topic: string
  readonly index: number
  readonly isInternal: boolean
  /** −1: none. */
  readonly leader: number
  readonly replicas: readonly number[]
  readonly inSync: readonly number[]
}

export interface MoveState {
  readonly topic: string
  readonly index: number
  readonly adding: readonly number[]
  readonly removing: readonly number[]
}

/** A replica that its broker reports as offline. */
export interface DamagedReplica {
  readonly topic: string
  readonly index: number
  readonly broker: number
}

export interface ClusterState {
  readonly clusterId: string
  readonly brokers: readonly BrokerState[]
  /** Sorted by topic and partition. */
  readonly partitions: readonly PartitionState[]
  readonly moves: readonly MoveState[]
  /** Undefined if there are none. */
  readonly damaged?: readonly DamagedReplica[]
  /** Null if the cluster does not support DescribeQuorum. */
  readonly quorum: QuorumState | null
  /** Voters that cannot be reached; probed only while the quorum has no leader. */
  readonly unreachable?: readonly number[]
}

export function nameOf({ topic, index }: { readonly topic: string; readonly index: number }): string {
  return `${topic}-${index}`
}

/** Throws BrokerError. */
export async function readClusterState(cluster: ClusterClient): Promise<ClusterState> {
  const about = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true }
  const described = await cluster.sendToAny(describeClusterApi, about)
  check('cluster', described)
  const { topics } = await cluster.retry(() => cluster.metadata(null))
  const brokers = described.brokers.map(({ brokerId: id, host, port, rack, isFenced }) => {
    return { id, host, port, rack, isThere: !isFenced }
  })
  const partitions = topics.flatMap(({ name, partitions: own }) =>
    own.map(({ partitionIndex: index, leaderId: leader, replicaNodes: replicas, isrNodes: inSync }) => {
      return { topic: name ?? '', index, leader, replicas, inSync, isInternal: isInternalTopic(name ?? '') }
    })
  )
  const quorum = await readQuorum(cluster)
  return {
    clusterId: described.clusterId,
    brokers: brokers.toSorted((a, b) => a.id - b.id),
    partitions: partitions.toSorted((a, b) => compare(a.topic, b.topic) || a.index - b.index),
    moves: await readMoves(cluster),
    damaged: await readDamaged(cluster, brokers),
    quorum,
    unreachable: quorum !== null && quorum.leaderId < 0 ? await unreachableVoters(cluster, quorum) : []
  }
}

/** Ids of fenced brokers; empty for older Apache Kafka versions, which do not report them. */
export async function readAway(cluster: ClusterClient): Promise<readonly number[]> {
  const about = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true }
  try {
    const { brokers } = await cluster.sendToAny(describeClusterApi, about)
    return brokers.filter(({ isFenced }) => isFenced).map(({ brokerId }) => brokerId)
  } catch (error) {
    if (error instanceof WireError && error.failure === 'unsupported') return []
    throw error
  }
}

export async function readMoves(cluster: ClusterClient): Promise<readonly MoveState[]> {
  const answer = await cluster.sendToAny(listPartitionReassignmentsApi, { topics: null })
  check('reassignments', answer)
  return answer.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: index, addingReplicas: adding, removingReplicas: removing }) => {
      return { topic, index, adding, removing }
    })
  )
}

/** Each broker reports only its own offline replicas. Unresponsive brokers are skipped. */
async function readDamaged(
  cluster: ClusterClient,
  brokers: readonly BrokerState[]
): Promise<readonly DamagedReplica[]> {
  const there = brokers.filter(({ isThere }) => isThere)
  if (there.length < 2) return []
  const read = async ({ id: broker }: BrokerState): Promise<DamagedReplica[]> => {
    const { topics } = await (await cluster.node(broker)).send(metadataApi, { topics: null })
    return topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(({ offlineReplicas }) => offlineReplicas.includes(broker))
        .map(({ partitionIndex: index }) => ({ topic: name ?? '', index, broker }))
    )
  }
  return (await Promise.all(there.map(broker => read(broker).catch(() => [])))).flat()
}

/** A replica's size on disk in bytes; `ifUnknown`, by default 0, if its broker has not reported it. */
export type ReplicaSizes = (
  partition: { readonly topic: string; readonly index: number },
  broker: number,
  ifUnknown?: number
) => number

/** Unresponsive brokers are skipped. */
export async function readSizes(cluster: ClusterClient, brokers: readonly BrokerState[]): Promise<ReplicaSizes> {
  const sizes = new Map<string, number>()
  const there = brokers.filter(({ isThere }) => isThere)
  const read = async ({ id }: BrokerState): Promise<void> => {
    const { results } = await (await cluster.node(id)).send(describeLogDirsApi, { topics: null })
    for (const { topics } of results) {
      for (const { name: topic, partitions } of topics) {
        for (const { partitionIndex: index, partitionSize, isFutureKey } of partitions) {
          if (!isFutureKey) sizes.set(`${nameOf({ topic, index })} ${id}`, partitionSize)
        }
      }
    }
  }
  await Promise.all(there.map(broker => read(broker).catch(() => {})))
  return (partition, broker, ifUnknown = 0) => sizes.get(`${nameOf(partition)} ${broker}`) ?? ifUnknown
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}
