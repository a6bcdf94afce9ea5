// Evaluates ACLs with the semantics of Kafka's StandardAuthorizer.
import { type AclRule, canonicalHost, type Operation, type ResourceType, WILDCARD } from './rule.ts'
import type { IndexedRule, RuleSet } from './rule-set.ts'

const ALL_USERS = 'User:*'

/**
 * For each operation, the operations whose ALLOW implies it. A DENY implies nothing: denying READ does not deny
 * DESCRIBE.
 */
const IMPLIED_BY: { readonly [Requested in Operation]?: ReadonlySet<string> } = {
  DESCRIBE: new Set(['READ', 'WRITE', 'DELETE', 'ALTER']),
  DESCRIBE_CONFIGS: new Set(['ALTER_CONFIGS'])
}

/** The client that sends a request. */
export interface RequestOrigin {
  readonly principal: string
  /** The client's IP address. */
  readonly host: string
}

/** The basis of a decision. `no-rules`: the resource has no ACL. `no-match`: none of its ACLs matches the request. */
export type Reason = 'super-user' | 'rule' | 'no-rules' | 'no-match'

export interface Decision {
  readonly isAllowed: boolean
  readonly reason: Reason
  /** The deciding ACL; null unless `reason` is 'rule'. */
  readonly rule: AclRule | null
}

export interface AuthorizerOptions {
  readonly rules: RuleSet
  /** The principals of `super.users`, which bypass all ACLs. */
  readonly superUsers: ReadonlySet<string>
  /** `allow.everyone.if.no.acl.found`: a resource without ACLs is open to every principal. */
  readonly allowsUnruled: boolean
}

/** A matching DENY takes precedence. Otherwise a request needs a matching ALLOW. */
export class Authorizer {
  readonly #options: AuthorizerOptions
  readonly #superUserDecision: Decision = { isAllowed: true, reason: 'super-user', rule: null }
  readonly #noMatchDecision: Decision = { isAllowed: false, reason: 'no-match', rule: null }
  readonly #noAclsDecision: Decision

  constructor(options: AuthorizerOptions) {
    this.#options = options
    this.#noAclsDecision = { isAllowed: options.allowsUnruled, reason: 'no-rules', rule: null }
  }

  /** Changes whenever an ACL changes, which invalidates cached decisions. */
  get version(): number {
    return this.#options.rules.version
  }

  decide(origin: RequestOrigin, operation: Operation, resource: { type: ResourceType; name: string }): Decision {
    const { rules, superUsers } = this.#options
    if (superUsers.has(origin.principal)) return this.#superUserDecision
    const host = canonicalHost(origin.host) ?? origin.host
    let hasAcls = false
    let allowRule: AclRule | null = null
    for (const indexedRule of rules.about(resource.type, resource.name)) {
      hasAcls = true
      if (!matchesClient(indexedRule, origin.principal, host) || !matchesOperation(indexedRule.rule, operation))
        continue
      if (indexedRule.rule.permission === 'DENY') return { isAllowed: false, reason: 'rule', rule: indexedRule.rule }
      allowRule ??= indexedRule.rule
    }
    if (allowRule !== null) return { isAllowed: true, reason: 'rule', rule: allowRule }
    return hasAcls ? this.#noMatchDecision : this.#noAclsDecision
  }

  /** Whether the operation is allowed on at least one resource of this type, like Kafka's authorizeByResourceType. */
  allowsSomewhere(origin: RequestOrigin, operation: Operation, type: ResourceType): boolean {
    const { rules, superUsers, allowsUnruled } = this.#options
    if (superUsers.has(origin.principal)) return true
    const host = canonicalHost(origin.host) ?? origin.host
    const allowRules: AclRule[] = []
    const denyRules: AclRule[] = []
    for (const indexedRule of rules.ofType(type)) {
      const { rule } = indexedRule
      if (
        !matchesClient(indexedRule, origin.principal, host) ||
        (rule.operation !== operation && rule.operation !== 'ALL')
      )
        continue
      const isWildcard = rule.patternType === 'LITERAL' && rule.resourceName === WILDCARD
      if (rule.permission === 'ALLOW') allowRules.push(rule)
      else if (isWildcard) return false
      else denyRules.push(rule)
    }
    if (allowRules.some(rule => !denyRules.some(denyRule => denyCoversAllow(denyRule, rule)))) return true
    return allowsUnruled && !rules.isAboutAll(type)
  }
}

function matchesClient({ rule, host }: IndexedRule, principal: string, clientHost: string): boolean {
  return (rule.principal === principal || rule.principal === ALL_USERS) && (host === WILDCARD || host === clientHost)
}

function matchesOperation({ operation, permission }: AclRule, requestedOperation: Operation): boolean {
  if (operation === requestedOperation || operation === 'ALL') return true
  return permission === 'ALLOW' && IMPLIED_BY[requestedOperation]?.has(operation) === true
}

/** Whether the DENY matches every resource that the ALLOW matches. */
function denyCoversAllow(denyRule: AclRule, allowRule: AclRule): boolean {
  if (allowRule.patternType === 'LITERAL' && allowRule.resourceName === WILDCARD) return false
  if (denyRule.patternType === 'PREFIXED') return allowRule.resourceName.startsWith(denyRule.resourceName)
  return allowRule.patternType === 'LITERAL' && allowRule.resourceName === denyRule.resourceName
}
