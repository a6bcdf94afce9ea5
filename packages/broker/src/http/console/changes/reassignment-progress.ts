// Lists the reassignments in progress, with the bytes that their new replicas have copied.
import type { Reassignment, ReassignmentList } from '@streambus/console'
import { isMoving, originalReplicas } from '../../../controller/reassignment.ts'
import { CLUSTER_NAME } from '../../../security/acl/terms.ts'
import { denied, type TaskContext } from './context.ts'
import { targetReplicas, throttleOf } from './reassignments.ts'
import { collectSizes } from './replica-sizes.ts'

const ROWS_MAX = 200

/** `only`: a topic name, or null for all topics. */
export async function listReassignments(context: TaskContext, only: string | null): Promise<ReassignmentList> {
  const { image, principal, isAllowedOverHttp } = context
  const [type, name] = only === null ? (['CLUSTER', CLUSTER_NAME] as const) : (['TOPIC', only] as const)
  if (!isAllowedOverHttp('DESCRIBE', type, name)) throw denied(principal, 'DESCRIBE', type, name)
  const topics = only === null ? [...image.topics()] : [image.topicByName(only) ?? []].flat()
  const moving = topics.flatMap(({ id: topicId, name: topic, partitions }) =>
    partitions.filter(isMoving).map(partition => {
      const [from, to] = [originalReplicas(partition), targetReplicas(partition)]
      const { index, leader } = partition
      return { topicId, topic, index, leader, from, to, adding: to.filter(id => !from.includes(id)) }
    })
  )
  const shown = moving.slice(0, ROWS_MAX)
  const sizes = await collectSizes(
    context.replicaSizes,
    shown.map(each => ({ ...each, brokers: [...new Set([each.leader, ...each.adding])] }))
  )
  const reassignments = shown.map((each): Reassignment => {
    const { topic, index: partition, from, to } = each
    const size = sizes.of(each, each.leader)
    const copies = each.adding.map(id => sizes.of(each, id))
    if (size === null || copies.includes(null)) return { topic, partition, from, to, progress: null }
    const copied = copies.reduce<number>((sum, bytes) => sum + Math.min(size, bytes ?? 0), 0)
    return { topic, partition, from, to, progress: { copied, total: size * copies.length } }
  })
  return { reassignments, total: moving.length, throttle: throttleOf(image), missingBrokers: sizes.missingBrokers }
}
