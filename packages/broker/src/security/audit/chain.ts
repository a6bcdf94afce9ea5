// Builds and verifies the hash chain of the audit log: each line has a hash over itself and all earlier lines.
import { createHash } from 'node:crypto'

export type AuditFields = Readonly<Record<string, string | number | boolean | null | readonly string[]>>

/** The previous hash of the first line of a new chain. */
export const NO_HASH = '0'.repeat(64)

const HASHED_LINE_PATTERN = /^(.*),"hash":"([0-9a-f]{64})"\}$/s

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
function verifyLine(
  line: string,
  previousHash: string
): { readonly hash: string; readonly fields: AuditFields } | null {
  const [, body, hash] = HASHED_LINE_PATTERN.exec(line) ?? []
  if (body === undefined || hash === undefined || hashOf(previousHash, body) !== hash) return null
  return { hash, fields: JSON.parse(`${body}}`) as AuditFields }
}

/** The hash stored in a line, unverified, from which the writer continues the chain. */
export function claimedHash(line: string): string | null {
  return HASHED_LINE_PATTERN.exec(line)?.[2] ?? null
}

function hashOf(previousHash: string, body: string): string {
  return createHash('sha256').update(previousHash).update('\n').update(body).digest('hex')
}

export interface AuditReport {
  readonly lines: number
  /** The sequence number and hash of the last event. Store both elsewhere to detect a later truncation. */
  readonly lastSequence: number
  readonly lastHash: string
  /** Describes the break in the hash chain. Null if the chain is intact. */
  readonly problem: string | null
}

export interface AuditFile {
  readonly name: string
  readonly lines: Iterable<string>
}

/** Verifies `files`, oldest first. The previous hash in the first line is taken on trust. */
export function verifyAudit(files: Iterable<AuditFile>): AuditReport {
  let hash: string | null = null
  let sequence = 0
  let count = 0
  const report = (problem: string | null): AuditReport => {
    return { lines: count, lastSequence: sequence, lastHash: hash ?? NO_HASH, problem }
  }
  for (const { name, lines } of files) {
    let lineNumber = 0
    for (const line of lines) {
      lineNumber++
      const verifiedLine = verifyLine(line, hash ?? previousHashOf(line))
      if (verifiedLine === null) return report(`${name}:${lineNumber} was changed, or lines before it are missing`)
      const lineSequence = Number(verifiedLine.fields['seq'])
      if (hash !== null && lineSequence !== sequence + 1)
        return report(`${name}:${lineNumber} is event ${lineSequence}, not ${sequence + 1}`)
      hash = verifiedLine.hash
      sequence = lineSequence
      count++
    }
  }
  return report(count === 0 ? 'there are no events' : null)
}

/** The first line of every file has the hash of the line before it. */
function previousHashOf(line: string): string {
  try {
    const { previous_hash: previousHash } = JSON.parse(line) as AuditFields
    return typeof previousHash === 'string' ? previousHash : NO_HASH
  } catch {
    return NO_HASH
  }
}
