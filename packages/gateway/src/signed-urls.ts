// Creates and verifies the signatures with which a browser reads one topic or key as the principal that has signed.
import { createCipheriv, createDecipheriv, hash, randomBytes } from 'node:crypto'
import type { Identity } from './host.ts'

/** Authenticated encryption instead of an HMAC, so that a browser does not learn the signer's name and address. */
const CIPHER = 'aes-256-gcm'
const IV_BYTES = 12
const TAG_BYTES = 16

/** The parts of the URL that the signature covers. */
export interface Scope {
  readonly topic: string
  readonly key: string | null
  readonly clientId: string | null
}

/** Brokers ignore the elements that they do not know, so releases accept each other's URLs. Only append to it. */
type Signer = [principal: string, host: string, expiresMs: number | null, passwordId?: string | null]

export function sign(secret: string, scope: Scope, { principal, host, expiresMs, passwordId }: Identity): string {
  const signer: Signer = [principal, host, expiresMs, passwordId ?? null]
  const iv = randomBytes(IV_BYTES)
  const cipher = createCipheriv(CIPHER, hash('sha256', secret, 'buffer'), iv).setAAD(bytesOf(scope))
  const sealed = Buffer.concat([cipher.update(JSON.stringify(signer)), cipher.final()])
  return Buffer.concat([iv, cipher.getAuthTag(), sealed]).toString('base64url')
}

/** Returns the signer, or null if no secret has signed this scope. Checks neither the expiry nor the password. */
export function verify(secrets: readonly string[], scope: Scope, signature: string): Identity | null {
  const bytes = Buffer.from(signature, 'base64url')
  if (bytes.length <= IV_BYTES + TAG_BYTES) return null
  for (const secret of secrets) {
    const decipher = createDecipheriv(CIPHER, hash('sha256', secret, 'buffer'), bytes.subarray(0, IV_BYTES))
    decipher.setAAD(bytesOf(scope)).setAuthTag(bytes.subarray(IV_BYTES, IV_BYTES + TAG_BYTES))
    const json = decipher.update(bytes.subarray(IV_BYTES + TAG_BYTES)).toString()
    try {
      decipher.final()
    } catch {
      continue
    }
    const [principal, host, expiresMs, passwordId] = JSON.parse(json) as Signer
    return { principal, host, expiresMs, passwordId: passwordId ?? undefined }
  }
  return null
}

/** The path and query of a signed URL. */
export function signedUrl({ topic, key, clientId }: Scope, signature: string): string {
  const query = new URLSearchParams({
    ...(key !== null && { key }),
    ...(clientId !== null && { client_id: clientId }),
    signature
  })
  return `/topics/${encodeURIComponent(topic)}?${query.toString()}`
}

function bytesOf({ topic, key, clientId }: Scope): Buffer {
  return Buffer.from(JSON.stringify([topic, key, clientId]))
}
