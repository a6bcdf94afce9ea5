import { DiskError } from '@streambus/base'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import { RecordBatchBuilder, readRecords, walkBatches } from '@streambus/protocol/records'
import { BALLAST_BYTES, LOG_CONFIG_DEFAULTS, type Log } from '@streambus/storage-log'
import { MemoryDisk, SeededPrng, tempDir } from '@streambus/testkit'
import { expect, test } from 'vitest'
import {
  type CleanerReporter,
  LogCleaner,
  type LogCleanerOptions
} from '../../../../src/replica/log-dirs/cleaner/cleaner.ts'
import { inlineRunner } from '../../../../src/replica/log-dirs/cleaner/inline-runner.ts'
import { CompactionFailed, type CompactionRunner } from '../../../../src/replica/log-dirs/cleaner/runner.ts'
import { WorkerRunner } from '../../../../src/replica/log-dirs/cleaner/worker-runner.ts'
import { spareBytesIn } from '../../../../src/replica/log-dirs/space-watch.ts'
import { TOPIC_DEFAULTS } from '../../../bare-broker.ts'
import { type DataPlane, openDataPlane } from '../../../data-plane.ts'
import { strictTasks } from '../../../strict-tasks.ts'

const COMPACTED = {
  ...TOPIC_DEFAULTS,
  isCompacted: true,
  retentionDeletes: false,
  log: { ...LOG_CONFIG_DEFAULTS, segmentBytes: 2000, retentionMs: -1 }
}
const BACKOFF_MS = 15_000

function keyed(key: string, value: string | null): Buffer {
  const record = { key: Buffer.from(key), value: value === null ? null : Buffer.from(value), headers: [] }
  return new RecordBatchBuilder().append({ ...record, timestamp: 1_700_000_000_000 }).build()
}

async function openCompacted(): Promise<DataPlane> {
  const plane = await openDataPlane({ settings: COMPACTED })
  await plane.createTopic('orders')
  return plane
}

function fill(plane: DataPlane, rounds = 40): void {
  const partition = plane.partitions.find('orders', 0)
  for (let i = 0; i < rounds; i++) {
    for (const key of ['a', 'b', 'c'])
      plane.leader('orders').appendFromClient(keyed(key, `${key}${i} ${'.'.repeat(60)}`), 11)
  }
  partition?.log.requestSync()
}

function contents(log: Log): string[] {
  const found: string[] = []
  for (let offset = log.logStartOffset; offset < log.logEndOffset;) {
    const read = log.read({ fromOffset: offset, untilOffset: log.logEndOffset, bytesMax: 10_000, minOneBatch: true })
    if (read.buffer === null) break
    const { buffer } = read
    walkBatches(buffer, (at, size) => {
      for (const { key, value } of readRecords(buffer.subarray(at, at + size)))
        found.push(`${String(key)}=${String(value)}`)
    })
    offset = read.nextOffset
    read.release()
  }
  return found
}

/** The last value of each key, as a consumer of the whole log sees it. */
function latest(log: Log): Map<string, string> {
  return new Map(contents(log).map(each => each.split('=') as [string, string]))
}

interface Seen {
  readonly compacted: string[]
  readonly failed: [string, number][]
  readonly fatal: DiskError[]
  uncleanable: number
}

function cleanerOf(plane: DataPlane, options: Partial<LogCleanerOptions> = {}) {
  const seen: Seen = { compacted: [], failed: [], fatal: [], uncleanable: 0 }
  const reporter: CleanerReporter = {
    compacted: ({ topic, index }) => seen.compacted.push(`${topic}-${index}`),
    failed: (_partition, error, retryMs) => seen.failed.push([error.message, retryMs]),
    uncleanable: count => void (seen.uncleanable = count),
    scanned: () => {},
    started: () => {},
    ended: () => {}
  }
  const cleaner = new LogCleaner({
    tasks: strictTasks(plane.clock),
    clock: plane.clock,
    prng: new SeededPrng(1),
    partitions: plane.partitions,
    directories: [plane.directory],
    runner: inlineRunner(plane.disk, plane.clock),
    isStalled: () => false,
    isOutOfSpace: () => false,
    spareBytes: () => 1 << 20,
    ageNowMs: () => plane.clock.wallMs(),
    settings: () => ({
      backoffMs: BACKOFF_MS,
      dedupeBufferBytes: 1 << 20,
      ioBufferBytes: 1 << 16,
      bytesPerSecond: Number.POSITIVE_INFINITY
    }),
    reporter,
    onFatal: error => seen.fatal.push(error),
    ...options
  })
  const pass = async (): Promise<void> => {
    plane.clock.advance(BACKOFF_MS)
    await plane.settle()
  }
  return { cleaner, seen, pass }
}

test('a dirty log is compacted after the backoff, and again only when it is dirty again', async () => {
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  const log = plane.partitions.find('orders', 0)?.log as Log
  const [before, bytes] = [latest(log), log.sizeBytes]
  const { cleaner, seen, pass } = cleanerOf(plane)
  cleaner.start()
  await pass()
  expect(seen).toMatchObject({ compacted: ['orders-0'], failed: [] })
  expect(latest(log)).toEqual(before)
  expect(log.sizeBytes).toBeLessThan(bytes / 2)
  expect(plane.directory.firstDirtyOffsetOf('orders', 0)).toBe(log.activeSegment.baseOffset)
  await pass()
  expect(seen.compacted.length).toBe(1)
  fill(plane)
  await plane.settle()
  await pass()
  expect(seen.compacted.length).toBe(2)
  await cleaner.stop()
})

test('on a full disk a log is compacted at any dirty ratio, in the space of the ballast', async () => {
  const settings = { ...COMPACTED, log: { ...COMPACTED.log, segmentBytes: 100_000, minCleanableDirtyRatio: 1 } }
  const plane = await openDataPlane({ settings, disk: new MemoryDisk({ capacityBytes: 8 << 20 }) })
  await plane.createTopic('orders')
  for (let i = 0; i < 2_000; i++) {
    plane.leader('orders').appendFromClient(keyed(`${i % 900}`, `${i}`.padEnd(1_000)), 11)
    // A log stops rolling while too many of its rolls wait for the disk.
    if (i % 500 === 0) await plane.settle()
  }
  const log = plane.partitions.find('orders', 0)?.log as Log
  log.requestSync()
  await plane.settle()
  const before = latest(log)
  expect(plane.directory.ballast.allocate()).toBe(true)
  plane.disk.open('/filler', { create: true }).write([Buffer.alloc(plane.disk.availableBytes())], 0)
  const spareBytes: LogCleanerOptions['spareBytes'] = directory => spareBytesIn(plane.disk, directory)
  const { cleaner, seen, pass } = cleanerOf(plane, { isOutOfSpace: () => true, spareBytes })
  cleaner.start()
  await pass()
  expect([seen.failed, seen.fatal, latest(log)]).toEqual([[], [], before])
  expect(plane.disk.availableBytes()).toBeGreaterThan(2 * BALLAST_BYTES)
  expect(plane.directory.firstDirtyOffsetOf('orders', 0)).toBe(log.activeSegment.baseOffset)
  await cleaner.stop()
})

test('without space for any segment the cleaner reports an error, and succeeds once there is some', async () => {
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  let spareBytes = 0
  const { cleaner, seen, pass } = cleanerOf(plane, { isOutOfSpace: () => true, spareBytes: () => spareBytes })
  cleaner.start()
  await pass()
  expect(seen).toMatchObject({ compacted: [], failed: [[expect.stringMatching(/0 bytes.*free space/), 60_000]] })
  spareBytes = 1 << 20
  for (let count = 0; count < 4; count++) await pass()
  expect(seen).toMatchObject({ compacted: ['orders-0'], uncleanable: 0 })
  await cleaner.stop()
})

test('a log whose round runs out of space lets the others go first, and then uses less', async () => {
  const plane = await openCompacted()
  await plane.createTopic('other')
  fill(plane)
  for (let i = 0; i < 60; i++) plane.leader('other').appendFromClient(keyed('a', '.'.repeat(60)), 11)
  plane.partitions.find('other', 0)?.log.requestSync()
  await plane.settle()
  const inner = inlineRunner(plane.disk, plane.clock)
  const run: CompactionRunner['run'] = job =>
    job.input.directory.includes('orders') && job.input.spareBytes === undefined
      ? Promise.reject(new DiskError({ code: 'ENOSPC', operation: 'write', path: '/x' }))
      : inner.run(job)
  const { cleaner, seen, pass } = cleanerOf(plane, { runner: { ...inner, run } })
  cleaner.start()
  await pass()
  expect(seen.compacted).toEqual(['other-0'])
  await pass()
  expect(seen.compacted).toEqual(['other-0', 'orders-0'])
  await cleaner.stop()
})

test('an unreadable log is retried at growing intervals, and is uncleanable until a round succeeds', async () => {
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  const inner = inlineRunner(plane.disk, plane.clock)
  const error = new DiskError({ code: 'EIO', operation: 'read', path: '/x' })
  const run: CompactionRunner['run'] = job => (seen.failed.length < 3 ? Promise.reject(error) : inner.run(job))
  const { cleaner, seen, pass } = cleanerOf(plane, { runner: { ...inner, run } })
  cleaner.start()
  for (let count = 0; count < 4 + 8 + 16; count++) await pass()
  expect([seen.failed.map(([, retryMs]) => retryMs), seen.uncleanable]).toEqual([[60_000, 120_000, 240_000], 1])
  await pass()
  expect(seen).toMatchObject({ compacted: ['orders-0'], uncleanable: 0 })
  await cleaner.stop()
})

test('a deleted key is gone for readers, and its tombstone after delete.retention.ms', async () => {
  const plane = await openCompacted()
  fill(plane, 10)
  plane.leader('orders', 0).appendFromClient(keyed('a', null), 11)
  const partition = plane.partitions.find('orders', 0)
  for (let i = 0; i < 60; i++) plane.leader('orders').appendFromClient(keyed('b', `later ${i} ${'.'.repeat(60)}`), 11)
  partition?.log.requestSync()
  await plane.settle()
  const { cleaner, pass } = cleanerOf(plane)
  cleaner.start()
  await pass()
  const log = partition?.log as Log
  expect(contents(log).filter(each => each.startsWith('a='))).toEqual(['a=null'])
  plane.clock.advance(25 * 3_600_000)
  for (let i = 0; i < 60; i++) plane.leader('orders').appendFromClient(keyed('b', `last ${i} ${'.'.repeat(60)}`), 11)
  partition?.log.requestSync()
  await plane.settle()
  await pass()
  expect(contents(log).filter(each => each.startsWith('a='))).toEqual([])
  await cleaner.stop()
})

test('a log that is truncated during a round discards the result', async () => {
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  const log = plane.partitions.find('orders', 0)?.log as Log
  const inner = inlineRunner(plane.disk, plane.clock)
  const runner: CompactionRunner = {
    async run(job) {
      const groups: Parameters<typeof job.onGroup>[0][] = []
      const result = await inner.run({ ...job, onGroup: group => void groups.push(group) })
      log.truncateTo(60)
      for (const group of groups) job.onGroup(group)
      return result
    },
    stop() {}
  }
  const { cleaner, seen, pass } = cleanerOf(plane, { runner })
  const before = contents(log).slice(0, 60)
  cleaner.start()
  await pass()
  expect(contents(log)).toEqual(before)
  expect([seen.compacted, plane.directory.firstDirtyOffsetOf('orders', 0)]).toEqual([[], -1])
  expect(plane.disk.list(log.directory).filter(({ name }) => name.includes('cleaned'))).toEqual([])
  await cleaner.stop()
})

test('a round whose deleted segments retention removes meanwhile is repeated', async () => {
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  const log = plane.partitions.find('orders', 0)?.log as Log
  log.deleteRecordsBefore(30)
  const inner = inlineRunner(plane.disk, plane.clock)
  const run: CompactionRunner['run'] = job => {
    log.applyRetention(plane.clock.wallMs())
    return inner.run(job)
  }
  const { cleaner, seen, pass } = cleanerOf(plane, { runner: { ...inner, run } })
  cleaner.start()
  await pass()
  await pass()
  expect(seen).toMatchObject({ compacted: ['orders-0'], failed: [], fatal: [] })
  await cleaner.stop()
})

// The later groups may lack the tombstone of a record in the skipped group.
test('when a round skips one segment group, no later group is swapped in', async () => {
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  const log = plane.partitions.find('orders', 0)?.log as Log
  const inner = inlineRunner(plane.disk, plane.clock)
  let groupCount = 0
  /** The disk is stalled only when the first group is about to be swapped in. */
  const stalls: boolean[] = []
  const runner: CompactionRunner = {
    run: job =>
      inner.run({
        ...job,
        onGroup(group) {
          if (++groupCount === 1) stalls.push(true)
          job.onGroup(group)
        }
      }),
    stop() {}
  }
  const { cleaner, seen, pass } = cleanerOf(plane, { runner, isStalled: () => stalls.pop() ?? false })
  const before = contents(log)
  cleaner.start()
  await pass()
  expect(groupCount).toBeGreaterThan(1)
  expect([contents(log), seen.compacted]).toEqual([before, []])
  await pass()
  expect(seen.compacted).toEqual(['orders-0'])
  await cleaner.stop()
})

test.each([
  {
    error: new DiskError({ code: 'ENOSPC', operation: 'write', path: '/x' }),
    failed: 2,
    isUncleanable: false,
    fatal: 0
  },
  { error: new DiskError({ code: 'EIO', operation: 'read', path: '/x' }), failed: 1, isUncleanable: true, fatal: 0 },
  {
    error: new DiskError({ code: 'EIO', operation: 'fdatasync', path: '/x' }),
    failed: 0,
    isUncleanable: false,
    fatal: 2
  },
  { error: new DiskError({ code: 'ENOENT', operation: 'open', path: '/x' }), failed: 1, isUncleanable: true, fatal: 0 },
  { error: new CompactionFailed('out of memory'), failed: 1, isUncleanable: true, fatal: 0 }
])('$error.message: tried again soon, later, or fatal', async ({ error, failed, isUncleanable, fatal }) => {
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  const { cleaner, seen, pass } = cleanerOf(plane, { runner: { run: () => Promise.reject(error), stop() {} } })
  cleaner.start()
  await pass()
  await pass()
  expect(seen.failed).toEqual(
    Array.from({ length: failed }, () => [error.message, isUncleanable ? 60_000 : BACKOFF_MS])
  )
  expect([seen.fatal.length, seen.uncleanable]).toEqual([fatal, isUncleanable ? 1 : 0])
  await cleaner.stop()
})

test('deleting a topic removes its cleaner checkpoint', async () => {
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  const { cleaner, pass } = cleanerOf(plane)
  cleaner.start()
  await pass()
  const deleted = plane.controller.deleteTopic(String(plane.controller.image.topicByName('orders')?.id))
  await plane.settle()
  await deleted
  expect(plane.directory.firstDirtyOffsetOf('orders', 0)).toBe(-1)
  await cleaner.stop()
})

test('the worker thread matches the inline runner, preserves error types, and can be stopped', async () => {
  const directory = tempDir('cleaner')
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  const partition = plane.partitions.find('orders', 0)
  const round = partition?.log.planRound({
    checkpointed: -1,
    lastStableOffset: partition.highWatermark,
    highWatermark: partition.highWatermark,
    nowMs: 1_700_000_000_000
  })
  const copy = (name: string): void => {
    const from = plane.disk.open(`${partition?.log.directory}/${name}`, { readOnly: true })
    const bytes = Buffer.alloc(from.sizeBytes())
    from.read(bytes, 0)
    const to = nodeDisk.open(`${directory.path}/${name}`, { create: true })
    to.write([bytes], 0)
    to.close()
  }
  for (const { name, isDirectory } of plane.disk.list(String(partition?.log.directory))) if (!isDirectory) copy(name)
  const input = {
    ...(round as NonNullable<typeof round>).input(),
    directory: directory.path,
    keyMapBytes: 1 << 20,
    hashSeed: [1, 2, 3, 4] as const
  }
  const bytesPerSecond = Number.POSITIVE_INFINITY
  const groups = { thread: [] as unknown[], loop: [] as unknown[] }
  const runner = new WorkerRunner()
  const inThread = await runner.run({ input, bytesPerSecond, onGroup: group => groups.thread.push(group) })
  const inLoop = await inlineRunner(nodeDisk, nodeClock).run({
    input,
    bytesPerSecond,
    onGroup: group => groups.loop.push(group)
  })
  expect(groups.thread.length).toBeGreaterThan(0)
  expect(groups.thread).toEqual(groups.loop)
  expect([inThread.outcome, inThread.endOffset]).toEqual([inLoop.outcome, inLoop.endOffset])
  const missing = runner.run({ input: { ...input, directory: '/nowhere' }, bytesPerSecond, onGroup() {} })
  await expect(missing).rejects.toMatchObject({ name: 'DiskError', code: 'ENOENT' })
  // One byte a second would take an hour.
  const slow = runner.run({ input, bytesPerSecond: 1, onGroup() {} })
  runner.stop()
  expect((await slow).outcome).toBe('stopped')
  directory.remove()
})

test('a round that cannot advance is repeated after the backoff, not at once', async () => {
  const plane = await openCompacted()
  fill(plane)
  await plane.settle()
  const inline = inlineRunner(plane.disk, plane.clock)
  let rounds = 0
  const run: CompactionRunner['run'] = job => {
    // As when the marker of the first dirty transaction is not durable. The tenth round ends a busy loop.
    const upToOffset = ++rounds < 10 ? job.input.firstDirtyOffset : job.input.upToOffset
    return inline.run({ ...job, input: { ...job.input, upToOffset } })
  }
  const { cleaner, seen, pass } = cleanerOf(plane, { runner: { run, stop() {} } })
  cleaner.start()
  await pass()
  await pass()
  expect({ rounds, compacted: seen.compacted }).toEqual({ rounds: 2, compacted: [] })
})
