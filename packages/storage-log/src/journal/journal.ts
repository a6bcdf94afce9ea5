// The write-ahead journal of a log directory: one fsync makes the recent writes of many logs durable.
import { type Disk, DiskError } from '@streambus/base'
import { isShortage } from '../errors.ts'
import { JournalFile } from './journal-file.ts'
import { entryBytes, FrameBuilder } from './journal-frame.ts'
import type { JournaledLog } from './journaled-log.ts'
import { type FoundFiles, syncLastSegment } from './replay-journal.ts'
import { readIdentity } from './stale-entries.ts'

/** Size at which the journal switches to its other file. */
const FILE_BYTES = 8 * 1024 * 1024
/** A log that has written more syncs its own file: writing twice costs more than a sync. */
const ENTRY_BYTES_MAX = 32 * 1024
const FRAME_BYTES_MAX = 1024 * 1024

/**
 * A sync takes as long for a few bytes as for many, and file systems let syncs of different files wait for each other.
 * So small writes go here as well, all with one sync, and the logs' own files are synced later: when it is the other
 * file's turn. A start after a crash first puts back what the logs' files lack (`replayJournal`). What is here must
 * never overwrite newer bytes then, so whoever cuts a log or begins it anew calls `forget` first.
 */
export class Journal {
  readonly #disk: Disk
  readonly #directory: string
  readonly #onBegin: () => void
  readonly #frame = new FrameBuilder()
  readonly #identities = new WeakMap<JournaledLog, Buffer>()
  #current: JournalFile
  #other: JournalFile
  #waiting: JournaledLog[] = []
  #defer = (write: () => void): void => write()
  /** A frame is scheduled or being fsynced. */
  #isBusy = false
  #isTurnDue = false
  #logsMax = Number.POSITIVE_INFINITY
  #isBegun = false

  /** `onBegin` is called before the first file is there. */
  constructor(disk: Disk, directory: string, [older, newer]: FoundFiles, onBegin: () => void) {
    this.#disk = disk
    this.#directory = directory
    this.#onBegin = onBegin
    this.#other = new JournalFile(disk, directory, older)
    this.#current = new JournalFile(disk, directory, newer)
    if (newer.generation === 0) this.#current.begin(1)
  }

  /** The file of a log whose writes are only here stays open: so many at most. */
  limitTo(logs: number): void {
    this.#logsMax = logs
  }

  /** An idle journal writes its next frame when `defer` calls back, so that the writes until then share its fsync. */
  batchWith(defer: (write: () => void) => void): void {
    this.#defer = defer
  }

  /** A log is open. True: the last start has put back what its file may lack. */
  join(log: JournaledLog): boolean {
    const files = [this.#current, this.#other].filter(file => file.unopened.delete(log.name))
    for (const file of files) file.unsettled.add(log)
    return files.length > 0
  }

  /** True: `synced` or `syncFile` of the log will be called. False: its own file has to be synced. */
  take(log: JournaledLog): boolean {
    if (!fitsEntry(log)) return false
    const isNew = !this.#current.unsettled.has(log)
    const heldCount = this.#current.unsettled.size + this.#other.unsettled.size + this.#waiting.length
    if (isNew && heldCount >= this.#logsMax) {
      this.turn()
      return false
    }
    this.#waiting.push(log)
    if (this.#isBusy) return true
    this.#isBusy = true
    this.#defer(() => this.#write())
    return true
  }

  /** The log is closed: nothing of it is to be synced any more. */
  leave(log: JournaledLog): void {
    this.#waiting = this.#waiting.filter(each => each !== log)
    this.#current.unsettled.delete(log)
    this.#other.unsettled.delete(log)
  }

  /** Whether a start after a crash would put back anything of the log in this directory. */
  has(name: string): boolean {
    return this.#current.has(name) || this.#other.has(name)
  }

  /**
   * What the journal has of the logs in these directories is void when this returns: they may be cut, and begin anew.
   * Throws DiskError.
   */
  forget(names: readonly string[]): void {
    const held = this.#waiting.filter(({ name }) => names.includes(name))
    this.#waiting = this.#waiting.filter(log => !held.includes(log))
    for (const log of held) log.syncFile()
    const known = names.filter(name => this.has(name))
    if (known.length === 0) return
    this.#frame.begin(known.reduce((sum, name) => sum + entryBytes(name, 0), 0))
    for (const name of known) this.#frame.addVoid(name)
    this.#current.write(this.#frame, [])
    this.#current.syncNow()
    for (const file of [this.#current, this.#other]) file.forget(known)
  }

  /** To be called about once a minute, so that a start after a crash has little to put back. */
  turn(): void {
    this.#isTurnDue = this.#isBusy
    if (!this.#isBusy) this.#turn()
  }

  /** Before the logs are closed, which would sync one by one. Resolves when their own files have everything. */
  async settle(): Promise<void> {
    const logs = new Set([...this.#current.unsettled, ...this.#other.unsettled])
    const settled = Array.from(logs, log => new Promise<void>(resolve => log.settle(() => resolve()) || resolve()))
    await Promise.all(settled)
  }

  /**
   * All logs are closed. False: the file of one that nobody has opened cannot be synced, and needs the journal.
   */
  close(): boolean {
    this.#isTurnDue = false
    const isSettled = this.#settleUnopened(this.#current) && this.#settleUnopened(this.#other)
    this.#current.close()
    this.#other.close()
    return isSettled
  }

  /** While no frame is on its way to the device. Nothing happens while logs of the other file are not synced. */
  #turn(): void {
    this.#isTurnDue = false
    this.#other.settle()
    // What the other file says void is in this one as well, until its first frame has been replaced.
    if (!this.#current.isReplaced || this.#other.unsettled.size > 0 || !this.#settleUnopened(this.#other)) return
    const full = this.#current
    this.#current = this.#other
    this.#other = full
    this.#current.begin(full.generation + 1)
    full.settle()
  }

  /** False: one of them cannot be synced, now at least. */
  #settleUnopened({ unopened }: JournalFile): boolean {
    try {
      for (const name of unopened) {
        syncLastSegment(this.#disk, `${this.#directory}/${name}`)
        unopened.delete(name)
      }
      return true
    } catch (error) {
      if (error instanceof DiskError) return false
      throw error
    }
  }

  #write(): void {
    if (this.#isTurnDue) this.#turn()
    this.#extendWaiting()
    const logs = this.#waiting.splice(0, this.#countForFrame())
    this.#isBusy = logs.length > 0
    if (logs.length === 0) return
    try {
      if (!this.#put(logs)) return this.#giveBack(logs)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (isShortage(error)) return this.#giveBack(logs)
      for (const log of logs) log.synced(error)
      return
    }
    this.#current.sync(error => {
      for (const log of logs) log.synced(error)
      // After an error nothing is written any more: the process ends.
      if (error !== null) return
      // The next frame goes to the device while the logs answer for this one.
      this.#write()
      for (const log of logs) log.tell()
    })
  }

  /** What a log has written while it waited joins its entry. One that has outgrown an entry fsyncs its own file. */
  #extendWaiting(): void {
    for (const log of this.#waiting) log.extend()
    if (this.#waiting.every(fitsEntry)) return
    const large = this.#waiting.filter(log => !fitsEntry(log))
    this.#waiting = this.#waiting.filter(fitsEntry)
    for (const log of large) log.syncFile()
  }

  #countForFrame(): number {
    let bytes = 0
    const over = this.#waiting.findIndex(log => (bytes += bytesOf(log)) > FRAME_BYTES_MAX)
    return over < 0 ? this.#waiting.length : over
  }

  /** False: there is no room, because logs of the other file have not been synced yet. Throws DiskError. */
  #put(logs: readonly JournaledLog[]): boolean {
    this.#build(logs)
    if (this.#current.endBytes + this.#frame.sizeBytes > FILE_BYTES) {
      this.#turn()
      if (this.#current.endBytes > 0) return false
      this.#build(logs)
    }
    if (!this.#isBegun) this.#onBegin()
    this.#isBegun = true
    this.#current.write(this.#frame, logs)
    return true
  }

  /** A log's first entry in a filling follows its identity. Throws DiskError. */
  #build(logs: readonly JournaledLog[]): void {
    const identities = new Map<string, Buffer>()
    let bytes = 0
    for (const log of logs) {
      const { name } = log
      const identity = this.#current.hasInFilling(name) ? null : this.#identityOf(log)
      if (identity !== null) identities.set(name, identity)
      bytes += bytesOf(log) + (identity === null ? 0 : entryBytes(name, identity.length))
    }
    this.#frame.begin(bytes)
    for (const [name, identity] of identities) this.#frame.addIdentity(name, identity)
    for (const { name, segment, fromBytes: from, untilBytes: until } of logs) {
      this.#frame.add(name, segment.baseOffset, { file: segment.handle, from, until })
    }
  }

  /** A log keeps its topic id while it is open. Throws DiskError. */
  #identityOf(log: JournaledLog): Buffer | null {
    const identity = this.#identities.get(log) ?? readIdentity(this.#disk, `${this.#directory}/${log.name}`)
    if (identity !== null) this.#identities.set(log, identity)
    return identity
  }

  #giveBack(logs: readonly JournaledLog[]): void {
    for (const log of logs) log.syncFile()
    this.#write()
  }
}

function fitsEntry({ fromBytes, untilBytes }: JournaledLog): boolean {
  return fromBytes >= 0 && untilBytes - fromBytes <= ENTRY_BYTES_MAX
}

function bytesOf({ name, fromBytes, untilBytes }: JournaledLog): number {
  return entryBytes(name, untilBytes - fromBytes)
}
