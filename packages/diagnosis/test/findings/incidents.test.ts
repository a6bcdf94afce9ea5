import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { CAUSES, type Cause } from '../../src/findings/causes.ts'
import { incidentKeyOf } from '../../src/findings/finding.ts'
import {
  finding,
  hasEnded,
  type Incident,
  IncidentTracker,
  identityOf,
  limitPerCause,
  type Observation,
  type Subject
} from '../../src/findings/index.ts'

function observed(identity: string, fields: Partial<Observation> = {}): Observation {
  const [cause = '', kind, name = ''] = identity.split(' ')
  return finding({
    cause: cause as Cause,
    subject: { kind, name } as Subject,
    title: cause,
    evidence: [],
    next: '',
    ...fields
  })
}

/** Runs a round every 5 s. `seen` collects the identities of all incidents, each of which could page. */
function rounds() {
  let [tracker, nowMs] = [new IncidentTracker(), 0]
  let incidents: Incident[] = []
  const seen = new Set<string>()
  const time = () => ({ monotonicMs: nowMs, wallMs: nowMs + 1e12 })
  return {
    seen,
    latest: () => incidents,
    hints: () => tracker.hints.map(({ cause }) => cause),
    failOver: () => (tracker = new IncidentTracker()).adopt(incidents, time()),
    run(seconds: number, observations: Observation[], isUncertain = false): string[][] {
      for (let left = seconds; left > 0; left -= 5) {
        nowMs += 5_000
        incidents = tracker.update(observations, time(), () => isUncertain)
        for (const incident of incidents) seen.add(identityOf(incident))
      }
      return incidents.map(each => [each, ...each.consequences].map(({ cause }) => cause))
    }
  }
}

const down = observed('broker-down broker 2', { brokers: [2] })
const offline = observed('partitions-offline cluster', { severity: 'critical', brokers: [2], topics: ['t'] })
const stuck = observed('consumer-stuck group g', { topics: ['t'] })
const shared = { brokers: [1], topics: ['t'], clients: [{ clientId: 'c', user: null, host: null }] }

test("a group's finding is not shown as ended while its next verdict is pending", () => {
  const { run, latest } = rounds()
  run(20, [observed('rebalance-loop group g')])
  run(5, [observed('consumer-crash-loop group g', { holdMs: 20_000 })])
  expect(latest()).toMatchObject([{ title: 'rebalance-loop' }])
  run(5, [])
  expect(latest()).toMatchObject([{ title: 'rebalance-loop (no longer observed)' }])
})

test('a broken link between two brokers explains an unknown lag, in any topic', () => {
  const link = observed('replica-lagging broker 4', { brokers: [4, 5], topics: ['t'] })
  const unknown = observed('lag-unknown group g', { topics: ['u'] })
  expect(rounds().run(30, [unknown, link])).toEqual([['replica-lagging', 'lag-unknown']])
})

test('a lost broker explains a stalled group on an offline topic, but no unrelated group', () => {
  const { run, seen, latest } = rounds()
  const unrelated = observed('consumer-stuck group other', { topics: ['u'] })
  expect(run(20, [stuck, unrelated, offline, observed('lag-unknown group h'), down])).toEqual([
    ['broker-down', 'partitions-offline', 'consumer-stuck', 'lag-unknown'],
    ['consumer-stuck']
  ])
  expect(latest()[0]?.severity).toBe('critical')
  run(40, [stuck])
  expect(run(20, [])).toEqual([])
  expect(seen.size).toBe(2)
})

test('a planned restart right after a crash does not make the under-replicated partitions an incident', () => {
  const { run, seen } = rounds()
  const underReplicated = (id: number) => observed('under-replicated cluster', { brokers: [id] })
  run(40, [down, underReplicated(2)])
  const stopped = observed('broker-down broker 3', { brokers: [3], holdMs: 300_000 })
  expect(run(120, [stopped, underReplicated(3)])).toEqual([])
  expect([...seen]).toEqual(['broker-down broker 2'])
  expect(run(200, [stopped, underReplicated(3)])).toEqual([['broker-down', 'under-replicated']])
})

test('an incident begins when its symptom began, although that takes time to observe', () => {
  const { run, latest } = rounds()
  run(20, [observed('requests-failing client a', { lastedMs: 30_000 })])
  expect(latest()[0]?.sinceMs).toBe(1e12 + 5_000 - 30_000)
  expect(latest()[0]).not.toHaveProperty('lastedMs')
})

test('a consumer that does not fetch is explained by its refused connections', () => {
  const findings = [observed('consumer-not-fetching group g', shared), observed('wrong-protocol client c', shared)]
  expect(rounds().run(20, findings)).toEqual([['wrong-protocol', 'consumer-not-fetching']])
})

test.each([
  ['continues after its broker was briefly lost', [down], [['disk-slow']]],
  ['restarts after its broker has reported without it', [], []]
])('the hold time of a slow disk %s', (_, between, incidents) => {
  const { run } = rounds()
  const slowDisk = observed('disk-slow broker 2', { brokers: [2] })
  expect(run(20, [slowDisk])).toEqual([])
  run(10, between)
  expect(run(10, [slowDisk])).toEqual(incidents)
})

test('a cause that never lasts for its hold time does not hide the symptom', () => {
  const { run, seen } = rounds()
  const slow = observed('requests-slow client c', shared)
  for (let turn = 0; turn < 3; turn++) {
    run(10, [slow, observed('broker-overloaded broker 1', { brokers: [1] })])
    run(5, [slow])
  }
  expect([...seen]).toContain('requests-slow client c')
})

test('a lost quorum explains a rebalance that gets stuck much later', () => {
  const { run } = rounds()
  const lost = [observed('quorum-lost cluster'), down]
  run(100, lost)
  expect(run(10, [...lost, observed('rebalance-stuck group g')])).toHaveLength(1)
})

test('clients that become slow together are one incident, and rejected joins explain a slow group', () => {
  const slow = ['a', 'b', 'c'].map(name => observed(`requests-slow client ${name}`))
  expect(rounds().run(20, [...slow, observed('consumer-slow group g'), observed('requests-rejected group g')])).toEqual(
    [
      ['requests-rejected', 'consumer-slow'],
      ['requests-slow', 'requests-slow', 'requests-slow']
    ]
  )
})

test('a group that was stuck long before an outage stays an incident', () => {
  const { run } = rounds()
  run(120, [stuck])
  expect(run(20, [stuck, offline, down])).toEqual([['broker-down', 'partitions-offline'], ['consumer-stuck']])
})

test.each([
  ['connections-exhausted broker 1', 'listener-unreachable client c'],
  ['topic-deleted topic t', 'unknown-topic client c'],
  ['hot-key topic t', 'hot-partition group g'],
  ['client-throttled client c', 'consumer-slow group g'],
  ['authorization-denied client c', 'consumer-slow group g'],
  ['transaction-open transaction x', 'consumer-blocked group g'],
  ['connection-leak client c', 'connections-exhausted broker 1'],
  ['broker-slow broker 1', 'requests-slow client c'],
  ['records-rejected transaction x', 'producer-id-churn client c'],
  ['listener-unreachable broker 1', 'consumer-stuck group g']
])('%s explains %s only if they are linked', (cause, consequence) => {
  const { run, seen } = rounds()
  run(60, [observed(consequence, shared), observed(cause, shared)])
  expect([...seen]).toEqual([cause])
  expect(rounds().run(60, [observed(consequence), observed(cause, shared)])).toHaveLength(2)
})

test('a harmless condition is reported only with a consequence', () => {
  const { run } = rounds()
  const open = observed('transaction-open transaction x', { ...shared, needsConsequence: true })
  expect(run(300, [open])).toEqual([])
  expect(run(10, [open, observed('consumer-blocked group g', shared)])).toEqual([
    ['transaction-open', 'consumer-blocked']
  ])
})

test('a critical consequence shortens a long hold time', () => {
  const { run } = rounds()
  const stopped = { ...down, holdMs: 300_000 }
  expect(run(35, [stopped, offline])).toEqual([])
  expect(run(5, [offline])).toEqual([])
  expect(run(45, [stopped, offline])).toEqual([['broker-down', 'partitions-offline']])
})

test('an incident survives short gaps, a controller failover and a coordinator failover', () => {
  const { run, failOver, latest } = rounds()
  run(10, [stuck])
  const before = latest()
  expect(run(10, [])).toHaveLength(1)
  failOver()
  expect(run(60, [], true)).toHaveLength(1)
  run(5, [stuck])
  expect(latest()).toEqual(before)
  expect(run(15, [])).toEqual([])
})

test('lost records and the rejected fetches of their consumer are one incident, even if a stall links them back', () => {
  const [lost, rejected] = [observed('records-lost group g', shared), observed('requests-rejected client c', shared)]
  expect(rounds().run(20, [rejected, lost])).toEqual([['records-lost', 'requests-rejected']])
  expect(rounds().run(20, [rejected, lost, observed('consumer-stuck group g', shared)])).toHaveLength(1)
})

test('after any history, exactly the lasting observations are reported, each once', async () => {
  const one = fc.tuple(fc.constantFrom(...CAUSES), fc.constantFrom('broker 1', 'broker 2', 'group g', 'client c'))
  const round = fc.array(one.map(parts => observed(parts.join(' '), shared)))
  await fc.assert(
    fc.property(fc.array(round, { maxLength: 4 }), round, (history, lasting) => {
      const { run, failOver, latest } = rounds()
      for (const observations of history) run(25, observations)
      failOver()
      run(90, lasting)
      const current = latest().filter(each => !hasEnded(each))
      const reported = current.flatMap(each => [each, ...each.consequences].map(identityOf))
      expect(new Set(latest().map(incidentKeyOf)).size).toBe(latest().length)
      expect(reported.sort()).toEqual([...new Set(lasting.map(identityOf))].sort())
    })
  )
})

test('a flood of one cause displaces no other', () => {
  const flood = Array.from({ length: 10_000 }, (_, i) => observed(`consumer-stopped group g${i}`))
  const { findings, omitted } = limitPerCause([...flood, stuck])
  expect([findings.length, omitted, findings.includes(stuck)]).toEqual([101, 9_900, true])
})

test('harmless conditions displace no problem, and long ids count as several findings', () => {
  const many = (prefix: string): Observation[] =>
    Array.from({ length: 100 }, (_, i) => observed(`transaction-open transaction ${prefix}${i}`))
  const long = observed('transaction-open transaction z')
  const harmless = many('a').map(each => ({ ...each, needsConsequence: true }))
  expect(limitPerCause([...harmless, long]).findings).toContain(long)
  expect(limitPerCause(many('a'.repeat(32_000))).omitted).toBe(96)
})

test.each([
  ['disk-full broker 1', 'broker-down broker 1', 't', 1],
  ['disk-full broker 1', 'records-rejected client c', 't', 2],
  ['disk-full broker 1', 'listener-unreachable broker 1', 't', 1],
  ['disk-full broker 1', 'clock-skew broker 1', 't', 2],
  ['backup-overdue cluster', 'under-replicated cluster', 't', 2],
  ['broker-overloaded broker 2', 'lag-unknown group g', 't', 2],
  ['consumer-crash-loop group h', 'consumer-stopped group g', 't', 2],
  ['quorum-lost cluster', 'listener-unreachable broker 1', 't', 1],
  ['quorum-lost cluster', 'transaction-open transaction x', 't', 1],
  ['under-min-isr cluster', 'consumer-not-committing group g', 'other', 2],
  ['under-min-isr cluster', 'consumer-not-committing group g', '__consumer_offsets', 1],
  ['under-min-isr cluster', 'transaction-open transaction x', '__transaction_state', 1]
])('%s and %s, the former on topic %s, are %d incidents', (cause, other, topic, count) => {
  const observations = [observed(cause, { ...shared, topics: [topic] }), observed(other, shared)]
  expect(rounds().run(60, observations)).toHaveLength(count)
})

test('a group has exactly one incident in every round while its verdict changes', () => {
  const tracker = new IncidentTracker()
  const counts = (['consumer-stuck', 'consumer-stuck', 'consumer-crash-loop', 'consumer-crash-loop'] as const).map(
    (cause, index) => {
      const verdict = finding({ cause, subject: { kind: 'group', name: 'g' }, title: '', evidence: [], next: '' })
      return tracker.update([verdict], { monotonicMs: index * 5_000, wallMs: 0 }, () => false).length
    }
  )
  expect(counts).toEqual([0, 1, 1, 1])
})

test.each([
  [30, [2], 1],
  [30, [3], 2],
  [5, [2], 2],
  [120, [2], 2]
])('a lost broker 2 and a stall observed %i s later on brokers %j are %i incidents', (seconds, brokers, count) => {
  const { run, seen, failOver } = rounds()
  run(seconds, [down])
  run(20, [down, { ...stuck, brokers }])
  failOver()
  expect(run(120, [down, { ...stuck, brokers }])).toHaveLength(count)
  expect(seen.size).toBe(count)
})

test('under-replicated partitions do not become an incident while their next cause is in its hold time', () => {
  const { run, seen } = rounds()
  const overloaded = observed('broker-overloaded broker 1', { brokers: [1] })
  const missing = (id: number) => observed('under-replicated cluster', { brokers: [id] })
  run(40, [overloaded, missing(1)])
  run(10, [overloaded, missing(3), observed('replica-lagging broker 3', { brokers: [3] })])
  run(5, [overloaded])
  expect(run(15, [overloaded, missing(2), down])).toEqual([['broker-down', 'under-replicated'], ['broker-overloaded']])
  expect(seen.size).toBe(2)
})

test('a crash loop of a broker is reported in its first round', () => {
  expect(rounds().run(5, [observed('broker-restarting broker 2')])).toEqual([['broker-restarting']])
})

test('a stall that continues long after a failover becomes an incident', () => {
  const { run } = rounds()
  run(60, [down])
  expect(run(3600, [down, { ...stuck, brokers: [2] }])).toEqual([['broker-down'], ['consumer-stuck']])
})

test.each([
  [75, [['broker-down', 'rebalance-stuck']]],
  [120, [['broker-down'], ['rebalance-stuck']]]
])('a rebalance is stuck %i s after the loss of a broker', (seconds, incidents) => {
  const { run } = rounds()
  run(seconds, [down])
  expect(run(15, [down, observed('rebalance-stuck group billing')])).toEqual(incidents)
})

test('a mistake is a hint, except while it explains a harm', () => {
  const { run, hints } = rounds()
  const leak = observed('connection-leak client c', { ...shared, isHint: true })
  expect([run(300, [leak]), hints()]).toEqual([[], ['connection-leak']])
  const exhausted = observed('connections-exhausted broker 1', { brokers: [1] })
  expect([run(10, [leak, exhausted]), hints()]).toEqual([[['connection-leak', 'connections-exhausted']], []])
  expect([run(30, [leak]), hints()]).toEqual([[], ['connection-leak']])
})

test("a hint does not name its subject's harm unless it can cause it", () => {
  const churn = observed('connection-churn client c', { ...shared, isHint: true })
  expect(rounds().run(30, [churn, observed('listener-unreachable client c', shared)])).toEqual([
    ['listener-unreachable']
  ])
})

test('a crash loop is one incident with one start time, although its verdict changes and pauses', () => {
  const { run, latest, failOver } = rounds()
  const waiting = observed('backlog-ageing group g', { needsConsequence: true })
  run(10, [observed('rebalance-stuck group g')])
  const [{ sinceMs } = {}] = latest()
  expect(run(60, [waiting])).toEqual([['rebalance-stuck']])
  expect(latest().some(hasEnded)).toBe(false)
  failOver()
  expect(run(20, [observed('consumer-stopped group g')])).toEqual([['consumer-stopped']])
  expect(run(10, [observed('consumer-crash-loop group g')])).toEqual([['consumer-crash-loop']])
  expect(latest()).toMatchObject([{ sinceMs }])
  expect(run(15, [])).toEqual([])
  expect(run(60, [waiting])).toEqual([])
})

test('a disk that fills up stays one incident', () => {
  const { run, latest } = rounds()
  run(60, [observed('disk-filling broker 1')])
  const [before] = latest()
  expect(run(20, [observed('disk-full broker 1')])).toEqual([['disk-full']])
  expect(latest().map(each => [incidentKeyOf(each), each.sinceMs])).toEqual([[incidentKeyOf(before!), before?.sinceMs]])
})

test('an incident that keeps returning stays open for longer each time', () => {
  const { run, latest } = rounds()
  const secondsToClose = (): number => {
    run(20, [down])
    let seconds = 5
    while (run(5, []).length > 0) seconds += latest().every(hasEnded) ? 5 : Number.NaN
    return seconds
  }
  expect([secondsToClose(), secondsToClose(), secondsToClose()]).toEqual([15, 310, 610])
  run(3600, [])
  expect(secondsToClose()).toBe(15)
})

test('a planned restart does not count toward the hold time of a crash', () => {
  const { run } = rounds()
  run(60, [{ ...down, holdMs: 300_000 }])
  expect(run(10, [down])).toEqual([])
  expect(run(5, [down])).toEqual([['broker-down']])
})

test('dead jobs do not replace the finding that explains them, if that pauses', () => {
  const { run } = rounds()
  const [failing, dead] = [observed('queue-jobs-failing queue q'), observed('queue-jobs-dead queue q')]
  run(40, [failing])
  run(10, [failing, dead])
  expect(run(10, [dead])).toEqual([['queue-jobs-failing', 'queue-jobs-dead']])
})

test.each(['queue-jobs-failing', 'backlog-ageing'])("%s lasts while its queue's jobs still wait", cause => {
  const { run } = rounds()
  const waiting = observed('backlog-ageing queue q', { needsConsequence: true })
  expect(run(60, [waiting])).toEqual([])
  expect(run(60, [observed(`${cause} queue q`)])).toEqual([[cause]])
  expect(run(300, [waiting])).toEqual([[cause]])
  expect(run(30, [])).toEqual([])
})

test('a deleted topic whose name is taken explains only the losses', () => {
  const topics = ['t']
  const harms = [observed('records-lost group old', { topics }), observed('consumer-stopped group new', { topics })]
  const deleted = observed('topic-deleted topic t', { topics, isOver: true })
  expect(rounds().run(60, [deleted, ...harms])).toEqual([['topic-deleted', 'records-lost'], ['consumer-stopped']])
})
