// Defines what the simulation's checks observe: each request that arrives, and its response.
import type { Input } from '@streambus/protocol'
import { type ApiSchema, errorByCode } from '@streambus/protocol'

/** One arrival of a request at a live broker. A duplicated request arrives twice. */
export interface Arrival {
  readonly number: number
  readonly boot: number
  /** The request's sequence number in send order. A duplicate has the same number. */
  readonly sending: number
  /** The name of the client that sent the request. */
  readonly from: string
  readonly api: ApiSchema<never, unknown>
  readonly version: number
  readonly body: unknown
}

/** Observes all requests and responses at the broker, and throws Violation if an invariant is broken. */
export interface Check {
  arrived(arrival: Arrival): void
  /** Called when the broker responds, whether or not the client receives the response. */
  answered(arrival: Arrival, answer: unknown): void
  /** Called when the broker exits without responding. */
  lost?(arrival: Arrival): void
  /** Called after each simulated event. */
  look(): void
}

/** The typed request body, or null if the request is not for the `wanted` API. */
export function requestOf<Req, Res>({ api, body }: Arrival, wanted: ApiSchema<Req, Res>): Input<Req> | null {
  return (api as unknown) === wanted ? (body as Input<Req>) : null
}

/** The typed response, or null if the request is not for the `wanted` API. */
export function responseOf<Req, Res>({ api }: Arrival, response: unknown, wanted: ApiSchema<Req, Res>): Res | null {
  return (api as unknown) === wanted ? (response as Res) : null
}

export function errorNameOf(errorCode: number): string {
  return errorByCode(errorCode)?.name ?? `error ${errorCode}`
}
