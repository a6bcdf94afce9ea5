// Runs 10,000 compaction rounds in one broker process (`npm run test:long compaction`; `--rounds N`).

import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { runRounds } from './rounds.ts'

const REPORT_EVERY = 1_000

const USAGE = `usage: npm run test:long compaction -- [--rounds N]

  --rounds N  compaction rounds (default 10000)`

const { values } = parseOptions(USAGE, { options: { rounds: { type: 'string', default: '10000' } } })
const count = Number(values.rounds)
if (!Number.isSafeInteger(count) || count < 1) exitWithUsage(USAGE, '--rounds must be a positive integer')

let reported = 0
const { rounds, failedRounds, threads, wrongPartitions } = await runRounds(count, done => {
  if (done - reported < REPORT_EVERY) return
  reported = done
  console.log(`${done} rounds`)
})
const isPassed = failedRounds === 0 && wrongPartitions.length === 0
console.log(
  `${isPassed ? 'ok' : 'FAIL'}: ${rounds} rounds without a crash, ${failedRounds} failed; ` +
    `worker threads started: ${threads}; partitions with wrong values: ${wrongPartitions.length}`
)
process.exitCode = isPassed ? 0 : 1
