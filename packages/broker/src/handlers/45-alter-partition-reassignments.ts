// Handles AlterPartitionReassignments and ApplyReplicaPlan v0–1, which start or cancel partition reassignments.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { alterPartitionReassignmentsApi, applyReplicaPlanApi, Errors } from '@streambus/protocol'
import type { Reassignment } from '../controller/cluster-commands.ts'
import { originalReplicas } from '../controller/reassignment.ts'
import { type ErrorFields, partitionErrorFields, standardError } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'

type ReassignmentServices = Services<'cluster' | 'image'>
type ReassignmentApi = typeof alterPartitionReassignmentsApi

export function alterPartitionReassignmentsHandler(services: ReassignmentServices): HandlerOf<ReassignmentApi> {
  return reassignmentHandler(services, alterPartitionReassignmentsApi, { isExplicit: true })
}

export function applyReplicaPlanHandler(services: ReassignmentServices): HandlerOf<ReassignmentApi> {
  return reassignmentHandler(services, applyReplicaPlanApi, { isExplicit: false })
}

function reassignmentHandler(
  services: ReassignmentServices,
  api: ReassignmentApi,
  origin: Pick<Reassignment, 'isExplicit'>
): HandlerOf<ReassignmentApi> {
  const { cluster, image } = services
  /** Returns an error if the reassignment changes the replication factor. */
  const replicationFactorError = ({ topicId, index, replicas }: Reassignment): ErrorFields | null => {
    const partition = image.topicById(topicId)?.partitions[index]
    if (partition === undefined || replicas === null) return null
    const count = originalReplicas(partition).length
    if (replicas.length === count) return null
    const errorMessage = `the reassignment would change the replication factor from ${count} to ${replicas.length}, which the request does not allow`
    return { errorCode: Errors.INVALID_REPLICATION_FACTOR.code, errorMessage }
  }
  return handler(api, async ({ topics, allowReplicationFactorChange }, { access }) => {
    if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) {
      return { allowReplicationFactorChange, ...standardError('CLUSTER_AUTHORIZATION_FAILED'), responses: [] }
    }
    const requests = topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex: index, replicas }) => {
        return { topic: name, reassignment: { topicId: image.topicByName(name)?.id ?? '', index, replicas, ...origin } }
      })
    )
    const problems = requests.map(({ reassignment }) =>
      allowReplicationFactorChange ? null : replicationFactorError(reassignment)
    )
    const validReassignments = requests.filter((_, i) => problems[i] === null).map(({ reassignment }) => reassignment)
    const errors = (await cluster.reassign(validReassignments)).values()
    const results = requests.map(({ topic, reassignment }, i) => {
      const error = problems[i] ?? partitionErrorFields(errors.next().value)
      return { topic, response: { partitionIndex: reassignment.index, ...error } }
    })
    const byTopic = Map.groupBy(results, ({ topic }) => topic)
    const responses = Array.from(byTopic, ([name, entries]) => {
      return { name, partitions: entries.map(({ response }) => response) }
    })
    return { allowReplicationFactorChange, errorCode: Errors.NONE.code, errorMessage: null, responses }
  })
}
