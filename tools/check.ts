// `npm test`: runs the static checks and then the quick tests. `npm run test:full`: runs all other checks and tests.
// Every check runs even if another one fails, and the exit code is 1 if any failed.
import { spawnSync } from 'node:child_process'
import { availableParallelism } from 'node:os'
import path from 'node:path'
import { REQUIRED_PROGRAMS, testWithMinimalPath } from './minimal-path.ts'
import { npmRun } from './npm-run.ts'
import { parseOptions } from './script-options.ts'

const USAGE = `usage: npm test -- [--minimal-path]
       npm run test:full -- [--minimal-path]

  --minimal-path  the tests find only the programs that they may rely on

\`npx vitest run FILE\` runs single test files.`

const { values } = parseOptions(USAGE, { options: { full: { type: 'boolean' }, 'minimal-path': { type: 'boolean' } } })

/** The types of the tests, and the lint rules that need types, each take over 2 GB. */
const STATIC_CHECKS = values.full
  ? { 'types, also of tests': 'typecheck', 'lint with types': 'lint' }
  : { types: 'typecheck:quick', lint: 'lint:quick', formatting: 'format:check' }

const failed: string[] = []
const heading = (name: string, script: string): string => `\n── ${name} (npm run ${script})\n`

/** Returns the checks' output for printing at the end, where the test output cannot bury it. */
async function runStaticChecks(): Promise<string> {
  let report = ''
  for (const [name, script] of Object.entries(STATIC_CHECKS)) {
    console.log(`checking ${name}`)
    const { passed, output } = await npmRun(script, { capture: true })
    if (!passed) failed.push(name)
    report += heading(name, script) + output
  }
  return report
}

async function runTests(): Promise<void> {
  process.stdout.write(heading('tests', 'test:unit'))
  // Tests start hundreds of broker and CLI processes, which start faster from the bundle than from the sources.
  spawnSync(process.execPath, [path.join(import.meta.dirname, 'package/for-clone.mjs')], {
    stdio: 'inherit'
  })
  // Quick tests rarely wait, so a worker more than there are cores would only take memory.
  const args = values.full
    ? ['--project=!quick*']
    : ['--project=quick*', `--maxWorkers=${Math.min(availableParallelism(), 8)}`]
  const programs = REQUIRED_PROGRAMS[values.full ? 'slow' : 'quick']
  const passed = values['minimal-path']
    ? await testWithMinimalPath(programs, args)
    : (await npmRun('test:unit', { args })).passed
  if (!passed) failed.push('tests')
}

// Static checks and tests run in sequence, because together they would need more than 2 GB.
const report = await runStaticChecks()
await runTests()
console.log(`${report}\n${failed.length === 0 ? 'all checks passed' : `FAILED: ${failed.join(', ')}`}`)
process.exitCode = failed.length === 0 ? 0 : 1
