// Reads whole checkpoint and snapshot files for `verify-log`, and finds the first problem in a checkpoint.
import { type Disk, DiskError, readWhole, withFile } from '@streambus/base'
import { splitChecksumLine } from '../directory/checkpoints.ts'
import type { AddIssue } from './report.ts'

/** The read limit: a snapshot of several million producers. */
const BYTES_MAX = 1024 * 1024 * 1024

/** Reads a whole file. If it exceeds the limit, reports a finding and returns null. Throws DiskError. */
export function readLimited(disk: Disk, path: string, addIssue: AddIssue): Buffer | null {
  const fileBytes = withFile(disk, path, { readOnly: true }, file => file.sizeBytes())
  if (fileBytes <= BYTES_MAX) return readWhole(disk, path)
  const message = `the file has ${fileBytes} bytes; the limit for this file type is ${BYTES_MAX}`
  addIssue('damage', 'unreadable', -1, message)
  return null
}

export interface CheckpointText {
  readonly rows: readonly (readonly number[])[]
  /** The name that precedes each row's numbers, or '' if the rows have no names. */
  readonly names: readonly string[]
  /** The position and description of the first problem, or null if the checkpoint is valid. */
  readonly problem: { readonly at: number; readonly message: string } | null
}

export interface CheckpointShape {
  /** The number of integers in a row. They follow a name if `isNamed` is true. */
  readonly numbers: number
  readonly isNamed: boolean
  /** Whether the checksum line is required. StreamBus always writes it, and Kafka never does. */
  readonly needsChecksum: boolean
}

/**
 * Parses Kafka's checkpoint format (version 0, row count, rows) and the checksum line. Returns all readable rows, even
 * if the file has a problem.
 */
export function readCheckpointText(bytes: Buffer, shape: CheckpointShape): CheckpointText {
  const checksum = splitChecksumLine(bytes)
  const lines = checksum.text.split('\n')
  const rows: number[][] = []
  const names: string[] = []
  let problem: CheckpointText['problem'] = null
  const fail = (at: number, message: string): void => {
    problem ??= { at, message }
  }
  if (lines[0] !== '0') fail(0, `the first line must be the version, 0`)
  let position = (lines[0] ?? '').length + 1 + (lines[1] ?? '').length + 1
  const endsWithNewline = lines.at(-1) === ''
  for (const line of lines.slice(2, endsWithNewline ? -1 : undefined)) {
    const fields = line.split(' ')
    const values = fields.slice(shape.isNamed ? 1 : 0)
    const isRow = values.length === shape.numbers && values.every(value => /^-?\d{1,16}$/.test(value))
    if (isRow) {
      rows.push(values.map(Number))
      names.push(shape.isNamed ? (fields[0] as string) : '')
    } else fail(position, `'${line.slice(0, 80)}' is not ${shape.isNamed ? 'a name and ' : ''}${shape.numbers} numbers`)
    position += line.length + 1
  }
  if (!endsWithNewline) fail(checksum.text.length, 'the last line has no line break')
  const count = /^\d{1,9}$/.test(lines[1] ?? '') ? Number(lines[1]) : -1
  if (count !== rows.length)
    fail(2, `the second line declares ${count < 0 ? 'no number' : `${count} rows`}, there are ${rows.length}`)
  if (checksum.problem !== null && (checksum.hasLine || shape.needsChecksum)) fail(position, checksum.problem)
  return { rows, names, problem }
}

/** Like `readLimited`, but also returns null if the file is missing. */
export function readIfExists(disk: Disk, path: string, addIssue: AddIssue): Buffer | null {
  try {
    return readLimited(disk, path, addIssue)
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return null
    throw error
  }
}
