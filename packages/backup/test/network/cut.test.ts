// Tests that a cluster backup is consistent, against a model with transactions, compaction, failovers and stale
// leaders.
import type { Clock } from '@streambus/base'
import { MemoryDisk, SeededPrng } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { RetriableCutError } from '../../src/cut/protocol.ts'
import { saveCluster } from '../../src/network/save.ts'
import { openOfflineLog } from '../../src/offline-log.ts'
import { restorePartition } from '../../src/restore/restore-partition.ts'
import { savedDirectory } from '../../src/restore/saved-directory.ts'
import { committedIn, type Pair } from '../committed.ts'
import { COMPACTED, KEYS, ModelCluster, OFFSETS, PLAIN, WRITERS } from './model-cluster.ts'

const SEEDS = Number(process.env['BACKUP_SEEDS'] ?? 100)

function setup(seed: number) {
  const cluster = new ModelCluster(new SeededPrng(seed), seed % 2 === 0 ? 1e9 : 40)
  const clock = {
    monotonicMs: () => cluster.nowMs,
    wallMs: () => cluster.nowMs,
    after(_delayMs: number, run: () => void) {
      queueMicrotask(run)
      return { cancel() {} }
    }
  } as Clock
  const disk = new MemoryDisk()
  disk.makeDirectory('/backup')
  const save = (retryTimeoutMs = 1e6) =>
    saveCluster({ source: cluster, disk, clock, directory: '/backup', retryTimeoutMs, onBytes() {}, onRetry() {} })
  return { cluster, clock, disk, save }
}

async function backUpAndRestore(seed: number) {
  const { cluster, clock, disk, save } = setup(seed)
  cluster.run(300)
  const acknowledged = [...cluster.acknowledged]
  const restored = new Map<string, { records: Pair[]; endOffset: number; undecided: number }>()
  const backup = savedDirectory(disk, '/backup', await save())
  const read = backup.open(backup.logs)
  for (const saved of backup.logs.filter(({ index }) => index === 0)) {
    const [name, directory] = [saved.topic, `/data/${saved.topic}-0`]
    await restorePartition({ disk, clock, cutMs: 1, onBytes() {}, saved, read, directories: [directory] })
    const log = openOfflineLog({ disk, clock, directory })
    restored.set(name, { records: committedIn(log), endOffset: saved.endOffset, undecided: log.firstUndecidedOffset })
  }
  return { acknowledged, restored }
}

test('a restored cut has whole transactions, every acknowledged one, and matching offsets', async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { acknowledged, restored } = await backUpAndRestore(seed)
    const where = `seed ${seed}`
    const recordsOf = (name: string): Pair[] => restored.get(name)?.records ?? []
    const offsets = new Map(recordsOf(OFFSETS))
    const live = [...new Map(recordsOf(COMPACTED))].filter(([, value]) => value !== null)
    for (const { undecided } of restored.values()) expect(undecided, where).toBe(-1)
    expect(Number(offsets.get('consumer')), where).toBeLessThanOrEqual(restored.get('first')?.endOffset ?? -1)
    const keys = new Set(recordsOf(KEYS).map(([key]) => Number(key)))
    expect(keys.size, where).toBe(Math.max(...keys) + 1)
    for (const writer of WRITERS) {
      const last = Number(offsets.get(`${writer}`) ?? -1)
      expect(last, where).toBeGreaterThanOrEqual(acknowledged[writer] as number)
      for (const name of PLAIN) {
        const numbers = recordsOf(name).flatMap(([key, value]) => (key === `${writer}` ? Number(value) : []))
        expect(numbers, where).toEqual(Array.from({ length: last + 1 }, (_, number) => number))
      }
      const own = Object.fromEntries(live.filter(([key]) => key.startsWith(`${writer}`)))
      expect(own, where).toEqual(last < 0 ? {} : { [writer]: `${last}`, [`${writer}/${last}`]: `${last}` })
    }
  }
})

test('a partition without a leader ends the backup with its name', async () => {
  const { cluster, save } = setup(1)
  const metadata = cluster.metadata.bind(cluster)
  cluster.metadata = async () => {
    const all = await metadata()
    const offline = [{ leaderId: -1, leaderEpoch: 1, cutOffset: -1, requiredStart: 0 }]
    return {
      ...all,
      topics: all.topics.map(each => (each.name === 'second' ? { ...each, partitions: offline } : each))
    }
  }
  await expect(save(100)).rejects.toEqual(new RetriableCutError('second-0 has no leader'))
})

test('failovers more frequent than the timeout do not end a backup that makes progress', async () => {
  const { cluster, save } = setup(2)
  cluster.run(3_000)
  const fetch = cluster.fetch.bind(cluster)
  let [fetches, failovers] = [0, 0]
  cluster.fetch = async (...args) => {
    if (++fetches % 10 !== 0 || failovers === 5) return fetch(...args)
    failovers++
    cluster.nowMs += 20_000
    throw new RetriableCutError('not the leader')
  }
  await save(60_000)
  expect(failovers).toBe(5)
})

test('a backup whose slow attempts all fail ends, although producers give it more to copy', async () => {
  const { cluster, save } = setup(2)
  let attempts = 0
  cluster.hold = async () => {
    cluster.run(50)
    if (++attempts > 100) throw new Error('the backup does not end')
    throw new RetriableCutError("the backup's hold on commits has expired")
  }
  const metadata = cluster.metadata.bind(cluster)
  cluster.metadata = () => {
    cluster.nowMs += 40_000
    return metadata()
  }
  await expect(save(60_000)).rejects.toThrow(RetriableCutError)
})
