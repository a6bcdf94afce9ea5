// SASL PLAIN (RFC 4616): sends the username and password in clear text, so it should be used only with TLS.
import { createHash, hash, timingSafeEqual } from 'node:crypto'
import { AuthenticationError, EMPTY_TOKEN, type SaslServer, type SaslStep } from './mechanism.ts'
import { hasPassword, type ScramCredential, type ScramMechanism } from './scram-credential.ts'
import type { ScramUsers } from './scram-table.ts'

/** Whether the user's password is correct, or null if there is no such user. */
export type CheckPassword = (user: string, password: string) => Promise<boolean | null>

export function plain(check: CheckPassword): SaslServer {
  return {
    async next(token): Promise<SaslStep> {
      const parts = token.toString('utf8').split('\0')
      const [authorizationId = '', user = '', password = ''] = parts
      if (parts.length !== 3 || user === '' || password === '') {
        throw new AuthenticationError('malformed', 'the client sent a malformed PLAIN message')
      }
      if (authorizationId !== '' && authorizationId !== user) {
        throw new AuthenticationError(
          'bad_credentials',
          `the authorization id ${authorizationId} differs from the username ${user}`,
          user
        )
      }
      const isValid = await check(user, password)
      if (isValid === null) throw new AuthenticationError('unknown_user', 'the user does not exist', user)
      if (!isValid) throw new AuthenticationError('bad_credentials', 'the password is wrong', user)
      return { reply: EMPTY_TOKEN, authenticated: { user, expiresAtMs: null } }
    }
  }
}

const MECHANISMS: readonly ScramMechanism[] = ['SCRAM-SHA-512', 'SCRAM-SHA-256']

/** 48 bits in base64. */
const PASSWORD_ID_LENGTH = 8

interface PasswordUsers {
  /** The passwords in `sasl.jaas.config`, by user. They have precedence. */
  readonly listed: ReadonlyMap<string, string>
  readonly scram: ScramUsers
}

/** Whether the user's password is correct, or null if there is no such user. */
export async function checkPassword(user: string, password: string, users: PasswordUsers): Promise<boolean | null> {
  const stored = storedPassword(user, users)
  if (stored === null) return null
  if (typeof stored === 'string') return constantTimeEquals(stored, password)
  return hasPassword(stored.mechanism, stored.credential, password)
}

/**
 * Identifies what `checkPassword` compares with, or returns null if there is no such user. The id allows offline
 * guessing of the password, so a client may get it only in encrypted form.
 */
export function passwordIdOf(user: string, users: PasswordUsers): string | null {
  const stored = storedPassword(user, users)
  if (stored === null) return null
  const digest =
    typeof stored === 'string' ? hash('sha256', `${user}\0${stored}`, 'base64') : stored.credential.storedKey
  return digest.slice(0, PASSWORD_ID_LENGTH)
}

function storedPassword(
  user: string,
  { listed, scram }: PasswordUsers
): string | { readonly mechanism: ScramMechanism; readonly credential: ScramCredential } | null {
  const configuredPassword = listed.get(user)
  if (configuredPassword !== undefined) return configuredPassword
  for (const mechanism of MECHANISMS) {
    const credential = scram.find(user, mechanism)
    if (credential !== undefined) return { mechanism, credential }
  }
  return null
}

function constantTimeEquals(a: string, b: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest()
  return timingSafeEqual(digest(a), digest(b))
}
