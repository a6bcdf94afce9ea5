// `npm run test:long planted`: plants each bug in a copy of the sources and runs the test that must catch it.
// Exits with 1 when a bug survives, or when its test fails without the bug.

import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { type Bug, titleOf } from './bug.ts'
import { BUGS } from './bugs/index.ts'
import { TreeCopy } from './copy.ts'
import { runTests } from './run-tests.ts'

const USAGE = `usage: npm run test:long planted -- [--only ID,ID… | --only TEXT]

  --only  the bugs with these ids, or those whose name contains TEXT

ids: ${BUGS.map(bug => bug.id).join(' ')}`

/** Null when no bug matches. */
function selectedBugs(): readonly Bug[] | null {
  const { only } = parseOptions(USAGE, { options: { only: { type: 'string' } } }).values
  if (only === undefined) return BUGS
  const ids = only.split(',')
  const byId = BUGS.filter(bug => ids.includes(bug.id))
  const found = byId.length === ids.length ? byId : BUGS.filter(bug => bug.name.includes(only))
  return found.length > 0 ? found : null
}

interface Verdict {
  readonly isCaught: boolean
  readonly by: string
}

/** Plants the bug, runs its test, and restores the file. */
function tryBug(copy: TreeCopy, bug: Bug): Verdict {
  const restore = copy.plant(bug)
  try {
    const status = runTests(copy.path, [bug.test], [titleOf(bug)]).get(titleOf(bug))
    // A bug that prevents the sources from loading does not count as caught.
    if (status === undefined) return { isCaught: false, by: `DID NOT RUN, or hung: ${bug.test}` }
    return { isCaught: status === 'failed', by: status === 'failed' ? bug.test : `SURVIVED ${bug.test}` }
  } finally {
    restore()
  }
}

/** The bugs whose tests do not pass on the unchanged sources. */
function baselineFailures(copy: TreeCopy, bugs: readonly Bug[]): readonly Bug[] {
  // Fail at once if a bug can no longer be planted, before minutes of tests.
  for (const bug of bugs) copy.plant(bug)()
  const clean = runTests(copy.path, [...new Set(bugs.map(bug => bug.test))], bugs.map(titleOf))
  return bugs.filter(bug => clean.get(titleOf(bug)) !== 'passed')
}

/** Returns the number of bugs that were not caught. */
function run(bugs: readonly Bug[], copy: TreeCopy): number {
  const failing = baselineFailures(copy, bugs)
  for (const bug of failing) console.log(`FAIL  ${bug.id}: "${titleOf(bug)}" does not pass without the bug`)
  if (failing.length > 0) return failing.length
  let survivors = 0
  for (const bug of bugs) {
    const startMs = performance.now()
    const { isCaught, by } = tryBug(copy, bug)
    if (!isCaught) survivors++
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
    console.log(
      `${isCaught ? 'ok  ' : 'FAIL'}  ${bug.id.padEnd(4)} ${bug.name.padEnd(78)} ${seconds.padStart(5)} s  ${by}`
    )
  }
  console.log(`${bugs.length} bugs planted, ${survivors} survived`)
  return survivors
}

const bugs = selectedBugs()
if (bugs === null) exitWithUsage(USAGE)
const copy = new TreeCopy()
process.once('SIGINT', () => {
  copy.remove()
  process.exit(130)
})
try {
  process.exitCode = run(bugs, copy) === 0 ? 0 : 1
} finally {
  copy.remove()
}
