import { expect, test } from 'vitest'
import { type BrokerSample, evaluateSoak, type Sample } from './judge.ts'
import { ABORTED, Sequences } from './sequences.ts'

const RATE = 1000

/** A healthy hour with one sample a minute. `change` alters the second broker, and `changeAll` the whole sample. */
function failures(
  change: (minute: number) => Partial<BrokerSample>,
  changeAll: (minute: number) => Partial<Sample> = () => ({})
): string[] {
  const samples = Array.from({ length: 61 }, (_, minute): Sample => {
    const resources = { residentMib: Math.min(120, 60 + 6 * minute), heapMib: 30 + 5 * (minute % 7), descriptors: 200 }
    const events = { raftTerm: 1, leaderChanges: 2, isrChanges: 4 }
    const broker = { ...resources, ...events, compactions: minute, commits: minute, aborts: minute }
    return {
      seconds: 60 * minute,
      records: RATE * 60 * minute,
      diskBytes: 2e9,
      logStart: { bySize: minute, byTime: minute },
      brokers: [broker, { ...broker, ...change(minute) }, broker],
      ...changeAll(minute)
    }
  })
  return evaluateSoak(samples, RATE).flatMap(({ isPassed, text }) => (isPassed ? [] : [text]))
}

test('growth during the warm-up, garbage collection cycles and a short peak pass', () => {
  expect(failures(() => ({}))).toEqual([])
  expect(failures(minute => (minute === 55 ? { residentMib: 300, descriptors: 900 } : {}))).toEqual([])
})

test.each<[string, (minute: number) => Partial<BrokerSample>]>([
  ['broker 2, median resident memory', minute => ({ residentMib: 120 + minute / 2 })],
  ['broker 2, minimum heap', minute => ({ heapMib: 30 + minute / 4 })],
  ['broker 2, median file descriptors', minute => ({ descriptors: 200 + minute })],
  ['broker 2, median file descriptors', minute => (minute === 35 ? { descriptors: Number.NaN } : {})],
  ['1 controller elections', minute => ({ raftTerm: minute < 5 ? 1 : 2 })],
  ['1 leader changes', minute => ({ leaderChanges: minute < 5 ? 0 : 1 })],
  ['2 ISR changes', minute => ({ isrChanges: minute < 5 ? 0 : 2 })],
  ['NaN ISR changes', () => ({ isrChanges: Number.NaN })]
])('fails with "%s"', (text, change) => {
  expect(failures(change)).toEqual([expect.stringContaining(text)])
})

test('fails if retention, compaction or transactions never ran, or the load was too low', () => {
  const idle = { residentMib: 1, heapMib: 1, descriptors: 1, raftTerm: 1, leaderChanges: 0, isrChanges: 0 }
  const brokers = [{ ...idle, compactions: 3, commits: 3, aborts: 3 }]
  const stalled = { records: 0, diskBytes: 11e9, logStart: { bySize: 7, byTime: 0 }, brokers }
  const expected = ['records/s', 'size retention', 'time retention', 'compaction', 'transactions', 'on disk']
  expect(
    failures(
      () => ({}),
      () => stalled
    )
  ).toEqual(expected.map(text => expect.stringContaining(text)))
  expect(evaluateSoak([], RATE)).toMatchObject([{ isPassed: false }])
})

test.each([
  { received: [0, 1, 2], lag: 0, problems: [] },
  { received: [0, 1], lag: 1, problems: [] },
  { received: [0, 2], lag: 0, problems: ['a gap'] },
  { received: [0, 1, 1, 2], lag: 0, problems: ['a duplicate'] },
  { received: [0, 2, 1], lag: 0, problems: ['a gap', 'reordered'] },
  { received: [0, ABORTED, 1, 2], lag: 0, problems: ['an aborted record'] }
])('of three records, the consumer receives $received', ({ received, lag, problems }) => {
  const reported: string[] = []
  const sequences = new Sequences('topic', problem => reported.push(problem))
  expect([sequences.next(4), sequences.next(4), sequences.next(4)]).toEqual([0, 1, 2])
  for (const sequence of received) sequences.receive(4, sequence)
  expect(reported).toEqual(problems.map(text => expect.stringContaining(text)))
  expect(sequences.lag).toBe(lag)
})
