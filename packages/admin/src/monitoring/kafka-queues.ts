// Reads job queues (share groups) through the Kafka protocol: their workers (members), start offsets and backlog.
import {
  describeShareGroups,
  fetchShareOffsets,
  listGroups,
  MissingBrokers,
  type ShareGroupDescription,
  type ShareOffset
} from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import { unknownQueueError } from '../groups/delete-groups.ts'
import { byTopicAndPartition } from '../groups/partition-lag.ts'
import type { Queue, QueueDetails, QueueReader } from './queues.ts'

const UNKNOWN_STATS = {
  runnable: null,
  jobs: null,
  oldestAgeSeconds: null,
  retentionHeadroomSeconds: null,
  totals: null
}

type Group = ShareGroupDescription & { readonly offsets: readonly ShareOffset[] }

export function kafkaQueues(cluster: ClusterClient): QueueReader {
  return {
    async list() {
      const missingBrokers = new MissingBrokers()
      const groups = await listGroups(cluster, missingBrokers)
      const ids = groups.flatMap(({ groupId, type }) => (type === 'share' ? [groupId] : []))
      return { queues: (await readGroups(cluster, ids)).map(summary), missingBrokers: missingBrokers.ids }
    },
    async describe(groupIds) {
      const groups = await readGroups(cluster, groupIds)
      const unknownId = groupIds.find(id => !groups.some(({ groupId }) => groupId === id))
      if (unknownId !== undefined) throw unknownQueueError(unknownId)
      return { queues: groups.map(details), missingBrokers: [] }
    }
  }
}

/** The share groups that exist, in the order of `groupIds`. */
async function readGroups(cluster: ClusterClient, groupIds: readonly string[]): Promise<Group[]> {
  const groups = new Map((await describeShareGroups(cluster, groupIds)).map(each => [each.groupId, each]))
  const sortedOffsets = (await fetchShareOffsets(cluster, [...groups.keys()])).sort(byTopicAndPartition)
  const offsets = Map.groupBy(sortedOffsets, ({ groupId }) => groupId)
  return groupIds
    .flatMap(id => groups.get(id) ?? [])
    .map(group => ({ ...group, offsets: offsets.get(group.groupId) ?? [] }))
}

function summary({ groupId, groupState, members, offsets }: Group): Queue {
  const knownBacklog = offsets.reduce((sum, { lag }) => sum + (lag ?? 0), 0)
  const unknownPartitions = offsets.filter(({ lag }) => lag === null).length
  return {
    group: groupId,
    state: groupState,
    topics: [...new Set(offsets.map(({ topic }) => topic))],
    workers: members.length,
    // An empty offset list does not mean a backlog of 0: the response omits topics that the principal may not describe.
    backlog: unknownPartitions === 0 && offsets.length > 0 ? knownBacklog : null,
    ...UNKNOWN_STATS,
    knownBacklog,
    unknownPartitions
  }
}

function details(group: Group): QueueDetails {
  return {
    ...summary(group),
    members: group.members.map(({ memberId, clientId, clientHost, subscribedTopicNames: topics }) => {
      return { memberId, clientId, clientHost, topics }
    }),
    partitions: group.offsets.map(({ topic, partition, startOffset, lag }) => {
      return { topic, partition, startOffset, endOffset: null, backlog: lag, ...UNKNOWN_STATS }
    }),
    settings: null
  }
}
