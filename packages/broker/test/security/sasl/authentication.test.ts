import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { Authentication, type SaslConfig } from '../../../src/security/sasl/authentication.ts'
import { AuthenticationError, type SaslServer } from '../../../src/security/sasl/mechanism.ts'

const [METADATA, API_VERSIONS, HANDSHAKE, AUTHENTICATE] = [3, 18, 17, 36] as const

/** A mechanism whose token is the username. It rejects `wrong`. */
const byName: SaslServer = {
  next(token) {
    if (String(token) === 'wrong') throw new AuthenticationError('bad_credentials', 'no')
    return { reply: Buffer.alloc(0), authenticated: { user: String(token), expiresAtMs: null } }
  }
}

function begun(rules: Partial<SaslConfig> = {}) {
  const clock = new ManualClock()
  const principals: string[] = []
  const events: string[] = []
  const authentication = new Authentication({
    rules: {
      mechanisms: ['PLAIN', 'SCRAM-SHA-256'],
      frameBytesMax: 100,
      reauthMs: () => 0,
      failureDelayMs: 0,
      begin: () => byName,
      ...rules
    },
    clock,
    reporter: {
      succeeded: (mechanism, user, { isReauthentication }) =>
        void events.push(`${mechanism} ${user} ${isReauthentication}`),
      failed: (mechanism, { reason }) => void events.push(`${mechanism} ${reason}`),
      expired: () => void events.push('expired')
    },
    onAuthenticated: principal => void principals.push(principal)
  })
  const logIn = (name: string, mechanism = 'PLAIN') => {
    expect(authentication.choose(mechanism, 1)).toBe('chosen')
    return authentication.authenticate(Buffer.from(name))
  }
  return { clock, principals, events, authentication, logIn }
}

test('only ApiVersions and SASL requests are served before authentication', async () => {
  const { authentication, principals, logIn } = begun()
  expect([API_VERSIONS, HANDSHAKE].map(key => authentication.rejectionOf(key))).toEqual([null, null])
  for (const key of [METADATA, AUTHENTICATE, 0, 127])
    expect(authentication.rejectionOf(key)).toMatch(/has not authenticated/)
  expect(await authentication.authenticate(Buffer.from('ann'))).toBeNull()
  expect(authentication.choose('GSSAPI', 1)).toBe('unknown')
  expect(await logIn('ann')).toEqual({ reply: Buffer.alloc(0), lifetimeMs: 0 })
  expect(principals).toEqual(['User:ann'])
  expect(authentication.rejectionOf(METADATA)).toBeNull()
  expect(authentication.choose('PLAIN', 1)).toBe('illegal')
})

test('after a failed authentication, the connection allows no request, not even a retry', async () => {
  const { clock, authentication, events, principals, logIn } = begun({ failureDelayMs: 100 })
  const response = logIn('wrong')
  await Promise.resolve()
  clock.advance(100)
  expect(await response).toEqual({ reply: null, lifetimeMs: 0 })
  expect(events).toEqual(['PLAIN bad_credentials'])
  expect(principals).toEqual([])
  for (const key of [METADATA, API_VERSIONS, HANDSHAKE, AUTHENTICATE])
    expect(authentication.rejectionOf(key)).not.toBeNull()
  expect(authentication.choose('PLAIN', 1)).toBe('illegal')
})

test('a client that sends too many requests before authentication is disconnected', () => {
  const { authentication } = begun()
  const responses = Array.from({ length: 21 }, () => authentication.rejectionOf(API_VERSIONS))
  expect(responses.findIndex(response => response !== null)).toBe(20)
})

test('re-authentication requires the same user and mechanism', async () => {
  const { clock, authentication, events, logIn } = begun({ reauthMs: () => 1_000 })
  expect(await logIn('ann')).toMatchObject({ lifetimeMs: 1_000 })
  clock.advance(900)
  expect(authentication.choose('SCRAM-SHA-256', 1)).toBe('unknown')
  expect(await logIn('ann')).toMatchObject({ lifetimeMs: 1_000 })
  clock.advance(900)
  expect(authentication.rejectionOf(METADATA)).toBeNull()
  clock.advance(200)
  expect(authentication.rejectionOf(HANDSHAKE)).toBeNull()
  expect(authentication.rejectionOf(METADATA)).toMatch(/session has expired/)
  const other = logIn('eve')
  await Promise.resolve()
  clock.advance(0)
  expect(await other).toMatchObject({ reply: null })
  expect(events).toEqual(['PLAIN ann false', 'PLAIN ann true', 'expired', 'PLAIN bad_credentials'])
})
