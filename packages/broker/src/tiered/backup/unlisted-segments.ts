// Finds the segment objects that the metadata does not list, from changes of the remote logs and from rare listings.

import { slicedResult } from '@streambus/base/scheduling'
import {
  type PartitionId,
  parseSegmentKey,
  SEGMENTS_PREFIX,
  type SegmentName,
  segmentKey
} from '@streambus/tiered-storage'
import { type RemoteLog, type RemoteSegment, segmentIndexAt } from '../../metadata/remote-table.ts'
import type { ControllerTerm } from './controller-term.ts'
import { ListingSchedule } from './listing-schedule.ts'

const SLICE_MS = 5

type Segment = PartitionId & SegmentName

export class UnlistedSegments {
  readonly #term: ControllerTerm
  readonly #listings: ListingSchedule
  readonly #sizes = new Map<string, number>()
  /** The remote logs at the last refresh. They share their segments with the image. */
  #logs: readonly (PartitionId & { readonly log: RemoteLog })[] = []

  constructor(term: ControllerTerm) {
    this.#term = term
    this.#listings = new ListingSchedule(term.clock)
  }

  /** By key. Includes uploads that may yet be committed. */
  get sizes(): ReadonlyMap<string, number> {
    return this.#sizes
  }

  /** Rejects with StoreError. */
  async refresh(): Promise<void> {
    const { clock, store } = this.#term
    await slicedResult(clock, this.#findDropped(), SLICE_MS)
    if (!this.#listings.isDue) return
    let count = 0
    for await (const { key, sizeBytes } of store.list(SEGMENTS_PREFIX)) {
      count++
      const segment = parseSegmentKey(key)
      if (segment !== null && this.#listedFor(segment)?.nonce !== segment.nonce) this.#sizes.set(key, sizeBytes)
    }
    this.#listings.listed(count)
  }

  /**
   * Null unless the metadata can never list this object again. `isOrphan`: it never did, because another upload was
   * committed with its sequence.
   */
  dead(key: string): (Segment & { readonly isOrphan: boolean }) | null {
    const { image } = this.#term
    const segment = parseSegmentKey(key) as Segment
    const listed = this.#listedFor(segment)
    if (listed?.nonce === segment.nonce) {
      this.#sizes.delete(key)
      return null
    }
    const sequence = image.remote.logOf(segment.topicId, segment.index)?.sequence ?? 0
    const isDead = image.topicById(segment.topicId) === undefined || segment.sequence < sequence
    return isDead ? { ...segment, isOrphan: listed !== undefined } : null
  }

  deleted(key: string): void {
    this.#sizes.delete(key)
  }

  /** The listed segment that has the same base offset and sequence. */
  #listedFor({ topicId, index, baseOffset, sequence }: Segment): RemoteSegment | undefined {
    const segments = this.#term.image.remote.logOf(topicId, index)?.segments ?? []
    const found = segments[segmentIndexAt(segments, baseOffset)]
    return found?.baseOffset === baseOffset && found.sequence === sequence ? found : undefined
  }

  *#findDropped(): Generator<void, void> {
    const { remote } = this.#term.image
    const earlier = this.#logs
    this.#logs = [...remote.all()]
    for (const { topicId, index, log } of earlier) {
      if (remote.logOf(topicId, index) === log) continue
      for (const { baseOffset, sequence, nonce, sizeBytes, indexBytes, origin } of log.segments) {
        const segment = { topicId, index, baseOffset, sequence, nonce }
        if (origin === undefined && this.#listedFor(segment) === undefined)
          this.#sizes.set(segmentKey(segment, segment), sizeBytes + indexBytes)
      }
      yield
    }
  }
}
