// The stored SCRAM credential (RFC 5802), and its derivation from a password.
import { createHash, createHmac, pbkdf2, timingSafeEqual } from 'node:crypto'
import { promisify } from 'node:util'

export type ScramMechanism = 'SCRAM-SHA-256' | 'SCRAM-SHA-512'

/** The mechanisms by their code in the Kafka protocol. */
export const SCRAM_CODES: ReadonlyMap<number, ScramMechanism> = new Map([
  [1, 'SCRAM-SHA-256'],
  [2, 'SCRAM-SHA-512']
])

/** Kafka's bounds on the iteration count. */
export const ITERATIONS_MIN = 4_096
export const ITERATIONS_MAX = 16_384

/** The salt and keys are base64. They do not suffice to log in, but allow offline guessing of the password. */
export interface ScramCredential {
  readonly salt: string
  readonly storedKey: string
  readonly serverKey: string
  readonly iterations: number
}

interface Hash {
  readonly name: 'sha256' | 'sha512'
  readonly bytes: number
}

const HASHES: Readonly<Record<ScramMechanism, Hash>> = {
  'SCRAM-SHA-256': { name: 'sha256', bytes: 32 },
  'SCRAM-SHA-512': { name: 'sha512', bytes: 64 }
}

export function hashBytes(mechanism: ScramMechanism): number {
  return HASHES[mechanism].bytes
}

export function digest(mechanism: ScramMechanism, bytes: Uint8Array): Buffer {
  return createHash(HASHES[mechanism].name).update(bytes).digest()
}

export function hmac(mechanism: ScramMechanism, key: Uint8Array, text: string): Buffer {
  return createHmac(HASHES[mechanism].name, key).update(text).digest()
}

const pbkdf2Async = promisify(pbkdf2)

/** Runs PBKDF2 in the thread pool. Like Java and librdkafka, it uses the password without SASLprep. */
export function saltPassword(
  mechanism: ScramMechanism,
  { password, salt, iterations }: { readonly password: string; readonly salt: Uint8Array; readonly iterations: number }
): Promise<Buffer> {
  const { name, bytes } = HASHES[mechanism]
  return pbkdf2Async(password, salt, iterations, bytes, name)
}

export function credentialOf(
  mechanism: ScramMechanism,
  input: { readonly saltedPassword: Uint8Array; readonly salt: Uint8Array; readonly iterations: number }
): ScramCredential {
  const { saltedPassword, salt, iterations } = input
  return {
    salt: Buffer.from(salt).toString('base64'),
    storedKey: digest(mechanism, hmac(mechanism, saltedPassword, 'Client Key')).toString('base64'),
    serverKey: hmac(mechanism, saltedPassword, 'Server Key').toString('base64'),
    iterations
  }
}

/** Checks a cleartext password, such as PLAIN sends, against a SCRAM credential. */
export async function hasPassword(
  mechanism: ScramMechanism,
  credential: ScramCredential,
  password: string
): Promise<boolean> {
  const { iterations } = credential
  const salt = Buffer.from(credential.salt, 'base64')
  // Also try the NFKC-normalized password, from which earlier releases of the CLI derived the credential.
  for (const passwordVariant of new Set([password, password.normalize('NFKC')])) {
    const saltedPassword = await saltPassword(mechanism, { password: passwordVariant, salt, iterations })
    const { storedKey } = credentialOf(mechanism, { saltedPassword, salt, iterations })
    if (timingSafeEqual(Buffer.from(storedKey, 'base64'), Buffer.from(credential.storedKey, 'base64'))) return true
  }
  return false
}
