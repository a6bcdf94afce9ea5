// The work of a large upload: reading, checking and sending. It needs no broker state, so any thread can run it.
import { crc32 } from 'node:zlib'
import { computeCrc, readCrc, walkBatches } from '@streambus/protocol/records'
import type { ReadBufferPool } from '@streambus/storage-log'
import {
  type AbortedRange,
  type ObjectStore,
  type PartitionId,
  SegmentObjectBuilder,
  type SegmentSummary,
  StoreError
} from '@streambus/tiered-storage'
import { type FileRange, type RangeReader, readRange } from './file-range.ts'

/** The object to write. The upload fails unless the store at `url` has the id `storeId`. */
export interface UploadTarget {
  readonly url: string
  readonly storeId: string
  readonly key: string
}

interface SegmentJob {
  readonly target: UploadTarget
  readonly partition: PartitionId
  /** The remote segment's base offset, which may be in an offset gap before the range. */
  readonly baseOffset: number
  readonly range: FileRange
  readonly aborted: readonly AbortedRange[]
}

/** A range that has passed `checkRange`, with that call's `seed` and its result. */
export interface CheckedRange extends FileRange {
  readonly seed: number
  readonly crc: number
}

export type PackPart = Uint8Array | CheckedRange

/** The result null means that the file lacks the expected intact batches. The caller then reads through the log. */
export interface UploadTasks {
  /** Uploads a range as a remote segment. Rejects with StoreError. */
  putSegment(job: SegmentJob): Promise<SegmentSummary | null>
  /** Verifies a range for a pack, and resolves with its CRC-32, which continues the CRC `seed`. */
  checkRange(job: { readonly range: FileRange; readonly seed: number }): Promise<number | null>
  /** Uploads the concatenated parts. Rejects with StoreError, or if a range has changed since its check. */
  putPack(job: { readonly target: UploadTarget; readonly parts: readonly PackPart[] }): Promise<void>
}

export interface TaskHost extends RangeReader {
  /** A task does not give its buffer back after a failed PUT, because a socket may still be sending it. */
  readonly buffers: ReadBufferPool
  readonly storeOf: (target: UploadTarget) => Promise<ObjectStore>
}

export function uploadTasks(host: TaskHost): UploadTasks {
  return {
    putSegment: job => putSegment(host, job),
    checkRange: ({ range, seed }) => checkRange(host, range, seed),
    putPack: ({ target, parts }) => putPack(host, target, parts)
  }
}

async function putSegment(host: TaskHost, job: SegmentJob): Promise<SegmentSummary | null> {
  const store = await host.storeOf(job.target)
  const builder = new SegmentObjectBuilder(job.partition, job.baseOffset)
  const buffer = host.buffers.take(job.range.length)
  const isIntact = await readRange(host, job.range, buffer, batches => {
    try {
      builder.add(batches)
      return true
    } catch (error) {
      if (!(error instanceof StoreError)) throw error
      return false
    }
  })
  const object = isIntact ? builder.finish(job.aborted) : null
  if (object !== null) await store.put(job.target.key, object.parts)
  host.buffers.give(buffer)
  return object?.summary ?? null
}

async function checkRange(host: TaskHost, range: FileRange, seed: number): Promise<number | null> {
  const buffer = host.buffers.take(range.length)
  let crc = seed
  const isIntact = await readRange(host, range, buffer, batches => {
    let hasValidCrcs = true
    walkBatches(batches, (at, sizeBytes) => {
      hasValidCrcs &&= computeCrc(batches, at, at + sizeBytes) === readCrc(batches, at)
    })
    crc = crc32(batches, crc)
    return hasValidCrcs
  })
  host.buffers.give(buffer)
  return isIntact ? crc : null
}

async function putPack(host: TaskHost, target: UploadTarget, parts: readonly PackPart[]): Promise<void> {
  const store = await host.storeOf(target)
  const buffer = host.buffers.take(parts.reduce((sum, { length }) => sum + length, 0))
  let position = 0
  for (const part of parts) {
    if ('path' in part) await readAgain(host, part, buffer.subarray(position))
    else buffer.set(part, position)
    position += part.length
  }
  await store.put(target.key, [buffer.subarray(0, position)])
  host.buffers.give(buffer)
}

async function readAgain(host: TaskHost, range: CheckedRange, target: Buffer): Promise<void> {
  let crc = range.seed
  const isRead = await readRange(host, range, target, batches => {
    crc = crc32(batches, crc)
    return true
  })
  if (!isRead || crc !== range.crc) throw new Error(`${range.path} was changed or deleted during the upload`)
}
