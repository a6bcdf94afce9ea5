// Interleaves a log's background writes with every other change, and checks the log after each restart.
import type { DiskWork } from '@streambus/base'
import { expect, test } from 'vitest'
import { SeededPrng } from '../../testkit/src/seeded-prng.ts'
import { EpochCache } from '../src/epoch-cache.ts'
import { type Log, LogDirectory } from '../src/index.ts'
import { append, DIRECTORY, newDisk, openLog, SMALL } from './helpers.ts'

class World {
  readonly disk = newDisk()
  readonly random: SeededPrng
  directory!: LogDirectory
  log!: Log
  /** The leader epoch of each offset. It is also the id of the record's producer. */
  epochs: number[] = []
  epoch = 0
  /** The highest log start offset that was requested. */
  startOffset = 0
  tasks: { work: DiskWork; fsync: () => Promise<void> }[] = []

  constructor(seed: number) {
    this.random = new SeededPrng(seed)
    this.#open()
  }

  get offsets() {
    const { recoveryPoint, logStartOffset, durableEndOffset: highWatermark } = this.log
    return [{ topic: 'orders', partition: 0, recoveryPoint, logStartOffset, highWatermark }]
  }

  append(): void {
    const { epoch, epochs, log } = this
    const baseSequence = epochs.filter(each => each === epoch).length
    append(log, { producerId: epoch, producerEpoch: 0, baseSequence }, { leaderEpoch: epoch, origin: 'client' })
    epochs.push(epoch)
    log.requestSync()
  }

  truncate(): void {
    this.log.truncateTo(Math.max(this.startOffset + 1, this.log.logEndOffset - 1 - this.random.below(3)))
    this.epochs.length = this.log.logEndOffset
    this.epoch++
  }

  *deleteRecords(): DiskWork {
    const offset = Math.max(0, this.log.durableEndOffset - 4)
    this.startOffset = Math.max(this.startOffset, offset)
    yield* this.log.background.storeLogStart(offset, true)
    this.log.deleteRecordsBefore(offset)
    this.log.applyRetention(0)
  }

  /** Runs `work` up to its next fsync, which begins only in `completeFsync`. */
  resume(work: DiskWork, error?: unknown): void {
    const step = error === undefined ? work.next() : work.throw(error)
    if (step.done !== true) this.tasks.push({ work, fsync: step.value })
  }

  async completeFsync(): Promise<void> {
    const [task] = this.tasks.splice(this.random.below(Math.max(1, this.tasks.length)), 1)
    if (task !== undefined) this.resume(task.work, await task.fsync().catch((error: unknown) => error))
  }

  restart(how: 'clean' | 'kill' | 'power loss'): void {
    const { disk } = this
    const { durableEndOffset, logStartOffset } = this.log
    if (how === 'clean') {
      this.log.closeClean()
      this.directory.saveCheckpoints(this.offsets)
      this.directory.markClean(1)
      expect(disk.list(DIRECTORY).filter(({ name }) => name.endsWith('.tmp'))).toEqual([])
    }
    if (how === 'power loss') disk.crash()
    else disk.kill()
    this.#open()
    expect(this.log.logEndOffset).toBeGreaterThanOrEqual(durableEndOffset)
    expect(this.log.logStartOffset).toBeGreaterThanOrEqual(logStartOffset)
    this.#check()
  }

  #check(): void {
    const { log } = this
    const epochs = this.epochs.slice(log.logStartOffset)
    expect(log.lostRanges).toEqual([])
    expect(this.directory.highWatermarkOf('orders', 0)).toBeLessThanOrEqual(log.logEndOffset)
    expect(epochs.map((_, i) => log.epochOf(log.logStartOffset + i))).toEqual(epochs)
    const lastOffsets = new Map(
      Array.from(log.activeProducers(), each => [each.producerId, each.lastOffsetOf(each.batchCount - 1)])
    )
    expect(epochs.map(id => lastOffsets.get(id))).toEqual(epochs.map(id => this.epochs.lastIndexOf(id)))
  }

  #open(): void {
    const directory = LogDirectory.open(this.disk, '/data')
    this.directory = directory
    this.log = openLog(this.disk, {
      ...directory.checkpointOf('orders', 0),
      config: { ...SMALL, segmentBytes: 800 },
      cleanStart: directory.cleanStart,
      lowerRecoveryPoint: offset => directory.lowerCheckpoints('orders', 0, offset)
    }).log
    this.epochs.length = this.log.logEndOffset
    this.epoch++
    this.tasks = []
  }
}

const ACTIONS: readonly ((world: World) => unknown)[] = [
  world => world.append(),
  world => world.append(),
  world => world.append(),
  world => world.epoch++,
  world => world.truncate(),
  world => world.resume(world.log.background.saveCaches()),
  world => world.resume(world.log.background.snapshotProducers()),
  world => world.resume(world.directory.storeCheckpoints(() => world.offsets)),
  world => world.resume(world.deleteRecords()),
  world => world.restart(world.random.pick(['clean', 'kill', 'kill', 'power loss', 'power loss']))
]

test('background writes never store outdated offsets, leader epochs or producer state', async () => {
  for (let seed = 0; seed < 120; seed++) {
    const world = new World(seed)
    for (let step = 0; step < 120; step++) {
      await world.random.pick(ACTIONS)(world)
      while (world.random.chance(0.45)) await world.completeFsync()
    }
    expect(world.log.isFailed).toBe(false)
  }
})

test('leader epochs that a killed process has renamed are durable before the recovery point passes them', async () => {
  const world = new World(0)
  const appendEpoch = (): void => {
    world.epoch++
    for (let i = 0; i < 2; i++) world.append()
  }
  appendEpoch()
  world.log.deleteRecordsBefore(1)
  appendEpoch()
  world.resume(world.log.background.saveCaches())
  await world.completeFsync()
  world.restart('kill')
  world.disk.crash()
  expect(new EpochCache(world.disk, `${DIRECTORY}/leader-epoch-checkpoint`).latestEpoch).toBe(world.epochs.at(-1))
})

test('the leader epochs are durable once the log start has moved, also without prepareDeletion', () => {
  const disk = newDisk()
  const { log } = openLog(disk)
  append(log, {}, { leaderEpoch: 7, origin: 'client' })
  log.deleteRecordsBefore(1)
  disk.crash()
  expect(openLog(disk).log.latestEpoch).toBe(7)
})

test('a log that is closed and removed during an fsync does not fail', async () => {
  const world = new World(0)
  world.append()
  world.resume(world.log.background.snapshotProducers())
  world.log.closeUnclean()
  world.disk.removeDirectory(DIRECTORY)
  await world.completeFsync()
  expect([world.tasks, world.log.isFailed]).toEqual([[], false])
})

test('a failed background fsync fails the log', async () => {
  const world = new World(0)
  world.resume(world.log.background.snapshotProducers())
  world.disk.failNext('sync', { code: 'EIO', path: '.snapshot' })
  await expect(world.completeFsync()).rejects.toThrow('EIO')
  expect(world.log.isFailed).toBe(true)
})

test('a background write does not restore a leader epoch that was truncated during its fsync', async () => {
  const world = new World(0)
  world.append()
  world.log.saveCaches()
  world.epoch++
  world.append()
  world.resume(world.log.background.saveCaches())
  world.log.truncateTo(1)
  while (world.tasks.length > 0) await world.completeFsync()
  expect(new EpochCache(world.disk, `${DIRECTORY}/leader-epoch-checkpoint`).latestEpoch).toBe(world.epochs[0])
})

test('a follower removes a stored empty leader epoch, also after a later empty epoch has replaced it', () => {
  const disk = newDisk()
  const { log } = openLog(disk)
  const options = { leaderEpoch: 1, origin: 'client' } as const
  for (let i = 0; i < 2; i++) append(log, {}, options)
  log.saveCaches()
  log.assignEpochStartOffset(2)
  log.deleteRecordsBefore(1)
  log.assignEpochStartOffset(3)
  log.removeEmptyEpochs()
  append(log, {}, options)
  log.closeClean()
  expect(openLog(disk).log.epochOf(2)).toBe(1)
})

test('leader epochs that the previous process never fsynced are durable once the log start has moved', () => {
  const world = new World(0)
  world.append()
  world.restart('clean')
  world.log.deleteRecordsBefore(1)
  world.disk.crash()
  expect(new EpochCache(world.disk, `${DIRECTORY}/leader-epoch-checkpoint`).latestEpoch).toBe(world.epochs[0])
})

test('creating replicas during every fsync does not cancel a checkpoint', async () => {
  const { disk, directory } = new World(0)
  const offsets = { recoveryPoint: 7, logStartOffset: 2 }
  for (const fsync of directory.storeCheckpoints(() => [{ topic: 'orders', partition: 0, ...offsets }])) {
    await fsync()
    directory.forgetCheckpoints([{ topic: 'new', partition: 0 }])
    directory.checkpointOf('new', 0)
  }
  disk.crash()
  expect(LogDirectory.open(disk, '/data').checkpointOf('orders', 0)).toEqual(offsets)
})

test('a checkpoint that lists a removed partition is written again without it', async () => {
  const world = new World(0)
  const logs = [0, 1].map(partition => ({ topic: 'orders', partition, recoveryPoint: 7, logStartOffset: 0 }))
  world.resume(world.directory.storeCheckpoints(() => logs))
  world.directory.forgetCheckpoints(logs.splice(1))
  while (world.tasks.length > 0) await world.completeFsync()
  world.disk.crash()
  const directory = LogDirectory.open(world.disk, '/data')
  expect([0, 1].map(partition => directory.checkpointOf('orders', partition))).toEqual([{ recoveryPoint: 7 }, {}])
})
