// Evaluates ACLs with the semantics of Kafka's StandardAuthorizer.
import { type AclRule, canonicalHost, type Operation, type ResourceType, WILDCARD } from './rule.ts'
import type { IndexedRule, RuleSet } from './rule-set.ts'

const ALL_USERS = 'User:*'

/**
 * The operations whose ALLOW implies another operation. A DENY implies nothing: denying READ does not deny DESCRIBE.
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
  readonly #superUser: Decision = { isAllowed: true, reason: 'super-user', rule: null }
  readonly #noMatch: Decision = { isAllowed: false, reason: 'no-match', rule: null }
  readonly #noRules: Decision

  constructor(options: AuthorizerOptions) {
    this.#options = options
    this.#noRules = { isAllowed: options.allowsUnruled, reason: 'no-rules', rule: null }
  }

  /** Changes whenever an ACL changes, which invalidates cached decisions. */
  get version(): number {
    return this.#options.rules.version
  }

  decide(subject: RequestOrigin, operation: Operation, resource: { type: ResourceType; name: string }): Decision {
    const { rules, superUsers } = this.#options
    if (superUsers.has(subject.principal)) return this.#superUser
    const host = canonicalHost(subject.host) ?? subject.host
    let hasAcls = false
    let allowing: AclRule | null = null
    for (const indexed of rules.about(resource.type, resource.name)) {
      hasAcls = true
      if (!matchesClient(indexed, subject.principal, host) || !matchesOperation(indexed.rule, operation)) continue
      if (indexed.rule.permission === 'DENY') return { isAllowed: false, reason: 'rule', rule: indexed.rule }
      allowing ??= indexed.rule
    }
    if (allowing !== null) return { isAllowed: true, reason: 'rule', rule: allowing }
    return hasAcls ? this.#noMatch : this.#noRules
  }

  /** Whether the operation is allowed on at least one resource of this type, like Kafka's authorizeByResourceType. */
  allowsSomewhere(subject: RequestOrigin, operation: Operation, type: ResourceType): boolean {
    const { rules, superUsers, allowsUnruled } = this.#options
    if (superUsers.has(subject.principal)) return true
    const host = canonicalHost(subject.host) ?? subject.host
    const allowed: AclRule[] = []
    const denied: AclRule[] = []
    for (const indexed of rules.ofType(type)) {
      const { rule } = indexed
      if (
        !matchesClient(indexed, subject.principal, host) ||
        (rule.operation !== operation && rule.operation !== 'ALL')
      )
        continue
      const isAboutAll = rule.patternType === 'LITERAL' && rule.resourceName === WILDCARD
      if (rule.permission === 'ALLOW') allowed.push(rule)
      else if (isAboutAll) return false
      else denied.push(rule)
    }
    if (allowed.some(rule => !denied.some(denial => covers(denial, rule)))) return true
    return allowsUnruled && !rules.isAboutAll(type)
  }
}

function matchesClient({ rule, host }: IndexedRule, principal: string, from: string): boolean {
  return (rule.principal === principal || rule.principal === ALL_USERS) && (host === WILDCARD || host === from)
}

function matchesOperation({ operation, permission }: AclRule, requested: Operation): boolean {
  if (operation === requested || operation === 'ALL') return true
  return permission === 'ALLOW' && IMPLIED_BY[requested]?.has(operation) === true
}

/** Whether the DENY matches every resource that the ALLOW matches. */
function covers(denial: AclRule, grant: AclRule): boolean {
  if (grant.patternType === 'LITERAL' && grant.resourceName === WILDCARD) return false
  if (denial.patternType === 'PREFIXED') return grant.resourceName.startsWith(denial.resourceName)
  return grant.patternType === 'LITERAL' && grant.resourceName === denial.resourceName
}
