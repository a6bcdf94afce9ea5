// A model of a node's storage: fsynced data is durable, and a power loss may drop unsynced writes.
import type { Write } from '../../src/core/durability.ts'
import type { Entry, Position, SnapshotInfo, VoteState } from '../../src/core/entry.ts'
import { EMPTY_MEMBERSHIP } from '../../src/core/membership.ts'
import type { FoundPiece, RaftStorage } from '../../src/node/interfaces.ts'
import type { DiskWorld, Opened, ProcessDisk } from './process-disk.ts'

interface StoredSnapshot {
  readonly info: SnapshotInfo
  readonly pieces: readonly Uint8Array[]
}

export class SimDisk implements ProcessDisk {
  #vote: VoteState = { term: 0, vote: null }
  #snapshots: StoredSnapshot[] = []
  /** The position before the first stored entry. */
  #base: Position = { index: 0, term: 0 }
  #entries: Entry[] = []
  #syncedIndex = 0
  /** Fsyncs in flight, each with the last entry that it covers. */
  #syncs: { index: number }[] = []
  #recoverTo: Position | null = null
  /** Queued writes, which are lost if the process exits. */
  #writes: (() => void)[] = []
  #received: { readonly snapshot: Position; readonly pieces: Uint8Array[] } | null = null

  constructor(first: SnapshotInfo = { index: 0, term: 0, membership: EMPTY_MEMBERSHIP }) {
    this.#snapshots = [{ info: first, pieces: [] }]
  }

  get hasLostData(): boolean {
    return this.#recoverTo !== null
  }

  /** Recovers the latest snapshot and the log entries that continue it. */
  open(world: DiskWorld, opened: (found: Opened) => void): void {
    opened({ ...this.#found(), storage: this.storage(world) })
  }

  #found(): Omit<Opened, 'storage'> {
    const { info, pieces } = this.#snapshots.at(-1) as StoredSnapshot
    const has = (position: Position): boolean => this.#termAt(position.index) === position.term
    // A log that the snapshot does not continue is from before it was installed.
    if (!has(info)) this.#beginAt(info)
    const entries = this.#entries.filter(({ index }) => index > info.index)
    return { stored: { vote: this.#vote, snapshot: info, entries, recoverTo: this.#recoverTo }, pieces }
  }

  /** Simulates a power loss that keeps the first `keep` unsynced entries. */
  cutPower(keep: number): void {
    this.#truncateAfter(this.#syncedIndex + keep)
    this.endProcess()
    this.#received = null
  }

  /** Simulates a process crash. Written entries survive, and recovery fsyncs them. */
  endProcess(): void {
    this.#writes = []
    this.#syncs = []
    this.#syncedIndex = this.#lastIndex
  }

  /** Corrupts the durable entries after the fraction `share` of the log. The storage still knows the old end. */
  rot(share: number): void {
    const index = this.#lastIndex
    this.#truncateAfter(this.#base.index + Math.floor(this.#entries.length * share))
    this.#recoverTo ??= { index, term: this.#vote.term }
  }

  storage(world: DiskWorld): RaftStorage {
    return {
      write: (write, durable) => {
        if (!world.isWriteLate) return this.#write(write, world, durable)
        this.#writes.push(() => this.#write(write, world, durable))
        if (this.#writes.length === 1) this.#writeNext(world)
      },
      recovered: () => {
        this.#recoverTo = null
      },
      saveSnapshot: (info, pieces, done) => {
        const all = [...pieces]
        world.later(() => {
          world.point('before the manifest of a snapshot')
          this.#keep({ info, pieces: all })
          world.point('after the manifest of a snapshot')
          done(true)
        })
      },
      dropPrefix: index => this.#dropPrefix(index),
      readPiece: (snapshot, piece, done) => world.later(() => done(this.#piece(snapshot, piece))),
      receivedCount: snapshot => (this.#isReceiving(snapshot) ? (this.#received?.pieces.length ?? 0) : 0),
      receivePiece: (snapshot, _piece, bytes) => {
        if (!this.#isReceiving(snapshot)) this.#received = { snapshot, pieces: [] }
        this.#received?.pieces.push(bytes)
        world.point('after a piece of a snapshot')
      },
      completeReceived: (info, _count, done) => {
        const pieces = this.#received?.pieces ?? []
        world.later(() => {
          world.point('before a fetched snapshot is installed')
          this.#keep({ info, pieces })
          this.#received = null
          world.point('after a fetched snapshot is installed')
          done(pieces)
        })
      }
    }
  }

  /** Delays the write, to check that messages sent before it do not depend on it. */
  #writeNext(world: DiskWorld): void {
    world.later(() => {
      this.#writes[0]?.()
      this.#writes.shift()
      if (this.#writes.length > 0) this.#writeNext(world)
    })
  }

  #write({ vote, restart, entries }: Write, world: DiskWorld, durable: () => void): void {
    world.point('before a write')
    if (vote !== null) {
      this.#vote = vote
      world.point('after the vote')
    }
    if (restart !== null) {
      this.#beginAt(restart)
      world.point('after the log began anew')
    }
    const first = entries[0]
    if (first !== undefined) {
      if (first.index <= this.#lastIndex) {
        this.#truncateAfter(first.index - 1)
        world.point('after a cut')
      }
      this.#entries.push(...entries)
      world.point('after entries')
    }
    const sync = { index: this.#lastIndex }
    this.#syncs.push(sync)
    world.later(() => {
      this.#syncs = this.#syncs.filter(each => each !== sync)
      const from = Math.max(this.#syncedIndex, this.#base.index)
      const synced = this.#entries.slice(from - this.#base.index, Math.max(0, sync.index - this.#base.index))
      if (synced.length > 0) world.synced(synced, this.#termAt(from))
      this.#syncedIndex = Math.max(this.#syncedIndex, sync.index)
      world.point('after a sync')
      durable()
    })
  }

  get #lastIndex(): number {
    return this.#base.index + this.#entries.length
  }

  /** Truncates durably, as the real log does. An earlier fsync no longer covers the truncated indexes. */
  #truncateAfter(index: number): void {
    if (index >= this.#lastIndex) return
    this.#entries.length = index - this.#base.index
    this.#syncedIndex = Math.min(this.#syncedIndex, index)
    for (const sync of this.#syncs) sync.index = Math.min(sync.index, index)
  }

  #termAt(index: number): number | null {
    if (index === this.#base.index) return this.#base.term
    return this.#entries[index - this.#base.index - 1]?.term ?? null
  }

  #beginAt({ index, term }: Position): void {
    this.#base = { index, term }
    this.#entries = []
    this.#syncedIndex = index
    for (const sync of this.#syncs) sync.index = Math.min(sync.index, index)
  }

  #dropPrefix(index: number): void {
    const term = this.#termAt(index)
    if (term === null || index <= this.#base.index) return
    this.#entries.splice(0, index - this.#base.index)
    this.#base = { index, term }
  }

  /** Keeps the two latest snapshots. */
  #keep(snapshot: StoredSnapshot): void {
    const all = [...this.#snapshots, snapshot].sort((a, b) => a.info.index - b.info.index)
    this.#snapshots = all.slice(-2)
  }

  #piece({ index }: Position, piece: number): FoundPiece | null {
    const found = this.#snapshots.find(({ info }) => info.index === index)
    const bytes = found?.pieces[piece]
    return found === undefined || bytes === undefined ? null : { bytes, pieceCount: found.pieces.length }
  }

  #isReceiving({ index, term }: Position): boolean {
    return this.#received?.snapshot.index === index && this.#received.snapshot.term === term
  }
}
