import { SILENT_LOG_REPORTER } from '@streambus/storage-log'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import type { Entry, Membership } from '../../src/core/entry.ts'
import { DiskStorage, type OpenedStorage } from '../../src/storage/disk-storage.ts'
import { FileDatabase } from '../../src/storage/file-database.ts'
import type { SnapshotDatabase } from '../../src/storage/snapshot-store.ts'
import { MemoryDatabase } from './memory-database.ts'

const THREE: Membership = { voters: ['n1', 'n2', 'n3'].map(id => ({ id, address: `${id}:1` })), learners: [] }

interface Fixture {
  readonly disk: MemoryDisk
  readonly snapshots: SnapshotDatabase
  readonly damage: string[]
  readonly clock?: ManualClock
}

function rethrow(error: Error): void {
  throw error
}

function newFixture(): Fixture & { readonly snapshots: MemoryDatabase } {
  return { disk: new MemoryDisk({ syncs: 'manual' }), snapshots: new MemoryDatabase(), damage: [] }
}

function open(place: Fixture, onFatal = rethrow): Promise<OpenedStorage> {
  const { disk, snapshots, damage, clock = new ManualClock() } = place
  return DiskStorage.open({
    disk,
    snapshots,
    clock,
    directory: '/raft',
    identity: { cluster: 'test', id: 'n1' },
    onFatal,
    onDamage: what => void damage.push(what),
    reporter: SILENT_LOG_REPORTER
  })
}

function command(index: number, term: number): Entry {
  return { kind: 'command', command: Buffer.from(`${index}@${term}`), index, term }
}

function positions({ stored }: OpenedStorage): string[] {
  return stored.entries.map(({ index, term }) => `${index}@${term}`)
}

/** Writes in order and ends every fsync; resolves when the last write is durable. */
function write(place: Fixture, { storage }: OpenedStorage, entries: Entry[], term = 1): Promise<void> {
  const vote = { term, vote: 'n2' }
  return new Promise(resolve => {
    storage.write({ sequence: 1, vote, restart: null, entries }, resolve)
    place.disk.completeSyncs()
  })
}

test('a new node has no membership, and keeps its id', async () => {
  const place = newFixture()
  const first = await open(place)
  expect(first.stored).toMatchObject({ vote: { term: 0, vote: null }, snapshot: { index: 0 }, entries: [] })
  place.disk.crash()
  expect((await open(place)).identity).toEqual({ cluster: 'test', id: 'n1' })
})

test('all kinds of entries survive a restart', async () => {
  const place = newFixture()
  const entries: Entry[] = [
    { kind: 'leader', index: 1, term: 1 },
    command(2, 1),
    { kind: 'membership', membership: THREE, index: 3, term: 1 },
    { kind: 'command', command: Buffer.alloc(0), index: 4, term: 1 }
  ]
  await write(place, await open(place), entries)
  place.disk.crash()
  const { stored } = await open(place)
  expect(stored.entries).toEqual(entries)
  expect(stored.vote).toEqual({ term: 1, vote: 'n2' })
})

test('durable writes and truncations survive any power loss', async () => {
  const step = fc.record({ cut: fc.nat(3), count: fc.integer({ min: 1, max: 3 }), isSynced: fc.boolean() })
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 8 }), fc.nat(), async (steps, seed) => {
      const place = newFixture()
      const { storage } = await open(place)
      let log: Entry[] = []
      let durable: Entry[] = []
      let term = 0
      for (const { cut, count, isSynced } of steps) {
        term++
        log = log.slice(0, Math.max(0, log.length - cut))
        // A truncation is durable too: the removed entries must not reappear.
        durable = durable.slice(0, log.length)
        const entries = Array.from({ length: count }, (_, i) => command(log.length + 1 + i, term))
        log = [...log, ...entries]
        const written = log
        storage.write({ sequence: term, vote: { term, vote: null }, restart: null, entries }, () => {
          durable = written.slice(0, log.findIndex((entry, i) => entry !== written[i]) >>> 0)
        })
        if (isSynced) place.disk.completeSyncs()
        await Promise.resolve()
      }
      place.disk.crash({ choice: { kind: 'random', index: seed } })
      const found = (await open(place)).stored
      expect(found.vote.term).toBe(term)
      expect(found.recoverTo).toBeNull()
      expect(found.entries.length).toBeGreaterThanOrEqual(durable.length)
      expect(found.entries).toEqual(log.slice(0, found.entries.length))
    }),
    { numRuns: 60 }
  )
})

test('corrupt entries are quarantined, and the node does not vote until it has them again', async () => {
  const place = newFixture()
  const opened = await open(place)
  const founded = await opened.storage.bootstrap(THREE, [Buffer.from('state')])
  expect(founded.snapshot.index).toBe(1)
  await write(place, opened, [command(2, 1), command(3, 1), command(4, 1)], 5)
  place.disk.kill()
  place.disk.flipBit('/raft/log/00000000000000000002.log', 100, 3)
  const { stored, pieces, storage } = await open(place)
  expect(stored).toMatchObject({ recoverTo: { index: 4, term: 5 }, entries: [], snapshot: { index: 1 } })
  expect(pieces).toEqual([Buffer.from('state')])
  expect(place.damage.join()).toMatch(/It is kept as \/raft\/log\.damaged-1/)
  expect(place.disk.exists('/raft/log.damaged-1')).toBe(true)
  // The recovering state survives a restart, and ends when a leader has resent the entries.
  place.disk.kill()
  expect((await open(place)).stored.recoverTo).toEqual({ index: 4, term: 5 })
  storage.recovered()
})

test('no flipped bit of an entry goes unnoticed, whether its checksum covers it or not', async () => {
  const path = '/raft/log/00000000000000000002.log'
  for (let at = 0, sizeBytes = 1; at < sizeBytes; at++) {
    const place = newFixture()
    const opened = await open(place)
    await opened.storage.bootstrap(THREE, [])
    const entries = [command(2, 1), command(3, 1)]
    await write(place, opened, entries)
    place.disk.kill()
    sizeBytes = place.disk.sizeOf(path) as number
    place.disk.flipBit(path, at, at % 8)
    const { stored } = await open(place)
    // Otherwise the node could vote for a candidate that lacks the entries.
    if (stored.recoverTo !== null) expect([at, stored.recoverTo.index]).toEqual([at, 3])
    else expect({ at, entries: stored.entries }).toEqual({ at, entries })
  }
})

const ALONE: Membership = { voters: [{ id: 'n1', address: '' }], learners: [] }

test('a snapshot on a full disk leaves no files, and does not change the log', async () => {
  const disk = new MemoryDisk()
  const place = { disk, snapshots: new FileDatabase(disk, '/raft/snapshots'), damage: [] }
  const opened = await open(place)
  await opened.storage.bootstrap(ALONE, [Buffer.from('one')])
  await write(place, opened, [command(2, 4)], 4)
  const before = place.disk.list('/raft/snapshots')
  const info = { index: 2, term: 4, membership: ALONE }
  place.disk.failNext('write', { code: 'ENOSPC', path: 'piece.0000000000000002.0000000000000004.0000000000000001' })
  const pieces = [Buffer.from('two'), Buffer.from('more')]
  expect(await new Promise(resolve => opened.storage.saveSnapshot(info, pieces, resolve))).toBe(false)
  expect(place.disk.list('/raft/snapshots')).toEqual(before)
  place.disk.kill()
  expect(positions(await open(place))).toEqual(['2@4'])
})

test('an entry with reserved space is written on a full disk', async () => {
  const disk = new MemoryDisk({ capacityBytes: 400_000 })
  const place = { disk, snapshots: new FileDatabase(disk, '/raft/snapshots'), damage: [] }
  const opened = await open(place)
  await opened.storage.bootstrap(ALONE, [])
  expect(opened.storage.reserve(1000)).toBe(true)
  const rest = disk.open('/rest', { create: true })
  const freeBytes = disk.space('/').availableBytes
  rest.write([Buffer.alloc(freeBytes)], 0)
  expect(opened.storage.reserve(500_000)).toBe(false)
  await write(place, opened, [{ ...command(2, 1), command: Buffer.alloc(1000) } as Entry])
  disk.kill()
  expect(positions(await open(place))).toEqual(['2@1'])
})

test('writes that find the disk full are retried in order', async () => {
  const place = { ...newFixture(), clock: new ManualClock() }
  const { storage } = await open(place)
  const end = place.disk.failAlways('write', { code: 'ENOSPC', path: '/raft' })
  const durable: number[] = []
  for (const index of [1, 2]) {
    const pending = {
      sequence: index,
      vote: { term: index, vote: null },
      restart: null,
      entries: [command(index, index)]
    }
    storage.write(pending, () => void durable.push(index))
  }
  expect(storage.reserve(1)).toBe(false)
  place.clock.advance(1_000)
  place.disk.completeSyncs()
  expect(durable).toEqual([])
  end()
  place.clock.advance(1_000)
  // The second write arrived after the first write's fsync had begun.
  for (let sync = 0; sync < 2; sync++) place.disk.completeSyncs()
  expect(durable).toEqual([1, 2])
  place.disk.crash()
  expect(positions(await open(place))).toEqual(['1@1', '2@2'])
})

test('after a term that could not be written, its entries are not written either', async () => {
  const place = newFixture()
  const failures: Error[] = []
  const opened = await open(place, error => void failures.push(error))
  await write(place, opened, [command(1, 1)])
  place.disk.failNext('sync', { code: 'EIO', path: 'vote' })
  const never = (): void => expect.fail('nothing is durable any more')
  opened.storage.write({ sequence: 2, vote: { term: 2, vote: null }, restart: null, entries: [] }, never)
  opened.storage.write({ sequence: 3, vote: null, restart: null, entries: [command(2, 2)] }, never)
  place.disk.completeSyncs()
  await Promise.resolve()
  expect(failures).toHaveLength(1)
  place.disk.kill()
  const { stored } = await open(place)
  expect([stored.vote.term, stored.entries.length]).toEqual([1, 1])
})

test('an unreadable vote fails with a remedy', async () => {
  const place = newFixture()
  await write(place, await open(place), [])
  place.disk.crash()
  place.disk.flipBit('/raft/vote', 20, 1)
  await expect(open(place)).rejects.toThrow(/could vote twice in one term. Remove the node/)
})

test('a corrupt snapshot is replaced by the one before it, or by a fetched one', async () => {
  const place = newFixture()
  const opened = await open(place)
  await opened.storage.bootstrap(THREE, [Buffer.from('one')])
  await write(place, opened, [command(2, 1), command(3, 1)])
  const info = { index: 3, term: 1, membership: THREE }
  const isSaved = await new Promise(resolve => opened.storage.saveSnapshot(info, [Buffer.from('three')], resolve))
  expect(isSaved).toBe(true)
  place.disk.crash()
  expect((await open(place)).pieces).toEqual([Buffer.from('three')])
  place.disk.kill()
  place.snapshots.rot('piece/0000000000000003')
  const before = await open(place)
  expect([before.pieces, positions(before)]).toEqual([[Buffer.from('one')], ['2@1', '3@1']])
  expect(place.damage.join()).toContain('/raft/snapshots: the latest snapshot is corrupt')
  // The entries after the older snapshot are kept while that snapshot may be needed.
  before.storage.dropPrefix(3)
  place.disk.kill()
  expect(positions(await open(place))).toEqual(['2@1', '3@1'])
  place.disk.kill()
  place.snapshots.rot('piece/0000000000000001')
  expect((await open(place)).stored).toMatchObject({ recoverTo: { index: 3 }, entries: [] })
})

test('without a database, snapshots are files that survive a power loss', async () => {
  const disk = new MemoryDisk()
  const snapshots = new FileDatabase(disk, '/snapshots')
  const place = { disk, snapshots, damage: [] }
  const opened = await open(place)
  await opened.storage.bootstrap(THREE, [Buffer.from('one'), Buffer.alloc(0)])
  for (const index of [5, 6, 7]) {
    const info = { index, term: 1, membership: THREE }
    await new Promise(resolve => opened.storage.saveSnapshot(info, [Buffer.from(`${index}`)], resolve))
  }
  disk.crash()
  const { stored, pieces } = await open(place)
  expect([stored.snapshot.index, String(pieces)]).toEqual([7, '7'])
  const names = disk.list('/snapshots').map(({ name }) => name.split('.').slice(0, 2).join(' '))
  expect(names).toEqual(
    ['manifest', 'manifest', 'piece', 'piece'].map((name, i) => `${name} 000000000000000${6 + (i % 2)}`)
  )
})

// The fetcher accepts only the next chunk by this count, so counting late would stall snapshots on a slow disk.
test('a received piece counts before it is written', async () => {
  const { storage } = await open(newFixture())
  const snapshot = { index: 9, term: 2, membership: THREE }
  for (const [piece, text] of ['a', 'b', 'c'].entries()) {
    expect(storage.receivedCount(snapshot)).toBe(piece)
    storage.receivePiece(snapshot, piece, Buffer.from(text))
  }
  expect(String(await new Promise(resolve => storage.completeReceived(snapshot, 3, resolve)))).toBe('a,b,c')
})

test('the pieces of a partly received snapshot survive a restart', async () => {
  const place = newFixture()
  const { storage } = await open(place)
  const snapshot = { index: 9, term: 2, membership: THREE }
  storage.receivePiece(snapshot, 0, Buffer.from('a'))
  storage.receivePiece(snapshot, 1, Buffer.from('b'))
  await storage.close()
  const again = await open(place)
  expect(again.storage.receivedCount(snapshot)).toBe(2)
  expect(again.storage.receivedCount({ index: 9, term: 3 })).toBe(0)
  again.storage.receivePiece(snapshot, 2, Buffer.from('c'))
  const pieces = await new Promise(resolve => again.storage.completeReceived(snapshot, 3, resolve))
  expect(String(pieces)).toBe('a,b,c')
})

const SEGMENT = '/raft/log/00000000000000000002.log'

/** A voter of three that has acknowledged entries 2 and 3. The last one spans three sectors. */
async function acknowledged(
  clock = new ManualClock()
): Promise<Fixture & { readonly lastAt: number; readonly end: number }> {
  const place = { ...newFixture(), clock }
  const opened = await open(place)
  await opened.storage.bootstrap(THREE, [])
  await write(place, opened, [command(2, 1)])
  const lastAt = place.disk.sizeOf(SEGMENT) as number
  await write(place, opened, [{ ...command(3, 1), command: Buffer.alloc(1_000, 'x') } as Entry])
  const end = place.disk.sizeOf(SEGMENT) as number
  zero(place.disk, end, 4_096)
  return { ...place, lastAt, end }
}

function zero(disk: MemoryDisk, position: number, count: number): void {
  const file = disk.open(SEGMENT)
  file.write([Buffer.alloc(count)], position)
  file.syncNow()
  file.close()
}

test('planted: a corrupt last entry is taken for a torn write', async () => {
  const { lastAt, end } = await acknowledged()
  const header = Array.from({ length: 70 }, (_, i) => lastAt + i)
  for (const at of [...header, 600, end - 1]) {
    const place = await acknowledged()
    place.disk.crash()
    place.disk.flipBit(SEGMENT, at, at % 8)
    expect([at, (await open(place)).stored.recoverTo?.index]).toEqual([at, 3])
  }
})

test.for([0, 1, 2])('a last entry without its sector %i is torn, and the node still votes', async sector => {
  const place = await acknowledged()
  place.disk.crash()
  const from = Math.max(place.lastAt, sector * 512)
  zero(place.disk, from, (sector + 1) * 512 - from)
  const opened = await open(place)
  expect([opened.stored.recoverTo, positions(opened)]).toEqual([null, ['2@1']])
})

test('planted: the durable mark is never fsynced', async () => {
  const clock = new ManualClock()
  const place = await acknowledged(clock)
  clock.advance(1_000)
  place.disk.completeSyncs()
  place.disk.crash()
  zero(place.disk, place.lastAt, place.end - place.lastAt)
  expect((await open(place)).stored.recoverTo?.index).toBe(3)
})

test.each([true, false])('a node without its durable mark does not vote (it has its log: %s)', async hasLog => {
  const place = newFixture()
  const opened = await open(place)
  await opened.storage.bootstrap(THREE, [Buffer.from('state')])
  await write(place, opened, [command(2, 1), command(3, 1)], 5)
  place.disk.kill()
  place.disk.unlink('/raft/log.durable')
  if (!hasLog) place.disk.removeDirectory('/raft/log')
  const again = await open(place)
  expect(again.stored.recoverTo).toEqual({ index: hasLog ? 3 : 1, term: 5 })
  expect(positions(again)).toEqual(hasLog ? ['2@1', '3@1'] : [])
})

test('a write waits for a held file, also halfway through a truncation, and later writes keep their order', async () => {
  const names = ['vote', `log/${'0'.repeat(19)}1.log`]
  for (const name of names) {
    const disk = new MemoryDisk({ syncs: 'manual', platform: 'win32' })
    const place = { ...newFixture(), disk, clock: new ManualClock() }
    const opened = await open(place)
    await write(place, opened, [command(1, 1), command(2, 1), command(3, 1)])
    const release = disk.hold(`/raft/${name}`, 'write')
    const durable: number[] = []
    for (const index of [2, 3]) void write(place, opened, [command(index, 2)], 2).then(() => durable.push(index))
    const retry = async (): Promise<void> => {
      place.clock.advance(1_000)
      while (disk.pendingSyncs > 0) disk.completeSyncs()
      await Promise.resolve()
    }
    await retry()
    expect([name, durable]).toEqual([name, []])
    release?.()
    await retry()
    expect(durable).toEqual([2, 3])
    disk.crash()
    expect(positions(await open(place))).toEqual(['1@1', '2@2', '3@2'])
  }
})
