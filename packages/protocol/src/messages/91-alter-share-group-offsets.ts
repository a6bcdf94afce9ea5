// Tables of the AlterShareGroupOffsets request and response.
import { api, array, int16, int32, int64, type Message, message, string, uuid } from '../schema/index.ts'

/** Sets the start offsets of a share group that has no members. */
export const alterShareGroupOffsetsRequest = message({
  name: 'AlterShareGroupOffsetsRequest',
  versions: '0',
  flexible: '0+',
  fields: [
    string('groupId'),
    array('topics', [
      string('topicName'),
      array('partitions', [int32('partitionIndex'), int64('startOffset', { clamped: true })])
    ])
  ]
})
export type AlterShareGroupOffsetsRequest = Message<typeof alterShareGroupOffsetsRequest>

/** An error for the group, or one result per partition. */
export const alterShareGroupOffsetsResponse = message({
  name: 'AlterShareGroupOffsetsResponse',
  versions: '0',
  flexible: '0+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+', fallback: null }),
    array('responses', [
      string('topicName'),
      uuid('topicId'),
      array('partitions', [
        int32('partitionIndex'),
        int16('errorCode'),
        string('errorMessage', { nullable: '0+', fallback: null })
      ])
    ])
  ]
})
export type AlterShareGroupOffsetsResponse = Message<typeof alterShareGroupOffsetsResponse>

export const alterShareGroupOffsetsApi = api({
  key: 91,
  name: 'AlterShareGroupOffsets',
  request: alterShareGroupOffsetsRequest,
  response: alterShareGroupOffsetsResponse
})
