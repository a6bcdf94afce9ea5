import { readWhole, replaceWhole } from '@streambus/base'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { checkLog, findLastBatch, type Log, LogCorrupt, type LogOptions, SILENT_LOG_REPORTER } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, openLog, SMALL, TestClock } from '../helpers.ts'
import { basesOf, compact, flipBit, RECORDS, removeFiles, segmentPath, shorten, storedLog } from './damaged-logs.ts'

const CLEAN = { cleanStart: true, recoveryPoint: RECORDS }
const GAPS = `${DIRECTORY}/compaction-gaps`

function reopened(disk: MemoryDisk, options: Partial<LogOptions> = CLEAN): Log {
  const { log } = openLog(disk, options)
  log.closeClean()
  return log
}

function checked(disk: MemoryDisk): Partial<LogOptions> {
  const context = { disk, directory: DIRECTORY, config: SMALL, clock: new TestClock(), reporter: SILENT_LOG_REPORTER }
  return { ...checkLog({ ...context, cleanStart: false, recoveryPoint: RECORDS, onFatal() {} }), cleanStart: true }
}

describe('lostRanges', () => {
  test('a lost middle segment stays listed after compaction has merged its neighbours', () => {
    const disk = storedLog()
    const [, fromOffset = 0, untilOffset = 0] = basesOf(disk)
    disk.unlink(segmentPath(fromOffset))
    const { log } = openLog(disk, CLEAN)
    compact(disk, log)
    log.closeClean()
    expect(reopened(disk).lostRanges).toEqual([{ fromOffset, untilOffset }])
  })

  test('a range shrinks and ends as the log start passes it', () => {
    const disk = storedLog()
    const [, fromOffset = 0, untilOffset = 0] = basesOf(disk)
    shorten(disk, fromOffset, 0)
    const { log } = openLog(disk, CLEAN)
    log.deleteRecordsBefore(fromOffset + 1)
    expect(log.lostRanges).toEqual([{ fromOffset: fromOffset + 1, untilOffset }])
    log.deleteRecordsBefore(untilOffset)
    log.closeClean()
    expect([log.lostRanges, reopened(disk).lostRanges]).toEqual([[], []])
  })

  test('a lost first segment stays listed after the raised log start was checkpointed', () => {
    const disk = storedLog()
    const lost = [{ fromOffset: 0, untilOffset: basesOf(disk)[1] }]
    disk.unlink(segmentPath(0))
    const { logStartOffset, lostRanges } = reopened(disk)
    expect([lostRanges, reopened(disk, { ...CLEAN, logStartOffset }).lostRanges]).toEqual([lost, lost])
  })

  test('the loss of all segments survives checkLog, a power loss and a lower checkpoint', () => {
    const disk = storedLog()
    removeFiles(disk, /\.log$/)
    const options = checked(disk)
    disk.crash()
    expect(reopened(disk, options).lostRanges).toEqual([{ fromOffset: 0, untilOffset: RECORDS }])
  })

  test('the loss of all segments is reported as a hole', () => {
    const disk = storedLog()
    removeFiles(disk, /\.log$/)
    const holes: unknown[] = []
    reopened(disk, { ...CLEAN, reporter: { ...SILENT_LOG_REPORTER, holeFound: hole => holes.push(hole) } })
    expect(holes).toEqual([{ path: segmentPath(0), fromOffset: 0, untilOffset: RECORDS }])
  })

  test('a quarantined last segment is listed once its file has been moved away', () => {
    const disk = storedLog()
    const fromOffset = basesOf(disk).at(-1) ?? 0
    shorten(disk, fromOffset, 10)
    expect(() => reopened(disk)).toThrow(LogCorrupt)
    removeFiles(disk, /\.corrupt$/)
    expect(reopened(disk, { recoveryPoint: fromOffset }).lostRanges).toEqual([{ fromOffset, untilOffset: RECORDS }])
  })

  test('a corrupt list of lost ranges means that anything may be lost', () => {
    const disk = storedLog()
    disk.unlink(segmentPath(0))
    reopened(disk)
    flipBit(disk, `${DIRECTORY}/lost-ranges`, 40)
    expect(reopened(disk).lostRanges).toEqual([{ fromOffset: 0, untilOffset: RECORDS }])
  })

  test('an earlier release’s compaction gaps are adopted, with or without its index files', () => {
    for (const lostFiles of [/^compaction-gaps$/, /^compaction-gaps$|index$/]) {
      const disk = storedLog(compact)
      removeFiles(disk, lostFiles)
      const options = { ...CLEAN, firstDirtyOffset: basesOf(disk).at(-1) ?? 0 }
      expect(reopened(disk, options).lostRanges).toEqual([])
      removeFiles(disk, /index$/)
      expect(reopened(disk, options).lostRanges).toEqual([])
      shorten(disk, 0, 0)
      expect(reopened(disk, options).lostRanges).toEqual([{ fromOffset: 0, untilOffset: basesOf(disk)[1] }])
    }
  })

  test('a corrupt list of compaction gaps is rebuilt from the index footers', () => {
    const disk = storedLog(compact)
    flipBit(disk, GAPS, 40)
    const options = { ...CLEAN, firstDirtyOffset: basesOf(disk).at(-1) ?? 0 }
    expect(reopened(disk, options).lostRanges).toEqual([])
    removeFiles(disk, /index$/)
    expect(reopened(disk, options).lostRanges).toEqual([])
  })

  test('a truncation into a compaction gap is no loss', () => {
    for (let offset = 1; offset < RECORDS; offset += 3) {
      const disk = storedLog(compact)
      const { log } = openLog(disk, CLEAN)
      log.truncateTo(offset)
      disk.crash()
      removeFiles(disk, /index$/)
      expect(reopened(disk, {}).lostRanges).toEqual([])
    }
  })

  test('every missing record is listed or the log does not open, and an intact log lists nothing', async () => {
    const corruption = fc.record({ segment: fc.nat(), keptBytes: fc.oneof(fc.constantFrom(-1, 0), fc.nat(2000)) })
    const flags = { isCompacted: fc.boolean(), hasIndexes: fc.boolean(), cleanStart: fc.boolean() }
    const property = fc.property(fc.record(flags), fc.option(corruption), (is, harm) => {
      const disk = storedLog(is.isCompacted ? compact : undefined)
      const before = storedOffsets(disk)
      const bases = basesOf(disk)
      if (harm !== null) {
        const base = bases[harm.segment % bases.length] ?? 0
        if (harm.keptBytes < 0) disk.unlink(segmentPath(base))
        else shorten(disk, base, harm.keptBytes)
      }
      if (!is.hasIndexes) removeFiles(disk, /index$/)
      const after = storedOffsets(disk)
      const missing = before.filter(offset => !after.includes(offset))
      const firstDirtyOffset = is.isCompacted ? (bases.at(-1) ?? 0) : 0
      try {
        const { lostRanges } = reopened(disk, { ...CLEAN, cleanStart: is.cleanStart, firstDirtyOffset })
        const isListed = (at: number): boolean =>
          lostRanges.some(each => each.fromOffset <= at && at < each.untilOffset)
        expect(before.filter(isListed)).toEqual(missing)
        if (harm === null) expect(lostRanges).toEqual([])
      } catch (error) {
        if (!(error instanceof LogCorrupt) || harm === null) throw error
        expect(findLastBatch(disk, DIRECTORY)?.endOffset).toBe((after.at(-1) ?? 0) + 1)
      }
    })
    await fc.assert(property, { numRuns: 300 })
  })
})

/** The offsets of the complete batches in the segment files. Each batch has one record. */
function storedOffsets(disk: MemoryDisk): number[] {
  return basesOf(disk).flatMap(base => {
    const bytes = readWhole(disk, segmentPath(base))
    const offsets: number[] = []
    for (let at = 0; at + 12 <= bytes.length;) {
      const end = at + 12 + bytes.readInt32BE(at + 8)
      if (end <= bytes.length) offsets.push(Number(bytes.readBigInt64BE(at)))
      at = end
    }
    return offsets
  })
}

describe('isEndVerified', () => {
  test('holds after a clean shutdown, also for an empty log', () => {
    expect(reopened(storedLog()).isEndVerified).toBe(true)
    const disk = newDisk()
    reopened(disk, {})
    expect(reopened(disk, { cleanStart: true, recoveryPoint: 0 }).isEndVerified).toBe(true)
  })

  test.for<[string, (disk: MemoryDisk) => Partial<LogOptions>]>([
    ['after a crash', () => ({ ...CLEAN, cleanStart: false })],
    ['without a checkpoint', () => ({ cleanStart: true })],
    ['with an older checkpoint', () => ({ ...CLEAN, recoveryPoint: RECORDS - 1 })],
    ['after checkLog', checked],
    [
      'after a tail was cut',
      disk => {
        const path = segmentPath(basesOf(disk).at(-1) ?? 0)
        replaceWhole(disk, path, Buffer.concat([readWhole(disk, path), Buffer.from('torn')]))
        return CLEAN
      }
    ]
  ])('does not hold %s', ([, prepare]) => {
    const disk = storedLog()
    const log = reopened(disk, prepare(disk))
    expect([log.logEndOffset, log.isEndVerified]).toEqual([RECORDS, false])
  })
})

describe('findLastBatch', () => {
  /** One segment of five equal batches in epoch 3. */
  function fiveBatches(): { disk: MemoryDisk; batchBytes: number } {
    const disk = newDisk()
    const { log } = openLog(disk)
    for (let i = 0; i < 5; i++) append(log, {}, { leaderEpoch: 3, origin: 'client' })
    log.closeClean()
    return { disk, batchBytes: log.sizeBytes / 5 }
  }

  test('one flipped bit costs at most the last batch, and never raises the end', () => {
    const { disk, batchBytes } = fiveBatches()
    for (let bit = 0; bit < 5 * batchBytes * 8; bit += 3) {
      flipBit(disk, segmentPath(0), bit)
      const isInLast = bit >= 4 * batchBytes * 8
      expect(isInLast ? [4, 5] : [5], `bit ${bit}`).toContain(findLastBatch(disk, DIRECTORY)?.endOffset)
      if (!isInLast) expect(findLastBatch(disk, DIRECTORY)?.leaderEpoch, `bit ${bit}`).toBe(3)
      flipBit(disk, segmentPath(0), bit)
    }
  })

  test('reads a quarantined segment, such as one whose last base offset has changed', () => {
    const { disk, batchBytes } = fiveBatches()
    flipBit(disk, segmentPath(0), (4 * batchBytes + 6) * 8)
    expect(() => reopened(disk, { cleanStart: true, recoveryPoint: 5 })).toThrow(/\.corrupt/)
    expect(findLastBatch(disk, DIRECTORY)).toEqual({ leaderEpoch: 3, endOffset: 5 })
  })

  test('is null without a valid batch', () => {
    const { disk } = fiveBatches()
    shorten(disk, 0, 30)
    expect([findLastBatch(disk, DIRECTORY), findLastBatch(disk, '/data/none-0')]).toEqual([null, null])
  })
})
