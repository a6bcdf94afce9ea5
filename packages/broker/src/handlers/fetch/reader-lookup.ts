// Finds the replica that serves each partition of a consumer's Fetch request, and checks the consumer's ACLs.
import type { ErrorName, FetchRequest } from '@streambus/protocol'
import { DEBUGGING_REPLICA_ID, type ReplicaReader } from '../../replica/follower-reader.ts'
import type { Leadership } from '../../replica/leadership.ts'
import type { Isolation } from '../../replica/replica.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'
import type { RequestContext } from '../handler.ts'
import type { FetchPartition, FetchTopic } from './fetch-partition.ts'

const TOPIC_ID_SINCE = 13
const READ_COMMITTED = 1

export interface LookupDependencies {
  readonly partitions: PartitionSet
  /** The broker that a consumer in `rack` should read from instead; −1: this one. Default: there is no other. */
  readonly nearest?: (leader: Leadership, rack: string, fetchOffset: number) => number
}

/** Fetch v15 moved the replica id into `replicaState`. */
export function replicaIdOf({ replicaState, replicaId }: FetchRequest): number {
  return replicaState.replicaId === -1 ? replicaId : replicaState.replicaId
}

export function usesTopicIds({ apiVersion }: RequestContext): boolean {
  return apiVersion >= TOPIC_ID_SINCE
}

export function isolationOf({ isolationLevel }: FetchRequest): Isolation {
  return isolationLevel === READ_COMMITTED ? 'committed' : 'uncommitted'
}

/** Sets the reader and the preferred read replica of each partition. Adjacent partitions share a topic's ACL check. */
export function lookUpReaders(
  fetched: readonly FetchPartition[],
  { partitions, nearest }: LookupDependencies,
  request: FetchRequest,
  context: RequestContext
): void {
  const { rackId } = request
  const isById = usesTopicIds(context)
  const isDebugging = replicaIdOf(request) === DEBUGGING_REPLICA_ID
  let topic: FetchTopic | null = null
  let name = ''
  let topicError: ErrorName | null = null
  for (const partition of fetched) {
    if (partition.topic !== topic) {
      topic = partition.topic
      const found = isById ? partitions.nameOf(topic.topicId) : topic.topic
      name = found ?? ''
      if (found === undefined) topicError = 'UNKNOWN_TOPIC_ID'
      else topicError = context.access.isAllowed('READ', 'TOPIC', name) ? null : 'TOPIC_AUTHORIZATION_FAILED'
    }
    const { partition: index, currentLeaderEpoch, fetchOffset } = partition.request
    const leader = topicError ?? partitions.leader(name, index, currentLeaderEpoch)
    let reader: ReplicaReader | ErrorName = leader
    partition.preferredReadReplica = -1
    if (typeof leader !== 'string') {
      // Only the leader always knows that an offset was deleted.
      if (rackId !== '' && !isDebugging && fetchOffset >= leader.replica.clientLogStart)
        partition.preferredReadReplica = nearest?.(leader, rackId, fetchOffset) ?? -1
    } else if (leader === 'NOT_LEADER_OR_FOLLOWER' && (rackId !== '' || isDebugging)) {
      reader = partitions.copy(name, index, currentLeaderEpoch)
    }
    partition.readFrom(reader)
  }
}
