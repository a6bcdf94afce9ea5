// Lowers the old primary's group offsets before a rejoin truncates its logs. A group with an offset beyond the
// truncation would later skip the new primary's records at those offsets.
import { mark } from '@streambus/base'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import { respond } from '../../coordinator/runtime/shard.ts'
import type { TopicImage } from '../../metadata/image.ts'
import { brokerCalls, leaderOf } from '../../partition-access/cluster-access.ts'
import { unwrap } from '../../partition-access/partition-access.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { Truncation } from '../../rpc/mirror/rewind-shapes.ts'
import { servicesOf } from '../../rpc/other-brokers.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import type { MirrorContext } from '../context.ts'
import { storeOffsets, type TopicOffset, topicsInUse } from '../groups/local-groups.ts'

const COORDINATOR_TIMEOUT_MS = 10_000
const OFFSETS_PER_BATCH = 200

/** Calls every coordinator. Resolves with why the truncations must wait, or null. Rejects with DataAccessError. */
export async function lowerGroupOffsets(context: MirrorContext, truncations: Truncation[]): Promise<string | null> {
  const { nodeId, image, data, peers, coordinators } = context
  const topic = image.topicByName(coordinators.groups.topic.name)
  if (topic === undefined || truncations.length === 0) return null
  const broker = brokerCalls(nodeId, servicesOf(groupOffsetHandlers(context)), peers)
  const outcomes = await data.router.each(
    [...topic.partitions.keys()],
    { locate: index => leaderOf(image, topic.name, index), timeoutMs: COORDINATOR_TIMEOUT_MS },
    async (brokerId, partitions) => {
      const reasons = await broker(brokerId)('lowerGroupOffsets', [partitions, truncations])
      return partitions.map(() => reasons)
    }
  )
  return outcomes.flatMap(unwrap)[0] ?? null
}

export function groupOffsetHandlers(context: MirrorContext): RpcHandlers<'lowerGroupOffsets'> {
  return {
    async lowerGroupOffsets(partitions, truncations) {
      const { runtime } = context.coordinators.groups
      if (!(await context.peers.isUpToDate()) || partitions.some(index => !runtime.activePartitions().includes(index)))
        throw new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', 'a group coordinator of the source is not ready')
      const endsById = new Map(truncations.map(({ topicId, endOffsets }) => [topicId, endOffsets]))
      const groups = [...runtime.shards()].flatMap(shard => [...shard.groups()])
      const reasons = await Promise.all(groups.map(({ groupId }) => lowerGroup(context, groupId, endsById)))
      return reasons.filter(reason => reason !== null)
    }
  }
}

async function lowerGroup(
  { image, coordinators }: MirrorContext,
  groupId: string,
  endsById: ReadonlyMap<string, readonly number[]>
): Promise<string | null> {
  for (let isDone = false; !isDone;) {
    const error = await coordinators.groups.runtime.execute<string | null>(groupId, (shard, nowMs) => {
      const group = shard.find(groupId)
      // A delayed request must not change the offsets of a topic that is no longer demoted.
      const topics = topicsInUse(image, shard, groupId).filter(
        ({ id, mirror }) => endsById.has(id) && mirror?.state === 'demoted'
      )
      if (topics.length > 0 && group?.isEmpty === false) return respond('it has members; stop them')
      const offsets = topics.flatMap(topic => loweredOffsets(shard, groupId, topic, endsById.get(topic.id) ?? []))
      isDone = offsets.length <= OFFSETS_PER_BATCH
      if (offsets.length === 0) return respond(null)
      mark('a rejoin lowers group offsets')
      const name = { groupId, isShareGroup: group?.type === 'share' }
      return storeOffsets(shard, name, offsets.slice(0, OFFSETS_PER_BATCH), nowMs)
    })
    if (error !== null) return `the offsets of the source's group ${groupId} cannot be lowered: ${error}`
  }
  return null
}

function loweredOffsets(shard: GroupShard, groupId: string, topic: TopicImage, ends: readonly number[]): TopicOffset[] {
  return ends.flatMap((endOffset, partition) => {
    // A share group may have acknowledged any record between its start offset and `nextOffset`.
    const share = shard.share.store.get({ groupId, topicId: topic.id, partition })?.progress
    const consumedOffset = share?.nextOffset ?? shard.store.get(groupId, topic.name, partition)?.offset ?? 0
    const offset = Math.min(share?.startOffset ?? endOffset, endOffset)
    return consumedOffset > endOffset ? [{ topic, partition, offset }] : []
  })
}
