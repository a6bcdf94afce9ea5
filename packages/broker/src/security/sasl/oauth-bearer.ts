// SASL OAUTHBEARER (RFC 7628): the client presents a token that an identity provider has signed.
import { type AuthenticatedUser, AuthenticationError, EMPTY_TOKEN, type SaslServer } from './mechanism.ts'

/** Verifies a token and resolves with its user. Rejects with AuthenticationError. */
export type VerifyToken = (token: string) => Promise<AuthenticatedUser>

/** Separates the fields of a message. */
const SEPARATOR = '\x01'
/** The GS2 header: no channel binding, and an optional authorization identity. */
const GS2_HEADER = /^[ny],(?:a=([^,]*))?,$/
const BEARER_TOKEN_PATTERN = /^auth=Bearer +([\w.~+/-]+=*)$/i

/** A rejected token gets an error challenge, and the exchange fails on the client's next message (RFC 7628, 3.2.3). */
export function oauthBearer(verify: VerifyToken): SaslServer {
  let failure: AuthenticationError | null = null
  return {
    async next(message) {
      if (failure !== null) throw failure
      const [header = '', ...fields] = message.toString('latin1').split(SEPARATOR)
      const [headerMatch, authorizationId = ''] = GS2_HEADER.exec(header) ?? []
      const token = fields.map(field => BEARER_TOKEN_PATTERN.exec(field)?.[1]).find(each => each !== undefined)
      if (headerMatch === undefined || token === undefined) {
        throw new AuthenticationError('malformed', 'the client sent a malformed OAUTHBEARER message')
      }
      try {
        const authenticated = await verify(token)
        if (authorizationId !== '' && authorizationId !== authenticated.user) {
          throw new AuthenticationError(
            'bad_credentials',
            `the token does not belong to the authorization id ${authorizationId}`,
            authenticated.user
          )
        }
        return { reply: EMPTY_TOKEN, authenticated }
      } catch (error) {
        if (!(error instanceof AuthenticationError)) throw error
        failure = error
        return { reply: Buffer.from('{"status":"invalid_token"}'), authenticated: null }
      }
    }
  }
}
