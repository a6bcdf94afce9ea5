// `npm run test:long applications`: the testkit's `chaos` must find each planted bug, and pass the corrected form.
import { AssertionError } from 'node:assert'
import { ChaosError } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { type Bug, SCENARIOS, tryApplication } from './scenarios.ts'

const USAGE = `usage: npm run test:long applications -- [options]

  --seed N     the first seed (default 1)
  --seeds N    how many seeds, 1000 apart, each with the default number of runs (default 3)
  --brokers N  the number of brokers (default 1)
  --only TEXT  only the bugs whose name contains TEXT
  --verbose    prints the report of each bug that is found`

/** The time limit for finding a bug, including shrinking. */
const FIND_MS_MAX = 60_000

const { values } = parseOptions(USAGE, {
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '3' },
    brokers: { type: 'string', default: '1' },
    only: { type: 'string', default: '' },
    verbose: { type: 'boolean', default: false }
  }
})
const [firstSeed, seeds, brokers] = [Number(values.seed), Number(values.seeds), Number(values.brokers)]
const bugs = (Object.keys(SCENARIOS) as Bug[]).filter(bug => bug.includes(values.only))
if (![firstSeed + 1, seeds, brokers].every(count => Number.isInteger(count) && count > 0) || bugs.length === 0) {
  exitWithUsage(USAGE)
}

async function check(bug: Bug, seed: number, hasBug: boolean): Promise<void> {
  const startedMs = performance.now()
  const outcome = await tryApplication(bug, { seed, brokers, hasBug }).catch((error: unknown) => {
    if (error instanceof ChaosError) return error
    throw error
  })
  const elapsedMs = performance.now() - startedMs
  const hasFailed = outcome instanceof ChaosError
  const isFound = hasFailed && outcome.cause instanceof AssertionError && outcome.schedule.length > 0
  const isPassed = hasBug ? isFound && elapsedMs <= FIND_MS_MAX : !hasFailed
  const summary = hasFailed
    ? `failed in run ${outcome.seed - seed + 1}, shrunk to ${outcome.schedule.map(({ fault }) => fault).join(', ')}`
    : `passed ${outcome.runs} runs with ${outcome.injected.length} faults`
  const name = `${bug}, ${hasBug ? 'planted' : 'corrected'}, seed ${seed}`
  console.log(`${isPassed ? 'ok  ' : 'FAIL'} ${name}: ${summary} (${(elapsedMs / 1000).toFixed(1)} s)`)
  if (hasFailed && (values.verbose || !isPassed)) console.log(outcome.message)
  if (!isPassed) process.exitCode = 1
}

process.env['KAFKAJS_NO_PARTITIONER_WARNING'] = '1'
for (const bug of bugs) {
  for (let index = 0; index < seeds; index++) {
    for (const hasBug of [true, false]) await check(bug, firstSeed + 1000 * index, hasBug)
  }
}
