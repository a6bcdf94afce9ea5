import { exportJWK, generateKeyPair, jwtVerify, SignJWT } from 'jose'
import { expect, test } from 'vitest'
import { KeyCache } from '../../../src/security/sasl/key-cache.ts'

async function signer(kid: string) {
  const { publicKey, privateKey } = await generateKeyPair('ES256')
  const token = await new SignJWT({}).setProtectedHeader({ alg: 'ES256', kid }).sign(privateKey)
  return { token, document: JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid }] }) }
}

test('keys survive an outage of the provider, and are replaced when it is back', async () => {
  const [old, rotated] = [await signer('old'), await signer('new')]
  const provider = { document: null as string | null, requests: 0, nowMs: 0 }
  const cache = new KeyCache({
    async load() {
      provider.requests++
      if (provider.document === null) throw new Error('connection refused')
      return provider.document
    },
    refreshMs: 600_000,
    clock: { monotonicMs: () => provider.nowMs },
    onFailure() {}
  })
  const accepts = ({ token }: typeof old): Promise<boolean> => jwtVerify(token, cache.keyFor).then(Boolean, () => false)
  expect(await accepts(old)).toBe(false)
  provider.document = old.document
  expect(await accepts(old)).toBe(true)

  for (const document of [null, '<html>', '{}']) {
    Object.assign(provider, { document, requests: 0, nowMs: provider.nowMs + 3_600_000 })
    expect([await accepts(old), await accepts(rotated), await accepts(old)]).toEqual([true, false, true])
    expect(provider.requests).toBe(1)
  }

  Object.assign(provider, { document: rotated.document, nowMs: provider.nowMs + 30_000 })
  expect([await accepts(rotated), await accepts(old)]).toEqual([true, false])
})
