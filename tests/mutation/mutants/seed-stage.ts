// The first stage: runs each mutant on the seeds that infect it (in which it changes a value), until one fails.

import { distribute } from '../../sim/kit/seed-process.ts'
import type { Mutant } from './mutant.ts'
import type { Scoreboard } from './scoreboard.ts'
import type { Simulator } from './simulator.ts'

/** Each later round doubles the number of seeds, so a run that kills all its mutants early needs few baseline runs. */
const FIRST_ROUND_SEEDS = 4
/** Each named mutant has to be killed, and some need a rare sequence of events. */
const NAMED_TRIES_FACTOR = 4
/** How much a branch counts towards the choice of a seed, by its distance from the mutant. */
const WEIGHTS = { function: 100, file: 15, other: 1 }
/** This share of the tries goes to the seeds in which the mutant changes a value most often. */
const FREQUENT_SHARE = 1 / 3

export interface SeedStageOptions {
  /** All mutants, also those that are not measured. */
  readonly catalog: readonly Mutant[]
  readonly simulators: readonly Simulator[]
  readonly firstSeed: number
  readonly seedCount: number
  /** The most runs of one generated mutant. */
  readonly triesMax: number
  /** By mutant id, a seed that has killed it before. It is tried first, and usually makes the search unnecessary. */
  readonly recordedSeeds: ReadonlyMap<string, number>
  readonly onProgress: (line: string) => void
}

export async function runSeeds(board: Scoreboard, options: SeedStageOptions): Promise<void> {
  const { simulators, firstSeed, seedCount, triesMax, recordedSeeds } = options
  await distribute(simulators, board.alive, async (mutant, simulator) => {
    const seed = recordedSeeds.get(mutant.id)
    if (seed !== undefined) await runMutant(board, mutant, seed, simulator)
  })
  await runSharedSeeds(board, options)
  // Each of these mutants has its own features, so they share no baseline runs.
  const seeds = Array.from({ length: Math.min(seedCount, triesMax * NAMED_TRIES_FACTOR) }, (_, i) => firstSeed + i)
  await distribute(simulators, board.alive.filter(hasFeatures), (mutant, simulator) =>
    runUntilKilled(board, mutant, seeds, simulator)
  )
}

function hasFeatures({ cluster, mirror }: Mutant): boolean {
  return (cluster ?? mirror) !== undefined
}

async function runSharedSeeds(board: Scoreboard, options: SeedStageOptions): Promise<void> {
  const { simulators, firstSeed, seedCount, triesMax, onProgress } = options
  const triesLeft = (mutant: Mutant): number =>
    triesMax * (mutant.name === undefined ? 1 : NAMED_TRIES_FACTOR) - board.passed(mutant).seeds
  const pending = (): Mutant[] => board.alive.filter(mutant => !hasFeatures(mutant) && triesLeft(mutant) > 0)
  const baselines = new Baselines(options.catalog)
  for (let done = 0; done < seedCount && pending().length > 0;) {
    const length = Math.min(Math.max(done, FIRST_ROUND_SEEDS), seedCount - done)
    const seeds = Array.from({ length }, (_, i) => firstSeed + done + i)
    await distribute(simulators, seeds, async (seed, simulator) => {
      const { failure, infected } = await simulator.run({ seed, mutantId: null })
      if (failure === null) baselines.add(seed, infected)
      else board.failedBaseline(seed, failure)
    })
    done += length
    // Most tries are kept for the later rounds, which have more seeds to choose from.
    const roundsLeft = Math.ceil(Math.log2(seedCount / done))
    await distribute(simulators, pending(), (mutant, simulator) => {
      const tries = Math.ceil(triesLeft(mutant) / (1 + 2 * roundsLeft))
      return runUntilKilled(board, mutant, baselines.take(mutant, tries), simulator)
    })
    onProgress(`after ${done} seeds, ${board.alive.length} mutants are alive`)
  }
}

/** The mutants that each seed infects, which show the branches that it takes. */
class Baselines {
  readonly #catalog: readonly Mutant[]
  /** By mutant and seed, how often the mutant changes a value. */
  readonly #seedsOf = new Map<string, Map<number, number>>()
  readonly #taken = new Set<string>()

  constructor(catalog: readonly Mutant[]) {
    this.#catalog = catalog
  }

  add(seed: number, infected: ReadonlyMap<string, number>): void {
    for (const [id, count] of infected) this.#seedsOf.set(id, (this.#seedsOf.get(id) ?? new Map()).set(seed, count))
  }

  /** Up to `count` further seeds that infect `mutant`: those that do so most often, or take rare branches near it. */
  take(mutant: Mutant, count: number): number[] {
    const rarities = new Map<number, number>()
    for (const { id, file, within } of this.#catalog) {
      const seeds = this.#seedsOf.get(id) ?? new Map<number, number>()
      const weight = file !== mutant.file ? WEIGHTS.other : within === mutant.within ? WEIGHTS.function : WEIGHTS.file
      for (const seed of seeds.keys()) rarities.set(seed, (rarities.get(seed) ?? 0) + weight / seeds.size)
    }
    const counts = this.#seedsOf.get(mutant.id) ?? new Map<number, number>()
    const by = (scores: ReadonlyMap<number, number>, seeds: readonly number[]): number[] =>
      seeds.toSorted((a, b) => (scores.get(b) ?? 0) - (scores.get(a) ?? 0))
    const untried = [...counts.keys()].filter(seed => !this.#taken.has(`${mutant.id} ${seed}`))
    const rare = by(
      rarities,
      untried.toSorted((a, b) => a - b)
    )
    const frequent = by(counts, rare).slice(0, Math.round(count * FREQUENT_SHARE))
    const best = [...new Set([...frequent, ...rare])].slice(0, count)
    for (const seed of best) this.#taken.add(`${mutant.id} ${seed}`)
    return best
  }
}

/** Returns `invalid` for a seed that also fails without the mutant. Records every outcome except `passed`. */
async function runMutant(
  board: Scoreboard,
  mutant: Mutant,
  seed: number,
  simulator: Simulator
): Promise<'killed' | 'passed' | 'invalid'> {
  const { id, cluster, mirror } = mutant
  const run = async (mutantId: string | null): Promise<string | null> =>
    (await simulator.run({ seed, cluster, mirror, mutantId })).failure
  let failure = await run(id)
  if (failure !== null && (await run(null)) !== null) {
    // An earlier mutant may have corrupted the process's global state, so a new process decides.
    simulator.stop()
    const baseline = await run(null)
    if (baseline !== null) {
      board.failedBaseline(seed, baseline, mutant)
      return 'invalid'
    }
    failure = await run(id)
    simulator.stop()
  }
  if (failure === null) return 'passed'
  board.killedBySeed(mutant, seed, failure)
  return 'killed'
}

async function runUntilKilled(
  board: Scoreboard,
  mutant: Mutant,
  seeds: readonly number[],
  simulator: Simulator
): Promise<void> {
  for (const seed of seeds) {
    const outcome = await runMutant(board, mutant, seed, simulator)
    if (outcome === 'killed') return
    if (outcome === 'passed') board.passed(mutant).seeds++
  }
}
