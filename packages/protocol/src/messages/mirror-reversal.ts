// Message schemas of ReverseMirror (1033), which Kafka does not have.
import { api, type Message, message, responseTo, string } from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

const reverseMirrorRequest = message({
  name: 'ReverseMirrorRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('name')]
})
const reverseMirrorResponse = responseTo(reverseMirrorRequest, [...RESULT])
export type ReverseMirrorRequest = Message<typeof reverseMirrorRequest>
export type ReverseMirrorResponse = Message<typeof reverseMirrorResponse>

export const reverseMirrorApi = api(1033, reverseMirrorRequest, reverseMirrorResponse)
