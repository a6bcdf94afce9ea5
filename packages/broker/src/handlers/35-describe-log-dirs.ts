// Handles DescribeLogDirs v1–5: shows the log directories, their free space and their partitions. v3: a top-level
// error. v4: the size of the volume. v5: cordoned directories, which this broker never has.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { type DescribeLogDirsRequest, describeLogDirsApi, Errors } from '@streambus/protocol'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { LogDirPartition, Services } from './services.ts'

type TopicResponse = ResponseOf<typeof describeLogDirsApi>['results'][number]['topics'][number]

export function describeLogDirsHandler(services: Services<'logDirs'>): HandlerOf<typeof describeLogDirsApi> {
  return handler(describeLogDirsApi, (request, { access }) => {
    if (!access.isAllowed('DESCRIBE', 'CLUSTER', CLUSTER_NAME)) {
      return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code, results: [] }
    }
    const isRequested = filterOf(request)
    const results = services.logDirs().map(({ path, errorCode, totalBytes, usableBytes, partitions }) => {
      return { errorCode, logDir: path, totalBytes, usableBytes, topics: byTopic(partitions.filter(isRequested)) }
    })
    return { results }
  })
}

/** Returns a filter for the requested partitions. A null topic list matches all partitions. */
function filterOf({ topics }: DescribeLogDirsRequest): (partition: LogDirPartition) => boolean {
  if (topics === null) return () => true
  const indexesByTopic = new Map<string, Set<number>>()
  for (const { topic, partitions } of topics) {
    const indexes = indexesByTopic.get(topic) ?? new Set()
    for (const index of partitions) indexes.add(index)
    indexesByTopic.set(topic, indexes)
  }
  return ({ topic, partition }) => indexesByTopic.get(topic)?.has(partition) === true
}

function byTopic(partitions: readonly LogDirPartition[]): TopicResponse[] {
  const topics = new Map<string, TopicResponse['partitions'][number][]>()
  for (const { topic, partition, sizeBytes, offsetLag, isFuture } of partitions) {
    const responses = topics.get(topic) ?? []
    responses.push({ partitionIndex: partition, partitionSize: sizeBytes, offsetLag, isFutureKey: isFuture })
    topics.set(topic, responses)
  }
  return [...topics].map(([name, responses]) => ({ name, partitions: responses }))
}
