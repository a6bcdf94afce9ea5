// `npm run released`: records new exports, types, commands, metrics and settings as released.
import { suppressWarnings } from '../../../tools/drill/warnings.ts'
import { breakingChanges } from './breaking-changes.ts'
import { packageDeclarations } from './declarations.ts'
import { readDeclarations, readPromises, unlisted, writeDeclarations, writePromises } from './promises.ts'
import { ROOT, surface } from './surface.ts'
import { unneededExports } from './unneeded-exports.ts'

// The request queue of KafkaJS sets a timer with a negative delay.
suppressWarnings(new Set(['TimeoutNegativeWarning']))
const added = unlisted(await surface())
const declarations = packageDeclarations(ROOT)
const problems = [...breakingChanges(readDeclarations(), declarations), ...unneededExports(ROOT, added, declarations)]
if (problems.length > 0) {
  console.error(`Nothing was recorded:\n${problems.join('\n')}`)
  process.exitCode = 1
} else {
  const all = [...readPromises(), ...added].sort()
  writePromises(all)
  writeDeclarations(declarations)
  console.log(`${added.length} new, ${all.length} in all; the type declarations are recorded`)
}
