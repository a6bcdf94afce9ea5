// Replaces segments by their compacted version in a crash-safe way.
import {
  type Disk,
  directoryFsync,
  type FsyncWork,
  mayBeInUse,
  readWhole,
  runBlocking,
  unlessHeld,
  withFile
} from '@streambus/base'
import { LogCorrupt } from '../errors.ts'
import { logFileName, SEGMENT_KINDS } from '../file-names.ts'
import {
  CLEANED_SUFFIX,
  isManifestName,
  manifestName,
  planCompletion,
  planSwapRecovery,
  printManifest,
  type SwapStep
} from './swap-plan.ts'

/** The segments that a cleaned segment replaces. Its files are named after the first one's base offset. */
export interface Replacement {
  /** The base offsets of the replaced segments, ascending. */
  readonly replaced: readonly number[]
  /** The sizes of the replaced data files when compaction read them. */
  readonly replacedBytes: readonly number[]
}

/**
 * Writes the manifest, which lists the segments to replace, under a temporary name. The cleaned files must already be
 * fsynced. On return, the manifest and the directory entries of all these files are durable. Throws DiskError.
 */
export function writeManifest(disk: Disk, directory: string, baseOffsets: readonly number[]): void {
  const path = `${directory}/${manifestName(baseOffsets[0] as number)}${CLEANED_SUFFIX}`
  withFile(disk, path, { create: true }, file => {
    const bytes = Buffer.from(printManifest(baseOffsets))
    file.write([bytes], 0)
    file.truncate(bytes.length)
    file.syncNow()
  })
  disk.syncDirectory(directory)
  // Waits for a virus scanner here, in the cleaner's thread, so that the event loop need not.
  for (const each of cleanedPaths(directory, baseOffsets[0] as number)) unlessHeld(() => disk.throwIfHeld?.(each))
}

/**
 * Commits the replacement of segments by their cleaned segment, which `completeSwap` must then carry out. After a
 * DiskError, nothing has changed.
 *
 * Returns false and deletes the cleaned files if a replaced segment has changed size or was deleted by retention. Never
 * swap in a segment that was cleaned before a truncation: new segments may have the same names and sizes.
 */
export function commitSwap(disk: Disk, directory: string, { replaced, replacedBytes }: Replacement): boolean {
  const base = replaced[0] as number
  const areUnchanged =
    replaced.every((offset, i) => disk.sizeOf(`${directory}/${logFileName(offset, 'log')}`) === replacedBytes[i]) &&
    cleanedPaths(directory, base).every(path => disk.exists(path))
  if (!areUnchanged) {
    dropCleaned(disk, directory, base)
    return false
  }
  for (const name of segmentFileNames(replaced)) disk.throwIfHeld?.(`${directory}/${name}`)
  for (const path of cleanedPaths(directory, base)) disk.throwIfHeld?.(path)
  disk.rename(`${directory}/${manifestName(base)}${CLEANED_SUFFIX}`, `${directory}/${manifestName(base)}`)
  return true
}

/**
 * Carries out a committed swap, with three or four directory fsyncs. `aroundRenames` must call its argument, which
 * replaces the files: it closes the old segments before, and opens the cleaned one afterwards.
 *
 * After a DiskError the log must not be used until `recoverSwaps` has run, because the disk may have the old or the new
 * segments.
 */
export function* completeSwap(
  disk: Disk,
  directory: string,
  { replaced }: Replacement,
  aroundRenames: (rename: () => void) => void
): FsyncWork {
  yield directoryFsync(disk, directory)
  const steps: SwapStep[] = []
  const names = [manifestName(replaced[0] as number), ...segmentFileNames(replaced)]
  const candidateNames = [...names, ...names.map(name => name + CLEANED_SUFFIX)]
  planCompletion(replaced, new Set(candidateNames.filter(name => disk.exists(`${directory}/${name}`))), steps)
  const renameCount = steps.findIndex(step => step.do !== 'rename')
  aroundRenames(() => runBlocking(executeSteps(disk, directory, steps.slice(0, renameCount))))
  yield* executeSteps(disk, directory, steps.slice(renameCount))
}

function segmentFileNames(baseOffsets: readonly number[]): string[] {
  return baseOffsets.flatMap(offset => SEGMENT_KINDS.map(kind => logFileName(offset, kind)))
}

/** Deletes the files of a cleaned segment that will not be swapped in. Throws DiskError. */
export function dropCleaned(disk: Disk, directory: string, baseOffset: number): void {
  for (const path of cleanedPaths(directory, baseOffset)) if (disk.exists(path)) disk.unlink(path)
}

function cleanedPaths(directory: string, baseOffset: number): string[] {
  const names = [manifestName(baseOffset), ...SEGMENT_KINDS.map(kind => logFileName(baseOffset, kind))]
  return names.map(name => `${directory}/${name}${CLEANED_SUFFIX}`)
}

/**
 * Completes or undoes interrupted swaps. It must be the first step of log recovery; `names` is the directory listing.
 * Returns the number of steps executed, which is 0 after a clean shutdown. Throws LogCorrupt, DiskError.
 */
export function recoverSwaps(disk: Disk, directory: string, names = namesIn(disk, directory)): number {
  const manifests = new Map<string, string>()
  for (const name of names.filter(isManifestName)) {
    manifests.set(name, readWhole(disk, `${directory}/${name}`).toString('utf8'))
  }
  const { steps, corrupt } = planSwapRecovery({ names, manifests })
  if (corrupt !== null) {
    const path = `${directory}/${corrupt.name}`
    throw new LogCorrupt({ path, position: 0, reason: corrupt.reason, quarantined: null })
  }
  runBlocking(executeSteps(disk, directory, steps))
  return steps.length
}

export function namesIn(disk: Disk, directory: string): readonly string[] {
  return disk.list(directory).map(({ name }) => name)
}

/**
 * Renames a file over another. Windows cannot replace a segment that a slow consumer is still reading, so the target is
 * then deleted first. After a crash between the two steps, recovery completes the swap from the manifest.
 */
function replaceFile(disk: Disk, from: string, to: string): void {
  try {
    disk.rename(from, to)
  } catch (error) {
    if (!mayBeInUse(error) || !disk.exists(to)) throw error
    disk.unlink(to)
    disk.rename(from, to)
  }
}

function* executeSteps(disk: Disk, directory: string, steps: readonly SwapStep[]): FsyncWork {
  for (const step of steps) {
    if (step.do === 'rename') replaceFile(disk, `${directory}/${step.from}`, `${directory}/${step.to}`)
    else if (step.do === 'remove') disk.unlink(`${directory}/${step.name}`)
    else yield directoryFsync(disk, directory)
  }
}
