// Opens the files of a partition for copying, so that retention and compaction cannot remove them meanwhile.
import fs from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { parseLogFileName, parsePendingSegmentName } from '@streambus/storage-log'
import { classifyFileName } from '@streambus/storage-log/verify'

export interface OpenFile {
  readonly name: string
  readonly descriptor: number
  /** The size when the file was opened. */
  readonly sizeBytes: number
}

/**
 * Limits the attempts to open the files. An attempt fails while the broker replaces segments, which is rare and takes
 * only milliseconds.
 */
const ATTEMPTS_MAX = 100
const PAUSE_MS = 20

/** Opens a consistent set of the partition's files, which the caller must close. Null if the partition was deleted. */
export async function openPartition(directory: string): Promise<readonly OpenFile[] | null> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const names = namesIn(directory)
    if (names === null) return null
    const files = openAll(directory, names)
    if (files !== null) return files
    await pause(PAUSE_MS)
  }
  throw new Error(`the segments of ${directory} are replaced faster than they can be opened; retry`)
}

export function closeAll(files: readonly OpenFile[]): void {
  for (const { descriptor } of files) fs.closeSync(descriptor)
}

/** Whether the file is a segment. Until its roll is durable, a segment is pending, and has a temporary name. */
export function isSegment(name: string): boolean {
  return name.endsWith('.log') || parsePendingSegmentName(name) !== null
}

/** Selects the partition's files to copy. Null if segments are being replaced right now. */
export function filesToCopy(names: readonly string[]): readonly string[] | null {
  const activeBaseOffset = Math.max(
    ...names.map(name => parseLogFileName(name)).map(file => (file?.kind === 'log' ? file.baseOffset : -1))
  )
  const classifiedFiles = names.map(name => ({ name, file: classifyFileName(name) }))
  if (classifiedFiles.some(({ file }) => file?.kind === 'manifest' && file.suffixes.length === 0)) return null
  return classifiedFiles
    .filter(({ name, file }) => {
      // A pending segment may have acknowledged records. It keeps its name, so that recovery completes the roll.
      if (parsePendingSegmentName(name) !== null) return true
      if (file === null) return false
      // The active segment's indexes may refer to records beyond the copy; recovery rebuilds them.
      if (file.kind.endsWith('index') && file.baseOffset >= activeBaseOffset) return false
      return file.suffixes.every(suffix => suffix === 'corrupt')
    })
    .map(({ name }) => name)
}

function namesIn(directory: string): readonly string[] | null {
  try {
    return fs.readdirSync(directory)
  } catch (error) {
    if (isNotFound(error)) return null
    throw error
  }
}

/** Returns null if segments were replaced meanwhile, because the open files may then be inconsistent. */
function openAll(directory: string, names: readonly string[]): readonly OpenFile[] | null {
  const namesToCopy = filesToCopy(names)
  if (namesToCopy === null) return null
  const files: OpenFile[] = []
  try {
    for (const name of namesToCopy) {
      const descriptor = fs.openSync(`${directory}/${name}`, 'r')
      files.push({ name, descriptor, sizeBytes: fs.fstatSync(descriptor).size })
    }
    if (files.every(file => isSameFile(directory, file))) return files
  } catch (error) {
    if (!isNotFound(error)) {
      closeAll(files)
      throw error
    }
  }
  closeAll(files)
  return null
}

/** Whether the path still names the open segment. Other files always pass, because they are replaced atomically. */
function isSameFile(directory: string, { name, descriptor }: OpenFile): boolean {
  if (!isSegment(name)) return true
  return fs.statSync(`${directory}/${name}`).ino === fs.fstatSync(descriptor).ino
}

function isNotFound(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT'
}
