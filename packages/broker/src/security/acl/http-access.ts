// Applies the ACLs to HTTP requests: the console, the admin API and the schema registry.
import {
  type Authorizer,
  CLUSTER_NAME,
  type Decision,
  type Operation,
  type RequestOrigin,
  type ResourceType,
  type RuleSet,
  WILDCARD
} from '@streambus/admin/acl'
import type { Access } from '../access.ts'
import type { Session } from '../session.ts'
import type { AccessReporter } from './session-access.ts'

/** The principal of every bearer token. The principal type `Token` cannot collide with any `User:` principal. */
export const TOKEN_PRINCIPAL = 'Token:admin'

const REGISTRY_OPERATIONS = [
  'READ',
  'WRITE',
  'DELETE',
  'ALTER',
  'DESCRIBE',
  'DESCRIBE_CONFIGS',
  'ALTER_CONFIGS'
] as const
/** Appended to a prefix, this forms a subject name that no more specific ACL matches, because no name contains NUL. */
const UNMATCHED_SUFFIX = '\0'
const DEFAULT_DENIAL: Decision = { isAllowed: false, reason: 'no-match', rule: null }

type Grant = [name: string, operations: readonly string[]]

/** The authorizer's decisions for one caller as plain data, because the registry may run on another broker. */
export interface RegistryPermissions {
  readonly cluster: readonly string[]
  readonly literals: readonly Grant[]
  /** Sorted by descending prefix length, so the last entry is the empty prefix. */
  readonly prefixes: readonly Grant[]
}

export interface HttpAccess extends Pick<Access, 'isAllowed' | 'wouldAllow'> {
  registryRights(): RegistryPermissions
}

export interface HttpPolicy {
  /** Returns the current ACLs, or null while they are not loaded. Only super users are allowed until then. */
  readonly current: () => {
    readonly authorizer: Authorizer
    readonly rules: RuleSet
    readonly reporter: AccessReporter
  } | null
  readonly superUsers: ReadonlySet<string>
  /** Whether an operation needs an ALLOW ACL. If false, the role or token allows whatever no ACL denies. */
  readonly requiresAllow: boolean
}

export class CallerAccess implements HttpAccess {
  readonly #policy: HttpPolicy
  readonly #session: Session
  #cachedPermissions: { readonly version: number; readonly table: RegistryPermissions } | null = null

  constructor(policy: HttpPolicy, caller: RequestOrigin, listener: string) {
    this.#policy = policy
    this.#session = { ...caller, listener, connectionId: 0, port: 0, software: null, advertised: { host: '', port: 0 } }
  }

  isAllowed(operation: Operation, type: ResourceType, name: string): boolean {
    const decision = this.#decide(operation, type, name)
    this.#policy.current()?.reporter.decided({ session: this.#session, operation, type, name, decision })
    return decision.isAllowed
  }

  wouldAllow(operation: Operation, type: ResourceType, name: string): boolean {
    return this.#decide(operation, type, name).isAllowed
  }

  registryRights(): RegistryPermissions {
    const rules = this.#policy.current()?.rules
    const version = rules?.version ?? -1
    if (this.#cachedPermissions?.version !== version)
      this.#cachedPermissions = { version, table: this.#computePermissions(rules) }
    return this.#cachedPermissions.table
  }

  /** Computes the allowed operations for each subject name and prefix in the ACLs. The most specific entry applies. */
  #computePermissions(rules: RuleSet | undefined): RegistryPermissions {
    const operationsOn = (type: ResourceType, name: string): readonly string[] =>
      REGISTRY_OPERATIONS.filter(operation => this.wouldAllow(operation, type, name))
    const subjectRules = Array.from(rules?.ofType('SUBJECT') ?? [], ({ rule }) => rule)
    const namesOf = (patternType: string): string[] => [
      ...new Set(subjectRules.filter(rule => rule.patternType === patternType).map(rule => rule.resourceName))
    ]
    const prefixes: Grant[] = [['', operationsOn('SUBJECT', UNMATCHED_SUFFIX)]]
    // Omit a grant that equals the grant of its longest prefix, as is usual for the ACLs of other principals.
    const differsFromPrefix = ([name, operations]: Grant): boolean =>
      prefixes.find(([prefix]) => name.startsWith(prefix))?.[1].join() !== operations.join()
    for (const prefix of namesOf('PREFIXED').sort((a, b) => a.length - b.length)) {
      const grant: Grant = [prefix, operationsOn('SUBJECT', prefix + UNMATCHED_SUFFIX)]
      if (differsFromPrefix(grant)) prefixes.unshift(grant)
    }
    const literals = namesOf('LITERAL')
      .filter(name => name !== WILDCARD)
      .map((name): Grant => [name, operationsOn('SUBJECT', name)])
    return { cluster: operationsOn('CLUSTER', CLUSTER_NAME), literals: literals.filter(differsFromPrefix), prefixes }
  }

  #decide(operation: Operation, type: ResourceType, name: string): Decision {
    const { current, superUsers, requiresAllow } = this.#policy
    const authorizer = current()?.authorizer
    if (authorizer === undefined) return { ...DEFAULT_DENIAL, isAllowed: superUsers.has(this.#session.principal) }
    const decision = authorizer.decide(this.#session, operation, { type, name })
    return requiresAllow || decision.rule !== null ? decision : { ...decision, isAllowed: true }
  }
}
