// Checks the directories that a restore writes to.
import fs from 'node:fs'
import { shellWord } from '../output/shell.ts'
import { UsageError } from '../usage-error.ts'

/** Throws UsageError. */
export function requireEmpty(targets: readonly string[]): void {
  for (const target of targets) {
    const names = fs.existsSync(target) ? fs.readdirSync(target).filter(name => name !== 'lost+found') : []
    if (names.length === 0) continue
    throw new UsageError(
      `${target} is not empty, and restore never overwrites data: stop its broker and move it away (mv ${shellWord(target)} ${shellWord(`${target}.old`)}), or choose another directory with --log-dirs`
    )
  }
}
