// Plans how a replacement of segments that a crash interrupted is completed or undone.
import { crc32c } from '@streambus/base'
import { parseRows, printRows } from '../directory/checkpoints.ts'
import { INDEX_KINDS, logFileName, SEGMENT_KINDS } from '../file-names.ts'

/** The suffix of a cleaned segment's files until they are swapped in. */
export const CLEANED_SUFFIX = '.cleaned'
const SWAP_SUFFIX = '.swap'
const CLEANED = /^(\d{20})\.(log|index|timeindex|txnindex|swap)\.cleaned$/
const SWAPPED = /^(\d{20})\.(log|index|timeindex|txnindex)\.swap$/
const MANIFEST = /^(\d{20})\.swap$/

export type SwapStep =
  | { readonly do: 'rename'; readonly from: string; readonly to: string }
  | { readonly do: 'remove'; readonly name: string }
  /** fsync of the directory. */
  | { readonly do: 'sync' }

export interface SwapRecovery {
  readonly steps: readonly SwapStep[]
  /**
   * The corrupt or missing file that prevents recovery, or null. If set, there are no steps and the log must not open.
   */
  readonly corrupt: { readonly name: string; readonly reason: string } | null
}

export interface SwapRecoveryInput {
  /** Names in the partition directory. */
  readonly names: readonly string[]
  /** The contents of each swap manifest, by file name. */
  readonly manifests: ReadonlyMap<string, string>
}

export function manifestName(baseOffset: number): string {
  return `${String(baseOffset).padStart(20, '0')}${SWAP_SUFFIX}`
}

export function isManifestName(name: string): boolean {
  return MANIFEST.test(name)
}

/**
 * Base offsets of the segments that a cleaned one replaces, ascending; the first is also its own. Kafka's checkpoint
 * format with one line per segment and a CRC-32C in the last.
 */
export function printManifest(replaced: readonly number[]): string {
  const rows = replaced.map(base => `replaces ${base}`)
  return printRows([...rows, `crc ${crc32c(Buffer.from(rows.join('\n')))}`])
}

/** Returns the base offsets in a manifest, or null if it is incomplete or corrupt. */
export function parseManifest(text: string): number[] | null {
  const rows = parseRows(text, 2)
  const last = rows?.pop()
  if (rows === null || last === undefined || rows.length === 0) return null
  const replaced = rows.map(row => Number(row[1]))
  const isIncreasing = replaced.every((base, i) => Number.isSafeInteger(base) && base > (replaced[i - 1] ?? -1))
  return isIncreasing && printManifest(replaced) === text ? replaced : null
}

/**
 * Plans the steps that complete or undo a swap interrupted by a crash. Does no I/O. Steps between two fsyncs may reach
 * the disk in any order or not at all; planning again after another crash yields the remaining ones.
 *
 * The manifest is the commit point. It is renamed into place after the cleaned files are durable, and deleted after the
 * last old file. With a manifest the swap is completed; without one the cleaned files are deleted. Only Kafka writes
 * `.swap` data files, without a manifest. One is used if its segment is missing, because no other file has its records.
 */
export function planSwapRecovery(input: SwapRecoveryInput): SwapRecovery {
  const names = new Set(input.names)
  const steps: SwapStep[] = []
  for (const name of [...names].filter(isManifestName).sort()) {
    const replaced = parseManifest(input.manifests.get(name) ?? '')
    const corrupt = replaced === null ? null : missingSegment(replaced, names)
    if (corrupt !== null) return { steps: [], corrupt }
    const data = name.replace(SWAP_SUFFIX, '.log')
    if (replaced !== null) finish(replaced, names, steps)
    else if (names.has(data) && names.has(data + CLEANED_SUFFIX)) undo(name, names, steps)
    else {
      return { steps: [], corrupt: { name, reason: 'the compaction swap manifest is corrupt' } }
    }
  }
  dropUncommitted(names, steps)
  return { steps, corrupt: null }
}

/** Adds the remaining steps of a committed swap to `steps`, and updates `names` to match. */
export function finish(replaced: readonly number[], names: Set<string>, steps: SwapStep[]): void {
  const base = replaced[0] as number
  for (const kind of SEGMENT_KINDS) {
    const to = logFileName(base, kind)
    if (names.has(to + CLEANED_SUFFIX)) rename(to + CLEANED_SUFFIX, to, names, steps)
  }
  steps.push({ do: 'sync' })
  if (replaced.length > 1) {
    for (const old of replaced.slice(1)) {
      for (const kind of SEGMENT_KINDS) remove(logFileName(old, kind), names, steps)
    }
    steps.push({ do: 'sync' })
  }
  remove(manifestName(base), names, steps)
  // If the manifest reappeared after a power loss, recovery would delete newer segments with the same names.
  steps.push({ do: 'sync' })
}

function missingSegment(replaced: readonly number[], names: ReadonlySet<string>): SwapRecovery['corrupt'] {
  const name = logFileName(replaced[0] as number, 'log')
  const exists = names.has(name) || names.has(name + CLEANED_SUFFIX)
  return exists
    ? null
    : { name, reason: 'a segment swap was interrupted, and both the old and the cleaned file are missing' }
}

/**
 * Undoes a swap whose manifest is corrupt. That is safe while the data file is not renamed, because old segments are
 * deleted only afterwards. The indexes may already be renamed, so they are deleted and later rebuilt.
 */
function undo(manifest: string, names: Set<string>, steps: SwapStep[]): void {
  const base = Number.parseInt(manifest, 10)
  for (const kind of INDEX_KINDS) remove(logFileName(base, kind), names, steps)
  for (const kind of SEGMENT_KINDS) remove(logFileName(base, kind) + CLEANED_SUFFIX, names, steps)
  remove(manifest, names, steps)
  steps.push({ do: 'sync' })
}

function dropUncommitted(names: Set<string>, steps: SwapStep[]): void {
  const before = steps.length
  for (const name of [...names].sort()) {
    if (CLEANED.test(name)) remove(name, names, steps)
    const [, base = '', kind] = SWAPPED.exec(name) ?? []
    if (kind !== 'log') continue
    const isMissing = !names.has(`${base}.log`)
    for (const each of SEGMENT_KINDS) {
      const swapped = `${base}.${each}${SWAP_SUFFIX}`
      if (!isMissing) remove(swapped, names, steps)
      else if (names.has(swapped)) rename(swapped, `${base}.${each}`, names, steps)
      else remove(`${base}.${each}`, names, steps)
    }
  }
  for (const name of names) if (SWAPPED.test(name)) remove(name, names, steps)
  if (steps.length > before) steps.push({ do: 'sync' })
}

function rename(from: string, to: string, names: Set<string>, steps: SwapStep[]): void {
  names.delete(from)
  names.add(to)
  steps.push({ do: 'rename', from, to })
}

function remove(name: string, names: Set<string>, steps: SwapStep[]): void {
  if (names.delete(name)) steps.push({ do: 'remove', name })
}
