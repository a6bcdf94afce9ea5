// Message schemas of ControlJob (1021) and CountJobs (1022). They are not Kafka APIs.
import {
  api,
  array,
  boolean,
  bytes,
  fields,
  int16,
  int32,
  int64,
  type Message,
  message,
  responseTo,
  string
} from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

const VERSIONS = { versions: '0', flexible: '0+' } as const
/**
 * The broker must lead all of the partitions. An error in one partition fails the request, because a partial result
 * would look like a complete one.
 */
const QUEUE = fields(string('groupId'), string('topic'), array('partitions', 'int32'))

/**
 * Looks up or cancels the unfinished jobs with `jobId`, latest first, or the job at `offset` if `jobId` is null.
 * Unless `runAtMs` is −1, it instead moves the job at `offset` of one partition to that time; a past time means now.
 * An operator's tool sets `isAdministrative`, so that the change is audited.
 */
const controlJobRequest = message({
  name: 'ControlJobRequest',
  versions: '0-1',
  flexible: '0+',
  fields: [
    ...QUEUE,
    string('jobId', { nullable: '0+' }),
    int64('offset'),
    boolean('cancel'),
    int64('runAtMs', { since: 1, fallback: -1 }),
    boolean('isAdministrative', { tag: 0 })
  ]
})
export type ControlJobRequest = Message<typeof controlJobRequest>

/**
 * A lookup returns the unfinished `jobs`, and a cancellation returns `cancelledCount`. `state` is the name of a count
 * in CountJobs. `dueMs` is −1 unless the job waits for a time. A move returns `moveResult`: `moved`, `running`,
 * `dead` or `notFound`. It fails with INVALID_TIMESTAMP if retention could delete the job first.
 */
const controlJobResponse = responseTo(controlJobRequest, [
  ...RESULT,
  array('jobs', [
    int32('partition'),
    string('state'),
    int16('deliveryCount'),
    int64('dueMs'),
    int64('offset'),
    int64('timestamp'),
    bytes('key', { nullable: '0+' }),
    bytes('value', { nullable: '0+' }),
    array('headers', [string('key'), bytes('value', { nullable: '0+' })])
  ]),
  int32('cancelledCount'),
  string('moveResult', { since: 1, fallback: '' })
])
export type ControlJobResponse = Message<typeof controlJobResponse>

export const controlJobApi = api(1021, controlJobRequest, controlJobResponse)

const countJobsRequest = message({ name: 'CountJobsRequest', ...VERSIONS, fields: [...QUEUE] })
export type CountJobsRequest = Message<typeof countJobsRequest>

/** The unfinished jobs of each partition, by state. The leader has not read the `unclassified` ones. */
const countJobsResponse = responseTo(countJobsRequest, [
  ...RESULT,
  array('partitions', [
    int32('partition'),
    int64('ready'),
    int64('inFlight'),
    int64('delayed'),
    int64('backingOff'),
    int64('blocked'),
    int64('deadLetterPending'),
    int64('unclassified')
  ])
])

export const countJobsApi = api(1022, countJobsRequest, countJobsResponse)
