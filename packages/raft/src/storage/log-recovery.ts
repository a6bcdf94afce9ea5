// Reconciles the log with the latest snapshot at startup. Unreadable files are quarantined, never deleted.
import { readWhole } from '@streambus/base'
import { findLastBatch, LogCorrupt, parseLogFileName } from '@streambus/storage-log'
import type { Entry, Position, SnapshotInfo } from '../core/entry.ts'
import { EMPTY_MEMBERSHIP } from '../core/membership.ts'
import { EntryBatches } from './entry-batches.ts'
import { EntryLog, type EntryLogOptions } from './entry-log.ts'
import type { LogCopy } from './log-copy.ts'
import type { StoredVote, VoteFile } from './vote-file.ts'

/**
 * The term of bootstrap entries, written before the first election. A log that begins with such an entry needs no
 * snapshot.
 */
export const BOOTSTRAP_TERM = 0

const EMPTY_SNAPSHOT: SnapshotInfo = { index: 0, term: BOOTSTRAP_TERM, membership: EMPTY_MEMBERSHIP }
const CORRUPT_SNAPSHOT_NOTICE =
  'the latest snapshot is corrupt; no data is lost, because the log and the previous snapshot, if any, cover it'

export interface LogRecoveryOptions extends Omit<EntryLogOptions, 'beginsAt' | 'copy'> {
  readonly onDamage?: (what: string) => void
  readonly isBackup?: boolean
}

export interface RecoveryInput {
  readonly voteFile: VoteFile
  readonly vote: StoredVote
  /** The latest readable snapshot, or null if there is none. */
  readonly snapshot: SnapshotInfo | null
  /** Whether a later snapshot exists but is unreadable. */
  readonly isSnapshotCorrupt: boolean
  readonly hasRunBefore: boolean
  readonly copy: LogCopy
}

export interface OpenedLog {
  readonly log: EntryLog
  /** The entries after `snapshot`. */
  readonly entries: readonly Entry[]
  readonly snapshot: SnapshotInfo
  readonly recoverTo: Position | null
}

export class LogRecovery {
  readonly #options: LogRecoveryOptions
  readonly #input: RecoveryInput
  readonly #directory: string

  constructor(options: LogRecoveryOptions, input: RecoveryInput) {
    this.#options = options
    this.#input = input
    this.#directory = `${options.directory}/log`
  }

  /** Throws LogCorrupt if the only voter has lost entries. Throws DiskError. */
  open(): OpenedLog {
    const { vote, isSnapshotCorrupt } = this.#input
    // The vote file decides whether this node is the only voter: a log that has lost its tail may have an outdated
    // membership.
    const needsDurableMark = !vote.isAlone && vote.term > 0 && this.#options.isBackup !== true
    const isMarkMissing = needsDurableMark && EntryLog.lacksMark(this.#options.disk, this.#directory)
    const recoverTo = isMarkMissing ? this.#suspendVoting() : vote.recoverTo
    if (isMarkMissing) this.#options.onDamage?.(`${this.#directory}.durable is missing or corrupt`)
    try {
      const intactLog = { ...this.#openIntact(), recoverTo }
      const openedLog = vote.isAlone ? this.#appendFromCopy(intactLog) : intactLog
      if (isSnapshotCorrupt) this.#options.onDamage?.(`${this.#snapshotsPath}: ${CORRUPT_SNAPSHOT_NOTICE}`)
      return openedLog
    } catch (error) {
      if (!(error instanceof LogCorrupt)) throw error
      return vote.isAlone ? this.#restore(error) : this.#quarantineAndReset(error)
    }
  }

  #openIntact(): OpenedLog {
    const { vote, snapshot } = this.#input
    const log = this.#openLog(this.#directory)
    try {
      if (log.lastIndex < 0 || log.firstIndex === 0) log.restartAfter(this.#snapshot)
      if (snapshot === null) return this.#openWithoutSnapshot(log)
      if (log.firstIndex > snapshot.index + 1) throw this.#gapError(log.firstIndex)
      return { log, entries: this.#entriesAfter(snapshot, log), snapshot, recoverTo: vote.recoverTo }
    } catch (error) {
      log.closeUnclean()
      throw error
    }
  }

  /** Without a snapshot, the log must be complete from its first entry. */
  #openWithoutSnapshot(log: EntryLog): OpenedLog {
    const { vote, hasRunBefore } = this.#input
    const entries = log.readFrom(log.firstIndex)
    const snapshot = snapshotBeforeBootstrap(entries)
    if (entries.length === 0 && vote.isAlone && hasRunBefore)
      throw this.#corruptionError('there is neither a log nor a snapshot')
    // If a single voter's log is empty, its bootstrap was interrupted, so any first index is valid.
    if ((entries.length > 0 || !vote.isAlone) && log.firstIndex > snapshot.index + 1)
      throw this.#gapError(log.firstIndex)
    return { log, entries, snapshot, recoverTo: vote.recoverTo }
  }

  /**
   * Appends the entries that a power loss removed from the Raft log but that its second copy (`LogCopy`) still has.
   * They are either fsynced entries that the disk lost, or unacknowledged proposals. Keeping such proposals is safe,
   * because their indexes were never used for other entries.
   */
  #appendFromCopy(openedLog: OpenedLog): OpenedLog {
    const { log, entries, snapshot } = openedLog
    const { copy } = this.#input
    const copyRange = copy.range()
    if (copyRange === null || copyRange.last.index <= log.lastIndex) return openedLog
    if (log.lastIndex < log.firstIndex && this.#input.snapshot === null) {
      if (copyRange.last.term > BOOTSTRAP_TERM) throw this.#corruptionError('it is empty, but its copy is not')
      return openedLog
    }
    const missingEntries = copy.read(log.lastIndex + 1)
    const last = entries.at(-1) ?? snapshot
    if (missingEntries[0]?.index !== log.lastIndex + 1 || missingEntries[0].term < last.term) return openedLog
    log.add(missingEntries)
    // Closing the log fsyncs the added entries.
    log.close()
    return { ...openedLog, log: this.#openLog(this.#directory), entries: [...entries, ...missingEntries] }
  }

  get #snapshot(): SnapshotInfo {
    return this.#input.snapshot ?? EMPTY_SNAPSHOT
  }

  #openLog(directory: string): EntryLog {
    const { copy } = this.#input
    return new EntryLog({ ...this.#options, directory, copy, beginsAt: this.#snapshot.index + 1 })
  }

  /** Reads the entries after the snapshot. Earlier entries are skipped, so corruption in them is harmless. */
  #entriesAfter(snapshot: SnapshotInfo, log: EntryLog): readonly Entry[] {
    const { vote } = this.#input
    // No other leader has written to a single voter's log, so it cannot conflict with the snapshot.
    if (vote.isAlone && log.lastIndex >= snapshot.index) return log.readFrom(snapshot.index + 1)
    const entries = log.readFrom(snapshot.index)
    const snapshotEntry = entries.find(({ index }) => index === snapshot.index)
    const matchesSnapshot =
      snapshotEntry === undefined ? log.firstIndex === snapshot.index + 1 : snapshotEntry.term === snapshot.term
    if (matchesSnapshot) return entries.filter(({ index }) => index > snapshot.index)
    // The log predates the installed snapshot, so discard it.
    log.restartAfter(snapshot)
    return []
  }

  /**
   * Rebuilds a single voter's corrupt log from its readable entries and its second copy (`LogCopy`). Rethrows `error`
   * if entries are still missing.
   */
  #restore(error: LogCorrupt): OpenedLog {
    const { disk, clock, onDamage } = this.#options
    const directory = this.#directory
    const { snapshot: latestSnapshot, copy } = this.#input
    const fromIndex = latestSnapshot === null ? null : latestSnapshot.index + 1
    const durableIndex = EntryLog.lastDurableIndex(disk, directory)
    const entries = salvageEntries({ disk, clock, directory, copied: copy.read(), fromIndex, durableIndex })
    const isComplete = entries !== null && (latestSnapshot !== null || entries[0]?.term === BOOTSTRAP_TERM)
    if (!isComplete) throw error
    // The corrupt log stays in place until its replacement is complete.
    const restoredPath = `${directory}.restored`
    EntryLog.remove(disk, restoredPath)
    const snapshot = latestSnapshot ?? snapshotBeforeBootstrap(entries)
    const log = this.#openLog(restoredPath)
    log.restartAfter(snapshot)
    log.add(entries)
    log.close()
    const quarantinePath = this.#quarantine()
    disk.rename(restoredPath, directory)
    disk.syncDirectory(this.#options.directory)
    EntryLog.remove(disk, restoredPath)
    onDamage?.(`${error.message}. It is kept as ${quarantinePath}, and the lost entries were restored from its copy`)
    return { log: this.#openLog(directory), entries, snapshot, recoverTo: null }
  }

  #quarantineAndReset(error: LogCorrupt): OpenedLog {
    const { disk, onDamage } = this.#options
    const { isSnapshotCorrupt } = this.#input
    const snapshot = this.#snapshot
    const recoverTo = this.#suspendVoting()
    const newPath = this.#quarantine()
    disk.syncDirectory(this.#options.directory)
    EntryLog.resetMark(disk, this.#directory)
    onDamage?.(
      `${error.message}. It is kept as ${newPath}${isSnapshotCorrupt ? '; the latest snapshot is also corrupt' : ''}`
    )
    const log = this.#openLog(this.#directory)
    log.restartAfter(snapshot)
    return { log, entries: [], snapshot, recoverTo }
  }

  /**
   * Returns the position up to which a leader must restore this node's log before the node votes again, and writes it
   * to the vote file.
   */
  #suspendVoting(): Position {
    const { disk } = this.#options
    const { vote, voteFile } = this.#input
    // Scan the segments too, because the stored durable end offset may be corrupt, or out of date after a power loss.
    const lastBatch = disk.exists(this.#directory) ? findLastBatch(disk, this.#directory) : null
    const lastStoredIndex = (lastBatch?.endOffset ?? 0) - 1
    const durableIndex = Math.max(EntryLog.lastDurableIndex(disk, this.#directory), lastStoredIndex)
    const recoverTo = {
      index: Math.max(durableIndex, vote.recoverTo?.index ?? 0, this.#snapshot.index),
      term: vote.term
    }
    // Persist this before any file is moved: after a crash, a node that has lost entries must not vote.
    voteFile.write({ ...vote, recoverTo })
    return recoverTo
  }

  #quarantine(): string {
    const { disk } = this.#options
    for (let count = 1; ; count++) {
      const quarantinePath = `${this.#directory}.damaged-${count}`
      if (disk.exists(quarantinePath)) continue
      disk.rename(this.#directory, quarantinePath)
      return quarantinePath
    }
  }

  #gapError(firstIndex: number): LogCorrupt {
    const detail = `the latest snapshot in ${this.#snapshotsPath} that can be read ends at ${this.#snapshot.index}`
    return this.#corruptionError(`it begins at entry ${firstIndex}, and ${detail}`)
  }

  #corruptionError(reason: string): LogCorrupt {
    return new LogCorrupt({ path: this.#directory, position: 0, reason, quarantined: null })
  }

  get #snapshotsPath(): string {
    return `${this.#options.directory}/snapshots`
  }
}

/** The empty snapshot that precedes a log without a snapshot. Its index is just before the first bootstrap entry. */
function snapshotBeforeBootstrap([first]: readonly Entry[]): SnapshotInfo {
  return first?.term === BOOTSTRAP_TERM ? { ...EMPTY_SNAPSHOT, index: first.index - 1 } : EMPTY_SNAPSHOT
}

interface SalvageOptions extends Pick<EntryLogOptions, 'disk' | 'clock' | 'directory'> {
  readonly copied: readonly Entry[]
  /** The first index to recover, or null for all entries since the cluster's bootstrap. */
  readonly fromIndex: number | null
  /** The last index known to have been durable. */
  readonly durableIndex: number
}

/**
 * Merges the valid entries of the Raft log and its second copy (`LogCopy`). Returns null if an entry is missing from
 * both. Read-only. Throws DiskError.
 */
function salvageEntries(options: SalvageOptions): Entry[] | null {
  const { copied, fromIndex, durableIndex } = options
  const entriesByIndex = new Map(copied.map(entry => [entry.index, entry]))
  for (const entry of readValidEntries(options)) entriesByIndex.set(entry.index, entry)
  const indexes = [...entriesByIndex.keys()].filter(index => index >= (fromIndex ?? 0)).sort((a, b) => a - b)
  const last = Math.max(durableIndex, indexes.at(-1) ?? 0)
  const entries: Entry[] = []
  for (let index = fromIndex ?? indexes[0] ?? 0; index <= last; index++) {
    const entry = entriesByIndex.get(index)
    if (entry === undefined || entry.term < (entries.at(-1)?.term ?? 0)) return null
    entries.push(entry)
  }
  return entries
}

/** Yields the valid entries in all segments, including quarantined ones. */
function* readValidEntries({ disk, clock, directory }: SalvageOptions): Generator<Entry, void> {
  const batches = new EntryBatches(clock)
  if (!disk.exists(directory)) return
  for (const { name } of disk.list(directory)) {
    const file = parseLogFileName(name.replace(/\.corrupt$/, ''))
    if (file?.kind !== 'log') continue
    const bytes = readWhole(disk, `${directory}/${name}`)
    // No checksum covers an entry's index, so it must be checked against the previous entry's.
    let expectedIndex: number | null = file.baseOffset
    for (let position = 0; position < bytes.length;) {
      const batch = batches.validateAt(bytes, position)
      if (batch === null || (expectedIndex !== null && batch.index !== expectedIndex)) {
        expectedIndex = null
        position++
        continue
      }
      yield batches.entryOf(bytes, batch)
      expectedIndex = batch.index + 1
      position += batch.sizeBytes
    }
  }
}
