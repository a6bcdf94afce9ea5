import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import type { Mutant } from './mutant.ts'
import { Scoreboard } from './scoreboard.ts'
import { runSeeds } from './seed-stage.ts'
import { type SeedRequest, type SeedResult, SimulatorProcess } from './simulator.ts'

function mutant(
  id: string,
  named: Pick<Mutant, 'name' | 'equivalent' | 'cluster' | 'mirror' | 'killedBy'> = {}
): Mutant {
  return {
    id,
    file: 'f.ts',
    within: 'f',
    text: 'a',
    start: 0,
    end: 1,
    change: { kind: 'force', value: true },
    ...named
  }
}

/** `infected` has a mutant once for each value that it changes. */
type Response = { failure?: string | null; infected: string[] }

async function measure(
  ids: readonly string[],
  respond: (request: SeedRequest) => Response,
  { stop = () => {}, triesMax = 4, recordedSeeds = new Map<string, number>() } = {}
) {
  const lines: string[] = []
  const requests: SeedRequest[] = []
  const board = new Scoreboard(
    ids.map(id =>
      mutant(id, id === 'mirror' ? { mirror: ['standby'] } : id === 'cluster' ? { cluster: ['tails'] } : {})
    ),
    line => lines.push(line)
  )
  const run = (request: SeedRequest): Promise<SeedResult> => {
    requests.push(request)
    const { failure = null, infected } = respond(request)
    const counts = new Map(infected.map(id => [id, infected.filter(each => each === id).length]))
    return Promise.resolve({ failure, infected: counts, lines: [] })
  }
  await runSeeds(board, {
    catalog: [mutant('rare')],
    simulators: [{ run, stop }],
    firstSeed: 1,
    seedCount: 20,
    triesMax,
    recordedSeeds,
    onProgress() {}
  })
  const hasPassed = board.finish(false)
  return {
    lines,
    hasPassed,
    seedsOf: (id: string) => requests.filter(({ mutantId }) => mutantId === id).map(({ seed }) => seed)
  }
}

test('a mutant runs only on the seeds that infect it, until one fails or its tries are used up', async () => {
  const { lines, seedsOf } = await measure(['weak', 'strong', 'unreached'], ({ seed, mutantId }) => ({
    infected: seed % 3 === 0 ? ['weak', 'strong'] : [],
    failure: mutantId === 'weak' && seed === 6 ? 'LOST' : null
  }))
  expect(['weak', 'strong', 'unreached'].map(seedsOf)).toEqual([[3, 6], [3, 6, 9, 12], []])
  expect(lines[0]).toMatch(/^killed +weak .*by seed 6 with LOST .*--only weak --seed 6 --trace/)
  expect(lines[1]).toMatch(/^survived +strong .*4 seeds/)
  expect(lines[2]).toMatch(/^never reached unreached/)
})

test('the seeds that take a rare branch are tried first', async () => {
  const { seedsOf } = await measure(['a'], ({ seed }) => ({ infected: seed % 7 === 0 ? ['a', 'rare'] : ['a'] }))
  expect(seedsOf('a')).toEqual([1, 7, 14, 2])
})

test('a share of the tries goes to the seeds in which the mutant changes a value most often', async () => {
  const respond = ({ seed }: SeedRequest): Response => ({ infected: seed === 19 ? ['a', 'a'] : ['a', 'rare'] })
  const { seedsOf } = await measure(['a'], respond, { triesMax: 8 })
  expect(seedsOf('a')).toEqual([1, 2, 3, 4, 5, 6, 19, 7])
})

test('a recorded seed saves the search only if it still fails with the mutant, and passes without it', async () => {
  const respond = ({ seed, mutantId }: SeedRequest): Response => ({
    infected: ['current', 'stale', 'broken'],
    failure: seed === 99 || (mutantId !== null && [2, 97].includes(seed)) ? 'LOST' : null
  })
  const recorded = new Map(Object.entries({ current: 97, stale: 98, broken: 99 }))
  const { lines, seedsOf, hasPassed } = await measure([...recorded.keys()], respond, { recordedSeeds: recorded })
  expect([...recorded.keys()].map(seedsOf)).toEqual([[97], [98, 1, 2], [99, 1, 2]])
  expect([lines[1], hasPassed]).toEqual([expect.stringContaining('seed 99 fails with LOST without a mutant'), false])
})

test('a seed that fails without a mutant kills none, and fails the run', async () => {
  const { lines, seedsOf, hasPassed } = await measure(['a'], ({ seed, mutantId }) => ({
    infected: ['a'],
    failure: seed === 1 || mutantId !== null ? 'LOST' : null
  }))
  expect(lines[0]).toContain('seed 1 fails with LOST without a mutant')
  expect([seedsOf('a'), hasPassed]).toEqual([[2], false])
})

test.each([
  ['mirror', 'standby'],
  ['cluster', 'tails']
] as const)(
  'a mutant runs with its features of %s-sim, and only a seed that passes without it kills it',
  async (sim, feature) => {
    const { lines, seedsOf, hasPassed } = await measure([sim], ({ seed, mutantId, ...features }) => ({
      infected: [],
      failure: features[sim]?.[0] === feature && (seed === 2 || (seed > 2 && mutantId !== null)) ? 'LOST' : null
    }))
    expect(lines[0]).toContain(`${sim}-sim -- --only ${feature} --seed 2`)
    expect(lines[1]).toContain('by seed 3 with LOST')
    expect([seedsOf(sim), hasPassed]).toEqual([[1, 2, 3], false])
  }
)

test('a mutant is not killed by the state that another one has left in the process', async () => {
  let isCorrupt = false
  const respond = ({ mutantId }: SeedRequest): Response => {
    const failure = isCorrupt ? 'CRASH' : null
    isCorrupt ||= mutantId === 'corrupting'
    return { infected: ['corrupting', 'harmless'], failure }
  }
  const { lines } = await measure(['corrupting', 'harmless'], respond, { stop: () => (isCorrupt = false) })
  expect(lines.filter(line => line.startsWith('survived'))).toHaveLength(2)
})

test.each([
  [80, 15, true],
  [79, 21, false],
  [80, 14, false]
])('with %i % killed by seeds and %i % by tests, passing is %s', (bySeeds, byTests, hasPassed) => {
  const mutants = Array.from({ length: 100 }, (_, index) => mutant(String(index)))
  const board = new Scoreboard(mutants, () => {})
  for (const each of mutants.slice(0, bySeeds)) board.killedBySeed(each, 1, 'LOST')
  for (const each of mutants.slice(bySeeds, bySeeds + byTests)) board.killedByTest(each, 'a.test.ts')
  expect(board.finish(true)).toBe(hasPassed)
})

test('the seed that kills a named mutant is saved before the run ends', () => {
  const saved: [string, number][] = []
  const [named, generated] = [mutant('a', { name: 'a fault' }), mutant('b')]
  const board = new Scoreboard(
    [named, generated],
    () => {},
    (id, seed) => saved.push([id, seed])
  )
  board.killedBySeed(named, 7, 'LOST')
  board.killedBySeed(generated, 8, 'LOST')
  expect(saved).toEqual([['a', 7]])
})

test('a named mutant must be killed by a seed, or be equivalent and survive', () => {
  const outcomes = (named: Mutant): boolean[] =>
    ['seed', 'test', 'none'].map(killer => {
      const board = new Scoreboard([named], () => {})
      if (killer === 'seed') board.killedBySeed(named, 1, 'LOST')
      if (killer === 'test') board.killedByTest(named, 'a.test.ts')
      return board.finish(true)
    })
  expect(outcomes(mutant('a', { name: 'a fault' }))).toEqual([true, false, false])
  expect(outcomes(mutant('a', { name: 'a fault', equivalent: 'a second guard' }))).toEqual([false, false, true])
})

test.each([
  ['failed', /^killed /, true],
  ['passed', /^survived .* passed$/, false],
  ['skipped', /^survived .* did not run/, false],
  [undefined, /^survived .* did not run/, false]
])('a planted bug runs on no seeds, and only a failed test kills it: %s', (status, line, hasPassed) => {
  const lines: string[] = []
  const killedBy = { file: 'a.test.ts', title: 'a test' }
  const board = new Scoreboard([mutant('a', { name: 'a fault', killedBy })], each => lines.push(each))
  expect(board.alive).toEqual([])
  for (const bug of board.planted) board.testedPlanted(bug, status)
  expect([lines[0], board.finish(true)]).toEqual([expect.stringMatching(line), hasPassed])
})

function processOf(source: string, watchdogMs?: number): SimulatorProcess {
  const directory = mkdtempSync(path.join(tmpdir(), 'streambus-mutant-'))
  const script = path.join(directory, 'worker.mjs')
  writeFileSync(script, source)
  const simulator = new SimulatorProcess(pathToFileURL(script), watchdogMs)
  onTestFinished(() => {
    simulator.stop()
    rmSync(directory, { recursive: true })
  })
  return simulator
}

const WORKER = `
  process.on('message', ({ mutantId }) => {
    if (mutantId === 'crash') throw new Error('crashed')
    while (mutantId === 'hang');
    process.send({ failure: null })
  })
  process.send('ready')`

test('a crash or an endless loop fails the run, and the next run gets a new process', async () => {
  const simulator = processOf(WORKER)
  expect(await simulator.run({ seed: 1, mutantId: 'crash' })).toMatchObject({ failure: 'PROCESS_EXIT' })
  expect(await simulator.run({ seed: 1, mutantId: null })).toEqual({ failure: null })
  expect(await processOf(WORKER, 50).run({ seed: 1, mutantId: 'hang' })).toMatchObject({ failure: 'HANG' })
})

test('a simulator that does not load kills no mutant', async () => {
  await expect(processOf("throw new Error('no module')").run({ seed: 1, mutantId: 'a' })).rejects.toThrow('no module')
})
