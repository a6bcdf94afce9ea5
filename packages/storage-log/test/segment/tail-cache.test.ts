import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { LogDirectory, OpenFiles, TailCache } from '../../src/index.ts'
import { SegmentFile } from '../../src/segment/segment-file.ts'
import { append, newDisk, openLog, readAll } from '../helpers.ts'

const anyStep = fc.record({
  kind: fc.constantFrom('append', 'append', 'append', 'append', 'overwrite', 'fail', 'truncate', 'bypass'),
  index: fc.nat(1),
  parts: fc.array(fc.uint8Array({ minLength: 1, maxLength: 30 }), { minLength: 1, maxLength: 3 }),
  distance: fc.nat(30)
})

test('files that share a tail cache read what is on the disk', async () => {
  const property = fc.property(fc.integer({ min: 30, max: 400 }), fc.array(anyStep, { size: '+1' }), (bytes, steps) => {
    const disk = newDisk()
    const shared = { disk, openFiles: new OpenFiles(2, new TailCache(bytes)), onEvicted() {}, onSyncNeeded() {} }
    const files = ['/data/a', '/data/b'].map(path => new SegmentFile({ ...shared, path }))
    for (const file of files) file.create()
    for (const { kind, index, parts, distance } of steps) {
      const file = files[index] as SegmentFile
      const position = Math.max(0, file.handle.sizeBytes() - (kind === 'append' ? 0 : distance))
      if (kind === 'truncate') file.truncate(position)
      else if (kind === 'fail') {
        disk.failNext('write', { code: 'ENOSPC', shortBytes: 1 })
        expect(() => file.write(parts, position)).toThrow('ENOSPC')
      } else if (kind === 'bypass') {
        file.handle.write(parts, position)
        file.markUnsynced()
      } else file.write(parts, position)
      for (const each of files) expectSameTail(each, distance + 1)
    }
  })
  await fc.assert(property, { numRuns: 100 })
})

function expectSameTail(file: SegmentFile, length: number): void {
  const positions = [0, 3, 10, 25, 60].map(distance => Math.max(0, file.handle.sizeBytes() - distance))
  const [cached, stored] = [file, file.handle].map(source =>
    positions.map(position => {
      const target = Buffer.alloc(length)
      return target.toString('hex', 0, source.read(target, position))
    })
  )
  expect(cached).toEqual(stored)
}

test('the journal and a consumer get new batches without a disk read, until the segment is fsynced', () => {
  const disk = newDisk({ syncs: 'manual' })
  const { journal } = LogDirectory.open(disk, '/data')
  const { log } = openLog(disk, { journal, openFiles: new OpenFiles(8, new TailCache()) })
  append(log)
  readAll(log)
  const { read } = disk.counts
  for (let i = 0; i < 3; i++) append(log)
  log.requestSync()
  disk.completeSyncs()
  const cached = readAll(log, 1)
  expect([log.durableEndOffset, disk.counts.read]).toEqual([4, read])
  journal.rotate()
  disk.completeSyncs()
  expect(readAll(log, 1)).toEqual(cached)
  disk.failNext('read', { code: 'EIO' })
  expect(() => log.activeSegment.read(Buffer.alloc(1), 0)).toThrow('EIO')
})
