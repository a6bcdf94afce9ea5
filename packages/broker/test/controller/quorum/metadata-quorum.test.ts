import { readWhole } from '@streambus/base'
import { LogCorrupt, LogDirectory, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { crashChoices, ManualClock, MemoryDisk, SeededPrng, TraceReplay } from '@streambus/testkit'
import { Packr } from 'msgpackr/pack'
import { describe, expect, test, vi } from 'vitest'
import { locateMetadata } from '../../../src/controller/quorum/metadata-location.ts'
import { MetadataQuorum, type MetadataQuorumOptions, peerIdOf } from '../../../src/controller/quorum/metadata-quorum.ts'
import { MetadataStore } from '../../../src/controller/quorum/metadata-store.ts'
import { ProposalRefused } from '../../../src/controller/quorum/metadata-stream.ts'
import { type MetadataRecord, RecordCodec } from '../../../src/metadata/records.ts'
import { withSyncsCompleted, yieldToEventLoop } from '../../completed.ts'
import { strictTasks } from '../../strict-tasks.ts'
import { dump } from '../harness.ts'
import { writeLegacyLog } from '../legacy-log.ts'

const FORMER = '/data/__cluster_metadata-0'
const FORMER_SEGMENT = `${FORMER}/00000000000000000000.log`
const METADATA = '/data/__cluster_metadata'

const ids = (next: number): MetadataRecord => ({ type: 'producer-ids', next })
const topic = (name: string): MetadataRecord => ({ type: 'topic', name, id: `id of ${name}` })

interface Opened {
  readonly directory: LogDirectory
  readonly quorum: MetadataQuorum
  readonly store: MetadataStore
  readonly terms: number[]
}

/** Opens the quorum as a broker with the log directory `/data` does. */
async function open(disk: MemoryDisk, options: Partial<MetadataQuorumOptions> = {}): Promise<Opened> {
  const clock = new ManualClock()
  const directory = LogDirectory.open(disk, '/data')
  const quorum = new MetadataQuorum({
    tasks: strictTasks(clock),
    disk,
    clock,
    prng: new SeededPrng(1),
    home: locateMetadata(disk, [directory]),
    nodeId: 3,
    clusterId: 'cluster',
    directoryId: 'd-i_r',
    reporter: SILENT_LOG_REPORTER,
    onFatal: error => {
      throw error
    },
    ...options
  })
  const store = new MetadataStore(clock)
  const terms: number[] = []
  const decider = { onLeading: (term: number) => void terms.push(term), onDeposed: () => expect.fail('nobody else') }
  await withSyncsCompleted(disk, quorum.start({ follower: store, decider }))
  return { directory, quorum, store, terms }
}

test('records survive shutdowns, kills and power losses, and the term increases', async () => {
  const disk = new MemoryDisk()
  let term = 0
  for (const [life, end] of (['stop', 'kill', 'crash', 'stop'] as const).entries()) {
    const { directory, quorum, store, terms } = await open(disk)
    expect(terms).toEqual([quorum.status.term])
    expect(quorum.status.term).toBeGreaterThan(term)
    term = quorum.status.term
    expect(store.image.nextProducerId).toBe(life * 2)
    expect(store.image.topicCount).toBe(life)
    await quorum.propose([ids(life * 2 + 1), topic(`t${life}`)])
    await quorum.propose([ids(life * 2 + 2)])
    expect(store.image.nextProducerId).toBe(life * 2 + 2)
    const me = { nodeId: 3, directoryId: 'd-i_r' }
    expect(quorum.status).toMatchObject({ leader: me, voters: [me], pendingCount: 0 })
    if (end === 'stop') {
      await quorum.close(true)
      directory.release()
    } else disk[end]()
  }
})

test('a proposal is committed by an fsync that began after it, not by one in flight', async () => {
  const disk = new MemoryDisk({ syncs: 'manual' })
  const { quorum, store } = await open(disk)
  const committed: string[] = []
  const propose = (name: string) => quorum.propose([topic(name)]).then(() => committed.push(name))
  void propose('a')
  await yieldToEventLoop()
  expect(disk.pendingSyncs).toBe(1)
  void propose('b')
  expect(quorum.status.pendingCount).toBe(2)
  disk.completeSyncs(1)
  await yieldToEventLoop()
  expect([committed, store.image.topicCount]).toEqual([['a'], 1])
  disk.completeSyncs()
  await yieldToEventLoop()
  expect(committed).toEqual(['a', 'b'])
})

test('the log is snapshotted, and startup reads the last snapshot and the entries after it', async () => {
  const disk = new MemoryDisk()
  const sizes: number[] = []
  const quorumReporter = {
    elected() {},
    electionLost() {},
    leaderChanged() {},
    quorumLost() {},
    quorumRestored() {},
    snapshot: (op: string, _durationMs: number, bytes: number) => void (op === 'write' && sizes.push(bytes)),
    snapshotFailed: (error: Error) => expect.fail(`${error}`)
  }
  const { quorum, store } = await open(disk, { quorumReporter })
  const value = 'x'.repeat(50_000)
  const set = (key: string): MetadataRecord => ({ type: 'config', resource: 'group', name: 'g', key, value })
  for (let i = 0; i < 50; i++) await quorum.propose([set(`k${i % 3}`)])
  await yieldToEventLoop()
  expect(sizes).toHaveLength(2)
  expect(quorum.status.entryCount).toBeLessThan(25)
  expect(quorum.status.snapshotIndex).toBeGreaterThan(25)
  disk.crash()
  const again = await open(disk)
  expect(dump(again.store.image)).toEqual(dump(store.image))
  expect(again.store.image.configsOf('group', 'g').size).toBe(3)
})

describe('a disk that is full', () => {
  test('rejects new records, keeps the existing ones, and recovers when there is space', async () => {
    const disk = new MemoryDisk()
    const { quorum, store } = await open(disk)
    const value = 'x'.repeat(200_000)
    const large: MetadataRecord = { type: 'config', resource: 'group', name: 'g', key: 'k', value }
    const end = disk.failAlways('write', { code: 'ENOSPC', path: '__cluster_metadata' })
    await expect(quorum.propose([large])).rejects.toMatchObject({ errorName: 'KAFKA_STORAGE_ERROR' })
    end()
    expect(store.image.configsOf('group', 'g').size).toBe(0)
    await quorum.propose([large])
    expect(store.image.configsOf('group', 'g').size).toBe(1)
  })

  test('releases the ballast for the metadata', async () => {
    const disk = new MemoryDisk()
    let isFull = true
    const makeRoom = (): boolean => {
      end()
      isFull = false
      return true
    }
    const { quorum } = await open(disk, { makeRoom })
    const end = disk.failAlways('write', { code: 'ENOSPC', path: '__cluster_metadata' })
    const value = 'x'.repeat(200_000)
    await quorum.propose([{ type: 'config', resource: 'group', name: 'g', key: 'k', value }])
    expect(isFull).toBe(false)
  })
})

test('unknown records fail the startup, with a remedy', async () => {
  const disk = new MemoryDisk()
  const { quorum } = await open(disk, { onFatal() {} })
  vi.spyOn(RecordCodec.prototype, 'encodeAll').mockReturnValueOnce(new Packr().pack([{ v: 0, type: 'later' }]))
  await expect(quorum.propose([])).rejects.toThrow(ProposalRefused)
  disk.kill()
  await expect(open(disk)).rejects.toThrow(/^metadata record later v0.* Start this broker with the newer release/)
})

test('partitions whose metadata is missing are not quarantined', async () => {
  const disk = new MemoryDisk()
  disk.makeDirectory(METADATA)
  disk.makeDirectory('/data/orders-0')
  await expect(open(disk)).rejects.toThrow(
    '/data holds partitions, but the metadata in /data/__cluster_metadata is gone'
  )
})

test('partitions whose metadata has lost its log are not quarantined', async () => {
  const disk = new MemoryDisk()
  const { quorum } = await open(disk)
  await withSyncsCompleted(disk, quorum.propose([topic('orders')]))
  disk.kill()
  disk.makeDirectory('/data/orders-0')
  disk.removeDirectory(`${METADATA}/log`)
  for (const name of ['log.durable', 'log.copy']) disk.unlink(`${METADATA}/${name}`)
  for (const _ of ['first', 'second']) {
    await expect(open(disk)).rejects.toThrow('the metadata in /data/__cluster_metadata is gone')
    disk.kill()
  }
})

test('from the first start on, corrupting or truncating any one file loses nothing', async () => {
  const live = async (isClean: boolean): Promise<MemoryDisk> => {
    const disk = new MemoryDisk()
    const { quorum } = await open(disk)
    for (const name of ['a', 'b', 'c']) await quorum.propose([topic(name)])
    if (isClean) await quorum.close(true)
    disk.kill()
    return disk
  }
  const files = (disk: MemoryDisk, directory = METADATA): string[] =>
    disk.list(directory).flatMap(({ name, isDirectory }) => {
      return isDirectory ? files(disk, `${directory}/${name}`) : [`${directory}/${name}`]
    })
  for (const isClean of [true, false]) {
    const first = await live(isClean)
    expect(files(first)).toContain(`${METADATA}/log.copy`)
    for (const path of files(first)) {
      const sizeBytes = first.sizeOf(path) as number
      const harms = [
        (disk: MemoryDisk) => disk.flipBit(path, Math.floor(sizeBytes / 2), 1),
        (disk: MemoryDisk) => disk.open(path).truncate(Math.floor(sizeBytes / 2)),
        (disk: MemoryDisk) => disk.unlink(path)
      ]
      for (const harm of sizeBytes === 0 ? [] : harms) {
        const disk = await live(isClean)
        harm(disk)
        const { store } = await open(disk)
        expect([path, [...store.image.topics()].map(({ name }) => name)]).toEqual([path, ['a', 'b', 'c']])
      }
    }
  }
})

/** Starts on `disk` and proposes a topic; then again after a kill or a power loss at each step of that. */
async function crashAtEveryStep(disk: MemoryDisk): Promise<void> {
  const trace = disk.record<string>()
  const { quorum, store } = await open(disk)
  const before = JSON.stringify(dump(store.image))
  trace.mark(before)
  await quorum.propose([topic('c')])
  trace.mark(JSON.stringify(dump(store.image)))
  const replay = new TraceReplay(trace)
  let images = 0
  for (let at = 0; at <= trace.operations.length; at++) {
    replay.advanceTo(at)
    const promised = trace.markAt(at)?.mark ?? before
    // A kill keeps all writes. A power loss drops some or all of the writes that were not fsynced.
    for (const choice of crashChoices(replay.pending.length, 3, at)) {
      if (choice.kind === 'only' || choice.kind === 'without' || choice.kind === 'first') continue
      images++
      const again = await open(replay.image(choice))
      const found = JSON.stringify(dump(again.store.image))
      // An unacknowledged proposal may have survived.
      const more = JSON.parse(before).topicCount + 1
      if (found !== promised) expect([at, choice, JSON.parse(found).topicCount]).toEqual([at, choice, more])
    }
  }
  expect(images).toBeGreaterThan(100)
}

test('a first start can crash at any step', async () => {
  await crashAtEveryStep(new MemoryDisk())
})

describe('metadata of format 1', () => {
  const batches = [[topic('a'), ids(5)], [topic('b')], [{ type: 'topic-removed', topicId: 'id of a' }, ids(9)]] as const

  function former(): { disk: MemoryDisk; positions: number[] } {
    const disk = new MemoryDisk()
    disk.makeDirectory(FORMER)
    disk.syncDirectory('/')
    disk.syncDirectory('/data')
    return { disk, positions: writeLegacyLog(disk, new ManualClock(), { directory: FORMER, batches }) }
  }

  test('is migrated to a new log, with higher indexes and terms', async () => {
    const { disk } = former()
    const { quorum, store } = await open(disk)
    expect([...store.image.topics()].map(({ name }) => name)).toEqual(['b'])
    expect(store.image.nextProducerId).toBe(9)
    expect(quorum.status.commitIndex).toBeGreaterThan(5)
    expect(quorum.status.term).toBeGreaterThan(4)
    expect(disk.exists(FORMER)).toBe(false)
  })

  test('is complete after a kill or a power loss at any step of the migration', async () => {
    const { disk } = former()
    disk.crash({ choice: { kind: 'all' } })
    await crashAtEveryStep(disk)
  })

  test('planted: metadata is trusted without its CRC after a clean stop', async () => {
    const { disk, positions } = former()
    // Changes a number in a record's value, so that the record still decodes.
    disk.flipBit(FORMER_SEGMENT, readWhole(disk, FORMER_SEGMENT).length - 2, 0)
    const directory = LogDirectory.open(disk, '/data')
    directory.markClean(1)
    directory.release()
    await expect(open(disk)).rejects.toThrow(
      `${FORMER_SEGMENT} is corrupt at byte ${positions[2]}: the CRC of the batch`
    )
    expect(disk.exists(FORMER_SEGMENT)).toBe(true)
  })

  test('one flipped bit fails the startup, naming the file and a remedy', async () => {
    const { disk, positions } = former()
    const sizeBytes = readWhole(disk, FORMER_SEGMENT).length
    for (let at = 0; at < sizeBytes; at++) {
      const inBatch = at - (positions.findLast(position => position <= at) ?? 0)
      // The CRC does not cover the leader epoch, and only a decrease is detected.
      if (inBatch >= 12 && inBatch < 16) continue
      const rotten = former().disk
      const directory = LogDirectory.open(rotten, '/data')
      directory.saveCheckpoints([{ topic: '__cluster_metadata', partition: 0, recoveryPoint: 5, logStartOffset: 0 }])
      directory.markClean(1)
      directory.release()
      rotten.flipBit(FORMER_SEGMENT, at, at % 8)
      const openError = await open(rotten).catch((error: unknown) => error)
      expect([at, openError]).toEqual([at, expect.any(LogCorrupt)])
      expect((openError as Error).message).toContain(`Restore ${FORMER} from a copy`)
    }
  })
})

test('at protocol version 0, an entry that such a broker could not store is rejected', async () => {
  const { quorum, store } = await open(new MemoryDisk())
  await expect(quorum.propose([topic('x'.repeat(8 * 1024 * 1024))])).rejects.toThrow('too-large')
  await quorum.propose([topic('t')])
  expect(store.image.topicCount).toBe(1)
})

test('a sole leader ticks every 250 ms, and every 50 ms once it has a learner', async () => {
  const tasks = strictTasks(new ManualClock())
  const repeat = vi.spyOn(tasks, 'repeat')
  const network = { address: 'own:9093', attach() {}, send() {}, follow() {} }
  const { quorum } = await open(new MemoryDisk(), { tasks, network })
  const intervalMs = repeat.mock.calls.find(([{ name }]) => name === 'raft')?.[0].intervalMs as () => number
  expect(intervalMs()).toBe(250)
  const member = { id: peerIdOf({ nodeId: 4, directoryId: 'other' }), address: 'other:9093' }
  // The change is confirmed only after the clock has advanced, but it takes effect when it is appended.
  void quorum.changeMembers({ kind: 'add-learner', member })
  await expect.poll(intervalMs).toBe(50)
})
