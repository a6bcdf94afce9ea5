// SASL OAUTHBEARER (RFC 7628): the client presents a token that an identity provider has signed.
import { AuthenticationError, type Conversation, NOTHING, type Proved } from './mechanism.ts'

/** Rejects with AuthenticationError. */
export type VerifyToken = (token: string) => Promise<Proved>

/** Between the fields of a message. */
const SEPARATOR = '\x01'
/** The GS2 header: no channel binding, and an optional authorization identity. */
const HEADER = /^[ny],(?:a=([^,]*))?,$/
const TOKEN = /^auth=Bearer +([\w.~+/-]+=*)$/i

/** A refused token is answered with the reason, and ends with the client's next message (RFC 7628, 3.2.3). */
export function oauthBearer(verify: VerifyToken): Conversation {
  let refusal: AuthenticationError | null = null
  return {
    async next(message) {
      if (refusal !== null) throw refusal
      const [header = '', ...fields] = message.toString('latin1').split(SEPARATOR)
      const [first, actsFor = ''] = HEADER.exec(header) ?? []
      const token = fields.map(field => TOKEN.exec(field)?.[1]).find(each => each !== undefined)
      if (first === undefined || token === undefined) {
        throw new AuthenticationError('malformed', 'the client sent a malformed OAUTHBEARER message')
      }
      try {
        const proved = await verify(token)
        if (actsFor !== '' && actsFor !== proved.user) {
          throw new AuthenticationError(
            'bad_credentials',
            `the token does not belong to the authorization id ${actsFor}`,
            proved.user
          )
        }
        return { reply: NOTHING, proved }
      } catch (error) {
        if (!(error instanceof AuthenticationError)) throw error
        refusal = error
        return { reply: Buffer.from('{"status":"invalid_token"}'), proved: null }
      }
    }
  }
}
