// Downloads, verifies and caches the indexes and chunks of remote segments.
import type { Clock } from '@streambus/base'
import {
  checkChunk,
  parseSegmentIndex,
  type SegmentChunk,
  type SegmentIndex,
  StoreError,
  segmentKey
} from '@streambus/tiered-storage'
import { type RemoteSegment, segmentIndexAt } from '../metadata/remote-table.ts'
import { RemoteMiss, type RemoteRange } from '../replica/remote-tier.ts'
import { type Download, DownloadCache, READ_AHEAD_FRACTION } from './download-cache.ts'
import type { RemoteReporter } from './remote-reporter.ts'
import type { Stores } from './stores.ts'

/** The fraction of the cache reserved for indexes, because a cached chunk cannot be found without its index. */
const INDEX_CACHE_FRACTION = 1 / 8
/** The heap size of a parsed index is about twice its stored size, plus that of its cache entry. */
const INDEX_HEAP_FACTOR = 2
const ENTRY_BYTES = 1024

export interface SegmentCacheOptions {
  readonly stores: Pick<Stores, 'readFrom'>
  readonly reporter: Pick<RemoteReporter, 'cacheRead' | 'downloadFailed'>
  readonly clock: Clock
  readonly bytesMax: number
  readonly bytesPerSecond: () => number
}

/** A segment whose index is loaded. */
export interface OpenSegment extends SegmentIndex {
  readonly key: string
  readonly segment: RemoteSegment
  readonly range: RemoteRange
  /** The lower of the segment's and the range's end offsets. The stored object may have later records. */
  readonly endOffset: number
}

/** Consecutive chunks that were downloaded in one request. */
interface ChunkRun {
  readonly position: number
  readonly bytes: Buffer
  /** The chunk that was last counted as a hit or miss, so that repeated reads of it count once. */
  countedPosition: number
}

export class SegmentCache {
  /** The memory that read-ahead may fill. */
  readonly readAheadBytesMax: number
  readonly #options: SegmentCacheOptions
  readonly #indexes: DownloadCache<SegmentIndex>
  readonly #runs: DownloadCache<ChunkRun>

  constructor(options: SegmentCacheOptions) {
    const { clock, bytesMax } = options
    const unlimited = (): number => Number.POSITIVE_INFINITY
    this.#options = options
    this.#indexes = new DownloadCache({ clock, bytesMax: bytesMax * INDEX_CACHE_FRACTION, bytesPerSecond: unlimited })
    this.#runs = new DownloadCache({ ...options, bytesMax: bytesMax * (1 - INDEX_CACHE_FRACTION) })
    this.readAheadBytesMax = bytesMax * (1 - INDEX_CACHE_FRACTION) * READ_AHEAD_FRACTION
  }

  get sizeBytes(): number {
    return this.#indexes.sizeBytes + this.#runs.sizeBytes
  }

  /** Returns the segment with its index. Throws RemoteMiss if the index is not cached. */
  open(range: RemoteRange, segment: RemoteSegment): OpenSegment {
    const key = segmentKey(range, segment)
    const index = this.#indexes.get(key, () => this.#indexDownload(range, segment, key))
    this.#indexes.release(key)
    const endOffset = Math.min(segment.endOffset, range.endOffset)
    return { chunks: index.chunks, epochs: index.epochs, aborted: index.aborted, key, segment, range, endOffset }
  }

  /** Like `open`, but returns the RemoteMiss instead of throwing it. */
  tryOpen(range: RemoteRange, segment: RemoteSegment): OpenSegment | RemoteMiss {
    try {
      return this.open(range, segment)
    } catch (error) {
      if (error instanceof RemoteMiss) return error
      throw error
    }
  }

  /** The bytes of `chunk` and of the chunks that were downloaded with it. Throws RemoteMiss. */
  bytesFrom(segment: OpenSegment, chunk: SegmentChunk): Buffer {
    const { reporter } = this.#options
    const run = this.#runs.get(idOf(segment, chunk), () => {
      reporter.cacheRead(false)
      return this.#runDownload(segment, [chunk], chunk.position)
    })
    if (run.countedPosition !== chunk.position) reporter.cacheRead(true)
    run.countedPosition = chunk.position
    const { position, bytes } = run
    return bytes.subarray(chunk.position - position)
  }

  /** Whether the chunk is cached or being downloaded. Keeps it from expiring. */
  has(segment: OpenSegment, chunk: SegmentChunk): boolean {
    return this.#runs.has(idOf(segment, chunk))
  }

  /** The reader is done with `chunk` and the chunks that were downloaded with it. */
  release(segment: OpenSegment, chunk: SegmentChunk): void {
    this.#runs.release(idOf(segment, chunk))
  }

  /** Requests consecutive chunks together. Returns false if the cache has no capacity. */
  readAhead(segment: OpenSegment, chunks: readonly SegmentChunk[], onFailed: () => void): boolean {
    return this.#runs.readAhead(this.#runDownload(segment, chunks), onFailed)
  }

  stop(): void {
    this.#indexes.stop()
    this.#runs.stop()
  }

  #indexDownload(range: RemoteRange, segment: RemoteSegment, key: string): Download<SegmentIndex> {
    const { sizeBytes: start, indexBytes: length } = segment
    const { topic, topicId, index } = range
    const source = { topic, index, key, origin: segment.origin, start, length }
    const load = () => this.#get(source, bytes => parseSegmentIndex(bytes, { topicId, index }, segment))
    return { ids: [key], sizeBytes: length * INDEX_HEAP_FACTOR + ENTRY_BYTES, load }
  }

  #runDownload(openSegment: OpenSegment, chunks: readonly SegmentChunk[], countedPosition = -1): Download<ChunkRun> {
    const { key, segment, range } = openSegment
    const start = (chunks[0] as SegmentChunk).position
    const length = chunks.reduce((sum, chunk) => sum + chunk.sizeBytes, 0)
    const source = { topic: range.topic, index: range.index, key, origin: segment.origin, start, length }
    const check = (bytes: Buffer): ChunkRun => {
      for (const chunk of chunks) {
        const at = chunk.position - start
        checkChunk(bytes.subarray(at, at + chunk.sizeBytes), chunk, segment)
      }
      return { position: start, bytes, countedPosition }
    }
    const ids = chunks.map(chunk => idOf(openSegment, chunk))
    return { ids, sizeBytes: length + ENTRY_BYTES, load: () => this.#get(source, check) }
  }

  async #get<T>({ topic, index, key, origin, start, length }: Source, check: (bytes: Buffer) => T): Promise<T> {
    const { stores, reporter } = this.#options
    try {
      return await stores.readFrom(origin, store => store.get(key, { start, length }).then(check))
    } catch (error) {
      if (error instanceof StoreError) reporter.downloadFailed({ topic, index }, key, error)
      throw error
    }
  }
}

/** The segments that have offsets in the range. */
export function* segmentsOf({ segments, startOffset, endOffset }: RemoteRange): Generator<RemoteSegment> {
  for (let index = segmentIndexAt(segments, startOffset); index < segments.length; index++) {
    const segment = segments[index] as RemoteSegment
    if (segment.baseOffset >= endOffset) return
    yield segment
  }
}

/** The chunks that have offsets in the range. */
export function chunksOf({ chunks, range, endOffset }: OpenSegment): SegmentChunk[] {
  return chunks.filter(chunk => chunk.endOffset > range.startOffset && chunk.baseOffset < endOffset)
}

interface Source {
  readonly topic: string
  readonly index: number
  readonly key: string
  readonly origin: string | undefined
  readonly start: number
  readonly length: number
}

function idOf({ key }: OpenSegment, { position }: SegmentChunk): string {
  return `${key}@${position}`
}
