// Reads and writes checkpoint files in Kafka's format, with a checksum added.

import { crc32c, type Disk, type DiskWork, type FsyncWork, readWhole, replaceWhole } from '@streambus/base'
import { BackgroundWriter } from '../background-writer.ts'
import { partitionDirectoryName } from '../file-names.ts'
import type { Ballast } from './ballast.ts'

export const RECOVERY_POINT_CHECKPOINT = 'recovery-point-offset-checkpoint'
export const LOG_START_CHECKPOINT = 'log-start-offset-checkpoint'
export const HIGH_WATERMARK_CHECKPOINT = 'replication-offset-checkpoint'

/**
 * Kafka's checkpoint of each partition's first dirty offset. Without it the whole log is dirty, which only costs a
 * compaction round. An offset that is too high would let compaction remove a tombstone but keep the value it deleted.
 * So the file is written only after a round's segments are swapped in.
 */
export const CLEANER_CHECKPOINT = 'cleaner-offset-checkpoint'

/** How often a round of checkpoints starts the write of a file, if other changes keep cancelling it. */
const STORE_ATTEMPTS_MAX = 3

export interface OffsetEntry {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/**
 * Kafka's checkpoint format: a line with the version (0), a line with the count, then one line per entry.
 * Returns the fields of each line, or null when the text is not a whole list.
 */
export function parseRows(text: string, fieldsPerLine: number): string[][] | null {
  const lines = text.split('\n')
  if (lines[0] !== '0' || lines.at(-1) !== '' || Number(lines[1]) !== lines.length - 3) return null
  const rows = lines.slice(2, -1).map(line => line.split(' '))
  return rows.every(row => row.length === fieldsPerLine) ? rows : null
}

export function printRows(rows: readonly string[]): string {
  return `0\n${rows.length}\n${rows.map(row => `${row}\n`).join('')}`
}

/** The rows of a checkpoint file. If the file is invalid, `problem` is the reason and there are no rows. */
export interface CheckpointRows {
  readonly rows: readonly (readonly string[])[]
  readonly problem: string | null
}

/** Reads a checkpoint and verifies its checksum line. A missing file has no rows and no problem. */
export function readCheckpoint(disk: Disk, path: string, fieldsPerLine: number): CheckpointRows {
  return disk.exists(path) ? parseCheckpoint(readWhole(disk, path), fieldsPerLine) : { rows: [], problem: null }
}

export function parseCheckpoint(bytes: Buffer, fieldsPerLine: number): CheckpointRows {
  const { text, problem } = splitChecksumLine(bytes)
  if (problem !== null) return { rows: [], problem }
  const rows = parseRows(text, fieldsPerLine)
  return rows === null ? { rows: [], problem: 'the checkpoint is incomplete' } : { rows, problem: null }
}

export function checkpointBytes(rows: readonly string[]): Buffer {
  return Buffer.from(withChecksumLine(printRows(rows)))
}

/** Atomically replaces the checkpoint file and fsyncs it. Throws DiskError. */
export function writeCheckpoint(disk: Disk, path: string, rows: readonly string[]): void {
  replaceWhole(disk, path, checkpointBytes(rows))
}

/** Like `writeCheckpoint`, for a file that nothing else writes until the work has ended. */
export function storeCheckpoint(disk: Disk, path: string, rows: readonly string[]): FsyncWork {
  return new BackgroundWriter(disk).replace(path, checkpointBytes(rows))
}

/**
 * Reads an offset checkpoint of a log directory. A corrupt or missing file yields no entries, which is safe: without
 * the offsets, recovery and compaction only repeat work. The caller logs `problem`.
 */
export function readOffsetCheckpoint(
  disk: Disk,
  path: string
): { readonly entries: OffsetEntry[]; readonly problem: string | null } {
  const { rows, problem } = readCheckpoint(disk, path, 3)
  const entries = rows
    .map(([topic = '', partition = '', offset = '']) => ({
      topic,
      partition: Number(partition),
      offset: Number(offset)
    }))
    .filter(entry => Number.isSafeInteger(entry.partition) && Number.isSafeInteger(entry.offset) && entry.offset >= 0)
  return { entries, problem }
}

/** Atomically replaces the checkpoint file and fsyncs it. Throws DiskError. */
export function writeOffsetCheckpoint(disk: Disk, path: string, entries: readonly OffsetEntry[]): void {
  writeCheckpoint(disk, path, entries.map(rowOf))
}

function rowOf({ topic, partition, offset }: OffsetEntry): string {
  return `${topic} ${partition} ${offset}`
}

/** An offset checkpoint file and its entries in memory. Changes are durable when they return, and throw DiskError. */
export class OffsetCheckpoint {
  /** Why the file was ignored at open; null if it was intact or missing. */
  readonly problem: string | null
  readonly #write: (entries: readonly OffsetEntry[]) => void
  readonly #path: string
  readonly #writer: BackgroundWriter
  #durableEntries: ReadonlyMap<string, OffsetEntry>
  /** The entries of an unfinished background write. */
  #pendingEntries: ReadonlyMap<string, OffsetEntry> | null = null
  #isStoring = false
  /** Whether this process has written the durable entries, and has begun no other write since. */
  #isWritten = false

  constructor(disk: Disk, path: string, ballast: Ballast) {
    const { entries, problem } = readOffsetCheckpoint(disk, path)
    this.problem = problem
    this.#path = path
    this.#writer = new BackgroundWriter(disk)
    this.#durableEntries = byPartition(entries)
    this.#write = newEntries => ballast.withReserve(() => writeOffsetCheckpoint(disk, path, newEntries))
  }

  /** Whether the file has no entries, and no background write is about to add any. */
  get isEmpty(): boolean {
    return this.#durableEntries.size === 0 && this.#pendingEntries === null
  }

  /** Ends a background write that changes this partition's offset, because the caller may be about to invalidate it. */
  get(topic: string, partition: number): number | undefined {
    const name = partitionDirectoryName(topic, partition)
    if (this.#pendingEntries?.get(name)?.offset !== this.#durableEntries.get(name)?.offset) this.#settle()
    return this.#durableEntries.get(name)?.offset
  }

  set(topic: string, partition: number, offset: number): void {
    this.#settle()
    const name = partitionDirectoryName(topic, partition)
    this.#save(new Map(this.#durableEntries).set(name, { topic, partition, offset }))
  }

  /** The asynchronous form of `set`. It is abandoned if `isValid` is false after another change has cancelled it. */
  storeEntry(entry: OffsetEntry, isValid: () => boolean): DiskWork {
    return this.store(() => [...this.#durableEntries.values(), ...(isValid() ? [entry] : [])])
  }

  /** Removes the matching entries, if there are any. `name` is the name of the partition's directory. */
  remove(matches: (entry: OffsetEntry, name: string) => boolean): void {
    const allEntries = [...this.#durableEntries, ...(this.#pendingEntries ?? [])]
    if (!allEntries.some(([name, entry]) => matches(entry, name))) return
    this.#settle()
    const remainingEntries = [...this.#durableEntries].filter(([name, entry]) => !matches(entry, name))
    if (remainingEntries.length < this.#durableEntries.size) this.#save(new Map(remainingEntries))
  }

  replace(entries: readonly OffsetEntry[]): void {
    this.#settle()
    this.#save(byPartition(entries))
  }

  /**
   * The asynchronous form of `replace`, which does not write the same entries twice. If another call cancels the write,
   * it is retried with the current entries. A null among them ends the turn of the event loop, and the entries after it
   * must be read only then.
   */
  *store(getEntries: () => Iterable<OffsetEntry | null>): DiskWork {
    if (this.#isStoring) return
    this.#isStoring = true
    try {
      for (let attempt = 0; attempt < STORE_ATTEMPTS_MAX; attempt++) {
        this.#settle()
        const entries = new Map<string, OffsetEntry>()
        this.#pendingEntries = entries
        let isSame = this.#isWritten
        for (const entry of getEntries()) {
          if (entry === null) yield () => Promise.resolve()
          else {
            const name = partitionDirectoryName(entry.topic, entry.partition)
            entries.set(name, entry)
            isSame &&= this.#durableEntries.get(name)?.offset === entry.offset
          }
        }
        if (this.#pendingEntries !== entries) continue
        if (isSame && entries.size === this.#durableEntries.size) return this.#settle()
        this.#isWritten = false
        yield* this.#writer.replace(this.#path, checkpointBytes(Array.from(entries.values(), rowOf)), () => {
          this.#durableEntries = entries
          this.#pendingEntries = null
          this.#isWritten = true
        })
        if (this.#durableEntries === entries) return
      }
    } finally {
      this.#isStoring = false
    }
  }

  #settle(): void {
    this.#writer.settle()
    this.#pendingEntries = null
  }

  /** Updates memory only after the write succeeds, so that a change that failed on a full disk can be retried. */
  #save(entries: ReadonlyMap<string, OffsetEntry>): void {
    this.#isWritten = false
    this.#write([...entries.values()])
    this.#durableEntries = entries
  }
}

function byPartition(entries: readonly OffsetEntry[]): Map<string, OffsetEntry> {
  return new Map(entries.map(entry => [partitionDirectoryName(entry.topic, entry.partition), entry]))
}

const CRC_PREFIX = '# crc32c '
const CRC_LINE = /^# crc32c ([0-9a-f]{8})\n$/
const CRC_LINE_BYTES = CRC_PREFIX.length + 9

/**
 * Appends the line `# crc32c <8 hex digits>`, which covers all preceding bytes. The offsets in checkpoint files decide
 * what is deleted, truncated or compacted, so a flipped bit must be detected. Kafka's tools reject the extra line, and
 * must not be run on these files.
 */
export function withChecksumLine(text: string): string {
  const crc = crc32c(Buffer.from(text)).toString(16).padStart(8, '0')
  return `${text}${CRC_PREFIX}${crc}\n`
}

/**
 * Separates the text from its checksum line; `problem` is null if the checksum matches. A file without the line is also
 * invalid, because a flipped bit may have made the line unrecognizable.
 */
export function splitChecksumLine(bytes: Buffer): {
  readonly text: string
  readonly problem: string | null
  readonly hasLine: boolean
} {
  const lineStart = bytes.length - CRC_LINE_BYTES
  const line = CRC_LINE.exec(bytes.toString('latin1', Math.max(0, lineStart)))
  if (line === null) {
    const problem = `it does not end with a line "${CRC_PREFIX}<8 hex digits>": corrupt, or written by another version`
    return { text: bytes.toString('utf8'), problem, hasLine: false }
  }
  const crc = crc32c(bytes.subarray(0, lineStart)).toString(16).padStart(8, '0')
  const problem = crc === line[1] ? null : `its CRC-32C is ${crc}, but its last line has ${line[1]}: it is corrupt`
  return { text: bytes.toString('utf8', 0, lineStart), problem, hasLine: true }
}
