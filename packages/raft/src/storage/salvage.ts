// Rebuilds a single voter's entries from its corrupt log and the log's copy.
import { type Clock, type Disk, readWhole } from '@streambus/base'
import { parseLogFileName } from '@streambus/storage-log'
import type { Entry } from '../core/entry.ts'
import { EntryBatches } from './entry-batches.ts'

export interface SalvageOptions {
  readonly disk: Disk
  readonly clock: Clock
  /** The log's directory. */
  readonly directory: string
  readonly copied: readonly Entry[]
  /** The first index to recover, or null for all entries since the cluster's bootstrap. */
  readonly fromIndex: number | null
  /** The last index known to have been durable. */
  readonly reach: number
}

/** Merges the entries of log and copy. Returns null if an entry is missing from both. Read-only. Throws DiskError. */
export function salvage(options: SalvageOptions): Entry[] | null {
  const { copied, fromIndex, reach } = options
  const found = new Map(copied.map(entry => [entry.index, entry]))
  for (const entry of readable(options)) found.set(entry.index, entry)
  const indexes = [...found.keys()].filter(index => index >= (fromIndex ?? 0)).sort((a, b) => a - b)
  const last = Math.max(reach, indexes.at(-1) ?? 0)
  const entries: Entry[] = []
  for (let index = fromIndex ?? indexes[0] ?? 0; index <= last; index++) {
    const entry = found.get(index)
    if (entry === undefined || entry.term < (entries.at(-1)?.term ?? 0)) return null
    entries.push(entry)
  }
  return entries
}

/** Yields the valid entries in all segments, including quarantined ones. */
function* readable({ disk, clock, directory }: SalvageOptions): Generator<Entry, void> {
  const batches = new EntryBatches(clock)
  if (!disk.exists(directory)) return
  for (const { name } of disk.list(directory)) {
    const file = parseLogFileName(name.replace(/\.corrupt$/, ''))
    if (file?.kind !== 'log') continue
    const bytes = readWhole(disk, `${directory}/${name}`)
    // No checksum covers an entry's index, so it must be checked against the previous entry's.
    let expected: number | null = file.baseOffset
    for (let at = 0; at < bytes.length; ) {
      const batch = batches.lookAt(bytes, at)
      if (batch === null || (expected !== null && batch.index !== expected)) {
        expected = null
        at++
        continue
      }
      yield batches.entryOf(bytes, batch)
      expected = batch.index + 1
      at += batch.sizeBytes
    }
  }
}
