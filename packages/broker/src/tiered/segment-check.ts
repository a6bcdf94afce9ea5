// Tracks whether any remote segment is unreadable. Fetches, copies and listings report suspect segments, which are read
// again until they are intact or deleted. After a restore, one segment in each old store is read as well.
import type { Clock } from '@streambus/base'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import {
  type PartitionId,
  parseSegmentKey,
  type StoreError,
  segmentKey,
  verifySegmentObject
} from '@streambus/tiered-storage'
import type { MetadataImage } from '../metadata/image.ts'
import { type RemoteSegment, segmentIndexAt, urlsOf } from '../metadata/remote-table.ts'
import type { Stores } from './stores.ts'

const INTERVAL_MS = 10_000
/** The check of a corrupt segment downloads all of it, so it is repeated less often. */
const CORRUPT_INTERVAL_MS = 60_000

/** Reports a segment object that could not be read, or that a listing lacks. */
export type SuspectSegment = (key: string, kind: StoreError['kind']) => void

export interface SegmentCheckOptions {
  readonly image: Pick<MetadataImage, 'remote' | 'topicById'>
  readonly stores: Pick<Stores, 'readFrom'>
  readonly clock: Clock
  readonly tasks: PeriodicTasks
}

interface LocatedSegment extends PartitionId {
  readonly segment: RemoteSegment
}

interface Failure extends LocatedSegment {
  readonly error: StoreError
}

export class SegmentCheck {
  readonly #options: SegmentCheckOptions
  #task: PeriodicTask | null = null
  /** The keys of the suspect segments, each with whether its contents must be verified. */
  readonly #suspects = new Map<string, boolean>()
  #failure: Failure | null = null

  constructor(options: SegmentCheckOptions) {
    this.#options = options
  }

  /** Describes an unreadable segment and its repair. Null if none is known. */
  get problem(): string | null {
    if (this.#failure === null) return null
    const { topicId, index, segment, error } = this.#failure
    const name = `${this.#options.image.topicById(topicId)?.name ?? topicId}-${index}`
    const others = this.#suspects.size > 1 ? `, and up to ${this.#suspects.size - 1} more segments` : ''
    const offsets = `offsets ${segment.baseOffset} to ${segment.endOffset - 1}`
    return `cannot read ${name}, ${offsets}${others}: ${error.message}. ${repairOf(this.#failure)}`
  }

  /** Ignores an outage, which the store check reports. */
  readonly suspect: SuspectSegment = (key, kind) => {
    if (kind !== 'unavailable') this.#suspects.set(key, kind === 'corrupt' || this.#suspects.get(key) === true)
  }

  start(): void {
    const intervalMs = (): number => (this.#failure?.error.kind === 'corrupt' ? CORRUPT_INTERVAL_MS : INTERVAL_MS)
    this.#task = this.#options.tasks.repeat(
      { name: 'remote_segment_check', isCritical: false, intervalMs, firstDelayMs: 'now' },
      async () => {
        this.#failure = (await this.#checkSuspects()) ?? (await this.#checkOrigins())
      }
    )
  }

  stop(): void {
    this.#task?.stop()
  }

  /** Stops at the first unreadable segment, so that a check costs one request however many are lost. */
  async #checkSuspects(): Promise<Failure | null> {
    for (const [key, isDeep] of this.#suspects) {
      const located = this.#locate(key)
      const failure = located && (await this.#read(located, isDeep))
      if (failure !== null) return failure
      this.#suspects.delete(key)
    }
    return null
  }

  async #checkOrigins(): Promise<Failure | null> {
    const samples = new Map<string | undefined, LocatedSegment>()
    for (const { log, ...partition } of this.#options.image.remote.all()) {
      const segment = log.segments.find(({ origin }) => origin !== undefined)
      if (segment !== undefined && this.#locate(segmentKey(partition, segment)) !== null)
        samples.set(segment.origin, { ...partition, segment })
    }
    for (const sample of samples.values()) {
      const failure = await this.#read(sample, false)
      if (failure !== null) return failure
    }
    return null
  }

  /** Verifies the whole object if `isDeep`, and otherwise reads its last byte. */
  async #read(located: LocatedSegment, isDeep: boolean): Promise<Failure | null> {
    const { segment } = located
    const key = segmentKey(located, segment)
    try {
      await this.#options.stores.readFrom(segment.origin, async store => {
        if (isDeep) verifySegmentObject(await store.get(key), located, segment)
        else await store.get(key, { start: segment.sizeBytes + segment.indexBytes - 1, length: 1 })
      })
      return null
    } catch (error) {
      return this.#locate(key) === null ? null : { ...located, error: error as StoreError }
    }
  }

  /** Null if the metadata no longer lists the segment or its topic. */
  #locate(key: string): LocatedSegment | null {
    const name = parseSegmentKey(key)
    if (name === null || this.#options.image.topicById(name.topicId) === undefined) return null
    const { topicId, index, baseOffset, nonce } = name
    const segments = this.#options.image.remote.logOf(topicId, index)?.segments ?? []
    const segment = segments[segmentIndexAt(segments, baseOffset)]
    return segment?.baseOffset === baseOffset && segment.nonce === nonce ? { topicId, index, segment } : null
  }
}

function repairOf(failure: Failure): string {
  const { segment, error } = failure
  const key = segmentKey(failure, segment)
  const repair =
    error.kind === 'corrupt' || error.kind === 'not-found'
      ? `Put ${key} back from a copy of the store, or discard all records below offset ${segment.endOffset} with DeleteRecords`
      : 'Give the brokers read access to it'
  if (segment.origin === undefined) return repair
  const origins = urlsOf(segment.origin).join(' or ')
  return `${repair}. It is not yet copied from ${origins}; remote.storage.origin.url sets another location, endpoint or profile`
}
