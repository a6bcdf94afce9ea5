// Tables of the DeleteShareGroupOffsets request and response.
import { api, array, int16, int32, type Message, message, string, uuid } from '../schema/index.ts'

/** Deletes the state of whole topics from a share group that has no members. */
export const deleteShareGroupOffsetsRequest = message({
  name: 'DeleteShareGroupOffsetsRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('groupId'), array('topics', [string('topicName')])]
})
export type DeleteShareGroupOffsetsRequest = Message<typeof deleteShareGroupOffsetsRequest>

/** An error for the group, or one result per topic. */
export const deleteShareGroupOffsetsResponse = message({
  name: 'DeleteShareGroupOffsetsResponse',
  versions: '0',
  flexible: '0+',
  fields: [
    int32('throttleTimeMs', { fallback: 0 }),
    int16('errorCode'),
    string('errorMessage', { nullable: '0+', fallback: null }),
    array('responses', [
      string('topicName'),
      uuid('topicId'),
      int16('errorCode'),
      string('errorMessage', { nullable: '0+', fallback: null })
    ])
  ]
})
export type DeleteShareGroupOffsetsResponse = Message<typeof deleteShareGroupOffsetsResponse>

export const deleteShareGroupOffsetsApi = api({
  key: 92,
  name: 'DeleteShareGroupOffsets',
  request: deleteShareGroupOffsetsRequest,
  response: deleteShareGroupOffsetsResponse
})
