import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { LOG_CONFIG_DEFAULTS, type Log, RecordCounts } from '../../src/index.ts'
import { makeMarker } from '../batches.ts'
import { append, newDisk, openLog } from '../helpers.ts'
import { LOG_CONFIGS, LOG_STEPS, LogRun } from './log-run.ts'

const READERS = 3

test('the record count matches a linear search, in one call and in several', async () => {
  const reads = fc.record({ reader: fc.nat(READERS - 1), to: fc.nat(10_000) })
  const steps = fc.array(fc.tuple(LOG_STEPS, fc.option(reads)), { minLength: 1, maxLength: 60, size: 'max' })
  await fc.assert(
    fc.property(LOG_CONFIGS, steps, fc.constantFrom(1, 3, 10_000), (config, all, batchesMax) => {
      const run = new LogRun(config)
      let counts = new RecordCounts()
      const offsets = Array.from({ length: READERS }, () => 0)
      for (const [step, read] of all) {
        run.take(step)
        if (step.do === 'restart') counts = new RecordCounts()
        if (read !== null) offsets[read.reader] = read.to % (run.world.highWatermark + 1)
        for (const offset of offsets) {
          const { highWatermark: untilOffset, lastStableOffset, log, start } = run.world
          const search = { fromOffset: Math.max(start, offset), untilOffset, lastStableOffset, batchesMax }
          const wanted = run.unreadCount(offset)
          let count = counts.count(log, search)
          for (let calls = 0; !count.isDone && calls < 200; calls++) {
            expect(count.records).toBeGreaterThanOrEqual(wanted)
            count = counts.count(log, search)
          }
          expect(count).toEqual({ records: wanted, isDone: true })
          // Simulates a count that began when the log was shorter, and ended after this one.
          const ends = run.world.batches.map(({ baseOffset }) => baseOffset).filter(at => at <= lastStableOffset)
          const middle = Math.max(search.fromOffset, ends[ends.length >> 1] ?? 0)
          const behind = counts.count(log, { ...search, fromOffset: middle }).records
          const before = counts.count(log, { ...search, untilOffset: middle, lastStableOffset: middle }).records
          expect(before + behind).toBe(wanted)
        }
      }
    }),
    { numRuns: 300 }
  )
})

/** Repeatedly appends one committed record, two aborted records and two markers. */
function transact(log: Log, times: number, first = 0): void {
  for (let i = first; i < first + times; i++) {
    append(log, { producerId: 7, isTransactional: true, baseSequence: i })
    end(log, 7, 'commit')
    append(log, { producerId: 8, isTransactional: true, baseSequence: i * 2, timestamps: [1, 2] })
    end(log, 8, 'abort')
  }
}

function end(log: Log, producerId: number, type: 'commit' | 'abort'): void {
  const { bytes, summary } = makeMarker(producerId, 0, 0, type)
  log.append(bytes, 0, bytes.length, summary, { leaderEpoch: 0, origin: 'coordinator' })
}

const searchOf = ({ logEndOffset, firstUndecidedOffset }: Log, fromOffset: number) => ({
  fromOffset,
  untilOffset: logEndOffset,
  lastStableOffset: firstUndecidedOffset < 0 ? logEndOffset : firstUndecidedOffset
})

test('each batch is read only once for all callers', () => {
  const disk = newDisk()
  const { log } = openLog(disk, { config: LOG_CONFIG_DEFAULTS })
  const counts = new RecordCounts()
  const count = (fromOffset: number) => {
    const before = disk.counts.read
    const { records } = counts.count(log, searchOf(log, fromOffset))
    return { records, reads: disk.counts.read - before }
  }
  transact(log, 200)
  expect(count(0).records).toBe(200)
  expect(count(0)).toEqual({ records: 200, reads: 0 })
  expect(count(500).records).toBe(100)
  expect(count(500)).toEqual({ records: 100, reads: 0 })
  transact(log, 10, 200)
  const grown = count(500)
  expect(grown).toEqual({ records: 110, reads: 1 })
  expect(count(0)).toEqual({ records: 210, reads: 0 })
})

test('after a transaction that stays open, markers and aborted records are found in the next thousand batches', () => {
  const { log } = openLog(newDisk(), { config: LOG_CONFIG_DEFAULTS })
  const counts = new RecordCounts()
  append(log, { producerId: 9, isTransactional: true, baseSequence: 0 })
  transact(log, 249)
  expect(counts.count(log, searchOf(log, 0))).toEqual({ records: 250, isDone: true })
  transact(log, 11, 249)
  // The first 1,000 batches are the open transaction, 249 rounds and three more. After them, each offset counts.
  expect(counts.count(log, searchOf(log, 0))).toEqual({ records: 251 + 1 + 10 * 5, isDone: true })
  end(log, 9, 'commit')
  expect(counts.count(log, searchOf(log, 0)).isDone).toBe(false)
  expect(counts.count(log, searchOf(log, 0))).toEqual({ records: 261, isDone: true })
})
