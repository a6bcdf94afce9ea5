// Authenticates HTTP requests with the SASL code of the Kafka listeners, so that they have the same users and reports.
import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Clock } from '@streambus/base'
import type { GatewayReporter, Identity } from '@streambus/gateway'
import { dynamicLayers } from '../../config/dynamic.ts'
import { type GatewayLoginRules, gatewayLoginRules } from '../../config/listener-settings.ts'
import type { Config } from '../../config/load.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Authenticate } from '../../net/listener-sasl.ts'
import type { MechanismName } from '../../security/sasl/mechanism.ts'
import { ANONYMOUS } from '../../security/session.ts'
import { type CallOptions, openSession } from './callers.ts'

/** Checking a password takes milliseconds, so its result is cached for this long. */
const CACHE_MS = 10_000
const CACHE_MAX = 10_000
/** Passwords are checked one at a time, so this is a wait of about two seconds. */
const PENDING_MAX = 256
/** The id of no password, so that its identity is valid only while no login is required. */
const NO_PASSWORD = ''

export interface LoginOptions extends Pick<CallOptions, 'track'> {
  readonly config: Config
  readonly settings: () => ConfigValues
  readonly clock: Clock
  readonly authenticate: Authenticate
  readonly broker: { readonly controller: { readonly image: MetadataImage } }
}

type User = Omit<Identity, 'host'>

interface Login {
  readonly user: Promise<User | null>
  /** Infinity during the check. */
  untilMs: number
}

export class Logins {
  readonly #options: LoginOptions
  /** By the hash of the address, the password id and the Authorization header. Concurrent requests share one check. */
  readonly #cache = new Map<string, Login>()
  readonly #checkingSockets = new WeakSet<Socket>()
  readonly #expiriesMs = new WeakMap<Socket, number | null>()
  #pendingCount = 0
  #rules: { readonly settings: ConfigValues; readonly value: GatewayLoginRules } | null = null

  constructor(options: LoginOptions) {
    this.#options = options
  }

  /** They depend on `ssl.client.auth`, which can change at run time. */
  get rules(): GatewayLoginRules {
    const { config, settings, broker } = this.#options
    if (this.#rules?.settings !== settings()) {
      const value = gatewayLoginRules(config, dynamicLayers(config, broker.controller.image))
      this.#rules = { settings: settings(), value }
    }
    return this.#rules.value
  }

  /** `certified` is the principal of the client's certificate. */
  logIn(
    request: IncomingMessage,
    certified: string | undefined,
    reporter: Pick<GatewayReporter, 'denied'>
  ): Identity | Promise<Identity | 'busy' | null> {
    const { isLoginRequired, acceptsCertificates, mechanisms } = this.rules
    const { authorization } = request.headers
    const host = request.socket.remoteAddress ?? ''
    const certifiedPrincipal = acceptsCertificates ? certified : undefined
    if (isLoginRequired && authorization !== undefined && (mechanisms.length > 0 || certifiedPrincipal === undefined)) {
      const deny = (reason: string): void => reporter.denied(request, 'none', reason)
      return this.#userOf(authorization, request.socket, deny).then(user =>
        user === null || user === 'busy' ? user : { ...user, host }
      )
    }
    const principal = certifiedPrincipal ?? ANONYMOUS
    if (principal !== ANONYMOUS) return { principal, host, expiresMs: this.#certificateExpiryMs(request.socket) }
    if (!isLoginRequired) return { principal, host, expiresMs: null, passwordId: NO_PASSWORD }
    reporter.denied(request, 'none', 'the request has no Authorization header')
    return Promise.resolve(null)
  }

  #certificateExpiryMs(socket: Socket): number | null {
    if (!this.#expiriesMs.has(socket))
      this.#expiriesMs.set(socket, (socket as TLSSocket).getPeerX509Certificate()?.validToDate.getTime() ?? null)
    return this.#expiriesMs.get(socket) ?? null
  }

  canStillLogIn({ principal, passwordId }: Identity): boolean {
    if (passwordId === undefined) return true
    const { isLoginRequired, mechanisms } = this.rules
    if (!isLoginRequired) return true
    const user = principal.slice(principal.indexOf(':') + 1)
    return mechanisms.includes('PLAIN') && this.#options.authenticate.passwordIdOf(user) === passwordId
  }

  async #userOf(authorization: string, socket: Socket, deny: (reason: string) => void): Promise<User | 'busy' | null> {
    const { clock, authenticate } = this.#options
    const host = socket.remoteAddress ?? ''
    const sasl = saslLoginOf(authorization)
    // Read before the check, so that an old password never gets the id of one that is set meanwhile.
    const passwordId = sasl?.user === undefined ? undefined : (authenticate.passwordIdOf(sasl.user) ?? NO_PASSWORD)
    const key = hash('sha256', `${host} ${passwordId} ${authorization}`, 'base64')
    const known = this.#cache.get(key)
    if (known !== undefined && clock.monotonicMs() < known.untilMs) return known.user
    // Pipelined guesses would avoid the delay after a failed login. A flood must not lock out logins that were valid.
    if (this.#checkingSockets.has(socket) || (known === undefined && this.#pendingCount >= PENDING_MAX)) return 'busy'
    if (this.#cache.size >= CACHE_MAX) this.#cache.clear()
    const checked = this.#authenticate(sasl, host, deny).then(user => user && { ...user, passwordId })
    const login = { user: checked, untilMs: Number.POSITIVE_INFINITY }
    this.#cache.set(key, login)
    this.#checkingSockets.add(socket)
    this.#pendingCount++
    let user: User | null = null
    try {
      return (user = await login.user)
    } finally {
      this.#pendingCount--
      this.#checkingSockets.delete(socket)
      const lifetimeMs = (user?.expiresMs ?? Number.POSITIVE_INFINITY) - clock.wallMs()
      login.untilMs = clock.monotonicMs() + Math.min(CACHE_MS, lifetimeMs)
      if (user === null) this.#cache.delete(key)
    }
  }

  async #authenticate(login: SaslLogin | null, host: string, deny: (reason: string) => void): Promise<User | null> {
    const { authenticate, clock } = this.#options
    const session = openSession(this.#options, { principal: ANONYMOUS, host })
    const authentication = authenticate(session)
    session.authentication = authentication
    try {
      const isAccepted = login !== null && this.rules.mechanisms.includes(login.mechanism)
      if (!isAccepted || authentication.choose(login.mechanism, 1) !== 'chosen') {
        deny(
          'listener.name.http.sasl.enabled.mechanisms lacks the mechanism: Basic needs PLAIN or SCRAM, Bearer OAUTHBEARER'
        )
        return null
      }
      const result = await authentication.authenticate(login.message)
      // OAUTHBEARER reports a rejected token only after the client's next message.
      if (authentication.isPending) await authentication.authenticate(Buffer.alloc(0))
      if (authentication.isPending || result === null) return null
      const expiresMs = result.lifetimeMs === 0 ? null : clock.wallMs() + result.lifetimeMs
      return { principal: session.principal, expiresMs }
    } finally {
      session.client?.closed('shutdown', '', undefined)
    }
  }
}

interface SaslLogin {
  readonly mechanism: MechanismName
  /** The first SASL message. */
  readonly message: Buffer
  /** The name that goes with a password. */
  readonly user?: string
}

/** The SASL login that has the same credentials as the header. */
function saslLoginOf(authorization: string): SaslLogin | null {
  const [, scheme = '', credentials = ''] = /^(basic|bearer) +(\S+)$/i.exec(authorization) ?? []
  if (scheme === '') return null
  if (scheme.toLowerCase() === 'bearer')
    return { mechanism: 'OAUTHBEARER', message: Buffer.from(`n,,\x01auth=Bearer ${credentials}\x01\x01`) }
  const userAndPassword = Buffer.from(credentials, 'base64').toString().replace(':', '\0')
  const [user = ''] = userAndPassword.split('\0', 1)
  return { mechanism: 'PLAIN', message: Buffer.from(`\0${userAndPassword}`), user }
}
