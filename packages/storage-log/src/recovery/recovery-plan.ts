// Decides from file names and checkpoints how to recover a partition's log, without touching the disk.
import { CORRUPT_SUFFIX, LEFTOVER_SUFFIXES, logFileName, parseLogFileName } from '../file-names.ts'

export interface RecoveryInput {
  /** The file names in the partition directory. */
  readonly names: readonly string[]
  /** Whether the last shutdown left a clean shutdown marker. */
  readonly cleanStart: boolean
  /** All records below this offset were durable at the last checkpoint. */
  readonly recoveryPoint: number
  readonly logStartOffset: number
}

export interface RecoveryPlan {
  /** The name of a quarantined segment, or null. The log must not open until an operator has dealt with it. */
  readonly quarantined: string | null
  /** Files to delete, in this order. */
  readonly deletions: readonly string[]
  /** The base offsets of the segments to open, ascending. The last is active. If empty, a segment must be created. */
  readonly segments: readonly number[]
  /** Offsets of the producer snapshots, newest first. */
  readonly snapshots: readonly number[]
  /** Whether the active segment is created, accepted without a scan, or scanned from `recoveryPoint` on. */
  readonly activeMode: 'create' | 'trust' | 'scan'
  /** Invalid bytes below this offset are corruption, not a torn tail. CRCs are verified from this offset on. */
  readonly recoveryPoint: number
}

/** Plans recovery from the directory listing and the checkpoints. It does no I/O, so tests can tabulate every case. */
export function planRecovery(input: RecoveryInput): RecoveryPlan {
  const baseOffsets = offsetsOf(input.names, 'log')
  // Drop all segments that lie entirely below the log start offset. A crash during their deletion may have left some.
  const retainedOffsets = baseOffsets.filter(
    (_, i) => i === baseOffsets.length - 1 || (baseOffsets[i + 1] as number) > input.logStartOffset
  )
  const activeBaseOffset = retainedOffsets.at(-1)
  return {
    quarantined: input.names.find(name => name.endsWith(CORRUPT_SUFFIX)) ?? null,
    deletions: [
      ...input.names.filter(name => LEFTOVER_SUFFIXES.some(suffix => name.endsWith(suffix))),
      ...baseOffsets.filter(base => !retainedOffsets.includes(base)).map(base => logFileName(base, 'log')),
      ...orphanedIndexes(input.names, retainedOffsets)
    ],
    segments: retainedOffsets,
    snapshots: offsetsOf(input.names, 'snapshot').reverse(),
    activeMode: activeBaseOffset === undefined ? 'create' : input.cleanStart ? 'trust' : 'scan',
    // A roll fsyncs the old segment before it renames the new one, so only the last one can hold unsynced batches.
    recoveryPoint: Math.max(input.recoveryPoint, activeBaseOffset ?? 0)
  }
}

function offsetsOf(names: readonly string[], kind: 'log' | 'snapshot'): number[] {
  const offsets: number[] = []
  for (const name of names) {
    const parsedName = parseLogFileName(name)
    if (parsedName?.kind === kind) offsets.push(parsedName.baseOffset)
  }
  return offsets.sort((a, b) => a - b)
}

/** Returns the index files whose segment is missing. */
function orphanedIndexes(names: readonly string[], segments: readonly number[]): string[] {
  return names.filter(name => {
    const parsedName = parseLogFileName(name)
    return parsedName !== null && parsedName.kind.endsWith('index') && !segments.includes(parsedName.baseOffset)
  })
}
