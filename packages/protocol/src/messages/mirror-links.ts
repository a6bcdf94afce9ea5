// Message schemas of AlterMirror (1028) and ControlMirror (1029), which Kafka does not have.
import { api, array, boolean, int32, int64, type Message, message, responseTo, string } from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

const alterMirrorRequest = message({
  name: 'AlterMirrorRequest',
  versions: '0',
  flexible: '0+',
  fields: [
    string('name'),
    boolean('isNew', { fallback: true }),
    boolean('validateOnly', { fallback: false }),
    // The fields to change in an existing mirror; null means all. Concurrent changes of other fields are kept.
    array('changedFields', 'string', { nullable: '0+', fallback: null }),
    array('bootstrap', 'string'),
    string('credentials', { nullable: '0+', fallback: null }),
    string('topics'),
    string('excludedTopics', { nullable: '0+', fallback: null }),
    string('groups', { fallback: '.*' }),
    string('schemaRegistry', { nullable: '0+', fallback: null }),
    int32('replicationFactor', { fallback: -1 }),
    int64('bytesPerSecond', { fallback: -1 }),
    boolean('copiesAcls', { fallback: true }),
    boolean('copiesQuotas', { fallback: true }),
    boolean('isStandby', { fallback: false })
  ]
})
const alterMirrorResponse = responseTo(alterMirrorRequest, [
  ...RESULT,
  string('sourceClusterId', { fallback: '' }),
  // `outcome` is copied, skipped (by design), denied (an ACL is missing at the source) or failed.
  array('findings', [string('resource'), string('name'), string('outcome'), string('message')])
])
export type AlterMirrorRequest = Message<typeof alterMirrorRequest>
export type AlterMirrorResponse = Message<typeof alterMirrorResponse>

export const alterMirrorApi = api(1028, alterMirrorRequest, alterMirrorResponse)

const controlMirrorRequest = message({
  name: 'ControlMirrorRequest',
  versions: '0',
  flexible: '0+',
  fields: [
    string('name'),
    string('action'),
    array('topics', 'string', { nullable: '0+' }),
    boolean('isForced', { fallback: false })
  ]
})
const controlMirrorResponse = responseTo(controlMirrorRequest, [...RESULT])
export type ControlMirrorRequest = Message<typeof controlMirrorRequest>
export type ControlMirrorResponse = Message<typeof controlMirrorResponse>

export const controlMirrorApi = api(1029, controlMirrorRequest, controlMirrorResponse)
