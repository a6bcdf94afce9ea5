// The lines of the audit log, each sealed with a hash over itself and all lines before it.
import { createHash } from 'node:crypto'

export type AuditFields = Readonly<Record<string, string | number | boolean | null | readonly string[]>>

/** The previous hash of the first line of a new chain. */
export const NO_HASH = '0'.repeat(64)

const SEAL = /^(.*),"hash":"([0-9a-f]{64})"\}$/s

export interface SealedLine {
  /** The line, without a trailing newline. */
  readonly line: string
  readonly hash: string
}

/** Serializes an event with its hash. JSON escapes newlines, so client input cannot forge a line. */
export function seal(fields: AuditFields, previousHash: string): SealedLine {
  const body = JSON.stringify(fields).slice(0, -1)
  const hash = hashOf(previousHash, body)
  return { line: `${body},"hash":"${hash}"}`, hash }
}

/** Returns the hash and fields of a line, or null if its hash is missing or wrong. */
export function verifyLine(
  line: string,
  previousHash: string
): { readonly hash: string; readonly fields: AuditFields } | null {
  const [, body, hash] = SEAL.exec(line) ?? []
  if (body === undefined || hash === undefined || hashOf(previousHash, body) !== hash) return null
  return { hash, fields: JSON.parse(`${body}}`) as AuditFields }
}

/** The hash stored in a line, unverified, from which the writer continues the chain. */
export function claimedHash(line: string): string | null {
  return SEAL.exec(line)?.[2] ?? null
}

function hashOf(previousHash: string, body: string): string {
  return createHash('sha256').update(previousHash).update('\n').update(body).digest('hex')
}
