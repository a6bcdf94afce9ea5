// `streambus verify-audit`: checks the hash chain of the audit log, older files first.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { type AuditFile, verifyAudit } from '@streambus/broker/audit'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export async function verifyAuditCommand({ io, args, options }: Call): Promise<number> {
  const [path = ''] = args
  if (!existsSync(path)) throw new UsageError(`${path} does not exist`)
  const report = verifyAudit(filesOf(path))
  const { lines, lastSequence, lastHash, problem } = report
  if (options.json) printJson(io.stdout, report)
  else if (problem === null) io.stdout.line(`${lines} events verified; the last is ${lastSequence}, ${lastHash}`)
  else io.stdout.line(`${problem}; the ${lines} events before it are verified`)
  return problem === null ? ExitCode.ok : ExitCode.damaged
}

function* filesOf(path: string): Generator<AuditFile, void> {
  const folder = dirname(path)
  const baseName = basename(path)
  // Include files after a gap in the numbering, so that a deleted file shows as a break in the chain.
  const fileNumbers = readdirSync(folder).flatMap(name => {
    const number = name.startsWith(`${baseName}.`) ? name.slice(baseName.length + 1) : ''
    return /^[1-9]\d*$/.test(number) ? [Number(number)] : []
  })
  for (const number of [...fileNumbers.toSorted((a, b) => b - a), 0]) {
    const name = number === 0 ? path : `${path}.${number}`
    const lines = readFileSync(name, 'utf8').split('\n')
    // The last line may be incomplete, because it is being written or was torn by a crash.
    yield { name, lines: lines.slice(0, -1) }
  }
}
