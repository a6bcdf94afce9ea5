// Handles SaslAuthenticate v0–2: tokens of the mechanism that SaslHandshake has chosen. v1: the session lifetime, for
// re-authentication (KIP-368).
import { Errors, saslAuthenticateApi } from '@streambus/protocol'
import { authenticationFailureMessage } from '../security/sasl/authentication.ts'
import type { HandlerOf } from './handler.ts'

const NO_BYTES = Buffer.alloc(0)

export const saslAuthenticateHandler: HandlerOf<typeof saslAuthenticateApi> = {
  api: saslAuthenticateApi,
  async handle({ authBytes }, context) {
    const { authentication = null } = context.session
    const outcome = (await authentication?.authenticate(authBytes)) ?? null
    if (outcome === null) {
      const errorMessage = 'SaslAuthenticate was received before SaslHandshake.'
      return { errorCode: Errors.ILLEGAL_SASL_STATE.code, errorMessage, authBytes: NO_BYTES }
    }
    const { reply, lifetimeMs } = outcome
    if (reply !== null) {
      return { errorCode: Errors.NONE.code, errorMessage: null, authBytes: reply, sessionLifetimeMs: lifetimeMs }
    }
    context.endConnection('authentication failed')
    const errorMessage = authenticationFailureMessage(authentication?.mechanism ?? '')
    return { errorCode: Errors.SASL_AUTHENTICATION_FAILED.code, errorMessage, authBytes: NO_BYTES }
  }
}
