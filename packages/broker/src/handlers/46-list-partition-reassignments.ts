// Handles ListPartitionReassignments v0: lists the reassignments in progress.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { Errors, listPartitionReassignmentsApi } from '@streambus/protocol'
import { isReassigning } from '../controller/reassignment.ts'
import type { PartitionImage, TopicImage } from '../metadata/image.ts'
import { standardError } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

export function listPartitionReassignmentsHandler({
  image
}: Services<'image'>): HandlerOf<typeof listPartitionReassignmentsApi> {
  const reassignmentsOf = (topic: TopicImage | undefined, isRequested: (index: number) => boolean) => {
    const partitions =
      topic?.partitions.filter(partition => isReassigning(partition) && isRequested(partition.index)) ?? []
    return partitions.length === 0 || topic === undefined
      ? []
      : [{ name: topic.name, partitions: partitions.map(describeReassignment) }]
  }
  return handler(listPartitionReassignmentsApi, ({ topics }, { access }) => {
    if (!access.isAllowed('DESCRIBE', 'CLUSTER', CLUSTER_NAME)) {
      return { ...standardError('CLUSTER_AUTHORIZATION_FAILED'), topics: [] }
    }
    const reassigningTopics =
      topics?.flatMap(({ name, partitionIndexes }) => {
        const requestedIndexes = new Set(partitionIndexes)
        return reassignmentsOf(image.topicByName(name), index => requestedIndexes.has(index))
      }) ?? [...image.topics()].flatMap(topic => reassignmentsOf(topic, () => true))
    return { errorCode: Errors.NONE.code, errorMessage: null, topics: reassigningTopics }
  })
}

function describeReassignment({ index, replicas, adding = [], removing = [] }: PartitionImage) {
  // A replica added by a superseded reassignment is in both `adding` and `removing`, but Kafka's tools expect the two
  // lists to be disjoint.
  const addingReplicas = adding.filter(nodeId => !removing.includes(nodeId))
  return { partitionIndex: index, replicas, addingReplicas, removingReplicas: removing }
}
