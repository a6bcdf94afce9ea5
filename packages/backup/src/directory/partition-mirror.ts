// The copy of one partition's directory, which can be brought up to date while its broker writes.
import fs from 'node:fs'
import { open } from 'node:fs/promises'
import { HEADER_BYTES, readSizeInBytes } from '@streambus/protocol/records'
import { makeDirectory, modeOf, syncPath } from '../files.ts'
import type { OnBytes } from '../host.ts'
import { closeAll, isSegment, type OpenFile, openPartition } from './partition-files.ts'

const CHUNK_BYTES = 1024 * 1024
/** If this many bytes at the end of a segment's copy match the original, the segment has only grown. */
const COMPARED_BYTES = 256

/** How a refresh changed the copy. 'replaced' means that compaction or retention affected a copied segment. */
export type Change = 'none' | 'grown' | 'replaced' | 'deleted'

export interface MirroredBatch {
  readonly path: string
  readonly position: number
  /** The batch's bytes, which are valid only until the next batch is read. */
  readonly bytes: Buffer
}

interface CopiedFile {
  readonly ino: number
  readonly mtimeMs: number
  sizeBytes: number
  /** For a segment: the position at which `newBatches` resumes. */
  scanned: number
}

interface CopyTarget {
  readonly path: string
  readonly from: number
  readonly mode: number
  readonly onBytes: OnBytes
}

export class PartitionMirror {
  readonly from: string
  readonly to: string
  readonly #files = new Map<string, CopiedFile>()

  constructor(from: string, to: string) {
    this.from = from
    this.to = to
  }

  get bytes(): number {
    return [...this.#files.values()].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  }

  /** Brings the copy up to date with the partition. The copy is durable only after `sync`. */
  async refresh(onBytes: OnBytes): Promise<Change> {
    const mode = fs.statSync(this.from, { throwIfNoEntry: false })?.mode
    const files = mode === undefined ? null : await openPartition(this.from)
    if (mode === undefined || files === null) {
      fs.rmSync(this.to, { recursive: true, force: true })
      return 'deleted'
    }
    // On Windows, the broker cannot replace a file while it is open here. So each is closed once it is copied, and the
    // small ones, which the broker replaces often, come first.
    const openFiles = files.toSorted((a, b) => Number(isSegment(a.name)) - Number(isSegment(b.name)))
    try {
      makeDirectory(this.to, mode & 0o777)
      const changes = new Set<Change>()
      const names = new Set(files.map(({ name }) => name))
      for (const name of this.#files.keys()) if (!names.has(name)) changes.add(this.#remove(name))
      for (let file = openFiles[0]; file !== undefined; file = openFiles[0]) {
        changes.add(await this.#update(file, onBytes))
        closeAll(openFiles.splice(0, 1))
      }
      return changes.has('replaced') ? 'replaced' : changes.has('grown') ? 'grown' : 'none'
    } finally {
      closeAll(openFiles)
    }
  }

  /** The whole batches of the copy that no earlier call has returned, in offset order. */
  *newBatches(): Generator<MirroredBatch, void> {
    for (const [name, copiedFile] of this.#segments()) {
      if (copiedFile.scanned === copiedFile.sizeBytes) continue
      for (const batch of batchesOf(`${this.to}/${name}`, copiedFile)) {
        copiedFile.scanned = batch.position + batch.bytes.length
        yield batch
      }
    }
  }

  /** Makes `newBatches` skip all batches copied so far. Reads only the last segment, to find where its batches end. */
  skipBatches(): void {
    for (const [, copiedFile] of this.#segments().slice(0, -1)) copiedFile.scanned = copiedFile.sizeBytes
    for (const _ of this.newBatches()) continue
  }

  sync(): void {
    for (const name of fs.readdirSync(this.to)) syncPath(`${this.to}/${name}`)
    syncPath(this.to)
  }

  #segments(): [string, CopiedFile][] {
    return [...this.#files].filter(([name]) => isSegment(name)).sort(([a], [b]) => (a < b ? -1 : 1))
  }

  #remove(name: string): Change {
    fs.rmSync(`${this.to}/${name}`)
    this.#files.delete(name)
    return isSegment(name) ? 'replaced' : 'none'
  }

  async #update(file: OpenFile, onBytes: OnBytes): Promise<Change> {
    const { name, descriptor, sizeBytes } = file
    const path = `${this.to}/${name}`
    const { ino, mtimeMs, mode } = fs.fstatSync(descriptor)
    const previousCopy = this.#files.get(name)
    const isSameFile = previousCopy?.ino === ino
    if (isSameFile && previousCopy.sizeBytes === sizeBytes && previousCopy.mtimeMs === mtimeMs) return 'none'
    const hasGrown = isSameFile && isSegment(name) && continuesCopy(file, path, previousCopy.sizeBytes)
    const change = previousCopy === undefined || hasGrown ? 'none' : this.#remove(name)
    const from = hasGrown ? previousCopy.sizeBytes : 0
    const copy = hasGrown ? copyRange : copyWhole
    const end = await copy(file, { path, from, mode: (mode & 0o777) | 0o600, onBytes })
    this.#files.set(name, { ino, mtimeMs, sizeBytes: end, scanned: hasGrown ? previousCopy.scanned : 0 })
    return change === 'none' && isSegment(name) && end > from ? 'grown' : change
  }
}

/** Whether the segment has only grown. Compares bytes, because followers truncate in place and inodes are reused. */
function continuesCopy({ descriptor, sizeBytes }: OpenFile, copy: string, copyBytes: number): boolean {
  if (sizeBytes < copyBytes) return false
  const length = Math.min(COMPARED_BYTES, copyBytes)
  const tailOf = (file: number): Buffer => {
    const tail = Buffer.alloc(length)
    fs.readSync(file, tail, 0, length, copyBytes - length)
    return tail
  }
  const copyDescriptor = fs.openSync(copy, 'r')
  try {
    return tailOf(copyDescriptor).equals(tailOf(descriptor))
  } finally {
    fs.closeSync(copyDescriptor)
  }
}

/**
 * Copies a file, unless an interrupted restore has done so. A large file gets its name only after its fsync, so it is
 * complete if it exists. Returns the size of the copy.
 */
async function copyWhole(file: OpenFile, target: CopyTarget): Promise<number> {
  const isLarge = file.sizeBytes > CHUNK_BYTES
  if (isLarge && fs.statSync(target.path, { throwIfNoEntry: false })?.size === file.sizeBytes) {
    target.onBytes(file.sizeBytes)
    return file.sizeBytes
  }
  const path = isLarge ? `${target.path}.part` : target.path
  fs.rmSync(path, { force: true })
  const sizeBytes = await copyRange(file, { ...target, path })
  if (isLarge) fs.renameSync(path, target.path)
  return sizeBytes
}

/** Appends the source file's bytes from position `from` on to its copy. Returns the size of the copy. */
async function copyRange(
  { descriptor, sizeBytes }: OpenFile,
  { path, from, mode, onBytes }: CopyTarget
): Promise<number> {
  const target = await open(path, 'a', mode)
  const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, sizeBytes - from))
  let position = from
  try {
    if (modeOf(path) !== mode) await target.chmod(mode)
    while (position < sizeBytes) {
      const length = fs.readSync(descriptor, chunk, 0, Math.min(chunk.length, sizeBytes - position), position)
      if (length === 0) break
      await target.writeFile(chunk.subarray(0, length))
      position += length
      onBytes(length)
    }
    // Fsync now: gigabytes of dirty pages would slow down the fsyncs of a broker on the same machine.
    if (position - from > CHUNK_BYTES) await target.sync()
  } finally {
    await target.close()
  }
  return position
}

/** Yields a segment's batches from position `scanned` on, and stops at a truncated or corrupt batch. */
function* batchesOf(path: string, { scanned, sizeBytes }: CopiedFile): Generator<MirroredBatch, void> {
  const descriptor = fs.openSync(path, 'r')
  try {
    let chunk = Buffer.alloc(0)
    let chunkAt = scanned
    const read = (position: number, length: number): Buffer => {
      if (position + length > chunkAt + chunk.length) {
        chunk = Buffer.alloc(Math.min(Math.max(length, CHUNK_BYTES), sizeBytes - position))
        chunkAt = position
        fs.readSync(descriptor, chunk, 0, chunk.length, position)
      }
      return chunk.subarray(position - chunkAt, position - chunkAt + length)
    }
    for (let position = scanned; position + HEADER_BYTES <= sizeBytes;) {
      const length = readSizeInBytes(read(position, HEADER_BYTES), 0)
      if (length < HEADER_BYTES || position + length > sizeBytes) return
      yield { path, position, bytes: read(position, length) }
      position += length
    }
  } finally {
    fs.closeSync(descriptor)
  }
}
