// The SASL state of one connection, and the requests allowed before, during and after authentication.
import { AuthenticationError, type Conversation, type MechanismName, type Proved } from './mechanism.ts'

const API_VERSIONS = 18
const HANDSHAKE = 17
const AUTHENTICATE = 36
/** A client needs five at most. */
const REQUESTS_MAX = 20

/** What a listener lets clients authenticate with; one for all of its connections. */
export interface SaslRules {
  readonly mechanisms: readonly MechanismName[]
  /** Maximum request size before authentication. */
  readonly frameBytesMax: number
  /** After it a client has to authenticate again; 0: it need not. */
  reauthMs(mechanism: MechanismName): number
  /** How long a refused client waits for its answer. */
  readonly failureDelayMs: number
  begin(mechanism: MechanismName): Conversation
}

/** Hears of every authentication that ends. */
export interface AuthenticationProbe {
  succeeded(mechanism: MechanismName, user: string, how: { readonly tookMs: number; readonly isAgain: boolean }): void
  failed(
    mechanism: MechanismName,
    error: AuthenticationError,
    how: { readonly tookMs: number; readonly isAgain: boolean }
  ): void
  /** A connection went on without authenticating again in time. */
  expired(): void
}

export interface AuthenticationOptions {
  readonly rules: SaslRules
  readonly probe: AuthenticationProbe
  readonly clock: { monotonicMs(): number; wallMs(): number; after(ms: number, run: () => void): unknown }
  readonly onProved: (principal: string) => void
}

export interface Outcome {
  /** Null: the client is refused. */
  readonly reply: Buffer | null
  /** In which the client has to authenticate again; 0: never. */
  readonly lifetimeMs: number
}

/**
 *   new       → chosen      SaslHandshake with a mechanism that is served
 *   chosen    → proved      the last token was right
 *   proved    → chosen      SaslHandshake again, if the proof runs out (KIP-368); the name may not change
 *   chosen    → refused     a token was wrong: the connection ends
 */
type State = 'new' | 'chosen' | 'proved' | 'refused'

export class Authentication {
  readonly #options: AuthenticationOptions
  #state: State = 'new'
  #mechanism: MechanismName | null = null
  #conversation: Conversation | null = null
  #user: string | null = null
  #untilMs: number | null = null
  #beganMs = 0
  #requestCount = 0
  #isRaw = false

  constructor(options: AuthenticationOptions) {
    this.#options = options
  }

  /** Nobody has proved anything on this connection yet. */
  get isPending(): boolean {
    return this.#user === null
  }

  /** The next frame is a token without a header (a handshake of version 0). */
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

  /** Why a request ends the connection; null: it may be served. Asked before its body is looked at. */
  refusalOf(apiKey: number): string | null {
    if (this.#state === 'proved') {
      if (apiKey === HANDSHAKE || apiKey === AUTHENTICATE || !this.#hasExpired()) return null
      this.#options.probe.expired()
      return 'the session has expired, and the client did not re-authenticate'
    }
    if (this.isPending && ++this.#requestCount > REQUESTS_MAX)
      return 'the client sent too many requests without completing authentication'
    const isPart = apiKey === (this.#state === 'new' ? HANDSHAKE : AUTHENTICATE)
    if (this.#state !== 'refused' && (isPart || apiKey === API_VERSIONS)) return null
    return 'the client has not authenticated: it needs security.protocol=SASL_SSL or SASL_PLAINTEXT, and sasl.mechanism'
  }

  /** Illegal: it is not the time for it. */
  choose(name: string, version: number): 'chosen' | 'unknown' | 'illegal' {
    const isRenewable = this.#state === 'proved' && this.#untilMs !== null
    if (this.#state !== 'new' && !isRenewable) return 'illegal'
    const { rules, clock } = this.#options
    const mechanism = rules.mechanisms.find(each => each === name)
    if (mechanism === undefined || (isRenewable && mechanism !== this.#mechanism)) return 'unknown'
    this.#mechanism = mechanism
    this.#conversation = rules.begin(mechanism)
    this.#beganMs = clock.monotonicMs()
    this.#isRaw = version === 0
    this.#state = 'chosen'
    return 'chosen'
  }

  /** Null: there is no handshake before it. A refusal takes its time, so that guessing does. */
  async authenticate(token: Buffer): Promise<Outcome | null> {
    if (this.#state !== 'chosen' || this.#conversation === null || this.#mechanism === null) return null
    const { probe, clock, rules } = this.#options
    const isAgain = this.#user !== null
    try {
      const { reply, proved } = await this.#conversation.next(token)
      if (proved === null) return { reply, lifetimeMs: 0 }
      const lifetimeMs = this.#accept(proved)
      probe.succeeded(this.#mechanism, proved.user, { tookMs: clock.monotonicMs() - this.#beganMs, isAgain })
      return { reply, lifetimeMs }
    } catch (error) {
      if (!(error instanceof AuthenticationError)) throw error
      this.#state = 'refused'
      probe.failed(this.#mechanism, error, { tookMs: clock.monotonicMs() - this.#beganMs, isAgain })
      await new Promise<void>(resolve => void clock.after(rules.failureDelayMs, resolve))
      return { reply: null, lifetimeMs: 0 }
    }
  }

  #accept({ user, untilMs }: Proved): number {
    if (this.#user !== null && this.#user !== user) {
      throw new AuthenticationError(
        'bad_credentials',
        `re-authentication cannot change the user of a connection from ${this.#user}`,
        user
      )
    }
    const { rules, clock, onProved } = this.#options
    const nowMs = clock.wallMs()
    const reauthMs = rules.reauthMs(this.#mechanism as MechanismName)
    const ends = [untilMs, reauthMs > 0 ? nowMs + reauthMs : null].filter(end => end !== null)
    this.#untilMs = ends.length === 0 ? null : Math.min(...ends)
    this.#user = user
    this.#state = 'proved'
    this.#conversation = null
    onProved(`User:${user}`)
    return this.#untilMs === null ? 0 : Math.max(1, Math.floor(this.#untilMs - nowMs))
  }

  #hasExpired(): boolean {
    return this.#untilMs !== null && this.#options.clock.wallMs() > this.#untilMs
  }
}

/** What a refused client is told: the same for a wrong password and an unknown user. */
export function refusalText(mechanism: string): string {
  return `Authentication failed during authentication due to invalid credentials with SASL mechanism ${mechanism}`
}
