// Requests a broker's API versions, and picks the highest version that both sides support.
import {
  type AnyApi,
  type ApiVersionsResponse,
  apiVersionsApi,
  decodeResponse,
  Errors,
  type VersionRange
} from '@streambus/protocol'
import { type Address, formatAddress } from './address.ts'
import { notKafkaError, WireError } from './errors.ts'

const CORRELATION_ID_BYTES = 4

/** The version ranges that the peer advertises, by API key. */
export type PeerVersions = ReadonlyMap<number, VersionRange>

/**
 * Decodes an ApiVersions response. A peer that lacks the requested version responds in v0 with UNSUPPORTED_VERSION
 * (KIP-511); the error code has the same position in all versions, which identifies that case.
 */
export function decodeApiVersions(version: number, frame: Buffer): ApiVersionsResponse {
  const isFallback =
    frame.length >= CORRELATION_ID_BYTES + 2 &&
    frame.readInt16BE(CORRELATION_ID_BYTES) === Errors.UNSUPPORTED_VERSION.code
  return decodeResponse(apiVersionsApi, isFallback ? 0 : version, frame).body
}

/**
 * The ApiVersions version to try first. Version 5 only adds a cluster check that this client does not use, and a broker
 * without it would reject the request and need a second round trip.
 */
const NEGOTIATION_VERSION = 4

/** Sends one ApiVersions request; the response may carry UNSUPPORTED_VERSION. */
export type SendApiVersions = (version: number) => Promise<ApiVersionsResponse>

/**
 * Requests NEGOTIATION_VERSION, then falls back to the peer's highest (v0 before KIP-511). Throws WireError if the peer
 * rejects both.
 */
export async function negotiate(address: Address, send: SendApiVersions): Promise<PeerVersions> {
  let response = await send(NEGOTIATION_VERSION)
  if (response.errorCode === Errors.UNSUPPORTED_VERSION.code) {
    const apiVersionsRange = response.apiKeys.find(entry => entry.apiKey === apiVersionsApi.key)
    response = await send(Math.max(0, Math.min(apiVersionsRange?.maxVersion ?? 0, NEGOTIATION_VERSION)))
  }
  if (response.errorCode !== 0) {
    throw notKafkaError(address, `ApiVersions failed with error ${response.errorCode}`)
  }
  return new Map(response.apiKeys.map(entry => [entry.apiKey, { min: entry.minVersion, max: entry.maxVersion }]))
}

/** The highest version that both sides support and that identifies topics by name; null if there is none. */
export function highestCommonVersion(
  api: Pick<AnyApi, 'key' | 'accepted' | 'namesUntil'>,
  peer: PeerVersions
): number | null {
  const range = peer.get(api.key)
  if (range === undefined) return null
  const version = Math.min(range.max, api.accepted.max, api.namesUntil ?? api.accepted.max)
  return version >= range.min && version >= api.accepted.min ? version : null
}

/** The error for an API without a common version. It names both version ranges and the side to upgrade. */
export function unsupportedError(
  address: Address,
  api: Pick<AnyApi, 'key' | 'name' | 'accepted'>,
  peer: PeerVersions
): WireError {
  const range = peer.get(api.key)
  const brokerVersions = range === undefined ? 'in no version' : `in versions ${range.min}–${range.max}`
  const olderSide = range === undefined || range.max < api.accepted.min ? 'broker' : 'client'
  const clientVersions = `${api.accepted.min}–${api.accepted.max}`
  const text = `the broker at ${formatAddress(address)} supports ${api.name} ${brokerVersions}, and this client versions ${clientVersions}`
  return new WireError('unsupported', address, `${text}; use a newer ${olderSide}`)
}
