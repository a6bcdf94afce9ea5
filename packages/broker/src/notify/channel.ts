// This broker's connection to one destination: sends one request at a time, and backs off after a failure.

import type { Clock } from '@streambus/base'
import { backoffMs } from '@streambus/base/scheduling'
import type { Destination } from '../config/destinations.ts'
import { type HttpRequest, type HttpResponse, REQUEST_TIMEOUT_MS, type SendHttp } from './send-http.ts'

const BACKOFF_MS = { min: 5_000, max: 120_000 }
const RETRY_AFTER_MS_MAX = 3_600_000
/** The HTTP statuses that may concern only this message, so that others can still be delivered. */
const REJECTED = [400, 413, 422]
const GONE = 410

export interface Failure {
  /** Contains no part of the URL, which may be a secret, or of the response body, which may quote the URL. */
  readonly text: string
  /** Whether the failure may end without an operator's help. */
  readonly isTemporary: boolean
  readonly isRejection: boolean
}

export class Channel {
  readonly destination: Destination
  /** Names the destination by its position in the setting. */
  readonly name: string
  /** Null after a success. */
  failure: Failure | null = null
  failureCount = 0
  /** The wall time of the last success. */
  sentMs = 0
  readonly #clock: Clock
  readonly #sendHttp: SendHttp
  readonly #requests = new Set<AbortController>()
  #failedMs = 0
  #notBeforeMs = 0
  #isClosed = false

  constructor(destination: Destination, name: string, options: { readonly clock: Clock; readonly sendHttp: SendHttp }) {
    this.destination = destination
    this.name = name
    this.#clock = options.clock
    this.#sendHttp = options.sendHttp
  }

  /** Whether a request is in flight, or the wait after a failure has not ended. */
  get isBusy(): boolean {
    return this.#requests.size > 0 || this.#clock.monotonicMs() < this.#notBeforeMs
  }

  /** Sends the requests in order, until one fails. Returns that failure. */
  async send(requests: readonly HttpRequest[]): Promise<Failure | null> {
    for (const request of requests) {
      const result = await this.#attempt(request)
      if (typeof result !== 'string' && result.status >= 200 && result.status < 300) continue
      const delayMs = backoffMs(this.failureCount++, BACKOFF_MS.max, BACKOFF_MS.min)
      const waitMs = typeof result === 'string' ? delayMs : Math.max(delayMs, this.#requestedWaitMs(result))
      this.#notBeforeMs = this.#clock.monotonicMs() + waitMs
      this.#failedMs = this.#clock.wallMs()
      return (this.failure = typeof result === 'string' ? networkFailure(result) : statusFailure(result.status))
    }
    this.sentMs = this.#clock.wallMs()
    this.recoverIfBefore(Infinity)
    return null
  }

  /** Forgets the failures if the last one was before `successMs`, the time of a success of any broker. */
  recoverIfBefore(successMs: number): void {
    if (this.#failedMs >= successMs) return
    this.failure = null
    this.failureCount = 0
    this.#notBeforeMs = 0
  }

  close(): void {
    this.#isClosed = true
    for (const request of this.#requests) request.abort()
  }

  /** Returns the response, or the code of the error. */
  async #attempt(request: HttpRequest): Promise<HttpResponse | string> {
    if (this.#isClosed) return 'ECANCELED'
    const controller = new AbortController()
    const aborted = Promise.withResolvers<string>()
    controller.signal.addEventListener('abort', () => aborted.resolve(this.#isClosed ? 'ECANCELED' : 'ETIMEDOUT'))
    const timer = this.#clock.after(REQUEST_TIMEOUT_MS, () => controller.abort())
    this.#requests.add(controller)
    try {
      return await Promise.race([aborted.promise, this.#sendHttp(request, controller.signal)])
    } catch (error) {
      return (error as NodeJS.ErrnoException).code ?? 'an unknown error'
    } finally {
      timer.cancel()
      this.#requests.delete(controller)
    }
  }

  #requestedWaitMs({ status, retryAfter = '' }: HttpResponse): number {
    if (status === GONE) return Number.POSITIVE_INFINITY
    const waitMs = /^\d+(\.\d+)?$/.test(retryAfter)
      ? 1000 * Number(retryAfter)
      : Date.parse(retryAfter) - this.#clock.wallMs()
    return Math.min(RETRY_AFTER_MS_MAX, waitMs || 0)
  }
}

function networkFailure(code: string): Failure {
  const isUntrusted = /SELF_SIGNED|ISSUER|VERIFY/.test(code)
  let advice = 'Check the host and port, the firewall, and the variables HTTPS_PROXY and NO_PROXY'
  if (isUntrusted) advice = "Put the file of the receiver's CA in the variable NODE_EXTRA_CA_CERTS"
  else if (/CERT|SSL|TLS|EPROTO/.test(code)) advice = "Check the scheme of the URL, and the receiver's certificate"
  return { text: `the request failed with ${code}. ${advice}`, isTemporary: !isUntrusted, isRejection: false }
}

function statusFailure(status: number): Failure {
  const isRejection = REJECTED.includes(status)
  const isTemporary = status >= 500 || status === 408 || status === 429
  let advice = 'Check the URL and its credentials'
  if (isTemporary) advice = 'The request is retried'
  else if (isRejection) advice = 'Check the format and the key or secret in the URL'
  else if (status === GONE) advice = 'The destination is disabled until a test succeeds or the broker restarts'
  else if (status < 400) advice = 'Redirects are not followed, so configure the final URL'
  return { text: `the response has HTTP status ${status}. ${advice}`, isTemporary, isRejection }
}
