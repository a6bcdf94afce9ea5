// Appends the copies of dead jobs to their partition, and finds such copies there.
import type { Clock } from '@streambus/base'
import type { JobSpan } from '@streambus/protocol'
import {
  type BatchRecord,
  ORIGIN_HEADER,
  RecordBatchBuilder,
  readDeadLetterOrigin,
  redrivenHeaders
} from '@streambus/protocol/records'
import { asOutcome, DataAccessError, type PartitionWriter } from '../../../partition-access/partition-access.ts'
import { bytesOf } from './job-page.ts'
import { decodeBatch, JobReader, type JobSources, mayContain, type QueueScope, readLogPart } from './job-reader.ts'
import type { FinishedJob } from './outcomes.ts'

/** A batch of copies ends once it has this size. */
const BATCH_BYTES = 256 * 1024
/** The produce errors that a single job can cause. */
const RECORD_ERRORS: readonly string[] = ['MESSAGE_TOO_LARGE', 'RECORD_LIST_TOO_LARGE', 'INVALID_RECORD']

export interface CopySources extends JobSources {
  readonly writer: Pick<PartitionWriter, 'append'>
  readonly clock: Clock
}

export interface CopyRequest {
  readonly partition: number
  /** By ascending offset. Not empty. */
  readonly jobs: readonly FinishedJob[]
  /** Called before the first append. */
  readonly announce: () => Promise<unknown>
}

export interface JobCopy {
  /** The offset of the original job. */
  readonly offset: number
  readonly copyOffset: number
}

/** Copies one batch of the jobs. Those before `nextOffset` are copied, unless there is a `problem` with them. */
export async function writeCopies(
  sources: CopySources,
  scope: QueueScope,
  { partition, jobs, announce }: CopyRequest
): Promise<{ readonly nextOffset: number; readonly problem: string | null }> {
  const reader = new JobReader(sources, scope, partition)
  const records: BatchRecord[] = []
  let nextOffset = 0
  let bytes = 0
  let hasLetters = false
  let problem: string | null = null
  for (const job of jobs) {
    const { record, letter } = await reader.read(job)
    hasLetters ||= letter?.hasCopy === true
    if (record !== null) records.push(record)
    else
      problem ??= `job ${partition}:${job.offset} has no data left: its record and its dead letter's copy are deleted`
    nextOffset = job.offset + 1
    bytes += bytesOf(record)
    if (bytes >= BATCH_BYTES || sources.clock.monotonicMs() >= scope.deadlineMs) break
  }
  if (records.length === 0) return { nextOffset, problem }
  if (hasLetters) scope.authorizeLetters()
  await announce()
  const rejection = await append(sources, { topic: scope.topic, partition }, records)
  return { nextOffset, problem: problem ?? rejection }
}

/** If a single job may have caused the batch's rejection, appends each half separately. Returns the first rejection. */
async function append(
  sources: CopySources,
  name: { readonly topic: string; readonly partition: number },
  records: readonly BatchRecord[]
): Promise<string | null> {
  const builder = new RecordBatchBuilder()
  const timestamp = Math.floor(sources.clock.wallMs())
  for (const { key, value, headers, offset } of records)
    builder.append({ key, value, timestamp, headers: redrivenHeaders(headers, `${originPrefix(name)}${offset}`) })
  const send = (batch: Buffer) => sources.writer.append({ ...name, batch }).catch(asOutcome)
  let result = await send(builder.build())
  // The job may have been compressed in its topic.
  if (result instanceof DataAccessError && result.errorName === 'MESSAGE_TOO_LARGE' && records.length === 1)
    result = await send(builder.buildWithin(builder.sizeInBytes - 1))
  if (!(result instanceof DataAccessError)) return null
  if (!RECORD_ERRORS.includes(result.errorName)) throw result
  if (records.length === 1)
    return `topic ${name.topic} rejects job ${name.partition}:${records[0]?.offset}: ${result.message}`
  const half = Math.ceil(records.length / 2)
  const first = await append(sources, name, records.slice(0, half))
  const second = await append(sources, name, records.slice(half))
  return first ?? second
}

/** The copies that one read finds from the start of the span on. */
export async function readCopies(
  sources: JobSources,
  { topic, topicId }: QueueScope,
  { partition, fromOffset, toOffset }: JobSpan
): Promise<{ readonly copies: readonly JobCopy[]; readonly nextOffset: number }> {
  if (fromOffset >= toOffset) return { copies: [], nextOffset: toOffset }
  const name = { topic, partition }
  const { batches, nextOffset } = await readLogPart(sources, name, fromOffset)
  if (nextOffset <= fromOffset)
    throw new DataAccessError('OFFSET_NOT_AVAILABLE', `partition ${partition} has no record at offset ${fromOffset}`)
  const prefix = originPrefix(name)
  const originalOf = ({ headers }: BatchRecord): number | null => {
    const text = headers.findLast(({ key }) => key === ORIGIN_HEADER)?.value?.toString()
    if (text === undefined) return null
    if (text.startsWith(prefix))
      return /^\d{1,15}$/.test(text.slice(prefix.length)) ? Number(text.slice(prefix.length)) : null
    // The console can also copy a letter with its headers. ORIGIN_HEADER then names the letter.
    const origin = readDeadLetterOrigin(headers)
    return origin?.topicId === topicId && origin.partition === partition ? origin.offset : null
  }
  const copies = batches
    .filter(batch => mayContain(batch, ORIGIN_HEADER))
    .flatMap(batch => decodeBatch(batch, name))
    .flatMap(record => {
      const offset = record.offset < fromOffset ? null : originalOf(record)
      return offset === null ? [] : { offset, copyOffset: record.offset }
    })
  return { copies, nextOffset }
}

function originPrefix({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}@`
}
