// What a client needs to be let in: whom it trusts, and who it is.

/** All PEM, but for `pfx`. */
export interface ClientTls {
  /** Who may have signed the certificate of the broker. Default: the authorities that Node brings along. */
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
  /** A PKCS12 file with certificate and key. */
  readonly pfx?: Buffer
  readonly passphrase?: string
  /** False: whoever has the certificate may have another name. */
  readonly checksHostName: boolean
  /** False: anybody may be the broker. */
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
  /** Null: without encryption. */
  readonly tls: ClientTls | null
  /** Null: the broker asks for no name. */
  readonly login: ClientLogin | null
}

/** Earlier releases stored SCRAM credentials for the NFKC form of a password. Null: that is the same login. */
export function normalizedLogin(security: ClientSecurity | null | undefined): ClientSecurity | null {
  const login = security?.login
  if (!login || login.mechanism === 'OAUTHBEARER' || login.mechanism === 'PLAIN') return null
  const password = login.password.normalize('NFKC')
  return password === login.password ? null : { ...security, login: { ...login, password } }
}
