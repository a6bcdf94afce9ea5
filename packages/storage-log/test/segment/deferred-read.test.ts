import { BufferPool } from '@streambus/base'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { RecordsGone } from '../../src/errors.ts'
import { OpenFiles, type ReadResult } from '../../src/index.ts'
import { append, DIRECTORY, newDisk, openLog, repeat, SMALL } from '../helpers.ts'

const KIB = 1024

/** Batches of about the given sizes in KiB, in segments of 400 KiB. */
function filled(kibibytes: readonly number[], files = 64) {
  const disk = newDisk()
  const buffers = new BufferPool(1 << 22)
  const config = { ...SMALL, segmentBytes: 400 * KIB, indexIntervalBytes: 20 * KIB, retentionBytes: -1 }
  const { log } = openLog(disk, { buffers, config, openFiles: new OpenFiles(files) })
  kibibytes.forEach((size, tag) => append(log, { timestamps: repeat(tag, 2), valueBytes: size * (KIB / 2), tag }))
  return { disk, buffers, log }
}

function taken({ late, buffer }: ReadResult): Buffer {
  if (late === null) return buffer ?? Buffer.alloc(0)
  const pieces: Buffer[] = []
  for (let bytes = 0; bytes < late.length; bytes += pieces.at(-1)?.length ?? 0) pieces.push(Buffer.from(late.next()))
  return Buffer.concat(pieces)
}

test('a deferred read returns the same bytes as an immediate one, from active and inactive segments', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 90 }), { minLength: 1, maxLength: 40 })
  const bounds = fc.record({
    from: fc.nat(200),
    until: fc.nat(100),
    bytesMax: fc.integer({ min: 0, max: 500 * KIB }),
    bytesAtOnce: fc.integer({ min: 0, max: 200 * KIB }),
    minOneBatch: fc.boolean()
  })
  await fc.assert(
    fc.property(sizes, fc.array(bounds, { minLength: 1, maxLength: 10 }), (kibibytes, reads) => {
      const { log, buffers } = filled(kibibytes)
      for (const { from, until, bytesAtOnce, ...rest } of reads) {
        const options = { fromOffset: from % (log.logEndOffset + 1), untilOffset: until, ...rest }
        const whole = log.read(options)
        const late = log.read({ ...options, bytesAtOnce })
        expect([late.bytes, late.nextOffset]).toEqual([whole.bytes, whole.nextOffset])
        expect(late.late !== null).toBe(whole.bytes > bytesAtOnce)
        expect(taken(late).equals(whole.buffer ?? Buffer.alloc(0))).toBe(true)
        for (const read of [late, whole]) read.release()
        expect(buffers.takenBytes).toBe(0)
      }
    }),
    { numRuns: 60 }
  )
})

test('holds one chunk in memory, and none if bytesAtOnce is 0', () => {
  const { log, buffers } = filled(repeat(30, 13))
  const all = { fromOffset: 0, untilOffset: log.logEndOffset, bytesMax: 390 * KIB, minOneBatch: true }
  for (const [bytesAtOnce, heldBytes] of [
    [128 * KIB, 128 * KIB],
    [10, 0]
  ] as const) {
    const read = log.read({ ...all, bytesAtOnce })
    expect(read.bytes).toBeGreaterThan(300 * KIB)
    expect(buffers.takenBytes).toBe(heldBytes)
    taken(read)
    expect(buffers.takenBytes).toBe(Math.max(heldBytes, 64 * KIB))
    read.release()
    read.release()
    expect(buffers.takenBytes).toBe(0)
  }
})

const TAKES = {
  'retention takes its segment': ({ log }: ReturnType<typeof filled>) => {
    log.updateConfig({ ...SMALL, segmentBytes: 400 * KIB, retentionMs: 1 })
    expect(log.applyRetention(log.activeSegment.createdMs * 2)).toBe(1)
  },
  'its topic is deleted': ({ log, disk }: ReturnType<typeof filled>) => {
    log.closeUnclean()
    disk.removeDirectory(DIRECTORY)
  },
  'another file gets its name': ({ log }: ReturnType<typeof filled>) => {
    log.truncateTo(0)
    for (let i = 0; i < 13; i++) append(log, { timestamps: [1, 1], valueBytes: 15 * KIB, tag: 99 })
  }
}

test.each(Object.entries(TAKES))('a read in progress completes when %s', (_name, take) => {
  const world = filled([...repeat(30, 13), 30], 2)
  const { log, disk } = world
  const options = { fromOffset: 0, untilOffset: log.logEndOffset, bytesMax: 390 * KIB, minOneBatch: true }
  const whole = Buffer.from(log.read(options).buffer ?? [])
  // The segment's descriptor is evicted during the read.
  const read = log.read({ ...options, bytesAtOnce: 64 * KIB })
  const first = Buffer.from(read.late?.next() ?? [])
  expect(read.late?.isLastUser).toBe(false)
  take(world)
  expect(read.late?.isLastUser).toBe(true)
  const before = disk.openFiles
  const rest: Buffer[] = []
  for (let bytes = first.length; bytes < read.bytes; bytes += rest.at(-1)?.length ?? 0)
    rest.push(Buffer.from(read.late?.next() ?? []))
  expect(Buffer.concat([first, ...rest]).equals(whole)).toBe(true)
  read.release()
  expect(disk.openFiles).toBe(before - 1)
})

test('a read whose records were truncated fails, and never returns other records', () => {
  const { log } = filled(repeat(30, 10))
  const read = log.read({ fromOffset: 0, untilOffset: 20, bytesMax: 390 * KIB, minOneBatch: true, bytesAtOnce: 0 })
  log.truncateTo(6)
  for (let i = 0; i < 9; i++) append(log, { timestamps: [1, 1], valueBytes: 15 * KIB, tag: 99 })
  expect(() => taken(read)).toThrow(RecordsGone)
  read.release()
  const again = log.read({ fromOffset: 0, untilOffset: 20, bytesMax: 390 * KIB, minOneBatch: true, bytesAtOnce: 0 })
  expect(taken(again).length).toBe(again.bytes)
})
