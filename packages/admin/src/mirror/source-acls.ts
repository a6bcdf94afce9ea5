// Plans the ACLs that a migration adds at the source: the mirror's read access, and the fence against old producers.
// On an open cluster, the first ACL of a resource locks out every other user, so no plan changes who else has access.
import { type AclRule, CLUSTER_NAME, type Operation, type ResourceType, ruleKey, WILDCARD } from '../acl/rule.ts'
import type { RuleSet } from '../acl/rule-set.ts'

const ALL_USERS = 'User:*'
const MIRROR_OPERATIONS: ReadonlyMap<ResourceType, readonly Operation[]> = new Map([
  ['TOPIC', ['READ', 'DESCRIBE_CONFIGS']],
  ['GROUP', ['DESCRIBE', 'DESCRIBE_CONFIGS']],
  ['CLUSTER', ['DESCRIBE', 'DESCRIBE_CONFIGS']]
])

export interface SourceAcls {
  readonly rules: RuleSet
  /** Whether the source is open: `allow.everyone.if.no.acl.found`. Null if the source hides it. */
  readonly isOpen: boolean | null
}

type Pattern = Pick<AclRule, 'resourceType' | 'resourceName' | 'patternType'>

/** The ACLs that the mirror's user lacks. If the source may be open, they cover only patterns that have ACLs. */
export function grantAcls({ rules, isOpen }: SourceAcls, principal: string): AclRule[] {
  const wanted = [...MIRROR_OPERATIONS].flatMap(([type, operations]) => {
    const patterns: readonly Pattern[] =
      isOpen === false || rules.isAboutAll(type)
        ? [literal(type, type === 'CLUSTER' ? CLUSTER_NAME : WILDCARD)]
        : Array.from(rules.ofType(type), ({ rule }) => rule)
    return patterns.flatMap(pattern => operations.map(operation => aclOf(pattern, principal, operation, 'ALLOW')))
  })
  return [...new Map(wanted.map(rule => [ruleKey(rule), rule])).values()].filter(rule => !rules.has(rule))
}

/** Splits the ALLOW ACLs of a user into those that a mirror needs, and the others, which an application would have. */
export function grantedAcls({ rules }: SourceAcls, principal: string): Record<'granted' | 'others', AclRule[]> {
  const allowed = [...rules.all()].filter(rule => rule.principal === principal && rule.permission === 'ALLOW')
  const { granted = [], others = [] } = Object.groupBy(allowed, ({ resourceType, operation }) =>
    MIRROR_OPERATIONS.get(resourceType)?.some(each => each === operation) ? 'granted' : 'others'
  )
  return { granted, others }
}

/**
 * The ACLs that stop all writes to a topic and leave other access as it is. Each has a marker, an ACL for a user that
 * does not exist, which tells it from the operator's own ACLs. Null if they depend on the hidden setting.
 */
export function fenceAcls({ rules, isOpen }: SourceAcls, mirror: string, topic: string): AclRule[] | null {
  const hasAcls = rules.about('TOPIC', topic).next().done !== true
  if (!hasAcls && isOpen === null) return null
  const operations: AclRule['operation'][] = !hasAcls && isOpen ? ['ALL', 'WRITE'] : ['WRITE']
  return operations
    .map(operation => aclOf(literal('TOPIC', topic), markerPrincipal(mirror), operation, 'DENY'))
    .filter(marker => !rules.has(markedBy(marker)))
    .flatMap(marker => [markedBy(marker), marker])
}

/**
 * The ACLs that `fenceAcls` has added, by topic. If a topic has got other ACLs since, its ALLOW is omitted, because
 * removing it would lock out every user that those ACLs do not name.
 */
export function fencesOf({ rules }: SourceAcls, mirror: string): Map<string, AclRule[]> {
  const markers = [...rules.all()].filter(({ principal }) => principal === markerPrincipal(mirror))
  const added = markers.flatMap(marker => [markedBy(marker), marker]).filter(rule => rules.has(rule))
  const fences = Map.groupBy(added, ({ resourceName }) => resourceName)
  for (const [topic, fence] of fences) {
    const hasOthers = [...rules.about('TOPIC', topic)].length > fence.length
    if (hasOthers)
      fences.set(
        topic,
        fence.filter(({ permission }) => permission === 'DENY')
      )
  }
  return fences
}

function markerPrincipal(mirror: string): string {
  return `User:streambus-fence-${mirror}`
}

function markedBy(marker: AclRule): AclRule {
  return aclOf(marker, ALL_USERS, marker.operation, marker.operation === 'WRITE' ? 'DENY' : 'ALLOW')
}

function literal(resourceType: ResourceType, resourceName: string): Pattern {
  return { resourceType, resourceName, patternType: 'LITERAL' }
}

function aclOf(
  { resourceType, resourceName, patternType }: Pattern,
  principal: string,
  operation: AclRule['operation'],
  permission: AclRule['permission']
): AclRule {
  return { resourceType, resourceName, patternType, principal, host: WILDCARD, operation, permission }
}
