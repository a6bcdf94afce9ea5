import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { AppendError, type Log, OpenFiles } from '../../src/index.ts'
import type { OpenFile } from '../../src/segment/open-files.ts'
import { append, newDisk, openLog, readAll, settle } from '../helpers.ts'

class Held implements OpenFile {
  newer: OpenFile | null = null
  older: OpenFile | null = null
  isOpen = false
  readonly #files: OpenFiles
  readonly #isClean: () => boolean

  constructor(files: OpenFiles, isClean: () => boolean) {
    this.#files = files
    this.#isClean = isClean
  }

  use(): void {
    if (this.isOpen) return this.#files.used(this)
    this.isOpen = true
    this.#files.opened(this)
  }

  tryEvict(): boolean {
    if (!this.#isClean()) return false
    this.close()
    return true
  }

  close(): void {
    this.isOpen = false
    this.#files.closed(this)
  }
}

test('the least recently used files are closed, and only as many as are too many', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 5 }), fc.array(fc.nat(9), { maxLength: 60 }), (max, uses) => {
      const files = new OpenFiles(max)
      const all = Array.from({ length: 10 }, () => new Held(files, () => true))
      let order: number[] = []
      for (const use of uses) {
        all[use]?.use()
        order = [use, ...order.filter(each => each !== use)].slice(0, max)
        expect(all.flatMap((file, i) => (file.isOpen ? [i] : []))).toEqual([...order].sort((a, b) => a - b))
        expect(files.count).toBe(order.length)
      }
    })
  )
})

test('a file that cannot be closed is skipped, even if that exceeds the limit', () => {
  const files = new OpenFiles(2)
  const busy = new Held(files, () => false)
  const free = new Held(files, () => true)
  const third = new Held(files, () => true)
  busy.use()
  free.use()
  third.use()
  expect([busy.isOpen, free.isOpen, third.isOpen]).toEqual([true, false, true])
  const alsoBusy = Array.from({ length: 3 }, () => new Held(files, () => false))
  for (const file of alsoBusy) file.use()
  expect(files.count).toBe(4)
})

test('many logs share few descriptors and lose nothing by it', async () => {
  const disk = newDisk()
  const openFiles = new OpenFiles(8)
  const logs: Log[] = []
  for (let i = 0; i < 40; i++) logs.push(openLog(disk, { openFiles, directory: `/data/many-${i}` }).log)
  expect(disk.openFiles).toBe(8)
  for (let round = 0; round < 30; round++) {
    for (const log of logs) {
      append(log, { valueBytes: 100, tag: round })
      log.requestSync()
      await settle()
    }
    expect(disk.openFiles).toBeLessThanOrEqual(9)
  }
  for (const log of logs) {
    expect([log.durableEndOffset, log.segmentCount]).toEqual([30, 3])
    expect(readAll(log).length).toBe(log.sizeBytes)
  }
})

test('a handle with unsynced writes stays open until an fsync has covered them', async () => {
  const disk = newDisk({ syncs: 'manual' })
  const openFiles = new OpenFiles(1)
  const first = openLog(disk, { openFiles, directory: '/data/first-0' }).log
  append(first)
  const second = openLog(disk, { openFiles, directory: '/data/second-0' }).log
  expect([disk.openFiles, disk.pendingSyncs]).toEqual([2, 1])
  disk.completeSyncs()
  await settle()
  readAll(second)
  append(second)
  openLog(disk, { openFiles, directory: '/data/third-0' })
  expect(first.durableEndOffset).toBe(1)
  expect(disk.openFiles).toBe(2)
})

test('without a descriptor another file is closed; when none can be, the batch is rejected and nothing else', () => {
  const disk = newDisk()
  const openFiles = new OpenFiles(1)
  const [first, second] = ['first-0', 'second-0'].map(
    name => openLog(disk, { openFiles, directory: `/data/${name}` }).log
  ) as [Log, Log]
  expect(disk.openFiles).toBe(1)
  disk.failNext('open', { code: 'EMFILE', path: 'first-0' })
  expect(append(first).baseOffset).toBe(0)
  // The file has unsynced writes now, and stays open.
  const heal = disk.failAlways('open', { code: 'EMFILE', path: '.log' })
  expect(() => append(second)).toThrow(AppendError)
  expect([second.isFailed, second.logEndOffset]).toEqual([false, 0])
  heal()
  expect(append(second).baseOffset).toBe(0)
})

test.for(['open', 'read', 'write'] as const)('a recovery that fails to %s any one file leaves none open', operation => {
  const failures = []
  for (const path of ['00.log', '00.index', '00.txnindex', '.snapshot', '.log', 'leader-epoch']) {
    const disk = newDisk()
    const { log } = openLog(disk)
    while (log.segmentCount < 3) append(log)
    disk.kill()
    for (const { name } of disk.list(log.directory))
      if (/snapshot|epoch/.test(name)) disk.unlink(`${log.directory}/${name}`)
    // With room for one file, the recovery also tries to evict its own unsynced segment.
    const openFiles = new OpenFiles(1)
    disk.failAlways(operation, { code: operation === 'open' ? 'EMFILE' : 'EIO', path })
    try {
      openLog(disk, { openFiles, syncsLater: true })
    } catch (error) {
      failures.push([(error as Error).name, openFiles.count])
    }
  }
  expect(new Set(failures.map(String))).toEqual(new Set(['DiskError,0']))
})
