import { type Clock, readWhole } from '@streambus/base'
import { produceApi } from '@streambus/protocol'
import { LOG_CONFIG_DEFAULTS, Log, withChecksumLine } from '@streambus/storage-log'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Housekeeping } from '../../src/replica/housekeeping.ts'
import { Leadership } from '../../src/replica/leadership.ts'
import { readClockCheckpoint } from '../../src/replica/retention-clock-file.ts'
import { batchOf, type DataPlane, type DataPlaneOptions, openDataPlane, retentionClockOn } from '../data-plane.ts'
import { strictTasks } from '../strict-tasks.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS

async function setup(options: DataPlaneOptions & { partitionCount?: number; readingCostsMs?: number } = {}) {
  const plane = await openDataPlane({ ...options, onDeletable: partition => housekeeping.retainSoon(partition) })
  await plane.createTopic('t', options.partitionCount ?? 1)
  const { clock: time, disk, partitions, directory } = plane
  let busyMs = 0
  // Each step reads the clock once, so a reading stands for the duration of a step.
  const clock: Clock = {
    monotonicMs: () => time.monotonicMs() + (busyMs += options.readingCostsMs ?? 0),
    wallMs: () => time.wallMs(),
    after: (delayMs, run) => time.after(delayMs, run)
  }
  const shortages: string[] = []
  const fatalErrors: string[] = []
  const seen = { isStalled: false, steps: 0 }
  const housekeeping: Housekeeping = new Housekeeping({
    tasks: strictTasks(clock),
    clock,
    disk,
    partitions,
    directories: [directory],
    retentionClock: retentionClockOn(time),
    retentionCheckMs: () => 5 * MINUTE_MS,
    checkpointMs: () => MINUTE_MS,
    isStalled() {
      seen.steps++
      return seen.isStalled
    },
    onShortage: error => shortages.push(error.code),
    onFatal: error => fatalErrors.push(error.code)
  })
  housekeeping.start()
  onTestFinished(() => housekeeping.stop())
  const checkpoint = (): string => {
    const path = '/data/recovery-point-offset-checkpoint'
    return disk.exists(path) ? readWhole(disk, path).toString() : ''
  }
  return { ...plane, housekeeping, shortages, fatalErrors, seen, checkpoint }
}

async function produce(plane: DataPlane, values: readonly string[], index = 0): Promise<void> {
  const topicData = [{ name: 't', partitionData: [{ index, records: batchOf(values) }] }]
  plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1000, topicData })
  await plane.settle()
}

/** Advances the clock in steps, between which the background fsyncs complete. The last 100 ms have small steps. */
async function advance(clock: DataPlane['clock'], ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0;) {
    const stepMs = leftMs > 100 ? Math.min(5_000, leftMs - 100) : Math.min(5, leftMs)
    leftMs -= stepMs
    clock.advance(stepMs)
    for (let i = 0; i < 200; i++) {
      await Promise.resolve()
      clock.advance(0)
    }
  }
}

test('the recovery point and the trusted time are checkpointed every minute', async () => {
  const { checkpoint, ...plane } = await setup()
  await produce(plane, ['a', 'b'])
  await advance(plane.clock, MINUTE_MS - 1)
  expect([checkpoint(), readClockCheckpoint(plane.disk, ['/data'])]).toEqual(['', null])
  await advance(plane.clock, 1)
  await advance(plane.clock, 20)
  expect(checkpoint()).toBe(withChecksumLine('0\n1\nt 0 2\n'))
  expect(readClockCheckpoint(plane.disk, ['/data'])?.trustedMs).toBe(plane.clock.wallMs())
  await produce(plane, ['c'])
  await advance(plane.clock, MINUTE_MS + 20)
  expect(checkpoint()).toBe(withChecksumLine('0\n1\nt 0 3\n'))
})

test('a checkpoint follows a startup only if that had to recover the log', async () => {
  const { checkpoint, housekeeping, clock, directory, ...plane } = await setup()
  await produce({ ...plane, clock, directory }, ['a', 'b'])
  Object.defineProperty(directory, 'cleanStart', { value: true, configurable: true })
  housekeeping.checkpointRecovered()
  await advance(clock, 10)
  expect(checkpoint()).toBe('')
  Object.defineProperty(directory, 'cleanStart', { value: false })
  housekeeping.checkpointRecovered()
  await advance(clock, 10)
  expect(checkpoint()).toBe(withChecksumLine('0\n1\nt 0 2\n'))
})

test('many partitions are checkpointed in time slices of 2 ms', async () => {
  const plane = await setup({ partitionCount: 300, readingCostsMs: 0.1 })
  const { clock, seen, checkpoint } = plane
  await advance(clock, MINUTE_MS - 1)
  seen.steps = 0
  await advance(clock, 1)
  const perTurn = [seen.steps]
  while (checkpoint() === '') {
    const before = seen.steps
    await advance(clock, 2)
    perTurn.push(seen.steps - before)
  }
  expect(Math.max(...perTurn)).toBeLessThanOrEqual(22)
  expect(perTurn.length).toBeGreaterThanOrEqual(15)
  expect(checkpoint().split('\n')[1]).toBe('300')
})

test.each([
  [10, 180],
  [0, 0]
])('a checkpoint of %i changed logs among 50 pauses for over %i ms', async (changedCount, pausedMs) => {
  const plane = await setup({ partitionCount: 50 })
  for (let index = 0; index < changedCount; index++) await produce(plane, ['a'], index)
  await advance(plane.clock, MINUTE_MS - 1)
  for (let ms = 0; ms < pausedMs; ms++) await advance(plane.clock, 1)
  expect(plane.checkpoint()).toBe('')
  await advance(plane.clock, 30)
  expect(plane.checkpoint().split('\n')[1]).toBe('50')
})

test('periodic tasks skip an idle partition', async () => {
  const expired = vi.spyOn(Leadership.prototype, 'expireWaits')
  const flushed = vi.spyOn(Log.prototype, 'flushIfDue')
  onTestFinished(() => void vi.restoreAllMocks())
  const plane = await setup({ partitionCount: 100 })
  plane.clock.advance(1_000)
  expired.mockClear()
  flushed.mockClear()
  const leader = plane.partitions.leader('t', 7) as Leadership
  const failed = vi.fn()
  plane.disk.stallSyncs()
  leader.whenCommitted(leader.appendInternal(batchOf(['a'])), 600, { committed() {}, failed })
  plane.clock.advance(1_000)
  expect(failed.mock.calls).toEqual([['REQUEST_TIMED_OUT']])
  expect(new Set(expired.mock.contexts)).toEqual(new Set([leader]))
  expect(flushed).not.toHaveBeenCalled()
})

test('records without a waiter are fsynced after flush.ms', async () => {
  const log = { ...LOG_CONFIG_DEFAULTS, flushMs: 5_000 }
  const plane = await setup({ settings: { log, flushPolicy: 'os' } })
  const leader = plane.partitions.leader('t', 0) as Leadership
  leader.appendInternal(batchOf(['a']))
  plane.clock.advance(4_900)
  await plane.settle()
  expect(leader.replica.log.durableEndOffset).toBe(0)
  plane.clock.advance(400)
  await plane.settle()
  expect(leader.replica.log.durableEndOffset).toBe(1)
})

test('a topic that is deleted between two time slices is skipped', async () => {
  const plane = await setup({ partitionCount: 100, readingCostsMs: 0.5 })
  await advance(plane.clock, MINUTE_MS)
  const deletion = plane.controller.deleteTopic(plane.controller.image.topicByName('t')?.id ?? '')
  await plane.settle()
  await deletion
  await advance(plane.clock, 6 * MINUTE_MS)
  expect(plane.checkpoint()).toBe(withChecksumLine('0\n0\n'))
})

test('tasks that fsync are skipped on a stalled disk, and run once it recovers', async () => {
  const plane = await setup()
  await produce(plane, ['a'])
  plane.seen.isStalled = true
  const { sync, syncDirectory } = { ...plane.disk.counts }
  await advance(plane.clock, 11 * MINUTE_MS)
  expect(plane.disk.counts).toMatchObject({ sync, syncDirectory })
  plane.seen.isStalled = false
  await advance(plane.clock, MINUTE_MS + 20)
  expect(plane.checkpoint()).toBe(withChecksumLine('0\n1\nt 0 1\n'))
})

test('a checkpoint is retried after ENOSPC, and any other disk error is fatal', async () => {
  const plane = await setup()
  await produce(plane, ['a'])
  plane.disk.failNext('write', { code: 'ENOSPC', path: 'recovery-point' })
  await advance(plane.clock, MINUTE_MS + 20)
  expect([plane.shortages, plane.checkpoint()]).toEqual([['ENOSPC'], ''])
  await advance(plane.clock, MINUTE_MS + 20)
  expect(plane.checkpoint()).toBe(withChecksumLine('0\n1\nt 0 1\n'))
  await produce(plane, ['b'])
  plane.disk.failNext('write', { code: 'EIO', path: 'recovery-point' })
  await advance(plane.clock, MINUTE_MS + 20)
  expect([plane.shortages, plane.fatalErrors]).toEqual([['ENOSPC'], ['EIO']])
})

test('a wall clock that jumps a year ahead deletes nothing for an hour, and one that is right deletes in time', async () => {
  const log = { ...LOG_CONFIG_DEFAULTS, segmentBytes: 1024, retentionMs: 7 * DAY_MS }
  const plane = await setup({ settings: { log } })
  const partition = plane.partitions.find('t', 0)
  for (let i = 0; i < 5; i++) await produce(plane, ['x'.repeat(700)])
  expect(partition?.log.logStartOffset).toBe(0)
  plane.clock.jumpWall(365 * DAY_MS)
  await advance(plane.clock, HOUR_MS - 5 * MINUTE_MS)
  expect(partition?.log.logStartOffset).toBe(0)
  plane.clock.jumpWall(-365 * DAY_MS)
  await advance(plane.clock, 2 * HOUR_MS)
  expect(partition?.log.logStartOffset).toBe(0)
  plane.clock.jumpWall(8 * DAY_MS)
  await advance(plane.clock, HOUR_MS + 10 * MINUTE_MS)
  expect(partition?.log.logStartOffset).toBeGreaterThan(0)
})

test('ENOSPC in one partition stops neither the other partitions nor the checkpoint', async () => {
  const log = { ...LOG_CONFIG_DEFAULTS, segmentBytes: 1024, retentionBytes: 1024 }
  const plane = await setup({ settings: { log }, partitionCount: 3 })
  for (let index = 0; index < 3; index++) {
    for (let i = 0; i < 4; i++) await produce(plane, ['x'.repeat(700)], index)
  }
  // The log start offset is written in the background first, and then once more with the reserved space.
  for (const path of ['t-0/log-start', 't-0/log-start', 't-1/0000'])
    plane.disk.failNext('write', { code: 'ENOSPC', path })
  await advance(plane.clock, 6 * MINUTE_MS)
  expect(plane.shortages).toEqual(['ENOSPC', 'ENOSPC'])
  expect([0, 1, 2].map(index => plane.partitions.find('t', index)?.log.logStartOffset)).toEqual([0, 2, 2])
  expect(plane.checkpoint().split('\n')[1]).toBe('3')
  await advance(plane.clock, 5 * MINUTE_MS)
  expect(plane.partitions.find('t', 0)?.log.logStartOffset).toBe(2)
})

const SMALL_SEGMENTS = { ...LOG_CONFIG_DEFAULTS, segmentBytes: 200, retentionMs: -1 }

test('a shorter retention and DeleteRecords free disk space without waiting for the next check', async () => {
  const plane = await setup({ settings: { log: SMALL_SEGMENTS } })
  for (let i = 0; i < 20; i++) await produce(plane, ['a'.repeat(50)])
  const partition = plane.partitions.find('t', 0)
  if (partition === undefined) throw new Error('there is no such partition')
  const { log, settings } = partition
  const bytes: number[] = [log.sizeBytes]
  const change = async (config: Partial<typeof SMALL_SEGMENTS>): Promise<void> => {
    partition.updateSettings({ ...settings, log: { ...SMALL_SEGMENTS, ...config } })
    await advance(plane.clock, 1)
    bytes.push(log.sizeBytes)
  }
  await change({ segmentMs: 1000 })
  await change({ retentionBytes: 1000 })
  plane.leader('t').deleteRecordsBefore(16)
  await advance(plane.clock, 1)
  bytes.push(log.sizeBytes)
  await advance(plane.clock, 10)
  await change({ retentionMs: 1 })
  const [all = 0, same, fewer = 0, few = 0, none] = bytes
  expect([same, none]).toEqual([all, 0])
  expect([fewer < all, fewer >= 1000, few < fewer, few > 0]).toEqual([true, true, true, true])
  expect([log.logStartOffset, log.logEndOffset]).toEqual([20, 20])
})

test('thousands of segments are deleted in time slices of 2 ms, at a constant cost each', async () => {
  const plane = await setup({ settings: { log: SMALL_SEGMENTS }, readingCostsMs: 0.2 })
  for (let i = 0; i < 600; i++) await produce(plane, ['a'.repeat(100)])
  const partition = plane.partitions.find('t', 0)
  if (partition === undefined) throw new Error('there is no such partition')
  const { log, settings } = partition
  const listed: string[] = []
  const list = plane.disk.list.bind(plane.disk)
  plane.disk.list = path => {
    listed.push(path)
    return list(path)
  }
  const { syncDirectory } = plane.disk.counts
  partition.updateSettings({ ...settings, log: { ...SMALL_SEGMENTS, retentionBytes: 0 } })
  const perTurn: number[] = []
  while (log.segmentCount > 1 || log.sizeBytes > 0) {
    const before = log.segmentCount
    await advance(plane.clock, 2)
    perTurn.push(before - log.segmentCount)
  }
  // Each 2 ms advance can run two event loop turns: one at its start and one at its end.
  expect(Math.max(...perTurn)).toBeLessThanOrEqual(22)
  expect(listed.length).toBe(1)
  expect(plane.disk.counts.syncDirectory - syncDirectory).toBeLessThan(40)
})
