// What each type of destination receives.
import fs from 'node:fs'
import { CAUSES } from '@streambus/diagnosis'
import { detail } from '@streambus/diagnosis/history'
import * as fc from 'fast-check'
import { Webhook } from 'standardwebhooks'
import { expect, test, vi } from 'vitest'
import { runbookOf } from '../../src/notify/runbook-names.ts'
import { incident, Rig, SECRET, URLS } from './rig.ts'

const stuck = incident('consumer-stuck group billing', { topics: ['orders'] })

async function lifecycle(): Promise<Rig> {
  const rig = new Rig(Object.values(URLS))
  const details = [detail('retention.ms', { oldValue: '1', newValue: '2' })]
  rig.events.writer.add({ kind: 'change', subject: { kind: 'topic', name: 'orders' }, summary: 'changed', details })
  await rig.run(130, [stuck])
  await rig.run(20, [{ ...stuck, severity: 'critical', consequences: [incident('records-lost group billing')] }])
  await rig.run(600)
  return rig
}

test('every format has the cause, the evidence, the next step, the earlier changes and the links', async () => {
  const rig = await lifecycle()
  const parts = [
    'consumer-stuck',
    'billing has a problem.',
    'Repair billing.',
    'retention.ms: 1 → 2',
    'https://console.test/#/',
    'https://console.test/runbooks/ConsumerGroupStalled'
  ]
  for (const type of Object.keys(URLS) as (keyof typeof URLS)[])
    for (const part of parts) expect(JSON.stringify(rig.bodies(type)[0]), type).toContain(part)
  expect(rig.bodies('slack').map(({ text }) => text.split(':')[0])).toEqual([
    '🟠 *Warning*',
    '🔴 *Now critical*',
    '🟢 *Closed* after 3 min'
  ])
})

test('each cause links to the runbook that the manual names for it, or else to the general one', () => {
  const docs = new URL('../../../../docs/', import.meta.url)
  const rows = fs.readFileSync(new URL('DIAGNOSIS.md', docs), 'utf8').split('\n')
  for (const cause of CAUSES) {
    const row = rows.find(each => each.split(' | ')[0]!.includes(`\`${cause}\``) && each.startsWith('|'))
    const name = row?.match(/\(runbooks\/(\w+)\.md\) \|$/)?.[1] ?? 'Incident'
    expect(runbookOf(cause), cause).toBe(name)
    expect(fs.existsSync(new URL(`runbooks/${name}.md`, docs)), name).toBe(true)
  }
})

test('PagerDuty gets a critical alert in place of the warning', async () => {
  const events = (await lifecycle()).bodies('pagerduty')
  expect(events.map(each => `${each.event_action} ${each.dedup_key.split('-').at(-1)}`)).toEqual([
    'trigger warning',
    'trigger critical',
    'resolve warning',
    'resolve critical',
    'resolve warning'
  ])
  expect(events[1]).toMatchObject({
    routing_key: 'k'.repeat(32),
    payload: { severity: 'critical', summary: stuck.title }
  })
})

test('Alertmanager gets an open alert again within 3 min, with the same labels', async () => {
  const rig = new Rig([URLS.alertmanager])
  await rig.run(1_800, [stuck])
  const times = [...rig.requests.map(({ atMs }) => atMs), 1_800_000]
  expect(Math.max(...times.slice(1).map((atMs, index) => atMs - times[index]!))).toBeLessThanOrEqual(60_000)
  await rig.run(600)
  const alerts = rig.bodies('alertmanager').flat()
  expect(new Set(alerts.map(({ labels }) => JSON.stringify(labels))).size).toBe(1)
  expect(alerts.at(-1).endsAt).toBe(new Date(1_700_001_800_000).toISOString().replace('.000', ''))
})

test('a retry after 10 min has the same id and a new signature, which each secret verifies', async () => {
  const newSecret = `whsec_${Buffer.alloc(64, 9).toString('base64')}`
  const rig = new Rig([`${URLS.webhook}#${newSecret}`])
  rig.respond = () => ({ status: 503, retryAfter: '600' })
  await rig.run(700, [incident('broker-down broker é')])
  const [first, retry] = rig.requests
  vi.spyOn(Date, 'now').mockReturnValue(1_700_000_605_000)
  try {
    expect(retry?.headers['webhook-id']).toMatch(/^[^.]+$/)
    expect(retry?.headers['webhook-id']).toBe(first?.headers['webhook-id'])
    for (const secret of [SECRET, newSecret])
      expect(new Webhook(secret).verify(retry!.body!, retry!.headers)).toMatchObject({ type: 'incident.opened' })
    expect(() => new Webhook(SECRET).verify(first!.body!, first!.headers)).toThrow('too old')
  } finally {
    vi.restoreAllMocks()
  }
})

test('names of any length and content stay text, and within the limits of each receiver', async () => {
  const markup = fc.constantFrom(
    '<!channel>',
    '@everyone',
    '<@U1>',
    '```',
    '`',
    '[a](https://a.test)',
    '\n',
    '&',
    '😀',
    '\ud83d'
  )
  const longestConsoleUrl = `https://${'h'.repeat(100)}/${'p'.repeat(80)}`
  const names = fc.tuple(
    fc.array(fc.oneof(markup, fc.string({ unit: 'binary' })), { minLength: 1 }),
    fc.constantFrom(1, 3_000)
  )
  await fc.assert(
    fc.property(names, fc.constantFrom(1, 9), async ([parts, repeats], count) => {
      const name = parts.join('').repeat(repeats)
      const rig = Object.assign(new Rig(), { consoleUrl: longestConsoleUrl })
      rig.restart(Object.values(URLS))
      const texts = { title: name, next: name, evidence: Array<string>(50).fill(name) }
      const consequences = Array.from({ length: 50 }, () => incident('hot-key topic t', texts))
      for (let index = 0; index < 5; index++)
        rig.events.writer.add({ kind: 'change', subject: { kind: 'cluster', name: '' }, summary: name + index })
      const subjects = Array.from({ length: count }, (_, index) => ({ kind: 'group', name: name + index }) as const)
      await rig.run(
        20,
        subjects.map(subject => ({ ...stuck, ...texts, subject, consequences }))
      )
      const { text, blocks } = rig.bodies('slack')[0]
      expect(blocks[0].text.text.length).toBeLessThanOrEqual(3_000)
      expect(text.length).toBeLessThanOrEqual(2_000)
      const frame = /^🟠 \*Warning\*: `([^`\n]*)`\n```\n([^`]*)```\n[a-z-]+ in cluster `cluster-1`( · <[^<>]*>){2}$/
      for (const each of [text, blocks[0].text.text]) expect(each).toMatch(frame)
      expect(frame.exec(text)!.slice(1, 3).join('')).not.toMatch(/[<>]|@\w|:\/\/|\w\.[a-z]/)
      expect(Buffer.byteLength(rig.bodies('pagerduty')[0].payload.summary)).toBeLessThanOrEqual(1_024)
      for (const { body } of rig.requests) {
        expect(Buffer.byteLength(body!)).toBeLessThan(32_000)
        expect(body).not.toMatch(/(?<!\\)\\ud[89a-f]/)
      }
    }),
    { numRuns: 40 }
  )
})
