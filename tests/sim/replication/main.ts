// `npm run test:long replication`: runs simulations of replicated partitions with many seeds, or replays a single one.

import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { simulateReplication } from './simulate-replication.ts'

const USAGE = `usage: npm run test:long replication -- [options]

  --seed S   the first seed (default 1)
  --seeds N  the number of seeds (default 3000; 1 with --seed)
  --trace    prints every event`

const { values } = parseOptions(USAGE, {
  options: { seeds: { type: 'string' }, seed: { type: 'string' }, trace: { type: 'boolean' } }
})
const first = Number(values.seed ?? 1)
const count = Number(values.seeds ?? (values.seed === undefined ? 3_000 : 1))
if (!Number.isSafeInteger(first) || !Number.isSafeInteger(count) || count < 1) exitWithUsage(USAGE)
process.exitCode = await run()

async function run(): Promise<number> {
  let failedCount = 0
  let events = 0
  const totals = new Map<string, number>()
  const linesMax = values.trace === true ? Number.MAX_SAFE_INTEGER : 0
  for (let seed = first; seed < first + count; seed++) {
    const outcome = await simulateReplication({ seed, linesMax })
    for (const line of outcome.lines) console.log(line)
    for (const [what, times] of outcome.counts) totals.set(what, (totals.get(what) ?? 0) + times)
    events += outcome.events
    if (outcome.violation === null) continue
    failedCount++
    console.log(`--seed ${seed} --trace: ${outcome.violation.message}`)
  }
  const what = [...totals].map(([name, times]) => `${times} ${name}`).join(', ')
  console.log(`${count} seeds, ${events} events, ${failedCount} with a violation (${what})`)
  return failedCount === 0 ? 0 : 1
}
