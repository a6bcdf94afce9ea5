// Message schemas with which `streambus topic restore` fills a topic that is hidden from clients. They are not Kafka
// APIs.
import {
  api,
  array,
  boolean,
  int16,
  int32,
  int64,
  message,
  records,
  responseTo,
  string,
  uuid
} from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

const VERSIONS = { versions: '0', flexible: '0+' } as const

/**
 * Creates a hidden topic. `restoreId` identifies its content: a request with the same id gets the same topic. A setting
 * with `isInherited` is stored only if it differs from this cluster's default.
 */
const beginRequest = message({
  name: 'BeginTopicRestoreRequest',
  ...VERSIONS,
  fields: [
    string('name'),
    string('restoreId'),
    int32('partitionCount'),
    int16('replicationFactor'),
    array('configs', [string('key'), string('value'), boolean('isInherited')]),
    boolean('validateOnly')
  ]
})

export const beginTopicRestoreApi = api(1010, beginRequest, responseTo(beginRequest, [...RESULT, uuid('topicId')]))

const listRequest = message({ name: 'ListTopicRestoresRequest', ...VERSIONS, fields: [] })

/** The hidden topics, with the leader of each partition. `brokerCount` includes fenced brokers. */
const listResponse = responseTo(listRequest, [
  ...RESULT,
  string('clusterId'),
  int32('brokerCount'),
  array('topics', [string('name'), uuid('topicId'), string('restoreId'), array('leaderIds', 'int32')])
])

export const listTopicRestoresApi = api(1011, listRequest, listResponse)

/**
 * Publishes hidden topics atomically, or with `cancel` deletes them. `leaderEpochs` has, for each partition, the epoch
 * of the leader that acknowledged its last AppendBatches request. `cleanupPause` is the value of that topic setting.
 */
const endRequest = message({
  name: 'EndTopicRestoreRequest',
  ...VERSIONS,
  fields: [
    boolean('cancel'),
    array('topics', [uuid('topicId'), array('leaderEpochs', 'int32'), string('cleanupPause')])
  ]
})

export const endTopicRestoreApi = api(1012, endRequest, responseTo(endRequest, [...RESULT]))

/**
 * Appends batches with their own offsets to a hidden topic, whose log must have reached `expectedOffset`. With
 * `endTransactions`, the leader then commits the open transactions of `committedProducerIds` and aborts the others,
 * with markers that have `markerTimestamp`. Finally it raises the log start offset to `logStartOffset`.
 */
const appendRequest = message({
  name: 'AppendBatchesRequest',
  ...VERSIONS,
  fields: [
    uuid('topicId'),
    int32('partitionIndex'),
    int64('expectedOffset'),
    int64('logStartOffset', { fallback: 0 }),
    boolean('endTransactions', { fallback: false }),
    int64('markerTimestamp', { fallback: -1 }),
    array('committedProducerIds', 'int64'),
    records('batches')
  ]
})

/** The log is committed up to `endOffset`, which was its end after the append. */
const appendResponse = responseTo(appendRequest, [...RESULT, int64('endOffset'), int32('leaderEpoch')])

export const appendBatchesApi = api(1013, appendRequest, appendResponse)

/** Sets a group's offsets in a hidden topic. The group may have members, because none can be assigned that topic. */
const offsetsRequest = message({
  name: 'RestoreGroupOffsetsRequest',
  ...VERSIONS,
  fields: [
    string('groupId'),
    boolean('isShareGroup'),
    uuid('topicId'),
    array('offsets', [int32('partition'), int64('offset'), string('metadata')])
  ]
})

export const restoreGroupOffsetsApi = api(1014, offsetsRequest, responseTo(offsetsRequest, [...RESULT]))
