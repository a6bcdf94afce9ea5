// Message schemas of SaslHandshake (17) and SaslAuthenticate (36).
import { api, array, bytes, int16, int64, type Message, message, responseTo, string } from '../schema/index.ts'

/** After a v0 handshake, SASL tokens are sent without Kafka headers; after v1, in SaslAuthenticate (KIP-152). */
export const saslHandshakeRequest = message({
  name: 'SaslHandshakeRequest',
  versions: '0-1',
  flexible: 'never',
  fields: [string('mechanism')]
})
export type SaslHandshakeRequest = Message<typeof saslHandshakeRequest>

export const saslHandshakeResponse = responseTo(saslHandshakeRequest, [
  int16('errorCode'),
  array('mechanisms', 'string')
])
export type SaslHandshakeResponse = Message<typeof saslHandshakeResponse>

export const saslHandshakeApi = api(17, saslHandshakeRequest, saslHandshakeResponse)

export const saslAuthenticateRequest = message({
  name: 'SaslAuthenticateRequest',
  versions: '0-2',
  flexible: '2+',
  fields: [bytes('authBytes')]
})
export type SaslAuthenticateRequest = Message<typeof saslAuthenticateRequest>

/** Version 1 adds the session lifetime, within which the client must re-authenticate (KIP-368). */
export const saslAuthenticateResponse = responseTo(saslAuthenticateRequest, [
  int16('errorCode'),
  string('errorMessage', { nullable: '0+' }),
  bytes('authBytes'),
  int64('sessionLifetimeMs', { since: 1, fallback: 0, ignorable: true })
])
export type SaslAuthenticateResponse = Message<typeof saslAuthenticateResponse>

export const saslAuthenticateApi = api(36, saslAuthenticateRequest, saslAuthenticateResponse)
