// The first stage: runs each mutant on the random seeds that infect it, until one of them fails.
import type { Mutant } from './mutant.ts'
import { distribute } from './parallel.ts'
import type { Scoreboard } from './scoreboard.ts'
import type { Simulator } from './simulator.ts'

/** Each later round doubles the number of seeds, so a run that kills all its mutants early needs few baseline runs. */
const FIRST_ROUND_SEEDS = 4
/** Each named mutant has to be killed, and some need a rare sequence of events. */
const NAMED_TRIES_FACTOR = 4

export interface SeedStageOptions {
  readonly simulators: readonly Simulator[]
  readonly firstSeed: number
  readonly seedCount: number
  /** The most runs of one generated mutant. */
  readonly triesMax: number
  readonly onProgress: (line: string) => void
}

export async function runSeeds(board: Scoreboard, options: SeedStageOptions): Promise<void> {
  const { simulators, firstSeed, seedCount, triesMax, onProgress } = options
  const triesLeft = (mutant: Mutant): number =>
    triesMax * (mutant.name === undefined ? 1 : NAMED_TRIES_FACTOR) - board.passed(mutant).seeds
  const pending = (): Mutant[] => board.alive.filter(mutant => triesLeft(mutant) > 0)
  for (let done = 0; done < seedCount && pending().length > 0; ) {
    const length = Math.min(Math.max(done, FIRST_ROUND_SEEDS), seedCount - done)
    const seeds = Array.from({ length }, (_, i) => firstSeed + done + i)
    const infectedBy = new Map<number, ReadonlySet<string>>()
    await distribute(simulators, seeds, async (seed, simulator) => {
      const { failure, infected } = await simulator.run({ seed, mutantId: null })
      if (failure === null) infectedBy.set(seed, new Set(infected))
      else board.failedBaseline(seed, failure)
    })
    await distribute(simulators, pending(), async (mutant, simulator) => {
      const passed = board.passed(mutant)
      for (const seed of seeds.filter(each => infectedBy.get(each)?.has(mutant.id)).slice(0, triesLeft(mutant))) {
        const failure = await runMutant(simulator, seed, mutant.id)
        if (failure !== null) return board.killedBySeed(mutant, seed, failure)
        passed.seeds++
      }
    })
    done += length
    onProgress(`after ${done} seeds, ${board.alive.length} mutants are alive`)
  }
}

/** An earlier mutant may have corrupted the process's global state, so a failure counts only if the baseline passes. */
async function runMutant(simulator: Simulator, seed: number, mutantId: string): Promise<string | null> {
  const { failure } = await simulator.run({ seed, mutantId })
  if (failure === null) return null
  const isProcessGone = failure === 'HANG' || failure === 'PROCESS_EXIT'
  if (isProcessGone || (await simulator.run({ seed, mutantId: null })).failure === null) return failure
  simulator.stop()
  const repeated = await simulator.run({ seed, mutantId })
  simulator.stop()
  return repeated.failure
}
