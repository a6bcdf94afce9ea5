import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { addressOf, BootstrapWorld, type Settings } from './bootstrap-world.ts'

const END_MS = 60_000
const VOTERS = 'controller.quorum.voters'

const settingsOf = (list: readonly number[]): Settings => ({ seeds: list.map(addressOf), seedSetting: VOTERS })

/** The brokers that `node` reaches by following seed lists, itself included. */
function reachable(lists: readonly (readonly number[])[], node: number): ReadonlySet<number> {
  const reached = new Set([node])
  for (const each of reached) for (const seed of lists[each] ?? []) reached.add(seed)
  return reached
}

/** Some broker is reached by all. Groups that name no common broker, even indirectly, are separate clusters. */
function isOneGroup(lists: readonly (readonly number[])[]): boolean {
  return lists.some((_, common) => lists.every((__, node) => reachable(lists, node).has(common)))
}

const brokers = fc.integer({ min: 2, max: 5 }).chain(count => {
  const all = Array.from({ length: count }, (_, node) => node)
  const list = fc.oneof(fc.shuffledSubarray(all, { minLength: count }), fc.shuffledSubarray(all, { minLength: 1 }))
  // Each start after the first follows a kill.
  const startsMs = fc.array(fc.oneof(fc.nat(50), fc.nat(3_000)), { minLength: 1, maxLength: 3 })
  return fc.array(fc.record({ list, startsMs }), { minLength: count, maxLength: count })
})

test('any orders, subsets, start times and restarts give exactly one cluster', { timeout: 120_000 }, async () => {
  const oneGroup = brokers.filter(all => isOneGroup(all.map(({ list }) => list)))
  const property = fc.property(oneGroup, fc.nat(), fc.constantFrom(0, 5, 200), async (all, seed, delayMsMax) => {
    const world = new BootstrapWorld(seed, delayMsMax)
    for (const [node, { list, startsMs }] of all.entries()) {
      for (const atMs of startsMs) world.timeline.after(atMs, () => world.start(node, settingsOf(list)))
    }
    await world.run(END_MS, () => world.clusters.size === all.length)
    expect([world.created.length, world.clusters.size, [...world.errors]]).toEqual([1, all.length, []])
  })
  await fc.assert(property, { numRuns: 200 })
})

test('the first broker of the list rejoins after losing its disk, and waits while a member is down', async () => {
  const world = new BootstrapWorld(1, 5)
  const settings = settingsOf([0, 1, 2])
  world.clusters.set(2, 'existing')
  for (const node of [0, 1]) world.start(node, settings)
  await world.run(10_000)
  world.start(2, settings)
  await world.run(END_MS, () => world.clusters.size === 3)
  expect([world.created, [...world.clusters.values()]]).toEqual([[], ['existing', 'existing', 'existing']])
})

test('seeds of two clusters are rejected', async () => {
  const world = new BootstrapWorld(1, 5)
  for (const node of [0, 1]) world.start(node, settingsOf([node]))
  await world.run(2_000)
  world.start(2, settingsOf([0, 1]))
  await world.run(4_000)
  expect(world.errors.get(2)).toMatch(/^controller.quorum.voters names brokers of two clusters: n0:9093 .* n1:9093/)
})

test('a broker whose own entry has another port than its listener exits and names both', async () => {
  const world = new BootstrapWorld(1, 5)
  world.start(0, { seeds: ['n0:9099', addressOf(1)], seedSetting: VOTERS, mappedAddress: 'n0:9099' })
  await world.run(10_000)
  expect(world.errors.get(0)).toMatch(/^controller.quorum.voters has n0:9099 for this broker, which listens on n0:9093/)
})
