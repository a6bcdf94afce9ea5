// The batch of an AddJobs request: reads its jobs, checks their ids and due times, and sets their timestamps.
import {
  ADDED_HEADER,
  type ErrorName,
  Errors,
  JOB_ID_BYTES_MAX,
  JOB_ID_HEADER,
  JOB_ID_WINDOW_SETTING
} from '@streambus/protocol'
import {
  type BatchSummary,
  forEachRecord,
  InvalidRecordError,
  isTransactional,
  partitionForKey,
  RecordBatchBuilder,
  type RecordError,
  type RecordInput,
  readCodec
} from '@streambus/protocol/records'
import type { TopicSettings } from '../config/topic.ts'
import type { Leadership } from '../replica/leadership.ts'
import { ID_LIMIT_REMEDY } from './id-index.ts'

/** Bounds the work and the response of one request. A client's batches of 256 KiB have fewer jobs. */
const JOBS_MAX = 40_000
/** Only this many record errors have a message, so that a response is not much larger than its request. */
const MESSAGES_MAX = 100

interface JobRecord extends RecordInput {
  readonly id: Buffer | null
  readonly hasDueTime: boolean
  timestamp: number
}

/** The constructor and the checks throw InvalidRecordError, which lists the jobs at fault. */
export class JobBatch {
  readonly bytes: Buffer
  readonly summary: BatchSummary
  /** The id of each job, or null if it has none. */
  readonly ids: readonly (Buffer | null)[]
  readonly #records: JobRecord[] = []

  constructor(leader: Leadership, bytes: Buffer) {
    if (readCodec(bytes, 0) !== 'none' || isTransactional(bytes, 0)) {
      throw new InvalidRecordError(Errors.INVALID_RECORD, 'a batch of jobs must not be compressed or transactional')
    }
    this.bytes = bytes
    this.summary = leader.validateJobs(bytes)
    if (this.summary.recordCount > JOBS_MAX) {
      throw new InvalidRecordError(Errors.MESSAGE_TOO_LARGE, `a batch has at most ${JOBS_MAX} jobs`)
    }
    forEachRecord(bytes, {}, record => {
      const { key, value, headers, timestamp } = record
      const hasDueTime = record.header(ADDED_HEADER) !== null
      this.#records.push({ key, value, headers, timestamp, hasDueTime, id: record.header(JOB_ID_HEADER) })
    })
    this.ids = this.#records.map(({ id }) => id)
  }

  get hasKeylessIds(): boolean {
    return this.#records.some(({ id, key }) => id !== null && key === null)
  }

  /** Whether the ids of all keyless jobs hash to `partition`. */
  belongsTo(partition: number, idPartitionCount: number): boolean {
    return this.#records.every(
      ({ id, key }) => id === null || key !== null || partitionForKey(id, idPartitionCount) === partition
    )
  }

  check(settings: TopicSettings, nowMs: number): void {
    const seenIds = new Set<string>()
    this.#rejectAny('INVALID_RECORD', ({ id }) => {
      if (id === null) return null
      if (id.length === 0 || id.length > JOB_ID_BYTES_MAX) return `a job id must have 1 to ${JOB_ID_BYTES_MAX} bytes`
      const seenCount = seenIds.size
      return seenIds.add(id.toString('latin1')).size > seenCount ? null : 'the job id appears twice in the batch'
    })
    const problem = windowProblem(settings)
    this.#rejectAny('POLICY_VIOLATION', ({ id }) => (id === null ? null : problem))
    this.#rejectAny('INVALID_TIMESTAMP', ({ id, hasDueTime, timestamp }) => {
      if (hasDueTime) return dueTimeProblem(timestamp - nowMs, settings)
      return id === null ? timestampProblem(timestamp - nowMs, settings) : null
    })
  }

  /** Rejects the ids that would take a partition with `knownCount` ids past its limit. */
  checkIdLimit(knownCount: number, countMax: number): void {
    const problem = `the partition has reached its limit of ${countMax} job ids; ${ID_LIMIT_REMEDY}`
    let count = knownCount
    this.#rejectAny('POLICY_VIOLATION', ({ id }) => (id !== null && ++count > countMax ? problem : null))
  }

  /**
   * The batch to append. A job with an id or a due time gets the leader's time, unless it is due later, so that a
   * producer's clock cannot shorten the deduplication window.
   */
  stamped(nowMs: number): Buffer {
    const builder = new RecordBatchBuilder()
    for (const record of this.#records) {
      if (record.hasDueTime ? record.timestamp < nowMs : record.id !== null) record.timestamp = nowMs
      builder.append(record)
    }
    return builder.build(this.summary)
  }

  #rejectAny(errorName: ErrorName, problemOf: (record: JobRecord) => string | null): void {
    const errors: RecordError[] = []
    for (const [index, record] of this.#records.entries()) {
      const problem = problemOf(record)
      if (problem !== null) errors.push({ index, message: errors.length < MESSAGES_MAX ? problem : '' })
    }
    if (errors[0] !== undefined) throw new InvalidRecordError(Errors[errorName], errors[0].message, errors)
  }
}

/** The log is the only store of ids, so it must keep its records for the whole window. */
function windowProblem({ log, isCompacted, jobIds: { windowMs } }: TopicSettings): string | null {
  const isDeletedEarly = log.retentionMs >= 0 && log.retentionMs < windowMs
  if (!isDeletedEarly && !(isCompacted && log.minCompactionLagMs < windowMs)) return null
  const setting = isDeletedEarly ? 'retention.ms' : 'min.compaction.lag.ms'
  const reason = `the topic may delete a job id within the deduplication window of ${windowMs} ms`
  return `${reason}; raise its ${setting} to that, or lower its ${JOB_ID_WINDOW_SETTING}`
}

function dueTimeProblem(aheadMs: number, { messageTimestampType, dueAheadMaxMs }: TopicSettings): string | null {
  if (messageTimestampType === 'LogAppendTime') {
    return "LogAppendTime would overwrite the job's due time; set the topic's message.timestamp.type to CreateTime"
  }
  if (aheadMs <= dueAheadMaxMs) return null
  const reason = `the job is due in ${aheadMs} ms, but the limit is ${dueAheadMaxMs} ms`
  return `${reason}; check the producer's clock, and remove any message.timestamp.after.max.ms of the topic`
}

/** The rule of Produce, for a job that has neither an id nor a due time. */
function timestampProblem(aheadMs: number, settings: TopicSettings): string | null {
  const isInRange = -aheadMs <= settings.messageTimestampBeforeMaxMs && aheadMs <= settings.messageTimestampAfterMaxMs
  if (isInRange || settings.messageTimestampType === 'LogAppendTime') return null
  return `the timestamp differs from the broker's time by ${aheadMs} ms; check the producer's clock`
}
