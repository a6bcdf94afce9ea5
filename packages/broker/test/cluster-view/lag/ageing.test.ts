// A backlog that keeps ageing is a finding whatever the consumers do, and a wait on purpose is none.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type Behavior, Scenario } from './scenario.ts'

const ABSENT = { fetch: 'never' } as const
const IDLE = { produces: [0, 0] } as const
const RUNS = { numRuns: 8, endOnFailure: true }

const protocols = fc.constantFrom('classic', 'consumer')
const between = (min: number, max: number): fc.Arbitrary<number> => fc.noBias(fc.integer({ min, max }))

async function started(protocol: string, seconds: number, behavior: Behavior = {}, topic = 't'): Promise<Scenario> {
  const scenario = await Scenario.open(protocol, {}, topic)
  await scenario.join()
  scenario.client.fetch([0, 1])
  await scenario.run(seconds, behavior)
  return scenario
}

/** Runs with a record in each partition every `everySeconds`. */
async function runSparse(scenario: Scenario, count: number, everySeconds: number, behavior: Behavior): Promise<void> {
  for (let i = 0; i < count; i++) {
    await scenario.run(1, { ...behavior, produces: [1, 1] })
    await scenario.run(everySeconds - 1, { ...behavior, ...IDLE })
  }
}

test('a group that slows down has a finding from the time that its backlog is 60 s old', async () => {
  const slowdowns = fc.record({
    protocol: protocols,
    seconds: between(20, 80),
    secondsPerRecord: fc.oneof(between(1, 4), between(5, 100)),
    commitSeconds: fc.constantFrom(1, 5),
    fetch: fc.constantFrom('normal' as const, 'prefetch' as const),
    slowsBoth: fc.boolean()
  })
  await fc.assert(
    fc.property(slowdowns, async ({ protocol, seconds, secondsPerRecord, slowsBoth, ...behavior }) => {
      const scenario = await started(protocol, seconds, behavior)
      const slow = { ...behavior, processes: [1 / secondsPerRecord, slowsBoth ? 1 / secondsPerRecord : 9] }
      while (scenario.ageSeconds < 60) await scenario.run(1, slow)
      for (let round = 0; round < 40; round++) {
        await scenario.run(5, slow)
        const { reason, isHealthy } = await scenario.view()
        expect(reason?.cause, `${reason?.kind} at an age of ${scenario.ageSeconds} s`).not.toBeNull()
        expect(isHealthy).toBe(false)
      }
      await scenario.run(10, behavior)
      expect((await scenario.view()).reason?.cause).toBeNull()
    }),
    RUNS
  )
}, 120_000)

test('a partition whose lag has passed its peak does not hide that the lag of the group grows', async () => {
  const scenario = await started('consumer', 40)
  await scenario.run(1, { produces: [2, 100], processes: [0, 0] })
  const slow = { produces: [2, 0], processes: [0.2, 1], commitSeconds: 20 }
  while (scenario.ageSeconds < 60) await scenario.run(1, slow)
  expect([...scenario.causes]).toEqual(['consumer-slow'])
})

test('a backfill that the group works off is no finding', async () => {
  const backfills = fc.record({
    protocol: protocols,
    seconds: between(45, 80),
    usual: between(0, 2),
    burst: between(12, 30),
    burstSeconds: between(1, 60),
    capacity: between(6, 10),
    commitSeconds: fc.constantFrom(1, 5)
  })
  await fc.assert(
    fc.property(backfills, async ({ protocol, seconds, usual, burst, burstSeconds, capacity, commitSeconds }) => {
      const behavior = { produces: [usual, usual], processes: [capacity, capacity], commitSeconds }
      const scenario = await started(protocol, 10, { commitSeconds })
      await scenario.run(seconds, behavior)
      await scenario.run(burstSeconds, { ...behavior, produces: [burst, burst] })
      while (scenario.ageSeconds > commitSeconds) await scenario.run(5, behavior)
      expect([...scenario.causes]).toEqual([])
    }),
    RUNS
  )
}, 120_000)

test('traffic that stays too high is a finding once the backlog is five minutes old', async () => {
  const scenario = await started('consumer', 60)
  const overload = { produces: [40, 40], processes: [6, 6] }
  await scenario.run(300, overload)
  expect([...scenario.causes]).toEqual([])
  expect((await scenario.view()).reason?.kind).toBe('burst')
  await scenario.run(90, overload)
  expect([...scenario.causes]).toEqual(['consumer-slow'])
})

test('the consumer of a retry topic has no finding until it stops processing its due records', async () => {
  const retries = fc.record({
    protocol: protocols,
    delaySeconds: between(1, 140),
    everySeconds: fc.oneof(fc.constant(1), between(2, 90))
  })
  await fc.assert(
    fc.property(retries, async ({ protocol, delaySeconds, everySeconds }) => {
      const scenario = await started(protocol, 0, {}, 'mail-retry')
      const count = Math.ceil((3 * delaySeconds + 160) / everySeconds) + 1
      await runSparse(scenario, count, everySeconds, { delaySeconds })
      expect([...scenario.causes]).toEqual([])
      await scenario.run(Math.max(2 * delaySeconds + 70, 3 * everySeconds + 3 * delaySeconds + 10), ABSENT)
      expect([...scenario.causes]).toEqual(['consumer-not-fetching'])
    }),
    RUNS
  )
}, 120_000)

describe('a consumer that delays its records', () => {
  test.each([
    ['mail-retry', 900],
    ['mail.delay.20m', 1_500]
  ])('is healthy before its first commit of %s, for %i s', async (topic, seconds) => {
    const scenario = await started('consumer', 1, { delaySeconds: 9_999 }, topic)
    await scenario.run(40, { ...IDLE, ...ABSENT })
    await scenario.run(seconds - 60, { ...IDLE, ...ABSENT })
    expect([[...scenario.causes], [...scenario.kinds], [...scenario.health]]).toEqual([[], ['delayed'], [true]])
    await scenario.run(40, { ...IDLE, ...ABSENT })
    expect([...scenario.causes]).toEqual(['consumer-not-fetching'])
  })

  test('is recognized by its constant delay if the name of the topic gives no hint', async () => {
    const delayed = { delaySeconds: 320, produces: [1, 1] }
    const scenario = await started('consumer', 700, delayed)
    scenario.causes.clear()
    await scenario.run(60, delayed)
    expect([[...scenario.causes], [...scenario.kinds], [...scenario.health]]).toEqual([[], ['delayed'], [true]])
    await scenario.run(100, ABSENT)
    expect([...scenario.causes]).toEqual(['consumer-not-fetching'])
  })

  test('is not assumed if a group that kept up stays behind after a stall', async () => {
    const scenario = await started('consumer', 80)
    await scenario.run(70, ABSENT)
    await scenario.run(200, { processes: [2, 2] })
    expect(scenario.kinds).not.toContain('delayed')
    expect([...scenario.health]).toEqual([false])
  })
})

test('a recovery from a stall opens no other finding', async () => {
  const scenario = await started('consumer', 80)
  await scenario.run(70, ABSENT)
  await scenario.run(10, { processes: [4, 4] })
  scenario.causes.clear()
  await scenario.run(70, { processes: [4, 4] })
  expect([...scenario.causes]).toEqual([])
})

describe('an ageing backlog that no rule explains', () => {
  test('is reported if a rebalance never ends, although no single member holds it up', async () => {
    const scenario = await Scenario.open('consumer')
    await scenario.add()
    await scenario.run(40)
    for (let round = 0; round < 110; round++) {
      await scenario.run(1, ABSENT)
      await scenario.add()
    }
    expect((await scenario.view()).reason).toMatchObject({
      cause: 'backlog-ageing',
      text: expect.stringMatching(/cause is unknown.*111 members.*last committed 2 min/)
    })
  })

  test('is reported if a consumer that stores its offsets elsewhere fetches ever older records', async () => {
    const scenario = await Scenario.open('consumer')
    await scenario.join()
    await scenario.run(100, { commitSeconds: 0 })
    expect(await scenario.view()).toMatchObject({ lagSeconds: 0, isHealthy: true })
    await scenario.run(1_100, { commitSeconds: 0, processes: [0.2, 0.2] })
    expect([...scenario.causes]).toEqual(['backlog-ageing'])
    await scenario.run(10, { commitSeconds: 0 })
    expect(await scenario.view()).toMatchObject({ lagSeconds: 0, isHealthy: true })
  })

  test('is reported if each run of a job leaves more records than the last', async () => {
    const scenario = await Scenario.open('consumer')
    const run = async (behavior: Behavior): Promise<void> => {
      await scenario.join()
      await scenario.run(6, behavior)
      await scenario.leave()
      await scenario.run(60, ABSENT)
    }
    for (let count = 0; count < 5; count++) await run({ processes: [5, 5] })
    expect([...scenario.causes]).toEqual(['backlog-ageing'])
    expect([[...scenario.kinds], [...scenario.health]]).toEqual([['ageing'], [false]])
    expect((await scenario.view()).reason?.text).toMatch(/arrived 4 min.* ago.*cause is unknown.*Empty with 0 members/)
    await run({})
    expect((await scenario.view()).reason?.cause).toBeNull()
  })
})

describe('a group that was scaled to zero while its topic was idle', () => {
  async function scaledDown(): Promise<Scenario> {
    const scenario = await started('consumer', 60)
    await scenario.run(60, IDLE)
    await scenario.leave()
    await scenario.run(20, { ...IDLE, ...ABSENT })
    return scenario
  }

  test('has no finding while a consumer starts and catches up', async () => {
    const scenario = await scaledDown()
    await scenario.run(150, ABSENT)
    expect((await scenario.view()).reason?.next).not.toContain('delete')
    await scenario.join()
    await scenario.run(100, { processes: [6, 6], commitSeconds: 5 })
    expect([...scenario.causes]).toEqual([])
  })

  test('has stopped if no consumer starts within five minutes', async () => {
    const scenario = await scaledDown()
    await scenario.run(315, ABSENT)
    expect([...scenario.causes]).toEqual(['consumer-stopped'])
  })
})

test('a group that has lost records does not count as keeping up, although it has caught up', async () => {
  const scenario = await started('consumer', 20)
  await scenario.run(15, ABSENT)
  await scenario.deleteRecords(60)
  await scenario.run(20)
  expect([[...scenario.causes], [...scenario.kinds]]).toEqual([['records-lost'], ['lost']])
})

describe('the advice', () => {
  test.each([
    [true, /thread dump/],
    [false, /^It has sent no heartbeat for 4\d s(?!.*thread dump)/]
  ])('for a consumer that does not fetch depends on its heartbeats: %s', async (heartbeats, advice) => {
    const scenario = await started('consumer', 20)
    await scenario.run(42, { ...ABSENT, heartbeats })
    expect((await scenario.view()).reason?.next).toMatch(advice)
  })

  test.each([
    [1, /^Start more consumers/],
    [2, /another consumer would be idle/]
  ])('for a slow group of %i members with two partitions is %s', async (count, advice) => {
    const scenario = await Scenario.open('consumer')
    for (let i = 0; i < count; i++) await scenario.add()
    await scenario.run(60, { produces: [3, 3], processes: [1, 1] })
    expect((await scenario.view()).reason?.next).toMatch(advice)
  })

  test('is not to delete the offsets of an unassigned topic while a member subscribes to it', async () => {
    const scenario = await Scenario.open('classic')
    await scenario.join({ partitions: [0] })
    await scenario.run(45, { processes: [9, 0] })
    expect((await scenario.view()).reason).toMatchObject({
      kind: 'unassigned',
      next: expect.not.stringMatching('delete')
    })
  })
})

describe('a new consumer that makes no progress', () => {
  test('is a crash loop as soon as it has timed out and rejoined', async () => {
    const scenario = await started('classic', 40)
    await scenario.leave()
    scenario.sessionTimeoutMs = 30_000
    await scenario.join()
    await scenario.run(43, { processes: [0, 0], heartbeats: false })
    await scenario.join()
    await scenario.run(25, { processes: [0, 0], heartbeats: false })
    expect([...scenario.kinds]).toEqual(['restarting'])
    expect((await scenario.view()).reason?.next).toContain('session timeout of 30 s')
    await scenario.run(5)
    expect((await scenario.view()).reason?.cause).toBeNull()
  })

  test('is no crash loop if it replaces a consumer that worked until it crashed', async () => {
    const scenario = await started('classic', 40)
    await scenario.run(35, { ...ABSENT, heartbeats: false })
    await scenario.join()
    await scenario.run(10, { processes: [0, 0] })
    expect(scenario.causes).not.toContain('consumer-crash-loop')
  })

  test.each([0, 30])('has a finding 40 s after it joins a group without commits that ran for %i s', async seconds => {
    const scenario = await Scenario.open('classic')
    await scenario.run(seconds, { commitSeconds: 0 })
    await scenario.run(3, ABSENT)
    await scenario.join()
    scenario.client.fetch([0, 1])
    await scenario.run(40, ABSENT)
    expect([...scenario.causes]).toEqual(['consumer-not-fetching'])
  })
})
