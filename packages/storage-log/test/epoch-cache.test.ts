import { readWhole } from '@streambus/base'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { withChecksumLine } from '../src/directory/checkpoints.ts'
import { EpochCache } from '../src/epoch-cache.ts'
import { newDisk } from './helpers.ts'

const PATH = '/data/leader-epoch-checkpoint'

/** The rules of OffsetForLeaderEpoch, over a list with the epoch of every single offset. */
function bruteForce(epochs: readonly number[], requested: number, end: number, latest: number): [number, number] {
  if (requested < 0 || requested > latest) return [-1, -1]
  if (requested === latest) return [requested, end]
  const known = epochs.filter(epoch => epoch >= 0)
  const floor = Math.max(-1, ...known.filter(epoch => epoch <= requested))
  const firstLater = epochs.findIndex(epoch => epoch > requested)
  return [floor < 0 ? requested : floor, firstLater < 0 ? end : firstLater]
}

test('end offsets agree with a list of every offset’s epoch, also after a restart', async () => {
  const steps = fc.array(fc.record({ jump: fc.integer({ min: 1, max: 3 }), records: fc.integer({ min: 1, max: 4 }) }), {
    maxLength: 12
  })
  await fc.assert(
    fc.property(steps, list => {
      const disk = newDisk()
      const cache = new EpochCache(disk, PATH)
      const epochs: number[] = []
      let epoch = 0
      for (const { jump, records } of list) {
        epoch += jump
        cache.assign(epoch, epochs.length)
        for (let i = 0; i < records; i++) epochs.push(epoch)
      }
      for (const each of [cache, new EpochCache(disk, PATH)]) {
        for (let requested = -1; requested < epoch + 3; requested++) {
          const { epoch: found, endOffset } = each.endOffsetFor(requested, epochs.length)
          expect([requested, found, endOffset]).toEqual([
            requested,
            ...bruteForce(epochs, requested, epochs.length, each.latestEpoch)
          ])
        }
        epochs.forEach((expected, offset) => expect(each.epochOf(offset)).toBe(expected))
      }
    })
  )
})

test('the file has Kafka’s format', () => {
  const disk = newDisk()
  const cache = new EpochCache(disk, PATH)
  cache.assign(0, 0)
  cache.assign(5, 120)
  expect(readWhole(disk, PATH).toString()).toBe(withChecksumLine('0\n2\n0 0\n5 120\n'))
})

test('an epoch without records has no range; an old epoch changes nothing', () => {
  const cache = new EpochCache(newDisk(), PATH)
  cache.assign(1, 0)
  cache.assign(2, 10)
  cache.assign(3, 10)
  cache.assign(2, 20)
  expect(cache.entries).toEqual([
    { epoch: 1, startOffset: 0 },
    { epoch: 3, startOffset: 10 }
  ])
})

test('truncation from both ends', () => {
  const cache = new EpochCache(newDisk(), PATH)
  cache.assign(1, 0)
  cache.assign(2, 10)
  cache.assign(3, 20)
  cache.truncateFromEnd(20)
  expect(cache.latestEpoch).toBe(2)
  cache.truncateFromStart(15)
  expect(cache.entries).toEqual([{ epoch: 2, startOffset: 15 }])
  cache.truncateFromEnd(15)
  expect(cache.entries).toEqual([])
})

test.each(['0\n2\n0 0\n', '1\n0\n', '0\n2\n3 0\n2 5\n', '0\n1\nx 0\n', 'garbage'])(
  'a corrupt file (%j) is not trusted',
  text => {
    const disk = newDisk()
    const file = disk.open(PATH, { create: true })
    file.write([Buffer.from(withChecksumLine(text))], 0)
    const cache = new EpochCache(disk, PATH)
    expect([cache.wasIntact, cache.latestEpoch]).toEqual([false, -1])
    expect(cache.problem).not.toBe(null)
  }
)

test('a change that fails on a full disk has no effect, and can be retried', () => {
  const disk = newDisk()
  const cache = new EpochCache(disk, PATH)
  cache.assign(0, 0)
  const changes: readonly (readonly [run: () => void, before: string, after: string])[] = [
    [() => cache.assign(4, 10), '0 0', '0 0,4 10'],
    [() => cache.assign(6, 20), '0 0,4 10', '0 0,4 10,6 20'],
    [() => cache.truncateFromEnd(20), '0 0,4 10,6 20', '0 0,4 10']
  ]
  const text = (each: EpochCache): string =>
    each.entries.map(({ epoch, startOffset }) => `${epoch} ${startOffset}`).join()
  for (const [run, before, after] of changes) {
    disk.failNext('write', { code: 'ENOSPC', path: PATH })
    expect(run).toThrow('ENOSPC')
    expect([text(cache), text(new EpochCache(disk, PATH))]).toEqual([before, before])
    run()
    expect([text(cache), text(new EpochCache(disk, PATH))]).toEqual([after, after])
  }
})

test('an epoch costs nothing before its first record, and no fsync with it', () => {
  const disk = newDisk()
  const cache = new EpochCache(disk, PATH)
  cache.assignInMemory(2, 0)
  cache.save()
  cache.recordBatch(2, 0)
  expect([cache.latestEpoch, disk.exists(PATH)]).toEqual([2, false])
  cache.save()
  expect([new EpochCache(disk, PATH).latestEpoch, disk.counts.sync]).toEqual([2, 0])
  cache.assignInMemory(3, 10)
  expect([cache.endOffsetFor(2, 10), cache.unsavedOffset]).toEqual([{ epoch: 2, endOffset: 10 }, Infinity])
  cache.recordBatch(3, 10)
  expect([cache.unsavedOffset, new EpochCache(disk, PATH).latestEpoch, disk.counts.sync]).toEqual([10, 2, 0])
  cache.save()
  expect([cache.unsavedOffset, new EpochCache(disk, PATH).entries]).toEqual([Infinity, cache.entries])
})

test.each([0, 47, 512])('a file of %i zeros, which a power loss may leave, counts as none', byteCount => {
  const disk = newDisk()
  disk.open(PATH, { create: true }).write([Buffer.alloc(byteCount)], 0)
  const cache = new EpochCache(disk, PATH)
  expect([cache.wasIntact, cache.problem]).toEqual([false, null])
  cache.recordBatch(1, 0)
  cache.save()
  expect(new EpochCache(disk, PATH).entries).toEqual([{ epoch: 1, startOffset: 0 }])
})
