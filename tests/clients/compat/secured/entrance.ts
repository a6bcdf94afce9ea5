// The settings that a client needs for a SASL_SSL listener.

export type Login =
  | {
      readonly mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'
      readonly username: string
      readonly password: string
    }
  | {
      readonly mechanism: 'OAUTHBEARER'
      readonly token: string
      /** The OAuth token endpoint, for clients that fetch the token themselves. */
      readonly tokenUrl: string
    }

export interface SecureTarget {
  readonly bootstrap: string
  /** A PEM file. */
  readonly ca: string
  readonly login: Login
  readonly topic: string
  readonly value: string
}

/** Produces the value and reads the topic from its start. A string result is the reason to skip the client. */
export type SecureRoundTrip = (entrance: SecureTarget) => Promise<readonly string[] | string>
