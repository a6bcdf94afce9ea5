// Evaluates ACLs with the semantics of Kafka's StandardAuthorizer.

import { type AclRule, canonicalHost, type Operation, type ResourceType, WILDCARD } from './rule.ts'
import type { IndexedRule, RuleSet } from './rule-set.ts'

const EVERYBODY = 'User:*'

/** What a right to do something else includes. Only rights are so generous: who may not read may still describe. */
const INCLUDED_IN: { readonly [Asked in Operation]?: ReadonlySet<string> } = {
  DESCRIBE: new Set(['READ', 'WRITE', 'DELETE', 'ALTER']),
  DESCRIBE_CONFIGS: new Set(['ALTER_CONFIGS'])
}

/** Who asks. */
export interface Subject {
  readonly principal: string
  /** The address that the request comes from. */
  readonly host: string
}

/** What decided: a super user, a rule, that no rule is about the resource, or that none of those is for the subject. */
export type Reason = 'super-user' | 'rule' | 'no-rules' | 'no-match'

export interface Decision {
  readonly isAllowed: boolean
  readonly reason: Reason
  /** With the reason 'rule'. */
  readonly rule: AclRule | null
}

export interface AuthorizerOptions {
  readonly rules: RuleSet
  /** `super.users`: they may do everything, whatever rules say. */
  readonly superUsers: ReadonlySet<string>
  /** `allow.everyone.if.no.acl.found`: what no rule is about is free to all. */
  readonly allowsUnruled: boolean
}

/** A rule that denies wins; else one that allows is needed. */
export class Authorizer {
  readonly #options: AuthorizerOptions
  readonly #superUser: Decision = { isAllowed: true, reason: 'super-user', rule: null }
  readonly #noMatch: Decision = { isAllowed: false, reason: 'no-match', rule: null }
  readonly #noRules: Decision

  constructor(options: AuthorizerOptions) {
    this.#options = options
    this.#noRules = { isAllowed: options.allowsUnruled, reason: 'no-rules', rule: null }
  }

  /** Decisions hold until this changes. */
  get version(): number {
    return this.#options.rules.version
  }

  decide(subject: Subject, operation: Operation, resource: { type: ResourceType; name: string }): Decision {
    const { rules, superUsers } = this.#options
    if (superUsers.has(subject.principal)) return this.#superUser
    const host = canonicalHost(subject.host) ?? subject.host
    let isRuled = false
    let allowing: AclRule | null = null
    for (const indexed of rules.about(resource.type, resource.name)) {
      isRuled = true
      if (!isFor(indexed, subject.principal, host) || !speaksOf(indexed.rule, operation)) continue
      if (indexed.rule.permission === 'DENY') return { isAllowed: false, reason: 'rule', rule: indexed.rule }
      allowing ??= indexed.rule
    }
    if (allowing !== null) return { isAllowed: true, reason: 'rule', rule: allowing }
    return isRuled ? this.#noMatch : this.#noRules
  }

  /** Whether there can be a resource of this type to which the subject may do it. */
  allowsSomewhere(subject: Subject, operation: Operation, type: ResourceType): boolean {
    const { rules, superUsers, allowsUnruled } = this.#options
    if (superUsers.has(subject.principal)) return true
    const host = canonicalHost(subject.host) ?? subject.host
    const allowed: AclRule[] = []
    const denied: AclRule[] = []
    for (const indexed of rules.ofType(type)) {
      const { rule } = indexed
      if (!isFor(indexed, subject.principal, host) || (rule.operation !== operation && rule.operation !== 'ALL'))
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

function isFor({ rule, host }: IndexedRule, principal: string, from: string): boolean {
  return (rule.principal === principal || rule.principal === EVERYBODY) && (host === WILDCARD || host === from)
}

function speaksOf({ operation, permission }: AclRule, asked: Operation): boolean {
  if (operation === asked || operation === 'ALL') return true
  return permission === 'ALLOW' && INCLUDED_IN[asked]?.has(operation) === true
}

/** Nothing that the right is about is left. */
function covers(denial: AclRule, right: AclRule): boolean {
  if (right.patternType === 'LITERAL' && right.resourceName === WILDCARD) return false
  if (denial.patternType === 'PREFIXED') return right.resourceName.startsWith(denial.resourceName)
  return right.patternType === 'LITERAL' && right.resourceName === denial.resourceName
}
