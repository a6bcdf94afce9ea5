// Interface of a SASL mechanism: a token exchange that ends with a username or an authentication error.

export type MechanismName = 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'OAUTHBEARER'

export interface AuthenticatedUser {
  readonly user: string
  /** The wall-clock time at which the credential expires, or null if it does not. */
  readonly expiresAtMs: number | null
}

export interface SaslStep {
  readonly reply: Buffer
  /** The authenticated user, or null until the token exchange is complete. */
  readonly authenticated: AuthenticatedUser | null
}

/** The server side of one token exchange. `next` throws or rejects with AuthenticationError. */
export interface SaslServer {
  next(token: Buffer): SaslStep | Promise<SaslStep>
}

export type FailureReason =
  'bad_credentials' | 'unknown_user' | 'expired' | 'invalid_token' | 'unsupported' | 'malformed'

/** The message is only for the broker's log, because clients must not learn whether a user exists. */
export class AuthenticationError extends Error {
  override readonly name = 'AuthenticationError'
  readonly reason: FailureReason
  /** The username that the client sent, or null if the exchange failed before that. */
  readonly user: string | null

  constructor(reason: FailureReason, message: string, user: string | null = null) {
    super(message)
    this.reason = reason
    this.user = user
  }
}

export const EMPTY_TOKEN = Buffer.alloc(0)
