// Finds produce requests that were acknowledged before a successful sync had covered their data.
import type { FileCall } from './strace.ts'

/** An acknowledgement that the client received, and the location of its batch on disk. */
export interface Acknowledgement {
  readonly file: string
  /** Where the batch ends in its file. */
  readonly endPosition: number
  /** Milliseconds of the wall clock, rounded down. */
  readonly atMs: number
  readonly what: string
  /** Where a journal file holds the same bytes. */
  readonly copy?: { readonly file: string; readonly endPosition: number } | undefined
}

interface Sync {
  readonly endedMs: number
  /** The bytes written to the file before the fsync began. */
  readonly covers: number
}

/** The resolution of the client's clock. */
const CLOCK_MS = 1
/** A new segment is written under this suffix until its roll completes. An fsync counts only after the rename. */
const PENDING_SUFFIX = '.roll.tmp'
const NEVER = Number.POSITIVE_INFINITY

/**
 * Describes each acknowledgement that arrived before its batch was durable. A batch is durable once an fsync of its
 * segment or journal file has begun after the write, and has succeeded.
 */
export function earlyAcknowledgements(calls: readonly FileCall[], acknowledged: readonly Acknowledgement[]): string[] {
  const files = new Map<string, Sync[]>()
  for (const file of new Set(acknowledged.map(({ file: name }) => name))) files.set(file, syncsOf(file, calls))
  return acknowledged.flatMap(({ file, endPosition, atMs, what, copy }) => {
    const fileCalls = files.get(file)?.find(({ covers }) => covers >= endPosition)
    const durableMs = Math.min(fileCalls?.endedMs ?? NEVER, copy === undefined ? NEVER : journalSyncedMs(copy, calls))
    if (durableMs <= atMs + CLOCK_MS) return []
    const when =
      durableMs === NEVER ? 'no sync ever covered it' : `${(durableMs - atMs).toFixed(1)} ms before its sync ended`
    return [`${what}: acknowledged, ${when}`]
  })
}

/** The end of the first successful fsync after the copy was written. Earlier writes there are preallocated zeros. */
function journalSyncedMs(copy: NonNullable<Acknowledgement['copy']>, calls: readonly FileCall[]): number {
  const fileCalls = calls.filter(({ file, result }) => file === copy.file && result >= 0)
  const write = fileCalls.findLast(
    ({ name, position, result }) =>
      name.startsWith('pwrite') && position < copy.endPosition && copy.endPosition <= position + result
  )
  const writtenMs = write?.endedMs ?? NEVER
  return fileCalls.find(({ name, beganMs }) => name.endsWith('sync') && beganMs >= writtenMs)?.endedMs ?? NEVER
}

/** The successful fsyncs, by end time. `calls` must be sorted by start time. */
function syncsOf(file: string, calls: readonly FileCall[]): Sync[] {
  const fileCalls = calls.filter(call => [file, file + PENDING_SUFFIX].includes(call.file) && call.result >= 0)
  const writes = fileCalls.filter(({ name }) => name.startsWith('pwrite'))
  const syncs = fileCalls.filter(call => call.file === file && call.name.endsWith('sync'))
  let written = 0
  let next = 0
  const found = syncs.map(({ beganMs, endedMs }) => {
    for (let write = writes[next]; write !== undefined && write.endedMs <= beganMs; write = writes[++next]) {
      written = Math.max(written, write.position + write.result)
    }
    return { endedMs, covers: written }
  })
  return found.sort((a, b) => a.endedMs - b.endedMs)
}

/** Finds fsyncs after a failed fsync of the same file. They prove nothing: the lost pages are marked clean. */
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
