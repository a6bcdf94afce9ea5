// Sends requests to the broker, and polls while a page is visible.
import { signal } from '@preact/signals'
import { useEffect, useState } from 'preact/hooks'

/** Why the broker is unavailable; null while it responds. Pages keep their last data meanwhile. */
export const absence = signal<string | null>(null)

const TOKEN = 'streambus-token'
/** Of this tab only; gone when it is closed. */
export const token = signal(sessionStorage.getItem(TOKEN) ?? '')

export function useToken(value: string): void {
  if (value === '') sessionStorage.removeItem(TOKEN)
  else sessionStorage.setItem(TOKEN, value)
  token.value = value
}

/** An error response. */
export class Refused extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** Status 503: the broker is starting, shutting down or overloaded. */
class NotNow extends Error {}

/** Status 502 or 504 from a reverse proxy, which may have forwarded the request. */
class GatewayError extends Error {}

const NO_ANSWER = 'The broker is unreachable.'

/** The error to show for a failed request. */
export function refusedBy(error: unknown): Refused {
  if (error instanceof Refused) return error
  return new Refused(503, error instanceof NotNow ? error.message : NO_ANSWER)
}

/** The error to show for a failed change. Without a response from the broker, its outcome is unknown. */
export function changeRefusedBy(error: unknown): Refused {
  if (error instanceof Refused || error instanceof NotNow) return refusedBy(error)
  return new Refused(503, `${NO_ANSWER} The change may have been applied: check before you retry.`)
}

/** Reports the failure of a request that will be retried. */
export function noteAbsence(error: unknown): void {
  absence.value = error instanceof NotNow ? error.message : NO_ANSWER
}

export interface Question {
  readonly signal?: AbortSignal
  /** Sent as JSON, with POST. */
  readonly body?: unknown
}

/** Rejects with Refused, or with something else when the broker is not there, or not now. */
export async function request(path: string, { signal: aborted, body }: Question = {}): Promise<Response> {
  const headers = new Headers()
  if (token.value !== '') headers.set('Authorization', `Bearer ${token.value}`)
  if (body !== undefined) headers.set('Content-Type', 'application/json')
  const answer = await fetch(`console/api/${path}`, {
    headers,
    ...(aborted === undefined ? {} : { signal: aborted }),
    ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) })
  })
  if (answer.ok) {
    absence.value = null
    return answer
  }
  const said = (await answer.json().catch(() => ({}))) as { message?: string }
  const message = said.message ?? `The broker responded with status ${answer.status}.`
  if (answer.status === 503) throw new NotNow(message)
  if (answer.status === 502 || answer.status === 504) throw new GatewayError(message)
  absence.value = null
  throw new Refused(answer.status, message)
}

export async function ask<T>(path: string, question?: Question): Promise<T> {
  return (await (await request(path, question)).json()) as T
}

export interface Polled<T> {
  /** The last response; null before the first. */
  readonly data: T | null
  readonly problem: Refused | null
}

const revision = signal(0)

/** Makes every page poll at once, after a change. */
export function refresh(): void {
  revision.value++
}

/** Polls `path` every `everyMs`, except while the tab is hidden. */
export function usePolled<T>(path: string, everyMs: number): Polled<T> {
  const [state, setState] = useState<Polled<T>>({ data: null, problem: null })
  useEffect(() => {
    const stop = new AbortController()
    let timer = 0
    const look = async (): Promise<void> => {
      clearTimeout(timer)
      if (!document.hidden) await lookOnce<T>(path, stop.signal, setState)
      if (!stop.signal.aborted) timer = setTimeout(() => void look(), everyMs)
    }
    const lookAgain = (): void => void (document.hidden || look())
    document.addEventListener('visibilitychange', lookAgain)
    void look()
    return () => {
      stop.abort()
      clearTimeout(timer)
      document.removeEventListener('visibilitychange', lookAgain)
    }
  }, [path, everyMs, token.value, revision.value])
  return state
}

async function lookOnce<T>(path: string, stopped: AbortSignal, found: (state: Polled<T>) => void): Promise<void> {
  try {
    found({ data: await ask<T>(path, { signal: stopped }), problem: null })
  } catch (error) {
    if (stopped.aborted) return
    if (error instanceof Refused) found({ data: null, problem: error })
    else noteAbsence(error)
  }
}
