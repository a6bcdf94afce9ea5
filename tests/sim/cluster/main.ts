// Simulates a cluster of whole brokers with many seeds, or replays one (`npm run test:long cluster-sim` and others).

import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { simulateQueues } from './queues/simulate-queues.ts'
import { simulateRegistry } from './registry/simulate-registry.ts'
import { FEATURES, type Feature } from './safety/plan.ts'
import { simulateRemote, simulateSafety } from './safety/simulate-safety.ts'
import { type ClusterOutcome, simulateCluster } from './simulate-cluster.ts'

const SCENARIOS = {
  failover: { script: 'test:long cluster-sim', seeds: 10_000, simulate: simulateCluster },
  safety: { script: 'test:long safety-sim', seeds: 3_000, simulate: simulateSafety },
  remote: { script: 'test:long remote-sim', seeds: 1_000, simulate: simulateRemote },
  registry: { script: 'test:long registry-sim', seeds: 100, simulate: simulateRegistry },
  queues: { script: 'test:long queues-sim', seeds: 2_000, simulate: simulateQueues }
}

const USAGE = `usage: npm run test:long cluster-sim|safety-sim|remote-sim|registry-sim|queues-sim -- [options]

  --seed S         the first seed (default 1); S,S,… runs only those
  --seeds N        the number of seeds (default: 100 to 10000, by scenario; 1 with --seed)
  --trace          prints every event; without it, only the last events of each failing seed
  --quiet          prints one line per failing seed
  --without A,B    for safety-sim and remote-sim, disables: ${FEATURES.join(', ')}
  --scenario NAME  ${Object.keys(SCENARIOS).join(', ')}; implied by the name of the test`

/** Of a seed that fails. */
const LINES_SHOWN = 60
/** For each kind of violation, in the summary. */
const SEEDS_SHOWN = 12

const [text, flag] = [{ type: 'string' }, { type: 'boolean', default: false }] as const
const { values } = parseOptions(USAGE, {
  options: { scenario: text, seeds: text, seed: text, without: text, trace: flag, quiet: flag }
})
const scenario = Object.entries(SCENARIOS).find(([name]) => name === values.scenario)?.[1] ?? SCENARIOS.failover
const listed = (values.seed ?? '1').split(',').map(Number)
const count = Number(values.seeds ?? (values.seed === undefined ? scenario.seeds : 1))
const without = (values.without?.split(',') ?? []) as Feature[]
const isKnown = Object.hasOwn(SCENARIOS, values.scenario ?? 'failover') && without.every(f => FEATURES.includes(f))
if (!isKnown || ![...listed, count].every(Number.isSafeInteger) || count < 1) exitWithUsage(USAGE)
process.exitCode = await run(listed.flatMap(first => Array.from({ length: count }, (_, i) => first + i)))

async function run(seeds: readonly number[]): Promise<number> {
  let events = 0
  const totals = new Map<string, number>()
  const failed = new Map<string, number[]>()
  const linesMax = values.trace ? Number.MAX_SAFE_INTEGER : LINES_SHOWN
  for (const seed of seeds) {
    const outcome = await scenario.simulate({ seed, linesMax, without })
    for (const [what, times] of outcome.counts) totals.set(what, (totals.get(what) ?? 0) + times)
    events += outcome.events
    const kind = outcome.violation?.invariant
    if (kind !== undefined || values.trace) print(outcome)
    if (kind !== undefined) failed.set(kind, [...(failed.get(kind) ?? []), seed])
  }
  const failedCount = [...failed.values()].flat().length
  const what = [...totals].toSorted(([a], [b]) => a.localeCompare(b)).map(([name, times]) => `${times} ${name}`)
  console.log(`${seeds.length} seeds, ${events} events, ${failedCount} with a violation (${what.join(', ')})`)
  for (const [kind, its] of failed) console.log(`${kind}: ${its.length}, seeds ${its.slice(0, SEEDS_SHOWN).join()}`)
  const { user, system } = process.cpuUsage()
  console.log(`${Math.round((user + system) / 1_000 / seeds.length)} ms of CPU time for each seed`)
  return failedCount === 0 ? 0 : 1
}

function print({ seed, lines, violation }: ClusterOutcome): void {
  if (values.quiet) return console.log(`seed ${seed}: ${violation?.message.split('\n', 2).join(' ') ?? 'passes'}`)
  console.log(`seed ${seed}, by milliseconds:\n${lines.join('\n')}`)
  const flags = `--seed ${seed}${without.length > 0 ? ` --without ${without.join()}` : ''} --trace`
  if (violation !== null) console.log(`the whole trace: npm run ${scenario.script} -- ${flags}\n`)
}
