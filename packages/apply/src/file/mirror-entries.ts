// Parses and writes the `mirrors` section. Its keys are the options of `streambus mirror create`.
import { listAsPattern } from '@streambus/base'
import { byteRateOf } from '@streambus/client'
import { formatAddress, parseBootstrap } from '@streambus/wire-client'
import type { MirrorSpec } from '../spec.ts'
import type { YamlValue } from './yaml-value.ts'

const KEYS = [
  'from',
  'topics',
  'excludeTopics',
  'groups',
  'credentials',
  'schemaRegistryFrom',
  'replicationFactor',
  'throttle',
  'acls',
  'quotas',
  'standby'
] as const
const ALL_GROUPS = '.*'
const NOT_SET = -1
const INT16_MAX = 2 ** 15 - 1

export function parseMirrors(mirrors: YamlValue): MirrorSpec[] {
  return Array.from(mirrors.entries(), ([name, mirror]) => {
    const fields = mirror.fields(KEYS)
    for (const key of ['from', 'topics'] as const)
      if (fields[key] === undefined) mirror.fail(`mirror ${name} needs \`${key}\``)
    const definition = {
      bootstrap: fields.from?.oneOrMore().flatMap(parseAddresses) ?? [],
      credentials: fields.credentials?.text() ?? null,
      topics: parsePattern(fields.topics, listAsPattern) ?? '',
      excludedTopics: parsePattern(fields.excludeTopics, listAsPattern) ?? null,
      groups: parsePattern(fields.groups) ?? ALL_GROUPS,
      schemaRegistry: fields.schemaRegistryFrom?.text() ?? null,
      replicationFactor: fields.replicationFactor?.integer(1, INT16_MAX) ?? NOT_SET,
      bytesPerSecond: fields.throttle === undefined ? NOT_SET : parseThrottle(fields.throttle),
      copiesAcls: fields.acls?.boolean() ?? true,
      copiesQuotas: fields.quotas?.boolean() ?? true,
      isStandby: fields.standby?.boolean() ?? false
    }
    return { name, at: mirror.at, definition }
  })
}

/** A key with its default value is undefined. */
export function mirrorEntry(definition: MirrorSpec['definition']): Record<(typeof KEYS)[number], unknown> {
  const unless = <T>(value: T, fallback: T): T | undefined => (value === fallback ? undefined : value)
  return {
    from: definition.bootstrap,
    topics: definition.topics,
    excludeTopics: unless(definition.excludedTopics, null),
    groups: unless(definition.groups, ALL_GROUPS),
    credentials: unless(definition.credentials, null),
    schemaRegistryFrom: unless(definition.schemaRegistry, null),
    replicationFactor: unless(definition.replicationFactor, NOT_SET),
    throttle: unless(definition.bytesPerSecond, NOT_SET),
    acls: unless(definition.copiesAcls, true),
    quotas: unless(definition.copiesQuotas, true),
    standby: unless(definition.isStandby, false)
  }
}

/** The items of a list are alternatives. */
function parsePattern(value: YamlValue | undefined, read = (text: string): string => text): string | undefined {
  const alternatives = value?.oneOrMore().map(item => {
    // A block scalar ends with a line break.
    const text = item.text().replace(/\n+$/, '')
    if (/^[\u2018-\u201e]/.test(text)) item.fail("typographic quotes would be part of the pattern; use ' instead")
    return read(text)
  })
  return alternatives?.join('|')
}

function parseAddresses(value: YamlValue): string[] {
  try {
    if (!value.text().includes('@')) return parseBootstrap(value.text()).map(formatAddress)
    value.fail('an address must not contain a login: put the login into the credentials file')
  } catch (error) {
    value.fail((error as Error).message)
  }
  return []
}

function parseThrottle(value: YamlValue): number {
  if (value.text() === 'none') return NOT_SET
  try {
    const rate = byteRateOf('throttle', value.text())
    if (Number.isSafeInteger(rate) && rate > 0) return rate
    value.fail('throttle must be a positive rate or none')
  } catch (error) {
    value.fail((error as Error).message)
  }
  return NOT_SET
}
