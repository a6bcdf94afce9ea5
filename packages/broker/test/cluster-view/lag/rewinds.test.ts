// A consumer whose committed offset keeps going back.
import { expect, test } from 'vitest'
import { RewindLoop } from '../../../src/cluster-view/lag/rewind-loop.ts'
import { Scenario } from './scenario.ts'

/** The group has kept up for `seconds`, with 2 records per second in each partition. */
async function started(seconds: number): Promise<Scenario> {
  const scenario = await Scenario.open('classic')
  await scenario.join()
  await scenario.run(seconds)
  return scenario
}

/** Seeks every 10 s, which is also the interval of the lag samples. A round covers 40 s of traffic. */
async function rewind(scenario: Scenario, rounds: number, offsetOf: (round: number) => number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    for (const partition of [0, 1]) scenario.seek(partition, offsetOf(round))
    await scenario.run(10, { processes: [8, 8] })
  }
}

test.for([0, 2, 4, 6, 8])('returns to one offset are reported until they end, %i s after a lag sample', async phase => {
  const scenario = await started(60 + phase)
  await rewind(scenario, 6, () => 20)
  for (let round = 0; round < 6; round++) {
    scenario.causes.clear()
    await rewind(scenario, 1, () => 20)
    expect([[...scenario.kinds], [...scenario.causes]]).toEqual([['repeating'], ['consumer-stuck']])
  }
  await scenario.run(30, { processes: [4, 4] })
  await scenario.run(20, { processes: [4, 4] })
  expect([...scenario.kinds]).not.toContain('repeating')
})

test('a consumer that repeats some records, but advances as fast as the traffic, is not reported', async () => {
  const scenario = await started(60)
  await rewind(scenario, 12, round => 20 + 20 * round)
  expect([...scenario.causes]).toEqual([])
})

test('a consumer that keeps reading its topic again, up to the latest records, is not reported', async () => {
  const scenario = await started(60)
  for (let round = 0; round < 8; round++) {
    for (const partition of [0, 1]) scenario.seek(partition, 0)
    await scenario.run(12, { processes: [8, 8] })
    await scenario.run(20, { delaySeconds: 2 })
  }
  expect([...scenario.causes]).toEqual([])
})

test('a consumer that works off an import is not reported if its offset sometimes steps back', async () => {
  const scenario = await started(20)
  await scenario.run(1, { produces: [10_000, 10_000], processes: [20, 20] })
  for (let round = 1; round <= 5; round++) {
    await scenario.run(59, { produces: [0, 0], processes: [20, 20] })
    for (const partition of [0, 1]) scenario.seek(partition, 1_000 * round - 100)
  }
  expect([...scenario.causes]).toEqual([])
})

test('an operator may restart a replay several times', async () => {
  const scenario = await started(130)
  for (let round = 0; round < 3; round++) {
    await scenario.leave()
    await scenario.resetOffsets()
    await scenario.run(5, { fetch: 'never' })
    await scenario.join()
    await scenario.run(40, { processes: [6, 6] })
  }
  expect([...scenario.causes]).not.toContain('consumer-stuck')
})

test('a loop continues when the measurements drift from its first half to its second', () => {
  const loop = new RewindLoop()
  for (const [round, toOffset] of [20, 10, 0, 0, 100].entries())
    loop.add({ atMs: round * 10_000, ageMs: 30_000 + round * 10_000, fromOffset: toOffset + 100, toOffset })
  expect(loop.isActive(40_000)).toBe(true)
})
