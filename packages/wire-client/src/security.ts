// A client's TLS and SASL settings.

/** A client's TLS settings. Certificates and keys are in PEM format, except `pfx`. */
export interface ClientTls {
  /** Trusted CAs. Default: Node's bundled CAs. */
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
  /** A PKCS12 file with certificate and key. */
  readonly pfx?: Buffer
  readonly passphrase?: string
  /** False disables host name verification. */
  readonly checksHostName: boolean
  /** False disables certificate verification. */
  readonly checksCertificate: boolean
}

export type ClientLogin =
  | {
      readonly mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'
      readonly username: string
      readonly password: string
    }
  | { readonly mechanism: 'OAUTHBEARER'; readonly token: string }

export interface ClientSecurity {
  /** The TLS settings, or null for plaintext. */
  readonly tls: ClientTls | null
  /** The SASL credentials, or null to connect without SASL. */
  readonly login: ClientLogin | null
  /** The TLS settings for an admin port with HTTPS, if the Kafka listener has no TLS. */
  readonly adminTls?: ClientTls | null
}

/**
 * Returns the settings with the password in Unicode NFKC form, or null if that changes nothing. Earlier releases stored
 * SCRAM credentials for that form.
 */
export function normalizedLogin(security: ClientSecurity | null | undefined): ClientSecurity | null {
  const login = security?.login
  if (!login || login.mechanism === 'OAUTHBEARER' || login.mechanism === 'PLAIN') return null
  const password = login.password.normalize('NFKC')
  return password === login.password ? null : { ...security, login: { ...login, password } }
}
