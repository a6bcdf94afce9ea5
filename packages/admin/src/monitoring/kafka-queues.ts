// Reads job queues through the Kafka protocol, which has their workers, start offsets and backlog.
import {
  describeShareGroups,
  fetchShareOffsets,
  listGroups,
  MissingBrokers,
  type ShareGroupDescription,
  type ShareOffset
} from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import { unknownQueue } from '../groups/delete-groups.ts'
import { byTopicAndPartition } from '../groups/partition-lag.ts'
import type { Queue, QueueDetails, QueueReader } from './queues.ts'

const UNKNOWN = { runnable: null, jobs: null, oldestAgeSeconds: null, retentionHeadroomSeconds: null, totals: null }

type Group = ShareGroupDescription & { readonly offsets: readonly ShareOffset[] }

export function kafkaQueues(cluster: ClusterClient): QueueReader {
  return {
    async list() {
      const missing = new MissingBrokers()
      const listed = await listGroups(cluster, missing)
      const ids = listed.flatMap(({ groupId, type }) => (type === 'share' ? [groupId] : []))
      return { queues: (await readGroups(cluster, ids)).map(summary), missingBrokers: missing.ids }
    },
    async describe(groupIds) {
      const groups = await readGroups(cluster, groupIds)
      const absent = groupIds.find(id => !groups.some(({ groupId }) => groupId === id))
      if (absent !== undefined) throw unknownQueue(absent)
      return { queues: groups.map(details), missingBrokers: [] }
    }
  }
}

/** The share groups that exist, in the order of `groupIds`. */
async function readGroups(cluster: ClusterClient, groupIds: readonly string[]): Promise<Group[]> {
  const groups = new Map((await describeShareGroups(cluster, groupIds)).map(each => [each.groupId, each]))
  const all = (await fetchShareOffsets(cluster, [...groups.keys()])).sort(byTopicAndPartition)
  const offsets = Map.groupBy(all, ({ groupId }) => groupId)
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
    // The response omits the topics that the principal may not describe, so no offsets does not mean no jobs.
    backlog: unknownPartitions === 0 && offsets.length > 0 ? knownBacklog : null,
    ...UNKNOWN,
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
      return { topic, partition, startOffset, endOffset: null, backlog: lag, ...UNKNOWN }
    }),
    settings: null
  }
}
