// What the clients of the safety campaigns share: a connection pool, a clock, and retries with backoff.
import type { Clock } from '@streambus/base'
import { type ErrorName, errorByCode } from '@streambus/protocol'
import { BrokerError, type ClusterClient, sleep } from '@streambus/wire-client'
import type { Random } from '../../sim/kit/random.ts'
import { Violation } from '../../sim/kit/violation.ts'

/** Works on real and on simulated clusters. */
export interface Session {
  readonly client: ClusterClient
  readonly clock: Clock
  readonly random: Random
  /** Default: the client's. */
  readonly transactionTimeoutMs?: number
}

export interface TopicRef {
  readonly name: string
  readonly id: string
}

export interface PartitionRef {
  readonly topic: TopicRef
  readonly index: number
}

const BACKOFF_MS = { first: 20, max: 300 }

export function labelOf({ topic, index }: PartitionRef): string {
  return `${topic.name.length > 20 ? `${topic.name.slice(0, 20)}…` : topic.name}-${index}`
}

export function errorName(errorCode = -1): ErrorName {
  return errorByCode(errorCode).name
}

export function isRejection(error: unknown, ...names: readonly ErrorName[]): error is BrokerError {
  return error instanceof BrokerError && names.includes(error.errorName as ErrorName)
}

/** Runs `attempt` until it resolves, with fresh metadata after each failure. Only a Violation ends it otherwise. */
export async function retrying<T>({ client, clock }: Session, attempt: () => Promise<T>): Promise<T> {
  for (let backoffMs = BACKOFF_MS.first; ; backoffMs = Math.min(2 * backoffMs, BACKOFF_MS.max)) {
    try {
      return await attempt()
    } catch (error) {
      if (error instanceof Violation || error instanceof TypeError) throw error
      client.forget()
      await sleep(clock, backoffMs)
    }
  }
}

/** Returns the error's name if it is final. Throws a retriable error, unless it is one of `expected`. */
export function finalError(errorCode = -1, ...expected: readonly ErrorName[]): ErrorName {
  const name = errorName(errorCode)
  if (errorByCode(errorCode).retriable && !expected.includes(name)) throw new Error(name)
  return name
}
