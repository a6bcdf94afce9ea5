// Describes the bytes of each version of StreamBus's own APIs. Those of Kafka's APIs are compared with its definitions.
import { type AnyApi, apiByKey, type FieldSpec, type VersionRange } from '@streambus/protocol'

const OWN_KEYS = { first: 1_000, count: 1_000 }

const includes = ({ min, max }: VersionRange, version: number): boolean => min <= version && version <= max

export function wireLines(): string[] {
  const apis = Array.from({ length: OWN_KEYS.count }, (_, index) => apiByKey(OWN_KEYS.first + index) ?? []).flat()
  return apis.flatMap(linesOf)
}

function linesOf({ key, versions, request, response }: AnyApi): string[] {
  const all = Array.from({ length: versions.max - versions.min + 1 }, (_, index) => versions.min + index)
  return all.flatMap(version =>
    [request, response].map(({ name, fields, flexibleFrom }) => {
      const encoding = version >= flexibleFrom ? 'flexible' : 'classic'
      return `wire ${key} ${name} v${version} ${encoding} ${layoutOf({ kind: 'struct', fields }, version)}`
    })
  )
}

/** Omits the names, which are not sent, and the tagged fields, which a released version may gain. */
function layoutOf(type: FieldSpec['type'], version: number): string {
  if (type.kind === 'array') return `[${layoutOf(type.element, version)}]`
  if (type.kind !== 'struct') return type.kind
  const sent = type.fields.filter(({ tag, versions }) => tag === null && includes(versions, version))
  return `{${sent.map(field => layoutOf(field.type, version) + (includes(field.nullable, version) ? '?' : '')).join(' ')}}`
}
