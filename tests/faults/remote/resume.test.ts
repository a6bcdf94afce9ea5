// Restores that are interrupted, lose power, or meet an outage of the object store.
import fs from 'node:fs'
import { readWhole } from '@streambus/base'
import { nodeClock, nodeDisk, nodePrng } from '@streambus/base/node'
import { MemoryDisk, startBroker } from '@streambus/testkit'
import { type Extent, type ObjectStore, StoreError } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { expect, onTestFinished, test, vi } from 'vitest'
import { clockUntilCrash, failAfter } from '../../sim/kit/fail-after.ts'
import { batchAt, partitionOf, putCut, putPack } from './built-cut.ts'
import {
  cli,
  committedIn,
  openOfflineLog,
  planClusterRestore,
  readManifest,
  restoreBrokers,
  restorePlanner,
  retryingStore,
  run,
  runResumable,
  savedCut,
  savedDirectory
} from './parts.ts'
import { testStore } from './test-store.ts'
import { place } from './tiered-topic.ts'

type Saved = Awaited<ReturnType<typeof savedCut>>

const CTRL_C = { onInterrupt: (interrupt: () => void) => interrupt() }
const RESTORED_LOG = { values: ['2', '7'], epochs: [1, 2, 3] }
const DIRECTORIES = ['/data', '/data/1', '/data/2']

/** Two partitions with a pack per batch, a compaction gap, and a transaction that is open at the cut. */
async function storeWithCut(): Promise<{ store: ObjectStore; cutKey: string }> {
  const store = await openStore((await testStore()).url)
  onTestFinished(() => store.close())
  const open = { producerId: 7, producerEpoch: 0, baseSequence: 0, isTransactional: true }
  const extents: Extent[] = []
  for (const batch of [batchAt(2, { leaderEpoch: 1 }), batchAt(3, { ...open, leaderEpoch: 2 }), batchAt(7)])
    extents.push(...(await putPack(store, extents.length, [batch])))
  const partitions = [partitionOf(extents), partitionOf(extents.slice(0, 1))]
  return { store, cutKey: await putCut(store, { sequence: 1, partitions }) }
}

function restoreTo(disk: MemoryDisk, saved: Saved, onBytes: (bytes: number) => void = () => {}): Promise<unknown> {
  const plan = planClusterRestore(saved, { planner: restorePlanner, brokerIds: [1, 2], restoreId: 'a' })
  const logDirs = new Map([1, 2].map(id => [id, [`/data/${id}`]]))
  const io = { disk, clock: clockUntilCrash(nodeClock, disk), prng: nodePrng, onBytes, checkpointBytes: 1 }
  const identity = { backupId: saved.id, directories: DIRECTORIES }
  return runResumable({ disk, identity, source: { location: saved.location } }, checkpoints =>
    restoreBrokers({ ...io, saved, plan, logDirs, checkpoints })
  )
}

/** The contents of all files, except the caches that a log does not fsync and can rebuild. */
function filesIn(disk: MemoryDisk, directory = '/data'): string[] {
  return disk.list(directory).flatMap(({ name, isDirectory }) => {
    const path = `${directory}/${name}`
    if (isDirectory) return filesIn(disk, path)
    if (/(snapshot|index|epoch-checkpoint)$/.test(name)) return []
    return [path.includes('__cluster_metadata') ? path : `${path} ${readWhole(disk, path).toString('base64')}`]
  })
}

/** What a reader gets from the caches that `filesIn` leaves out. */
function logIn(disk: MemoryDisk): object {
  const log = openOfflineLog({ disk, clock: nodeClock, directory: '/data/2/orders-0', recoveryPoint: 9 })
  return { values: committedIn(log).map(([, value]) => value), epochs: [2, 3, 7].map(offset => log.epochOf(offset)) }
}

function interruptAfter(count: number): (bytes: number) => void {
  let remaining = count
  return bytes => {
    if (bytes > 0 && --remaining < 0) throw new Error('interrupted')
  }
}

test.each(['none', 'all', 'random'] as const)(
  'a restore that loses power at any disk operation resumes with the same result; surviving writes: %s',
  async kind => {
    const saved = await savedCut({ ...(await storeWithCut()), clock: nodeClock })
    const reference = new MemoryDisk()
    await restoreTo(reference, saved)
    const expected = filesIn(reference)
    let count = 0
    for (
      let disk = new MemoryDisk();
      await failAfter(disk, count, () => restoreTo(disk, saved));
      disk = new MemoryDisk()
    ) {
      disk.crash({ choice: kind === 'random' ? { kind, index: count } : { kind } })
      // Without the marker, a broker would start, so the directory must be complete or have no data.
      if (disk.exists('/data/restore-unfinished') || !disk.exists('/data/1')) await restoreTo(disk, saved)
      disk.crash()
      expect([filesIn(disk), logIn(disk)], `operation ${count++}`).toEqual([expected, RESTORED_LOG])
    }
    expect(count).toBeGreaterThan(100)
  },
  120_000
)

test.each([
  ['downloads only the rest', null, 2],
  ['repeats a partition that has lost a segment', `/data/2/orders-0/${'2'.padStart(20, '0')}.log`, 3]
])('a resumed restore %s', async (_, lostFile, packCount) => {
  const { store } = await storeWithCut()
  const [disk, saved] = [new MemoryDisk(), await savedCut({ store, clock: nodeClock })]
  await expect(restoreTo(disk, saved, interruptAfter(2))).rejects.toThrow('interrupted')
  if (lostFile !== null) disk.unlink(lostFile)
  const get = vi.spyOn(store, 'get')
  await restoreTo(disk, saved)
  expect(get).toHaveBeenCalledTimes(packCount)
  expect(logIn(disk)).toEqual(RESTORED_LOG)
})

test('an unfinished directory does not start, and only the same command resumes it, with the same cut', async () => {
  const [{ store }, root] = [await storeWithCut(), place()]
  const command = ['restore', store.url, '--log-dirs', root]
  expect(await run(command, CTRL_C)).toMatchObject({ exitCode: 130, stderr: expect.stringContaining('to resume it') })
  for (const dataDir of [root, `${root}/2`, `${root}/3`])
    await expect(startBroker({ dataDir })).rejects.toThrow('unfinished restore')
  await putCut(store, { sequence: 2, partitions: [partitionOf([])] })
  for (const args of [
    ['--at', 'cut-2-1'],
    ['--brokers', '1']
  ])
    expect(await run([...command, ...args])).toMatchObject({
      exitCode: 2,
      stderr: expect.stringContaining('other arguments')
    })
  const lock = nodeDisk.lock(`${root}/restore-unfinished.lock`)
  expect((await run(command)).stderr).toContain('another restore')
  lock.release()
  expect(await cli(command)).toContain('(cut-1-1)')
  expect(fs.readdirSync(root, { recursive: true }).join()).not.toContain('unfinished')
  expect((await run(command)).stderr).toContain('is not empty')
})

test('a restore whose cut has expired since its interruption names the remedy', async () => {
  const { store, cutKey } = await storeWithCut()
  const command = ['restore', store.url, '--log-dirs', place()]
  await run(command, CTRL_C)
  await store.delete([cutKey])
  // An empty store may only be unmounted.
  expect((await run(command)).stderr).toContain('holds no StreamBus cluster')
  await putCut(store, { sequence: 2, partitions: [partitionOf([])] })
  expect((await run(command)).stderr).toMatch(/cut-1-1 has expired.*to start over/)
})

test('the restores of both kinds of backup directory resume', async () => {
  const root = place()
  const broker = await startBroker({ dataDir: `${root}/old` })
  onTestFinished(() => broker.stop())
  const at = ['-b', broker.bootstrap]
  const lines = `${'x'.repeat(99_999)}\n`.repeat(50)
  await cli(['topic', 'create', 'orders', '-c', 'segment.bytes=2500000', ...at])
  await cli(['produce', 'orders', ...at], lines)
  await cli(['backup', `${root}/files`, ...at])
  await cli(['backup', `${root}/cluster`, '--cluster', ...at])

  const manifest = readManifest(`${root}/cluster`) as Parameters<typeof savedDirectory>[2]
  const saved = savedDirectory(nodeDisk, `${root}/cluster`, manifest)
  const [disk, reference] = [new MemoryDisk(), new MemoryDisk()]
  await expect(restoreTo(disk, saved, interruptAfter(1))).rejects.toThrow('interrupted')
  for (const each of [disk, reference]) await restoreTo(each, saved)
  expect(filesIn(disk).join() === filesIn(reference).join()).toBe(true)

  const command = ['restore', `${root}/files`, '--log-dirs', `${root}/new`]
  const segment = `${root}/new/orders-0/${'0'.repeat(20)}.log`
  const onInterrupt = (interrupt: () => void): unknown =>
    fs.existsSync(segment) ? interrupt() : setImmediate(onInterrupt, interrupt)
  expect((await run(command, { onInterrupt })).exitCode).toBe(130)
  await expect(startBroker({ dataDir: `${root}/new` })).rejects.toThrow('unfinished restore')
  fs.utimesSync(segment, 1, 1)
  await cli(command)
  expect(fs.statSync(segment).mtimeMs).toBe(1_000)
  const restored = await startBroker({ dataDir: `${root}/new` })
  onTestFinished(() => restored.stop())
  expect((await cli(['consume', 'orders', '-b', restored.bootstrap])) === lines).toBe(true)
})

test('only an outage is retried, and only until the wait is over or the store is closed', async () => {
  const { store, cutKey } = await storeWithCut()
  const onRetry = vi.fn()
  const read = (key: string, waitMs?: number) =>
    retryingStore(store, { clock: nodeClock, outage: { waitMs, onRetry } }).get(key)
  const outage = new StoreError('unavailable', 'SlowDown')
  const get = vi.spyOn(store, 'get').mockRejectedValueOnce(outage)
  expect(await read(cutKey)).toEqual(await store.get(cutKey))
  await expect(read('missing')).rejects.toMatchObject({ kind: 'not-found' })
  store.close()
  await expect(read(cutKey)).rejects.toThrow('closed')
  expect(onRetry).toHaveBeenCalledTimes(1)
  get.mockRejectedValue(outage)
  await expect(read(cutKey, 20)).rejects.toBe(outage)
})
