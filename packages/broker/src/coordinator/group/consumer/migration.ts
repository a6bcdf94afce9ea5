// Converts groups between the classic and the consumer protocol while they have members.

import { DecodeError } from '@streambus/protocol'
import { decodeAssignment, decodeSubscription, encodeAssignment } from '@streambus/protocol/consumer-protocol'
import type { GroupRecord } from '@streambus/protocol/group-records'
import { ClassicGroup } from '../classic/classic-group.ts'
import { ClassicMember } from '../classic/classic-member.ts'
import { CONSUMER_PROTOCOL_TYPE } from '../group.ts'
import type { GroupSettings } from '../group-settings.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { type ConsumerMember, newConsumerMember, withEpochs } from './consumer-member.ts'
import {
  currentAssignmentRecord,
  epochRecord,
  memberRecord,
  targetEpochRecord,
  targetRecord
} from './consumer-records.ts'
import type { GroupTopics } from './subscriptions.ts'
import { byTopicId, byTopicName, NO_PARTITIONS, type TopicPartitions } from './topic-partitions.ts'

export interface MigrationOptions {
  readonly settings: () => GroupSettings
  readonly topics: GroupTopics
}

/**
 * Upgrades a classic group when the first consumer protocol member joins, and downgrades it when the last one leaves
 * (KIP-848, `group.consumer.migration.policy`).
 */
export class Migration {
  readonly #options: MigrationOptions

  constructor(options: MigrationOptions) {
    this.#options = options
  }

  /**
   * Returns the records that convert a classic group to the consumer protocol, or null if that is disabled or
   * impossible. Members keep their assignments, and the generation becomes their epoch.
   */
  upgrade(group: ClassicGroup, nowMs: number): readonly GroupRecord[] | null {
    const { migrationPolicy, membersMax } = this.#options.settings().consumer
    if (migrationPolicy !== 'upgrade' && migrationPolicy !== 'bidirectional') return null
    if (group.protocolType !== CONSUMER_PROTOCOL_TYPE || group.members.size > membersMax) return null
    const protocol = group.protocol ?? group.selectProtocol()
    try {
      const members = withUniqueOwners(
        [...group.members.values()].map(member => this.#toConsumer(group, member, protocol))
      )
      const { groupId, generation } = group
      return [
        ...group.tombstones(),
        ...members.map(member => memberRecord(groupId, member)),
        epochRecord(groupId, generation, 0),
        ...members.map(member => targetRecord(groupId, member.memberId, member.assigned)),
        targetEpochRecord(groupId, generation, nowMs),
        ...members.map(member => currentAssignmentRecord(groupId, member))
      ]
    } catch (error) {
      // A member's metadata is not in the format of the "consumer" protocol type.
      if (error instanceof DecodeError) return null
      throw error
    }
  }

  /**
   * Returns the records that convert the group to classic after removing `without` and adding the replacement `by`, or
   * null if no downgrade applies. The members may be mid-reconciliation, so the classic group must rebalance first. It
   * is stored without a leader, which triggers that rebalance even after a restart.
   */
  downgrade(
    group: ConsumerGroup,
    without: readonly ConsumerMember[],
    { by, nowMs }: { readonly by: ConsumerMember | null; readonly nowMs: number }
  ): readonly GroupRecord[] | null {
    const { settings, topics } = this.#options
    const { consumer, membersMax } = settings()
    if (consumer.migrationPolicy !== 'downgrade' && consumer.migrationPolicy !== 'bidirectional') return null
    const left = [...group.members.values()].filter(member => !without.includes(member))
    const members = by === null ? left : [...left, by]
    if (members.length === 0 || members.length > membersMax) return null
    if (members.some(({ classic }) => classic === null)) return null

    const classicGroup = new ClassicGroup(group.groupId, nowMs)
    classicGroup.generation = group.epoch
    for (const member of members) classicGroup.add(toClassic(member), CONSUMER_PROTOCOL_TYPE)
    classicGroup.protocol = classicGroup.selectProtocol()
    classicGroup.leaderId = null
    // Use the current assignment, because partitions in a member's target may still have another owner.
    const assigned = new Map(members.map(member => [member.memberId, member.assigned]))
    const assignmentOf = ({ memberId }: ClassicMember): Buffer =>
      encodeAssignment({ partitions: byTopicName(assigned.get(memberId) ?? NO_PARTITIONS, topics) })
    return [...group.tombstones(), classicGroup.toRecord(assignmentOf)]
  }

  #toConsumer(group: ClassicGroup, member: ClassicMember, protocol: string): ConsumerMember {
    const { topics } = this.#options
    const { topics: subscribedTopics, rackId, ownedPartitions } = decodeSubscription(member.metadataFor(protocol))
    const { memberId, instanceId, clientId, clientHost, sessionTimeoutMs, rebalanceTimeoutMs, protocols } = member
    const partitions = member.assignment.length === 0 ? [] : decodeAssignment(member.assignment).partitions
    return {
      ...newConsumerMember(memberId),
      instanceId,
      rackId,
      clientId,
      clientHost,
      rebalanceTimeoutMs,
      subscribedTopics,
      classic: { sessionTimeoutMs, protocols },
      memberEpoch: group.generation,
      previousEpoch: group.generation,
      assigned: byTopicId(partitions, topics),
      pendingRevocation: byTopicId(ownedPartitions, topics)
    }
  }
}

/**
 * Gives each partition one owner, because a classic leader may have assigned it to several members. A partition that a
 * member owned when it joined and that is now unassigned stays pending revocation (KIP-429).
 */
function withUniqueOwners(members: readonly ConsumerMember[]): ConsumerMember[] {
  const taken = new Set<string>()
  const once = (all: TopicPartitions): TopicPartitions => {
    const left = new Map<string, readonly number[]>()
    for (const [topicId, partitions] of all) {
      const own = partitions.filter(partition => !taken.has(`${topicId} ${partition}`))
      for (const partition of own) taken.add(`${topicId} ${partition}`)
      if (own.length > 0) left.set(topicId, own)
    }
    return left
  }
  const assigned = members.map(member => ({ ...member, assigned: once(member.assigned) }))
  return assigned.map(member => {
    const pendingRevocation = once(member.pendingRevocation)
    const state = pendingRevocation.size === 0 ? 'stable' : 'unrevoked'
    return withEpochs({ ...member, state, pendingRevocation }, member)
  })
}

function toClassic(member: ConsumerMember): ClassicMember {
  const { memberId, instanceId, clientId, clientHost, rebalanceTimeoutMs, classic } = member
  return new ClassicMember({
    memberId,
    instanceId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    sessionTimeoutMs: classic?.sessionTimeoutMs ?? rebalanceTimeoutMs,
    protocols: classic?.protocols ?? []
  })
}
