// Schemas of the OffsetCommit request and response.
import { api, array, int16, int32, int64, type Message, message, responseTo, string, uuid } from '../schema/index.ts'

/** A non-member commits with generation −1 and no member id. Topic ids replace names from version 10. */
export const offsetCommitRequest = message({
  name: 'OffsetCommitRequest',
  versions: '2-10',
  flexible: '8+',
  fields: [
    string('groupId'),
    int32('generationIdOrMemberEpoch', { fallback: -1, ignorable: true }),
    string('memberId', { ignorable: true }),
    string('groupInstanceId', { since: 7, nullable: '0+', fallback: null }),
    int64('retentionTimeMs', { until: 4, fallback: -1, ignorable: true, clamped: true }),
    array('topics', [
      string('name', { until: 9, ignorable: true }),
      uuid('topicId', { since: 10, ignorable: true }),
      array('partitions', [
        int32('partitionIndex'),
        int64('committedOffset', { clamped: true }),
        int32('committedLeaderEpoch', { since: 6, fallback: -1, ignorable: true }),
        string('committedMetadata', { nullable: '0+' })
      ])
    ])
  ]
})
export type OffsetCommitRequest = Message<typeof offsetCommitRequest>

/** Has an error code per partition, and no top-level error. */
export const offsetCommitResponse = responseTo(offsetCommitRequest, [
  int32('throttleTimeMs', { since: 3, fallback: 0, ignorable: true }),
  array('topics', [
    string('name', { until: 9, ignorable: true }),
    uuid('topicId', { since: 10, ignorable: true }),
    array('partitions', [int32('partitionIndex'), int16('errorCode')])
  ])
])
export type OffsetCommitResponse = Message<typeof offsetCommitResponse>

export const offsetCommitApi = api(8, offsetCommitRequest, offsetCommitResponse)
