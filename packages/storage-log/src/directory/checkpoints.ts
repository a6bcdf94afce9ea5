// Reads and writes checkpoint files in Kafka's format, with a checksum added.
import { type Disk, readWhole, replaceWhole } from '@streambus/base'
import { splitChecksumLine, withChecksumLine } from './checksum-line.ts'

export const RECOVERY_POINT_CHECKPOINT = 'recovery-point-offset-checkpoint'
export const LOG_START_CHECKPOINT = 'log-start-offset-checkpoint'
export const HIGH_WATERMARK_CHECKPOINT = 'replication-offset-checkpoint'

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

/** Durable when it returns. Throws DiskError. */
export function writeCheckpoint(disk: Disk, path: string, rows: readonly string[]): void {
  replaceWhole(disk, path, checkpointBytes(rows))
}

/**
 * Reads an offset checkpoint of a log directory. A corrupt or missing file yields no entries. That is safe, because the
 * offsets only save work. The caller logs `problem`.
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

/** Durable when it returns. Throws DiskError. */
export function writeOffsetCheckpoint(disk: Disk, path: string, entries: readonly OffsetEntry[]): void {
  const rows = entries.map(entry => `${entry.topic} ${entry.partition} ${entry.offset}`)
  writeCheckpoint(disk, path, rows)
}
