// The client side of SASL SCRAM (RFC 5802), in which the client and the broker authenticate each other.
import { createHash, createHmac, pbkdf2, randomBytes, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'

const HASHES = {
  'SCRAM-SHA-256': { name: 'sha256', bytes: 32 },
  'SCRAM-SHA-512': { name: 'sha512', bytes: 64 }
} as const

export type ScramName = keyof typeof HASHES

/** A malicious broker could stall clients with a higher count (CVE-2026-10143). */
const ITERATIONS_MAX = 100_000
const SERVER_FIRST = /^r=([^,]+),s=([^,]+),i=(\d{1,9})(?:,|$)/
const NONCE_BYTES = 18

const pbkdf2Async = promisify(pbkdf2)

/** Computes SCRAM's SaltedPassword with PBKDF2. Like Java and librdkafka, it does not apply SASLprep. */
export function saltedPassword(
  mechanism: ScramName,
  { password, salt, iterations }: { readonly password: string; readonly salt: Uint8Array; readonly iterations: number }
): Promise<Buffer> {
  const { name, bytes } = HASHES[mechanism]
  return pbkdf2Async(password, salt, iterations, bytes, name)
}

/** `exchange` sends a token and resolves to the response. Throws if the broker fails to authenticate itself. */
export async function loginByScram(
  mechanism: ScramName,
  { username, password }: { readonly username: string; readonly password: string },
  exchange: (token: Buffer) => Promise<Buffer>
): Promise<void> {
  const { name: hash } = HASHES[mechanism]
  const hmac = (key: Buffer, text: string): Buffer => createHmac(hash, key).update(text).digest()
  const nonce = randomBytes(NONCE_BYTES).toString('base64')
  const clientFirstBare = `n=${username.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=${nonce}`
  const serverFirstMessage = (await exchange(Buffer.from(`n,,${clientFirstBare}`))).toString('utf8')
  const [, fullNonce = '', salt = '', iterations = ''] = SERVER_FIRST.exec(serverFirstMessage) ?? []
  if (!fullNonce.startsWith(nonce) || fullNonce === nonce || Number(iterations) > ITERATIONS_MAX) {
    throw new Error("the broker's first SCRAM message is invalid")
  }
  const saltedKey = await saltedPassword(mechanism, {
    password,
    salt: Buffer.from(salt, 'base64'),
    iterations: Number(iterations)
  })
  const withoutProof = `c=biws,r=${fullNonce}`
  const authMessage = `${clientFirstBare},${serverFirstMessage},${withoutProof}`
  const clientKey = hmac(saltedKey, 'Client Key')
  const signature = hmac(createHash(hash).update(clientKey).digest(), authMessage)
  const proof = Buffer.from(clientKey.map((byte, index) => byte ^ (signature[index] as number)))
  const serverFinalMessage = (await exchange(Buffer.from(`${withoutProof},p=${proof.toString('base64')}`))).toString(
    'utf8'
  )
  const serverSignature = Buffer.from(/^v=([^,]+)/.exec(serverFinalMessage)?.[1] ?? '', 'base64')
  const expectedSignature = hmac(hmac(saltedKey, 'Server Key'), authMessage)
  if (serverSignature.length !== expectedSignature.length || !timingSafeEqual(serverSignature, expectedSignature)) {
    throw new Error("the broker's SCRAM signature is invalid, so it may be an impostor")
  }
}
