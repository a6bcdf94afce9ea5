// Message schemas of ShareFetch (78) and ShareAcknowledge (79). Tags from 10,000 on are StreamBus extensions, which
// other brokers ignore.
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
      array('acknowledgeTypes', 'int8'),
      // With `release` or `reject`: why the processing failed. If this acknowledgement ends a record, its dead letter
      // gets both texts, truncated to ERROR_MESSAGE_BYTES_MAX and ERROR_STACK_BYTES_MAX. Requires `hasJobControl`.
      string('errorMessage', { tag: 10_000 }),
      string('errorStack', { tag: 10_001 }),
      // With `release` only: deliver the records again after this time, 0 to DUE_AHEAD_MS_MAX, and do not count this
      // attempt. It is a duration, so that the two clocks need not agree. Requires `hasJobControl`. If retention could
      // delete a record first, the partition fails with POLICY_VIOLATION and a message for the user: as with any error,
      // none of its acknowledgements is applied, and the member keeps its locks.
      int64('retryDelayMs', { tag: 10_002, fallback: -1, clamped: true })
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
    array('forgottenTopicsData', [uuid('topicId'), array('partitions', 'int32')]),
    // Asks for the tagged top-level fields in the response to this request.
    boolean('includeGroupInfo', { tag: 10_000 }),
    // The member follows the rule at `isSuspect` for the records that this request acquires.
    boolean('isolatesSuspects', { tag: 10_001 })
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
      array('acquiredRecords', [
        int64('firstOffset'),
        int64('lastOffset'),
        int16('deliveryCount'),
        // Set only with `isolatesSuspects` and `hasJobControl`. A delivery is *lost* if its session closes or its lock
        // expires without an acknowledgement. A record is a *suspect* after two lost deliveries in a row, so a single
        // crash makes none. A suspect is the only record in its response, and the member runs it alone:
        // 1. It stops fetching, starts nothing else, and waits for its running records. It may keep other locks.
        // 2. It acknowledges the suspect as `isolated`, and runs it once the broker has confirmed that.
        // 3. It starts nothing else until the suspect's final acknowledgement has a result.
        // In return, a lost delivery that was not `isolated` does not count as an attempt if the record is a suspect or
        // on its last attempt. So a record that crashes every worker runs at most twice more than the delivery limit.
        // A member may also send `isolated` for any other record that it runs alone, to avoid those extra runs.
        // After 100 lost deliveries in a row each one counts, so that a record ends even if no member isolates it.
        boolean('isSuspect', { tag: 10_000 })
      ])
    ])
  ]),
  NODE_ENDPOINTS,
  // The group's share.delivery.count.limit. It is 0 after a top-level error, without `includeGroupInfo`, and from a
  // broker without these extensions; the next two fields are then false.
  int16('deliveryCountLimit', { tag: 10_000 }),
  // Whether locks survive a disconnect and a failover, until they expire.
  boolean('keepsLocks', { tag: 10_001 }),
  // Whether the cluster's metadata.version allows error texts, `retryDelayMs` and suspects.
  boolean('hasJobControl', { tag: 10_002 })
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
