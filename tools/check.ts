// `npm test`: runs every check, even after one has failed, and lists the failures at the end. The tests come last,
// because their summary is what people look for. Exit code 1 when any check failed. With --minimal-path the tests
// find only the programs that they may rely on.
import { spawnSync } from 'node:child_process'
import { testWithMinimalPath } from './minimal-path.ts'

const CHECKS: readonly (readonly [name: string, script: string])[] = [
  ['types', 'typecheck'],
  ['lint', 'lint'],
  ['formatting', 'format:check'],
  ['tests', 'test:unit']
]

const failed = CHECKS.filter(([name, script]) => {
  console.log(`\n── ${name} (npm run ${script})`)
  if (script === 'test:unit' && process.argv.includes('--minimal-path')) return !testWithMinimalPath()
  const { status } = spawnSync('npm', ['run', '--silent', script], {
    stdio: 'inherit',
    shell: process.platform === 'win32'
  })
  return status !== 0
}).map(([name]) => name)

console.log(failed.length === 0 ? '\nall checks passed' : `\nFAILED: ${failed.join(', ')}`)
process.exitCode = failed.length === 0 ? 0 : 1
