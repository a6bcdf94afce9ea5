// Describes one Kafka API: its key, its name, and its request and response messages.
import type { MessageCodec } from './message.ts'
import type { VersionRange } from './versions.ts'

/** One API: its number, its name and the two messages. */
export interface ApiSchema<Req, Res> {
  readonly key: number
  readonly name: string
  /** The versions that ApiVersions advertises. */
  readonly versions: VersionRange
  /** The versions that can be decoded. They differ from `versions` only for Produce. */
  readonly accepted: VersionRange
  /** The last version with topic names instead of ids. StreamBus's client uses it by default. */
  readonly namesUntil?: number
  readonly request: MessageCodec<Req>
  readonly response: MessageCodec<Res>
}

/** Joins the two tables of an API. They must cover the same versions. */
export function api<Req, Res>(definition: {
  readonly key: number
  readonly name: string
  readonly request: MessageCodec<Req>
  readonly response: MessageCodec<Res>
  readonly advertised?: VersionRange
  readonly namesUntil?: number
}): ApiSchema<Req, Res> {
  const { key, name, request, response, advertised, namesUntil } = definition
  const accepted = request.versions
  if (accepted.min !== response.versions.min || accepted.max !== response.versions.max) {
    throw new TypeError(`${name}: request and response cover different versions`)
  }
  const common = { key, name, versions: advertised ?? accepted, accepted, request, response }
  return namesUntil === undefined ? common : { ...common, namesUntil }
}
