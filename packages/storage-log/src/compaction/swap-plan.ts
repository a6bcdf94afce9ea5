// Plans how to complete or undo an interrupted swap: the replacement of segments by their compacted version.
import { crc32c } from '@streambus/base'
import { parseRows, printRows } from '../directory/checkpoints.ts'
import { INDEX_KINDS, logFileName, SEGMENT_KINDS } from '../file-names.ts'

/** The suffix of a cleaned segment's files until they are swapped in. */
export const CLEANED_SUFFIX = '.cleaned'
const SWAP_SUFFIX = '.swap'
const CLEANED_FILE_PATTERN = /^(\d{20})\.(log|index|timeindex|txnindex|swap)\.cleaned$/
const SWAP_FILE_PATTERN = /^(\d{20})\.(log|index|timeindex|txnindex)\.swap$/
const MANIFEST_PATTERN = /^(\d{20})\.swap$/

export type SwapStep =
  | { readonly do: 'rename'; readonly from: string; readonly to: string }
  | { readonly do: 'remove'; readonly name: string }
  /** Fsyncs the partition directory. */
  | { readonly do: 'sync' }

export interface SwapRecovery {
  readonly steps: readonly SwapStep[]
  /**
   * The corrupt or missing file that prevents recovery, or null. If set, there are no steps and the log must not open.
   */
  readonly corrupt: { readonly name: string; readonly reason: string } | null
}

export interface SwapRecoveryInput {
  /** The file names in the partition directory. */
  readonly names: readonly string[]
  /** The contents of each swap manifest (the list of segments that a swap replaces), by file name. */
  readonly manifests: ReadonlyMap<string, string>
}

export function manifestName(baseOffset: number): string {
  return `${String(baseOffset).padStart(20, '0')}${SWAP_SUFFIX}`
}

export function isManifestName(name: string): boolean {
  return MANIFEST_PATTERN.test(name)
}

/**
 * Formats a swap manifest in Kafka's checkpoint format: one line with the base offset of each replaced segment, in
 * ascending order, and a last line with a CRC-32C. The cleaned segment takes the first base offset.
 */
export function printManifest(baseOffsets: readonly number[]): string {
  const rows = baseOffsets.map(base => `replaces ${base}`)
  return printRows([...rows, `crc ${crc32c(Buffer.from(rows.join('\n')))}`])
}

/** Returns the base offsets in a manifest, or null if it is incomplete or corrupt. */
export function parseManifest(text: string): number[] | null {
  const rows = parseRows(text, 2)
  const last = rows?.pop()
  if (rows === null || last === undefined || rows.length === 0) return null
  const baseOffsets = rows.map(row => Number(row[1]))
  const isIncreasing = baseOffsets.every((base, i) => Number.isSafeInteger(base) && base > (baseOffsets[i - 1] ?? -1))
  return isIncreasing && printManifest(baseOffsets) === text ? baseOffsets : null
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
    const baseOffsets = parseManifest(input.manifests.get(name) ?? '')
    const corrupt = baseOffsets === null ? null : missingSegment(baseOffsets, names)
    if (corrupt !== null) return { steps: [], corrupt }
    const logName = name.replace(SWAP_SUFFIX, '.log')
    if (baseOffsets !== null) planCompletion(baseOffsets, names, steps)
    else if (names.has(logName) && names.has(logName + CLEANED_SUFFIX)) planUndo(name, names, steps)
    else {
      return { steps: [], corrupt: { name, reason: 'the compaction swap manifest is corrupt' } }
    }
  }
  dropUncommitted(names, steps)
  return { steps, corrupt: null }
}

/** Adds the remaining steps of a committed swap to `steps`, and updates `names` to match. */
export function planCompletion(replaced: readonly number[], names: Set<string>, steps: SwapStep[]): void {
  const base = replaced[0] as number
  for (const kind of SEGMENT_KINDS) {
    const to = logFileName(base, kind)
    if (names.has(to + CLEANED_SUFFIX)) planRename(to + CLEANED_SUFFIX, to, names, steps)
  }
  steps.push({ do: 'sync' })
  if (replaced.length > 1) {
    for (const oldBaseOffset of replaced.slice(1)) {
      for (const kind of SEGMENT_KINDS) remove(logFileName(oldBaseOffset, kind), names, steps)
    }
    steps.push({ do: 'sync' })
  }
  remove(manifestName(base), names, steps)
  // Fsync the deletion: if a power loss restored the manifest, recovery would delete newer segments that reuse the base
  // offsets listed in it.
  steps.push({ do: 'sync' })
}

function missingSegment(baseOffsets: readonly number[], names: ReadonlySet<string>): SwapRecovery['corrupt'] {
  const name = logFileName(baseOffsets[0] as number, 'log')
  const exists = names.has(name) || names.has(name + CLEANED_SUFFIX)
  return exists
    ? null
    : { name, reason: 'a segment swap was interrupted, and both the old and the cleaned file are missing' }
}

/**
 * Undoes a swap whose manifest is corrupt. That is safe while the data file is not renamed, because old segments are
 * deleted only afterwards. The indexes may already be renamed, so they are deleted and later rebuilt.
 */
function planUndo(manifest: string, names: Set<string>, steps: SwapStep[]): void {
  const base = Number.parseInt(manifest, 10)
  for (const kind of INDEX_KINDS) remove(logFileName(base, kind), names, steps)
  for (const kind of SEGMENT_KINDS) remove(logFileName(base, kind) + CLEANED_SUFFIX, names, steps)
  remove(manifest, names, steps)
  steps.push({ do: 'sync' })
}

function dropUncommitted(names: Set<string>, steps: SwapStep[]): void {
  const initialStepCount = steps.length
  for (const name of [...names].sort()) {
    if (CLEANED_FILE_PATTERN.test(name)) remove(name, names, steps)
    const [, base = '', kind] = SWAP_FILE_PATTERN.exec(name) ?? []
    if (kind !== 'log') continue
    const isMissing = !names.has(`${base}.log`)
    for (const fileKind of SEGMENT_KINDS) {
      const swapName = `${base}.${fileKind}${SWAP_SUFFIX}`
      if (!isMissing) remove(swapName, names, steps)
      else if (names.has(swapName)) planRename(swapName, `${base}.${fileKind}`, names, steps)
      else remove(`${base}.${fileKind}`, names, steps)
    }
  }
  for (const name of names) if (SWAP_FILE_PATTERN.test(name)) remove(name, names, steps)
  if (steps.length > initialStepCount) steps.push({ do: 'sync' })
}

function planRename(from: string, to: string, names: Set<string>, steps: SwapStep[]): void {
  names.delete(from)
  names.add(to)
  steps.push({ do: 'rename', from, to })
}

function remove(name: string, names: Set<string>, steps: SwapStep[]): void {
  if (names.delete(name)) steps.push({ do: 'remove', name })
}
