// Message schemas of MoveMirrorGroup (1032), which Kafka does not have.
import { api, boolean, type Message, message, responseTo, string } from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

const moveMirrorGroupRequest = message({
  name: 'MoveMirrorGroupRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('name'), string('groupId'), boolean('isForced', { fallback: false })]
})
const moveMirrorGroupResponse = responseTo(moveMirrorGroupRequest, [...RESULT])
export type MoveMirrorGroupRequest = Message<typeof moveMirrorGroupRequest>
export type MoveMirrorGroupResponse = Message<typeof moveMirrorGroupResponse>

export const moveMirrorGroupApi = api(1032, moveMirrorGroupRequest, moveMirrorGroupResponse)
