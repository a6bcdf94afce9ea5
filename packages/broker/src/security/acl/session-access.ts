// Caches the authorization decisions of one connection until an ACL changes.

import type { Authorizer, Decision, Operation, ResourceType } from '@streambus/admin/acl'
import type { Access } from '../access.ts'
import type { Session } from '../session.ts'

/** What is remembered of a connection. Its client chooses the names, so there has to be an end. */
const DECISIONS_MAX = 10_000

/** One question of a request about what it wants to do, and its answer. */
export interface Judgement {
  readonly session: Session
  readonly operation: Operation
  readonly type: ResourceType
  readonly name: string
  readonly decision: Decision
}

export interface AccessProbe {
  decided(judgement: Judgement): void
}

/** Asks the authorizer, and the authorizer only once. */
export class SessionAccess implements Access {
  readonly #authorizer: Authorizer
  readonly #session: Session
  readonly #probe: AccessProbe
  readonly #known = new Map<ResourceType, Map<Operation, Map<string, Judgement>>>()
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
    const judgement = this.#judge(operation, type, name)
    this.#probe.decided(judgement)
    return judgement.decision.isAllowed
  }

  wouldAllow(operation: Operation, type: ResourceType, name: string): boolean {
    return this.#judge(operation, type, name).decision.isAllowed
  }

  allowsSomewhere(operation: Operation, type: ResourceType): boolean {
    return this.#authorizer.allowsSomewhere(this.#session, operation, type)
  }

  #judge(operation: Operation, type: ResourceType, name: string): Judgement {
    if (this.#version !== this.#authorizer.version || this.#principal !== this.#session.principal) this.#forget()
    const names = this.#namesOf(operation, type)
    const known = names.get(name)
    if (known !== undefined) return known
    if (this.#count >= DECISIONS_MAX) {
      this.#forget()
      return this.#judge(operation, type, name)
    }
    const decision = this.#authorizer.decide(this.#session, operation, { type, name })
    const judgement = { session: this.#session, operation, type, name, decision }
    names.set(name, judgement)
    this.#count++
    return judgement
  }

  #namesOf(operation: Operation, type: ResourceType): Map<string, Judgement> {
    let operations = this.#known.get(type)
    if (operations === undefined) this.#known.set(type, (operations = new Map()))
    let names = operations.get(operation)
    if (names === undefined) operations.set(operation, (names = new Map()))
    return names
  }

  #forget(): void {
    this.#known.clear()
    this.#count = 0
    this.#version = this.#authorizer.version
    this.#principal = this.#session.principal
  }
}

/** The rights of each connection, made at its first request. */
export function accessBy(authorizer: Authorizer, probe: AccessProbe): (session: Session) => Access {
  const sessions = new WeakMap<Session, SessionAccess>()
  return session => {
    let access = sessions.get(session)
    if (access === undefined) sessions.set(session, (access = new SessionAccess(authorizer, session, probe)))
    return access
  }
}
