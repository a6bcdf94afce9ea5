// Converts a cluster's resources into the entries of a resource file, in a stable order.
import { type Configs, type Subject, THROTTLE_CONFIG, type Topic } from '@streambus/admin'
import { type AclRule, lower, WILDCARD } from '@streambus/admin/acl'
import { CLEANUP_PAUSE, RECORD_SETTINGS } from '@streambus/broker/config'
import { Document, isScalar, Scalar, visit } from 'yaml'
import type { QuotaSpec } from '../spec.ts'
import { ENTITY_KEYS, RESOURCE_KEYS } from './parse-access.ts'

/** Characters that YAML forbids, or that some parsers read as a line break or byte-order mark. */
const UNPRINTABLE = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g

/** Quotes every string that YAML 1.1 or 1.2 would read as another type. */
export function toYaml(sections: object, comments: readonly string[]): string {
  const document = new Document(sections, { compat: 'yaml-1.1', aliasDuplicateObjects: false })
  visit(document, {
    Seq(_key, list) {
      list.flow = list.items.every(item => isScalar(item))
    },
    Scalar(_key, scalar) {
      const { value } = scalar
      if (typeof value !== 'string') return
      // Quote strings with leading white space, which a YAML block scalar cannot always preserve.
      if (/^(<<|=)$|^\s/.test(value) || value.search(UNPRINTABLE) >= 0) scalar.type = Scalar.QUOTE_DOUBLE
    }
  })
  const header = comments.map(comment => `# ${comment.replace(/[\p{Cc}\s]/gu, ' ')}\n`).join('')
  const text = document.toString({ lineWidth: 0, flowCollectionPadding: false, doubleQuotedAsJSON: true })
  return header + text.replace(UNPRINTABLE, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

export function sortedByKey<T>(entries: Iterable<readonly [string, T]>): (readonly [string, T])[] {
  return [...entries].sort(([a], [b]) => (a < b ? -1 : 1))
}

function settingsOf(values: Iterable<readonly [string, string]>): Map<string, unknown> | undefined {
  const toScalar = (text: string): unknown =>
    /^(0|-?[1-9]\d*)$/.test(text) ? BigInt(text) : /^(true|false)$/.test(text) ? text === 'true' : text
  const entries = sortedByKey(values).map(([name, value]) => [name, toScalar(value)] as const)
  return entries.length === 0 ? undefined : new Map(entries)
}

/** The configs that are overridden on the resource, without sensitive values, throttles and a cleanup pause. */
export function settingsEntry(configs: Configs): Map<string, unknown> | undefined {
  return settingsOf(
    [...configs].flatMap(([name, { isOwn, value }]) =>
      isOwn && value !== null && name !== CLEANUP_PAUSE && !THROTTLE_CONFIG.test(name) ? [[name, value] as const] : []
    )
  )
}

/**
 * Builds the `topics` and `topicDefaults` sections. A config value inherited from the broker goes in `topicDefaults` if
 * all topics that inherit it agree, and otherwise in the topic's own `defaults`.
 */
export function topicEntries(topics: ReadonlyMap<string, Topic>, configs: ReadonlyMap<string, Configs>): object {
  const inheritedOf = (topic: string): (readonly [string, string])[] =>
    [...(configs.get(topic) ?? [])].flatMap(([name, { isOwn, isBuiltIn, value }]) =>
      !isOwn && value !== null && (!isBuiltIn || RECORD_SETTINGS.has(name)) ? [[name, value] as const] : []
    )
  const candidates = new Map([...topics.keys()].flatMap(inheritedOf))
  const topicConfigs = [...topics.keys()].map(topic => configs.get(topic))
  const sharedDefaults = new Map(
    [...candidates].filter(([name, value]) =>
      topicConfigs.every(each => each?.get(name)?.isOwn || each?.get(name)?.value === value)
    )
  )
  const entries = sortedByKey(topics).map(([name, { partitions, replicationFactor }]) => {
    const config = settingsEntry(configs.get(name) ?? new Map())
    const defaults = settingsOf(inheritedOf(name).filter(([setting]) => !sharedDefaults.has(setting)))
    return [name, { partitions, replicationFactor, config, defaults }] as const
  })
  return { topicDefaults: settingsOf(sharedDefaults), topics: new Map(entries) }
}

/** One entry per principal, resource and host. */
export function aclEntries(rules: readonly AclRule[]): object[] {
  const keyOf = (rule: AclRule): string =>
    JSON.stringify([rule.principal, rule.resourceType, rule.resourceName, rule.patternType, rule.host])
  return sortedByKey(Map.groupBy(rules, keyOf)).map(([, entryRules]) => {
    const { principal, resourceType, resourceName, patternType, host } = entryRules[0] as AclRule
    const [key = ''] = Object.entries(RESOURCE_KEYS).find(([, type]) => type === resourceType) ?? []
    const operations = (permissionType: AclRule['permission']): string[] | undefined => {
      const names = entryRules
        .filter(({ permission }) => permission === permissionType)
        .map(({ operation }) => lower(operation))
      return names.length === 0 ? undefined : names.sort()
    }
    return {
      principal,
      [key]: resourceType === 'CLUSTER' && resourceName !== WILDCARD ? true : resourceName,
      prefix: patternType === 'PREFIXED' || undefined,
      host: host === WILDCARD ? undefined : host,
      allow: operations('ALLOW'),
      deny: operations('DENY')
    }
  })
}

export function quotaEntries(quotas: ReadonlyMap<string, Omit<QuotaSpec, 'at'>>): object[] {
  return sortedByKey(quotas).map(([, { entity, limits }]) => {
    const parts = Object.entries(ENTITY_KEYS).flatMap(([type, [nameKey, defaultKey]]) =>
      entity
        .filter(({ entityType }) => entityType === type)
        .map(({ entityName }) => (entityName === null ? [defaultKey, true] : [nameKey, entityName]))
    )
    return { ...Object.fromEntries(parts), limits: new Map(sortedByKey(limits)) }
  })
}

export function subjectEntry({ config: { compatibility, ...config }, versions }: Subject): object {
  const entries = versions.map(({ version, id, schemaType, deleted, references, metadata, ruleSet, schema }) => ({
    version,
    id,
    type: schemaType,
    deleted: deleted || undefined,
    references: references.length === 0 ? undefined : references,
    metadata: metadata ? JSON.stringify(metadata) : undefined,
    ruleSet: ruleSet ? JSON.stringify(ruleSet) : undefined,
    schema
  }))
  return {
    compatibility,
    config: Object.keys(config).length === 0 ? undefined : JSON.stringify(config),
    versions: entries.length === 0 ? undefined : entries
  }
}
