// Makes a group wait if it uses the read-only topics of a deleted mirror, because its imported offsets may be outdated.
import type { ApiError } from '../../controller/command-queue.ts'
import type { GroupUse } from '../../coordinator/group/group-gate.ts'
import { respond } from '../../coordinator/runtime/shard.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import { changeMetadata, type MirrorContext } from '../context.ts'
import { unknownMirror } from '../link/definition.ts'
import { followedTopics, isImported, runsHere, topicsInUse } from './local-groups.ts'
import { selectorOf } from './selection.ts'

/** See `GroupGate.admit`. A new consumer whose topics are unknown may read any topic. */
export async function admitWithDeletedMirrors(
  { image, coordinators }: MirrorContext,
  { groupId, topics, isConsumer = true }: GroupUse
): Promise<void> {
  const { runtime } = coordinators.groups
  for (const link of image.mirrors.deletedLinks.values()) {
    if (!isConsumer || !selectorOf(link).hasGroup(groupId)) continue
    const shard = runtime.shardOf(groupId) ?? (await runtime.execute(groupId, loaded => respond(loaded)))
    const follows = followedTopics(image, link, shard, groupId)
    const isUnknown = topics.length === 0 && !runsHere(image, link, shard, groupId)
    const requested = isUnknown ? image.topics() : topics.map(name => image.topicByName(name))
    const used = [...requested, ...topicsInUse(image, shard, groupId)]
    if (!used.some(topic => isImported(link, topic) && follows(topic.name))) continue
    const message = `the group cannot move to this cluster, because mirror ${link.name} is deleted; see streambus cluster status`
    throw new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', message)
  }
}

/** Lets a group run with the offsets that a deleted mirror has imported. */
export function forceMoveWithoutMirror(context: MirrorContext, name: string, groupId: string): Promise<ApiError> {
  const { image, clock } = context
  const group = { movedMs: clock.wallMs(), laterTopics: [], sourceOffsetSum: null }
  return changeMetadata(context, () =>
    image.mirrors.deletedLinks.has(name) ? [{ type: 'mirror-group', link: name, groupId, group }] : unknownMirror(name)
  )
}
