// Finds what the operator must change at the source before a group can move, or its topics can be promoted.
import { fromCoordinators, listSchedules } from '@streambus/client'
import { Errors, listSchedulesApi, metadataApi } from '@streambus/protocol'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { isDenied, missingAcl } from '../link/copy-result.ts'
import { completedCount } from './share-offsets.ts'
import type { SourceGroup } from './source-groups.ts'

export function blocker(kind: string, groupId: string, reason: string): MirrorProblem {
  return { kind, subject: groupId, message: `group ${groupId} cannot move to this cluster yet: ${reason}` }
}

export function denial({ groupId }: SourceGroup): MirrorProblem {
  return blocker('group-denied', groupId, `${missingAcl('Describe', 'the group')}; grant it, or narrow --groups`)
}

/** The group's coordinator omits, without an error, its offsets in a topic that the mirror's user may not describe. */
export async function topicDenial(
  source: ClusterClient,
  groupId: string,
  topics: readonly { readonly name: string }[]
): Promise<MirrorProblem | null> {
  const request = { topics: topics.map(({ name }) => ({ name })), allowAutoTopicCreation: false }
  const [denied] = await fromCoordinators(source, [groupId], async connection => {
    const response = await connection.send(metadataApi, request)
    return response.topics.filter(({ errorCode }) => errorCode === Errors.TOPIC_AUTHORIZATION_FAILED.code)
  }).catch((error: unknown) => {
    // `sourceBlocker` reports a denied group.
    if (isDenied(error)) return []
    throw error
  })
  return denied ? blocker('group-denied', groupId, missingAcl('Read', `topic ${denied.name}`)) : null
}

/** Why the group's offsets are unknown, can still change, or do not describe all of its progress. */
export async function sourceBlocker(source: ClusterClient, group: SourceGroup): Promise<MirrorProblem | null> {
  const { groupId, state } = group
  if (state === 'denied') return denial(group)
  if (state === 'active') return blocker('group-active', groupId, 'it has members at the source; stop them')
  if (state === 'committing')
    return blocker('group-behind', groupId, 'an open transaction at the source has offsets for it')
  const count = group.isShareGroup ? await completedCount(source, group) : 0
  if (count === 0) return null
  const remedy = 'finish or cancel the earlier ones at the source, or use `streambus mirror move-group --force`'
  return blocker(
    'group-unfinished',
    groupId,
    `about ${count} completed or cancelled records would be delivered again; ${remedy}`
  )
}

/** Schedules are not copied, and would keep adding jobs at the source after the promotion. */
export async function scheduleBlockers(
  source: ClusterClient,
  { groupId, isShareGroup, state, offsets }: SourceGroup,
  topics: ReadonlySet<string>
): Promise<MirrorProblem[]> {
  if (!isShareGroup || state === 'denied' || (await source.any()).versionOf(listSchedulesApi) === null) return []
  // A queue has no offsets until its first worker starts, so its topic is unknown.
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
    const message =
      `the schedules of group ${groupId} are not copied (${schedules.map(({ name }) => name).join(', ')}); ` +
      'remove them at the source, and declare them in this cluster after the promotion'
    return schedules.length === 0 ? [] : [{ kind: 'schedules', subject: topic, message }]
  })
  return (await Promise.all(results)).flat()
}
