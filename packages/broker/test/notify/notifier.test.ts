// When messages are sent, and how failures of a destination are handled.
import { CLUSTER } from '@streambus/diagnosis/history'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { incident, Rig, URLS } from './rig.ts'

const down = incident('broker-down broker 2')
const stopped = incident('consumer-stopped group billing')
const critical = { severity: 'critical' } as const
const groups = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, index) => incident(`consumer-stopped group g${from + index}`))

describe('an incident', () => {
  test('opens, escalates and closes once, and its consequences are no messages', async () => {
    const rig = new Rig()
    expect(await rig.run(600, [down])).toEqual(['opened broker-down broker 2'])
    const worse = { ...down, ...critical, consequences: [stopped] }
    expect(await rig.run(600, [worse])).toEqual(['escalated broker-down broker 2'])
    expect(await rig.run(600)).toEqual(['closed broker-down broker 2'])
  })

  test('stays open while another explains it', async () => {
    const rig = new Rig()
    expect(await rig.run(60, [stopped])).toEqual(['opened consumer-stopped group billing'])
    expect(await rig.run(60, [{ ...down, consequences: [stopped] }])).toEqual(['opened broker-down broker 2'])
    expect(await rig.run(60)).toEqual(['closed broker-down broker 2', 'closed consumer-stopped group billing'])
  })

  test('is neither closed nor repeated by a restart, and is closed if it ended meanwhile', async () => {
    const rig = new Rig()
    await rig.run(60, [down, stopped])
    rig.restart()
    rig.missingBrokers = [2]
    expect(await rig.run(90)).toEqual([])
    rig.missingBrokers = []
    expect(await rig.run(120, [stopped])).toEqual(['closed broker-down broker 2'])
  })

  test('is not closed while its broker cannot report', async () => {
    const [rig, skew] = [new Rig(), incident('clock-skew broker 3')]
    await rig.run(200, [skew])
    rig.missingBrokers = [3]
    expect(await rig.run(600)).toEqual([])
    rig.missingBrokers = []
    expect([...(await rig.run(60)), ...(await rig.run(200, [skew]))]).toEqual([])
  })

  test('does not hide that another broker has the same problem later', async () => {
    const rig = new Rig()
    const alike = (...ids: number[]) => ({ ...down, consequences: ids.map(id => incident(`broker-down broker ${id}`)) })
    expect(await rig.run(60, [alike(3)])).toEqual(['opened broker-down broker 2'])
    expect(await rig.run(60, [alike(3, 4)])).toEqual(['opened broker-down broker 4'])
    expect(await rig.run(60, [incident('broker-down broker 3')])).toEqual(['closed broker-down broker 4'])
  })

  test('is not closed while the quorum is lost, nor are clients blamed', async () => {
    const rig = new Rig()
    await rig.run(60, [stopped])
    const lost = incident('quorum-lost cluster', critical)
    expect(await rig.run(600, [lost, ...groups(0, 1)])).toEqual(['opened quorum-lost cluster'])
    expect(await rig.run(60)).toEqual(['closed quorum-lost cluster'])
    expect(await rig.run(600, [stopped])).toEqual([])
  })

  test('is not repeated after its record of delivery is evicted', async () => {
    const rig = new Rig(Array.from({ length: 10 }, (_, index) => URLS.slack + index))
    for (let count = 0; count < 280; count++) await rig.run(10, [incident(`broker-down broker ${count}`)])
    await rig.run(60)
    expect([...rig.events.table.droppedUntilMs.keys()]).toEqual(['_delivery'])
    expect(rig.requests).toHaveLength(280 * 2 * 10)
  }, 120_000)

  test('stays known although thousands of later messages fill the ledger', async () => {
    const rig = new Rig()
    const evidence = Array.from({ length: 5 }, () => 'x'.repeat(500))
    for (let count = 0; count < 500; count++)
      await rig.run(20, [stopped, incident(`disk-slow broker ${count}`, { evidence })])
    expect(rig.events.table.droppedUntilMs.size).toBeGreaterThan(0)
    const kept = rig.notifier.ledger.announcements().find(({ opened }) => opened.content.cause === stopped.cause)
    expect(kept?.opened.atMs).toBeLessThan(stopped.sinceMs + 60_000)
    expect(rig.bodies('webhook').filter(({ data }) => data.cause === stopped.cause)).toHaveLength(1)
    expect(await rig.events.list({ isFresh: false })).toMatchObject({ events: [], droppedUntilMs: new Map() })
  })
})

describe('a digest', () => {
  test('covers 300 groups that stall together, although the diagnosis lists only 100 at a time', async () => {
    const rig = new Rig()
    await rig.run(5, groups(200, 202))
    await rig.run(10, groups(200, 280))
    await rig.run(10, groups(100, 200), 100)
    await rig.run(600, groups(0, 100), 200)
    await rig.run(30, groups(100, 200), 100)
    await rig.run(30, groups(200, 300))
    await rig.run(60)
    const title = 'At least 100 incidents, such as: consumer-stopped group g0'
    expect(rig.bodies('webhook')).toMatchObject([
      { type: 'incident.opened', data: { title, incident_count: 100, cause: 'consumer-stopped', subject: CLUSTER } },
      { type: 'incident.closed' }
    ])
  })

  test('hides neither a broker, nor a later incident, nor the recurrence of one of its own', async () => {
    const rig = new Rig()
    const digest = '5 incidents, such as: consumer-stopped group g0'
    expect(await rig.run(120, [down, ...groups(0, 5)])).toEqual(['opened broker-down broker 2', `opened ${digest}`])
    expect(await rig.run(60, [down, ...groups(1, 6)])).toEqual(['opened consumer-stopped group g5'])
    expect(await rig.run(60, [down, ...groups(0, 6)])).toEqual(['opened consumer-stopped group g0'])
  })

  test('escalates once, and hides neither a later escalation nor another cause while its own is truncated', async () => {
    const rig = new Rig()
    const all = [...groups(0, 100), incident('consumer-stuck group first')]
    const title = 'At least 101 incidents, such as: consumer-stopped group'
    await rig.run(600, all, 50)
    const worse = (count: number) => all.map((each, index) => (index < count ? { ...each, ...critical } : each))
    expect(await rig.run(60, worse(1), 50)).toEqual([`escalated ${title} g0`])
    expect(await rig.run(60, worse(2), 50)).toEqual([`updated ${title} g1`])
    const later = incident('consumer-stuck group later')
    expect(await rig.run(60, [...worse(2), later], 50)).toEqual(['opened consumer-stuck group later'])
  })
})

test('a silence delays an incident until it ends, and does not hide the end of a known one', async () => {
  const rig = new Rig()
  await rig.run(60, [down])
  const untilMs = rig.clock.wallMs() + 3_600_000
  for (const { subject } of [down, stopped]) rig.notifier.ledger.silence({ subject, cause: null, untilMs })
  rig.notifier.ledger.silence({ subject: CLUSTER, cause: 'hot-key', untilMs })
  const silenced = [stopped, incident('hot-key topic t')]
  expect(await rig.run(60, [{ ...down, ...critical }, ...silenced])).toEqual([])
  expect(await rig.run(60, silenced)).toEqual(['closed broker-down broker 2'])
  const twoDown = { ...down, consequences: [incident('broker-down broker 3')] }
  expect(await rig.run(3_400, [twoDown, ...silenced])).toEqual(['opened broker-down broker 3'])
  expect(await rig.run(120, [twoDown, stopped])).toEqual([
    'opened broker-down broker 2',
    'opened consumer-stopped group billing'
  ])
})

test('a silence stops a message that waits, but that of a broker does not hide offline partitions', async () => {
  const rig = new Rig()
  rig.respond = () => ({ status: 503 })
  await rig.run(10, [down])
  rig.notifier.ledger.silence({ subject: down.subject, cause: null, untilMs: rig.clock.wallMs() + 3_600_000 })
  rig.respond = () => ({})
  expect(await rig.run(60, [down])).toEqual([])
  const offline = { ...down, ...critical, consequences: [incident('partitions-offline cluster', critical)] }
  expect(await rig.run(60, [offline])).toEqual(['opened broker-down broker 2'])
})

describe('a destination', () => {
  test.each([
    ['120', 120],
    [new Date(1_700_000_095_000).toUTCString(), 90],
    ['soon', 5]
  ])('that responds with 429 and Retry-After: %s is retried after %i s', async (retryAfter, seconds) => {
    const rig = new Rig()
    rig.respond = () => (rig.requests.length === 1 ? { status: 429, retryAfter } : {})
    expect(await rig.run(600, [down])).toEqual(['opened broker-down broker 2'])
    expect(rig.requests.map(({ atMs }) => atMs / 1000)).toEqual([5, 5 + seconds])
  })

  test.each([
    [400, 9, undefined],
    [410, 1, undefined],
    [302, 9, undefined],
    [404, 9, undefined],
    [503, 9, 60_000]
  ])(
    'that responds with %i gets %i requests in 10 min, and is a finding until a test passes',
    async (status, count, holdMs) => {
      const rig = new Rig()
      rig.respond = () => ({ status })
      await rig.run(600, [down])
      expect(rig.requests).toHaveLength(count)
      const [found] = rig.notifier.findings()
      expect([found?.cause, found?.holdMs]).toEqual(['notification-failing', holdMs])
      expect(found?.evidence[0]).toContain(`URL 1 of notify.urls (webhook): the response has HTTP status ${status}`)
      rig.respond = () => ({})
      expect((await rig.notifier.test('t')).destinations).toMatchObject([{ problem: null }])
      expect(rig.notifier.findings()).toEqual([])
      expect(await rig.run(10, [down])).toHaveLength(1)
    }
  )

  test('that rejects one message gets the others, and PagerDuty gets no retry', async () => {
    const rig = new Rig([URLS.webhook, URLS.pagerduty])
    rig.respond = ({ body }) => (body?.includes('disk-full') ? { status: 400 } : {})
    const incidents = [down, incident('disk-full broker 1', critical)]
    expect(await rig.run(60, incidents)).toEqual(['opened broker-down broker 2'])
    rig.respond = () => ({})
    expect(await rig.run(130, incidents)).toEqual(['opened disk-full broker 1'])
    expect(rig.requests.filter(({ url }) => url.includes('pagerduty'))).toHaveLength(2)
  })

  test('that hangs delays neither another destination nor the shutdown', async () => {
    const rig = new Rig([URLS.slack, URLS.webhook])
    rig.respond = ({ url }) => (url.includes('slack') ? new Promise(() => {}) : {})
    expect(await rig.run(10, [down, incident('disk-full broker 1', critical)])).toEqual([
      'opened disk-full broker 1',
      'opened broker-down broker 2'
    ])
    rig.notifier.stop()
    await new Promise(setImmediate)
    expect(rig.clock.timerCount).toBe(0)
  })

  test('that is slow gets one message for two concurrent tests', async () => {
    const rig = new Rig()
    rig.respond = () => new Promise(() => {})
    const tests = Promise.all([rig.notifier.test('a'), rig.notifier.test('b')])
    await new Promise(setImmediate)
    await rig.run(20)
    expect(rig.requests).toHaveLength(1)
    for (const { destinations } of await tests) expect(destinations[0]?.problem).toContain('ETIMEDOUT')
  })

  test('that is new gets the open incidents, but not the closed ones', async () => {
    const rig = new Rig([URLS.slack])
    await rig.run(60, [down, stopped])
    await rig.run(200, [down])
    rig.restart([URLS.slack, URLS.webhook, URLS.webhook])
    expect(await rig.run(60, [down])).toEqual(['opened broker-down broker 2'])
    expect(rig.bodies('slack')).toHaveLength(3)
  })

  test('ends with exactly the open incidents, whatever fails and restarts', async () => {
    const step = fc.record({
      indexes: fc.uniqueArray(fc.nat(6)),
      isCritical: fc.boolean(),
      seconds: fc.constantFrom(5, 20, 60, 400),
      status: fc.constantFrom(200, 200, 503, 429),
      restarts: fc.boolean()
    })
    const all = [down, incident('disk-slow broker 1'), ...groups(0, 5)]
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 12 }), async steps => {
        const urls = [URLS.pagerduty, URLS.webhook]
        const rig = new Rig(urls)
        for (const { indexes, isCritical, seconds, status, restarts } of steps) {
          if (restarts) rig.restart(urls)
          rig.respond = () => ({ status })
          await rig.run(
            seconds,
            indexes.map(index => ({ ...all[index]!, ...(isCritical && critical) }))
          )
        }
        rig.respond = () => ({})
        await rig.run(2_200, [down])
        const firing = new Map<string, string>()
        for (const { dedup_key: key, payload } of rig.bodies('pagerduty')) {
          if (payload === undefined) firing.delete(key)
          else firing.set(key, payload.summary)
        }
        expect([...firing.values()]).toEqual([down.title])
        const messages = rig.requests.flatMap(({ isAccepted, headers }) => (isAccepted && headers['webhook-id']) || [])
        expect(messages).toEqual([...new Set(messages)])
      }),
      { numRuns: 30 }
    )
  })
})

test('the heartbeat is requested every minute, but not while no destination works', async () => {
  const rig = new Rig([URLS.webhook], 'https://heartbeat.test/x')
  const beats = (): number[] => rig.requests.filter(({ body }) => body === null).map(({ atMs }) => atMs / 1000)
  await rig.run(150)
  rig.respond = ({ body }) => (body === null ? {} : { status: 503 })
  await rig.run(300, [down])
  expect(beats()).toEqual([5, 65, 125])
  rig.respond = () => ({})
  await rig.run(130, [down])
  expect(beats().length).toBeGreaterThan(3)
})
