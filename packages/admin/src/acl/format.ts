// Formats ACLs and authorization decisions as sentences. Client-supplied names are not escaped.
import type { Decision } from './authorizer.ts'
import { type AclRule, type Operation, type ResourceType, WILDCARD } from './rule.ts'

/** Adds the default principal type: `alice` becomes `User:alice`. */
export function principalOf(text: string): string {
  return text.includes(':') ? text : `User:${text}`
}

/** Converts an enum name to its command-line form: DESCRIBE_CONFIGS becomes `describe-configs`. */
export function lower(enumName: string): string {
  return enumName.toLowerCase().replaceAll('_', '-')
}

/** Describes a resource pattern, such as `topics that begin with team-`, `topic orders` or `every topic`. */
export function resourceText({ resourceType, resourceName, patternType }: AclRule): string {
  const type = lower(resourceType).replace('-', ' ')
  if (resourceType === 'CLUSTER') return 'the cluster'
  if (patternType === 'PREFIXED') return `${type}s that begin with ${resourceName}`
  return resourceName === WILDCARD ? `every ${type}` : `${type} ${resourceName}`
}

/** Describes an ACL, such as `User:alice may write topic orders`. */
export function ruleText(rule: AclRule): string {
  const verb = rule.permission === 'ALLOW' ? 'may' : 'must not'
  const hostSuffix = rule.host === WILDCARD ? '' : ` from ${rule.host}`
  const operation = rule.operation === 'ALL' ? 'do everything with' : lower(rule.operation)
  return `${rule.principal} ${verb} ${operation} ${resourceText(rule)}${hostSuffix}`
}

export interface Verdict {
  readonly principal: string
  readonly operation: Operation
  readonly resource: { readonly type: ResourceType; readonly name: string }
  readonly decision: Decision
}

/** Explains a decision, such as `User:alice may write topic orders: "User:alice may write every topic"`. */
export function verdictText({ principal, operation, resource, decision }: Verdict): string {
  const verb = decision.isAllowed ? 'may' : 'may not'
  const resourceLabel = resource.type === 'CLUSTER' ? 'the cluster' : `${lower(resource.type)} ${resource.name}`
  return `${principal} ${verb} ${lower(operation)} ${resourceLabel}: ${reasonOf(decision, operation)}`
}

function reasonOf({ isAllowed, reason, rule }: Decision, operation: Operation): string {
  if (reason === 'super-user') return 'it is a super user'
  if (rule === null) {
    if (reason === 'no-match') return 'no ACL allows it'
    return `the resource has no ACL, and allow.everyone.if.no.acl.found is ${isAllowed}`
  }
  const isDirectMatch = rule.operation === operation || rule.operation === 'ALL'
  return `"${ruleText(rule)}"${isDirectMatch ? '' : `, which includes ${lower(operation)}`}`
}
