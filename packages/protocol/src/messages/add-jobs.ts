// Message schemas of AddJobs (1020), which is not a Kafka API: a Produce request for jobs with ids or due times.
import { api, array, int32, int64, type Message, message, records, responseTo, string } from '../schema/index.ts'
import { RESULT } from './result-fields.ts'

/** The maximum length of a job id in UTF-8. */
export const JOB_ID_BYTES_MAX = 256
/** The topic setting for how long a job id stays known. */
export const JOB_ID_WINDOW_SETTING = 'streambus.job.id.window.ms'
/** The topic setting for the number of partitions over which the ids of keyless jobs are hashed. */
export const JOB_ID_PARTITIONS_SETTING = 'streambus.job.id.partitions'

/** `records` is one uncompressed, non-transactional batch in which no job id repeats. It is written with acks=all. */
const addJobsRequest = message({
  name: 'AddJobsRequest',
  versions: '0',
  flexible: '0+',
  fields: [string('topic'), int32('partition'), int32('timeoutMs'), records('records')]
})

/**
 * A batch is appended whole or not at all. Without an error, `baseOffset` is −1 in two cases, in which the client sends
 * the remaining jobs in a new batch. Either `duplicates` lists the jobs whose ids are known, with the offsets of the
 * committed originals. Or a keyless job's id belongs to another partition, when hashed over `idPartitionCount`, which
 * is otherwise 0.
 */
const addJobsResponse = responseTo(addJobsRequest, [
  ...RESULT,
  array('recordErrors', [int32('batchIndex'), string('batchIndexErrorMessage', { nullable: '0+', fallback: null })]),
  int64('baseOffset'),
  array('duplicates', [int32('batchIndex'), int64('offset')]),
  int32('idPartitionCount')
])
export type AddJobsResponse = Message<typeof addJobsResponse>

export const addJobsApi = api(1020, addJobsRequest, addJobsResponse)
