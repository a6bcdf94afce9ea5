// Checks the hash chain of audit log files.
import { type AuditFields, NO_HASH, verifyLine } from './chain.ts'

export interface AuditReport {
  readonly lines: number
  /** The sequence number and hash of the last event. Store both elsewhere to detect a later truncation. */
  readonly lastSequence: number
  readonly lastHash: string
  /** Null if the hash chain is intact. */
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
    let number = 0
    for (const line of lines) {
      number++
      const verified = verifyLine(line, hash ?? previousHashOf(line))
      if (verified === null) return report(`${name}:${number} was changed, or lines before it are missing`)
      const next = Number(verified.fields['seq'])
      if (hash !== null && next !== sequence + 1)
        return report(`${name}:${number} is event ${next}, not ${sequence + 1}`)
      hash = verified.hash
      sequence = next
      count++
    }
  }
  return report(count === 0 ? 'there are no events' : null)
}

/** The first line of every file has the hash of the line before it. */
function previousHashOf(line: string): string {
  try {
    const { previous_hash: previous } = JSON.parse(line) as AuditFields
    return typeof previous === 'string' ? previous : NO_HASH
  } catch {
    return NO_HASH
  }
}
