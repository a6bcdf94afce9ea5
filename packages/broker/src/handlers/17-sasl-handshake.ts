// Handles SaslHandshake v0–1: the client selects a SASL mechanism. After v0 its tokens come without headers, after
// v1 in SaslAuthenticate requests (KIP-152).
import { Errors, saslHandshakeApi } from '@streambus/protocol'
import type { HandlerOf } from './handler.ts'

const ERROR_CODES = {
  chosen: Errors.NONE.code,
  unknown: Errors.UNSUPPORTED_SASL_MECHANISM.code,
  illegal: Errors.ILLEGAL_SASL_STATE.code
} as const

export const saslHandshakeHandler: HandlerOf<typeof saslHandshakeApi> = {
  api: saslHandshakeApi,
  handle({ mechanism }, { session, apiVersion }) {
    const { authentication = null } = session
    // The listener does not use SASL.
    if (authentication === null) return { errorCode: ERROR_CODES.illegal, mechanisms: [] }
    const errorCode = ERROR_CODES[authentication.choose(mechanism, apiVersion)]
    return { errorCode, mechanisms: [...authentication.mechanisms] }
  }
}
