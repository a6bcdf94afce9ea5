// Interface of a SASL mechanism: a token exchange that ends with a username or an authentication error.

/** Kafka's names. */
export type MechanismName = 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'OAUTHBEARER'

export interface Proved {
  readonly user: string
  /** Wall time at which the proof runs out; null: never. */
  readonly untilMs: number | null
}

export interface Step {
  readonly reply: Buffer
  /** Null: the client has more to say. */
  readonly proved: Proved | null
}

/** One authentication. `next` gets what the client sends, and throws or rejects with AuthenticationError. */
export interface Conversation {
  next(token: Buffer): Step | Promise<Step>
}

export type FailureReason =
  | 'bad_credentials'
  | 'unknown_user'
  | 'expired'
  | 'invalid_token'
  | 'unsupported'
  | 'malformed'

/** The message is for the operator's log. Clients hear less: not whether a user exists. */
export class AuthenticationError extends Error {
  override readonly name = 'AuthenticationError'
  readonly reason: FailureReason
  /** As the client has given it; null: it got no further. */
  readonly user: string | null

  constructor(reason: FailureReason, message: string, user: string | null = null) {
    super(message)
    this.reason = reason
    this.user = user
  }
}

export const NOTHING = Buffer.alloc(0)
