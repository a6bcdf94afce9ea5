// Authenticates broker users on the admin port and assigns their roles.
import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { Clock } from '@streambus/base'
import type { TokenCheck } from './access.ts'
import { type AdminResponse, failure, type Route } from './route.ts'

/** The roles, from least to most privileged. */
export const ROLES = ['read', 'operate', 'admin'] as const
export type Role = (typeof ROLES)[number]

/** A successful login is cached for this long, because checking a password takes milliseconds. */
const LOGIN_CACHE_MS = 60_000
const LOGIN_CACHE_MAX = 1_000
/** Maximum failed logins per address and minute. */
const FAILURES_MAX = 10
const FAILURE_WINDOW_MS = 60_000
const ADDRESSES_MAX = 10_000
/** The paths of liveness and readiness probes, which must work without a password. */
const PROBE_PATHS = /^\/(health|ready)(\/|$)/
const RUNBOOK_PATHS = /^\/runbooks(\/|$)/
const METRICS_PATH = /^\/metrics$/

/** Whether a path is served without a login and without TLS. */
export function isOpenPath(path: string, isMetricsOpen: boolean): boolean {
  return PROBE_PATHS.test(path) || RUNBOOK_PATHS.test(path) || (isMetricsOpen && METRICS_PATH.test(path))
}

/** The result of HTTP Basic authentication. */
export interface Login {
  /** The username that the client sent, if any. */
  readonly user: string | null
  /** Whether the username is in `admin.users`, regardless of the password. */
  readonly isUser: boolean
  /** The user's role, or the error response. */
  readonly result: Role | AdminResponse
}

export interface AdminUsersOptions {
  readonly roles: ReadonlyMap<string, Role>
  /** Verifies a password. Resolves with null if the user does not exist. */
  readonly check: (user: string, password: string) => Promise<boolean | null>
  readonly isMetricsOpen: boolean
  readonly clock: Pick<Clock, 'monotonicMs'>
}

export class AdminUsers {
  readonly #options: AdminUsersOptions
  readonly #cachedLogins = new Map<string, { readonly role: Role; readonly untilMs: number }>()
  readonly #failures = new Map<string, { count: number; readonly untilMs: number }>()

  constructor(options: AdminUsersOptions) {
    this.#options = options
  }

  isOpen(path: string): boolean {
    return isOpenPath(path, this.#options.isMetricsOpen)
  }

  async authenticate({ headers, socket }: IncomingMessage): Promise<Login> {
    const [, base64 = ''] = /^Basic +(\S+)$/i.exec(headers.authorization ?? '') ?? []
    if (base64 === '') return { user: null, isUser: false, result: LOGIN_REQUIRED }
    const credentials = credentialsIn(base64)
    const { user } = credentials
    const result = await this.#check(base64, credentials, socket.remoteAddress ?? '')
    return { user, isUser: this.#options.roles.has(user), result }
  }

  async #check(base64: string, credentials: Credentials, address: string): Promise<Role | AdminResponse> {
    const nowMs = this.#options.clock.monotonicMs()
    const key = createHash('sha256').update(base64).digest('base64')
    const cachedLogin = this.#cachedLogins.get(key)
    if (cachedLogin !== undefined && nowMs < cachedLogin.untilMs) return cachedLogin.role
    if (this.#isRateLimited(address, nowMs)) return TOO_MANY_FAILURES
    const role = await this.#verifiedRole(credentials)
    // Check again, so that concurrent guesses cannot bypass the limit on failed logins.
    if (this.#isRateLimited(address, nowMs)) return TOO_MANY_FAILURES
    if (role === null) {
      this.#recordFailure(address, nowMs)
      return LOGIN_REQUIRED
    }
    if (this.#cachedLogins.size >= LOGIN_CACHE_MAX) this.#cachedLogins.clear()
    this.#cachedLogins.set(key, { role, untilMs: nowMs + LOGIN_CACHE_MS })
    return role
  }

  async #verifiedRole({ user, password }: Credentials): Promise<Role | null> {
    const isValid = await this.#options.check(user, password)
    return isValid === true ? (this.#options.roles.get(user) ?? null) : null
  }

  #isRateLimited(address: string, nowMs: number): boolean {
    const failures = this.#failures.get(address)
    return failures !== undefined && nowMs < failures.untilMs && failures.count >= FAILURES_MAX
  }

  #recordFailure(address: string, nowMs: number): void {
    const failures = this.#failures.get(address)
    if (failures !== undefined && nowMs < failures.untilMs) failures.count++
    else {
      if (this.#failures.size >= ADDRESSES_MAX) this.#failures.clear()
      this.#failures.set(address, { count: 1, untilMs: nowMs + FAILURE_WINDOW_MS })
    }
  }
}

interface Credentials {
  readonly user: string
  readonly password: string
}

function credentialsIn(base64: string): Credentials {
  const text = Buffer.from(base64, 'base64').toString('utf8')
  const colonIndex = text.indexOf(':')
  return { user: text.slice(0, Math.max(0, colonIndex)), password: text.slice(colonIndex + 1) }
}

const LOGIN_REQUIRED: AdminResponse = {
  ...failure(401, 'unauthorized', 'log in as a user of admin.users, or send Authorization: Bearer TOKEN'),
  headers: { 'WWW-Authenticate': 'Basic realm="StreamBus", charset="UTF-8"' }
}

const TOO_MANY_FAILURES: AdminResponse = {
  ...failure(429, 'too_many_failures', `${FAILURES_MAX} logins from this address have failed; wait a minute`),
  headers: { 'Retry-After': '60' }
}

/** Presents a role as a TokenCheck, which passes if the role may use the route. */
export function permissionsOf(role: Role, route: Route | null): TokenCheck {
  const requiredRole: Role = route?.access === 'token' ? 'admin' : 'operate'
  const hasRequiredRole = ROLES.indexOf(role) >= ROLES.indexOf(requiredRole)
  return { isConfigured: true, accepts: () => hasRequiredRole }
}
