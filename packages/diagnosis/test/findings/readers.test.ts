import { expect, test } from 'vitest'
import type { ExceptionRange, FateCounts } from '../../src/fates.ts'
import {
  diagnosedProblems,
  finding,
  membersText,
  queueFindings,
  queueProblem,
  ReaderPace,
  turnoverText,
  unfinishedFindings
} from '../../src/findings/index.ts'

const NOW_MS = 10_000_000
const NONE = { skipped: 0, expired: 0, deleted: 0, dead: 0, cancelled: 0, unknown: 0, deadJobs: 0, finishedMs: null }

function observationsOf(ranges: Partial<ExceptionRange>[], { deadCount = 0, endedCount = 100 } = {}) {
  const base = { topic: 't', partition: 1, fromOffset: 10, toOffset: 20, clientId: null, timeMs: NOW_MS }
  const work = {
    subject: { kind: 'queue', name: 'q' } as const,
    ranges: ranges.map(range => ({ ...base, ...range }) as ExceptionRange),
    deletions: [],
    deadJobs: { count: deadCount, topics: ['t'] },
    endedCount
  }
  return unfinishedFindings(work, NOW_MS)
}

function findingsOf(...work: Parameters<typeof observationsOf>) {
  return observationsOf(...work).map(({ cause, isHint }) => `${cause}${isHint ? ' hint' : ''}`)
}

test.for([
  [{ fate: 'skipped', reason: 'no-offset' }, {}, ['records-skipped']],
  [{ fate: 'skipped', reason: 'no-offset', timeMs: NOW_MS - 3_600_000 }, {}, []],
  [{ fate: 'skipped', reason: 'seek' }, {}, ['records-skipped hint']],
  [{ fate: 'skipped', reason: 'reset' }, {}, []],
  [{ fate: 'dead', reason: 'dead-lettered' }, { deadCount: 10 }, ['queue-jobs-dead']],
  [{ fate: 'dead', reason: 'dead-lettered' }, { deadCount: 10, endedCount: 1_000 }, ['queue-jobs-dead hint']],
  [{ fate: 'dead', reason: 'dead-lettered', timeMs: NOW_MS - 601_000 }, { deadCount: 10 }, ['queue-jobs-dead hint']],
  [{ fate: 'dead', reason: 'retried' }, {}, []],
  [{ fate: 'dead', reason: 'discarded', clientId: 'operator' }, {}, []],
  [{ fate: 'dead', reason: 'discarded' }, {}, ['queue-jobs-dead']]
] as const)('the range %j of a reader with %j gives %j', ([range, state, expected]) => {
  expect(findingsOf([range], state)).toEqual(expected)
})

test('seeks are an incident once a partition has three at different times', () => {
  const seeks = (...list: [partition: number, agoMs: number][]) =>
    findingsOf(
      list.map(([partition, agoMs]) => ({ fate: 'skipped', reason: 'seek', partition, timeMs: NOW_MS - agoMs }))
    )
  expect(seeks([0, 90_000], [0, 45_000], [0, 0])).toEqual(['records-skipped'])
  expect(seeks([0, 45_000], [0, 0], [0, 0])).toEqual(['records-skipped hint'])
  expect(seeks([0, 2_000], [1, 1_000], [2, 0])).toEqual(['records-skipped hint'])
})

test.for([
  [[118, 89, 59], ['records-skipped']],
  [[119, 90, 60], []],
  [[61, 30, 0], ['records-skipped hint']]
] as const)('seeks %j minutes ago give %j: an incident lasts for an hour after the third', ([minutes, expected]) => {
  const ranges = minutes.map(ago => ({ fate: 'skipped', reason: 'seek', timeMs: NOW_MS - ago * 60_000 }) as const)
  expect(findingsOf(ranges)).toEqual(expected)
})

test.for([
  ['in another partition', { partition: 0, timeMs: NOW_MS - 600_000 }],
  ['of over an hour before', { timeMs: NOW_MS - 3_700_000 }]
] as const)('an incident of repeated seeks omits a single seek %s', ([, where]) => {
  const seek = { fate: 'skipped', reason: 'seek' } as const
  const single = { ...seek, ...where, fromOffset: 3, toOffset: 4, clientId: 'operator' }
  const series = [2, 1, 0].map(ago => ({ ...seek, clientId: 'faulty', timeMs: NOW_MS - ago * 60_000 }))
  const [incident] = observationsOf([single, ...series])
  expect(incident).toMatchObject({ title: 'Group q: 30 records skipped', record: { partition: 1, offset: 10 } })
  expect(incident?.evidence[0]).toContain('Client faulty repeatedly')
  expect(incident?.next).toContain('--topic t:1 --to-offset 10')
})

test('an incident of repeated seeks names the first skip of the series, however old it is', () => {
  const ranges = [150, 130, 110, 90, 70, 50].map(
    (ago, index) =>
      ({ fate: 'skipped', reason: 'seek', fromOffset: 100 * index, timeMs: NOW_MS - ago * 60_000 }) as const
  )
  expect(observationsOf(ranges)).toMatchObject([{ isHint: false, record: { offset: 0 } }])
})

/** A queue that gets two jobs per second. `run` ends `perSecond` of them, and returns the labels of its findings. */
function busyQueue() {
  const pace = new ReaderPace()
  let [seconds, finished] = [0, 0]
  const run = (duration: number, perSecond: number, failedCount = 0): string[] => {
    for (let left = duration; left > 0; left -= 5) {
      seconds += 5
      finished += 5 * perSecond
      const counts: FateCounts = {
        ...NONE,
        finished: Math.floor(finished),
        inProgress: 5,
        waiting: 2 * seconds - Math.floor(finished)
      }
      pace.observe(counts, { failedCount, isHealthy: perSecond > 0 }, seconds * 1000)
    }
    const jobs = { ready: 9, inFlight: 5, delayed: 0, backingOff: 0, blocked: 0, deadLettersPending: 0 }
    const facts = { jobs, backlog: 14, knownBacklog: 14, totals: null, oldestAgeSeconds: 1, headroomSeconds: null }
    const queue = { ...facts, id: 'q', topics: ['t'], workerCount: 1, pause: pace.pause }
    return queueFindings(queue, null).map(({ title }) => title)
  }
  return { run, pace }
}

test('jobs hang if none ends for far longer than ever before', () => {
  const { run, pace } = busyQueue()
  expect(run(120, 2)).toEqual([])
  expect(run(25, 0)).toEqual([])
  expect(run(20, 0)).toEqual(['Queue q: handlers hang'])
  expect(pace.text('jobs')).toBe('New jobs per second: 2 (usually 2). Finished per second: 0 (usually 2).')
})

test('a hang that a restart of the worker ends does not become the usual pause', () => {
  const { run } = busyQueue()
  run(120, 2)
  run(300, 0)
  expect(run(45, 0, 5)).toEqual(['Queue q: handlers hang'])
})

test("a queue's status is what the diagnosis reports about it", () => {
  const subject = { kind: 'queue', name: 'q' } as const
  const stalled = finding({
    cause: 'queue-stalled',
    subject,
    title: 'Queue q: handlers hang',
    evidence: ['e'],
    next: 'n'
  })
  const diagnosed = diagnosedProblems([{ ...stalled, sinceMs: 0, consequences: [] }]).get('q')
  const facts = { jobs: null, backlog: 1, knownBacklog: 1, totals: null, oldestAgeSeconds: 1, headroomSeconds: null }
  const problem = queueProblem({ ...facts, id: 'q', topics: [], workerCount: 1, diagnosed })
  expect(problem).toEqual({ cause: 'queue-stalled', label: 'handlers hang', text: 'e', next: 'n' })
})

test('long jobs do not hang, also before the first one has ended', () => {
  const { run } = busyQueue()
  for (let step = 0; step < 200; step++) expect(run(5, 1 / 300)).toEqual([])
})

test.for([
  [
    'its workers become slow',
    [
      [120, 2, 2],
      [100, 2, 0.5]
    ],
    'falling-behind'
  ],
  [
    'it catches up again',
    [
      [120, 2, 2],
      [100, 2, 0.5],
      [60, 2, 4]
    ],
    'fine'
  ],
  [
    'a batch is worked off',
    [
      [120, 2, 2],
      [5, 400, 2],
      [600, 2, 4]
    ],
    'fine'
  ],
  [
    'a burst has lasted three minutes',
    [
      [120, 2, 2],
      [180, 20, 4]
    ],
    'waiting'
  ],
  [
    'a burst has aged to five minutes',
    [
      [120, 2, 2],
      [420, 20, 4]
    ],
    'falling-behind'
  ]
] as const)('the trend of a queue if %s', ([, phases, expected]) => {
  const pace = new ReaderPace()
  const arrivals: number[] = []
  let [seconds, finished, trend] = [0, 0, '']
  for (const [duration, arriving, finishing] of phases) {
    for (const end = seconds + duration; seconds < end; seconds++) {
      arrivals.push(...Array<number>(arriving).fill(seconds))
      finished = Math.min(arrivals.length, finished + finishing)
      const [waiting, ageMs] = [
        arrivals.length - finished,
        1000 * (seconds - (arrivals[Math.floor(finished)] ?? seconds))
      ]
      pace.observe({ ...NONE, finished, inProgress: 0, waiting }, { isHealthy: ageMs < 30_000 }, seconds * 1000)
      trend = pace.observeBacklog(waiting, ageMs)
    }
  }
  expect(trend).toBe(expected)
})

test.for([
  [0, ['queue-jobs-failing']],
  [9, []]
] as const)('of ten retries, %i are postponements, which do not fail', ([postponed, expected]) => {
  const earlier = { delivered: 0, completed: 0, retried: 0, deadLettered: 0, discarded: 0, deleted: 0 }
  const jobs = { ready: 0, inFlight: 0, delayed: 9, backingOff: 0, blocked: 0, deadLettersPending: 0 }
  const totals = { ...earlier, delivered: 10, retried: 10, postponed }
  const facts = { jobs, backlog: 9, knownBacklog: 9, totals, oldestAgeSeconds: 0, headroomSeconds: null }
  const findings = queueFindings({ ...facts, id: 'q', topics: ['t'], workerCount: 1 }, earlier)
  expect(findings.map(({ cause }) => cause)).toEqual(expected)
})

test('the members and their turnover are summarized', () => {
  const members = ['/10.0.0.1', '/10.0.0.2'].map(clientHost => ({ clientId: 'billing', clientHost }))
  expect(membersText(members, 'member')).toBe('It has 2 members: 2 × billing at 10.0.0.1, 10.0.0.2.')
  const event = { id: 1, memberId: 'm', clientId: 'billing', instanceId: null, timeMs: NOW_MS - 5_000 }
  expect(turnoverText([{ ...event, kind: 'joined' }], NOW_MS)).toBe('')
  expect(turnoverText([{ ...event, kind: 'expired' }], NOW_MS)).toMatch(/1 timed out; billing timed out 5(\.0)? s ago/)
})
