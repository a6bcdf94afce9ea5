// A SCRAM client for testing the server.
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto'
import type { SaslServer, SaslStep } from '../../../src/security/sasl/mechanism.ts'

export interface Login {
  readonly user: string
  readonly password: string
  readonly hash: 'sha256' | 'sha512'
  readonly header?: string
  readonly nonce?: string
  /** Whether to repeat the client's nonce before the one that the server has sent. */
  readonly repeatsNonce?: boolean
  /** Alters the client-final message. */
  readonly change?: (final: string) => string
}

const escaped = (name: string): string => name.replaceAll('=', '=3D').replaceAll(',', '=2C')

/** Throws the server's AuthenticationError. */
export async function login(
  conversation: SaslServer,
  options: Login
): Promise<SaslStep & { readonly isServerRight: boolean }> {
  const { user, password, hash, header = 'n,,', nonce = 'abc', repeatsNonce = false, change = text => text } = options
  const hmac = (key: Buffer, text: string): Buffer => createHmac(hash, key).update(text).digest()
  const bare = `n=${escaped(user)},r=${nonce}`
  const first = String((await conversation.next(Buffer.from(header + bare))).reply)
  const [, r = '', s = '', i = ''] = /^r=([^,]+),s=([^,]+),i=(\d+)$/.exec(first) ?? []
  const salted = pbkdf2Sync(password, Buffer.from(s, 'base64'), Number(i), hash === 'sha256' ? 32 : 64, hash)
  const withoutProof = `c=${Buffer.from(header).toString('base64')},r=${repeatsNonce ? nonce : ''}${r}`
  const reported = `${bare},${first},${withoutProof}`
  const clientKey = hmac(salted, 'Client Key')
  const signature = hmac(createHash(hash).update(clientKey).digest(), reported)
  const proof = Buffer.from(clientKey.map((byte, at) => byte ^ (signature[at] as number)))
  const step = await conversation.next(Buffer.from(change(`${withoutProof},p=${proof.toString('base64')}`)))
  const expected = hmac(hmac(salted, 'Server Key'), reported).toString('base64')
  return { ...step, isServerRight: String(step.reply) === `v=${expected}` }
}
