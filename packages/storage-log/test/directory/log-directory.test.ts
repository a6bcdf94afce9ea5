import { DiskError, readWhole } from '@streambus/base'
import { expect, test, vi } from 'vitest'
import { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { LogDirectory, parsePartitionDirectoryName, withChecksumLine } from '../../src/index.ts'

const MARKER = '{"version":0,"brokerEpoch":1,"crc32c":"b239e871"}'

/** The disk is too full for a lock file until the ballast is released. */
class FullForLocks extends MemoryDisk {
  readonly #disk: MemoryDisk

  constructor(disk: MemoryDisk) {
    super()
    this.#disk = disk
    this.makeDirectory('/data')
    this.open('/data/.ballast', { create: true }).close()
  }

  override lock(path: string) {
    if (!this.exists('/data/.ballast')) return this.#disk.lock(path)
    throw new DiskError({ code: 'ENOSPC', operation: 'lock', path })
  }
}

test('the clean shutdown marker counts once', () => {
  const disk = new MemoryDisk()
  const first = LogDirectory.open(disk, '/data')
  expect([first.cleanStart, first.previousBrokerEpoch]).toEqual([false, -1])
  first.markClean(42)
  first.release()
  const second = LogDirectory.open(disk, '/data')
  expect([second.cleanStart, second.previousBrokerEpoch]).toEqual([true, 42])
  disk.crash()
  expect(LogDirectory.open(disk, '/data').cleanStart).toBe(false)
})

test('a directory that could not be read is free for the next attempt', () => {
  const disk = new MemoryDisk()
  const first = LogDirectory.open(disk, '/data')
  first.markClean(42)
  first.release()
  disk.failNext('read', { code: 'EIO' })
  expect(() => LogDirectory.open(disk, '/data')).toThrow('EIO')
  LogDirectory.open(disk, '/data').release()
})

test('a corrupt marker is ignored', () => {
  for (const text of ['', '{', '[]', '{"version":0}', '{"brokerEpoch":"x"}']) {
    const disk = new MemoryDisk()
    LogDirectory.open(disk, '/data').release()
    const file = disk.open('/data/.kafka_cleanshutdown', { create: true })
    if (text !== '') file.write([Buffer.from(text)], 0)
    expect(LogDirectory.open(disk, '/data').cleanStart).toBe(false)
  }
})

test('a second broker cannot lock the directory', () => {
  const disk = new MemoryDisk()
  const directory = LogDirectory.open(disk, '/data')
  expect(() => LogDirectory.open(disk, '/data')).toThrow(/held/)
  directory.release()
  LogDirectory.open(disk, '/data')
})

test('checkpoints are Kafka’s text files and survive a power loss', () => {
  const disk = new MemoryDisk()
  const directory = LogDirectory.open(disk, '/data')
  directory.saveCheckpoints([
    { topic: 'my-topic', partition: 0, recoveryPoint: 12, logStartOffset: 3 },
    { topic: 'my-topic', partition: 1, recoveryPoint: 7, logStartOffset: 0 }
  ])
  disk.crash()
  expect(readWhole(disk, '/data/recovery-point-offset-checkpoint').toString()).toBe(
    withChecksumLine('0\n2\nmy-topic 0 12\nmy-topic 1 7\n')
  )
  expect(readWhole(disk, '/data/log-start-offset-checkpoint').toString()).toBe(withChecksumLine('0\n1\nmy-topic 0 3\n'))
  const again = LogDirectory.open(disk, '/data')
  expect(again.checkpointOf('my-topic', 0)).toEqual({ recoveryPoint: 12, logStartOffset: 3 })
  expect(again.checkpointOf('my-topic', 1)).toEqual({ recoveryPoint: 7 })
  expect(again.checkpointOf('other', 0)).toEqual({})
})

test('a corrupt checkpoint only costs work', () => {
  const disk = new MemoryDisk()
  LogDirectory.open(disk, '/data').release()
  const file = disk.open('/data/recovery-point-offset-checkpoint', { create: true })
  file.write([Buffer.from('0\n5\na 0 1\n')], 0)
  expect(LogDirectory.open(disk, '/data').checkpointOf('a', 0)).toEqual({})
})

test('partition directories by name', () => {
  const disk = new MemoryDisk()
  const directory = LogDirectory.open(disk, '/data')
  for (const name of ['a-0', 'a-b-12', 'a-0.xyz-delete', 'x', '-1']) disk.makeDirectory(`/data/${name}`)
  disk.open('/data/file-3', { create: true }).close()
  expect(directory.partitions().map(each => [each.topic, each.partition])).toEqual([
    ['a', 0],
    ['a-b', 12]
  ])
  expect(directory.partitionPath('a-b', 12)).toBe('/data/a-b-12')
  expect(parsePartitionDirectoryName('a-b-12')).toEqual({ topic: 'a-b', partition: 12 })
})

test('checkpoints, the marker and the lock use the ballast on a full disk, and a failed write can be retried', () => {
  const disk = new MemoryDisk()
  const directory = LogDirectory.open(disk, '/data')
  const text = (name: string): string => readWhole(disk, `/data/${name}`).toString()
  const rows = [{ topic: 't', partition: 0, recoveryPoint: 12, logStartOffset: 3 }]
  const steps: readonly (readonly [file: string, run: () => void, content: string])[] = [
    ['recovery-point-offset-checkpoint', () => directory.saveCheckpoints(rows), withChecksumLine('0\n1\nt 0 12\n')],
    ['log-start-offset-checkpoint', () => directory.saveCheckpoints(rows), withChecksumLine('0\n1\nt 0 3\n')],
    [
      'recovery-point-offset-checkpoint',
      () => directory.lowerCheckpoints('t', 0, 7),
      withChecksumLine('0\n1\nt 0 7\n')
    ],
    ['cleaner-offset-checkpoint', () => directory.saveFirstDirtyOffset('t', 0, 9), withChecksumLine('0\n1\nt 0 9\n')],
    ['cleaner-offset-checkpoint', () => directory.lowerCheckpoints('t', 0, 5), withChecksumLine('0\n1\nt 0 5\n')],
    ['cleaner-offset-checkpoint', () => directory.saveFirstDirtyOffset('t', 0, null), withChecksumLine('0\n0\n')],
    ['.kafka_cleanshutdown', () => directory.markClean(1), MARKER]
  ]
  for (const [file, run, content] of steps) {
    disk.failNext('write', { code: 'ENOSPC', path: file })
    expect(run, file).toThrow('ENOSPC')
    directory.ballast.allocate()
    disk.failNext('write', { code: 'ENOSPC', path: file })
    run()
    expect([file, text(file), directory.ballast.isAllocated]).toEqual([file, content, false])
  }
  directory.ballast.allocate()
  directory.release()
  const full = new FullForLocks(disk)
  expect(LogDirectory.open(full, '/data').ballast.isAllocated).toBe(false)
})

test('a log that is registered with alsoCheckpoint is saved with the others, as it is then', () => {
  const directory = LogDirectory.open(new MemoryDisk(), '/data')
  let recoveryPoint = 1
  directory.alsoCheckpoint(() => ({ topic: 'own', partition: 0, recoveryPoint, logStartOffset: 1 }))
  recoveryPoint = 5
  directory.saveCheckpoints([{ topic: 'orders', partition: 0, recoveryPoint: 3, logStartOffset: 0 }])
  expect(directory.checkpointOf('own', 0)).toEqual({ recoveryPoint: 5, logStartOffset: 1 })
  expect(directory.checkpointOf('orders', 0)).toEqual({ recoveryPoint: 3 })
})

test('a round of checkpoints writes only the files whose offsets have changed', async () => {
  const disk = new MemoryDisk()
  const directory = LogDirectory.open(disk, '/data')
  const rename = vi.spyOn(disk, 'rename')
  const log = { topic: 'orders', partition: 0, recoveryPoint: 7, logStartOffset: 2 }
  const store = async (): Promise<string[]> => {
    rename.mockClear()
    for (const wait of directory.storeCheckpoints(() => [log])) await wait()
    return rename.mock.calls.map(([, path]) => path)
  }
  expect(await store()).toHaveLength(2)
  expect(await store()).toEqual([])
  log.recoveryPoint++
  expect(await store()).toEqual(['/data/recovery-point-offset-checkpoint'])
  directory.forgetCheckpoints([log])
  expect(await store()).toHaveLength(2)
})

test.each([0, 599])('a checkpoint that takes several turns misses no truncation of partition %i', async partition => {
  for (let truncatedAt = 0; truncatedAt < 3; truncatedAt++) {
    const disk = new MemoryDisk()
    const directory = LogDirectory.open(disk, '/data')
    const offsets = Array.from({ length: 600 }, () => 5)
    function* logs() {
      for (const [index, recoveryPoint] of offsets.entries())
        yield { topic: 'orders', partition: index, recoveryPoint, logStartOffset: 0 }
    }
    directory.saveCheckpoints(logs())
    offsets.fill(9)
    let turn = 0
    for (const wait of directory.storeCheckpoints(logs)) {
      await wait()
      if (turn++ !== truncatedAt) continue
      directory.lowerCheckpoints('orders', partition, 7)
      offsets[partition] = 7
    }
    disk.crash()
    const reopened = LogDirectory.open(disk, '/data')
    expect([partition, 1].map(index => reopened.checkpointOf('orders', index).recoveryPoint)).toEqual([7, 9])
  }
})
