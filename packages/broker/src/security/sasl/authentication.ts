// The SASL state of one connection, and the requests allowed before, during and after authentication.
import { ownText } from '@streambus/base'
import { type AuthenticatedUser, AuthenticationError, type MechanismName, type SaslServer } from './mechanism.ts'

const API_VERSIONS = 18
const SASL_HANDSHAKE = 17
const SASL_AUTHENTICATE = 36
/** The limit on requests before authentication completes. A client needs at most five. */
const REQUESTS_MAX = 20

/** The SASL configuration that all connections of a listener share. */
export interface SaslConfig {
  readonly mechanisms: readonly MechanismName[]
  /** Maximum request size before authentication. */
  readonly frameBytesMax: number
  /** The session lifetime, after which a client must re-authenticate. 0 means unlimited. */
  reauthMs(mechanism: MechanismName): number
  /** The delay before the response to a failed authentication. */
  readonly failureDelayMs: number
  begin(mechanism: MechanismName): SaslServer
}

export interface AuthenticationAttempt {
  readonly tookMs: number
  /** Whether it was a re-authentication (KIP-368). */
  readonly isReauthentication: boolean
}

/** Reports the result of every authentication. */
export interface AuthenticationReporter {
  succeeded(mechanism: MechanismName, user: string, attempt: AuthenticationAttempt): void
  failed(mechanism: MechanismName, error: AuthenticationError, attempt: AuthenticationAttempt): void
  /** A client sent a request after its session had expired. */
  expired(): void
}

export interface AuthenticationOptions {
  readonly rules: SaslConfig
  readonly reporter: AuthenticationReporter
  readonly clock: { monotonicMs(): number; wallMs(): number; after(ms: number, run: () => void): unknown }
  readonly onAuthenticated: (principal: string) => void
}

export interface AuthenticationResult {
  /** The token for the client, or null if authentication failed. */
  readonly reply: Buffer | null
  /** The time within which the client must re-authenticate. 0 means unlimited. */
  readonly lifetimeMs: number
}

/**
 * The states of a connection, and their transitions:
 *
 *   new           → chosen          SaslHandshake with an enabled mechanism
 *   chosen        → authenticated   the last token was valid
 *   authenticated → chosen          re-authentication of a session that expires (KIP-368); the user must not change
 *   chosen        → failed          a token was invalid; the connection is closed
 */
type State = 'new' | 'chosen' | 'authenticated' | 'failed'

export class Authentication {
  readonly #options: AuthenticationOptions
  #state: State = 'new'
  #mechanism: MechanismName | null = null
  #saslServer: SaslServer | null = null
  #user: string | null = null
  #expiresAtMs: number | null = null
  #startedMs = 0
  #requestCount = 0
  #isRaw = false

  constructor(options: AuthenticationOptions) {
    this.#options = options
  }

  /** Whether the connection has yet to complete its first authentication. */
  get isPending(): boolean {
    return this.#user === null
  }

  /** The next frame is a SASL token without a Kafka request header, as after SaslHandshake version 0. */
  get isRaw(): boolean {
    return this.#isRaw && this.#state === 'chosen'
  }

  get frameBytesMax(): number {
    return this.#options.rules.frameBytesMax
  }

  get mechanism(): MechanismName | null {
    return this.#mechanism
  }

  get mechanisms(): readonly MechanismName[] {
    return this.#options.rules.mechanisms
  }

  /** Why a request must close the connection, or null if it may be handled. Called before its body is decoded. */
  rejectionOf(apiKey: number): string | null {
    if (this.#state === 'authenticated') {
      if (apiKey === SASL_HANDSHAKE || apiKey === SASL_AUTHENTICATE || !this.#hasExpired()) return null
      this.#options.reporter.expired()
      return 'the session has expired, and the client did not re-authenticate'
    }
    if (this.isPending && ++this.#requestCount > REQUESTS_MAX)
      return 'the client sent too many requests without completing authentication'
    const isExpected = apiKey === (this.#state === 'new' ? SASL_HANDSHAKE : SASL_AUTHENTICATE)
    if (this.#state !== 'failed' && (isExpected || apiKey === API_VERSIONS)) return null
    return 'the client has not authenticated: it needs security.protocol=SASL_SSL or SASL_PLAINTEXT, and sasl.mechanism'
  }

  /** Handles SaslHandshake. Returns 'illegal' if the current state does not allow a handshake. */
  choose(name: string, version: number): 'chosen' | 'unknown' | 'illegal' {
    const canReauthenticate = this.#state === 'authenticated' && this.#expiresAtMs !== null
    if (this.#state !== 'new' && !canReauthenticate) return 'illegal'
    const { rules, clock } = this.#options
    const mechanism = rules.mechanisms.find(each => each === name)
    if (mechanism === undefined || (canReauthenticate && mechanism !== this.#mechanism)) return 'unknown'
    this.#mechanism = mechanism
    this.#saslServer = rules.begin(mechanism)
    this.#startedMs = clock.monotonicMs()
    this.#isRaw = version === 0
    this.#state = 'chosen'
    return 'chosen'
  }

  /** Processes a token, or returns null if no handshake preceded it. Failures are delayed to slow down guessing. */
  async authenticate(token: Buffer): Promise<AuthenticationResult | null> {
    if (this.#state !== 'chosen' || this.#saslServer === null || this.#mechanism === null) return null
    const { reporter, clock, rules } = this.#options
    const hadUser = this.#user !== null
    try {
      const { reply, authenticated } = await this.#saslServer.next(token)
      if (authenticated === null) return { reply, lifetimeMs: 0 }
      const lifetimeMs = this.#completeLogin(authenticated)
      reporter.succeeded(this.#mechanism, authenticated.user, {
        tookMs: clock.monotonicMs() - this.#startedMs,
        isReauthentication: hadUser
      })
      return { reply, lifetimeMs }
    } catch (error) {
      if (!(error instanceof AuthenticationError)) throw error
      this.#state = 'failed'
      reporter.failed(this.#mechanism, error, {
        tookMs: clock.monotonicMs() - this.#startedMs,
        isReauthentication: hadUser
      })
      await new Promise<void>(resolve => void clock.after(rules.failureDelayMs, resolve))
      return { reply: null, lifetimeMs: 0 }
    }
  }

  #completeLogin({ user, expiresAtMs }: AuthenticatedUser): number {
    if (this.#user !== null && this.#user !== user) {
      throw new AuthenticationError(
        'bad_credentials',
        `re-authentication cannot change the user of a connection from ${this.#user}`,
        user
      )
    }
    const { rules, clock } = this.#options
    const nowMs = clock.wallMs()
    const reauthMs = rules.reauthMs(this.#mechanism as MechanismName)
    const expiries = [expiresAtMs, reauthMs > 0 ? nowMs + reauthMs : null].filter(expiry => expiry !== null)
    this.#expiresAtMs = expiries.length === 0 ? null : Math.min(...expiries)
    // The name is a substring of the SASL message, which may have a password.
    this.#user = ownText(user)
    this.#state = 'authenticated'
    this.#saslServer = null
    this.#options.onAuthenticated(`User:${this.#user}`)
    return this.#expiresAtMs === null ? 0 : Math.max(1, Math.floor(this.#expiresAtMs - nowMs))
  }

  #hasExpired(): boolean {
    return this.#expiresAtMs !== null && this.#options.clock.wallMs() > this.#expiresAtMs
  }
}

/** The message for the client, which is the same for a wrong password and an unknown user. */
export function authenticationFailureMessage(mechanism: string): string {
  return `Authentication failed during authentication due to invalid credentials with SASL mechanism ${mechanism}`
}
