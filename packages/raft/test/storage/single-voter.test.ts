import { type Hole, LogCorrupt, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { expect, test } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import type { Entry, Membership } from '../../src/core/entry.ts'
import { type BootstrapState, DiskStorage, type OpenedStorage } from '../../src/storage/disk-storage.ts'
import { VoteFile } from '../../src/storage/vote-file.ts'

const ALONE: Membership = { voters: [{ id: 'n1', address: '' }], learners: [] }
const founding = (): BootstrapState => ({ commands: [Buffer.from('one')], at: { index: 5, term: 3 } })

interface NodeHistory {
  readonly disk: MemoryDisk
  readonly opened: OpenedStorage
  /** The state that startup must recover. */
  readonly state: string
}

const corruption: string[] = []
const holes: Hole[] = []

function open(disk: MemoryDisk, found: (() => BootstrapState) | null = founding): Promise<OpenedStorage> {
  return DiskStorage.open({
    ...(found && { founding: found }),
    disk,
    clock: new ManualClock(),
    directory: '/raft',
    identity: { cluster: 'test', id: 'n1' },
    onFatal(error) {
      throw error
    },
    onDamage: what => void corruption.push(what),
    reporter: { ...SILENT_LOG_REPORTER, holeFound: hole => void holes.push(hole) }
  })
}

function write({ storage }: OpenedStorage, term: number, commands: readonly (readonly [number, string])[]) {
  const entries = commands.map(([index, text]): Entry => {
    return { kind: 'command', command: Buffer.from(text), index, term }
  })
  return new Promise<void>(resolve => {
    storage.write({ sequence: 1, vote: { term, vote: 'n1' }, restart: null, entries }, resolve)
  })
}

async function snapshot({ storage }: OpenedStorage, index: number, state: string): Promise<void> {
  const info = { index, term: 4, membership: ALONE }
  expect(await new Promise(resolve => storage.saveSnapshot(info, [Buffer.from(state)], resolve))).toBe(true)
  storage.dropPrefix(index)
}

/** All commands so far, from the snapshot and the log. */
function stateOf({ pieces, stored }: OpenedStorage): string {
  const commands = stored.entries.flatMap(entry => (entry.kind === 'command' ? [Buffer.from(entry.command)] : []))
  return [...pieces, ...commands].join(' ')
}

/** Histories of a node since its bootstrap. The last has more than one snapshot. */
const HISTORIES: Readonly<Record<string, () => Promise<NodeHistory>>> = {
  async founded() {
    const disk = new MemoryDisk()
    const opened = await open(disk)
    await write(opened, 4, [
      [7, 'two'],
      [8, 'three']
    ])
    return { disk, opened, state: 'one two three' }
  },
  async 'one snapshot'() {
    const { disk, opened } = await (HISTORIES['founded'] as () => Promise<NodeHistory>)()
    await snapshot(opened, 8, 'one two three')
    await write(opened, 4, [[9, 'four']])
    return { disk, opened, state: 'one two three four' }
  },
  async 'two snapshots'() {
    const { disk, opened } = await (HISTORIES['one snapshot'] as () => Promise<NodeHistory>)()
    await snapshot(opened, 9, 'one two three four')
    await write(opened, 4, [[10, 'five']])
    return { disk, opened, state: 'one two three four five' }
  }
}

function filesIn(disk: MemoryDisk, directory = '/raft'): string[] {
  return disk.list(directory).flatMap(({ name, isDirectory }) => {
    const path = `${directory}/${name}`
    return isDirectory ? filesIn(disk, path) : [path]
  })
}

function cut(disk: MemoryDisk, path: string, sizeBytes: number): void {
  const file = disk.open(path)
  file.truncate(sizeBytes)
  file.close()
}

for (const [name, live] of Object.entries(HISTORIES)) {
  for (const end of ['a kill', 'a clean stop'] as const) {
    test(`${name}: no corrupt or truncated file loses data after ${end}`, async () => {
      const begin = async (): Promise<NodeHistory> => {
        const life = await live()
        if (end === 'a clean stop') await life.opened.storage.close()
        life.disk.kill()
        return life
      }
      const first = await begin()
      const paths = filesIn(first.disk)
      expect(paths).toContain('/raft/log.copy')
      for (const path of paths) {
        const sizeBytes = first.disk.sizeOf(path) as number
        const flips = Array.from({ length: Math.ceil(Math.min(sizeBytes, 500) / 3) }, (_, i) => i * 3)
        const cuts = [0, Math.floor(sizeBytes / 2), sizeBytes - 1].filter(size => size >= 0 && size < sizeBytes)
        const troubles = [
          ...flips.map(at => [`bit ${at % 8} of byte ${at}`, (disk: MemoryDisk) => disk.flipBit(path, at, at % 8)]),
          ...cuts.map(size => [`cut at ${size}`, (disk: MemoryDisk) => cut(disk, path, size)]),
          ['gone', (disk: MemoryDisk) => disk.unlink(path)]
        ] as [string, (disk: MemoryDisk) => void][]
        for (const [what, harm] of troubles) {
          const { disk, state } = await begin()
          harm(disk)
          const found = await open(disk)
          expect([path, what, stateOf(found)]).toEqual([path, what, state])
          expect(found.stored.vote.term).toBeGreaterThanOrEqual(4)
          // The repaired node continues with the same redundancy as before.
          const last = found.stored.entries.at(-1)?.index as number
          await write(found, found.stored.vote.term + 1, [[last + 1, 'more']])
          disk.kill()
          expect([path, what, stateOf(await open(disk))]).toEqual([path, what, `${state} more`])
        }
      }
    })
  }
}

test('a corrupt log is quarantined and restored from its copy', async () => {
  const { disk } = await (HISTORIES['founded'] as () => Promise<NodeHistory>)()
  disk.kill()
  disk.flipBit('/raft/log/00000000000000000005.log', 100, 3)
  corruption.length = 0
  await open(disk)
  expect(corruption.join()).toMatch(
    /log is corrupt.*It is kept as \/raft\/log\.damaged-1, and the lost entries were restored from its copy/
  )
  expect(disk.exists('/raft/log.damaged-1/00000000000000000005.log')).toBe(true)
})

test('if the copy is corrupt too, every startup fails', async () => {
  for (const harm of ['rot', 'cut'] as const) {
    const { disk } = await (HISTORIES['founded'] as () => Promise<NodeHistory>)()
    disk.kill()
    const path = '/raft/log/00000000000000000005.log'
    if (harm === 'rot') disk.flipBit(path, 300, 3)
    else cut(disk, path, 300)
    cut(disk, '/raft/log.copy', 250)
    for (const _ of ['first', 'second']) {
      await expect(open(disk)).rejects.toThrow(LogCorrupt)
      disk.kill()
    }
  }
})

test('entries before the first one of a new log are not reported as missing', async () => {
  holes.length = 0
  const { disk, state } = await (HISTORIES['founded'] as () => Promise<NodeHistory>)()
  disk.kill()
  expect(stateOf(await open(disk))).toBe(state)
  expect(holes).toEqual([])
})

test('a bootstrap that crashes before the first commit is repeated', async () => {
  const disk = new MemoryDisk()
  await open(disk)
  for (const end of ['kill', 'crash'] as const) {
    disk[end]()
    expect(stateOf(await open(disk))).toBe('one')
  }
})

test('a single voter that has lost its log and snapshots does not bootstrap a new cluster', async () => {
  const disk = new MemoryDisk()
  const opened = await open(disk, null)
  await opened.storage.bootstrap(ALONE, [Buffer.from('one')])
  await write(opened, 2, [[2, 'two']])
  expect(opened.storage.lacksSnapshot).toBe(true)
  disk.kill()
  for (const path of ['/raft/log', '/raft/snapshots']) disk.removeDirectory(path)
  for (const path of ['/raft/log.durable', '/raft/log.copy']) disk.unlink(path)
  await expect(open(disk, null)).rejects.toThrow('neither a log nor a snapshot')
})

test('a clean shutdown writes the term to an existing vote file, for a downgrade', async () => {
  const { disk, opened } = await (HISTORIES['founded'] as () => Promise<NodeHistory>)()
  await opened.storage.close()
  expect(disk.exists('/raft/vote'), 'a new node needs none').toBe(false)
  const old = new MemoryDisk()
  const { storage } = await open(old, null)
  await storage.bootstrap(ALONE, [Buffer.from('one')])
  await write({ storage } as OpenedStorage, 1, [[2, 'two']])
  old.kill()
  const terms = async (term: number): Promise<number | undefined> => {
    const again = await open(old, null)
    await write(again, term, [[again.stored.entries.length + 2, 'more']])
    await again.storage.close()
    return new VoteFile(old, '/raft/vote').read()?.term
  }
  expect([await terms(2), await terms(3)]).toEqual([2, 3])
  old.kill()
  const full = await open(old, null)
  await write(full, 4, [[5, 'more']])
  old.failAlways('write', { code: 'ENOSPC', path: '/raft/vote' })
  await full.storage.close()
})
