// The errors of `streambus/queue`.
import { types } from 'node:util'
import { DUE_AHEAD_MS_MAX } from '@streambus/protocol'
import { checkNames } from '../check-options.ts'
import { epochMsOf, millisecondsOf } from './options.ts'
import type { Duration } from './types.ts'

/** Marks the errors that control a job. `instanceof` fails if an application has loaded two copies of this module. */
const KIND = Symbol.for('streambus.queue.errorKind')

/** Throw it from a handler to fail the job without another attempt. The job goes to the dead-letter topic, if any. */
export class RejectError extends Error {
  override readonly name = 'RejectError'

  static {
    Object.defineProperty(RejectError.prototype, KIND, { value: 'reject' })
  }
}

/** When a job runs again, at most 400 days ahead. A `runAt` in the past means at once. */
export type RetryOptions =
  | { readonly runAt: Date | number; readonly delay?: undefined }
  | { readonly delay: Duration; readonly runAt?: undefined }

/** Throw it from a handler to run the job again at a given time. That uses no attempt, and is not a failure. */
export class RetryError extends Error {
  override readonly name = 'RetryError'
  /** Milliseconds since the Unix epoch. Null if `delay` was given. */
  readonly runAt: number | null
  /** Milliseconds. Null if `runAt` was given. */
  readonly delay: number | null

  static {
    Object.defineProperty(RetryError.prototype, KIND, { value: 'retry' })
  }

  /** Throws TypeError or RangeError for an invalid option. */
  constructor(options: RetryOptions) {
    super('the handler requested a retry')
    checkNames('RetryError', options, ['runAt', 'delay'])
    const { runAt, delay } = options
    if ((runAt === undefined) === (delay === undefined)) throw new TypeError('RetryError takes either runAt or delay')
    this.runAt = runAt === undefined ? null : epochMsOf('runAt', runAt)
    this.delay = delay === undefined ? null : millisecondsOf('delay', delay, DUE_AHEAD_MS_MAX)
  }
}

export function isRejectError(thrown: unknown): boolean {
  return kindOf(thrown) === 'reject'
}

export function isRetryError(thrown: unknown): thrown is RetryError {
  return kindOf(thrown) === 'retry'
}

function kindOf(thrown: unknown): unknown {
  return types.isNativeError(thrown) ? Reflect.get(thrown, KIND) : undefined
}

/** A failure of the connection, the broker or the queue's setup. The message includes a remedy where there is one. */
export class QueueError extends Error {
  override readonly name = 'QueueError'
  /** Kafka's error name, such as TOPIC_AUTHORIZATION_FAILED, or one of the codes in docs/QUEUES.md. */
  readonly code: string

  constructor(code: string, message: string, options?: { readonly cause?: unknown }) {
    super(message, options)
    this.code = code
  }
}
