import { expect, test } from 'vitest'
import { finding } from '../../src/findings/finding.ts'
import { changedBefore, detail, type HistoryEvent } from '../../src/history/index.ts'

const MINUTE_MS = 60_000
const SINCE_MS = 100 * MINUTE_MS
const INCIDENT = {
  ...finding({
    cause: 'consumer-slow',
    subject: { kind: 'group', name: 'g' },
    title: '',
    evidence: [],
    next: '',
    topics: ['t']
  }),
  clients: [{ clientId: 'worker', user: 'ann', host: null }],
  sinceMs: SINCE_MS,
  consequences: []
}

function event(subject: string, minutesBefore: number, fields: Partial<HistoryEvent> = {}): HistoryEvent {
  const [kind = '', name = ''] = subject.split(':')
  const timeMs = SINCE_MS - minutesBefore * MINUTE_MS
  const lists = { details: [], clients: [], brokers: [], topics: [] }
  return {
    id: subject,
    summary: subject,
    kind: 'change',
    timeMs,
    endMs: null,
    subject: { kind, name },
    ...lists,
    ...fields
  } as HistoryEvent
}

const idsBefore = (events: readonly HistoryEvent[]): string[] =>
  changedBefore([INCIDENT], events)
    .flat()
    .map(({ id }) => id)

test('lists the recent changes of the subject, its topics, its clients and the cluster, the newest first', () => {
  const related = [event('group:g', 1), event('topic:t', 2), event('user:ann', 3), event('cluster', 14)]
  const unrelated = [
    event('group:g', 16),
    event('group:g', -1),
    event('group:g', 1, { kind: 'incident' }),
    event('topic:other', 1, { clients: INCIDENT.clients }),
    event('group:other', 1, {
      kind: 'offset-reset',
      details: [detail('t-0', { about: { kind: 'topic', name: 't' } })]
    }),
    event('cluster', 1, { kind: 'election', topics: ['other'] })
  ]
  expect(idsBefore([...unrelated, ...related.toReversed()])).toEqual(related.map(({ id }) => id))
})

test('lists the changes of the subject first and rebalances last, and an automatic event only once', () => {
  const rebalances = [1, 2, 3, 4, 5, 6].map(minutes =>
    event('group:g', minutes, { kind: 'rebalance', id: `r${minutes}` })
  )
  const others = [event('group:g', 7, { kind: 'member', id: 'left' }), event('topic:t', 10), event('group:g', 12)]
  expect(idsBefore([...rebalances, ...others])).toEqual(['group:g', 'topic:t', 'left', 'r1'])
})

test("omits the creation of the subject with a queue's first settings, but not that of a group's topic", () => {
  const created = event('topic:t', 5, { summary: 'topic t: created with 3 partitions' })
  const events = [created, event('group:t', 5), event('group:t', 2, { id: 'later' })]
  const incidents = (['queue', 'topic', 'group'] as const).map(kind => ({ ...INCIDENT, subject: { kind, name: 't' } }))
  expect(changedBefore(incidents, events).map(some => some.map(({ id }) => id))).toEqual([
    ['later'],
    [],
    ['later', 'group:t', 'topic:t']
  ])
})

test('rebalances that continue during the incident are its symptom, and not a change before it', () => {
  const first = event('group:g', 2, { kind: 'rebalance', id: 'first' })
  const merged = event('group:g', 1, { kind: 'rebalance', id: 'merged', endMs: SINCE_MS - 1 })
  expect(idsBefore([first, merged])).toEqual(['merged'])
  expect(idsBefore([first, { ...merged, endMs: SINCE_MS + 1 }, event('group:g', 3)])).toEqual(['group:g'])
})

test('a deliberate change just after the estimated start is listed', () => {
  const [early, late] = [event('topic:t', -0.25), event('topic:t', -1)]
  expect(changedBefore([INCIDENT], [early, late])).toEqual([[early]])
})

test('the failover from a broker that is down is not a change before it, but an earlier election is', () => {
  const down = { ...INCIDENT, cause: 'broker-down', subject: { kind: 'broker', name: '2' }, brokers: [2] } as const
  const fenced = event('broker:2', 0.05, { kind: 'broker' })
  const failover = event('cluster', 0.05, { kind: 'election', brokers: [1, 2], summary: 'moved to broker 1' })
  const earlier = event('cluster', 3, { kind: 'election', brokers: [1, 2], summary: 'moved to broker 2' })
  expect(changedBefore([down], [earlier, failover, fenced])).toEqual([[fenced, earlier]])
})
