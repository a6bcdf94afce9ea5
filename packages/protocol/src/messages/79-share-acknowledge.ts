// Tables of the ShareAcknowledge request and response.
import {
  api,
  array,
  boolean,
  int16,
  int32,
  int64,
  type Message,
  message,
  string,
  struct,
  uuid
} from '../schema/index.ts'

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
    array('topics', [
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
  ]
})
export type ShareAcknowledgeRequest = Message<typeof shareAcknowledgeRequest>

/** One error code per partition, for all its acknowledgements. */
const shareAcknowledgeResponse = message({
  name: 'ShareAcknowledgeResponse',
  versions: '1-2',
  flexible: '0+',
  fields: [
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
    array('nodeEndpoints', [
      int32('nodeId'),
      string('host'),
      int32('port'),
      string('rack', { nullable: '0+', fallback: null })
    ])
  ]
})
export type ShareAcknowledgeResponse = Message<typeof shareAcknowledgeResponse>

export const shareAcknowledgeApi = api(79, shareAcknowledgeRequest, shareAcknowledgeResponse)
