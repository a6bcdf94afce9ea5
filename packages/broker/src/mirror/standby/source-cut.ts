// Reads one cut of a standby's source, with the protocol that backups use (backup/src/cut/protocol.ts).
import { type CutRequests, groupByLeader, requireLoaded, takeCut } from '@streambus/backup/cut'
import {
  type ClusterMetadata,
  cutOffsetOf,
  type OffsetKind,
  requireStoredCut,
  type SourcePartition,
  type WireSource
} from '@streambus/backup/source'
import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '@streambus/protocol'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import { STANDBY_HOLD } from '../../coordinator/transaction/commit-hold.ts'
import type { TopicCut } from '../../rpc/mirror/cut-shapes.ts'
import type { GroupOffsets, StagedSection } from '../../rpc/mirror/group-shapes.ts'
import type { MirroredTopic } from '../context.ts'
import { isDenied } from '../link/copy-result.ts'

export interface SourceTopicCut {
  /** The topic's id in this cluster. */
  readonly topicId: string
  readonly cut: TopicCut
  /** The source's leader epochs in which the end offsets were read. */
  readonly leaderEpochs: readonly number[]
}

export interface SourceCut {
  /** The cut has every record that the source had committed at this monotonic time. */
  readonly atMs: number
  /** Omits the topics that the source has deleted. */
  readonly topics: readonly SourceTopicCut[]
  /** All topics that the source had after the cut. */
  readonly sourceTopics: ClusterMetadata['topics']
  /** The end offset of the source's `_schemas`; 0 if the mirror copies no schemas, and null if access is denied. */
  readonly schemasEndOffset: number | null
}

export interface SourceCutOptions {
  readonly clock: Clock
  readonly source: WireSource
  readonly topics: readonly MirroredTopic[]
  readonly withSchemas: boolean
  /** The queues' state. It was read before the cut began, so the cut has every record that this state refers to. */
  readonly queues?: readonly StagedSection[] | undefined
  readonly readGroups: () => Promise<readonly GroupOffsets[]>
  /** Receives the time for which the attempt has delayed the source's commits, even if it fails. */
  readonly onHeld: (ms: number) => void
}

type PartitionOffset = SourcePartition & { readonly offset: number }

/** Makes one attempt. Rejects if the offsets may be inconsistent. */
export async function readSourceCut(options: SourceCutOptions): Promise<SourceCut> {
  const { clock, source, withSchemas } = options
  const sourceIds = new Set(options.topics.map(({ mirror }) => mirror.sourceTopicId))
  const metadata = await source.metadata(false)
  let sourceTopics = metadata.topics
  const partitionsOf = ({ topics }: ClusterMetadata): SourcePartition[] =>
    topics
      .filter(
        ({ name, topicId }) =>
          sourceIds.has(topicId) || [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SCHEMAS_TOPIC].includes(name)
      )
      .flatMap(topic => topic.partitions.map((leader, index) => ({ topic, topicId: topic.topicId, index, ...leader })))
  const partitions = partitionsOf(metadata)
  const copied = partitions.filter(({ topicId }) => sourceIds.has(topicId))
  const isSourceStandby = copied.some(partition => cutOffsetOf(partition) >= 0)
  // These offsets may be older than the cut, so they are read before commits are held. An unreachable leader then also
  // fails the attempt before it delays any commit.
  const [starts, stables] = await Promise.all([
    readOffsets(source, copied, 'start'),
    readOffsets(source, copied, 'stable')
  ])
  const atMs = clock.monotonicMs()
  let groups: readonly GroupOffsets[] = []
  let schemasEndOffset: number | null = 0
  const requests: CutRequests<SourcePartition, PartitionOffset, null> = {
    label: 'cut',
    standbyBrokerIds: isSourceStandby ? metadata.standbyBrokerIds : [],
    ...holdRequests(options),
    async readEnds(stepPartitions, step) {
      if (step === 'offsets') groups = await options.readGroups()
      if (step === 'schemas' && withSchemas) schemasEndOffset = await readSchemasEnd(source, stepPartitions)
      return step === 'data' ? readOffsets(source, stepPartitions, 'end') : []
    },
    // Read the metadata again only if the source is itself a standby, whose stored cut may have changed. The caller
    // finds new topics and partitions in `sourceTopics`.
    readMetadata: async () => ({
      metadata: null,
      partitions: isSourceStandby ? partitionsOf(await source.metadata(false)) : partitions
    }),
    currentTopics: async () => (sourceTopics = (await source.metadata(false)).topics)
  }
  const { ends } = await takeCut(requests, partitions)
  const startsById = byTopic(starts)
  const stablesById = byTopic(stables)
  const endsById = byTopic(ends)
  if (ends.length !== copied.length) throw new Error("the source's partitions changed during the cut")
  for (const end of ends) requireStoredCut(end, startsById.get(end.topicId)?.[end.index]?.offset ?? 0, end.offset)
  const groupsById = groupsByTopic(groups)
  const queuesById = options.queues && queuesByTopic(options.queues)
  const topics = options.topics.flatMap(({ id: topicId, mirror: { sourceTopicId } }) => {
    const offsetsIn = (byId: typeof endsById): number[] => byId.get(sourceTopicId)?.map(each => each.offset) ?? []
    const leaderEpochs = endsById.get(sourceTopicId)?.map(each => each.leaderEpoch)
    const cut = {
      startOffsets: offsetsIn(startsById),
      stableOffsets: offsetsIn(stablesById),
      endOffsets: offsetsIn(endsById),
      groups: groupsById.get(topicId) ?? [],
      ...(queuesById && {
        queues: queuesById.get(topicId)?.map(({ groupId, partition, digest }) => ({ groupId, partition, digest })) ?? []
      })
    }
    return leaderEpochs === undefined ? [] : [{ topicId, cut, leaderEpochs }]
  })
  return { atMs, topics, sourceTopics, schemasEndOffset }
}

type HoldRequests = Pick<CutRequests<SourcePartition, never, null>, 'hold' | 'release' | 'abandon' | 'withDeadline'>

function holdRequests({ clock, source, onHeld }: SourceCutOptions): HoldRequests {
  const { holdMsMax } = STANDBY_HOLD
  const startMs = clock.monotonicMs()
  const release = async (brokerIds: readonly number[]): Promise<void> => {
    if (brokerIds.length > 0) onHeld(clock.monotonicMs() - startMs)
    await Promise.all(brokerIds.map(id => source.release(id)))
  }
  return {
    async hold(coordinators) {
      await Promise.all(
        Array.from(coordinators, async ([id, expected]) => requireLoaded(expected, await source.hold(id)))
      )
    },
    release,
    abandon: brokerIds => void release(brokerIds).catch(() => {}),
    withDeadline: async requests =>
      (await waitAtMost(clock, holdMsMax, requests)) ??
      Promise.reject(new Error(`the source did not report its offsets within ${holdMsMax} ms`))
  }
}

async function readOffsets(
  source: WireSource,
  partitions: readonly SourcePartition[],
  kind: OffsetKind
): Promise<PartitionOffset[]> {
  const requests = Array.from(groupByLeader(partitions), async ([leaderId, leaderPartitions]) => {
    const offsets = await source.listOffsets(leaderId, leaderPartitions, kind)
    return leaderPartitions.map((partition, i) => ({ ...partition, offset: offsets[i] as number }))
  })
  return (await Promise.all(requests)).flat()
}

async function readSchemasEnd(source: WireSource, partitions: readonly SourcePartition[]): Promise<number | null> {
  try {
    return (await readOffsets(source, partitions, 'end'))[0]?.offset ?? 0
  } catch (error) {
    if (isDenied(error)) return null
    throw error
  }
}

/** Groups by topic id, in partition order. */
function byTopic<T extends { readonly topicId: string; readonly index: number }>(
  items: readonly T[]
): Map<string, T[]> {
  return Map.groupBy(
    items.toSorted((a, b) => a.index - b.index),
    ({ topicId }) => topicId
  )
}

/** Groups by topic id. The order is fixed, so that equal queues give an equal cut. */
function queuesByTopic(sections: readonly StagedSection[]): Map<string, StagedSection[]> {
  const sorted = sections.toSorted((a, b) =>
    a.groupId === b.groupId ? a.partition - b.partition : a.groupId < b.groupId ? -1 : 1
  )
  return Map.groupBy(sorted, ({ topicId }) => topicId)
}

/** The order is fixed, so that equal offsets give an equal cut, which is not stored again. */
function groupsByTopic(groups: readonly GroupOffsets[]): Map<string, GroupOffsets[]> {
  const result = new Map<string, GroupOffsets[]>()
  for (const group of groups.toSorted((a, b) => (a.groupId < b.groupId ? -1 : 1))) {
    for (const [topicId, offsets] of byTopic(group.offsets)) {
      if (!result.has(topicId)) result.set(topicId, [])
      result.get(topicId)?.push({ ...group, offsets })
    }
  }
  return result
}
