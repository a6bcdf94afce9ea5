import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { lagOf } from '../../../src/partition-access/backlog/backlog.ts'
import { EndOffsetHistory } from '../../../src/partition-access/backlog/offset-history.ts'
import { arrivalMsOf, UnreadAges, type UnreadSearchResult } from '../../../src/partition-access/backlog/unread-ages.ts'
import { LOG_CONFIGS, LOG_STEPS, LogRun, type LogStep } from './log-run.ts'

const GROUPS = ['billing', 'search', 'audit']
const UNKNOWN = new EndOffsetHistory()

/** One group's commit, to an offset taken modulo the high watermark. Null if no group commits. */
const commits = fc.option(fc.record({ group: fc.constantFrom(...GROUPS), to: fc.nat(10_000) }))
const isSampled = fc.boolean()

/** Timestamps are the append times. */
function withAppendTimestamps(step: LogStep): LogStep {
  if (step.do !== 'append' && step.do !== 'transact') return step
  return { ...step, records: step.records.map(({ key }) => ({ key, time: 0 })) }
}

function manySteps(of: fc.Arbitrary<LogStep>) {
  return fc.array(fc.tuple(of, commits, isSampled), { minLength: 1, maxLength: 50, size: 'max' })
}

/** Calls `check` for each group after each step. */
function play(
  { config, entriesMax }: { config: ConstructorParameters<typeof LogRun>[0]; entriesMax: number },
  all: readonly (readonly [LogStep, { group: string; to: number } | null, boolean])[],
  check: (asked: {
    run: LogRun
    step: LogStep
    committedOffset: number
    seconds: number | null
    group: string
    history: EndOffsetHistory
  }) => void
): void {
  const run = new LogRun(config)
  const committed = new Map(GROUPS.map(group => [group, 0]))
  const ages = new UnreadAges({ entriesMax })
  const history = new EndOffsetHistory(100)
  let partition = run.partition()
  for (const [step, commit, sampled] of all) {
    run.take(step)
    if (step.do === 'restart') partition = run.partition()
    const { nowMs, log, highWatermark } = run
    if (sampled) history.add(nowMs, { logEndOffset: log.logEndOffset, highWatermark })
    if (commit !== null) committed.set(commit.group, commit.to % (highWatermark + 1))
    for (const [group, committedOffset] of committed) {
      const seconds = ages.secondsOf({ group, partition, committedOffset, nowMs, times: history })
      check({ run, step, committedOffset, seconds, group, history })
    }
    expect(ages.entryCount).toBeLessThanOrEqual(entriesMax)
    ages.endRound()
  }
}

test('lag is exact: records by counting offsets, seconds as the age of the oldest record that is unread', async () => {
  await fc.assert(
    fc.property(
      LOG_CONFIGS,
      manySteps(LOG_STEPS.map(withAppendTimestamps)),
      fc.constantFrom(2, 100),
      (config, all, entriesMax) => {
        play({ config, entriesMax }, all, ({ run, committedOffset, seconds }) => {
          const oldest = run.oldestUnread(committedOffset)
          expect(seconds).toBe(oldest === null ? 0 : (run.nowMs - oldest.timestamp) / 1000)
          const { logStartOffset } = run.log
          const lag = lagOf({ committedOffset, logStartOffset, endOffset: run.highWatermark })
          let records = 0
          for (let offset = Math.max(committedOffset, logStartOffset); offset < run.highWatermark; offset++) records++
          expect(lag?.records).toBe(records)
        })
      }
    ),
    { numRuns: 300 }
  )
})

test('the age follows the timestamp, but stays within the known bounds of the append time', async () => {
  await fc.assert(
    fc.property(LOG_CONFIGS, manySteps(LOG_STEPS), (config, all) => {
      const known = new Map<string, { offset: number; afterMs: number; beforeMs: number }>()
      play({ config, entriesMax: 100 }, all, ({ run, step, committedOffset, seconds, group, history }) => {
        const { nowMs } = run
        const oldest = run.oldestUnread(committedOffset)
        if (step.do === 'restart' || oldest === null) known.delete(group)
        if (oldest === null) return expect(seconds).toBe(0)
        const { offset, timestamp } = oldest
        let bounds = known.get(group)
        if (bounds?.offset !== offset) {
          const beforeMs = Math.min(nowMs, history.appendedBeforeMs(offset))
          bounds = { offset, beforeMs, afterMs: history.appendedAfterMs(offset) }
        }
        known.set(group, bounds)
        const least = nowMs - bounds.beforeMs
        const claimed = timestamp < 0 ? least : nowMs - timestamp
        const [ageMs, most] = [Math.round((seconds as number) * 1000), nowMs - bounds.afterMs]
        if (claimed <= most) return expect(ageMs).toBe(Math.max(least, claimed))
        expect(ageMs).toBeGreaterThanOrEqual(least)
        expect(ageMs).toBeLessThanOrEqual(most)
      })
    }),
    { numRuns: 300 }
  )
})

function runWithAppendTimestamps() {
  const run = new LogRun({ segmentBytes: 1000 })
  const append = () => run.take({ do: 'append', records: [{ key: 0, time: 0 }], codec: 'none', isLogAppendTime: false })
  const sync = () => run.take({ do: 'sync', behind: 0 })
  return { run, append, sync, partition: run.partition() }
}

test('a paused consumer is as many seconds behind as its oldest unread record is old', () => {
  const { run, append, sync, partition } = runWithAppendTimestamps()
  const ages = new UnreadAges({ entriesMax: 10 })
  append()
  sync()
  const ageSeconds = () =>
    ages.secondsOf({ group: 'g', partition, committedOffset: 1, nowMs: run.nowMs, times: UNKNOWN })
  run.take({ do: 'pass', ms: 60_000 })
  expect(ageSeconds()).toBe(0)
  append()
  sync()
  for (let second = 0; second < 100; second += 10) {
    expect(ageSeconds()).toBe(second)
    append()
    sync()
    run.take({ do: 'pass', ms: 10_000 })
  }
})

test('a cached record is not looked up again after further appends', () => {
  const { run, append, sync, partition } = runWithAppendTimestamps()
  const ages = new UnreadAges({ entriesMax: 1 })
  for (let i = 0; i < 100; i++) append()
  sync()
  const ageSeconds = (committedOffset: number) =>
    ages.secondsOf({ group: 'g', partition, committedOffset, nowMs: run.nowMs, times: UNKNOWN })
  const reads = (query: () => unknown) => {
    const before = run.disk.counts.read
    query()
    return run.disk.counts.read - before
  }
  expect(reads(() => ageSeconds(5))).toBeGreaterThan(0)
  for (let i = 0; i < 3; i++) {
    append()
    sync()
    ages.endRound()
    expect(reads(() => ageSeconds(5))).toBe(0)
  }
  expect(reads(() => ageSeconds(6))).toBeGreaterThan(0)
  expect(reads(() => ageSeconds(6))).toBe(0)
  expect(reads(() => ageSeconds(run.highWatermark))).toBe(0)
})

test('a group that is not queried is evicted after a round', () => {
  const { run, append, sync, partition } = runWithAppendTimestamps()
  const ages = new UnreadAges({ entriesMax: 2 })
  append()
  sync()
  const ageSeconds = (group: string) =>
    ages.secondsOf({ group, partition, committedOffset: 0, nowMs: run.nowMs, times: UNKNOWN })
  for (const group of ['a', 'b', 'c']) expect(ageSeconds(group)).toBe(0)
  expect(ages.entryCount).toBe(2)
  ages.endRound()
  ageSeconds('b')
  ages.endRound()
  expect(ages.entryCount).toBe(1)
  ages.endRound()
  expect([ages.entryCount, ages.groupCount]).toEqual([0, 0])
  const { highWatermark: committedOffset } = partition
  ages.secondsOf({ group: 'a', partition, committedOffset, nowMs: run.nowMs, times: UNKNOWN })
  expect(ages.entryCount).toBe(0)
})

test('a record from the future is as old as its append, from the moment in which it became the oldest', () => {
  const { run, sync, append, partition } = runWithAppendTimestamps()
  const ages = new UnreadAges({ entriesMax: 2 })
  const ageSeconds = () => {
    const times = UNKNOWN
    return ages.secondsOf({ group: 'g', partition, committedOffset: 0, nowMs: run.nowMs, times })
  }
  run.take({ do: 'transact', producerId: 1, records: [{ key: 0, time: 9_000_000 }] })
  sync()
  expect(ageSeconds()).toBe(0)
  run.take({ do: 'pass', ms: 1000 })
  // The transaction is open and the watermark moves, so the same record is found once more.
  append()
  sync()
  expect(ageSeconds()).toBe(1)
})

test('the age is unknown during an unfinished search and after a failed read', () => {
  const ages = new UnreadAges({ entriesMax: 2 })
  const ageSeconds = (found: UnreadSearchResult | null) => {
    const partition = { highWatermark: 10, findUnread: () => found }
    return ages.secondsOf({ group: 'g', partition, committedOffset: 0, nowMs: 0, times: UNKNOWN })
  }
  expect(ageSeconds({ fromOffset: 0, nextOffset: 5, untilOffset: 10, record: null })).toBeNull()
  expect(ageSeconds({ fromOffset: 0, nextOffset: 10, untilOffset: 10, record: null })).toBe(0)
  expect(ageSeconds(null)).toBeNull()
})

test('the estimate uses the cached record while it is unread, and then an upper bound', () => {
  const { run, append, sync, partition } = runWithAppendTimestamps()
  const startMs = run.nowMs
  for (let i = 0; i < 4; i++) {
    append()
    sync()
    run.take({ do: 'pass', ms: 1_000 })
  }
  const ages = new UnreadAges({ entriesMax: 1 })
  const history = new EndOffsetHistory()
  const findUnread = vi.spyOn(partition, 'findUnread')
  const query = (committedOffset: number) => {
    return { group: 'g', partition, committedOffset, nowMs: run.nowMs, times: history }
  }
  expect(ages.estimateOf(query(1))).toBeNull()
  expect(ages.secondsOf(query(1))).toBe(3)
  findUnread.mockClear()
  run.take({ do: 'pass', ms: 1_000 })
  expect(ages.estimateOf(query(1))).toBe(4)
  expect(ages.estimateOf(query(2))).toBeNull()
  expect(ages.estimateOf(query(0))).toBeNull()
  expect(ages.estimateOf(query(4))).toBe(0)
  history.add(startMs + 500, { logEndOffset: 1, highWatermark: 1 })
  expect(ages.estimateOf(query(2))).toBe(4.5)
  expect(ages.estimateOf({ ...query(2), nowMs: startMs })).toBe(0)
  // An estimate also keeps the entry in the cache.
  ages.endRound()
  ages.estimateOf(query(1))
  ages.endRound()
  expect(ages.entryCount).toBe(1)
  expect(findUnread).not.toHaveBeenCalled()
})

test('an unreadable disk only makes the age unknown', () => {
  const { run, append, sync, partition } = runWithAppendTimestamps()
  append()
  sync()
  const ages = new UnreadAges({ entriesMax: 2 })
  run.disk.failNext('read', { code: 'EIO' })
  const query = { group: 'g', partition, committedOffset: 0, nowMs: run.nowMs, times: UNKNOWN }
  expect(ages.secondsOf(query)).toBeNull()
  run.take({ do: 'pass', ms: 60_000 })
  expect(ages.secondsOf({ ...query, nowMs: run.nowMs })).toBe(60)
})

test('a timestamp is the arrival time unless the append times contradict it', () => {
  const times = new EndOffsetHistory()
  times.add(100_000, { logEndOffset: 10, highWatermark: 10 })
  times.add(110_000, { logEndOffset: 20, highWatermark: 20 })
  const arrivalOf = (offset: number, timestamp: number): number =>
    arrivalMsOf({ offset, timestamp }, { times, nowMs: 114_000, partition: { highWatermark: 22 } })
  const timestamps = [0, 99_000, 104_000, 112_000, 900_000, -1]
  expect(timestamps.map(each => arrivalOf(12, each))).toEqual([102_500, 100_000, 104_000, 110_000, 110_000, 110_000])
  expect(timestamps.map(each => arrivalOf(21, each))).toEqual([113_000, 113_000, 113_000, 112_000, 114_000, 114_000])
  expect(arrivalOf(5, 7)).toBe(7)
  // A follower that catches up appends old records.
  times.inSyncFromOffset = 20
  expect(arrivalOf(12, 7)).toBe(7)
})
