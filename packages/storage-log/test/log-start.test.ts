import { type DiskWork, withFile } from '@streambus/base'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { LOG_START_COPY } from '../src/file-names.ts'
import { LogStart, readLogStart } from '../src/log-start.ts'
import { append, DIRECTORY, newDisk, openLog } from './helpers.ts'

async function settled(): Promise<void> {
  await new Promise(setImmediate)
}

async function done(work: DiskWork): Promise<void> {
  for (let step = work.next(); step.done !== true;) {
    const error: unknown = await step.value().then(
      () => null,
      (reason: unknown) => reason
    )
    step = error === null ? work.next() : work.throw(error)
  }
}

test('after any power loss, the log start is a requested offset and at least the acknowledged one', async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constantFrom('store', 'raise', 'reset'), offset: fc.integer({ min: 1, max: 12 }) }),
    fc.record({ kind: fc.constant('sync'), offset: fc.constant(0) })
  )
  const run = async (steps: readonly { kind: string; offset: number }[], seed: number): Promise<void> => {
    const disk = newDisk({ syncs: 'manual' })
    disk.makeDirectory(DIRECTORY)
    disk.syncDirectory('/data')
    const start = new LogStart(disk, DIRECTORY, 0)
    let promised = 0
    let wanted = 0
    let resets = 0
    for (const { kind, offset } of steps) {
      const before = resets
      if (kind === 'sync') disk.completeSyncs(1)
      else if (kind === 'reset') {
        start.reset(offset)
        resets++
        promised = wanted = offset
      } else {
        wanted = Math.max(wanted, offset)
        if (kind === 'store')
          void done(start.store(offset)).then(() => before === resets && (promised = Math.max(promised, offset)))
        else if (offset > start.offset) {
          start.raise(offset)
          promised = Math.max(promised, offset)
          expect(start.offset).toBe(offset)
        }
      }
      await settled()
    }
    disk.crash({ choice: { kind: 'random', index: seed } })
    const { offset, problem } = readLogStart(disk, DIRECTORY)
    expect(problem).toBeNull()
    expect(offset ?? 0).toBeGreaterThanOrEqual(promised)
    expect(offset ?? 0).toBeLessThanOrEqual(wanted)
  }
  await fc.assert(fc.property(fc.array(step, { maxLength: 14 }), fc.nat(), run), { numRuns: 400 })
})

test('a prepared deletion waits for nothing, and a log that was closed meanwhile keeps its files as they are', async () => {
  // The test renames the directory during an fsync, which Windows does not allow.
  const disk = newDisk({ syncs: 'manual', platform: 'linux' })
  const { log, fatal } = openLog(disk)
  for (let i = 0; i < 3; i++) append(log)
  log.activeSegment.syncNow()
  const prepared = done(log.prepareDeletion(2))
  while (disk.pendingSyncs > 0) {
    disk.completeSyncs()
    await settled()
  }
  await prepared
  const { sync, syncDirectory } = { ...disk.counts }
  log.deleteRecordsBefore(2)
  expect([log.logStartOffset, disk.counts]).toEqual([2, expect.objectContaining({ sync, syncDirectory })])
  void done(log.prepareDeletion(3))
  log.closeUnclean()
  disk.rename(DIRECTORY, '/data/gone')
  disk.completeSyncs()
  await settled()
  expect([readLogStart(disk, '/data/gone').offset, fatal]).toEqual([2, []])
})

test('a full disk skips the preparation, and a failed fsync is fatal', async () => {
  const disk = newDisk()
  const { log, fatal } = openLog(disk)
  for (let i = 0; i < 3; i++) append(log)
  disk.failNext('write', { code: 'ENOSPC', path: 'log-start' })
  await done(log.prepareDeletion(2))
  expect([log.logStartOffset, fatal]).toEqual([0, []])
  disk.failNext('sync', { code: 'EIO', path: 'log-start' })
  await done(log.prepareDeletion(2))
  expect(fatal.map(({ code }) => code)).toEqual(['EIO'])
})

test('a log that loses its batches after a deletion still knows the leader epoch of the deleted records', async () => {
  for (let index = 0; index < 20; index++) {
    const disk = newDisk()
    const { log } = openLog(disk)
    for (let i = 0; i < 3; i++) append(log)
    log.activeSegment.syncNow()
    await done(log.prepareDeletion(2))
    disk.crash({ choice: { kind: 'random', index } })
    withFile(disk, `${DIRECTORY}/${'0'.repeat(20)}.log`, { create: true }, file => file.truncate(0))
    const { logEndOffset, latestEpoch } = openLog(disk).log
    expect([logEndOffset, latestEpoch]).toEqual([2, log.latestEpoch])
  }
})

function logOfFive() {
  const disk = newDisk()
  const { log } = openLog(disk)
  for (let i = 0; i < 5; i++) append(log)
  log.activeSegment.syncNow()
  return { disk, log }
}

test('a failed preparation leaves no temporary file', async () => {
  const { disk, log } = logOfFive()
  disk.failNext('write', { code: 'ENOSPC', path: 'log-start' })
  await done(log.prepareDeletion(2))
  expect(disk.list(DIRECTORY).filter(({ name }) => name.endsWith('.tmp'))).toEqual([])
})

test('a truncation that cancels a prepared deletion keeps a copy of the log start offset', async () => {
  const { disk, log } = logOfFive()
  log.deleteRecordsBefore(1)
  log.copyLogStart()
  await done(log.background.storeLogStart(3, true))
  log.truncateTo(4)
  disk.crash()
  expect(readLogStart(disk, DIRECTORY, LOG_START_COPY).offset).toBe(1)
})

test('a deletion is durable after a revert that failed once it had replaced the file', async () => {
  const { disk, log } = logOfFive()
  await done(log.prepareDeletion(3))
  disk.failNext('syncDirectory', { code: 'EMFILE' })
  expect(() => log.background.revertUnappliedLogStart()).toThrow('EMFILE')
  await done(log.prepareDeletion(3))
  log.deleteRecordsBefore(3)
  expect(readLogStart(disk, DIRECTORY).offset).toBe(3)
})

test('a deletion that is still being prepared is not reverted', async () => {
  const { disk, log } = logOfFive()
  for (const fsync of log.prepareDeletion(3)) {
    log.background.revertUnappliedLogStart()
    await fsync()
  }
  expect(readLogStart(disk, DIRECTORY).offset).toBe(3)
})
