import { type Disk, withFile } from '@streambus/base'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { LogCorrupt, SILENT_LOG_REPORTER } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, openLog } from '../helpers.ts'

const FIRST_SEGMENT = `${DIRECTORY}/00000000000000000000`

/** A closed log with batches of three records. `positions` are those of its appends. */
function closedLog() {
  const disk = newDisk()
  const { log } = openLog(disk)
  const positions: number[] = []
  while (log.segmentCount === 1) {
    const timestamps = [1, 2, 3].map(delta => 10 * positions.length + delta)
    positions.push(log.activeSegment.sizeBytes)
    append(log, { timestamps })
  }
  log.closeClean()
  return { disk, positions }
}

function setBaseOffset(disk: Disk, position: number, baseOffset: number): void {
  const bytes = Buffer.alloc(8)
  bytes.writeBigInt64BE(BigInt(baseOffset))
  withFile(disk, `${FIRST_SEGMENT}.log`, {}, file => file.write([bytes], position))
}

test.each([2, 3, 4, 5])('a low base offset of batch %i shows at each of its offsets after an index rebuild', index => {
  const { disk, positions } = closedLog()
  setBaseOffset(disk, positions[index] ?? 0, 0)
  disk.unlink(`${FIRST_SEGMENT}.index`)
  const reopened = openLog(disk, { cleanStart: true }).log
  for (const delta of [0, 1, 2]) expect(() => reopened.checkOrder(3 * index + delta)).toThrow(LogCorrupt)
  expect(() => reopened.checkOrder(1)).not.toThrow()
})

const corruptBatch = fc.record({
  index: fc.nat(),
  shift: fc.integer({ min: -9, max: 9 }).filter(shift => shift !== 0),
  keepsIndex: fc.boolean(),
  bytesMax: fc.constantFrom(1, 200, 10_000),
  bytesAtOnce: fc.constantFrom(0, Number.POSITIVE_INFINITY),
  seeks: fc.boolean()
})

test('a reader gets an error instead of skipping a batch with a corrupt base offset', async () => {
  const check = fc.property(corruptBatch, ({ index, shift, keepsIndex, bytesMax, bytesAtOnce, seeks }) => {
    const { disk, positions } = closedLog()
    // The last append went to the second segment.
    const corruptIndex = 3 + (index % (positions.length - 4))
    if (!keepsIndex) disk.unlink(`${FIRST_SEGMENT}.index`)
    const { log } = openLog(disk, { cleanStart: true })
    let isReported = false
    log.onCorruption(() => (isReported = true))
    const read = (fromOffset: number) =>
      log.read({ fromOffset, untilOffset: log.logEndOffset, bytesMax, minOneBatch: true, bytesAtOnce })
    // The read before the corruption verifies the batches, and without a seek it leaves a cursor at the corrupt one.
    const offset = 3 * corruptIndex
    log.read({ fromOffset: 0, untilOffset: seeks ? log.logEndOffset : offset, bytesMax: 10_000, minOneBatch: true })
    setBaseOffset(disk, positions[corruptIndex] ?? 0, offset + shift)
    expect(() => read(offset)).toThrow(LogCorrupt)
    expect(isReported).toBe(true)
  })
  await fc.assert(check, { seed: 1, numRuns: 300 })
})

test('a timestamp lookup fails at a corrupt base offset, and leaves the segment readable', async () => {
  const check = fc.property(corruptBatch, fc.nat(), ({ index, shift }, start) => {
    const { disk, positions } = closedLog()
    const corruptIndex = 3 + (index % (positions.length - 4))
    const offset = 3 * corruptIndex
    let overlapCount = 0
    const reporter = { ...SILENT_LOG_REPORTER, overlapFound: () => void overlapCount++ }
    const { log } = openLog(disk, { cleanStart: true, reporter })
    const fromOffset = 3 * (start % (corruptIndex + 1))
    log.deleteRecordsBefore(fromOffset)
    expect(log.offsetForTimestamp(10 * corruptIndex + 1)?.offset).toBe(offset)
    setBaseOffset(disk, positions[corruptIndex] ?? 0, offset + shift)
    expect(() => log.offsetForTimestamp(10 * corruptIndex + 1)).toThrow(LogCorrupt)
    expect(overlapCount).toBe(1)
    if (fromOffset > 0) return
    expect(log.read({ fromOffset, untilOffset: 3, bytesMax: 1, minOneBatch: true }).nextOffset).toBe(3)
  })
  await fc.assert(check, { seed: 1, numRuns: 300 })
})

test.each([8, 30])(
  'a timestamp lookup works wherever a read does, after a batch with %i bad bytes is deleted',
  size => {
    let readableCount = 0
    for (let fromOffset = 9; fromOffset < 30; fromOffset += 3) {
      const { disk, positions } = closedLog()
      withFile(disk, `${FIRST_SEGMENT}.log`, {}, file => file.write([Buffer.alloc(size)], positions[2] ?? 0))
      const { log } = openLog(disk, { cleanStart: true })
      log.deleteRecordsBefore(fromOffset)
      try {
        log.read({ fromOffset, untilOffset: fromOffset + 3, bytesMax: 1, minOneBatch: true })
      } catch {
        continue
      }
      readableCount++
      expect(log.offsetForTimestamp(0)?.offset).toBe(fromOffset)
    }
    expect(readableCount).toBeGreaterThan(3)
  }
)

test('a timestamp lookup skips no record if a rebuilt index points to a base offset below the log start', async () => {
  const check = fc.property(fc.nat(), fc.nat(), fc.nat(), (index, start, wrong) => {
    const { disk, positions } = closedLog()
    const corruptIndex = 3 + (index % (positions.length - 4))
    const fromOffset = 3 * (1 + (start % (corruptIndex - 1)))
    setBaseOffset(disk, positions[corruptIndex] ?? 0, wrong % fromOffset)
    disk.unlink(`${FIRST_SEGMENT}.index`)
    const { log } = openLog(disk, { cleanStart: true })
    log.deleteRecordsBefore(fromOffset)
    try {
      expect(log.offsetForTimestamp(0)?.offset).toBe(fromOffset)
    } catch (error) {
      if (!(error instanceof LogCorrupt)) throw error
    }
  })
  await fc.assert(check, { seed: 1, numRuns: 300 })
})
