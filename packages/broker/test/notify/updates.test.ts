// One announcement follows its subject while the cause, the severity and the consequences change.
import { type Incident, IncidentTracker } from '@streambus/diagnosis'
import { expect, test } from 'vitest'
import { EventWriter } from '../../src/cluster-view/history/event-writer.ts'
import { incident, Rig, URLS } from './rig.ts'

const critical = { severity: 'critical' } as const
const filling = incident('disk-filling broker 1')
const full = incident('disk-full broker 1', critical)
const down = incident('broker-down broker 2')
const restarting = incident('broker-restarting broker 2')

function ended(each: Incident): Incident {
  return { ...each, title: `${each.title} (no longer observed)`, consequences: [] }
}

test('each type of destination is told of a new cause and of a lower severity, and of one closing', async () => {
  const rig = new Rig(Object.values(URLS))
  for (const each of [filling, full, incident('disk-slow broker 1', critical), filling]) await rig.run(40, [each])
  await rig.run(10)
  const webhooks = rig.bodies('webhook')
  expect(webhooks.map(({ type, data }) => `${type} ${data.cause} ${data.severity}`)).toEqual([
    'incident.opened disk-filling warning',
    'incident.escalated disk-full critical',
    'incident.updated disk-slow critical',
    'incident.updated disk-filling warning',
    'incident.closed disk-filling warning'
  ])
  expect(new Set(webhooks.map(({ data }) => `${data.id} ${data.key}`)).size).toBe(1)
  expect(new Set(rig.requests.flatMap(({ headers }) => headers['webhook-id'] ?? [])).size).toBe(5)
  expect(rig.bodies('slack')[2].text).toContain('🔴 *Critical*, updated: `disk-slow broker 1`')
  const triggers = rig.bodies('pagerduty').filter(({ payload }) => payload !== undefined)
  expect(triggers.map(({ dedup_key: key, payload }) => `${key.split('-').at(-1)} ${payload.class}`)).toEqual([
    'warning disk-filling',
    'critical disk-full',
    'critical disk-slow',
    'critical disk-filling'
  ])
  const firing = new Set<string>()
  const states = rig.requests
    .filter(({ url }) => url.includes('alertmanager'))
    .map(({ body, atMs }) => {
      for (const { labels, endsAt } of JSON.parse(body!))
        firing[Date.parse(endsAt) > filling.sinceMs + atMs ? 'add' : 'delete'](labels.cause)
      return [...firing].join()
    })
  expect(states.filter((each, index) => each !== states[index - 1])).toEqual([
    'disk-filling',
    'disk-full',
    'disk-slow',
    'disk-filling',
    ''
  ])
})

test('an update keeps its webhook-id in retries, and replaces one that was not delivered', async () => {
  const rig = new Rig()
  await rig.run(10, [down])
  rig.respond = () => ({ status: 503 })
  await rig.run(60, [restarting])
  expect(rig.requests.length).toBeGreaterThan(2)
  expect(new Set(rig.requests.map(({ headers }) => headers['webhook-id'])).size).toBe(2)
  await rig.run(20, [incident('disk-slow broker 2')])
  rig.respond = () => ({})
  expect(await rig.run(130, [incident('disk-slow broker 2')])).toEqual(['updated disk-slow broker 2'])
})

test.for([down, restarting])('an opening of $cause that was delayed names the current cause instead', async first => {
  const rig = new Rig()
  rig.respond = () => ({ status: 503 })
  await rig.run(5, [first])
  // The cause changes just after a failed attempt, so the retry comes before an update would be gathered.
  const attempts = rig.requests.length
  while (rig.requests.length === attempts) await rig.run(5, [down])
  rig.respond = () => ({})
  expect(await rig.run(200, [restarting])).toEqual(['opened broker-restarting broker 2'])
})

test('a delayed opening does not blame an incident that has ended', async () => {
  const rig = new Rig()
  const stuck = incident('consumer-stuck group g')
  rig.respond = () => ({ status: 503 })
  await rig.run(30, [incident('consumer-slow group g')])
  await rig.run(30, [{ ...down, consequences: [stuck] }])
  await rig.run(60, [stuck])
  rig.respond = () => ({})
  await rig.run(300, [stuck])
  const opening = rig.bodies('webhook').findLast(({ type }) => type === 'incident.opened')
  expect(opening.data).toMatchObject({ cause: stuck.cause, evidence: stuck.evidence })
})

test.for([filling, full])('PagerDuty gets a critical alert that was delayed by an outage after $cause', async first => {
  const rig = new Rig([URLS.pagerduty])
  rig.respond = () => ({ status: 503 })
  for (const each of [first, full, filling]) await rig.run(40, [each])
  rig.requests.length = 0
  rig.respond = () => ({})
  await rig.run(200, [filling])
  await rig.run(60, [full])
  // The first trigger of a key sets the alert's severity for good.
  const trigger = rig.bodies('pagerduty').find(({ dedup_key: key }) => key.endsWith('-critical'))
  expect(trigger.payload.severity).toBe('critical')
})

test('an alternating verdict makes few updates, and the one that lasts is told in the end', async () => {
  const [rig, messages] = [new Rig(), [] as string[]]
  for (let count = 0; count < 10; count++)
    for (const each of [down, restarting, { ...restarting, ...critical }]) messages.push(...(await rig.run(30, [each])))
  expect(messages).toHaveLength(5)
  expect(rig.bodies('webhook').at(-1).data).toMatchObject({ cause: 'broker-restarting', ...critical })
  expect(await rig.run(700, [down])).toEqual(['updated broker-down broker 2'])
})

test('each new kind of harm is told once, first in the list and with its topics', async () => {
  const rig = new Rig()
  const stopped = [1, 2, 3, 4, 5, 6].map(id => incident(`consumer-stopped group g${id}`))
  const lost = incident('records-lost group g1', { topics: ['__internal', 'a', 'b', 'c'] })
  await rig.run(30, [{ ...down, consequences: stopped.slice(0, 1) }])
  expect(await rig.run(60, [{ ...down, consequences: stopped }])).toEqual([])
  expect(await rig.run(60, [{ ...down, consequences: [...stopped, lost] }])).toEqual(['updated broker-down broker 2'])
  expect(rig.bodies('webhook')[1].data.consequences[0]).toBe(
    'records-lost group g1 (topics a, b, c and 1 more). g1 has a problem.'
  )
})

test('a subject that another incident explains stays open, and is not escalated with it', async () => {
  const rig = new Rig()
  await rig.run(30, [incident('consumer-slow group g')])
  const outage = { ...down, ...critical, consequences: [incident('consumer-stuck group g')] }
  expect(await rig.run(300, [outage])).toEqual(['opened broker-down broker 2', 'updated consumer-stuck group g'])
  const { severity, evidence } = rig.bodies('webhook')[2].data
  expect([severity, evidence[0]]).toEqual(['warning', 'It follows from: broker-down broker 2.'])
})

test('a digest is lowered once its critical incidents are over', async () => {
  const rig = new Rig()
  const warnings = [1, 2, 3].map(id => incident(`consumer-stopped group g${id}`))
  await rig.run(200, [...warnings, incident('records-lost group g0', critical)])
  expect(await rig.run(60, warnings)).toEqual(['updated 3 incidents, such as: consumer-stopped group g1'])
})

test('a problem that flaps every minute for an hour makes four messages, which give its real end', async () => {
  const [rig, tracker] = [new Rig(), new IncidentTracker()]
  for (let seconds = 0; seconds < 4_000; seconds += 5) {
    const time = { monotonicMs: rig.clock.monotonicMs(), wallMs: rig.clock.wallMs() }
    const observations = seconds < 3_600 && seconds % 60 < 30 ? [down] : []
    await rig.run(
      5,
      tracker.update(observations, time, () => false)
    )
  }
  const messages = rig.bodies('webhook')
  expect(messages.map(({ type }) => type.slice(9))).toEqual(['opened', 'closed', 'opened', 'closed'])
  expect(Date.parse(messages[3].timestamp) - down.sinceMs).toBe(3_570_000)
})

test('a lost quorum that is only listed because it may return stops neither messages nor the heartbeat', async () => {
  const rig = new Rig([URLS.webhook], 'https://heartbeat.test/x')
  const lost = incident('quorum-lost cluster', critical)
  await rig.run(30, [lost])
  expect(await rig.run(30, [ended(lost), incident('consumer-stuck group g')])).toEqual([
    'opened consumer-stuck group g'
  ])
  expect(rig.requests.filter(({ body }) => body === null)).toHaveLength(1)
})

test("a client's warning that ends before it is sent is dropped, but a critical one is not", async () => {
  const rig = new Rig()
  const both = [incident('consumer-not-fetching group a'), incident('records-lost group b', critical)]
  await rig.run(5, both)
  expect(await rig.run(15, both.map(ended))).toEqual(['opened records-lost group b (no longer observed)'])
})

test('an incident that has ended during its silence is not sent', async () => {
  const rig = new Rig()
  rig.notifier.ledger.silence({ subject: down.subject, cause: null, untilMs: rig.clock.wallMs() + 100_000 })
  await rig.run(60, [down])
  expect(await rig.run(300, [ended(down)])).toEqual([])
})

test('an announcement of release 0.3.0 is continued, and its records stay readable for that release', async () => {
  const rig = new Rig()
  const keyOf = (identity: string): string => EventWriter.sharedId('cluster-1', identity)
  const slow = { ...filling, consequences: [incident('requests-slow client c')] }
  await rig.run(10, [slow])
  const { told: _, members, ...written } = rig.notifier.ledger.announcements()[0]!
  expect([written.key, members[0]?.key]).toEqual([keyOf(filling.title), keyOf(filling.title)])
  const former = members.map(({ key, cause, brokerId, isCritical }) => ({ key, cause, brokerId, isCritical }))
  rig.notifier.ledger.announce({ ...written, members: former })
  rig.restart()
  expect(await rig.run(200, [slow])).toEqual([])
  expect(await rig.run(200, [incident('disk-slow broker 1')])).toEqual(['updated disk-slow broker 1'])
  expect(rig.notifier.ledger.announcements()).toMatchObject([
    { key: written.key, escalated: null, members: [{ key: keyOf('disk-slow broker 1') }] }
  ])
  expect(rig.events.table.ofKind('_delivery')).toMatchObject([{ details: [{ text: '"opened"' }] }])
})

test('a page that PagerDuty rejects stops the heartbeat until a test succeeds', async () => {
  const rig = new Rig([URLS.pagerduty], 'https://heartbeat.test/x')
  const beats = (): number => rig.requests.filter(({ body }) => body === null).length
  rig.respond = ({ body }) => (body === null ? {} : { status: 400 })
  await rig.run(300, [down])
  expect(beats()).toBe(1)
  rig.respond = () => ({})
  await rig.run(300, [down, incident('consumer-stuck group g')])
  expect(beats()).toBe(1)
  await rig.notifier.test('t')
  await rig.run(10, [down])
  // The test has requested the heartbeat's URL too.
  expect(beats()).toBe(3)
})

test("a domain is intact only in Slack's verbatim block", async () => {
  const rig = new Rig([URLS.slack])
  await rig.run(20, [incident('unknown-topic client sso.example.com/login')])
  const [{ text, blocks }] = rig.bodies('slack')
  expect(text).not.toMatch(/sso\.example|example\.com/)
  expect(blocks).toMatchObject([{ text: { verbatim: true, text: expect.stringContaining('sso.example.com/login') } }])
})
