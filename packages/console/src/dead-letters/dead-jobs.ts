// Finds the dead letter of one job, and redrives it.
import { type DeadJobs, type JobDetails, JobError, recordFields } from '@streambus/admin/jobs'
import {
  ORIGIN_HEADER,
  type RecordView,
  readDeadLetterError,
  withoutDeadLetterHeaders
} from '@streambus/protocol/records'
import { rangesOf } from '../records/redrive-ranges.ts'
import { type TimeSliceHost, timeSlicer } from '../time-slice.ts'
import { type DeadLetterStore, visitNext } from './dead-letter-store.ts'
import { type DeadLetterRedrive, redriveDeadLetters } from './redrive-dead-letters.ts'
import type { DeadLetterReport, LetterCount } from './report.ts'
import { readLetter } from './source-partition.ts'

/** A search reads this many of the latest offsets of each partition of the dead-letter topic. */
const SEARCHED_OFFSETS_MAX = 200_000

export interface DeadJobsOptions {
  readonly group: string
  readonly topic: string
  readonly store: DeadLetterStore
  readonly host: TimeSliceHost
  /** Gets the report of a redrive that is no dry run. */
  readonly onRedriven?: (deadLetterTopic: string, report: DeadLetterReport) => void
}

export function deadJobs(options: DeadJobsOptions): DeadJobs {
  return {
    async find(deadLetterTopic, reference) {
      const job = await find(options, deadLetterTopic, reference)
      return job && withSuccessors(options, job, reference)
    },
    redrive: (job, { isDryRun }) => redrive(options, job, isDryRun)
  }
}

async function find(options: DeadJobsOptions, topic: string, reference: string): Promise<JobDetails | null> {
  const { store, host } = options
  const { partitionCount } = await store.describe(topic, ['READ'])
  const partitions = Array.from({ length: partitionCount }, (_, index) => index)
  const ranges = await rangesOf({ topic, start: { kind: 'oldest' } }, partitions, store)
  const yieldIfDue = timeSlicer(host)
  let latest: { readonly job: JobDetails | null; readonly timestamp: number } = { job: null, timestamp: -Infinity }
  for (const [partition, start, untilOffset] of ranges) {
    const onRecord = (record: RecordView): boolean => {
      const job = jobOf(options, { topic, partition }, record)
      const isMatch = job !== null && (job.id === reference || `${job.partition}:${job.offset}` === reference)
      if (isMatch && record.timestamp >= latest.timestamp) latest = { job, timestamp: record.timestamp }
      return true
    }
    for (let fromOffset = Math.max(start, untilOffset - SEARCHED_OFFSETS_MAX); fromOffset < untilOffset;) {
      const visit = { fromOffset, untilOffset, find: '', kind: 'committed', onRecord } as const
      fromOffset = await visitNext(store, { topic, partition }, visit)
      await yieldIfDue()
    }
  }
  if (latest.job !== null || ranges.every(([, start, end]) => end - start <= SEARCHED_OFFSETS_MAX)) return latest.job
  throw new Error(`it is not among the latest ${SEARCHED_OFFSETS_MAX} letters of a partition; search topic ${topic}`)
}

/** Adds the position of the job's redriven copy. Rejects if `reference` is an id that a later job has used again. */
async function withSuccessors(
  { store, host }: DeadJobsOptions,
  job: JobDetails,
  reference: string
): Promise<JobDetails> {
  const { topic, partition, offset } = job
  const [range] = await rangesOf({ topic, start: { kind: 'oldest' } }, [partition], store)
  const [, start = 0, untilOffset = 0] = range ?? []
  const isById = reference !== `${partition}:${offset}`
  const yieldIfDue = timeSlicer(host)
  let redrivenTo: string | undefined
  let laterOffset = -1
  const onRecord = (record: RecordView): boolean => {
    const { id, headers } = recordFields(partition, record)
    const origin = headers[ORIGIN_HEADER]
    if (origin === `${topic}-${partition}@${offset}`) redrivenTo = `${partition}:${record.offset}`
    else if (isById && id === reference && origin === undefined) laterOffset = record.offset
    return true
  }
  for (let fromOffset = Math.max(start, offset + 1); fromOffset < untilOffset;) {
    const visit = { fromOffset, untilOffset, find: isById ? reference : ORIGIN_HEADER, kind: 'all', onRecord } as const
    fromOffset = await visitNext(store, job, visit)
    await yieldIfDue()
  }
  if (laterOffset < 0) return redrivenTo === undefined ? job : { ...job, redrivenTo }
  const earlier = `an earlier job with this id is dead, and its position is ${partition}:${offset}`
  throw new JobError('JOB_NOT_FOUND', `job ${reference} at ${partition}:${laterOffset} is finished; ${earlier}`)
}

/** Null unless the record is a dead letter of this queue. */
function jobOf(
  { group, topic }: DeadJobsOptions,
  place: { readonly topic: string; readonly partition: number },
  record: RecordView
): JobDetails | null {
  const origin = readLetter(record, place.topic, place.partition)?.origin
  if (origin?.group !== group || origin.topic !== topic) return null
  const { key, value, timestamp, offset, headers } = record
  const original = { key, value, timestamp, offset: origin.offset, headers: withoutDeadLetterHeaders(headers) }
  const deadLetter = { ...place, offset, cause: origin.message, error: readDeadLetterError(headers).error }
  const status = { state: 'dead', attempts: origin.deliveryCount, runAtMs: null } as const
  return { ...recordFields(origin.partition, original), topic, ...status, deadLetter }
}

async function redrive(options: DeadJobsOptions, { id, deadLetter }: JobDetails, isDryRun: boolean): Promise<boolean> {
  if (deadLetter === null) throw new Error(`job ${id} has no dead letter`)
  const { topic, partition, offset } = deadLetter
  const request: DeadLetterRedrive = {
    query: { topic, partition, start: { kind: 'offset', offset }, find: '', place: 'anywhere' },
    until: { kind: 'offset', offset: offset + 1 },
    ends: null,
    group: options.group,
    sourceTopic: options.topic,
    includesUnverified: false,
    isDryRun
  }
  const onEnd = (report: DeadLetterReport): void => void (isDryRun || options.onRedriven?.(topic, report))
  let result: LetterCount | undefined
  for await (const { letters } of redriveDeadLetters(request, options.store, options.host, onEnd)) result = letters[0]
  if (result?.outcome === 'sent' || result?.outcome === 'redriven') return result.outcome === 'sent'
  const command = `streambus redrive ${topic} --partition ${partition} --offset ${offset} --include-unverified`
  const remedy = result?.outcome === 'unverified' ? ` To send it anyway, run \`${command}\`.` : ''
  throw new Error(`job ${id} cannot be redriven. ${result?.reason ?? 'Its dead letter was deleted.'}${remedy}`)
}
