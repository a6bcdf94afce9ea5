// Message schemas of ListDeletedTopics (1015), UndeleteTopic (1016) and PurgeTopic (1017). They are not Kafka APIs.
import {
  api,
  array,
  boolean,
  fields,
  int32,
  int64,
  type Message,
  message,
  responseTo,
  string,
  uuid
} from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

const VERSIONS = { versions: '0', flexible: '0+' } as const
/** Several deleted topics can have the same name, so the id selects one. The name is what ACLs authorize. */
const TOPIC = fields(string('name'), uuid('topicId'))

const listDeletedTopicsRequest = message({
  name: 'ListDeletedTopicsRequest',
  ...VERSIONS,
  fields: [array('leavingBrokers', 'int32', { tag: 0 })]
})

/**
 * `retentionMs` applies to the next deletion. `sizeBytes` covers all replicas. It and `incompletePartitions`, which
 * have no replica with all committed records, do not count the files on `missingBrokers`. `topicsAtRisk` names the
 * topics with a partition whose last complete replica is on `leavingBrokers`. It is null if the request has none, or if
 * the broker does not know that field.
 */
const listDeletedTopicsResponse = responseTo(listDeletedTopicsRequest, [
  ...RESULT,
  int64('retentionMs'),
  array('missingBrokers', 'int32'),
  array('topics', [
    ...TOPIC,
    int32('partitionCount'),
    int64('deletedMs'),
    int64('expiresMs'),
    int64('sizeBytes'),
    array('incompletePartitions', 'int32')
  ]),
  array('topicsAtRisk', 'string', { tag: 0, nullable: '0+', fallback: null })
])
export type ListDeletedTopicsResponse = Message<typeof listDeletedTopicsResponse>

export const listDeletedTopicsApi = api(1015, listDeletedTopicsRequest, listDeletedTopicsResponse)

/** Unless `replacedId` is zero, it identifies the topic that has `newName` now, which is deleted in the same step. */
const undeleteTopicRequest = message({
  name: 'UndeleteTopicRequest',
  ...VERSIONS,
  fields: [...TOPIC, string('newName'), uuid('replacedId'), boolean('allowIncomplete'), boolean('validateOnly')]
})

export const undeleteTopicApi = api(1016, undeleteTopicRequest, responseTo(undeleteTopicRequest, [...RESULT]))

const purgeTopicRequest = message({ name: 'PurgeTopicRequest', ...VERSIONS, fields: [...TOPIC] })

export const purgeTopicApi = api(1017, purgeTopicRequest, responseTo(purgeTopicRequest, [...RESULT]))
