// Responds to an ApiVersions request from a client that is newer than this package (KIP-511).
import { Errors } from '../errors.ts'
import { apiVersionsApi } from '../messages/18-api-versions.ts'
import type { RequestHeader } from './request-frame.ts'
import { encodeResponseFrame } from './response-frame.ts'

/** Whether this is an ApiVersions request from a newer client, whose body cannot be decoded. */
export function isApiVersionsAboveMax(header: RequestHeader): boolean {
  return header.apiKey === apiVersionsApi.key && header.apiVersion > apiVersionsApi.accepted.max
}

/**
 * Encodes the response to such a request: v0, UNSUPPORTED_VERSION, and only the version range of ApiVersions itself.
 * Clients then retry within that range (KIP-511). franz-go rejects any other partial list.
 */
export function encodeApiVersionsFallback(correlationId: number): Buffer[] {
  const { key, versions } = apiVersionsApi
  return encodeResponseFrame({
    api: apiVersionsApi,
    version: 0,
    correlationId,
    body: {
      errorCode: Errors.UNSUPPORTED_VERSION.code,
      apiKeys: [{ apiKey: key, minVersion: versions.min, maxVersion: versions.max }]
    }
  })
}
