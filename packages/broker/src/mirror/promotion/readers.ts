// Finds the group members that still read topics at the source. After a promotion, they would get no more records.
import { sleep } from '@streambus/base/scheduling'
import type { LocatedGroup, Subscription } from '@streambus/client'
import { PatternError, patternOfSetting } from '../../config/name-pattern.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import { type Blocker, blocker, command } from '../blockers.ts'
import type { MirrorContext } from '../context.ts'
import { denial, stopMembers, unknownGroups } from '../groups/blockers.ts'
import { moveOf } from '../groups/local-groups.ts'
import { selectorOf } from '../groups/selection.ts'
import { listAllGroups } from '../groups/source-groups.ts'
import { type Members, readMembers } from '../groups/source-members.ts'
import { missingAcl } from '../link/copy-result.ts'

/**
 * How long to wait for a group's rebalance, which hides its topics. Among thousands of groups, some are always
 * rebalancing, so each group needs to be stable only once during this time.
 */
const REBALANCE_WAIT_MS = 2_000
const REBALANCE_POLL_MS = 250
/** The protocols of groups that read topics. Others, such as that of Schema Registry, only elect a leader. */
const READING_PROTOCOLS: ReadonlySet<string> = new Set(['', 'consumer', 'share', 'streams'])
const CONNECT_STORAGE = /config|offset|status/i

type Context = Pick<MirrorContext, 'source' | 'image' | 'clock'>

/** Covers every group that the mirror's user may describe, with or without offsets, and also if it is not selected. */
export async function readerBlockers(
  context: Context,
  link: MirrorLink,
  topics: readonly string[]
): Promise<Blocker[]> {
  if (topics.length === 0) return []
  try {
    const listed = await listAllGroups(context.source(link))
    const running = listed.filter(({ state }) => state !== 'Empty' && state !== 'Dead')
    const workers = listed.filter(({ protocolType }) => protocolType === 'connect')
    const storage = connectStorage(workers, topics)
    const candidates = running.filter(
      ({ groupId, protocolType }) => READING_PROTOCOLS.has(protocolType) || storage.has(groupId)
    )
    const streamsIds = new Set(running.filter(({ type }) => type === 'streams').map(({ groupId }) => groupId))
    const names = new Set(topics)
    return (await stableMembers(context, link, candidates, storage)).flatMap(group => {
      const { groupId, state } = group
      if (state === 'topic-denied') return topicDenial(context, link, groupId)
      // The import of offsets reports a denied group, if the mirror selects it.
      if (state !== 'active' && !streamsIds.has(groupId)) return []
      const stored = storage.get(groupId)
      return (stored === undefined ? consumerBlocker(link, group, names) : workerBlocker(groupId, stored)) ?? []
    })
  } catch (error) {
    return [unknownGroups(error)]
  }
}

async function stableMembers(
  { source, clock }: Context,
  link: MirrorLink,
  groups: readonly LocatedGroup[],
  workerIds: ReadonlyMap<string, unknown>
): Promise<Members[]> {
  const names = groups.map(({ groupId, coordinator, type }) => ({
    groupId,
    coordinator,
    isShareGroup: type === 'share'
  }))
  const isRebalancing = ({ groupId, state, subscription }: Members): boolean =>
    state === 'active' && subscription === null && !workerIds.has(groupId)
  let all = await readMembers(source(link), names)
  const deadlineMs = clock.monotonicMs() + REBALANCE_WAIT_MS
  while (all.some(isRebalancing) && clock.monotonicMs() < deadlineMs) {
    await sleep(clock, REBALANCE_POLL_MS)
    all = [...all.filter(each => !isRebalancing(each)), ...(await readMembers(source(link), all.filter(isRebalancing)))]
  }
  return all
}

function consumerBlocker(link: MirrorLink, group: Members, topics: ReadonlySet<string>): Blocker | null {
  const { groupId, state, subscription } = group
  const selection = command(`mirror alter ${link.name} --groups PATTERN`)
  const note = selectorOf(link).hasGroup(groupId)
    ? ''
    : `. The group's offsets are not copied unless ${selection} selects it`
  const remedy = stopMembers(link, group) + note
  if (subscription !== null) {
    const topic = subscribedTopic(subscription, topics)
    const cause = `group ${groupId} has members at the source that read topic ${topic}`
    return topic === undefined ? null : blocker('group-active', groupId, { cause, remedy })
  }
  const cause = `group ${groupId} has members at the source, which does not report their topics`
  const prefix = state === 'active' ? 'try again if the group is rebalancing, or ' : ''
  return blocker('group-active', groupId, { cause, remedy: prefix + remedy })
}

function subscribedTopic({ topics, patterns }: Subscription, candidates: ReadonlySet<string>): string | undefined {
  const matchOf = (text: string): string[] => {
    try {
      const pattern = patternOfSetting(text)
      return [...candidates].filter(name => pattern.matches(name))
    } catch (error) {
      // The members' assignments still show what a pattern beyond this cluster's limits has matched.
      if (error instanceof PatternError) return []
      throw error
    }
  }
  return topics.find(name => candidates.has(name)) ?? patterns.flatMap(matchOf)[0]
}

/**
 * Guesses, by group id, one of the topics in which Kafka Connect's workers keep their state. The group protocol does
 * not name those topics, so only their names can show it. `etl-offsets` belongs to the group `etl` alone, unless that
 * id were a number. `connect-offsets` has no group's id, and counts for every group of workers.
 */
function connectStorage(workers: readonly LocatedGroup[], topics: readonly string[]): Map<string, string> {
  const ids = workers.map(({ groupId }) => groupId).toSorted((a, b) => b.length - a.length)
  const entries = topics
    .filter(topic => CONNECT_STORAGE.test(topic))
    .flatMap(topic => {
      const owner = ids.find(id => topic.includes(id) && /\D/.test(id))
      const owners = owner === undefined ? ids.filter(() => /connect/i.test(topic)) : [owner]
      return owners.map(id => [id, topic] as const)
    })
  return new Map(entries)
}

function workerBlocker(groupId: string, topic: string): Blocker {
  const cause = `the Kafka Connect workers of group ${groupId} run at the source, and may keep their state in ${topic}`
  return blocker('group-active', groupId, { cause, remedy: 'stop them, and start them again after the promotion' })
}

function topicDenial({ image }: Context, link: MirrorLink, groupId: string): Blocker[] {
  if (!selectorOf(link).hasGroup(groupId) || moveOf(image, link, groupId) !== undefined) return []
  return [denial(link, groupId, missingAcl('Describe', 'all topics that its members read'))]
}
