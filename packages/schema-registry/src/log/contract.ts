// Data contracts: the metadata and rules that are stored with a schema. Clients execute the rules.

import { errors } from '../errors.ts'
import { isArray, isObject, type Json, type JsonObject, member, sortKeys, writeJson } from '../schema/json-text.ts'

/** `tags`, `properties` and `sensitive`, each sorted. */
export type Metadata = JsonObject
/** `migrationRules`, `domainRules` and `encodingRules`. */
export type RuleSet = JsonObject

const RULE_LISTS = ['migrationRules', 'domainRules', 'encodingRules'] as const
const MIGRATION_MODES = ['UPGRADE', 'DOWNGRADE', 'UPDOWN']
const DOMAIN_MODES = ['WRITE', 'READ', 'WRITEREAD']
/** The fields of a rule, in the order in which Confluent's registry writes and hashes them. */
const RULE_FIELDS = [
  'name',
  'doc',
  'kind',
  'mode',
  'type',
  'tags',
  'params',
  'expr',
  'onSuccess',
  'onFailure',
  'disabled'
]
const VERSION_PROPERTY = 'confluent:version'

/** Null unless `json` is an object. */
export function metadataOf(json: Json | undefined): Metadata | null {
  if (!isObject(json)) return null
  const { tags, properties, sensitive } = json
  const sets = isObject(tags) ? Object.entries(tags).map(([path, names]) => [path, ordered(names)] as const) : []
  return compact({
    tags: sortKeys(Object.fromEntries(sets)),
    properties: isObject(properties) ? sortKeys(properties) : {},
    sensitive: ordered(sensitive)
  })
}

/** Null unless `json` is an object. Throws RegistryError for a malformed rule. */
export function ruleSetOf(json: Json | undefined): RuleSet | null {
  if (!isObject(json)) return null
  const names = new Set<string>()
  const lists = RULE_LISTS.map(list => {
    const rules = member(json, list)
    return [list, isArray(rules) ? rules.map(rule => ruleOf(rule, list, names)) : []] as const
  })
  const enableAt = member(json, 'enableAt')
  return compact({ ...Object.fromEntries(lists), ...(enableAt === undefined ? {} : { enableAt }) })
}

function ruleOf(json: Json, list: (typeof RULE_LISTS)[number], names: Set<string>): JsonObject {
  if (!isObject(json)) throw errors.invalidRules(`a rule of ${list} is not an object`)
  const { name, type, mode } = json
  if (typeof name !== 'string' || !/^[A-Za-z][\w-]*$/.test(name)) {
    throw errors.invalidRules(
      `a rule of ${list} needs a name that starts with a letter and has only letters, digits, _ and -`
    )
  }
  if (names.has(name)) throw errors.invalidRules(`two rules are named '${name}'`)
  names.add(name)
  if (typeof type !== 'string') throw errors.invalidRules(`rule '${name}' has no type`)
  const modes = list === 'migrationRules' ? MIGRATION_MODES : DOMAIN_MODES
  if (mode !== undefined && (typeof mode !== 'string' || !modes.includes(mode))) {
    throw errors.invalidRules(`rule '${name}' in ${list}: the mode must be one of ${modes.join(', ')}`)
  }
  const known = RULE_FIELDS.filter(field => member(json, field) !== undefined && json[field] !== null)
  const fields = known.map(field => {
    const value = json[field] as Json
    return [field, field === 'tags' ? ordered(value) : sortKeys(value)] as const
  })
  return { ...Object.fromEntries(fields), disabled: json['disabled'] === true }
}

function ordered(names: Json | undefined): Json {
  return isArray(names) ? [...new Set(names.filter(name => typeof name === 'string'))].toSorted() : []
}

/** Omits empty members, as the stored form does. */
function compact(object: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => !isEmpty(value)))
}

function isEmpty(value: Json): boolean {
  return (
    value === null ||
    value === '' ||
    (isArray(value) && value.length === 0) ||
    (isObject(value) && Object.keys(value).length === 0)
  )
}

/** `later` has precedence. */
export function mergeMetadata(earlier: Metadata | null, later: Metadata | null): Metadata | null {
  if (earlier === null || later === null) return later ?? earlier
  const both = (key: string): Json => ({ ...objectOf(earlier, key), ...objectOf(later, key) })
  const sensitive = [...arrayOf(earlier, 'sensitive'), ...arrayOf(later, 'sensitive')]
  return metadataOf({ tags: both('tags'), properties: both('properties'), sensitive })
}

/** A rule replaces an earlier rule with the same name. */
export function mergeRuleSets(earlier: RuleSet | null, later: RuleSet | null): RuleSet | null {
  if (earlier === null || later === null) return later ?? earlier
  const lists = RULE_LISTS.map(list => {
    const rules = arrayOf(later, list)
    const replaced = new Set(rules.map(rule => (isObject(rule) ? rule['name'] : null)))
    const inherited = arrayOf(earlier, list).filter(rule => !isObject(rule) || !replaced.has(rule['name'] ?? null))
    return [list, [...inherited, ...rules]] as const
  })
  const enableAt = later['enableAt'] ?? earlier['enableAt'] ?? null
  return compact({ ...Object.fromEntries(lists), enableAt })
}

/** The version property is set at registration, so it is ignored when schemas are compared. */
export function withoutVersion(metadata: Metadata | null): Metadata | null {
  if (metadata === null || versionIn(metadata) === undefined) return metadata
  const properties = { ...objectOf(metadata, 'properties') } as Record<string, Json>
  delete properties[VERSION_PROPERTY]
  return metadataOf({ ...metadata, properties })
}

export function withVersion(metadata: Metadata | null, version: number): Metadata | null {
  const properties = { ...objectOf(metadata ?? {}, 'properties'), [VERSION_PROPERTY]: String(version) }
  return metadataOf({ ...metadata, properties })
}

export function versionIn(metadata: Metadata | null): Json | undefined {
  return metadata === null ? undefined : member(objectOf(metadata, 'properties'), VERSION_PROPERTY)
}

export function sameContract(left: JsonObject | null, right: JsonObject | null): boolean {
  const text = (value: JsonObject | null): string => (value === null || isEmpty(value) ? '' : writeJson(value))
  return text(left) === text(right)
}

function objectOf(owner: JsonObject, key: string): JsonObject {
  const value = member(owner, key)
  return isObject(value) ? value : {}
}

function arrayOf(owner: JsonObject, key: string): readonly Json[] {
  const value = member(owner, key)
  return isArray(value) ? value : []
}

/** The texts in the order in which Confluent's registry hashes them. */
export function hashedTexts(metadata: Metadata | null, ruleSet: RuleSet | null): (string | Uint8Array)[] {
  const one = Uint8Array.of(1)
  const texts: (string | Uint8Array)[] = []
  if (metadata !== null)
    texts.push(one, ...['tags', 'properties', 'sensitive'].flatMap(key => flat(member(metadata, key))))
  if (ruleSet !== null) {
    texts.push(one)
    for (const rule of RULE_LISTS.flatMap(list => arrayOf(ruleSet, list))) {
      if (!isObject(rule)) continue
      texts.push(...RULE_FIELDS.flatMap(field => (field === 'disabled' ? [] : flat(member(rule, field)))))
      if (rule['disabled'] === true) texts.push(one)
    }
    texts.push(...flat(member(ruleSet, 'enableAt')))
  }
  return texts
}

function flat(value: Json | undefined): string[] {
  if (typeof value === 'string') return [value]
  if (isArray(value)) return value.flatMap(flat)
  return isObject(value) ? Object.entries(value).flatMap(([key, inner]) => [key, ...flat(inner)]) : []
}
