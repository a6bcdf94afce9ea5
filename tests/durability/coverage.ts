// Finds produce requests that were acknowledged before a successful sync had covered their data.
import type { FileCall } from './strace.ts'

/** An acknowledgement as the client saw it, and the bytes it vouches for. */
export interface Acknowledgement {
  readonly file: string
  /** Where the batch ends in its file. */
  readonly endPosition: number
  /** Milliseconds of the wall clock, rounded down. */
  readonly atMs: number
  readonly what: string
}

/** Bytes of a segment that a journal file holds as well. */
export interface JournaledRange {
  readonly file: string
  readonly fromPosition: number
  readonly endPosition: number
  readonly journal: string
  /** Where their copy ends in the journal file. */
  readonly journalEndPosition: number
}

interface Sync {
  readonly endedMs: number
  /** The range of the file that it has made durable. */
  readonly from: number
  readonly covers: number
}

/** The clock of the one who looks counts whole milliseconds. */
const CLOCK_MS = 1

/**
 * Acknowledgements that came before a sync had covered their bytes: one that succeeded, had begun after the bytes were
 * written, and had ended. It may be an fsync of their copy in the journal. Each as a sentence.
 */
export function earlyAcknowledgements(
  calls: readonly FileCall[],
  acknowledged: readonly Acknowledgement[],
  journaled: readonly JournaledRange[] = []
): string[] {
  const files = new Map<string, Sync[]>()
  for (const file of new Set(acknowledged.map(({ file: name }) => name))) {
    const copies = journaled.filter(range => range.file === file).flatMap(range => journalSyncOf(range, calls))
    files.set(
      file,
      [...syncsOf(file, calls), ...copies].sort((a, b) => a.endedMs - b.endedMs)
    )
  }
  return acknowledged.flatMap(({ file, endPosition, atMs, what }) => {
    const syncs = files.get(file) ?? []
    const first = syncs.find(({ from, covers }) => from < endPosition && covers >= endPosition)
    if (first !== undefined && first.endedMs <= atMs + CLOCK_MS) return []
    const when =
      first === undefined ? 'no sync ever covered it' : `${(first.endedMs - atMs).toFixed(1)} ms before its sync ended`
    return [`${what}: acknowledged, ${when}`]
  })
}

/** The completed syncs; `calls` are in the order of beginning. */
function syncsOf(file: string, calls: readonly FileCall[]): Sync[] {
  const own = calls.filter(call => call.file === file && call.result >= 0)
  const writes = own.filter(({ name }) => name.startsWith('pwrite'))
  const syncs = own.filter(({ name }) => name === 'fdatasync' || name === 'fsync')
  let written = 0
  let next = 0
  return syncs.map(({ beganMs, endedMs }) => {
    for (let write = writes[next]; write !== undefined && write.endedMs <= beganMs; write = writes[++next]) {
      written = Math.max(written, write.position + write.result)
    }
    return { endedMs, from: 0, covers: written }
  })
}

/** The first successful fsync after the frame was written. Earlier writes at its place are preallocated zeros. */
function journalSyncOf(range: JournaledRange, calls: readonly FileCall[]): Sync[] {
  const end = range.journalEndPosition
  const own = calls.filter(({ file, result }) => file === range.journal && result >= 0)
  const write = own.findLast(
    ({ name, position, result }) => name.startsWith('pwrite') && position < end && end <= position + result
  )
  const sync = own.find(({ name, beganMs }) => name.endsWith('sync') && write !== undefined && beganMs >= write.endedMs)
  return sync === undefined ? [] : [{ endedMs: sync.endedMs, from: range.fromPosition, covers: range.endPosition }]
}

/** Syncs of a file after one of it had failed: the page cache calls the lost pages clean, so they prove nothing. */
export function syncsAfterFailure(calls: readonly FileCall[]): string[] {
  const failed = new Map<string, number>()
  const found: string[] = []
  for (const { name, file, beganMs, endedMs, result } of calls) {
    if (name.startsWith('pwrite')) continue
    const sinceMs = failed.get(file)
    if (sinceMs !== undefined && beganMs > sinceMs)
      found.push(`${name} of ${file} ${(beganMs - sinceMs).toFixed(1)} ms after a failed one`)
    if (result < 0) failed.set(file, endedMs)
  }
  return found
}
