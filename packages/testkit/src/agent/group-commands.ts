// Agent commands that read a consumer group's offsets, members and lag from its coordinator and the partition leaders.
import type { AgentContext } from './context.ts'
import { partitionsOf } from './record-commands.ts'

export interface GroupState {
  readonly state: string
  readonly members: readonly { readonly clientId: string; readonly assigned: ReadonlyMap<string, readonly number[]> }[]
  readonly offsets: readonly { readonly topic: string; readonly partition: number; readonly offset: number }[]
}

export interface PartitionLag {
  readonly topic: string
  readonly partition: number
  /** Null if the group has no committed offset; the lag then counts from the log start. */
  readonly committedOffset: number | null
  /** The unread records, without markers, aborted records and compaction gaps. Null if the leader is unavailable. */
  readonly backlog: { readonly records: number; readonly endOffset: number } | null
  readonly hasOpenTransaction: boolean
}

/** The records (jobs) of one partition that a share group has not finished processing. */
export interface QueueBacklog {
  readonly topic: string
  readonly partition: number
  /** The number of unfinished jobs, or null if the leader is unavailable. */
  readonly jobs: number | null
}

const LEADER_TIMEOUT_MS = 200
const COUNT_ONLY = { withAges: false, budgetMs: 1_000 }

export function groupCommands(context: AgentContext) {
  const { parts } = context
  return {
    /** A share group's backlog, or null if it does not exist. Rejects while the coordinator is unavailable. */
    async queueBacklogs(group: string): Promise<QueueBacklog[] | null> {
      const queue = requireCoordinator(group, await parts().clusterView.queue(group))
      if (queue === null) return null
      return queue.partitions.map(({ topic, partition, measure }) => {
        return { topic, partition, jobs: measure && Object.values(measure.jobs).reduce((sum, count) => sum + count, 0) }
      })
    },
    /** A group's members and offsets, or null if it does not exist. Rejects while the coordinator is unavailable. */
    async groupState(group: string): Promise<GroupState | null> {
      const value = requireCoordinator(group, await parts().clusterView.group(group))
      if (value === null) return null
      const { state, members } = value.description
      return {
        state,
        members: members.map(({ clientId, owned }) => ({ clientId, assigned: owned ?? new Map() })),
        offsets: value.lag.partitions
          .filter(({ topic, committedOffset }) => committedOffset >= 0 && parts().controller.image.topicByName(topic))
          .map(({ topic, partition, committedOffset }) => ({ topic, partition, offset: committedOffset }))
      }
    },
    /** The lag of every partition of `topics`. Rejects if a topic does not exist. */
    async partitionLags(group: string, topics: readonly string[], offsets: GroupState['offsets']) {
      const lags = topics.map(topic => {
        const committedOffsets = offsets.flatMap(commit =>
          commit.topic === topic ? [[commit.partition, commit.offset] as const] : []
        )
        return topicLags(context, { group, topic }, new Map(committedOffsets))
      })
      return (await Promise.all(lags)).flat()
    }
  }
}

function requireCoordinator<T>(
  group: string,
  { value, missingBrokers }: { value: T | null; missingBrokers: readonly number[] }
): T | null {
  if (value !== null || missingBrokers.length === 0) return value
  throw new Error(`the coordinator of group ${group} is unavailable (broker ${missingBrokers.join(', ')})`)
}

async function topicLags(
  context: AgentContext,
  { group, topic }: { readonly group: string; readonly topic: string },
  committedOffsets: ReadonlyMap<number, number>
): Promise<PartitionLag[]> {
  const { data, lag } = context.parts()
  const partitions = partitionsOf(context, topic).indexes
  // The offset lookup also waits until the high watermark covers the records acknowledged with acks=1.
  const endOffsets = await data.reader.offsets({ topic, partitions, timestamp: null }, { timeoutMs: LEADER_TIMEOUT_MS })
  const queries = partitions.map(partition => ({
    group,
    topic,
    partition,
    committedOffset: committedOffsets.get(partition) ?? 0
  }))
  const backlogs = await lag.backlogs.measure(queries, COUNT_ONLY)
  return endOffsets.map((end, partition) => ({
    topic,
    partition,
    committedOffset: committedOffsets.get(partition) ?? null,
    backlog: end instanceof Error ? null : (backlogs[partition] ?? null),
    hasOpenTransaction: !(end instanceof Error) && end.lastStableOffset < end.highWatermark
  }))
}
