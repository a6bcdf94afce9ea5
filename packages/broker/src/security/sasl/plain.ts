// SASL PLAIN (RFC 4616): sends the username and password in clear text, so it should be used only with TLS.
import { AuthenticationError, type Conversation, EMPTY_TOKEN, type SaslStep } from './mechanism.ts'

/** Whether the password is that of the user; null: there is no such user. */
export type CheckPassword = (user: string, password: string) => Promise<boolean | null>

export function plain(check: CheckPassword): Conversation {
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
