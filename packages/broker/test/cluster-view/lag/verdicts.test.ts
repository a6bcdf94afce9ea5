// The verdicts of groups over time: each incident is named within 45 s, and healthy workloads cause no finding.
import { groupFindings } from '@streambus/diagnosis'
import { visibleReason } from '@streambus/diagnosis/lag'
import { describe, expect, test } from 'vitest'
import { topicLagsOf } from '../../../src/observability/metrics/lag.ts'
import { type Behavior, Scenario } from './scenario.ts'

const ABSENT = { fetch: 'never' } as const
const POISONED = { fetch: 'retry', processes: [0, 0] } as const

describe.each(['classic', 'consumer'])('a %s group', protocol => {
  async function started(seconds = 23): Promise<Scenario> {
    const scenario = await Scenario.open(protocol)
    await scenario.join()
    await scenario.run(seconds)
    return scenario
  }

  test.each<[string, Behavior]>([
    ['consumer-not-fetching', ABSENT],
    ['consumer-not-committing', { commitSeconds: 0 }],
    ['consumer-stuck', POISONED],
    ['consumer-stuck', { processes: [0, 9] }],
    ['consumer-not-committing', { fetch: 'prefetch', processes: [0, 9] }],
    ['consumer-slow', { produces: [3, 3], processes: [1, 1] }],
    ['hot-partition', { produces: [9, 1], processes: [2, 2] }]
  ])('has %s with %j, until it recovers', async (cause, behavior) => {
    const scenario = await started()
    await scenario.run(45, behavior)
    expect([...scenario.causes]).toEqual([cause])
    expect((await scenario.view()).reason?.clients).toEqual([{ clientId: 'test', user: null, host: '10.0.0.9' }])
    await scenario.run(2)
    expect((await scenario.view()).reason?.kind).toBe('up-to-date')
  })

  test.each<[string, Behavior]>([
    ['rare commits', { commitSeconds: 70 }],
    ['offsets stored elsewhere', { commitSeconds: 0 }],
    ['an idle topic', { produces: [0, 0] }],
    ['an idle partition', { produces: [2, 0], commitSeconds: 5 }]
  ])('is healthy with %s', async (_, behavior) => {
    const scenario = await started(0)
    await scenario.run(220, behavior)
    expect([...scenario.causes]).toEqual([])
  })

  test('is healthy while it replays one partition after another', async () => {
    const scenario = await Scenario.open(protocol)
    await scenario.run(1, { ...ABSENT, produces: [500, 500] })
    await scenario.join()
    await scenario.run(60, { processes: [10, 0] })
    expect((await scenario.view()).reason?.kind).toBe('catching-up')
    await scenario.run(60, { processes: [10, 10] })
    expect([...scenario.causes]).toEqual([])
  })

  test.each<[string[], number, Behavior, number]>([
    [[], 50, {}, 4],
    [[], 10, {}, 5],
    [[], 10, { commitSeconds: 0 }, 5],
    [['consumer-crash-loop'], 6, POISONED, 5],
    [['rebalance-loop'], 1, {}, 8]
  ])('has %j if its consumer returns every %i s with %j', async (causes, pauseSeconds, behavior, runs) => {
    const scenario = await Scenario.open(protocol)
    for (let run = 0; run < runs; run++) {
      await scenario.join()
      await scenario.run(2, behavior)
      await scenario.leave()
      await scenario.run(pauseSeconds, ABSENT)
    }
    expect([...scenario.causes]).toEqual(causes)
  })

  test.each([0, 2])('keeps failing at a record after %i deploys, and never has a rebalance loop', async deploys => {
    const scenario = await started()
    for (let count = 0; count < deploys; count++) {
      await scenario.leave()
      await scenario.join()
      await scenario.run(30)
    }
    for (let run = 1; run <= 10; run++) {
      await scenario.leave()
      await scenario.run(2, ABSENT)
      await scenario.join()
      if (run === 6) expect([...scenario.causes]).toEqual(['consumer-crash-loop'])
    }
    await scenario.leave()
    await scenario.run(1, ABSENT)
    await scenario.resetOffsets()
    expect((await scenario.view()).reason?.cause).toBeNull()
    await scenario.run(5, ABSENT)
    await scenario.join()
    await scenario.run(10)
    expect([...scenario.causes]).toEqual(['consumer-crash-loop'])
  })

  test('has a rebalance loop if its consumer exceeds max.poll.interval.ms with each record', async () => {
    const scenario = await Scenario.open(protocol)
    for (let run = 0; run < 4; run++) {
      await scenario.join()
      await scenario.run(9)
      await scenario.leave()
      await scenario.run(4, ABSENT)
    }
    expect([...scenario.causes]).toEqual(['rebalance-loop'])
  })

  test('has stopped after its consumer leaves, and then loses records', async () => {
    const scenario = await started()
    await scenario.leave()
    await scenario.run(45, ABSENT)
    await scenario.deleteRecords(60)
    const view = await scenario.view()
    expect(view.isActive).toBe(false)
    expect(groupFindings(view, 0).map(({ cause }) => cause)).toEqual(['consumer-stopped', 'records-lost'])
  })

  test('counts lag from the first fetch if it fails on its first record', async () => {
    const scenario = await started(0)
    await scenario.run(45, POISONED)
    const { lag, reason } = await scenario.view()
    expect(lag).toBe(180)
    expect(reason).toMatchObject({ cause: 'consumer-stuck', record: { topic: 't', offset: 0 } })
    expect(JSON.stringify(visibleReason(reason!, () => false))).not.toMatch(/\bt\b/)
  })

  test('counts lag from the first fetch if it fetches without ever committing', async () => {
    const scenario = await started(0)
    await scenario.run(10, { commitSeconds: 0 })
    expect(await scenario.view()).toMatchObject({
      lag: 40,
      isHealthy: true,
      unknownPartitions: 0,
      reason: { kind: 'uncommitted' }
    })
  })

  test('counts no lag in a topic that it has left, even after it stops', async () => {
    const scenario = await started()
    await scenario.leave()
    await scenario.join({ topic: 'u' })
    await scenario.run(45, ABSENT)
    await scenario.leave()
    const view = await scenario.view()
    expect(view).toMatchObject({ lag: 0, partitions: [], unsubscribed: [{ topic: 't' }, { topic: 't' }] })
    expect(topicLagsOf(view).map(({ topic }) => topic)).toEqual(['u'])
    expect([...scenario.causes]).toEqual([])
  })

  test('has a stuck rebalance if a member does not take part', async () => {
    const scenario = await started()
    await scenario.requestJoin()
    await scenario.run(42, ABSENT)
    expect([...scenario.causes]).toEqual(['rebalance-stuck'])
  })

  test('has a stuck rebalance before the session of a crashed member expires, although its successor joined late', async () => {
    const scenario = await Scenario.open(protocol)
    scenario.sessionTimeoutMs = 45_000
    await scenario.join()
    await scenario.run(23)
    await scenario.run(15, { ...ABSENT, heartbeats: false })
    await scenario.requestJoin()
    await scenario.run(20, { ...ABSENT, heartbeats: false })
    expect([...scenario.causes]).toEqual(['rebalance-stuck'])
    expect((await scenario.view()).reason?.text).toContain('exited without leaving')
  })

  test('keeps going back if it returns to one offset repeatedly', async () => {
    const scenario = await started()
    for (let round = 0; round < 9; round++) {
      scenario.seek(0, 10)
      await scenario.run(10, { processes: [4, 9] })
    }
    expect([...scenario.causes]).toEqual(['consumer-stuck'])
    expect((await scenario.view()).reason).toMatchObject({ kind: 'repeating', topics: ['t'] })
  })

  test('reports a duplicate instance id', async () => {
    const scenario = await Scenario.open(protocol)
    const memberId = await scenario.join({ instanceId: 'a' })
    await scenario.requestJoin({ instanceId: 'a' })
    await scenario.client.heartbeat(memberId, 1, 'a')
    expect((await scenario.view()).reason?.cause).toBe('duplicate-instance-id')
  })
})

test('a partition that the assignor omits is reported', async () => {
  const scenario = await Scenario.open('classic')
  await scenario.join({ partitions: [0] })
  await scenario.run(45, { processes: [9, 0] })
  expect([...scenario.causes]).toEqual(['partitions-unassigned'])
})

test.each([
  [5, 45],
  [120, 250]
])('a consumer with assign() and commits every %i s is active until it stops', async (commitSeconds, detectSeconds) => {
  const scenario = await Scenario.open('classic')
  await scenario.run(3 * commitSeconds + 12, { commitSeconds })
  expect(await scenario.view()).toMatchObject({ isActive: true, reason: { kind: 'steady' } })
  expect([...scenario.causes]).toEqual([])
  await scenario.run(detectSeconds, ABSENT)
  expect([...scenario.causes]).toEqual(['consumer-stopped'])
})

test.each([
  [8, /left \d times in a row/],
  [60, /left at least \d+ times in a row/]
])('the count of %i restarts says whether the events reach back to the first', async (restarts, text) => {
  const scenario = await Scenario.open('classic')
  await scenario.join()
  await scenario.run(20)
  for (let restart = 0; restart < restarts; restart++) {
    await scenario.leave()
    await scenario.run(3, ABSENT)
    await scenario.join()
    await scenario.run(1, { processes: [0, 0] })
  }
  expect((await scenario.view()).reason?.text).toMatch(text)
})

test.each([0, 1].flatMap(partition => [20, 21, 22, 23, 24].map(seconds => [partition, seconds])))(
  'a crash loop names partition %i, whose record began it after %i s, and not one that got records just after',
  async (partition, seconds) => {
    const scenario = await Scenario.open('classic')
    await scenario.join()
    await scenario.run(seconds)
    await scenario.run(2, { processes: [0, 0], produces: partition === 0 ? [1, 0] : [0, 1] })
    for (let restart = 0; restart < 8; restart++) {
      await scenario.leave()
      await scenario.run(3, ABSENT)
      await scenario.join()
      await scenario.run(1, { processes: [0, 0] })
    }
    expect((await scenario.view()).reason).toMatchObject({ kind: 'restarting', record: { partition } })
  }
)

test.each([2, 10])(
  'a repaired crash loop with a restart every %i s does not become a rebalance loop',
  async seconds => {
    const scenario = await Scenario.open('consumer')
    await scenario.join()
    await scenario.run(30)
    for (let restart = 0; restart <= 60 / seconds; restart++) {
      await scenario.run(seconds - 1, { processes: [0, 0] })
      await scenario.leave()
      await scenario.run(1, ABSENT)
      await scenario.join()
    }
    await scenario.run(30, { processes: [1_000, 1_000] })
    expect([...scenario.causes]).toEqual(['consumer-crash-loop'])
  }
)

test.each([
  [[2, 2], false],
  [[2, 0], true]
])('the step for a stopped group that was given %j records per second warns of a skip: %s', async (produces, warns) => {
  const scenario = await Scenario.open('classic')
  await scenario.join()
  await scenario.run(30, { produces })
  await scenario.leave()
  await scenario.run(60, ABSENT)
  const { reason } = await scenario.view()
  expect([reason?.cause, reason?.next.includes('latest skips them')]).toEqual(['consumer-stopped', warns])
})
