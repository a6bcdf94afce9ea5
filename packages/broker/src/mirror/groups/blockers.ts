// Finds what the operator must change at the source before a group can move, or its topics can be promoted.
import { fromCoordinators, listSchedules } from '@streambus/client'
import { Errors, listSchedulesApi, metadataApi } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import { type Advice, type Blocker, type BlockerKind, blocker, command, sourceCommand } from '../blockers.ts'
import { errorText, isDenied, missingAcl } from '../link/copy-result.ts'
import { completedCount } from './share-offsets.ts'
import type { SourceGroup } from './source-groups.ts'
import type { GroupName } from './source-members.ts'

export function groupBlocker(kind: BlockerKind, groupId: string, { cause, remedy }: Advice): Blocker {
  return blocker(kind, groupId, { cause: `group ${groupId} cannot move to this cluster yet: ${cause}`, remedy })
}

/** The last resort for any blocker of a move, with its cost. */
export function forcedMove({ name }: MirrorLink, groupId: string): string {
  return `move it with the offsets imported so far, which may repeat records: ${command('mirror move-group --force', name, groupId)}`
}

export function denial(link: MirrorLink, groupId: string, cause = missingAcl('Describe', 'the group')): Blocker {
  const narrowing = command(`mirror alter ${link.name} --groups PATTERN`)
  return groupBlocker('group-denied', groupId, { cause, remedy: `grant it, or leave the group out with ${narrowing}` })
}

export function unknownGroups(error: unknown): Blocker {
  const remedy = `start any group coordinator that is down at the source or here (${command('cluster status')}), and try again`
  return blocker('groups-unknown', '', { cause: `group offsets cannot be imported: ${errorText(error)}`, remedy })
}

/**
 * Blocks a move if the mirror's user may not describe one of the topics. The group's coordinator omits the offsets in
 * such a topic without an error, so the group would move without them.
 */
export async function topicDenial(
  source: ClusterClient,
  link: MirrorLink,
  groupId: string,
  topics: readonly { readonly name: string }[]
): Promise<Blocker | null> {
  const request = { topics: topics.map(({ name }) => ({ name })), allowAutoTopicCreation: false }
  const [denied] = await fromCoordinators(source, [groupId], async connection => {
    const response = await connection.send(metadataApi, request)
    return response.topics.filter(({ errorCode }) => errorCode === Errors.TOPIC_AUTHORIZATION_FAILED.code)
  }).catch((error: unknown) => {
    // `sourceBlocker` reports a denied group.
    if (isDenied(error)) return []
    throw error
  })
  return denied ? denial(link, groupId, missingAcl('Read', `topic ${denied.name}`)) : null
}

/** Why the group's offsets are unknown, can still change, or do not describe all of its progress. */
export async function sourceBlocker(
  source: ClusterClient,
  link: MirrorLink,
  group: SourceGroup
): Promise<Blocker | null> {
  const { groupId, state } = group
  if (state === 'denied') return denial(link, groupId)
  if (state === 'active')
    return groupBlocker('group-active', groupId, {
      cause: 'it has members at the source',
      remedy: stopMembers(link, group)
    })
  if (state === 'committing') {
    const remedy = `end it, or wait for its timeout. If it hangs, ${forcedMove(link, groupId)}`
    return groupBlocker('group-behind', groupId, {
      cause: 'an open transaction at the source has offsets for it',
      remedy
    })
  }
  const count = group.isShareGroup ? await completedCount(source, group) : 0
  if (count === 0) return null
  return groupBlocker('group-unfinished', groupId, {
    cause: `about ${count} completed or cancelled records would be delivered again`,
    remedy: `finish or cancel the earlier ones at the source, or ${forcedMove(link, groupId)}`
  })
}

export function stopMembers(link: MirrorLink, { groupId, isShareGroup }: GroupName): string {
  const listing = sourceCommand(link, isShareGroup ? 'queues describe' : 'group describe --members', groupId)
  return `stop them, or restart them with this cluster's address; ${listing} lists them`
}

/** A promotion needs final offsets, also of a group whose members have unsubscribed from the topic. */
export function offsetOwnerBlocker(link: MirrorLink, group: SourceGroup, topic: string): Blocker {
  const { groupId, isShareGroup } = group
  const deletion = sourceCommand(link, 'group delete-offsets', groupId, topic)
  const remedy = stopMembers(link, group) + (isShareGroup ? '' : `. If they no longer read the topic, run ${deletion}`)
  const cause = `group ${groupId} has members at the source, and offsets in topic ${topic}`
  return blocker('group-active', groupId, { cause, remedy })
}

/** Schedules are not copied, and would keep adding jobs at the source after the promotion. */
export async function scheduleBlockers(
  source: ClusterClient,
  link: MirrorLink,
  { groupId, isShareGroup, state, offsets }: SourceGroup,
  topics: ReadonlySet<string>
): Promise<Blocker[]> {
  if (!isShareGroup || state === 'denied' || (await source.any()).versionOf(listSchedulesApi) === null) return []
  // A queue has no offsets until its first worker starts. Its topic is unknown then, so all topics are checked.
  const queues =
    offsets.length === 0 ? topics : new Set(offsets.map(({ topic }) => topic).filter(name => topics.has(name)))
  const results = Array.from(queues, async topic => {
    const schedules = await source
      .retry(() => listSchedules(source, { groupId, topic }))
      .catch((error: unknown) => {
        // The source's metadata.version has no schedules.
        if (error instanceof BrokerError && error.errorName === 'UNSUPPORTED_VERSION') return []
        throw error
      })
    const names = schedules.map(({ name }) => name)
    const removal = sourceCommand(link, `queues unschedule --topic ${topic}`, groupId, names[0] ?? '')
    const cause = `the schedules of group ${groupId} are not copied (${names.join(', ')})`
    const remedy = `remove each at the source, as with ${removal}, and declare it in this cluster after the promotion`
    return schedules.length === 0 ? [] : [blocker('schedules', topic, { cause, remedy })]
  })
  return (await Promise.all(results)).flat()
}
