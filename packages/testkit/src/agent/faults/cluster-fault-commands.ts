// Agent commands that move leaders, force rebalances and fence producers, and the state that shows their effect.
import { alterPartitionReassignmentsApi, electLeadersApi, errorByCode } from '@streambus/protocol'
import type { AgentContext } from '../context.ts'

const PREFERRED_ELECTION = 0
const TIMEOUT_MS = 5_000

export interface CoordinatorKey {
  readonly type: 'groups' | 'transactions'
  readonly key: string
}

/** The cluster's voters and brokers, according to this broker's metadata. */
export interface BrokerState {
  readonly nodeId: number
  readonly voters: readonly number[]
  readonly brokers: readonly {
    readonly nodeId: number
    readonly isFenced: boolean
    readonly isFull: boolean
  }[]
}

/** A partition's leader and replicas, according to this broker's metadata. */
export interface PartitionState {
  readonly leader: number
  readonly partitionEpoch: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  readonly isReassigning: boolean
  /** Whether this broker serves the partition as its leader. */
  readonly isLocalLeader: boolean
}

type RebalanceStart = 'no-members' | 'share' | 'classic' | { readonly epoch: number }

export function clusterFaultCommands(context: AgentContext) {
  const { nodeId, parts, admin } = context
  return {
    ...coordinatorCommands(context),
    async brokerState(): Promise<BrokerState> {
      const { controller, quorum } = parts()
      const brokers = Array.from(controller.image.brokers.values(), broker => ({
        nodeId: broker.nodeId,
        isFenced: broker.isFenced,
        isFull: broker.isFull === true
      }))
      return { nodeId, voters: quorum.status.voters.map(voter => voter.nodeId), brokers }
    },
    async partitionState(topic: string, partition: number): Promise<PartitionState | null> {
      const { controller, partitions } = parts()
      const partitionMetadata = controller.image.topicByName(topic)?.partitions[partition]
      if (partitionMetadata === undefined) return null
      const { leader, partitionEpoch, replicas, isr, adding = [], removing = [] } = partitionMetadata
      const isLocalLeader = typeof partitions.leader(topic, partition) !== 'string'
      const isReassigning = adding.length + removing.length > 0
      return { leader, partitionEpoch, replicas, isr, isReassigning, isLocalLeader }
    },
    /**
     * Reorders the replicas and elects the first as leader, so that a later preferred leader election does not undo the
     * move. Resolves with a description of the outcome.
     */
    async electFirst(topic: string, partition: number, replicas: readonly number[]): Promise<string> {
      const { send } = admin()
      const topics = [{ name: topic, partitions: [{ partitionIndex: partition, replicas }] }]
      const reassignment = await send(alterPartitionReassignmentsApi, { timeoutMs: TIMEOUT_MS, topics })
      const problem = reassignment.errorCode || reassignment.responses[0]?.partitions[0]?.errorCode
      if (problem) return `the reassignment failed with ${errorByCode(problem).name}`
      const topicPartitions = [{ topic, partitions: [partition] }]
      const request = { electionType: PREFERRED_ELECTION, topicPartitions, timeoutMs: TIMEOUT_MS }
      const { errorCode, replicaElectionResults } = await send(electLeadersApi, request)
      const outcome = errorCode || (replicaElectionResults[0]?.partitionResult[0]?.errorCode ?? 0)
      return `the election ended with ${errorByCode(outcome).name}`
    }
  }
}

function coordinatorCommands({ parts }: AgentContext) {
  return {
    /**
     * Finds the internal topic partition that a group id or transactional id maps to. Creates the topic if needed, and
     * returns null if that fails.
     */
    async coordinatorPartition({ type, key }: CoordinatorKey) {
      const { topic, runtime } = parts().coordinators[type]
      await topic.ensure()
      const partition = runtime.partitionOf(key)
      return partition < 0 ? null : { topic: topic.name, partition }
    },
    /** Whether this broker is the key's coordinator and has loaded its state. */
    isCoordinator: async ({ type, key }: CoordinatorKey) => parts().coordinators[type].runtime.shardOf(key) !== null,
    /**
     * Forces a rebalance. Members of a KIP-848 group get empty target assignments, because an epoch bump alone would
     * revoke nothing. For such a group, call `finishRebalance` with the returned epoch.
     */
    startRebalance: (groupId: string) =>
      parts().coordinators.groups.runtime.execute<RebalanceStart>(groupId, (shard, nowMs) => {
        const group = shard.find(groupId)
        if (group === undefined || group.isEmpty) return { records: [], response: 'no-members' }
        if (group.type === 'share') return { records: [], response: 'share' }
        if (group.type === 'classic') return { ...shard.forceRebalance(group, nowMs), response: 'classic' }
        const epoch = group.epoch + 1
        const targets = Array.from(
          group.members.keys(),
          memberId => ({ kind: 'target-member', groupId, memberId, value: { topicPartitions: [] } }) as const
        )
        const records = [
          { kind: 'consumer-group', groupId, value: { epoch, metadataHash: group.metadataHash } },
          ...targets,
          // Timestamp 0 keeps the assignment interval from delaying the next target assignment.
          { kind: 'target-assignment', groupId, value: { assignmentEpoch: epoch, assignmentTimestamp: 0 } }
        ] as const
        return { records, response: { epoch } }
      }),
    /**
     * Bumps the group epoch to trigger a new target assignment, once all members are revoking their partitions or if
     * `isForced`. Resolves with false if the caller must retry.
     */
    finishRebalance: (groupId: string, epoch: number, isForced: boolean) =>
      parts().coordinators.groups.runtime.execute<boolean>(groupId, shard => {
        const group = shard.find(groupId)
        if (group?.type !== 'consumer' || group.epoch !== epoch) return { records: [], response: true }
        // Do not wait for a static member that has left (negative epoch), because it sends no heartbeats.
        const hasUnrevoked = [...group.members.values()].some(
          member => member.memberEpoch >= 0 && member.assigned.size > 0
        )
        if (hasUnrevoked && !isForced) return { records: [], response: false }
        const value = { epoch: epoch + 1, metadataHash: group.metadataHash }
        return { records: [{ kind: 'consumer-group', groupId, value }], response: true }
      }),
    /** Fences a producer. False if the id is unknown. Rejects while an open transaction is being aborted. */
    async fence(transactionalId: string) {
      const { coordinator } = parts().coordinators.transactions
      const transaction = await coordinator.describe(transactionalId)
      if (transaction === null) return false
      await coordinator.init(transactionalId, { timeoutMs: transaction.timeoutMs, current: null })
      return true
    }
  }
}
