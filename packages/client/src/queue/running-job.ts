// The job that a handler receives.
import type { Delivery } from '../share/delivery.ts'
import type { Job } from './types.ts'

export class RunningJob<Data> implements Job<Data> {
  readonly id: string
  readonly partition: number
  readonly offset: number
  readonly data: Data
  readonly key: string | null
  readonly headers: Readonly<Record<string, string>>
  readonly attempt: number
  readonly timestamp: number
  declare readonly signal: AbortSignal
  /** Created on demand, because an AbortSignal costs more than a short job. */
  #controller: AbortController | null = null

  constructor({ partition, offset, key, headers, deliveryCount, timestamp }: Delivery, data: Data) {
    this.id = `${partition}:${offset}`
    this.partition = partition
    this.offset = offset
    this.data = data
    this.key = key?.toString() ?? null
    this.headers = Object.fromEntries(headers.map(header => [header.key, header.value?.toString() ?? '']))
    this.attempt = deliveryCount
    this.timestamp = timestamp
    Object.defineProperty(this, 'signal', RunningJob.#SIGNAL)
  }

  /** An own property, so that `{ ...job }` copies it. */
  static readonly #SIGNAL: PropertyDescriptor = {
    enumerable: true,
    get(this: RunningJob<unknown>): AbortSignal {
      this.#controller ??= new AbortController()
      return this.#controller.signal
    }
  }

  /** Static, so that handlers do not see it. */
  static abort(job: RunningJob<unknown>, reason: Error): void {
    job.#controller ??= new AbortController()
    job.#controller.abort(reason)
  }
}
