// Tells the errors that end a share consumer from those that it retries.
import { BrokerError, WireError } from '@streambus/wire-client'

const FATAL_RESPONSES: ReadonlySet<string> = new Set([
  'CLUSTER_AUTHORIZATION_FAILED',
  'GROUP_AUTHORIZATION_FAILED',
  'TOPIC_AUTHORIZATION_FAILED',
  'GROUP_MAX_SIZE_REACHED',
  'INVALID_GROUP_ID',
  'INVALID_REQUEST',
  'INVALID_TOPIC_EXCEPTION',
  'UNSUPPORTED_VERSION'
])

/**
 * Stricter than `!isRetriable`, because a restarting broker also causes failed TLS handshakes, DNS errors and
 * connections that close before ApiVersions.
 */
export function isFatal(error: unknown): boolean {
  if (error instanceof WireError) return error.failure === 'authentication' || error.failure === 'unsupported'
  return !(error instanceof BrokerError) || FATAL_RESPONSES.has(error.errorName)
}
