// Message schemas of ExportQueueState (1034) and RestoreQueueState (1035), which Kafka does not have. They carry the
// sections of group-records/queue-sections.ts.
import { api, array, boolean, bytes, fields, int32, message, responseTo, string, uuid } from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

const VERSIONS = { versions: '0', flexible: '0+' } as const
const SECTION = fields(uuid('topicId'), int32('partition'))

/** Reads a share group's sections after `cursor`. A section whose digest is in `knownDigests` has null `bytes`. */
const exportRequest = message({
  name: 'ExportQueueStateRequest',
  ...VERSIONS,
  fields: [string('groupId'), string('cursor'), array('knownDigests', 'string')]
})

/** `isRunning` marks the schedules of a writable topic. `cursor` is null in the last response. */
const exportResponse = responseTo(exportRequest, [
  ...RESULT,
  array('sections', [...SECTION, string('digest'), boolean('isRunning'), bytes('bytes', { nullable: '0+' })]),
  string('cursor', { nullable: '0+' })
])

export const exportQueueStateApi = api(1034, exportRequest, exportResponse)

/** Replaces one section of a share group in a hidden topic. */
const restoreRequest = message({
  name: 'RestoreQueueStateRequest',
  ...VERSIONS,
  fields: [string('groupId'), ...SECTION, bytes('bytes')]
})

export const restoreQueueStateApi = api(1035, restoreRequest, responseTo(restoreRequest, [...RESULT]))
