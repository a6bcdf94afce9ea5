// Reads the metadata quorum's voters and observers, and their replication lag.

import { check } from '@streambus/client'
import { type DescribeQuorumResponse, describeQuorumApi } from '@streambus/protocol'
import { type ClusterClient, WireError } from '@streambus/wire-client'

export interface QuorumMemberState {
  readonly id: number
  readonly directoryId: string
  /** Lag in metadata log entries; null if unknown. */
  readonly behind: number | null
  /** Epoch milliseconds of the last fetch; −1 if unknown. */
  readonly heardMs: number
  readonly caughtUpMs: number
}

export interface QuorumState {
  /** −1: none. */
  readonly leaderId: number
  readonly epoch: number
  readonly highWatermark: number
  readonly voters: readonly QuorumMemberState[]
  /** Replicas of the metadata log that do not vote. */
  readonly observers: readonly QuorumMemberState[]
}

type Partition = DescribeQuorumResponse['topics'][number]['partitions'][number]
type Replica = Partition['currentVoters'][number]

const METADATA = { topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }

/** Null if DescribeQuorum is unsupported, as in Kafka before 3.0. Throws BrokerError. */
export async function readQuorum(cluster: ClusterClient): Promise<QuorumState | null> {
  try {
    const answer = await cluster.sendToAny(describeQuorumApi, { topics: [METADATA] })
    check('quorum', answer)
    const partition = answer.topics[0]?.partitions[0]
    if (partition === undefined) return null
    check('quorum', partition)
    return stateOf(partition)
  } catch (error) {
    if (error instanceof WireError && error.failure === 'unsupported') return null
    throw error
  }
}

function stateOf({ leaderId, leaderEpoch, highWatermark, currentVoters, observers }: Partition): QuorumState {
  const end = currentVoters.find(({ replicaId }) => replicaId === leaderId)?.logEndOffset ?? highWatermark
  const memberOf = (replica: Replica): QuorumMemberState => ({
    id: replica.replicaId,
    directoryId: replica.replicaDirectoryId,
    behind: replica.logEndOffset < 0 ? null : Math.max(0, end - replica.logEndOffset),
    heardMs: replica.lastFetchTimestamp,
    caughtUpMs: replica.lastCaughtUpTimestamp
  })
  const byId = (a: QuorumMemberState, b: QuorumMemberState): number => a.id - b.id
  return {
    leaderId,
    epoch: leaderEpoch,
    highWatermark,
    voters: currentVoters.map(memberOf).toSorted(byId),
    observers: observers.map(memberOf).toSorted(byId)
  }
}
