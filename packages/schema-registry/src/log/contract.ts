// Data contracts: the metadata and rules that are stored with a schema. Clients execute the rules.

import { errors } from '../errors.ts'
import { isArray, isObject, type Json, type JsonObject, member, sortKeys, writeJson } from '../schema/json-text.ts'

/** A schema's metadata: an object with `tags`, `properties` and `sensitive`, each sorted. */
export type Metadata = JsonObject
/** A schema's rules: an object with the lists `migrationRules`, `domainRules` and `encodingRules`. */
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

/** Parses a schema's metadata. Returns null if `json` is not an object. */
export function metadataOf(json: Json | undefined): Metadata | null {
  if (!isObject(json)) return null
  const { tags, properties, sensitive } = json
  const tagEntries = isObject(tags)
    ? Object.entries(tags).map(([path, names]) => [path, sortedUnique(names)] as const)
    : []
  return omitEmpty({
    tags: sortKeys(Object.fromEntries(tagEntries)),
    properties: isObject(properties) ? sortKeys(properties) : {},
    sensitive: sortedUnique(sensitive)
  })
}

/** Parses a rule set. Returns null if `json` is not an object. Throws RegistryError for a malformed rule. */
export function ruleSetOf(json: Json | undefined): RuleSet | null {
  if (!isObject(json)) return null
  const names = new Set<string>()
  const lists = RULE_LISTS.map(list => {
    const rules = member(json, list)
    return [list, isArray(rules) ? rules.map(rule => ruleOf(rule, list, names)) : []] as const
  })
  const enableAt = member(json, 'enableAt')
  return omitEmpty({ ...Object.fromEntries(lists), ...(enableAt === undefined ? {} : { enableAt }) })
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
  const presentFields = RULE_FIELDS.filter(field => member(json, field) !== undefined && json[field] !== null)
  const fields = presentFields.map(field => {
    const value = json[field] as Json
    return [field, field === 'tags' ? sortedUnique(value) : sortKeys(value)] as const
  })
  return { ...Object.fromEntries(fields), disabled: json['disabled'] === true }
}

function sortedUnique(names: Json | undefined): Json {
  return isArray(names) ? [...new Set(names.filter(name => typeof name === 'string'))].toSorted() : []
}

/** Omits empty members, as the stored form does. */
function omitEmpty(object: JsonObject): JsonObject {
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

/** Merges two metadata objects. Entries of `override` take precedence. */
export function mergeMetadata(base: Metadata | null, override: Metadata | null): Metadata | null {
  if (base === null || override === null) return override ?? base
  const mergeObjects = (key: string): Json => ({ ...objectOf(base, key), ...objectOf(override, key) })
  const sensitive = [...arrayOf(base, 'sensitive'), ...arrayOf(override, 'sensitive')]
  return metadataOf({ tags: mergeObjects('tags'), properties: mergeObjects('properties'), sensitive })
}

/** Merges two rule sets. A rule in `override` replaces the rule with the same name in `base`. */
export function mergeRuleSets(base: RuleSet | null, override: RuleSet | null): RuleSet | null {
  if (base === null || override === null) return override ?? base
  const lists = RULE_LISTS.map(list => {
    const rules = arrayOf(override, list)
    const overriddenNames = new Set(rules.map(rule => (isObject(rule) ? rule['name'] : null)))
    const inheritedRules = arrayOf(base, list).filter(
      rule => !isObject(rule) || !overriddenNames.has(rule['name'] ?? null)
    )
    return [list, [...inheritedRules, ...rules]] as const
  })
  const enableAt = override['enableAt'] ?? base['enableAt'] ?? null
  return omitEmpty({ ...Object.fromEntries(lists), enableAt })
}

/** Removes `confluent:version`, which is set at registration and must not affect the comparison of schemas. */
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

/** The strings of the metadata and rules, in the order in which Confluent's registry hashes them. */
export function hashedTexts(metadata: Metadata | null, ruleSet: RuleSet | null): (string | Uint8Array)[] {
  const marker = Uint8Array.of(1)
  const texts: (string | Uint8Array)[] = []
  if (metadata !== null)
    texts.push(marker, ...['tags', 'properties', 'sensitive'].flatMap(key => flattenStrings(member(metadata, key))))
  if (ruleSet !== null) {
    texts.push(marker)
    for (const rule of RULE_LISTS.flatMap(list => arrayOf(ruleSet, list))) {
      if (!isObject(rule)) continue
      texts.push(...RULE_FIELDS.flatMap(field => (field === 'disabled' ? [] : flattenStrings(member(rule, field)))))
      if (rule['disabled'] === true) texts.push(marker)
    }
    texts.push(...flattenStrings(member(ruleSet, 'enableAt')))
  }
  return texts
}

function flattenStrings(value: Json | undefined): string[] {
  if (typeof value === 'string') return [value]
  if (isArray(value)) return value.flatMap(flattenStrings)
  return isObject(value)
    ? Object.entries(value).flatMap(([key, nestedValue]) => [key, ...flattenStrings(nestedValue)])
    : []
}
