// Sends requests to the broker, and polls while a page is visible.
import { signal } from '@preact/signals'
import { useEffect, useState } from 'preact/hooks'

/** Why the broker is unavailable; null while it responds. Pages keep their last data meanwhile. */
export const unavailableReason = signal<string | null>(null)

const TOKEN_STORAGE_KEY = 'streambus-token'
/** The admin token, which is kept only until this browser tab is closed. */
export const token = signal(sessionStorage.getItem(TOKEN_STORAGE_KEY) ?? '')

export function useToken(value: string): void {
  if (value === '') sessionStorage.removeItem(TOKEN_STORAGE_KEY)
  else sessionStorage.setItem(TOKEN_STORAGE_KEY, value)
  token.value = value
}

/** An error response. */
export class ResponseError extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** Status 503: the broker is starting, shutting down or overloaded. */
class UnavailableError extends Error {}

/** Status 502 or 504 from a reverse proxy, which may have forwarded the request. */
class GatewayError extends Error {}

const UNREACHABLE_MESSAGE = 'The broker is unreachable.'

/** The error to show for a failed request. */
export function requestErrorOf(error: unknown): ResponseError {
  if (error instanceof ResponseError) return error
  return new ResponseError(503, error instanceof UnavailableError ? error.message : UNREACHABLE_MESSAGE)
}

/** The error to show for a failed change. Without a response from the broker, its outcome is unknown. */
export function changeErrorOf(error: unknown): ResponseError {
  if (error instanceof ResponseError || error instanceof UnavailableError) return requestErrorOf(error)
  return new ResponseError(503, `${UNREACHABLE_MESSAGE} The change may have been applied: check before you retry.`)
}

/** Reports the failure of a request that will be retried. */
export function reportUnavailable(error: unknown): void {
  unavailableReason.value = error instanceof UnavailableError ? error.message : UNREACHABLE_MESSAGE
}

export interface RequestOptions {
  readonly signal?: AbortSignal
  /** Sent as JSON, with POST. */
  readonly body?: unknown
}

/** Rejects with `ResponseError` for an error response, and with another error if the broker is unavailable. */
export async function request(path: string, { signal: abortSignal, body }: RequestOptions = {}): Promise<Response> {
  const headers = new Headers()
  if (token.value !== '') headers.set('Authorization', `Bearer ${token.value}`)
  if (body !== undefined) headers.set('Content-Type', 'application/json')
  const response = await fetch(`console/api/${path}`, {
    headers,
    ...(abortSignal === undefined ? {} : { signal: abortSignal }),
    ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) })
  })
  if (response.ok) {
    unavailableReason.value = null
    return response
  }
  const errorBody = (await response.json().catch(() => ({}))) as { message?: string }
  const message = errorBody.message ?? `The broker responded with status ${response.status}.`
  if (response.status === 503) throw new UnavailableError(message)
  if (response.status === 502 || response.status === 504) throw new GatewayError(message)
  unavailableReason.value = null
  throw new ResponseError(response.status, message)
}

export async function requestJson<T>(path: string, options?: RequestOptions): Promise<T> {
  return (await (await request(path, options)).json()) as T
}

export interface PollResult<T> {
  /** The last response; null before the first. */
  readonly data: T | null
  readonly problem: ResponseError | null
}

const refreshCount = signal(0)

/** Makes every page poll at once, after a change. */
export function refresh(): void {
  refreshCount.value++
}

/** Polls `path` every `intervalMs`, except while the tab is hidden. */
export function usePolled<T>(path: string, intervalMs: number): PollResult<T> {
  const [state, setState] = useState<PollResult<T>>({ data: null, problem: null })
  useEffect(() => {
    const controller = new AbortController()
    let timer = 0
    const poll = async (): Promise<void> => {
      clearTimeout(timer)
      if (!document.hidden) await pollOnce<T>(path, controller.signal, setState)
      if (!controller.signal.aborted) timer = setTimeout(() => void poll(), intervalMs)
    }
    const pollIfVisible = (): void => void (document.hidden || poll())
    document.addEventListener('visibilitychange', pollIfVisible)
    void poll()
    return () => {
      controller.abort()
      clearTimeout(timer)
      document.removeEventListener('visibilitychange', pollIfVisible)
    }
  }, [path, intervalMs, token.value, refreshCount.value])
  return state
}

async function pollOnce<T>(
  path: string,
  abortSignal: AbortSignal,
  onResult: (state: PollResult<T>) => void
): Promise<void> {
  try {
    onResult({ data: await requestJson<T>(path, { signal: abortSignal }), problem: null })
  } catch (error) {
    if (abortSignal.aborted) return
    if (error instanceof ResponseError) onResult({ data: null, problem: error })
    else reportUnavailable(error)
  }
}
