// A job that `add` has not confirmed yet: its record, and whether a broker may have it.
import { inspect } from 'node:util'
import {
  ADDED_HEADER,
  DELAY_HEADER,
  DELAY_MS_MAX,
  DUE_AHEAD_MS_MAX,
  JOB_ID_BYTES_MAX,
  JOB_ID_HEADER
} from '@streambus/protocol'
import { invalidOption } from '../check-options.ts'
import type { Header, RecordExtras } from '../producer/batch-writer.ts'
import { QueueError } from './errors.ts'
import { epochMsOf, headersOf, millisecondsOf, textOf } from './options.ts'
import type { AddOptions, AddResult } from './types.ts'

export class PendingJob implements RecordExtras {
  readonly id: string | null
  readonly key: Buffer | null
  readonly value: Buffer
  readonly headers: Header[]
  readonly timestamp: number
  readonly partition = null
  readonly delayMs: number
  /** Whether the job must be sent with AddJobs instead of Produce. Its timestamp is then its due time. */
  readonly needsAddJobs: boolean
  /** True from the first request with the job until a response shows that the job was not appended. */
  mayBeAdded = false
  isSettled = false
  readonly #result = Promise.withResolvers<AddResult>()

  /** Throws TypeError and RangeError for invalid options. */
  constructor(value: Buffer, options: AddOptions, nowMs: number) {
    this.id = options.id === undefined ? null : checkedId(options.id)
    this.key = options.key === undefined || options.key === null ? null : Buffer.from(textOf('key', options.key))
    this.value = value
    this.delayMs = delayOf(options, nowMs)
    this.needsAddJobs = this.id !== null || this.delayMs > DELAY_MS_MAX
    this.timestamp = this.needsAddJobs ? nowMs + this.delayMs : nowMs
    this.headers = headersOf(options.headers)
    if (this.id !== null) this.headers.push({ key: JOB_ID_HEADER, value: Buffer.from(this.id) })
    if (this.delayMs === 0) return
    const [key, ms] = this.needsAddJobs ? [ADDED_HEADER, nowMs] : [DELAY_HEADER, this.delayMs]
    this.headers.push({ key, value: Buffer.from(String(ms)) })
  }

  get result(): Promise<AddResult> {
    return this.#result.promise
  }

  resolve(partition: number, offset: number, isDuplicate: boolean): void {
    const { id } = this
    this.isSettled = true
    this.#result.resolve(
      id === null ? { id: `${partition}:${offset}`, partition, offset } : { id, partition, offset, isDuplicate }
    )
  }

  /** Fails the job with `cause`, or with ADD_UNCONFIRMED if a broker may have it. */
  reject(cause: Error): void {
    const message = `the job may or may not have been added: ${cause.message}`
    this.isSettled = true
    this.#result.reject(this.mayBeAdded ? new QueueError('ADD_UNCONFIRMED', message, { cause }) : cause)
  }
}

function checkedId(id: string): string {
  // UTF-8 encodes all unpaired surrogates alike, which would make different ids equal.
  if (textOf('id', id) === '' || !id.isWellFormed()) throw invalidOption('id', id, 'non-empty, well-formed Unicode')
  if (/^\d+:\d+$/.test(id)) {
    throw invalidOption('id', id, "an id with a prefix, because 'partition:offset' identifies jobs without an id")
  }
  const bytes = Buffer.byteLength(id)
  if (bytes > JOB_ID_BYTES_MAX) throw new RangeError(`id has ${bytes} bytes; the maximum is ${JOB_ID_BYTES_MAX}`)
  return id
}

export function delayOf({ delay, runAt }: Pick<AddOptions, 'delay' | 'runAt'>, nowMs: number): number {
  if (runAt === undefined) return delay === undefined ? 0 : millisecondsOf('delay', delay, DUE_AHEAD_MS_MAX)
  if (delay !== undefined) throw new TypeError('add takes either delay or runAt, not both')
  const dueMs = epochMsOf('runAt', runAt)
  if (dueMs - nowMs > DUE_AHEAD_MS_MAX)
    throw new RangeError(`runAt is ${inspect(runAt)}; the maximum is 400 days ahead`)
  return Math.max(0, Math.ceil(dueMs - nowMs))
}
