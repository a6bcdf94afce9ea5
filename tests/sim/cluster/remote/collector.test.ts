// The backup's garbage collector deletes unused objects, but none that a retained cut (restore point) needs.

import { packKey, segmentKey } from '@streambus/tiered-storage'
import { expect, test } from 'vitest'
import { purge, undelete } from '../../../faults/safety/deleted-topics.ts'
import { remoteViewOf } from '../parts.ts'
import { withSimCluster } from '../scripted.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { STORE_URL, TieredPartition } from '../tiered-topic.ts'
import { activeController, createPartition, keysOf, logged, nextCut } from './backup-script.ts'
import { storedCuts } from './stored-cuts.ts'

const MINUTE_MS = 60_000

function withCollector(script: (cluster: SimCluster) => Promise<void>, own = {}, brokers = 3): Promise<void> {
  const settings = {
    'remote.storage.url': STORE_URL,
    'remote.backup.interval.ms': '5000',
    'remote.backup.retention.ms': '40000',
    'log.retention.check.interval.ms': '5000',
    'remote.log.manager.task.interval.ms': '5000',
    'delete.topic.retention.ms': '0',
    ...own
  }
  return withSimCluster({ brokers, settings }, script)
}

function plant({ store }: SimCluster, key: string, bytes: Buffer = Buffer.from('x')): string {
  store.objects.set(`${STORE_URL}/${key}`, bytes)
  return key
}

function gone(cluster: SimCluster, keys: readonly string[], timeoutMs = 3 * MINUTE_MS): Promise<void> {
  const left = (): string | undefined => keys.find(key => cluster.store.objects.has(`${STORE_URL}/${key}`))
  return cluster.until(() => (left() === undefined ? null : `${left()} is not deleted`), timeoutMs)
}

function verifyCuts({ store }: SimCluster): void {
  for (const cut of storedCuts(store, STORE_URL)) cut.verify()
}

test('every retained cut stays readable under retention, deletions, failovers and store faults', () =>
  withCollector(
    async cluster => {
      const { random, store } = cluster
      const orders = await TieredPartition.create(cluster, [1, 2, 3], { 'retention.bytes': '3000' })
      const plain = await createPartition(cluster, 'plain', [3, 4, 5], { 'retention.bytes': '2000' })
      const doomed = await TieredPartition.create(cluster, [4], {}, 'doomed')
      await doomed.write('abcde')
      await doomed.uploaded('0-2 2-4')
      const early = [...keysOf(cluster, 'segments/'), (await nextCut(cluster)).key]
      await cluster.admin.deleteTopic(doomed.topic)
      store.latencyMs = () => random.below(300)
      store.faultOf = () => (random.chance(0.08) ? random.pick(['unavailable', 'lost-response', 'corrupt']) : null)
      for (let round = 1; round <= 40; round++) {
        await orders.write('x')
        await cluster.produce(plain, ['y'])
        await cluster.sleep(3_000)
        verifyCuts(cluster)
        const id = activeController(cluster)
        if (round % 18 !== 0 || id < 0) continue
        await cluster.stop('kill', id)
        cluster.start(id)
      }
      store.faultOf = () => null
      await gone(cluster, early)
      await cluster.sleep(100_000)
      const cuts = storedCuts(store, STORE_URL)
      const packs = cuts.flatMap(cut => cut.partitions.flatMap(each => cut.partition(each)?.extents ?? []))
      expect(keysOf(cluster, 'packs/')).toEqual([...new Set(packs.map(({ key }) => key))].sort())
      expect(keysOf(cluster, 'segments/')).toHaveLength(orders.remote?.segments.length ?? -1)
      verifyCuts(cluster)
    },
    {},
    5
  ))

test('without backups, orphans and trimmed segments are deleted, but no pending upload and no foreign key', () =>
  withCollector(
    async cluster => {
      const orders = await TieredPartition.create(cluster, [1])
      await orders.write('abcdefg')
      await orders.uploaded('0-2 2-4 4-6')
      const [trimmed = '', ...listed] = keysOf(cluster, 'segments/')
      const keyOf = (baseOffset: number, sequence: number) =>
        segmentKey({ topicId: orders.topic.id, index: 0 }, { baseOffset, sequence, nonce: 7 })
      const orphans = [keyOf(2, 1), packKey({ sequence: 1, term: 1 }, '0'.repeat(16))].map(key => plant(cluster, key))
      const kept = [keyOf(6, 3), 'segments/notes', 'packs/notes', 'cuts/notes'].map(key => plant(cluster, key))
      await cluster.admin.deleteRecords(orders, 2)
      await gone(cluster, [trimmed, ...orphans], 5 * MINUTE_MS)
      expect(keysOf(cluster, '')).toEqual(['cluster.json', ...listed, ...kept].sort())
    },
    { 'remote.backup.interval.ms': '0' },
    1
  ))

test('a large prefix is listed rarely, and its trimmed segments are deleted regardless', () =>
  withCollector(
    async cluster => {
      const orders = await TieredPartition.create(cluster, [1])
      await orders.write('abcde')
      await orders.uploaded('0-2 2-4')
      const [trimmed = ''] = keysOf(cluster, 'segments/')
      // The claim of the prefix has listed it too.
      cluster.store.requests.length = 0
      for (let count = 0; count < 20_000; count++) plant(cluster, `segments/other/${count}`)
      await cluster.sleep(MINUTE_MS)
      await cluster.admin.deleteRecords(orders, 2)
      await gone(cluster, [trimmed])
      expect(cluster.store.requests.filter(({ path }) => path.endsWith('/segments/'))).toHaveLength(1)
    },
    {},
    1
  ))

test.each(['deleted', 'truncated'])('a pack that was %s in the store is uploaded again', fault =>
  withCollector(
    async cluster => {
      const orders = await createPartition(cluster, 'orders', [1])
      for (const value of 'abc') await Promise.all([cluster.produce(orders, [value]), cluster.sleep(6_000)])
      const [, middle] = (await nextCut(cluster)).partition(orders)?.extents ?? []
      const { objects } = cluster.store
      const path = `${STORE_URL}/${middle?.key}`
      if (fault === 'deleted') objects.delete(path)
      else objects.set(path, objects.get(path)!.subarray(0, -1))
      await logged(cluster, 'are missing or truncated')
      expect((await nextCut(cluster)).values(orders)).toEqual(['a', 'b', 'c'])
    },
    {},
    1
  )
)

test('a quiet partition does not keep a large, mostly dead pack', () =>
  withCollector(
    async cluster => {
      await nextCut(cluster)
      const quiet = await createPartition(cluster, 'quiet', [1])
      const busy = await createPartition(cluster, 'busy', [1], { 'segment.bytes': '1000000' })
      await cluster.produce(quiet, ['a'])
      await cluster.produce(busy, ['b'.repeat(400_000)])
      await nextCut(cluster)
      const shared = keysOf(cluster, 'packs/')
      expect(shared).toHaveLength(1)
      await cluster.admin.deleteTopic(busy.topic)
      await gone(cluster, shared)
      expect((await nextCut(cluster)).values(quiet)).toEqual(['a'])
    },
    {},
    1
  ))

test.each(['topic', 'records'])('deleted %s: no small or mostly live pack keeps the data', what =>
  withCollector(
    async cluster => {
      await nextCut(cluster)
      const secret = await createPartition(cluster, 'secret', [1])
      const kept = await createPartition(cluster, 'kept', [1])
      for (const value of ['SECRET', 'public']) await cluster.produce(secret, [value])
      await cluster.produce(kept, ['a'])
      await nextCut(cluster)
      const shared = keysOf(cluster, 'packs/')
      await (what === 'topic' ? cluster.admin.deleteTopic(secret.topic) : cluster.admin.deleteRecords(secret, 1))
      await gone(cluster, shared, 125_000)
      const packs = keysOf(cluster, 'packs/')
      expect([...cluster.store.objects.values()].filter(bytes => bytes.includes('SECRET'))).toEqual([])
      // A pack (an object of backed-up batches) is never rewritten while all its bytes are in use.
      await cluster.sleep(2 * MINUTE_MS)
      expect([keysOf(cluster, 'packs/'), (await nextCut(cluster)).values(kept)]).toEqual([packs, ['a']])
    },
    {},
    1
  )
)

test('with the backup off, the last cut expires with its objects, and is no longer reported', () =>
  withCollector(
    async cluster => {
      const kept = await createPartition(cluster, 'kept', [1])
      await cluster.produce(kept, ['a'])
      const doomed = await TieredPartition.create(cluster, [1])
      await doomed.write('abcde')
      await doomed.uploaded('0-2 2-4')
      const { key, cut } = await nextCut(cluster)
      await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '0')
      await cluster.admin.deleteTopic(doomed.topic)
      const view = remoteViewOf({ image: cluster.image, source: null, ledReplicas: () => null, wallMs: () => 0 })
      const reportedMs = () => view?.backup(0, 0).lastCutMs
      await cluster.sleep(30_000)
      expect([keysOf(cluster, 'cuts/').at(-1), reportedMs()]).toEqual([key, cut.atMs])
      await gone(
        cluster,
        keysOf(cluster, '').filter(each => each !== 'cluster.json')
      )
      expect(reportedMs()).toBeNull()
      await cluster.admin.setConfig(null, 'remote.backup.interval.ms', '5000')
      const next = await nextCut(cluster)
      expect([next.values(kept), reportedMs()]).toEqual([['a'], next.cut.atMs])
    },
    {},
    1
  ))

test('nothing that a corrupt cut may need is deleted, and the next controller uploads everything again', () =>
  withCollector(
    async cluster => {
      const orders = await createPartition(cluster, 'orders', [1])
      await cluster.produce(orders, ['a'])
      const packs = (await nextCut(cluster)).partition(orders)?.extents.map(({ key }) => key) ?? []
      await cluster.stop('graceful', 1)
      const corrupt = keysOf(cluster, 'cuts/').map(key => plant(cluster, key))
      cluster.start(1)
      await logged(cluster, `${corrupt[0]} in ${STORE_URL} is corrupt`)
      expect(keysOf(cluster, 'packs/')).toEqual([...packs, expect.any(String)])
      await gone(cluster, [...corrupt, ...packs])
      expect((await nextCut(cluster)).values(orders)).toEqual(['a'])
    },
    { 'remote.backup.retention.ms': '60000' },
    1
  ))

test('a cut that is stored under the key of another is corrupt, and nothing that the other needs is deleted', () =>
  withCollector(
    async cluster => {
      const orders = await createPartition(cluster, 'orders', [1])
      const older = await nextCut(cluster)
      await cluster.produce(orders, ['a'])
      const { key } = await nextCut(cluster)
      await cluster.stop('graceful', 1)
      const packs = keysOf(cluster, 'packs/')
      plant(cluster, key, cluster.store.objects.get(`${STORE_URL}/${older.key}`))
      cluster.start(1)
      await logged(cluster, `${key} in ${STORE_URL} is corrupt`)
      expect(keysOf(cluster, 'packs/')).toEqual(expect.arrayContaining(packs))
    },
    {},
    1
  ))

test("a deposed controller's late cut is never the newest, and is deleted", () =>
  withCollector(
    async cluster => {
      const { store } = cluster
      const orders = await createPartition(cluster, 'orders', [1, 2, 3])
      await nextCut(cluster)
      const deposed = activeController(cluster)
      let late = ''
      store.faultOf = ({ operation, path }) => {
        if (late !== '' || operation !== 'put' || !path.includes('/cuts/')) return null
        late = path.slice(STORE_URL.length + 1)
        cluster.pause(deposed)
        return 'late'
      }
      await cluster.produce(orders, ['a'])
      await cluster.until(() => (late !== '' && keysOf(cluster, 'cuts/').includes(late) ? null : 'no late cut'), 60_000)
      expect(keysOf(cluster, 'cuts/').at(-1)).not.toBe(late)
      cluster.start(deposed)
      await gone(cluster, [late], MINUTE_MS + 1_000)
      verifyCuts(cluster)
    },
    { 'remote.backup.retention.ms': '600000' }
  ))

test("a controller that is paused during a listing deletes none of its successor's objects", () =>
  withCollector(async cluster => {
    const { store } = cluster
    const orders = await createPartition(cluster, 'orders', [1, 2, 3])
    await nextCut(cluster)
    const deposed = activeController(cluster)
    const denyPuts = (prefix: string): void => {
      store.faultOf = ({ operation, path }) => (operation === 'put' && path.includes(prefix) ? 'denied' : null)
    }
    denyPuts('/packs/')
    await cluster.produce(orders, ['a'])
    store.latencyMs = ({ operation, path }) => {
      if (operation !== 'list' || !path.endsWith('/packs/')) return 0
      store.latencyMs = () => 0
      cluster.pause(deposed)
      // The new controller cannot store its cut, so nothing in the bucket refers to the data that it uploads.
      denyPuts('/cuts/')
      return 20_000
    }
    await cluster.until(() => (cluster.machine(deposed).life?.isPaused ? null : 'no listing'))
    await cluster.sleep(21_000)
    expect(keysOf(cluster, 'packs/')).toHaveLength(1)
    cluster.start(deposed)
    await cluster.sleep(1_000)
    expect(keysOf(cluster, 'packs/')).toHaveLength(1)
    store.faultOf = () => null
    expect((await nextCut(cluster)).values(orders)).toEqual(['a'])
  }))

test("a daily cut keeps a deleted topic's objects, also while the backup is off, until the setting is removed", () =>
  withCollector(
    async cluster => {
      const set = async (name: string, value: string) =>
        expect(await cluster.admin.setConfig(null, name, value)).toBe('NONE')
      const orders = await TieredPartition.create(cluster, [1, 2])
      await orders.write('abcde')
      await orders.uploaded('0-2 2-4')
      await set('remote.backup.interval.ms', '2000')
      await nextCut(cluster)
      const daily = storedCuts(cluster.store, STORE_URL)[0]!
      await cluster.admin.deleteTopic(orders.topic)
      await gone(cluster, [(await nextCut(cluster)).key])
      await set('remote.backup.interval.ms', '0')
      await cluster.sleep(30_000)
      expect(daily.values(orders)).toHaveLength(5)
      await set('remote.backup.daily.cuts', '0')
      await gone(cluster, [daily.key, ...keysOf(cluster, 'segments/'), ...keysOf(cluster, 'packs/')])
    },
    { 'remote.backup.daily.cuts': '1', 'remote.backup.interval.ms': '0', 'remote.backup.retention.ms': '5000' }
  ))

test('the segments of a deleted topic stay until it is purged, although cuts leave it out', () =>
  withCollector(
    async cluster => {
      const orders = await TieredPartition.create(cluster, [1])
      await orders.write('abcde')
      await orders.uploaded('0-2 2-4')
      await cluster.admin.deleteTopic(orders.topic)
      await cluster.sleep(3 * MINUTE_MS)
      verifyCuts(cluster)
      expect((await nextCut(cluster)).remote.logOf(orders.topic.id, 0)).toBeUndefined()
      expect(await undelete(cluster.session(), orders.topic)).toBe('NONE')
      expect((await cluster.read(orders)).records).toHaveLength(5)
      await cluster.admin.deleteTopic(orders.topic)
      await purge(cluster.session(), orders.topic)
      await gone(cluster, keysOf(cluster, 'segments/'))
    },
    { 'delete.topic.retention.ms': '3600000' },
    1
  ))

test('a file store that is briefly unmounted keeps its cuts', () =>
  withCollector(
    async cluster => {
      const { objects } = cluster.store
      const cutPaths = (): string[] => [...objects.keys()].filter(path => path.includes('/cuts/'))
      await cluster.sleep(20_000)
      const [dailyCut] = cutPaths()
      // The store is unmounted just as the collector lists the cuts.
      let untilMs: number | undefined
      cluster.store.faultOf = ({ path }) => {
        if (path.endsWith('cuts/')) untilMs ??= cluster.nowMs + 500
        return cluster.nowMs < (untilMs ?? 0) ? 'unmounted' : null
      }
      await cluster.sleep(MINUTE_MS)
      expect(cutPaths()).toContain(dailyCut)
    },
    { 'remote.storage.url': 'file:///mnt/store', 'remote.backup.daily.cuts': '2' }
  ))

test('a cluster that starts while its file store is unmounted continues its backup once the store is back', () =>
  withCollector(
    async cluster => {
      await cluster.sleep(20_000)
      const { storeId, lastCutMs = 0 } = cluster.image.remote.store ?? {}
      await cluster.stop('kill', ...cluster.ids)
      cluster.store.faultOf = () => 'unmounted'
      cluster.start(...cluster.ids)
      await cluster.sleep(20_000)
      cluster.store.faultOf = () => null
      await cluster.sleep(MINUTE_MS)
      expect(cluster.image.remote.store?.storeId).toBe(storeId)
      expect(cluster.image.remote.store?.lastCutMs).toBeGreaterThan(lastCutMs + 20_000)
    },
    { 'remote.storage.url': 'file:///mnt/store' }
  ))

test('after a restart, an empty mount point becomes the store only if the operator writes its cluster.json', () =>
  withCollector(
    async cluster => {
      const { objects } = cluster.store
      await cluster.sleep(20_000)
      await cluster.stop('kill', 1)
      objects.clear()
      cluster.start(1)
      await cluster.sleep(20_000)
      expect([...objects.keys()]).toEqual([])
      const [, owner = ''] = /write that file: (\{.*?\})/.exec(cluster.trace.lines().join()) ?? []
      objects.set('file:///mnt/store/cluster.json', Buffer.from(owner.replaceAll('\\', '')))
      await cluster.sleep(30_000)
      expect(storedCuts(cluster.store, 'file:///mnt/store')).not.toEqual([])
    },
    { 'remote.storage.url': 'file:///mnt/store' },
    1
  ))

test.for(['remote.backup.daily.cuts', 'remote.backup.weekly.cuts'])('controllers without %s keep its cuts', name => {
  return withCollector(
    async cluster => {
      await cluster.sleep(20_000)
      const [first = ''] = keysOf(cluster, 'cuts/')
      Reflect.deleteProperty(cluster.settings ?? {}, name)
      for (const isNewestCorrupt of [false, true]) {
        await cluster.stop('kill', 1)
        if (isNewestCorrupt) plant(cluster, keysOf(cluster, 'cuts/').at(-1) ?? '')
        cluster.start(1)
        await cluster.sleep(MINUTE_MS)
        expect(keysOf(cluster, 'cuts/')).toContain(first)
      }
      await cluster.admin.setConfig(null, name, '0')
      await gone(cluster, [first])
    },
    { [name]: '2' },
    1
  )
})

test('a corrupt pack is found, and its records are uploaded again', () =>
  withCollector(
    async cluster => {
      const { objects, requests } = cluster.store
      const orders = await createPartition(cluster, 'orders', [1], { 'segment.bytes': '1000000' })
      await cluster.produce(orders, ['a'.repeat(900_000)])
      const [extent] = (await nextCut(cluster)).partition(orders)?.extents ?? []
      objects.get(`${STORE_URL}/${extent?.key}`)?.write('b', 1_000)
      await cluster.sleep(7 * MINUTE_MS)
      verifyCuts(cluster)
      await logged(cluster, `${extent?.key} in ${STORE_URL} is corrupt`)
      expect(requests.filter(({ operation, path }) => operation === 'get' && path.includes('/packs/'))).toHaveLength(3)
    },
    {},
    1
  ))
