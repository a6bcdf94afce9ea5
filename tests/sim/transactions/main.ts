// `npm run test:long transactions`: runs simulations of transactions with many seeds.

import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { simulateTransactions } from './simulate-transactions.ts'

const USAGE = `usage: npm run test:long transactions -- [options]

  --seed S   the first seed (default 1)
  --seeds N  the number of seeds (default 3000; 1 with --seed)`

const { values } = parseOptions(USAGE, { options: { seeds: { type: 'string' }, seed: { type: 'string' } } })
const first = Number(values.seed ?? 1)
const count = Number(values.seeds ?? (values.seed === undefined ? 3_000 : 1))
if (!Number.isSafeInteger(first) || !Number.isSafeInteger(count) || count < 1) exitWithUsage(USAGE)
process.exitCode = await run()

async function run(): Promise<number> {
  let failedCount = 0
  const counts = new Map<string, number>()
  for (let seed = first; seed < first + count; seed++) {
    const { violation, counts: its } = await simulateTransactions(seed)
    for (const [what, times] of its) counts.set(what, (counts.get(what) ?? 0) + times)
    if (violation === null) continue
    failedCount++
    console.log(`--seed ${seed} --seeds 1: ${violation.message}`)
  }
  const ended = ['committed', 'aborted', 'fenced', 'kill', 'power-cut'].map(what => `${counts.get(what) ?? 0} ${what}`)
  console.log(`${count} seeds, ${failedCount} with a violation (${ended.join(', ')})`)
  return failedCount === 0 ? 0 : 1
}
