// Message schemas of PromoteMirror (1031), which Kafka does not have.
import { api, array, boolean, type Message, message, responseTo, string } from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

const promoteMirrorRequest = message({
  name: 'PromoteMirrorRequest',
  versions: '0',
  flexible: '0+',
  fields: [
    string('name'),
    array('topics', 'string', { nullable: '0+' }),
    boolean('isForced', { fallback: false }),
    boolean('validateOnly', { fallback: false })
  ]
})
const promoteMirrorResponse = responseTo(promoteMirrorRequest, [
  ...RESULT,
  // With `validateOnly`, blockers are not an error.
  array('blockers', [string('kind'), string('subject'), string('message')]),
  // The selected topics after the request. A promoted topic has the source's records below `endOffsets`.
  array('topics', [string('name'), string('state'), array('endOffsets', 'int64')])
])
export type PromoteMirrorRequest = Message<typeof promoteMirrorRequest>
export type PromoteMirrorResponse = Message<typeof promoteMirrorResponse>

export const promoteMirrorApi = api(1031, promoteMirrorRequest, promoteMirrorResponse)
