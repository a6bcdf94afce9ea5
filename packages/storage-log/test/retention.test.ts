import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { countExpired, maxRetained, type RetentionSettings } from '../src/retention.ts'
import { append, DIRECTORY, newDisk, openLog, readAll, SMALL, settle, TestClock } from './helpers.ts'

const NOW_MS = 10_000
const HOUR_MS = 3_600_000
const MIB = 1024 * 1024

test('the rule, by size, by time and by log start, for any segments', async () => {
  const segment = fc.record({
    sizeBytes: fc.nat(100),
    maxTimestampMs: fc.integer({ min: -1, max: NOW_MS }),
    records: fc.nat(5)
  })
  const limits = fc.record({
    retentionBytes: fc.integer({ min: -1, max: 400 }),
    retentionMs: fc.integer({ min: -1, max: NOW_MS }),
    logStartOffset: fc.nat(30),
    deletableEndOffset: fc.nat(40)
  })
  await fc.assert(
    fc.property(fc.array(segment, { minLength: 1, maxLength: 8 }), limits, (specs, limit) => {
      let offset = 0
      const segments = specs.map(({ sizeBytes, maxTimestampMs, records }) => {
        const baseOffset = offset
        offset += records
        return { baseOffset, endOffset: offset, sizeBytes, maxTimestampMs, createdMs: 0, writtenMs: NOW_MS }
      })
      const { logStartOffset, deletableEndOffset } = limit
      const count = countExpired({ segments, config: limit, logStartOffset, deletableEndOffset, nowMs: NOW_MS })
      const left = segments.slice(count)
      const leftBytes = left.reduce((sum, each) => sum + each.sizeBytes, 0)
      let remainingBytes = segments.reduce((sum, each) => sum + each.sizeBytes, 0)
      for (const gone of segments.slice(0, count)) {
        remainingBytes -= gone.sizeBytes
        expect(gone.endOffset).toBeLessThanOrEqual(deletableEndOffset)
        const newestMs = gone.maxTimestampMs >= 0 ? gone.maxTimestampMs : gone.createdMs
        const isOld = limit.retentionMs >= 0 && NOW_MS - newestMs > limit.retentionMs
        const isExcess = limit.retentionBytes >= 0 && remainingBytes >= limit.retentionBytes
        expect(isOld || isExcess || gone.endOffset <= logStartOffset).toBe(true)
      }
      const [next] = left
      const isWanted =
        next === undefined || next.endOffset > deletableEndOffset || (left.length === 1 && leftBytes === 0)
      if (!isWanted) {
        const newestMs = next.maxTimestampMs >= 0 ? next.maxTimestampMs : NOW_MS
        expect(limit.retentionMs >= 0 && NOW_MS - newestMs > limit.retentionMs).toBe(false)
        // A small, fully deleted segment is kept if it is the last one.
        if (left.length > 1) expect(next.endOffset <= logStartOffset).toBe(false)
        if (limit.retentionBytes >= 0) expect(leftBytes - next.sizeBytes).toBeLessThan(limit.retentionBytes)
      }
    }),
    { numRuns: 500 }
  )
})

test.each<[Partial<RetentionSettings>, number | null, number | null]>([
  [{}, null, null],
  [{ retentionMs: 72 * HOUR_MS }, 90 * HOUR_MS, null],
  [{ retentionMs: 72 * HOUR_MS, hasOwnSegmentMs: true }, 240 * HOUR_MS, null],
  [{ retentionMs: 72 * HOUR_MS, segmentMs: HOUR_MS }, 73 * HOUR_MS, null],
  [{ retentionMs: 2000 }, 62_000, null],
  [{ retentionBytes: 100 * MIB }, null, 125 * MIB],
  [{ retentionBytes: 100 * MIB, hasOwnSegmentBytes: true }, null, 1124 * MIB],
  [{ retentionBytes: 5 }, null, 5 + MIB],
  [{ retentionBytes: 5, maxMessageBytes: 2 * MIB }, null, 5 + 2 * MIB],
  [{ retentionMs: 5, retentionBytes: 5, deletes: false }, null, null]
])('the maximum retained age and size with %j', (settings, ms, bytes) => {
  const defaults = { deletes: true, retentionMs: -1, retentionBytes: -1, maxMessageBytes: 1000 }
  expect(maxRetained({ ...defaults, segmentMs: 168 * HOUR_MS, segmentBytes: 1024 * MIB, ...settings })).toEqual({
    ms,
    bytes
  })
})

test('expired segments are deleted, and the log start advances durably', async () => {
  const disk = newDisk()
  const { log } = openLog(disk, { config: { ...SMALL, retentionBytes: 3000 } })
  for (let i = 0; i < 60; i++) append(log, { valueBytes: 100, timestamps: [i] })
  expect(log.applyRetention(NOW_MS)).toBeGreaterThan(0)
  log.requestSync()
  await settle()
  log.applyRetention(NOW_MS)
  expect(log.sizeBytes).toBeGreaterThanOrEqual(3000)
  expect(log.sizeBytes).toBeLessThan(5000)
  const { logStartOffset } = log
  expect(log.offsetForTimestamp(0)?.offset).toBe(logStartOffset)
  const bytes = readAll(log)
  disk.crash()
  const again = openLog(disk, { recoveryPoint: log.recoveryPoint }).log
  expect([again.logStartOffset, readAll(again).equals(bytes)]).toEqual([logStartOffset, true])
})

test('as in Kafka, records from the future age from their own time on, and are deleted by size like any others', () => {
  const segment = (baseOffset: number, maxTimestampMs: number) => {
    return { baseOffset, endOffset: baseOffset + 1, sizeBytes: 100, createdMs: 0, writtenMs: 0, maxTimestampMs }
  }
  const segments = [segment(0, NOW_MS + 5_000), segment(1, 0), segment(2, NOW_MS)]
  const count = (nowMs: number, retentionBytes = -1): number => {
    const config = { retentionMs: 1_000, retentionBytes }
    return countExpired({ segments, config, logStartOffset: 0, deletableEndOffset: 3, nowMs })
  }
  expect([count(NOW_MS), count(NOW_MS + 6_000), count(NOW_MS + 6_001)]).toEqual([0, 0, 3])
  expect([count(NOW_MS, 100), count(NOW_MS, 0)]).toEqual([2, 3])
})

test('an idle log is emptied when its last record expires, and offsets continue', () => {
  const disk = newDisk()
  const { log } = openLog(disk, { config: { ...SMALL, retentionMs: 1000 } })
  for (let i = 0; i < 60; i++) append(log, { valueBytes: 100, timestamps: [i] })
  log.requestSync()
  const { segmentCount } = log
  expect([log.applyRetention(5000, 59), log.segmentCount]).toEqual([segmentCount - 1, 1])
  const due = log.activeSegment.maxTimestampMs + 1000
  disk.crash({ keep: (_, bytes) => bytes })
  const { log: again } = openLog(disk, { config: { ...SMALL, retentionMs: 1000 } })
  expect(again.applyRetention(due)).toBe(0)
  expect(again.applyRetention(due + 1)).toBe(1)
  expect([again.logStartOffset, again.logEndOffset, again.sizeBytes, again.segmentCount]).toEqual([60, 60, 0, 1])
  expect(again.applyRetention(due + 1_000_000)).toBe(0)
  expect(append(again).baseOffset).toBe(60)
  disk.crash()
  expect(openLog(disk).log.logStartOffset).toBe(60)
})

test('records without timestamps age from their last write on', () => {
  const clock = new TestClock()
  const start = clock.nowMs
  const { log } = openLog(newDisk(), { clock, config: { ...SMALL, retentionMs: 1000 } })
  append(log, { timestamps: [-1] })
  clock.nowMs += 5000
  append(log, { timestamps: [-1] })
  log.activeSegment.syncNow()
  log.maybeRoll(start + 10 * SMALL.segmentMs)
  expect([log.applyRetention(start + 6000), log.applyRetention(start + 6001)]).toEqual([0, 1])
})

test('records that were deleted leave the disk although nothing is written any more', () => {
  const { log } = openLog(newDisk())
  for (let i = 0; i < 3; i++) append(log)
  log.maybeRoll(Number.MAX_SAFE_INTEGER)
  for (let i = 0; i < 3; i++) append(log)
  log.snapshotProducers()
  log.deleteRecordsBefore(5)
  expect([log.applyRetention(NOW_MS), log.segmentCount]).toEqual([1, 1])
})

test('a large active segment is rolled when its records are deleted', async () => {
  const { log } = openLog(newDisk(), { config: { ...SMALL, segmentBytes: 4 * MIB, maxMessageBytes: 2 * MIB } })
  append(log, { valueBytes: 1000 })
  log.requestSync()
  await settle()
  log.deleteRecordsBefore(1)
  expect([log.applyRetention(NOW_MS), log.sizeBytes > 1000]).toEqual([0, true])
  append(log, { valueBytes: MIB })
  log.requestSync()
  await settle()
  log.deleteRecordsBefore(2)
  expect([log.applyRetention(NOW_MS), log.sizeBytes]).toEqual([1, 0])
})

test('nothing above the high watermark is deleted', () => {
  const { log } = openLog(newDisk(), { config: { ...SMALL, retentionMs: 0 } })
  for (let i = 0; i < 60; i++) append(log, { valueBytes: 100, timestamps: [i] })
  expect(log.applyRetention(NOW_MS, 0)).toBe(0)
  log.applyRetention(NOW_MS, 20)
  expect(log.logStartOffset).toBeGreaterThan(0)
  expect(log.logStartOffset).toBeLessThanOrEqual(20)
})

test('a crash at any step of a deletion leaves no hole', () => {
  for (let skip = 0; skip < 12; skip++) {
    const disk = newDisk()
    const { log } = openLog(disk, { config: { ...SMALL, retentionBytes: 2000 } })
    for (let i = 0; i < 60; i++) append(log, { valueBytes: 100, tag: i })
    const tail = readAll(log, 50)
    const names = disk.list(DIRECTORY).filter(entry => /index$|log$/.test(entry.name))
    disk.failNext('unlink', { code: 'EIO', path: names[skip % names.length]?.name ?? '' })
    try {
      log.applyRetention(NOW_MS)
    } catch {}
    disk.crash()
    const again = openLog(disk, { recoveryPoint: log.recoveryPoint }).log
    expect(again.logEndOffset).toBeGreaterThanOrEqual(log.activeSegment.baseOffset)
    // The log start is durable before the first file is deleted, so records never reappear.
    expect(again.logStartOffset).toBe(log.logStartOffset)
    const bytes = readAll(again, Math.max(again.logStartOffset, 50))
    expect(tail.includes(bytes)).toBe(true)
  }
})

test('a segment rolls when segment.ms has elapsed, and not before', () => {
  const { log } = openLog(newDisk(), { config: { ...SMALL, segmentMs: 1000 } })
  const nowMs = 1_700_000_000_000
  expect(log.maybeRoll(nowMs + 5000)).toBe(false)
  append(log, { timestamps: [500] })
  expect(log.maybeRoll(nowMs + 1000)).toBe(false)
  expect(log.maybeRoll(nowMs + 1001)).toBe(true)
  append(log, { timestamps: [600] })
  append(log, { timestamps: [1600] })
  expect(log.segmentCount).toBe(2)
  append(log, { timestamps: [1601] })
  expect(log.segmentCount).toBe(3)
})

test('a future timestamp delays total retention, but not the local retention of a tiered log', () => {
  const segments = [0, 1].map(index => {
    const times = { maxTimestampMs: HOUR_MS, createdMs: index * 100, writtenMs: 0, lastAppendMs: index * 100 + 50 }
    return { baseOffset: index, endOffset: index + 1, sizeBytes: 1, ...times }
  })
  const countAt = (nowMs: number, isLocal: boolean): number => {
    const config = { retentionMs: 1_000, retentionBytes: -1, isLocal }
    return countExpired({ segments, config, logStartOffset: 0, deletableEndOffset: 2, nowMs })
  }
  expect([1_100, 1_101, 1_151].map(nowMs => countAt(nowMs, true))).toEqual([0, 1, 2])
  expect(countAt(HOUR_MS, false)).toBe(0)
})
