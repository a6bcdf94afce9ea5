import { readWhole } from '@streambus/base'
import { readRecords, walkBatches } from '@streambus/protocol/records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { type Log, LogDirectory } from '../../src/index.ts'
import { entryBytes, FrameBuilder, type GenerationEnd, readGeneration } from '../../src/journal/journal-frame.ts'
import { append, newDisk, openLog, readAll, SMALL } from '../helpers.ts'
import { twoLogs } from './two-logs.ts'

const NAMES = ['a', 'b', 'c', 'd'] as const

/** Several logs in one directory, each with its expected contents. */
class Logs {
  readonly disk: MemoryDisk
  clock = new ManualClock()
  directory: LogDirectory
  readonly #generationBytes: number
  readonly #logs = new Map<string, Log>()
  /** Timestamps of the records that are in each log, and how many of them were reported as durable. */
  readonly #written = new Map<string, number[]>(NAMES.map(name => [name, []]))
  readonly #acknowledged = new Map<string, number>()
  #nextMs = 1
  /** The journal's write that waits for the end of the event loop turn. */
  #deferred: (() => void)[] = []

  constructor(generationBytes: number) {
    this.#generationBytes = generationBytes
    this.disk = newDisk({ syncs: 'manual' })
    this.directory = LogDirectory.open(this.disk, '/data')
    this.#openAll()
  }

  append(name: string): void {
    const timestamp = this.#nextMs++
    append(this.#log(name), { timestamps: [timestamp] })
    this.#written.get(name)?.push(timestamp)
  }

  requestSync(name: string): void {
    this.#log(name).requestSync()
  }

  endTurn(): void {
    for (const write of this.#deferred.splice(0)) write()
  }

  cut(name: string, count: number): void {
    const written = this.#written.get(name) as number[]
    const left = Math.max(0, written.length - count)
    this.#log(name).truncateTo(left)
    written.splice(left)
    this.#acknowledged.set(name, Math.min(left, this.#acknowledged.get(name) ?? 0))
  }

  /** The topic is deleted, and one of the same name created. */
  replace(name: string): void {
    this.#log(name).closeUnclean()
    const path = this.directory.partitionPath(name, 0)
    this.disk.removeDirectory(path)
    this.disk.syncDirectory('/data')
    this.directory.forgetCheckpoints([{ topic: name, partition: 0 }])
    this.#written.set(name, [])
    this.#acknowledged.set(name, 0)
    this.#open(name)
  }

  checkpoint(): void {
    this.directory.journal.rotate()
    const logs = NAMES.map(topic => {
      const { recoveryPoint, logStartOffset } = this.#log(topic)
      return { topic, partition: 0, recoveryPoint, logStartOffset }
    })
    this.directory.saveCheckpoints(logs)
  }

  /** After the restart, durable records must be present and truncated records absent. */
  restart(end: () => void): void {
    for (const name of NAMES) this.#acknowledged.set(name, this.#log(name).durableEndOffset)
    end()
    this.directory = LogDirectory.open(this.disk, '/data')
    this.#openAll()
    for (const name of NAMES) {
      const found = this.contents(name)
      const written = this.#written.get(name) as number[]
      expect(found).toEqual(written.slice(0, found.length))
      expect(found.length).toBeGreaterThanOrEqual(this.#acknowledged.get(name) as number)
      written.splice(found.length)
    }
  }

  stopClean(): void {
    for (const name of NAMES) this.#log(name).closeClean()
    this.checkpoint()
    this.directory.markClean(1)
    this.directory.release()
  }

  contents(name: string): number[] {
    const found: number[] = []
    const bytes = readAll(this.#log(name))
    walkBatches(bytes, (at, size) => {
      for (const { timestamp } of readRecords(bytes.subarray(at, at + size))) found.push(timestamp)
    })
    return found
  }

  #log(name: string): Log {
    return this.#logs.get(name) as Log
  }

  #openAll(): void {
    this.#deferred = []
    this.clock = new ManualClock()
    this.directory.journal.paceWith(this.clock)
    this.directory.journal.limitGenerationTo(this.#generationBytes)
    this.directory.journal.batchWith(write => void this.#deferred.push(write))
    for (const name of NAMES) this.#open(name)
  }

  #open(name: string): void {
    const { directory } = this
    const opened = openLog(this.disk, {
      directory: directory.partitionPath(name, 0),
      config: SMALL,
      cleanStart: directory.cleanStart,
      ...directory.checkpointOf(name, 0),
      lowerRecoveryPoint: offset => directory.lowerCheckpoints(name, 0, offset),
      journal: directory.journal
    })
    this.#logs.set(name, opened.log)
  }
}

const anyName = fc.constantFrom(...NAMES)
const anyStep: fc.Arbitrary<(logs: Logs) => void> = fc.oneof(
  {
    weight: 12,
    arbitrary: anyName.map(name => (logs: Logs) => {
      logs.append(name)
      logs.requestSync(name)
    })
  },
  { weight: 2, arbitrary: anyName.map(name => (logs: Logs) => logs.append(name)) },
  { weight: 3, arbitrary: fc.constant((logs: Logs) => logs.clock.advance(200)) },
  { weight: 8, arbitrary: fc.constant((logs: Logs) => logs.endTurn()) },
  { weight: 6, arbitrary: fc.constant((logs: Logs) => logs.disk.completeSyncs(1)) },
  { weight: 2, arbitrary: fc.constant((logs: Logs) => logs.disk.completeSyncs()) },
  { weight: 2, arbitrary: fc.constant((logs: Logs) => logs.checkpoint()) },
  {
    weight: 2,
    arbitrary: fc.tuple(anyName, fc.nat(6)).map(
      ([name, count]) =>
        (logs: Logs) =>
          logs.cut(name, count)
    )
  },
  { weight: 1, arbitrary: anyName.map(name => (logs: Logs) => logs.replace(name)) },
  { weight: 1, arbitrary: fc.constant((logs: Logs) => logs.restart(() => logs.disk.kill())) },
  { weight: 1, arbitrary: fc.constant((logs: Logs) => logs.restart(() => logs.stopClean())) },
  {
    weight: 2,
    arbitrary: fc.nat().map(index => (logs: Logs) => {
      logs.restart(() => logs.disk.crash({ choice: { kind: 'random', index } }))
    })
  }
)

test('logs that share a journal keep their durable records, and truncated records never reappear', async () => {
  const steps = fc.array(anyStep, { minLength: 1, maxLength: 80, size: 'max' })
  await fc.assert(
    fc.property(steps, fc.constantFrom(100, 400, 1 << 20), (all, generationBytes) => {
      const logs = new Logs(generationBytes)
      for (const step of all) step(logs)
      logs.restart(() => logs.disk.crash())
    }),
    { numRuns: 300 }
  )
})

test('what logs write during an fsync becomes durable with the next one, all together', () => {
  const { disk, first, second, write } = twoLogs()
  write(first)
  write(first)
  write(second)
  expect(disk.pendingSyncs).toBe(1)
  disk.completeSyncs(1)
  expect([first.durableEndOffset, second.durableEndOffset, disk.pendingSyncs]).toEqual([1, 0, 1])
  disk.completeSyncs(1)
  expect([first.durableEndOffset, second.durableEndOffset, disk.pendingSyncs]).toEqual([2, 1, 0])
})

test('the writes of one event loop turn share one fsync', () => {
  const { disk, directory, first, second, write, reopened } = twoLogs()
  const deferred: (() => void)[] = []
  directory.journal.batchWith(run => void deferred.push(run))
  for (const log of [first, second, first]) write(log)
  expect([deferred.length, disk.pendingSyncs]).toEqual([1, 0])
  deferred[0]?.()
  write(second)
  disk.completeSyncs(1)
  expect([first.durableEndOffset, second.durableEndOffset, first.unsyncedSinceMs]).toEqual([2, 1, -1])
  disk.crash()
  expect(reopened('a').logEndOffset).toBe(2)
})

/** `first` waits for the end of the event loop turn with one record, and has requested an fsync of a second one. */
function waitingLog() {
  const logs = twoLogs()
  const deferred: (() => void)[] = []
  logs.directory.journal.batchWith(run => void deferred.push(run))
  logs.write(logs.first)
  logs.write(logs.first)
  return { ...logs, endTurn: () => deferred.shift()?.() }
}

test('planted: an extended journal entry lacks the later writes that it reports as durable', () => {
  const { disk, first, endTurn, reopened } = waitingLog()
  endTurn()
  disk.completeSyncs(1)
  expect(first.durableEndOffset).toBe(2)
  disk.crash()
  expect(reopened('a').logEndOffset).toBe(2)
})

test('planted: a journal entry is extended after its frame was written', () => {
  const { disk, first, write, endTurn, reopened } = waitingLog()
  endTurn()
  write(first)
  disk.completeSyncs(1)
  const { durableEndOffset } = first
  disk.crash()
  expect([durableEndOffset, reopened('a').logEndOffset]).toEqual([2, 2])
})

test('planted: a log that outgrew its journal entry is reported as durable without an fsync', () => {
  const { disk, directory, write, reopened } = twoLogs()
  const { journal } = directory
  const config = { ...SMALL, segmentBytes: 1 << 20 }
  const { log } = openLog(disk, { directory: '/data/c-0', journal, config })
  const deferred: (() => void)[] = []
  journal.batchWith(run => void deferred.push(run))
  write(log)
  append(log, { valueBytes: 40_000 })
  log.requestSync()
  deferred[0]?.()
  disk.completeSyncs()
  const { logEndOffset, durableEndOffset } = log
  disk.crash()
  expect([durableEndOffset, reopened('c').logEndOffset]).toEqual([logEndOffset, logEndOffset])
})

test('a deferred frame does not touch the disk after the journal was closed', () => {
  const { disk, directory, first, endTurn } = waitingLog()
  directory.journal.rotate()
  first.closeUnclean()
  directory.release()
  const counts = { ...disk.counts }
  endTurn()
  expect([disk.counts, disk.pendingSyncs]).toEqual([counts, 0])
})

test('a log that outgrows its entry while it waits fsyncs its own file instead, once', () => {
  const { disk, directory, write } = twoLogs()
  const { journal } = directory
  const config = { ...SMALL, segmentBytes: 1 << 20 }
  const { log } = openLog(disk, { directory: '/data/c-0', journal, config })
  const deferred: (() => void)[] = []
  journal.batchWith(run => void deferred.push(run))
  write(log)
  append(log, { valueBytes: 40_000 })
  log.requestSync()
  deferred[0]?.()
  disk.completeSyncs(1)
  expect([log.durableEndOffset, disk.pendingSyncs, journal.has('c-0')]).toEqual([log.logEndOffset, 0, false])
})

test('planted: the journal restores truncated records', () => {
  for (const turns of [0, 1, 2, 3]) {
    const { disk, directory, first, second, write, reopened } = twoLogs()
    write(first)
    disk.completeSyncs()
    write(first)
    disk.completeSyncs()
    directory.journal.rotate()
    disk.completeSyncs()
    first.truncateTo(1)
    for (let i = 0; i < turns; i++) {
      directory.journal.rotate()
      disk.completeSyncs()
    }
    write(second)
    disk.completeSyncs()
    disk.crash()
    expect(reopened('a').logEndOffset).toBe(1)
  }
})

test('planted: a file of the journal is used again before the logs in it are synced', () => {
  const { disk, directory, first, second, write, reopened } = twoLogs()
  write(first)
  disk.completeSyncs()
  const endStall = disk.stallSyncs('a-0')
  for (let i = 0; i < 3; i++) {
    directory.journal.rotate()
    write(second)
    disk.completeSyncs()
  }
  disk.crash()
  expect([reopened('a').logEndOffset, second.durableEndOffset]).toEqual([1, 3])
  endStall()
})

test('a large write fsyncs its own segment, as do all writes when the journal finds the disk full', () => {
  const { disk, first, second, write } = twoLogs()
  for (let i = 0; i < 40; i++) append(first, { valueBytes: 1000 })
  first.requestSync()
  disk.completeSyncs()
  disk.failNext('write', { code: 'ENOSPC', path: '.journal' })
  write(second)
  disk.completeSyncs()
  expect([first.durableEndOffset, second.durableEndOffset]).toEqual([first.logEndOffset, 1])
})

test('a failed journal fsync is fatal', () => {
  const disk = newDisk({ syncs: 'manual' })
  const { journal, path } = LogDirectory.open(disk, '/data')
  const { log, fatal } = openLog(disk, { directory: `${path}/a-0`, journal })
  disk.failNext('sync', { code: 'EIO', path: '.journal' })
  append(log)
  log.requestSync()
  disk.completeSyncs()
  expect([fatal.map(({ code }) => code), log.durableEndOffset]).toEqual([['EIO'], 0])
})

test('planted: records that startup has restored from the journal count as fsynced', () => {
  const { disk, directory, first, write } = twoLogs()
  write(first)
  disk.completeSyncs()
  directory.saveCheckpoints([{ topic: 'a', partition: 0, recoveryPoint: first.recoveryPoint, logStartOffset: 0 }])
  disk.crash()
  const again = LogDirectory.open(disk, '/data')
  const open = (name: string): Log => {
    const place = { directory: `/data/${name}-0`, journal: again.journal, ...again.checkpointOf(name, 0) }
    return openLog(disk, place).log
  }
  const [restored, other] = [open('a'), open('b')]
  expect(restored.logEndOffset).toBe(1)
  for (let i = 0; i < 3; i++) {
    again.journal.rotate()
    write(other)
    disk.completeSyncs()
  }
  disk.crash()
  const last = LogDirectory.open(disk, '/data')
  expect(openLog(disk, { directory: '/data/a-0', journal: last.journal }).log.logEndOffset).toBe(1)
})

test('a frame is valid only after its original predecessor', () => {
  const builder = new FrameBuilder()
  const build = (name: string, end: GenerationEnd) => {
    builder.begin(entryBytes(name, 0))
    builder.addInvalidation(name)
    const { bytes, crc } = builder.finish(end)
    return { bytes: Buffer.from(bytes), end: { ...end, endBytes: end.endBytes + bytes.length, lastCrc: crc } }
  }
  const start = { generation: 1, endBytes: 0, lastCrc: 0 }
  const [lost, instead] = [build('a', start), build('b', start)]
  const survivor = build('c', lost.end)
  const namesIn = (...frames: readonly { readonly bytes: Buffer }[]): string[] =>
    Array.from(readGeneration(Buffer.concat(frames.map(({ bytes }) => bytes))).entries, ({ name }) => name)
  expect([namesIn(lost, survivor), namesIn(instead, survivor)]).toEqual([['a', 'c'], ['b']])
})

test('the files rotate again after a crash', () => {
  const { disk, directory, first, second, write } = twoLogs()
  for (const log of [first, second]) {
    write(log)
    disk.completeSyncs()
    directory.journal.rotate()
    disk.completeSyncs()
  }
  disk.kill()
  const { journal } = LogDirectory.open(disk, '/data')
  const logs = ['a', 'b', 'other'].map(name => openLog(disk, { directory: `/data/${name}-0`, journal }).log)
  const sizes = (): (number | null)[] => ['.journal-0', '.journal-1'].map(name => disk.sizeOf(`/data/${name}`))
  const before = sizes()
  for (let i = 0; i < 24; i++) {
    for (const log of logs) append(log, { valueBytes: 300 })
    for (const log of logs) log.requestSync()
    for (let syncs = 0; syncs < 3; syncs++) disk.completeSyncs()
    journal.rotate()
    disk.completeSyncs()
  }
  expect(sizes().map((size, i) => (size ?? 0) > (before[i] ?? 0))).toEqual([true, true])
})

test('a corrupt frame loses only its own entries, and is reported', () => {
  const { disk, directory, first, second, write, reopened } = twoLogs()
  for (const log of [first, second]) {
    write(log)
    disk.completeSyncs()
  }
  expect(directory.ignored).toEqual([])
  disk.crash()
  const bytes = readWhole(disk, '/data/.journal-1')
  disk.flipBit('/data/.journal-1', bytes.indexOf('a-0') + 10, 0)
  expect(LogDirectory.open(disk, '/data').ignored.map(({ path }) => path)).toEqual(['/data/.journal-1'])
  disk.kill()
  expect([reopened('a').logEndOffset, openedIn(disk, 'b').logEndOffset]).toEqual([0, 1])
})

/** Opens a log without opening its directory again. */
function openedIn(disk: MemoryDisk, name: string): Log {
  return openLog(disk, { directory: `/data/${name}-0` }).log
}

test('shutdown keeps the journal if an unopened log cannot be fsynced', () => {
  const { disk, first, write } = twoLogs()
  write(first)
  disk.completeSyncs()
  disk.crash()
  const start = () => LogDirectory.open(disk, '/data')
  const broken = start()
  const end = disk.failAlways('sync', { code: 'EIO', path: 'a-0' })
  broken.markClean(1)
  broken.release()
  expect([disk.exists('/data/.journal-1'), disk.exists('/data/.kafka_cleanshutdown')]).toEqual([true, false])
  end()
  const mended = start()
  mended.markClean(1)
  mended.release()
  expect(disk.exists('/data/.journal-1')).toBe(false)
  disk.crash()
  expect(openedIn(disk, 'a').logEndOffset).toBe(1)
})

test('a file that cannot be opened fails the replay, so that its journaled records are not lost', () => {
  const { disk, first, second, write, reopened } = twoLogs()
  for (const log of [first, second]) {
    write(log)
    disk.completeSyncs()
  }
  disk.crash()
  disk.failNext('open', { code: 'EACCES', path: 'a-0/' })
  expect(() => reopened('b')).toThrow(/journal has acknowledged records for .*a-0.*EACCES.*move its directory away/)
  expect(reopened('a').logEndOffset).toBe(1)
})

test('a log whose files were removed is recreated, and the journal does not overwrite its records', () => {
  const { disk, first, write, reopened } = twoLogs()
  for (let i = 0; i < 3; i++) {
    write(first)
    disk.completeSyncs()
  }
  disk.kill()
  const path = '/data/a-0/00000000000000000000.log'
  const { journal } = LogDirectory.open(disk, '/data')
  disk.unlink(path)
  const recreated = openLog(disk, { directory: '/data/a-0', journal }).log
  // Its records are only in its own file.
  disk.failNext('write', { code: 'ENOSPC', path: '.journal' })
  append(recreated, { valueBytes: 700 })
  recreated.requestSync()
  disk.completeSyncs()
  const records = readAll(recreated)
  disk.kill()
  expect(readAll(reopened('a')).equals(records)).toBe(true)
})

test('entries are not replayed into an older segment if the newest is missing', () => {
  const { disk, first, write } = twoLogs()
  write(first)
  disk.completeSyncs()
  const firstBytes = first.sizeBytes
  write(first)
  disk.completeSyncs()
  while (first.segmentCount < 2) append(first, { valueBytes: 100 })
  write(first)
  disk.completeSyncs()
  const newest = disk.list('/data/a-0').findLast(({ name }) => name.endsWith('.log'))?.name
  disk.crash()
  const older = `/data/a-0/00000000000000000000.log`
  // Shorten the segment, as compaction may.
  disk.open(older).truncate(firstBytes)
  disk.unlink(`/data/a-0/${newest}`)
  LogDirectory.open(disk, '/data')
  expect(readWhole(disk, older).length).toBe(firstBytes)
})

test('a log that is closed and deleted while others fsync their files is left alone', () => {
  const { disk, directory, write } = twoLogs()
  const { journal } = directory
  const names = Array.from({ length: 8 }, (_, i) => `/data/many-${i}`)
  const logs = names.map(path => openLog(disk, { directory: path, journal }).log)
  for (const log of logs) write(log)
  const completeAll = (): void => {
    while (disk.pendingSyncs > 0) disk.completeSyncs()
  }
  completeAll()
  journal.rotate()
  expect(disk.pendingSyncs).toBe(4)
  const last = logs.at(-1) as Log
  last.closeUnclean()
  disk.rename('/data/many-7', '/data/many-7-delete')
  completeAll()
  expect(logs.slice(0, -1).map(log => log.activeSegment.isSynced)).toEqual(Array.from({ length: 7 }, () => true))
})

test('the number of logs with unsynced segments is limited', () => {
  const { disk, directory, first, write } = twoLogs()
  directory.journal.limitTo(1)
  write(first)
  disk.completeSyncs()
  expect([first.durableEndOffset, first.activeSegment.isSynced, directory.journal.has('a-0')]).toEqual([1, true, false])
})

test('logs queued for the journal count towards the limit', () => {
  const { disk, directory, first, second, write } = twoLogs()
  const { journal } = directory
  const third = openLog(disk, { directory: '/data/c-0', journal }).log
  journal.limitTo(3)
  for (const log of [first, second, third]) write(log)
  disk.completeSyncs()
  disk.completeSyncs()
  expect(['a-0', 'b-0', 'c-0'].map(name => journal.has(name))).toEqual([true, true, false])
  expect([third.durableEndOffset, third.activeSegment.isSynced]).toEqual([1, true])
})

test('a frame that enters a new block of the journal file writes all of that block', () => {
  const disk = newDisk({ syncs: 'manual' })
  const writes: { from: number; until: number }[] = []
  const open = disk.open.bind(disk)
  disk.open = (path, options) => {
    const file = open(path, options)
    const write = file.write.bind(file)
    file.write = (parts, from) => {
      const isFrame = path.includes('.journal') && parts[0]?.[0] !== 0
      if (isFrame) writes.push({ from, until: parts.reduce((end, part) => end + part.length, from) })
      write(parts, from)
    }
    return file
  }
  const { log } = openLog(disk, { directory: '/data/a-0', journal: LogDirectory.open(disk, '/data').journal })
  for (let i = 0; i < 200; i++) {
    append(log)
    log.requestSync()
    disk.completeSyncs()
  }
  const entering = writes.slice(1).filter(({ from, until }) => Math.ceil(from / 4096) < Math.ceil(until / 4096))
  expect(entering.length).toBeGreaterThan(2)
  expect(entering.filter(({ until }) => until % 4096 !== 0)).toEqual([])
})

test('before shutdown, the logs fsync their segments concurrently', async () => {
  const { disk, directory, first, second, write } = twoLogs()
  for (const log of [first, second]) {
    write(log)
    disk.completeSyncs()
  }
  const settled = directory.journal.flushLogs()
  expect(disk.pendingSyncs).toBeGreaterThan(1)
  disk.completeSyncs()
  await settled
  expect([first, second].map(log => log.activeSegment.isSynced)).toEqual([true, true])
})
