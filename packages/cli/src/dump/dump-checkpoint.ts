// Prints checkpoint files, producer snapshots and the clean-shutdown marker, for `dump-log`.
import { readFileSync } from 'node:fs'
import { markerProblem, readCheckpointText, snapshotProblem } from '@streambus/storage-log/verify'
import type { DumpFile } from './find-files.ts'
import type { DumpReport, FieldValue } from './report.ts'

interface CheckpointLayout {
  readonly item: string
  /** The label of the text column that precedes the numbers of a row; null if there is none. */
  readonly name: string | null
  readonly numbers: readonly string[]
}

const LAYOUTS: Partial<Record<DumpFile['kind'], CheckpointLayout>> = {
  epochs: { item: 'epoch', name: null, numbers: ['epoch', 'startOffset'] },
  'log-start': { item: 'log start', name: null, numbers: ['offset'] },
  'offset-checkpoint': { item: 'partition', name: 'topic', numbers: ['partition', 'offset'] },
  manifest: { item: 'segment', name: 'what', numbers: ['value'] }
}

/** Prints a file in Kafka's checkpoint format: version, row count, rows. StreamBus appends a checksum line. */
export function dumpCheckpoint({ path, kind }: DumpFile, report: DumpReport): void {
  const layout = LAYOUTS[kind]
  if (layout === undefined) return
  const bytes = readFileSync(path)
  report.begin(path)
  const row = { numbers: layout.numbers.length, isNamed: layout.name !== null, needsChecksum: false }
  const text = readCheckpointText(bytes, row)
  for (const [i, fields] of text.rows.entries()) {
    const rowFields: Record<string, FieldValue> = layout.name === null ? {} : { [layout.name]: text.names[i] ?? '' }
    for (const [column, name] of layout.numbers.entries()) rowFields[name] = fields[column] ?? 0
    report.item(layout.item, rowFields)
  }
  if (text.problem !== null) report.problem(text.problem.at, text.problem.message)
  report.end({ file: path, bytes: bytes.length, counts: { rows: text.rows.length } })
}

/** The clean-shutdown marker: JSON with a version and the broker's epoch. */
export function dumpMarker({ path }: DumpFile, report: DumpReport): void {
  const bytes = readFileSync(path)
  report.begin(path)
  const problem = markerProblem(bytes)
  if (problem === null) report.item('marker', JSON.parse(bytes.toString('utf8')) as Record<string, FieldValue>)
  else report.problem(0, problem)
  report.end({ file: path, bytes: bytes.length, counts: {} })
}

const HEADER_BYTES = 10
const ENTRY_BYTES = 46

/** Producer snapshot in Kafka's format: version, CRC-32C, count, and 46 bytes per entry. */
export function dumpSnapshot({ path }: DumpFile, report: DumpReport): void {
  const bytes = readFileSync(path)
  report.begin(path)
  const problem = snapshotProblem(bytes)
  if (problem !== null) report.problem(problem.at, problem.message)
  let entries = 0
  for (let at = HEADER_BYTES; at + ENTRY_BYTES <= bytes.length; at += ENTRY_BYTES) {
    entries++
    report.item('producer', {
      producerId: Number(bytes.readBigInt64BE(at)),
      producerEpoch: bytes.readInt16BE(at + 8),
      lastSequence: bytes.readInt32BE(at + 10),
      lastOffset: Number(bytes.readBigInt64BE(at + 14)),
      offsetDelta: bytes.readInt32BE(at + 22),
      timestamp: Number(bytes.readBigInt64BE(at + 26)),
      coordinatorEpoch: bytes.readInt32BE(at + 34),
      currentTransactionFirstOffset: Number(bytes.readBigInt64BE(at + 38))
    })
  }
  report.end({ file: path, bytes: bytes.length, counts: { producers: entries } })
}
