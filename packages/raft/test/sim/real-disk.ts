// The storage of the product on a simulated disk, for simulated processes.
import type { Clock } from '@streambus/base'
import type { Random } from '../../../../tests/sim/kit/random.ts'
import { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import type { Entry, NodeId, SnapshotInfo } from '../../src/core/entry.ts'
import type { RaftStorage } from '../../src/node/interfaces.ts'
import { DiskStorage, type OpenedStorage } from '../../src/storage/disk-storage.ts'
import type { DiskWorld, Opened, ProcessDisk } from './process-disk.ts'

const LOG = '/raft/log'

export interface RealDiskOptions {
  readonly id: NodeId
  readonly first: SnapshotInfo | undefined
  readonly clock: Clock
  readonly random: Random
  /** How many of a thousand writes and fsyncs fail. */
  readonly failures: number
}

/** The simulation decides when fsyncs complete; any subset of unsynced sectors survives a power loss. */
export class RealDisk implements ProcessDisk {
  readonly #options: RealDiskOptions
  readonly #disk = new MemoryDisk({ syncs: 'manual' })
  #isNew = true
  /** The number of fsyncs whose completion is scheduled. */
  #scheduledSyncs = 0
  hasLostData = false

  constructor(options: RealDiskOptions) {
    this.#options = options
  }

  open(world: DiskWorld, opened: (found: Opened) => void): void {
    void this.#open(world).then(opened)
  }

  /** Schedules the completion of new fsyncs. `end` completes the oldest. */
  newSyncs(later: (end: () => void) => void): void {
    const boot = this.#disk.boot
    for (; this.#scheduledSyncs < this.#disk.pendingSyncs; this.#scheduledSyncs++) {
      later(() => {
        if (boot !== this.#disk.boot) return
        this.#scheduledSyncs--
        this.#disk.completeSyncs(1)
      })
    }
  }

  cutPower(): void {
    this.#disk.crash({ choice: { kind: 'random', index: this.#options.random.u32() } })
    this.#scheduledSyncs = 0
  }

  endProcess(): void {
    this.#disk.kill()
    this.#scheduledSyncs = 0
  }

  /** Flips one bit of one segment. */
  rot(share: number): void {
    const segments = this.#disk.list(LOG).filter(({ name }) => name.endsWith('.log'))
    const paths = segments.map(({ name }) => `${LOG}/${name}`).filter(path => (this.#disk.sizeOf(path) ?? 0) > 0)
    const path = paths.at(-1)
    if (path === undefined) return
    this.#disk.flipBit(path, Math.floor((this.#disk.sizeOf(path) as number) * share), 3)
    this.hasLostData = true
  }

  async #open(world: DiskWorld): Promise<Opened> {
    const { id, first, clock } = this.#options
    const { boot } = this.#disk
    const found = await DiskStorage.open({
      // The timers of a process end with it.
      clock: { ...clock, after: (delayMs, run) => clock.after(delayMs, () => boot === this.#disk.boot && run()) },
      disk: this.#disk,
      directory: '/raft',
      identity: { cluster: 'simulated', id },
      onFatal: () => world.failed()
    })
    const isFounded = this.#isNew && first !== undefined
    this.#isNew = false
    const stored = isFounded ? await found.storage.bootstrap(first.membership, []) : found.stored
    // Corruption after the last entry does no harm.
    this.hasLostData = stored.recoverTo !== null
    return { stored, pieces: found.pieces, storage: this.#inWorld(found, world) }
  }

  /** Wraps the storage, to run its callbacks as process events and to report durable entries. */
  #inWorld({ storage }: OpenedStorage, world: DiskWorld): RaftStorage {
    const shadow = new Shadow(world)
    return {
      write: (write, durable) => {
        this.#maybeFail()
        const isDurable = shadow.written(write.restart, write.entries)
        storage.write(write, () =>
          world.enter(() => {
            isDurable()
            durable()
          })
        )
      },
      get lacksSnapshot() {
        return storage.lacksSnapshot
      },
      recovered: () => {
        storage.recovered()
        this.hasLostData = false
      },
      saveSnapshot: (info, pieces, done) => storage.saveSnapshot(info, pieces, value => world.later(() => done(value))),
      dropPrefix: index => storage.dropPrefix(index),
      readPiece: (info, piece, done) => storage.readPiece(info, piece, value => world.later(() => done(value))),
      receivedCount: info => storage.receivedCount(info),
      receivePiece: (info, piece, bytes) => storage.receivePiece(info, piece, bytes),
      completeReceived: (info, count, done) =>
        storage.completeReceived(info, count, value => world.later(() => done(value)))
    }
  }

  #maybeFail(): void {
    const { random, failures } = this.#options
    if (!random.chance(failures / 1_000)) return
    // As on Linux, a failed fsync may mark unwritten pages as clean.
    if (random.chance(0.5)) this.#disk.failNext('sync', { code: 'EIO', marksClean: true })
    else this.#disk.failNext('write', { code: 'EIO', shortBytes: random.below(50) })
  }
}

/** Tracks the written entries, to determine which of them an fsync covers. */
class Shadow {
  readonly #world: DiskWorld
  readonly #entries = new Map<number, Entry>()
  #lastIndex = 0
  #reportSyncedFrom = 0

  constructor(world: DiskWorld) {
    this.#world = world
  }

  /** Returns what is to be called when the write is durable. */
  written(restart: SnapshotInfo | null, entries: readonly Entry[]): () => void {
    if (restart !== null) this.#entries.clear()
    for (const entry of entries) this.#entries.set(entry.index, entry)
    const last = entries.at(-1)
    if (last !== undefined) {
      for (let index = last.index + 1; this.#entries.delete(index); index++);
      this.#lastIndex = last.index
      this.#reportSyncedFrom = Math.min(
        this.#reportSyncedFrom === 0 ? Number.MAX_SAFE_INTEGER : this.#reportSyncedFrom,
        entries[0]?.index ?? 0
      )
    }
    const untilIndex = this.#lastIndex
    return () => {
      for (; this.#reportSyncedFrom > 0 && this.#reportSyncedFrom <= untilIndex; this.#reportSyncedFrom++) {
        const entry = this.#entries.get(this.#reportSyncedFrom)
        const previousTerm = this.#entries.get(this.#reportSyncedFrom - 1)?.term ?? null
        if (entry !== undefined && previousTerm !== null) this.#world.synced([entry], previousTerm)
        else if (entry !== undefined) this.#world.synced([entry], null)
      }
    }
  }
}
