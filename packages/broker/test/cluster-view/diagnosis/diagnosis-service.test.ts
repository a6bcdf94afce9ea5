import type { Diagnosis } from '@streambus/diagnosis'
import { type Finding, finding } from '@streambus/diagnosis'
import { createBrokerMetrics } from '@streambus/metrics'
import { ManualClock } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import { type DiagnosisOptions, DiagnosisService } from '../../../src/cluster-view/diagnosis/diagnosis-service.ts'
import { IncidentLog } from '../../../src/observability/logs/incidents.ts'
import { LastError } from '../../../src/observability/logs/last-error.ts'
import { SILENT_LOG } from '../../../src/observability/logs/log.ts'
import { bindDiagnosis } from '../../../src/observability/metrics/diagnosis.ts'

/** The service of a single broker with this many stopped groups. */
function setUp(groupCount = 0) {
  const clock = new ManualClock()
  const none = () => []
  const groups = vi.fn(async () =>
    Array.from({ length: groupCount }, (_, i) => ({ name: `g${i}`, group: { groupId: `g${i}` }, partitions: [0] }))
  )
  const topics = vi.fn((): object[] => [])
  const lists = {
    queues: none,
    transactions: none,
    hangingTransactions: none,
    logDirectories: none,
    offlinePartitions: none
  }
  const cluster = () => ({ controllerId: 1, brokers: [{ id: 1 }] })
  const brokers = new Map<number, object>([[1, {}]])
  const topicByName = () => ({
    partitions: [
      { replicas: [1, 2], leader: 2 },
      { replicas: [1], leader: 1 }
    ]
  })
  const errors = new LastError(clock)
  const options = {
    clock,
    metrics: createBrokerMetrics(clock, true),
    view: { ...lists, brokerId: 1, groups, cluster, coordinator: () => ({ loading: 0 }) },
    running: () => ({
      controller: { image: { topics, topicByName, brokers, balance: { moves: [] } } },
      peers: { clock, isInContact: () => false },
      settingsOf: () => ({ minInsyncReplicas: 1 }),
      partitions: { all: none }
    }),
    checks: none,
    lastError: vi.fn(() => errors.get()),
    contributors: () => null,
    gatheredFindings: vi.fn(async () => ({ value: [] as Finding[], missingBrokers: [] as number[] })),
    groupFindings: ({ name }: { name: string }) => [
      finding({ cause: 'consumer-stopped', subject: { kind: 'group', name }, title: '', evidence: [], next: '' })
    ],
    onUpdate: vi.fn<DiagnosisOptions['onUpdate']>(),
    onError: vi.fn()
  }
  const service = new DiagnosisService(options as unknown as DiagnosisOptions)
  const run = async (seconds: number, beforeRound = () => {}) => {
    for (let left = seconds; left > 0; left -= 5) {
      clock.advance(5_000)
      beforeRound()
      await service.current()
    }
    return service.current()
  }
  return { ...options, groups, topics, brokers, service, run, log: errors.watch(SILENT_LOG).named('disk') }
}

test('a diagnosis that keeps failing becomes unavailable', async () => {
  const { run, gatheredFindings, onError } = setUp()
  expect(await run(5)).toMatchObject({ incidents: [] })
  gatheredFindings.mockRejectedValue(new Error('bug'))
  expect(await run(35)).toBeNull()
  expect(onError).toHaveBeenCalled()
})

test('a broker whose groups cannot be measured is missing', async () => {
  const { run, groups } = setUp()
  groups.mockRejectedValue(new Error('bug'))
  expect(await run(5)).toMatchObject({ missingBrokers: [1] })
})

test('10,000 groups are measured twice a minute, and their findings are bounded', async () => {
  const { run, groups } = setUp(10_000)
  const diagnosis = await run(60)
  expect([groups.mock.calls.length, diagnosis?.incidents.length, diagnosis?.omitted]).toEqual([2, 100, 9_900])
})

test("a finding about a group's client has the facts of that group", async () => {
  const { run, gatheredFindings } = setUp(1)
  const subject = { kind: 'group', name: 'g0' } as const
  const rejected = finding({ cause: 'requests-rejected', subject, title: '', evidence: ['Rejected.'], next: '' })
  gatheredFindings.mockResolvedValue({ value: [rejected], missingBrokers: [] })
  expect((await run(30))?.incidents[0]?.evidence).toEqual(['Rejected.', 'It has no members.'])
})

test('slow fsyncs are a finding only while they last', async () => {
  const { run, metrics } = setUp()
  await run(5)
  metrics.cells.logFlush.observe(4)
  expect((await run(30))?.incidents).toEqual([])
  expect((await run(30, () => metrics.cells.logFlush.observe(0.5)))?.incidents).toMatchObject([{ cause: 'disk-slow' }])
  expect((await run(30))?.incidents).toEqual([])
})

test('the facts of a broker are collected only while it has a finding', async () => {
  const { run, metrics, lastError, log } = setUp()
  await run(30, () => metrics.cells.logFlush.observe(0.001))
  expect(lastError).not.toHaveBeenCalled()
  log.error('secret', { event: 'write_failed', err: Object.assign(new Error('secret'), { code: 'EIO' }) })
  log.error('secret', { event: 'request_failed' })
  const diagnosis = await run(40, () => metrics.cells.logFlush.observe(0.5))
  expect(diagnosis?.incidents[0]?.evidence.slice(1)).toEqual([
    'The last error in the log of broker 1 was write_failed (EIO), 40 s ago.',
    'Unusual for it: fsync time 500 ms (60 s ago: 1 ms).'
  ])
})

test('an incident is logged once when it opens, and once when it closes', async () => {
  const { run, groups, onUpdate } = setUp(1)
  const write = vi.fn()
  const log = new IncidentLog({ warn: write, info: write })
  onUpdate.mockImplementation(diagnosis => log.update(diagnosis))
  await run(30)
  groups.mockResolvedValue([])
  await run(30)
  expect(write.mock.calls.map(([, fields]) => fields)).toMatchObject([
    { event: 'incident_opened', subject: 'g0' },
    { event: 'incident_closed' }
  ])
  const ended = onUpdate.mock.calls.find(([{ incidents }]) => incidents[0]?.title.endsWith('(no longer observed)'))
  write.mockClear()
  new IncidentLog({ warn: write, info: write }).update(ended?.[0] as Diagnosis)
  expect(write).not.toHaveBeenCalled()
})

test('a broker that does not report its clients is missing', async () => {
  const { run, gatheredFindings } = setUp()
  gatheredFindings.mockResolvedValue({ value: [], missingBrokers: [1] })
  expect(await run(5)).toMatchObject({ missingBrokers: [1] })
})

test('an offline partition of the probe topic is no finding', async () => {
  const { run, topics } = setUp()
  const partitions = [{ index: 0, leader: -1, replicas: [2], isr: [] }]
  topics.mockReturnValue(['__streambus_probe', 'orders'].map(name => ({ name, partitions })))
  expect((await run(30))?.incidents).toMatchObject([{ cause: 'partitions-offline', topics: ['orders'] }])
})

test('the subject label is the unaltered group id, as in the other metrics', async () => {
  const { run, groups, metrics, service } = setUp()
  const name = `a\t${'b'.repeat(300)}`
  groups.mockResolvedValue([{ name, group: { groupId: name }, partitions: [] }])
  await run(25)
  bindDiagnosis({ cells: metrics.cells, beforeRender: (update: () => void) => update() } as never, service)
  expect([...metrics.cells.finding.children()]).toMatchObject([{ labels: { subject: name } }])
})

test('the next step for a failed broker names its host', async () => {
  const { run, brokers } = setUp()
  brokers.set(2, { host: 'old.test' })
  await run(5)
  brokers.set(2, { host: 'broker-2.test', isFenced: true })
  expect((await run(30))?.incidents).toMatchObject([{ next: expect.stringContaining('on broker-2.test,') }])
})

test('a failed broker explains a stall only in a partition of which it has a replica', async () => {
  const { run, brokers, gatheredFindings, metrics, service } = setUp()
  brokers.set(2, {})
  await run(5)
  brokers.set(2, { isFenced: true })
  await run(30)
  const stall = { cause: 'consumer-stuck' as const, title: '', evidence: [], next: '' }
  const value = ['on-2', 'elsewhere'].map((name, partition) =>
    finding({ ...stall, subject: { kind: 'group', name }, record: { topic: 't', partition, offset: 0 } })
  )
  gatheredFindings.mockResolvedValue({ value, missingBrokers: [] })
  expect((await run(10))?.incidents).toMatchObject([
    { cause: 'broker-down', consequences: [{ subject: { name: 'on-2' }, brokers: [2] }] },
    { subject: { name: 'elsewhere' }, brokers: [] }
  ])
  bindDiagnosis({ cells: metrics.cells, beforeRender: (update: () => void) => update() } as never, service)
  const labels = { subject: 'on-2', incident: 'broker-down/2' }
  expect([...metrics.cells.findingConsequence.children()]).toMatchObject([{ labels }])
})

test('a failed broker explains the missing commits of a group that it may have coordinated', async () => {
  const { run, brokers, gatheredFindings } = setUp()
  brokers.set(2, {})
  await run(5)
  brokers.set(2, { isFenced: true })
  await run(30)
  const record = { topic: 't', partition: 1, offset: 0 }
  const stall = { cause: 'consumer-not-committing' as const, title: '', evidence: [], next: '', record }
  // Each id hashes to the partition of __consumer_offsets with that index.
  const value = ['0', '1'].map(name => finding({ ...stall, subject: { kind: 'group', name } }))
  gatheredFindings.mockResolvedValue({ value, missingBrokers: [] })
  expect((await run(10))?.incidents).toMatchObject([
    { cause: 'broker-down', consequences: [{ subject: { name: '0' } }] },
    { subject: { name: '1' } }
  ])
})

test.each([
  ['critical', ['coordinated', 'led']],
  ['warning', []]
])('a %s finding of an unreachable broker explains the stopped groups %j', async (severity, explained) => {
  const { run, gatheredFindings } = setUp()
  const texts = { title: '', evidence: [], next: '' }
  const stopped = (title: string, name: string, partition: number) =>
    finding({
      ...texts,
      title,
      cause: 'consumer-stopped',
      subject: { kind: 'group', name },
      topics: ['t'],
      record: { topic: 't', partition, offset: 0 }
    })
  const subject = { kind: 'broker', name: '2' } as const
  const value = [
    { ...finding({ ...texts, cause: 'listener-unreachable', subject, brokers: [2] }), severity } as Finding,
    // Broker 2 leads partition 0 of each topic, and so coordinates g1.
    stopped('coordinated', 'g1', 1),
    stopped('led', 'g2', 0),
    stopped('unrelated', 'g0', 1)
  ]
  gatheredFindings.mockResolvedValue({ value, missingBrokers: [] })
  const incident = (await run(30))?.incidents.find(each => each.subject.kind === 'broker')
  expect([incident?.consequences.map(({ title }) => title), incident?.topics]).toEqual([explained, []])
})
