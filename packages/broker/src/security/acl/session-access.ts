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

export interface AccessProbe {
  decided(result: AuthorizationResult): void
}

/** Calls the authorizer once per operation and resource, and caches the decision. */
export class SessionAccess implements Access {
  readonly #authorizer: Authorizer
  readonly #session: Session
  readonly #probe: AccessProbe
  readonly #cached = new Map<ResourceType, Map<Operation, Map<string, AuthorizationResult>>>()
  #count = 0
  #version: number
  #principal: string

  constructor(authorizer: Authorizer, session: Session, probe: AccessProbe) {
    this.#authorizer = authorizer
    this.#session = session
    this.#probe = probe
    this.#version = authorizer.version
    this.#principal = session.principal
  }

  get version(): number {
    return this.#authorizer.version
  }

  isAllowed(operation: Operation, type: ResourceType, name: string): boolean {
    const result = this.#authorize(operation, type, name)
    this.#probe.decided(result)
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
    const names = this.#namesOf(operation, type)
    const cached = names.get(name)
    if (cached !== undefined) return cached
    if (this.#count >= DECISIONS_MAX) {
      this.#clearCache()
      return this.#authorize(operation, type, name)
    }
    const decision = this.#authorizer.decide(this.#session, operation, { type, name })
    const result = { session: this.#session, operation, type, name, decision }
    names.set(name, result)
    this.#count++
    return result
  }

  #namesOf(operation: Operation, type: ResourceType): Map<string, AuthorizationResult> {
    let operations = this.#cached.get(type)
    if (operations === undefined) this.#cached.set(type, (operations = new Map()))
    let names = operations.get(operation)
    if (names === undefined) operations.set(operation, (names = new Map()))
    return names
  }

  #clearCache(): void {
    this.#cached.clear()
    this.#count = 0
    this.#version = this.#authorizer.version
    this.#principal = this.#session.principal
  }
}

/** Returns a function that creates each session's decision cache at its first request. */
export function sessionAccessFactory(authorizer: Authorizer, probe: AccessProbe): (session: Session) => Access {
  const sessions = new WeakMap<Session, SessionAccess>()
  return session => {
    let access = sessions.get(session)
    if (access === undefined) sessions.set(session, (access = new SessionAccess(authorizer, session, probe)))
    return access
  }
}
