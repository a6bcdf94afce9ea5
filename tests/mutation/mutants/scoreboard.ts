// Records what became of each mutant, prints it at once, and decides whether the run passes.
import { describeMutant, type Features, type Mutant, type TestName } from './mutant.ts'

/** The shares of generated mutants that must be killed. */
const BY_SEEDS_PERCENT_MIN = 80
const BY_ALL_PERCENT_MIN = 95

type PlantedBug = Mutant & { readonly killedBy: TestName }
/** Receives the id of a named mutant, and the seed that has killed it. */
type SaveSeed = (id: string, seed: number) => void

export class Scoreboard {
  readonly planted: readonly PlantedBug[]
  /** The mutants that run on seeds: all except the planted bugs. */
  readonly #mutants: readonly Mutant[]
  readonly #print: (line: string) => void
  readonly #saveSeed: SaveSeed | undefined
  readonly #killers = new Map<Mutant, 'seed' | 'test'>()
  readonly #passed = new Map<Mutant, { seeds: number; files: number }>()
  #hasFailedSeed = false

  constructor(mutants: readonly Mutant[], print: (line: string) => void, saveSeed?: SaveSeed) {
    this.planted = mutants.filter((mutant): mutant is PlantedBug => mutant.killedBy !== undefined)
    this.#mutants = mutants.filter(({ killedBy }) => killedBy === undefined)
    this.#print = print
    this.#saveSeed = saveSeed
  }

  get alive(): readonly Mutant[] {
    return this.#mutants.filter(mutant => !this.#killers.has(mutant))
  }

  /** Counters for the seeds and test files that have passed although the mutant changed a value in them. */
  passed(mutant: Mutant): { seeds: number; files: number } {
    const counts = this.#passed.get(mutant) ?? { seeds: 0, files: 0 }
    this.#passed.set(mutant, counts)
    return counts
  }

  /** Records a seed that fails without a mutant. It kills no mutant, and fails the run. */
  failedBaseline(seed: number, invariant: string, { cluster, mirror }: Features = {}): void {
    this.#hasFailedSeed = true
    const only = (mirror ?? cluster) === undefined ? '' : ` --only ${(mirror ?? cluster)?.join()}`
    const replay = `npm run test:long ${mirror ? 'mirror' : 'cluster'}-sim --${only} --seed ${seed} --trace`
    this.#print(`FAIL: seed ${seed} fails with ${invariant} without a mutant (${replay})`)
  }

  killedBySeed(mutant: Mutant, seed: number, invariant: string): void {
    this.#killers.set(mutant, 'seed')
    if (mutant.name !== undefined) this.#saveSeed?.(mutant.id, seed)
    const replay = `npm run test:long mutants -- --only ${mutant.id} --seed ${seed} --trace`
    this.#line('killed', mutant, `by seed ${seed} with ${invariant} (${replay})`)
  }

  killedByTest(mutant: Mutant, file: string): void {
    this.#killers.set(mutant, 'test')
    this.#line('killed', mutant, `by ${file}, after ${this.passed(mutant).seeds} seeds passed`)
  }

  /** Only a failed test kills a planted bug. A bug that hangs, or prevents the sources from loading, proves nothing. */
  testedPlanted(bug: PlantedBug, status: string | undefined): void {
    const { file, title } = bug.killedBy
    if (status === 'failed') {
      this.#killers.set(bug, 'test')
      this.#line('killed', bug, `by ${file}`)
    } else this.#line('survived', bug, `"${title}" in ${file} ${status === 'passed' ? status : 'did not run, or hung'}`)
  }

  /** Prints the survivors and the summary. Returns whether the run has passed. */
  finish(hasRunTests: boolean): boolean {
    for (const mutant of this.alive) {
      const { seeds, files } = this.passed(mutant)
      const note = mutant.equivalent === undefined ? '' : `; equivalent: ${mutant.equivalent}`
      if (seeds + files === 0) this.#line('never reached', mutant, `it changed no value in any run${note}`)
      else this.#line('survived', mutant, `${seeds} seeds and ${files} test files passed${note}`)
    }
    const verdicts = [this.#finishPlanted(), this.#finishNamed(), this.#finishGenerated(hasRunTests)]
    return verdicts.every(Boolean) && !this.#hasFailedSeed
  }

  #finishPlanted(): boolean {
    if (this.planted.length === 0) return true
    const missed = this.planted.filter(bug => !this.#killers.has(bug))
    this.#print(`${this.planted.length} planted bugs: their tests kill ${this.planted.length - missed.length}`)
    if (missed.length > 0) this.#print(`FAIL: these planted bugs survive: ${missed.map(({ id }) => id).join()}`)
    return missed.length === 0
  }

  #finishNamed(): boolean {
    const named = this.#mutants.filter(({ name }) => name !== undefined)
    if (named.length === 0) return true
    const killed = named.filter(mutant => this.#killers.get(mutant) === 'seed')
    const missed = named.filter(mutant => mutant.equivalent === undefined && !killed.includes(mutant))
    const refuted = named.filter(mutant => mutant.equivalent !== undefined && this.#killers.has(mutant))
    this.#print(`${named.length} named mutants: seeds kill ${killed.length}`)
    if (missed.length > 0) this.#print(`FAIL: no seed kills ${missed.map(({ id }) => id).join()}`)
    if (refuted.length > 0) this.#print(`FAIL: marked as equivalent, but killed: ${refuted.map(({ id }) => id).join()}`)
    return missed.length + refuted.length === 0
  }

  #finishGenerated(hasRunTests: boolean): boolean {
    const killers = this.#mutants.filter(({ name }) => name === undefined).map(mutant => this.#killers.get(mutant))
    if (killers.length === 0) return true
    const meets = (who: string, count: number, percentMin: number): boolean => {
      const percent = (100 * count) / killers.length
      const verdict = percent < percentMin ? `FAIL: below ${percentMin} %` : 'ok'
      this.#print(`${killers.length} generated mutants: ${who} kill ${count} (${percent.toFixed(1)} %), ${verdict}`)
      return percent >= percentMin
    }
    const bySeeds = meets('seeds', killers.filter(killer => killer === 'seed').length, BY_SEEDS_PERCENT_MIN)
    return (!hasRunTests || meets('all tests', killers.filter(Boolean).length, BY_ALL_PERCENT_MIN)) && bySeeds
  }

  #line(verdict: string, mutant: Mutant, detail: string): void {
    this.#print(`${verdict.padEnd(13)} ${mutant.id.padEnd(8)} ${describeMutant(mutant)} | ${detail}`)
  }
}
