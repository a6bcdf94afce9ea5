// Caches the authorization decisions of one connection until an ACL changes.
import type { Authorizer, Decision, Operation, ResourceType } from '@streambus/admin/acl'
import type { Access } from '../access.ts'
import type { Session } from '../session.ts'

/** Bounds the cached decisions per connection, because the client chooses the resource names. */
const DECISIONS_MAX = 10_000

/** One authorization check and its decision. */
export interface AuthorizationResult {
  readonly session: Session
  readonly operation: Operation
  readonly type: ResourceType
  readonly name: string
  readonly decision: Decision
}

export interface AccessReporter {
  decided(result: AuthorizationResult): void
}

/** Calls the authorizer once per operation and resource, and caches the decision. */
export class SessionAccess implements Access {
  readonly #authorizer: Authorizer
  readonly #session: Session
  readonly #reporter: AccessReporter
  readonly #decisionCache = new Map<ResourceType, Map<Operation, Map<string, AuthorizationResult>>>()
  #decisionCount = 0
  #version: number
  #principal: string

  constructor(authorizer: Authorizer, session: Session, reporter: AccessReporter) {
    this.#authorizer = authorizer
    this.#session = session
    this.#reporter = reporter
    this.#version = authorizer.version
    this.#principal = session.principal
  }

  get version(): number {
    return this.#authorizer.version
  }

  isAllowed(operation: Operation, type: ResourceType, name: string): boolean {
    const result = this.#authorize(operation, type, name)
    this.#reporter.decided(result)
    return result.decision.isAllowed
  }

  wouldAllow(operation: Operation, type: ResourceType, name: string): boolean {
    return this.#authorize(operation, type, name).decision.isAllowed
  }

  allowsSomewhere(operation: Operation, type: ResourceType): boolean {
    return this.#authorizer.allowsSomewhere(this.#session, operation, type)
  }

  #authorize(operation: Operation, type: ResourceType, name: string): AuthorizationResult {
    if (this.#version !== this.#authorizer.version || this.#principal !== this.#session.principal) this.#clearCache()
    const resultsByName = this.#resultsFor(operation, type)
    const cachedResult = resultsByName.get(name)
    if (cachedResult !== undefined) return cachedResult
    if (this.#decisionCount >= DECISIONS_MAX) {
      this.#clearCache()
      return this.#authorize(operation, type, name)
    }
    const decision = this.#authorizer.decide(this.#session, operation, { type, name })
    const result = { session: this.#session, operation, type, name, decision }
    resultsByName.set(name, result)
    this.#decisionCount++
    return result
  }

  #resultsFor(operation: Operation, type: ResourceType): Map<string, AuthorizationResult> {
    let operations = this.#decisionCache.get(type)
    if (operations === undefined) this.#decisionCache.set(type, (operations = new Map()))
    let resultsByName = operations.get(operation)
    if (resultsByName === undefined) operations.set(operation, (resultsByName = new Map()))
    return resultsByName
  }

  #clearCache(): void {
    this.#decisionCache.clear()
    this.#decisionCount = 0
    this.#version = this.#authorizer.version
    this.#principal = this.#session.principal
  }
}

/** Returns a function that creates each session's decision cache at its first request. */
export function sessionAccessFactory(authorizer: Authorizer, reporter: AccessReporter): (session: Session) => Access {
  const accessBySession = new WeakMap<Session, SessionAccess>()
  return session => {
    let access = accessBySession.get(session)
    if (access === undefined) accessBySession.set(session, (access = new SessionAccess(authorizer, session, reporter)))
    return access
  }
}
