// Message schemas of ShareFetch (78) and ShareAcknowledge (79).
import {
  api,
  array,
  boolean,
  int8,
  int16,
  int32,
  int64,
  type Message,
  message,
  records,
  responseTo,
  string,
  struct,
  uuid
} from '../schema/index.ts'

const ACKNOWLEDGED_TOPICS = array('topics', [
  uuid('topicId'),
  array('partitions', [
    int32('partitionIndex'),
    array('acknowledgementBatches', [
      int64('firstOffset', { clamped: true }),
      int64('lastOffset', { clamped: true }),
      array('acknowledgeTypes', 'int8')
    ])
  ])
])

const NODE_ENDPOINTS = array('nodeEndpoints', [
  int32('nodeId'),
  string('host'),
  int32('port'),
  string('rack', { nullable: '0+', fallback: null })
])

/**
 * Acquires records, and acknowledges earlier ones. Session epoch 0 opens the share session and −1 closes it.
 * Acquire mode: 0 batch-optimized, 1 record limit. A batch has one `AcknowledgeType` for all its offsets, or one each.
 */
const shareFetchRequest = message({
  name: 'ShareFetchRequest',
  versions: '1-2',
  flexible: '0+',
  fields: [
    string('groupId', { nullable: '0+', fallback: null }),
    string('memberId', { nullable: '0+' }),
    int32('shareSessionEpoch'),
    int32('maxWaitMs'),
    int32('minBytes'),
    int32('maxBytes', { fallback: 0x7fffffff }),
    int32('maxRecords'),
    int32('batchSize'),
    int8('shareAcquireMode', { since: 2, fallback: 0, ignorable: true }),
    boolean('isRenewAck', { since: 2, fallback: false }),
    ACKNOWLEDGED_TOPICS,
    array('forgottenTopicsData', [uuid('topicId'), array('partitions', 'int32')])
  ]
})
export type ShareFetchRequest = Message<typeof shareFetchRequest>

/** `records` may hold more than `acquiredRecords` lists; the client skips the rest. */
const shareFetchResponse = responseTo(shareFetchRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+', fallback: null }),
  int32('acquisitionLockTimeoutMs'),
  array('responses', [
    uuid('topicId'),
    array('partitions', [
      int32('partitionIndex'),
      int16('errorCode'),
      string('errorMessage', { nullable: '0+', fallback: null }),
      int16('acknowledgeErrorCode'),
      string('acknowledgeErrorMessage', { nullable: '0+', fallback: null }),
      struct('currentLeader', [int32('leaderId'), int32('leaderEpoch')]),
      records('records'),
      array('acquiredRecords', [int64('firstOffset'), int64('lastOffset'), int16('deliveryCount')])
    ])
  ]),
  NODE_ENDPOINTS
])
export type ShareFetchResponse = Message<typeof shareFetchResponse>

export const shareFetchApi = api(78, shareFetchRequest, shareFetchResponse)

/** Acknowledges records without acquiring more. Session epoch −1 closes the share session. */
const shareAcknowledgeRequest = message({
  name: 'ShareAcknowledgeRequest',
  versions: '1-2',
  flexible: '0+',
  fields: [
    string('groupId', { nullable: '0+', fallback: null }),
    string('memberId', { nullable: '0+' }),
    int32('shareSessionEpoch'),
    boolean('isRenewAck', { since: 2, fallback: false }),
    ACKNOWLEDGED_TOPICS
  ]
})
export type ShareAcknowledgeRequest = Message<typeof shareAcknowledgeRequest>

/** One error code per partition, for all its acknowledgements. */
const shareAcknowledgeResponse = responseTo(shareAcknowledgeRequest, [
  int32('throttleTimeMs', { fallback: 0 }),
  int16('errorCode'),
  string('errorMessage', { nullable: '0+', fallback: null }),
  int32('acquisitionLockTimeoutMs', { since: 2, ignorable: true }),
  array('responses', [
    uuid('topicId'),
    array('partitions', [
      int32('partitionIndex'),
      int16('errorCode'),
      string('errorMessage', { nullable: '0+', fallback: null }),
      struct('currentLeader', [int32('leaderId'), int32('leaderEpoch')])
    ])
  ]),
  NODE_ENDPOINTS
])
export type ShareAcknowledgeResponse = Message<typeof shareAcknowledgeResponse>

export const shareAcknowledgeApi = api(79, shareAcknowledgeRequest, shareAcknowledgeResponse)
