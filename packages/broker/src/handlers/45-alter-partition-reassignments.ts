// Handles AlterPartitionReassignments v0–1: starts or cancels partition reassignments.
import {
  type AlterPartitionReassignmentsRequest,
  type AlterPartitionReassignmentsResponse,
  alterPartitionReassignmentsApi,
  Errors
} from '@streambus/protocol'
import type { ClusterCommands, Reassignment } from '../controller/cluster-commands.ts'
import { originalReplicas } from '../controller/reassignment.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { CLUSTER_NAME } from '../security/acl/terms.ts'
import { byTopic, type PartitionResponse, partitionErrorFields } from './errors.ts'
import type { Handler } from './handler.ts'

export function alterPartitionReassignmentsHandler({
  cluster,
  image
}: {
  readonly cluster: Pick<ClusterCommands, 'reassign'>
  readonly image: MetadataImage
}): Handler<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse> {
  /** Returns an error if the reassignment changes the replication factor. */
  const replicationFactorError = ({ topicId, index, replicas }: Reassignment): PartitionResponse | null => {
    const partition = image.topicById(topicId)?.partitions[index]
    if (partition === undefined || replicas === null) return null
    const count = originalReplicas(partition).length
    if (replicas.length === count) return null
    const errorMessage = `the reassignment would change the replication factor from ${count} to ${replicas.length}, which the request does not allow`
    return { errorCode: Errors.INVALID_REPLICATION_FACTOR.code, errorMessage }
  }
  return {
    api: alterPartitionReassignmentsApi,
    async handle({ topics, allowReplicationFactorChange }, { access }) {
      if (!access.isAllowed('ALTER', 'CLUSTER', CLUSTER_NAME)) {
        const { code: errorCode, message: errorMessage } = Errors.CLUSTER_AUTHORIZATION_FAILED
        return { allowReplicationFactorChange, errorCode, errorMessage, responses: [] }
      }
      const requested = topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex: index, replicas }) => {
          return { topic: name, reassignment: { topicId: image.topicByName(name)?.id ?? '', index, replicas } }
        })
      )
      const problems = requested.map(({ reassignment }) =>
        allowReplicationFactorChange ? null : replicationFactorError(reassignment)
      )
      const valid = requested.filter((_, i) => problems[i] === null).map(({ reassignment }) => reassignment)
      const errors = (await cluster.reassign(valid)).values()
      const results = requested.map(({ topic, reassignment }, i) => {
        return {
          topic,
          response: {
            partitionIndex: reassignment.index,
            ...(problems[i] ?? partitionErrorFields(errors.next().value))
          }
        }
      })
      const responses = byTopic(results).map(([name, partitions]) => ({ name, partitions }))
      return { allowReplicationFactorChange, errorCode: Errors.NONE.code, errorMessage: null, responses }
    }
  }
}
