// Runs a store's requests with deadlines and bounded retries, reports each attempt, and aborts them on close.
import type { Clock } from '@streambus/base'
import { StoreError, type StoreOperation, type StoreOptions } from '../object-store.ts'

/** The maximum backoff before each retry. Random jitter shortens it, so that brokers do not retry together. */
const BACKOFF_MS = [100, 400, 1_600]

export interface RequestOptions extends StoreOptions {
  readonly clock: Pick<Clock, 'after' | 'monotonicMs' | 'wallMs'>
}

/** A failure after which the request is sent again. */
export class TransientError extends StoreError {
  readonly isThrottled: boolean

  constructor(message: string, isThrottled = false) {
    super('unavailable', message)
    this.isThrottled = isThrottled
  }
}

export interface Attempt {
  /** The attempt's number, starting at 0. */
  readonly index: number
  /** Aborted when the attempt has been given up. */
  readonly signal: AbortSignal
  /** The payload size, which is passed to `onRequest`. */
  bytes: number
  /** Replaces the deadline: the attempt fails with `error()` in `ms`. */
  expireIn(ms: number, error: () => StoreError): void
}

export class RequestRunner {
  readonly #url: string
  readonly #options: RequestOptions
  readonly #inFlightRejects = new Set<(error: StoreError) => void>()
  #isClosed = false

  constructor(url: string, options: RequestOptions) {
    this.#url = url
    this.#options = options
  }

  /** Runs a request with retries. `send` must set a deadline with `expireIn` before it awaits anything. */
  async run<T>(operation: StoreOperation, send: (attempt: Attempt) => Promise<T>): Promise<T> {
    for (let index = 0; ; index++) {
      try {
        return await this.#runAttempt(operation, index, send)
      } catch (error) {
        const backoffMs = BACKOFF_MS[index]
        if (!(error instanceof TransientError) || backoffMs === undefined) throw error
        await this.#sleep(backoffMs * (1 - Math.random() / 2))
      }
    }
  }

  close(): void {
    this.#isClosed = true
    for (const fail of this.#inFlightRejects) fail(this.#closedError())
  }

  async #runAttempt<T>(operation: StoreOperation, index: number, send: (attempt: Attempt) => Promise<T>): Promise<T> {
    const { clock, onRequest } = this.#options
    const startMs = clock.monotonicMs()
    const controller = new AbortController()
    let timer: ReturnType<Clock['after']> | undefined
    let isSettled = false
    try {
      const { value, bytes } = await this.#rejectOnClose(async fail => {
        const expireIn: Attempt['expireIn'] = (ms, error) => {
          timer?.cancel()
          if (!isSettled) timer = clock.after(ms, () => fail(error()))
        }
        const attempt = { index, signal: controller.signal, bytes: 0, expireIn }
        return { value: await send(attempt), bytes: attempt.bytes }
      })
      onRequest?.({ operation, outcome: 'ok', bytes, durationMs: clock.monotonicMs() - startMs })
      return value
    } catch (cause) {
      const error = cause instanceof StoreError ? cause : this.#unexpectedError(cause)
      controller.abort(error)
      const outcome = error instanceof TransientError && error.isThrottled ? 'throttled' : error.kind
      if (!this.#isClosed) onRequest?.({ operation, outcome, bytes: 0, durationMs: clock.monotonicMs() - startMs })
      throw error
    } finally {
      isSettled = true
      timer?.cancel()
    }
  }

  async #sleep(ms: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = this.#options.clock.after(ms, resolve)
    await this.#rejectOnClose(() => promise).finally(() => timer.cancel())
  }

  #rejectOnClose<T>(work: (fail: (error: StoreError) => void) => Promise<T>): Promise<T> {
    if (this.#isClosed) return Promise.reject(this.#closedError())
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    this.#inFlightRejects.add(reject)
    work(reject).then(resolve, reject)
    return promise.finally(() => this.#inFlightRejects.delete(reject))
  }

  #closedError(): StoreError {
    return new StoreError('unavailable', `${this.#url} is closed`)
  }

  #unexpectedError(cause: unknown): StoreError {
    return new StoreError('unavailable', `${this.#url}: ${cause instanceof Error ? cause.message : 'failed'}`, {
      cause
    })
  }
}

export function isKey(key: string): boolean {
  return key.split('/').every(name => /^[^.\\:\p{Cc}][^\\:\p{Cc}]*$/u.test(name))
}

/** Rejects a key that could escape the prefix. Keys are untrusted, because some are read from stored objects. */
export function checkKey(key: string): string {
  if (isKey(key)) return key
  throw new StoreError('corrupt', `${JSON.stringify(key)} is not a valid key`)
}
