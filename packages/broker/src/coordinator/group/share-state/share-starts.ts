// Serves the RPC by which a replica learns where the share groups of its partition start, to apply retention.
import type { ShareStart, ShareStartQuery, ShareStarts } from '../../../rpc/share-state.ts'
import { respondIfLeader } from '../../runtime/shard.ts'
import type { Groups } from '../groups.ts'
import type { ShareStateStore } from './share-state-store.ts'

export async function shareStarts(
  { runtime }: Pick<Groups, 'runtime'>,
  queries: readonly ShareStartQuery[]
): Promise<ShareStarts> {
  const queriesByTopic = Map.groupBy(queries, ({ topicId }) => topicId)
  const starts: ShareStart[] = []
  // A deposed coordinator would miss a new group or an offset reset.
  const shards = await runtime.partitionsWhere(({ share }) => {
    for (const start of startsIn(share.store, queriesByTopic)) starts.push(start)
    return respondIfLeader(true)
  })
  return { shards, starts }
}

function* startsIn(
  store: ShareStateStore,
  queriesByTopic: ReadonlyMap<string, readonly ShareStartQuery[]>
): Generator<ShareStart> {
  for (const groupId of store.groupIds()) {
    for (const [topicId, states] of store.topicsOf(groupId)) {
      for (const { partition } of queriesByTopic.get(topicId) ?? []) {
        // A partition without state was added to the topic later, and the group starts it at offset 0.
        const { startOffset = 0, leaderEpoch = -1 } = states.get(partition)?.progress ?? {}
        yield { groupId, topicId, partition, startOffset, leaderEpoch }
      }
    }
  }
}
