import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { scram } from '../../../src/security/sasl/scram.ts'
import { credentialOf, type ScramMechanism, saltPassword } from '../../../src/security/sasl/scram-credential.ts'
import { ScramTable } from '../../../src/security/sasl/scram-table.ts'
import { login } from './scram-client.ts'

async function usersWith(user: string, password: string, mechanism: ScramMechanism, salt = Buffer.from('salt')) {
  const users = new ScramTable()
  const saltedPassword = await saltPassword(mechanism, { password, salt, iterations: 4096 })
  users.set(user, mechanism, credentialOf(mechanism, { saltedPassword, salt, iterations: 4096 }))
  return users
}

test('the example of RFC 7677', async () => {
  const salt = Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64')
  const users = await usersWith('user', 'pencil', 'SCRAM-SHA-256', salt)
  const conversation = scram('SCRAM-SHA-256', users, '%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0')
  const first = await conversation.next(Buffer.from('n,,n=user,r=rOprNGfwEbeRWgbNEkqO'))
  expect(String(first.reply)).toBe(
    'r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096'
  )
  const proof = 'p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ='
  const last = await conversation.next(
    Buffer.from(`c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,${proof}`)
  )
  expect(String(last.reply)).toBe('v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=')
  expect(last.authenticated).toEqual({ user: 'user', expiresAtMs: null })
})

test('only the correct password authenticates', async () => {
  const text = fc.string({ minLength: 1, maxLength: 20, unit: 'grapheme' }).filter(each => each.isWellFormed())
  const mechanisms = fc.constantFrom<ScramMechanism>('SCRAM-SHA-256', 'SCRAM-SHA-512')
  await fc.assert(
    fc.property(text, text, text, mechanisms, async (user, password, other, mechanism) => {
      const users = await usersWith(user, password, mechanism)
      const hash = mechanism === 'SCRAM-SHA-256' ? 'sha256' : 'sha512'
      const right = await login(scram(mechanism, users), { user, password, hash })
      expect(right).toMatchObject({ authenticated: { user }, isServerRight: true })
      if (other === password) return
      await expect(login(scram(mechanism, users), { user, password: other, hash })).rejects.toThrow('password is wrong')
    }),
    { numRuns: 30 }
  )
})

test.each([
  ['an unknown user', { user: 'eve' }, 'does not exist'],
  ['another nonce', { change: (final: string) => final.replace(',r=', ',r=x') }, 'does not match the client-first'],
  ['a longer nonce', { change: (final: string) => final.replace(',p=', 'x,p=') }, 'does not match the client-first'],
  ['another channel binding', { change: (final: string) => final.replace('c=biws', 'c=eSws') }, 'does not match'],
  ['a short proof', { change: (final: string) => final.replace(/p=.*/, 'p=YQ==') }, 'wrong length'],
  ['a different authorization id', { header: 'n,a=admin,' }, 'differs from the username'],
  ['a wish to bind to the channel', { header: 'p=tls-unique,,' }, 'is malformed']
])('a client with %s is rejected', async (_, more, problem) => {
  const users = await usersWith('ann', 'secret', 'SCRAM-SHA-256')
  const options = { user: 'ann', password: 'secret', hash: 'sha256', ...more } as const
  await expect(login(scram('SCRAM-SHA-256', users), options)).rejects.toThrow(problem)
})

test('the nonce as older versions of librdkafka repeat it is accepted', async () => {
  const users = await usersWith('ann', 'secret', 'SCRAM-SHA-256')
  const options = { user: 'ann', password: 'secret', hash: 'sha256', repeatsNonce: true } as const
  expect(await login(scram('SCRAM-SHA-256', users), options)).toMatchObject({ isServerRight: true })
})

test('unknown users get a stable salt, and a completed exchange accepts no message', async () => {
  const users = await usersWith('ann', 'secret', 'SCRAM-SHA-256')
  const saltFor = async (user: string): Promise<string | undefined> => {
    const { reply } = await scram('SCRAM-SHA-256', users).next(Buffer.from(`n,,n=${user},r=x`))
    return /s=([^,]+)/.exec(String(reply))?.[1]
  }
  expect(await saltFor('eve')).toBe(await saltFor('eve'))
  expect(await saltFor('eve')).not.toBe(await saltFor('mallory'))
  const conversation = scram('SCRAM-SHA-256', users)
  await login(conversation, { user: 'ann', password: 'secret', hash: 'sha256' })
  expect(() => conversation.next(Buffer.from('again'))).toThrow('after the SCRAM exchange')
})

test('a client that supports channel binding, which the broker does not offer, is accepted', async () => {
  const users = await usersWith('ann', 'secret', 'SCRAM-SHA-256')
  const options = { user: 'ann', password: 'secret', hash: 'sha256', header: 'y,,' } as const
  expect(await login(scram('SCRAM-SHA-256', users), options)).toMatchObject({ authenticated: { user: 'ann' } })
})
