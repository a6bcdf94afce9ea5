// Describes the changes of consumer groups and share groups. offset-resets.ts handles OffsetCommit.
import { detail, type EventDetail } from '@streambus/diagnosis/history'
import {
  alterScheduleApi,
  alterShareGroupOffsetsApi,
  controlJobApi,
  deleteGroupsApi,
  deleteShareGroupOffsetsApi,
  Errors,
  offsetDeleteApi,
  resolveDeadJobsApi,
  restoreGroupOffsetsApi,
  restoreQueueStateApi
} from '@streambus/protocol'
import {
  type AuditedApi,
  auditedApi,
  CHANGES_MAX,
  type ChangeFacts,
  changed,
  factsOf,
  partitionResults,
  takeFirst
} from './change-describer.ts'

/** The maximum number of offsets that the deletion of a group lists. An event has no room for more. */
const DELETED_OFFSETS_MAX = 200

export interface OffsetChange {
  readonly topic: string
  readonly partition: number
  /** Null if there was no offset, or it is unknown. */
  readonly from: number | null
  /** Null if the offset is deleted. */
  readonly to: number | null
}

export function offsetDetail({ topic, partition, from, to }: OffsetChange): EventDetail {
  return { ...changed(`${topic}-${partition}`, from, to), about: { kind: 'topic', name: topic } }
}

function ofTopic(text: string, topic: string): EventDetail {
  return detail(text, { about: { kind: 'topic', name: topic } })
}

function resetFacts(...args: Parameters<typeof factsOf>): ChangeFacts {
  return { ...factsOf(...args), kind: 'offset-reset' }
}

export const GROUP_CHANGES: readonly AuditedApi[] = [
  auditedApi(
    offsetDeleteApi,
    function* ({ groupId, topics }, { current }) {
      const offsets = current?.offsets(groupId)
      for (const { name: topic, partitions } of topics) {
        for (const { partitionIndex: partition } of partitions) {
          const from = offsets?.get(topic)?.get(partition)?.offset ?? null
          const facts = resetFacts(
            'group',
            groupId,
            'offsets deleted',
            offsetDetail({ topic, partition, from, to: null })
          )
          const name = `${topic}-${partition}`
          yield [name, `group ${groupId}: offset of ${name} deleted`, from === null ? undefined : facts]
        }
      }
    },
    ({ topics }) => partitionResults(topics)
  ),
  auditedApi(
    alterShareGroupOffsetsApi,
    function* ({ groupId, topics, ifUnset }, { current }) {
      for (const { topicName: topic, partitions } of topics) {
        for (const { partitionIndex: partition, startOffset: to } of partitions) {
          const from = current?.shareStartOffset(groupId, topic, partition) ?? null
          const facts = resetFacts('queue', groupId, 'offsets reset', offsetDetail({ topic, partition, from, to }))
          const name = `${topic}-${partition}`
          // The history omits a request with `ifUnset`, which a queue sends at every start.
          yield [name, `share group ${groupId}: start offset of ${name} set to ${to}`, ifUnset ? undefined : facts]
        }
      }
    },
    ({ responses }) => partitionResults(responses.map(({ topicName, partitions }) => ({ name: topicName, partitions })))
  ),
  auditedApi(
    deleteShareGroupOffsetsApi,
    ({ groupId, topics }) =>
      topics.map(({ topicName }) => [
        topicName,
        `share group ${groupId}: offsets of ${topicName} deleted`,
        resetFacts('queue', groupId, 'offsets deleted', ofTopic(topicName, topicName))
      ]),
    ({ responses }) => responses.map(({ topicName, errorCode }) => [topicName, errorCode])
  ),
  auditedApi(
    deleteGroupsApi,
    function* ({ groupsNames }, { current }) {
      function* offsetsOf(groupId: string): Generator<EventDetail> {
        for (const [topic, partitions] of current?.offsets(groupId) ?? []) {
          for (const [partition, { offset }] of partitions)
            yield offsetDetail({ topic, partition, from: offset, to: null })
        }
      }
      let budget = CHANGES_MAX
      for (const name of groupsNames) {
        const countMax = Math.max(0, Math.min(DELETED_OFFSETS_MAX, budget))
        const offsets = takeFirst(offsetsOf(name), countMax + 1)
        budget -= offsets.length
        const more = offsets.length > countMax ? [detail('The group had more offsets.')] : []
        yield [name, `group ${name}: deleted`, factsOf('group', name, 'deleted', ...more, ...offsets)]
      }
    },
    ({ results }) => results.map(({ groupId, errorCode }) => [groupId, errorCode])
  ),
  auditedApi(restoreGroupOffsetsApi, ({ groupId, topicId }, { image }) => {
    const topic = image.topicById(topicId)?.name ?? topicId
    const facts = resetFacts('group', groupId, 'offsets restored', ofTopic(topic, topic))
    return [[groupId, `group ${groupId}: offsets restored in topic ${topic}`, facts]]
  }),
  auditedApi(restoreQueueStateApi, ({ groupId, topicId }, { image }) => {
    const topic = image.topicById(topicId)?.name ?? topicId
    const facts = factsOf('queue', groupId, 'state restored', ofTopic(`topic ${topic}`, topic))
    return [[groupId, `group ${groupId}: queue state restored in topic ${topic}`, facts]]
  }),
  // Only an operator's cancellations and moves are audited. An application's are ordinary work, like commits.
  auditedApi(
    controlJobApi,
    ({ groupId, topic, partitions, jobId, offset, cancel, runAtMs, isAdministrative }) => {
      if (!isAdministrative || (!cancel && runAtMs < 0)) return []
      const time = runAtMs === 0 ? 'now' : (new Date(runAtMs).toJSON() ?? runAtMs)
      const job = jobId ?? `${partitions[0]}:${offset}`
      const action = cancel ? 'cancelled' : `moved to ${time}`
      const facts = factsOf(
        'queue',
        groupId,
        `job ${cancel ? 'cancelled' : 'moved'}`,
        ofTopic(`job ${job} of topic ${topic} ${action}`, topic)
      )
      return [[0, `group ${groupId}: job ${job} of topic ${topic} ${action}`, facts]]
    },
    ({ errorCode, cancelledCount, moveResult }) =>
      errorCode !== 0 || cancelledCount > 0 || moveResult === 'moved' ? [] : [[0, Errors.INVALID_RECORD_STATE.code]]
  ),
  auditedApi(resolveDeadJobsApi, ({ groupId, topic, action, isAll, spans }) => {
    if (action !== 'retry' && action !== 'discard') return []
    const [first] = spans
    const some = spans.length === 1 ? `dead job ${first?.partition}:${first?.fromOffset}` : `${spans.length} dead jobs`
    const done = action === 'retry' ? 'retried' : 'discarded'
    const text = `${isAll ? 'all dead jobs' : some} of topic ${topic} ${done}`
    return [[0, `group ${groupId}: ${text}`, factsOf('queue', groupId, `dead jobs ${done}`, ofTopic(text, topic))]]
  }),
  auditedApi(alterScheduleApi, ({ groupId, topic, name, definition }) => {
    const action = definition === null ? 'removed' : 'declared'
    const facts = factsOf('queue', groupId, `schedule ${name} ${action}`, ofTopic(`topic ${topic}`, topic))
    return [[0, `group ${groupId}: schedule ${name} of topic ${topic} ${action}`, facts]]
  })
]
