// SASL PLAIN (RFC 4616): sends the username and password in clear text, so it should be used only with TLS.
import { createHash, timingSafeEqual } from 'node:crypto'
import { AuthenticationError, EMPTY_TOKEN, type SaslServer, type SaslStep } from './mechanism.ts'
import { hasPassword, type ScramMechanism } from './scram-credential.ts'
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

/** Whether the user's password is correct, or null if there is no such user. */
export async function checkPassword(
  user: string,
  password: string,
  users: { readonly listed: ReadonlyMap<string, string>; readonly scram: ScramUsers }
): Promise<boolean | null> {
  const configuredPassword = users.listed.get(user)
  if (configuredPassword !== undefined) return constantTimeEquals(configuredPassword, password)
  for (const mechanism of MECHANISMS) {
    const credential = users.scram.find(user, mechanism)
    if (credential !== undefined) return hasPassword(mechanism, credential, password)
  }
  return null
}

function constantTimeEquals(a: string, b: string): boolean {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest()
  return timingSafeEqual(digest(a), digest(b))
}
