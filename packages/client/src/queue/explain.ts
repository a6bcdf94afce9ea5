// Converts the client's errors to QueueErrors, whose remedies name the queue's options instead of CLI flags.
import { inspect, types } from 'node:util'
import { BrokerError, WireError, type WireFailure } from '@streambus/wire-client'
import { QueueError } from './errors.ts'

const WIRE_CODES: Partial<Record<WireFailure, string>> = {
  authentication: 'SASL_AUTHENTICATION_FAILED',
  unsupported: 'UNSUPPORTED',
  tls: 'TLS_FAILED',
  'tls-peer': 'TLS_FAILED'
}

const REMEDIES: readonly (readonly [RegExp, string])[] = [
  ['--bootstrap HOST:PORT', 'the bootstrap option'],
  ['pass --command-config FILE, or -X .*', 'set the tls option'],
  ['--command-config FILE or -X security.protocol=SSL', 'the tls option'],
  ['ssl.ca.location', 'tls.ca'],
  ['ssl.certificate.location and ssl.key.location', 'tls.cert and tls.key'],
  ['set security.protocol=SSL or PLAINTEXT', 'remove the sasl option'],
  ['set security.protocol=PLAINTEXT', 'remove the tls option']
].map(([pattern = '', remedy = '']) => [new RegExp(pattern), remedy])

const ACL_HINTS: Readonly<Record<string, string>> = {
  TOPIC_AUTHORIZATION_FAILED: 'adding jobs requires the Write ACL on the topic, and a worker requires Read',
  GROUP_AUTHORIZATION_FAILED: 'a worker requires the Read ACL on the group'
}

export function toQueueError(cause: unknown): Error {
  if (cause instanceof WireError) {
    const message = REMEDIES.reduce((text, [pattern, remedy]) => text.replace(pattern, remedy), cause.message)
    return new QueueError(WIRE_CODES[cause.failure] ?? 'CONNECTION_FAILED', message, { cause })
  }
  if (cause instanceof BrokerError) {
    const hint = ACL_HINTS[cause.errorName]
    return new QueueError(cause.errorName, hint === undefined ? cause.message : `${cause.message}; ${hint}`, { cause })
  }
  return isError(cause) ? cause : new Error(String(cause), { cause })
}

/** Under Jest, Node's own errors are from another realm and fail `instanceof Error`. */
function isError(value: unknown): value is Error {
  return value instanceof Error || types.isNativeError(value)
}

export function isDenied(error: unknown): error is BrokerError {
  return error instanceof BrokerError && error.errorName.endsWith('_AUTHORIZATION_FAILED')
}

export function messageOf(error: unknown): string {
  return isError(error) ? error.message : inspect(error)
}
