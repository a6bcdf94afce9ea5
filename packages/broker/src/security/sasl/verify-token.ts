// Verifies OAUTHBEARER tokens with the issuer's keys.
import { errors, type JWTPayload, type JWTVerifyGetKey, jwtVerify } from 'jose'
import { type AuthenticatedUser, AuthenticationError } from './mechanism.ts'
import type { VerifyToken } from './oauth-bearer.ts'

export interface TokenRules {
  readonly issuer: string
  readonly audience: readonly string[]
  readonly nameClaim: string
  readonly skewSeconds: number
}

/** Only asymmetric algorithms: HMAC and unsigned tokens are rejected. */
const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA']
const TOKEN_LENGTH_MAX = 64 * 1024

export function createTokenVerifier(keys: JWTVerifyGetKey, rules: TokenRules): VerifyToken {
  return async token => {
    if (token.length > TOKEN_LENGTH_MAX) throw new AuthenticationError('invalid_token', 'the token is too long')
    try {
      const { payload } = await jwtVerify(token, keys, {
        issuer: rules.issuer,
        audience: [...rules.audience],
        algorithms: ALGORITHMS,
        clockTolerance: rules.skewSeconds,
        requiredClaims: ['exp', rules.nameClaim]
      })
      return userOf(payload, rules.nameClaim)
    } catch (error) {
      if (error instanceof AuthenticationError) throw error
      if (error instanceof errors.JWTExpired) throw new AuthenticationError('expired', 'the token has expired')
      // This includes a failure to load the JWKS: without it, no client is authenticated.
      throw new AuthenticationError('invalid_token', `the token cannot be accepted: ${(error as Error).message}`)
    }
  }
}

function userOf(payload: JWTPayload, nameClaim: string): AuthenticatedUser {
  const user = payload[nameClaim]
  if (typeof user !== 'string' || user === '') {
    throw new AuthenticationError('invalid_token', `the token has no username in its claim ${nameClaim}`)
  }
  return { user, expiresAtMs: (payload.exp ?? 0) * 1000 }
}
