// The filter and the limits of one ListJobs response, for unfinished and finished jobs alike.
import { JOB_ID_HEADER, type ListJobsRequest } from '@streambus/protocol'
import type { BatchRecord } from '@streambus/protocol/records'

/** The records in one response. Its first job may exceed this. */
export const PAGE_BYTES_MAX = 1024 * 1024

type JobContent = Pick<BatchRecord, 'key' | 'value' | 'headers'>

export interface JobFilter {
  /** `record` is null if it is no longer stored. */
  matches(record: JobContent | null, error: string | null): boolean
  /** A job without an error matches only if its record has these bytes. */
  readonly needle: Buffer
}

/** Null if the request selects every job. */
export function jobFilter({ jobId, search }: Pick<ListJobsRequest, 'jobId' | 'search'>): JobFilter | null {
  if (jobId === null && search === '') return null
  const id = Buffer.from(jobId ?? '')
  const text = Buffer.from(search)
  const hasId = ({ headers }: JobContent): boolean =>
    headers.findLast(({ key }) => key === JOB_ID_HEADER)?.value?.equals(id) === true
  const hasText = ({ key, value, headers }: JobContent): boolean =>
    value?.includes(text) || key?.includes(text) || headers.some(header => header.value?.includes(text))
  const matches: JobFilter['matches'] = (record, error) =>
    (jobId === null || (record !== null && hasId(record))) &&
    (search === '' || error?.includes(search) === true || (record !== null && hasText(record)))
  return { matches, needle: jobId === null ? text : id }
}

export function bytesOf(record: JobContent | null): number {
  if (record === null) return 0
  const headerBytes = record.headers.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0)
  return (record.key?.length ?? 0) + (record.value?.length ?? 0) + headerBytes
}

/** Copies a record, so that it does not keep its whole read in memory. */
export function ownRecord({ key, value, headers, ...place }: BatchRecord): BatchRecord {
  const copy = (bytes: Buffer | null): Buffer | null => bytes && Buffer.from(bytes)
  const ownHeaders = headers.map(header => ({ key: header.key, value: copy(header.value) }))
  return { ...place, key: copy(key), value: copy(value), headers: ownHeaders }
}

/** What one step of a listing may return. */
export interface PageQuery {
  readonly states: ReadonlySet<string>
  readonly filter: JobFilter | null
  readonly countMax: number
  /** The step's first job may exceed this. */
  readonly bytesMax: number
}
