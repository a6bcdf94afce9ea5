// Reads whether the source's groups have members, and which topics those members read.
import { describeGroups, describeShareGroups, isUnknownGroup, pipelined, type Subscription } from '@streambus/client'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import { isDenied } from '../link/copy-result.ts'

export interface GroupName {
  readonly groupId: string
  readonly isShareGroup: boolean
  /** The source's broker that has just listed or described the group. It saves a FindCoordinator request. */
  readonly coordinator?: number | undefined
}

export interface Members extends GroupName {
  /**
   * `unknown`: the source has no such group, or only one of a type that cannot be described, such as a streams group.
   * `topic-denied`: the members read a topic that the mirror's user may not describe.
   */
  readonly state: 'empty' | 'active' | 'unknown' | 'denied' | 'topic-denied'
  /** Null if the source does not report it, as during a rebalance of a classic group. */
  readonly subscription: Subscription | null
}

/** Returns one entry for each group, in no particular order. */
export async function readMembers(source: ClusterClient, groups: readonly GroupName[]): Promise<Members[]> {
  const { share = [], other = [] } = Object.groupBy(groups, each => (each.isShareGroup ? 'share' : 'other'))
  // Each share group gets its own request, because one denied group would fail a request for several.
  const results = await Promise.all([otherMembers(source, other), pipelined(share, each => shareMembers(source, each))])
  return results.flat()
}

async function otherMembers(source: ClusterClient, groups: readonly GroupName[]): Promise<Members[]> {
  return (await describeGroups(source, groups)).map(result => {
    const name = { groupId: result.groupId, isShareGroup: false }
    if (result.error !== null)
      return { ...name, state: isUnknownGroup(result) ? 'unknown' : denialOf(result.error), subscription: null }
    const { group, subscription } = result
    return {
      ...name,
      coordinator: group.coordinator,
      state: group.state === 'Empty' ? 'empty' : 'active',
      subscription
    }
  })
}

async function shareMembers(source: ClusterClient, name: GroupName): Promise<Members> {
  try {
    const [group] = await describeShareGroups(source, [name])
    if (group === undefined) return { ...name, state: 'unknown', subscription: null }
    const topics = group.members.flatMap(({ subscribedTopicNames, assignment }) => [
      ...subscribedTopicNames,
      ...assignment.topicPartitions.map(({ topicName }) => topicName)
    ])
    return { ...name, state: group.members.length === 0 ? 'empty' : 'active', subscription: { topics, patterns: [] } }
  } catch (error) {
    return { ...name, state: denialOf(error), subscription: null }
  }
}

/** Rethrows any other error. */
function denialOf(error: unknown): Members['state'] {
  if (!isDenied(error)) throw error
  return error instanceof BrokerError && error.errorName === 'TOPIC_AUTHORIZATION_FAILED' ? 'topic-denied' : 'denied'
}
