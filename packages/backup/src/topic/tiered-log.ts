// Puts a tiered partition's remote segments in front of its saved local log.
import {
  checkChunk,
  type ObjectStore,
  type OpenStore,
  type PartitionRemoteLog,
  parseSegmentIndex,
  type RemoteSegment,
  type SegmentChunk,
  segmentKey
} from '@streambus/tiered-storage'
import { asCorruption } from '../bucket/store-access.ts'
import { CorruptBackupError } from '../errors.ts'
import { nameOfLog } from '../restore/saved-cluster.ts'
import { type Download, prefetch } from './prefetch.ts'
import { bytesBelow, type SourceLog } from './source.ts'

/** A chunk has at most 1 MiB, unless it is one batch. */
const CHUNKS_PER_REQUEST = 8

export interface SegmentStores {
  /** The store of the backup, which is tried first. */
  readonly store?: ObjectStore
  /** The other stores that may have the segment. */
  readonly originsOf: (segment: RemoteSegment) => readonly string[]
  readonly openStore: OpenStore
}

export function tieredLog(local: SourceLog, partition: PartitionRemoteLog, stores: SegmentStores): SourceLog {
  const { startOffset: remoteStart, segments: allSegments } = partition.log
  const segments = allSegments.filter(each => each.endOffset > remoteStart && each.baseOffset < local.startOffset)
  const startOffset = segments.length > 0 ? remoteStart : Math.max(remoteStart, local.startOffset)
  return {
    ...local,
    startOffset: Math.min(startOffset, local.endOffset),
    bytes: segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, local.bytes),
    async *read(fromOffset) {
      const reader = new SegmentReader(partition, stores)
      try {
        yield* prefetch(reader.downloads(segments, fromOffset, local.endOffset))
      } finally {
        reader.close()
      }
      yield* local.read(fromOffset)
    }
  }
}

class SegmentReader {
  readonly #partition: PartitionRemoteLog
  readonly #stores: SegmentStores
  readonly #origins = new Map<string, ObjectStore>()

  constructor(partition: PartitionRemoteLog, stores: SegmentStores) {
    this.#partition = partition
    this.#stores = stores
  }

  async *downloads(
    segments: readonly RemoteSegment[],
    fromOffset: number,
    untilOffset: number
  ): AsyncGenerator<Download, void> {
    for (const segment of segments.filter(({ endOffset }) => endOffset > fromOffset)) {
      const { store, chunks } = await this.#locate(segment)
      // An object may contain batches beyond the segment's end offset, which are not valid.
      const endOffset = Math.min(segment.endOffset, untilOffset)
      const neededChunks = chunks.filter(chunk => chunk.endOffset > fromOffset && chunk.baseOffset < endOffset)
      while (neededChunks.length > 0) {
        const group = neededChunks.splice(0, CHUNKS_PER_REQUEST)
        const range = { start: group[0]?.position ?? 0, length: group.reduce((sum, each) => sum + each.sizeBytes, 0) }
        const download = async (): Promise<Buffer> => {
          const bytes = await store.get(segmentKey(this.#partition, segment), range)
          for (const chunk of group)
            checkChunk(bytes.subarray(chunk.position - range.start).subarray(0, chunk.sizeBytes), chunk, segment)
          return bytes.subarray(0, bytesBelow(bytes, endOffset))
        }
        const start = (): Promise<Buffer> =>
          download().catch((error: unknown) => Promise.reject(this.#corruption(segment, asCorruption(error).message)))
        yield { bytes: range.length, start }
      }
    }
  }

  close(): void {
    for (const store of this.#origins.values()) store.close()
  }

  /** Finds the first store in which the segment has a valid index. */
  async #locate(segment: RemoteSegment): Promise<{ store: ObjectStore; chunks: readonly SegmentChunk[] }> {
    const problems: string[] = []
    for await (const store of this.#storesOf(segment)) {
      try {
        const range = { start: segment.sizeBytes, length: segment.indexBytes }
        const index = await store.get(segmentKey(this.#partition, segment), range)
        return { store, chunks: parseSegmentIndex(index, this.#partition, segment).chunks }
      } catch (error) {
        problems.push(asCorruption(error).message)
      }
    }
    throw this.#corruption(segment, problems.join('; '))
  }

  async *#storesOf(segment: RemoteSegment): AsyncGenerator<ObjectStore, void> {
    const { store, originsOf, openStore } = this.#stores
    if (store !== undefined) yield store
    for (const url of originsOf(segment)) {
      const origin = this.#origins.get(url) ?? (await openStore(url))
      this.#origins.set(url, origin)
      yield origin
    }
  }

  #corruption({ baseOffset, endOffset }: RemoteSegment, problem: string): CorruptBackupError {
    return new CorruptBackupError(
      `${nameOfLog(this.#partition)}, offsets ${baseOffset} to ${endOffset - 1}: ${problem}`
    )
  }
}
