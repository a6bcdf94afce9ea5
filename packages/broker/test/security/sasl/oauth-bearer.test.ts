import { createLocalJWKSet, exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from 'jose'
import { beforeAll, expect, test } from 'vitest'
import { oauthBearer } from '../../../src/security/sasl/oauth-bearer.ts'
import { createTokenVerifier } from '../../../src/security/sasl/verify-token.ts'

const RULES = { issuer: 'https://issuer.test', audience: ['kafka'], nameClaim: 'sub', skewSeconds: 5 }
const NOW = Math.floor(Date.now() / 1000)

let issuer: Awaited<ReturnType<typeof generateKeyPair>>
let otherIssuer: Awaited<ReturnType<typeof generateKeyPair>>
beforeAll(async () => {
  issuer = await generateKeyPair('ES256')
  otherIssuer = await generateKeyPair('ES256')
})

interface Claims {
  readonly sub?: string
  readonly iss?: string
  readonly aud?: string
  readonly exp?: number
  readonly nbf?: number
}

const claims = (changed: Claims = {}) => ({ sub: 'ann', iss: RULES.issuer, aud: 'kafka', exp: NOW + 600, ...changed })

const sign = (changed: Claims = {}, { privateKey } = issuer): Promise<string> =>
  new SignJWT(claims(changed)).setProtectedHeader({ alg: 'ES256', kid: 'k' }).sign(privateKey)

async function logIn(token: string, flag = 'n') {
  const keys = createLocalJWKSet({ keys: [{ ...(await exportJWK(issuer.publicKey)), kid: 'k', alg: 'ES256' }] })
  const conversation = oauthBearer(createTokenVerifier(keys, RULES))
  const step = await conversation.next(Buffer.from(`${flag},,\x01auth=Bearer ${token}\x01\x01`))
  // A rejected client gets an error challenge, and its reply ends the exchange.
  return step.authenticated === null ? conversation.next(Buffer.from('\x01')) : step
}

test('a token of the issuer authenticates its user until it expires', async () => {
  expect(await logIn(await sign())).toMatchObject({ authenticated: { user: 'ann', expiresAtMs: (NOW + 600) * 1000 } })
})

test('a client that supports channel binding says so with the GS2 flag y', async () => {
  expect(await logIn(await sign(), 'y')).toMatchObject({ authenticated: { user: 'ann' } })
  await expect(logIn(await sign(), 'p=tls-unique')).rejects.toThrow('malformed OAUTHBEARER')
})

test.each([
  ['that has expired', () => sign({ exp: NOW - 60 }), 'has expired'],
  ['that is not valid yet', () => sign({ nbf: NOW + 60 }), 'nbf'],
  ['for somebody else', () => sign({ aud: 'other' }), 'aud'],
  ['of another issuer', () => sign({ iss: 'https://other.test' }), 'iss'],
  ['signed by another key', () => sign({}, otherIssuer), 'signature'],
  ['without a name', () => sign({ sub: '' }), 'no username'],
  ['without a signature', () => Promise.resolve(new UnsecuredJWT(claims()).encode()), 'cannot be accepted'],
  ['that is none', () => Promise.resolve('abc'), 'cannot be accepted']
])('a token %s is rejected', async (_, make, problem) => {
  await expect(logIn(await make())).rejects.toThrow(problem)
})
