// `npm run test:long mutants`: measures how many mutants of the safety and liveness conditions the tests kill.
// `npm run test:long planted` is the same with `--planted`.
import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { stopOnExit } from '../../sim/kit/seed-process.ts'
import { allMutants, sampleOf } from './catalog.ts'
import { describeMutant, type Mutant } from './mutant.ts'
import { Scoreboard } from './scoreboard.ts'
import { runSeeds } from './seed-stage.ts'
import { type Simulator, SimulatorProcess } from './simulator.ts'
import { runPlanted, runTests, TEST_GROUPS } from './test-stage.ts'

const USAGE = `usage: npm run test:long mutants|planted -- [options]

A mutant is one changed condition in the broker. A seed of cluster-sim or mirror-sim, or a test, kills it by failing.
The run fails unless seeds kill every named mutant and 80 % of the generated ones, and seeds and other tests
together kill 95 % of the generated ones. A planted bug is a named mutant that runs on no seeds: the one test
that it names must kill it.

  --sample N   the named mutants and N generated ones, always the same (default 200)
  --all        the named mutants and all generated ones
  --named      only the named mutants that seeds must kill
  --planted    only the planted bugs; implied by the name planted
  --mirror     only the named mutants of mirror-sim
  --only X     the mutants with the ids X,X,…, or those whose description contains X
  --list       prints the selected mutants, and runs nothing
  --record     saves the seed that killed each named mutant, which later runs try first
  --seed S     the first seed (default 1); ignores the recorded seeds
  --seeds N    the most seeds to use (default 2000; 1 with --seed)
  --tries N    the most runs of one mutant; it runs only on seeds in which it changes a value (default 40),
               and four times as many for a named one
  --tests GLOB the test files for the mutants that no seed kills (default: unit tests, then scripted simulations)
  --no-tests   skips the other tests, the planted bugs and the 95 % criterion
  --jobs N     parallel processes (default: the number of cores)
  --trace      with --only ID and --seed S: prints every event of that run`

const RECORDED_SEEDS = new URL('./killing-seeds.json', import.meta.url)

const [text, flag] = [{ type: 'string' }, { type: 'boolean', default: false }] as const
const { values } = parseOptions(USAGE, {
  options: {
    sample: text,
    all: flag,
    named: flag,
    planted: flag,
    mirror: flag,
    only: text,
    list: flag,
    record: flag,
    seed: text,
    seeds: text,
    tries: text,
    tests: text,
    'no-tests': flag,
    jobs: text,
    trace: flag
  }
})

if (values.record && (values.list || values.trace)) exitWithUsage(USAGE, '--record does not go with --list or --trace')
const isSeedsOnly = values.named || values.mirror || values['no-tests'] || values.trace
if (values.planted && isSeedsOnly)
  exitWithUsage(USAGE, '--planted does not go with --named, --mirror, --no-tests or --trace')

function integer(name: 'sample' | 'seed' | 'seeds' | 'tries' | 'jobs', fallback: number): number {
  const value = Number(values[name] ?? fallback)
  if (!Number.isSafeInteger(value) || value < 1) exitWithUsage(USAGE, `--${name} must be a positive integer`)
  return value
}

function select(): readonly Mutant[] {
  const { only, named: isNamedOnly, all: isAll } = values
  const mutants = allMutants()
    .filter(({ name }) => !isNamedOnly || name !== undefined)
    .filter(({ killedBy }) => (killedBy === undefined ? !values.planted : !isSeedsOnly))
    .filter(({ mirror }) => !values.mirror || mirror !== undefined)
  if (only === undefined) {
    const generated = mutants.filter(({ name }) => name === undefined)
    const named = mutants.filter(({ name }) => name !== undefined)
    return [...named, ...(isAll ? generated : sampleOf(generated, integer('sample', 200)))]
  }
  const ids = new Set(only.split(','))
  const byId = mutants.filter(({ id }) => ids.has(id))
  const found = byId.length === ids.size ? byId : mutants.filter(mutant => describeMutant(mutant).includes(only))
  return found.length > 0 ? found : exitWithUsage(USAGE, `no mutant matches "${only}"; --all --list prints them`)
}

/** Returns whether the seed kills the mutant. */
async function replay([mutant, ...others]: readonly Mutant[], simulator: Simulator): Promise<boolean> {
  if (mutant === undefined || others.length > 0 || values.seed === undefined) {
    exitWithUsage(USAGE, '--trace needs --seed, and --only with one mutant')
  }
  const seed = integer('seed', 1)
  const { id: mutantId, cluster, mirror } = mutant
  const { failure, lines } = await simulator.run({ seed, mutantId, cluster, mirror, isTraced: true })
  const verdict = failure === null ? 'passes' : `fails with ${failure}`
  console.log(`${lines.join('\n')}\n${mutant.id} ${describeMutant(mutant)}\nseed ${seed} ${verdict}`)
  return failure !== null
}

async function measure(mutants: readonly Mutant[], simulators: readonly Simulator[]): Promise<boolean> {
  const catalog = allMutants()
  const recorded = new Map(Object.entries<number>(JSON.parse(readFileSync(RECORDED_SEEDS, 'utf8'))))
  // A search can take hours, so each seed is saved at once.
  const saveSeed = (mutantId: string, seed: number): void => {
    recorded.set(mutantId, seed)
    const seeds = Object.fromEntries(catalog.map(({ id }) => [id, recorded.get(id)]))
    writeFileSync(RECORDED_SEEDS, `${JSON.stringify(seeds, null, 2)}\n`)
  }
  const board = new Scoreboard(mutants, console.log, values.record ? saveSeed : undefined)
  await runSeeds(board, {
    catalog,
    simulators,
    firstSeed: integer('seed', 1),
    seedCount: integer('seeds', values.seed === undefined ? 2_000 : 1),
    triesMax: integer('tries', 40),
    recordedSeeds: values.seed === undefined ? recorded : new Map(),
    onProgress: console.log
  })
  stopSimulators()
  const groups = values.tests === undefined ? TEST_GROUPS : [values.tests]
  if (!values['no-tests']) await runTests(board, { groups, jobs: simulators.length, onProgress: console.log })
  await runPlanted(board, simulators.length)
  return board.finish(!values['no-tests'])
}

function stopSimulators(): void {
  for (const simulator of simulators) simulator.stop()
}

const mutants = select()
const simulators = Array.from({ length: integer('jobs', availableParallelism()) }, () => new SimulatorProcess())
stopOnExit(simulators)

if (values.list) {
  for (const mutant of mutants) console.log(`${mutant.id.padEnd(8)} ${describeMutant(mutant)}`)
} else {
  const hasPassed = await (values.trace ? replay(mutants, simulators[0] as Simulator) : measure(mutants, simulators))
  stopSimulators()
  process.exitCode = hasPassed ? 0 : 1
}
