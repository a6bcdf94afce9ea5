// Simulates a cluster of whole brokers with many seeds, or replays one (`npm run test:long cluster-sim` and others).

import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { declaredPoints, loadPoints } from './load-points.ts'
import type { ClusterOutcome } from './outcome.ts'
import type { Feature } from './safety/plan.ts'

loadPoints()
const { FEATURES, TRIPLES } = await import('./safety/plan.ts')

const loadCluster = async () => (await import('./safety/simulate-safety.ts')).simulateSafety
const SCENARIOS = {
  safety: { script: 'cluster-sim', seeds: 20_000, load: loadCluster },
  remote: { script: 'remote-sim', seeds: 1_000, load: loadCluster },
  registry: {
    script: 'registry-sim',
    seeds: 100,
    load: async () => (await import('./registry/simulate-registry.ts')).simulateRegistry
  },
  queues: {
    script: 'queues-sim',
    seeds: 2_000,
    load: async () => (await import('./queues/simulate-queues.ts')).simulateQueues
  }
}

const USAGE = `usage: npm run test:long cluster-sim|safety-sim|remote-sim|registry-sim|queues-sim -- [options]

  --seed S         the first seed (default 1); S,S,… runs only those
  --seeds N        the number of seeds (default: 100 to 20000, by scenario; 1 with --seed)
  --trace          prints every event; without it, only the last events of each failing seed
  --quiet          prints one line per failing seed
  --bail           stops at the first failing seed
  --only A,B       for cluster-sim and remote-sim, replaces the features of each seed
  --with A,B       adds features to each seed
  --without A,B    removes features from each seed
  --scenario NAME  ${Object.keys(SCENARIOS).join(', ')}; implied by the name of the test

Any ${TRIPLES.length} consecutive seeds of cluster-sim have every triple of these features:
${FEATURES.join(', ')}`

/** Of a seed that fails. */
const LINES_SHOWN = 60
/** For each kind of violation, in the summary. */
const SEEDS_SHOWN = 12
/** A campaign of at least this many seeds fails unless it reaches every mark. */
const SEEDS_FOR_MARKS = 10_000

const [text, flag] = [{ type: 'string' }, { type: 'boolean', default: false }] as const
const { values } = parseOptions(USAGE, {
  options: {
    scenario: text,
    seeds: text,
    seed: text,
    only: text,
    with: text,
    without: text,
    trace: flag,
    quiet: flag,
    bail: flag
  }
})
const scenario = Object.entries(SCENARIOS).find(([name]) => name === (values.scenario ?? 'safety'))?.[1]
if (scenario === undefined) exitWithUsage(USAGE)
const listed = (values.seed ?? '1').split(',').map(Number)
const count = Number(values.seeds ?? (values.seed === undefined ? scenario.seeds : 1))
if (![...listed, count].every(Number.isSafeInteger) || count < 1) exitWithUsage(USAGE)
const [only, added = [], without] = [values.only, values.with, values.without].map(featuresOf)
const choice = { only, with: scenario === SCENARIOS.remote ? [...added, 'restore' as const] : added, without }
const chosen = (['only', 'with', 'without'] as const).flatMap(name =>
  values[name] ? ` --${name} ${values[name]}` : []
)
const replay = (seed: number): string =>
  `npm run test:long ${scenario.script} -- --seed ${seed}${chosen.join('')} --trace`
const simulate = await scenario.load()
process.exitCode = await run(listed.flatMap(first => Array.from({ length: count }, (_, i) => first + i)))

function featuresOf(list: string | undefined): Feature[] | undefined {
  const features = list?.split(',') as Feature[] | undefined
  if (features?.every(feature => FEATURES.includes(feature)) === false) exitWithUsage(USAGE)
  return features
}

async function run(seeds: readonly number[]): Promise<number> {
  let events = 0
  const totals = new Map<string, number>()
  const reached = new Map<string, number>()
  const failed = new Map<string, number[]>()
  const linesMax = values.trace ? Number.MAX_SAFE_INTEGER : LINES_SHOWN
  for (const seed of seeds) {
    const outcome = await simulate({ seed, linesMax, ...choice })
    for (const [what, times] of outcome.counts) totals.set(what, (totals.get(what) ?? 0) + times)
    for (const name of outcome.marks ?? []) reached.set(name, (reached.get(name) ?? 0) + 1)
    events += outcome.events
    const kind = outcome.violation?.invariant
    if (kind !== undefined || values.trace) print(outcome)
    if (kind !== undefined) failed.set(kind, [...(failed.get(kind) ?? []), seed])
    if (kind !== undefined && values.bail) return 1
  }
  const failedCount = [...failed.values()].flat().length
  const what = [...totals].toSorted(([a], [b]) => a.localeCompare(b)).map(([name, times]) => `${times} ${name}`)
  console.log(`${seeds.length} seeds, ${events} events, ${failedCount} with a violation (${what.join(', ')})`)
  for (const [kind, its] of failed) console.log(`${kind}: ${its.length}, seeds ${its.slice(0, SEEDS_SHOWN).join()}`)
  const isCampaign = scenario === SCENARIOS.safety && chosen.length === 0 && seeds.length > 1
  const isCovered = !isCampaign || printMarks(reached) || seeds.length < SEEDS_FOR_MARKS
  const { user, system } = process.cpuUsage()
  console.log(`${Math.round((user + system) / 1_000 / seeds.length)} ms of CPU time for each seed`)
  return failedCount === 0 && isCovered ? 0 : 1
}

/** `reached`: the number of seeds, by mark. True if every mark was reached. */
function printMarks(reached: ReadonlyMap<string, number>): boolean {
  const declared = declaredPoints()
  const missed = declared.filter(name => !reached.has(name))
  const rarest = [...reached].toSorted(([, a], [, b]) => a - b).slice(0, 5)
  const rare = rarest.map(([name, seeds]) => `${name} (${seeds})`).join(', ')
  console.log(`${declared.length - missed.length} of ${declared.length} marks and fault sites reached; rarest: ${rare}`)
  for (const name of missed) console.log(`not reached: ${name}`)
  return missed.length === 0
}

function print({ seed, lines, violation }: ClusterOutcome): void {
  if (values.quiet) return console.log(`seed ${seed}: ${violation?.message.split('\n', 2).join(' ') ?? 'passes'}`)
  console.log(`seed ${seed}, by milliseconds:\n${lines.join('\n')}`)
  if (violation !== null) console.log(`the whole trace: ${replay(seed)}\n`)
}
