// The context object that accompanies each request through the pipeline, its handler and the observability hooks.
import type { RequestContext, WaitResult } from '../../handlers/handler.ts'
import type { Access } from '../../security/access.ts'
import type { Quotas } from '../../security/quota/quotas.ts'
import type { Session } from '../../security/session.ts'
import type { Exchange, SentListener } from './exchange.ts'
import type { RequestClock } from './request-clock.ts'
import type { RequestReporter, TrackedRequest } from './request-reporter.ts'

export interface ContextOptions
  extends Pick<TrackedRequest, 'apiKey' | 'apiVersion' | 'correlationId' | 'clientId' | 'session'> {
  readonly access: Access
  readonly quotas: Quotas | null
  readonly requestBytes: number
  readonly receivedMs: number
  readonly exchange: Exchange
  readonly reporter: RequestReporter
  readonly clock: RequestClock
}

/** The state of one request. Handlers see it as a `RequestContext`, and observability hooks as a `TrackedRequest`. */
export class PipelineContext implements RequestContext, TrackedRequest, SentListener {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string
  readonly session: Session
  readonly access: Access
  readonly requestBytes: number
  readonly arrivedMs: number
  readonly receivedMs: number
  readonly exchange: Exchange
  readonly #reporter: RequestReporter
  readonly #clock: RequestClock
  readonly #quotas: Quotas | null
  /** The throttle time from the controller mutation quota. */
  throttledMs = 0
  responseBytes = 0
  handledMs = -1
  parkedMs = 0
  waitResult: WaitResult | null = null
  readyMs = 0
  note: object | null = null
  holdsBack = false

  constructor(options: ContextOptions) {
    this.apiKey = options.apiKey
    this.apiVersion = options.apiVersion
    this.correlationId = options.correlationId
    this.clientId = options.clientId
    this.session = options.session
    this.access = options.access
    this.requestBytes = options.requestBytes
    this.arrivedMs = options.exchange.arrivedMs
    this.receivedMs = options.receivedMs
    this.exchange = options.exchange
    this.#reporter = options.reporter
    this.#clock = options.clock
    this.#quotas = options.quotas
  }

  get bytesAtOnce(): number {
    return this.exchange.bytesAtOnce
  }

  get fetchBytesMax(): number {
    return this.#quotas?.fetchBytesMax(this) ?? Number.POSITIVE_INFINITY
  }

  mayChange(partitionCount: number, isStrict: boolean): boolean {
    if (this.#quotas === null) return true
    const options = { isStrict, nowMs: this.#clock.refresh() }
    const waitMs = this.#quotas.chargeMutation(this, partitionCount, options)
    this.throttledMs = Math.max(this.throttledMs, waitMs)
    return waitMs === 0 || !isStrict
  }

  holdBack(): void {
    this.holdsBack = true
  }

  unpark(): void {
    this.parkedMs = this.#clock.read() - this.handledMs
  }

  afterWrite(run: () => void): void {
    this.exchange.afterWrite = run
  }

  endConnection(detail: string): void {
    this.afterWrite(() => this.exchange.close('policy', detail))
  }

  sent(flushedMs: number, sentMs: number): void {
    this.#reporter.sent(this, flushedMs, sentMs)
  }
}
