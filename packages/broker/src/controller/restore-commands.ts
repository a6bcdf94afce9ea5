// Ends topic restores: publishes the hidden topics, or deletes them.
import { CLEANUP_PAUSE } from '../config/cleanup-pause.ts'
import { topicConfigProblem } from '../config/topic.ts'
import { isHidden } from '../metadata/hidden-topics.ts'
import type { TopicImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { type ApiError, apiError, NO_ERROR } from './command-queue.ts'
import type { Commands } from './controller.ts'

export interface RestoreEnd {
  readonly topicId: string
  /** For each partition, the epoch of the leader that confirmed that its log is complete. */
  readonly leaderEpochs: readonly number[]
  readonly cleanupPause: string
}

/** Changes all topics or none. Repeating a successful command changes nothing, and succeeds. */
export function endRestores(controller: Commands, ends: readonly RestoreEnd[], isCancel: boolean): Promise<ApiError> {
  return controller.execute(
    isCancel ? 'delete_topic' : 'create_topics',
    () => {
      const records: MetadataRecord[] = []
      for (const [topicId, end] of new Map(ends.map(each => [each.topicId, each]))) {
        const topic = controller.image.topicById(topicId)
        const plan = isCancel ? planCancellation(topic) : planPublication(topic, end)
        if ('errorCode' in plan) return { records: [], respond: () => plan }
        records.push(...plan)
      }
      return { records, respond: () => NO_ERROR }
    },
    rejection => rejection
  )
}

/** Neither deletion protection nor undelete applies, because no client has seen the records. */
function planCancellation(topic: TopicImage | undefined): MetadataRecord[] | ApiError {
  if (topic === undefined) return []
  if (!isHidden(topic)) return apiError('TOPIC_ALREADY_EXISTS', `the restore of ${topic.name} is already complete`)
  return [{ type: 'topic-removed', topicId: topic.id }]
}

function planPublication(topic: TopicImage | undefined, end: RestoreEnd): MetadataRecord[] | ApiError {
  if (topic === undefined) return apiError('INVALID_REQUEST', 'the restore was cancelled, or the topic was deleted')
  if (!isHidden(topic)) return []
  const { name, id: topicId, partitions } = topic
  const problem = topicConfigProblem(CLEANUP_PAUSE, end.cleanupPause)
  if (problem !== null) return apiError('INVALID_CONFIG', problem)
  // After an unclean election, the new leader may lack records.
  if (partitions.some(({ index, leaderEpoch }) => leaderEpoch !== end.leaderEpochs[index]))
    return apiError('FENCED_LEADER_EPOCH', `a partition of ${name} has a new leader`)
  return [
    { type: 'config', resource: 'topic', name, key: CLEANUP_PAUSE, value: end.cleanupPause },
    { type: 'topic-restore', topicId, restoreId: null }
  ]
}
