// A node's disk storage: vote, log and snapshots, and their recovery at startup.
import { type Clock, type Disk, DiskError, makeDurableDirectory } from '@streambus/base'
import { AppendRefused, type IndexFiles, isShortage, type LogProbe } from '@streambus/storage-log'
import type { Write } from '../core/durability.ts'
import type { Entry, Membership, NodeId, Position, SnapshotInfo, VoteState } from '../core/entry.ts'
import { isVoter, NOBODY } from '../core/membership.ts'
import type { StoredState } from '../core/raft.ts'
import type { FoundPiece, RaftStorage } from '../node/interfaces.ts'
import type { EntryLog } from './entry-log.ts'
import { FileDatabase } from './file-database.ts'
import { LogCopy } from './log-copy.ts'
import { FOUNDING_TERM, type OpenedLog, Opening } from './opening.ts'
import { type SnapshotDatabase, SnapshotStore } from './snapshot-store.ts'
import { type Identity, type StoredVote, VoteFile, VoteUnreadable } from './vote-file.ts'

export interface DiskStorageOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly directory: string
  /** A database for snapshots that nobody else uses. Default: files in `directory`. */
  readonly snapshots?: SnapshotDatabase | undefined
  /** For the first start. */
  readonly identity: Identity
  /**
   * For the first start of a cluster of one, whose `identity` is the same at each start: its state, before anything
   * else is written. A start after a crash finds all of it, or asks again.
   */
  readonly founding?: (() => Founding) | undefined
  /** A disk that fails may have lost anything that was not synced: the process has to end. */
  readonly onFatal: (error: Error) => void
  /** The disk is full: gives up room that was kept for this log. False when there is none. Default: there is none. */
  readonly makeRoom?: () => boolean
  /** Something that was durable is damaged; the node fetches it again, and does not vote until then. */
  readonly onDamage?: (what: string) => void
  /** The files are from a backup, which has no durable mark. The caller must not run a node on them. */
  readonly isBackup?: boolean
  /** The probe for the entry log. */
  readonly probe?: LogProbe
  readonly snapshotProbe?: SnapshotProbe
}

export interface Founding {
  /** They lead from nothing to the first state. */
  readonly commands: readonly Uint8Array[]
  /** Where the log begins. Later terms are higher. */
  readonly at: Position
}

export interface SnapshotProbe {
  saved(bytes: number, durationMs: number): void
  /** There was no room. The log stays as long as it is, and another snapshot is tried later. */
  failed(error: Error): void
}

export interface OpenedStorage {
  readonly storage: DiskStorage
  readonly identity: Identity
  readonly stored: StoredState
  /** The state machine's, as of `stored.snapshot`. */
  readonly pieces: readonly Uint8Array[]
}

const FIRST: Position = { index: 1, term: 1 }
/** After which a full disk may have room again. */
const RETRY_MS = 1_000

export class DiskStorage implements RaftStorage {
  readonly #options: DiskStorageOptions
  readonly #voteFile: VoteFile
  readonly #log: EntryLog
  readonly #snapshots: SnapshotStore
  readonly #copy: LogCopy
  #vote: StoredVote
  /** A single voter needs no file for its term: see `#keepVote`. */
  #isTermInLog: boolean
  #hasFailed = false
  /** Writes that are to follow when there is room. */
  readonly #held: { readonly write: Write; readonly durable: () => void }[] = []
  /** Index of the older of the two snapshots; 0 until there are two. */
  #oldestIndex = 0
  /** One after the other: a snapshot is complete when all of its pieces are there. */
  #queue: Promise<unknown> = Promise.resolve()

  private constructor(
    options: DiskStorageOptions,
    parts: { voteFile: VoteFile; vote: StoredVote; log: EntryLog; snapshots: SnapshotStore; copy: LogCopy }
  ) {
    this.#options = options
    this.#voteFile = parts.voteFile
    this.#vote = parts.vote
    this.#log = parts.log
    this.#snapshots = parts.snapshots
    this.#copy = parts.copy
    this.#isTermInLog = parts.vote.isAlone
  }

  /**
   * Throws VoteUnreadable; LogCorrupt when this node is the only voter, because nobody else has what is damaged;
   * DiskError.
   */
  static async open(options: DiskStorageOptions): Promise<OpenedStorage> {
    const { disk, clock, directory, identity } = options
    makeDurableDirectory(disk, directory)
    const voteFile = new VoteFile(disk, `${directory}/vote`)
    const snapshots = new SnapshotStore(options.snapshots ?? new FileDatabase(disk, `${directory}/snapshots`))
    const copy = new LogCopy(disk, clock, `${directory}/log.copy`)
    const { latest, isDamaged: isSnapshotDamaged } = await snapshots.open()
    const found = voteFile.tryRead()
    // Without a vote, what is there must be that of a single voter, or it could vote twice.
    const unknown = { ...identity, term: 0, vote: null, recoverTo: null, isAlone: true }
    const vote = found === null || found instanceof VoteUnreadable ? unknown : found
    const isBegun = found === vote || isSnapshotDamaged
    const known = { voteFile, vote, snapshot: latest?.info ?? null, isSnapshotDamaged, isBegun, copy }
    const opened = new Opening(options, known).open()
    try {
      const hasNothing = found === null && latest === null && !isSnapshotDamaged
      const isNew = hasNothing && opened.entries.every(({ term }) => term === FOUNDING_TERM)
      const begun = isNew ? begin(options, opened) : { ...opened, term: 0 }
      const kept = keptVote(vote, begun)
      saveKept(voteFile, { found, kept, isNew })
      if (found instanceof VoteUnreadable) options.onDamage?.(`${directory}/vote was corrupt and has been rewritten`)
      if (kept.isAlone) copy.follow(begun.entries)
      else copy.remove()
      const storage = new DiskStorage(options, { voteFile, vote: kept, log: opened.log, snapshots, copy })
      storage.#oldestIndex = await snapshots.oldestIndex()
      const stored = { ...begun, vote: { term: kept.term, vote: kept.vote } }
      return { storage, identity: { cluster: vote.cluster, id: vote.id }, stored, pieces: latest?.pieces ?? [] }
    } catch (error) {
      opened.log.closeUnclean()
      throw error
    }
  }

  /**
   * The first state of a new cluster, as a snapshot: whoever else belongs to it fetches it from here. The cluster is
   * there as soon as the snapshot is; a start after an earlier crash finds a new node.
   */
  async found(membership: Membership, pieces: Iterable<Uint8Array>): Promise<StoredState> {
    const snapshot = { ...FIRST, membership }
    const vote = { term: FIRST.term, vote: null }
    this.#saveVote({ ...this.#vote, ...vote })
    if ((await this.#snapshots.save(snapshot, pieces)) === null) {
      throw new Error('the first snapshot cannot be read back')
    }
    this.#log.restartAfter(snapshot)
    this.#saveVote({ ...this.#vote, isAlone: isAlone(this.#vote.id, membership) })
    if (this.#vote.isAlone) this.#copy.begin([])
    return { vote, snapshot, entries: [], recoverTo: null }
  }

  /** A log on the disk like others, to be looked at. */
  get log(): { readonly sizeBytes: number; readonly indexFiles: IndexFiles; syncRunningMs(nowMs: number): number } {
    return this.#log
  }

  async close(): Promise<void> {
    this.#noteTerm()
    this.#log.close()
    this.#copy.close()
    await this.#queue
    await this.#snapshots.close()
  }

  /** The release before clusters wants a term as high as the log's in the file that it has made. */
  #noteTerm(): void {
    if (this.#hasFailed || !this.#isTermInLog || !this.#voteFile.exists) return
    try {
      this.#voteFile.write(this.#vote)
    } catch (error) {
      if (!isNoRoom(error)) throw error
    }
  }

  /** As after a crash: nothing is written any more, and what was not synced may be lost. */
  closeUnclean(): void {
    this.#hasFailed = true
    this.#log.closeUnclean()
    this.#copy.close()
  }

  reserve(commandBytes: number): boolean {
    return !this.#hasFailed && this.#held.length === 0 && this.#log.reserve(commandBytes)
  }

  /** A write has found the disk full, and waits for its retry. */
  get isOutOfSpace(): boolean {
    return this.#held.length > 0
  }

  write(write: Write, durable: () => void): void {
    this.#held.push({ write, durable })
    if (this.#held.length === 1) this.#writeHeld()
  }

  recovered(): void {
    this.#orEnd(() => this.#saveVote({ ...this.#vote, recoverTo: null }))
  }

  /** Whether a single voter's trimmed entries exist only in its one snapshot. */
  get lacksSnapshot(): boolean {
    return this.#vote.isAlone && this.#oldestIndex === 0 && this.#log.firstIndex > FIRST.index
  }

  saveSnapshot(info: SnapshotInfo, pieces: Iterable<Uint8Array>, done: (isSaved: boolean) => void): void {
    this.#enqueue(() => this.#saveIfThereIsRoom(info, pieces), done)
  }

  /** The log behind the snapshot before the last stays, or all of it: with it, a snapshot that rots costs nothing. */
  dropPrefix(index: number): void {
    this.#orEnd(() => {
      this.#log.dropPrefix(Math.min(index, this.#oldestIndex))
      if (this.#vote.isAlone) this.#copy.dropPrefix(index)
    })
  }

  readPiece(snapshot: Position, piece: number, done: (found: FoundPiece | null) => void): void {
    this.#enqueue(() => this.#snapshots.readPiece(snapshot, piece), done)
  }

  receivedCount(snapshot: Position): number {
    return this.#snapshots.receivedCount(snapshot)
  }

  receivePiece(snapshot: Position, piece: number, bytes: Uint8Array): void {
    this.#snapshots.expect(snapshot, piece)
    this.#enqueue(
      () => this.#snapshots.receive(snapshot, piece, bytes),
      () => {}
    )
  }

  completeReceived(info: SnapshotInfo, pieceCount: number, done: (pieces: readonly Uint8Array[] | null) => void): void {
    this.#enqueue(() => this.#snapshots.complete(info, pieceCount), done)
  }

  /** Where there is no room, it is tried again: until then nothing is confirmed, and nothing later is written. */
  #writeHeld(): void {
    this.#orEnd(() => {
      try {
        for (let next = this.#held[0]; next !== undefined; next = this.#held[0]) {
          this.#writeNow(next.write, next.durable)
          this.#held.shift()
        }
      } catch (error) {
        if (!isNoRoom(error)) throw error
        this.#options.clock.after(RETRY_MS, () => this.#writeHeld())
      }
    })
  }

  #writeNow({ vote, restart, entries }: Write, durable: () => void): void {
    // The term goes first: an entry of a term that this node has forgotten would be an entry of nobody.
    this.#keepVote(vote, restart, entries)
    if (restart !== null) this.#log.restartAfter(restart)
    this.#log.append(entries, durable)
  }

  async #saveIfThereIsRoom(info: SnapshotInfo, pieces: Iterable<Uint8Array>): Promise<boolean> {
    const { clock, snapshotProbe } = this.#options
    const beganMs = clock.monotonicMs()
    try {
      const bytes = await this.#snapshots.save(info, pieces)
      this.#oldestIndex = await this.#snapshots.oldestIndex()
      if (bytes !== null) snapshotProbe?.saved(bytes, clock.monotonicMs() - beganMs)
      return bytes !== null
    } catch (error) {
      if (!isNoRoom(error)) throw error
      snapshotProbe?.failed(error)
      return false
    }
  }

  /**
   * Nobody asks a single voter for its vote, and its term is that of its last entry: it saves two syncs at each start.
   * Before there is anybody else, the file has both.
   */
  #keepVote(vote: VoteState | null, restart: SnapshotInfo | null, entries: readonly Entry[]): void {
    const known = this.#vote
    const membership = membershipIn(entries) ?? restart?.membership
    // A founder that fetches its log again passes through the time when it was the only voter.
    const isStillAlone =
      membership === undefined ? known.isAlone : known.recoverTo === null && isAlone(known.id, membership)
    const next = { ...known, ...vote, isAlone: isStillAlone }
    this.#isTermInLog &&= isStillAlone && next.vote === known.id
    if (this.#isTermInLog) this.#vote = next
    else if (vote !== null || isStillAlone !== known.isAlone) this.#saveVote(next)
    if (!isStillAlone) this.#copy.remove()
  }

  /**
   * Whatever a disk refuses, nothing is written or confirmed any more, also when the process takes a moment to end: the
   * entries of a term must not follow when the term itself could not be written.
   */
  #orEnd(run: () => void): void {
    if (this.#hasFailed) return
    try {
      run()
    } catch (error) {
      this.#hasFailed = true
      this.#options.onFatal(error as Error)
    }
  }

  #saveVote(vote: StoredVote): void {
    this.#voteFile.write(vote)
    this.#vote = vote
  }

  #enqueue<T>(run: () => Promise<T>, done: (value: T) => void): void {
    this.#queue = this.#queue.then(run).then(done, error => this.#options.onFatal(error as Error))
  }
}

interface Begun extends Pick<OpenedLog, 'snapshot' | 'entries' | 'recoverTo'> {
  /** At least. */
  readonly term: number
}

/**
 * The first state of a cluster of one is the beginning of its log, durable with the first entry of its leader: until
 * then, a start begins again.
 */
function begin({ founding, identity }: DiskStorageOptions, { log, recoverTo }: OpenedLog): Begun {
  const before = { index: 0, term: FOUNDING_TERM, membership: NOBODY }
  if (founding === undefined) return { snapshot: before, entries: [], recoverTo, term: 0 }
  const { commands, at } = founding()
  const snapshot = { ...before, index: at.index - 1 }
  const membership = { voters: [{ id: identity.id, address: '' }], learners: [] }
  const entries: Entry[] = [
    { kind: 'membership', membership, index: at.index, term: FOUNDING_TERM },
    ...commands.map((command, i) => {
      return { kind: 'command', command, index: at.index + 1 + i, term: FOUNDING_TERM } as const
    })
  ]
  if (log.firstIndex !== at.index || log.lastIndex !== snapshot.index) log.restartAfter(snapshot)
  log.add(entries)
  return { snapshot, entries, recoverTo, term: at.term }
}

function keptVote(vote: StoredVote, { snapshot, entries, recoverTo, term }: Begun): StoredVote {
  const last = entries.at(-1) ?? snapshot
  const isSingle = recoverTo === null && isAlone(vote.id, membershipIn(entries) ?? snapshot.membership)
  // The file of a single voter does not have each of its terms, nor has that of a new member with an old log.
  return { ...vote, recoverTo, isAlone: isSingle, term: Math.max(vote.term, last.term, term) }
}

interface Kept {
  readonly found: StoredVote | VoteUnreadable | null
  readonly kept: StoredVote
  readonly isNew: boolean
}

/** Throws VoteUnreadable when a vote is lost that somebody may have counted. */
function saveKept(voteFile: VoteFile, { found, kept, isNew }: Kept): void {
  const isUnreadable = found instanceof VoteUnreadable
  const isLost = isUnreadable || (found === null && !isNew)
  if (isLost && !kept.isAlone) throw isUnreadable ? found : voteFile.unreadable()
  const isChanged = found === null || isUnreadable ? isUnreadable || !kept.isAlone : differs(found, kept)
  if (isChanged) voteFile.write(kept)
}

function differs(found: StoredVote, kept: StoredVote): boolean {
  // Earlier releases take the term from the log only for a single voter.
  const isTermBehind = !kept.isAlone && found.term < kept.term
  return found.recoverTo !== kept.recoverTo || found.isAlone !== kept.isAlone || isTermBehind
}

function isNoRoom(error: unknown): error is Error {
  const cause = error instanceof AppendRefused ? error.cause : error
  return cause instanceof DiskError && isShortage(cause)
}

function membershipIn(entries: readonly Entry[]): Membership | undefined {
  return entries.findLast(entry => entry.kind === 'membership')?.membership
}

function isAlone(id: NodeId, membership: Membership): boolean {
  return membership.voters.length === 1 && isVoter(membership, id)
}
