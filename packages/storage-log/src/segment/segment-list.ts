// The ordered list of a log's segments, including those that are offline after a read error.
import { assert, type Clock } from '@streambus/base'
import { SegmentOffline } from '../errors.ts'
import type { Segment } from './segment.ts'

/** How long a segment stays offline after a read error. */
const OFFLINE_MS = 60_000

/** The index files of a log. */
export interface IndexFiles {
  /** The total size of the index files at the last `measureIndexFiles`. */
  readonly indexFileBytes: number
  /** Measures the index files that have changed, one segment per step. Throws DiskError. */
  measureIndexFiles(): Generator<void, void>
}

/** The segments of one log by base offset; the last one is active. */
export class SegmentList implements IndexFiles {
  readonly #segments: Segment[]
  /** Segments that could not be read, with the cause and the monotonic time at which reads may be retried. */
  #offlineSegments: Map<Segment, { cause: Error; untilMs: number }> | null = null
  readonly #clock: Clock
  #inactiveBytes = 0

  constructor(segments: readonly Segment[], clock: Clock) {
    this.#clock = clock
    assert(segments.length > 0, 'a log has an active segment')
    this.#segments = [...segments]
    this.#updateInactiveBytes()
  }

  get active(): Segment {
    return this.#segments[this.#segments.length - 1] as Segment
  }

  get first(): Segment {
    return this.#segments[0] as Segment
  }

  get count(): number {
    return this.#segments.length
  }

  get sizeBytes(): number {
    return this.#inactiveBytes + this.active.sizeBytes
  }

  get indexFileBytes(): number {
    return this.#segments.reduce((sum, segment) => sum + segment.indexFileBytes, 0)
  }

  *measureIndexFiles(): Generator<void, void> {
    for (const segment of this.#segments.slice()) if (!segment.measureIndexFiles()) yield
  }

  get all(): readonly Segment[] {
    return this.#segments
  }

  /** Index of the last segment with a base offset ≤ `offset`; 0 when there is none. */
  floorIndex(offset: number): number {
    let low = 0
    let high = this.#segments.length - 1
    if (offset >= (this.#segments[high] as Segment).baseOffset) return high
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if ((this.#segments[middle] as Segment).baseOffset <= offset) low = middle
      else high = middle - 1
    }
    return low
  }

  /** Returns the segment at `index` for reading. Throws SegmentOffline after a recent read error. */
  use(index: number): Segment {
    const segment = this.#segments[index] as Segment
    if (this.#offlineSegments !== null) this.#checkOnline(segment)
    return segment
  }

  /** Takes the segment at `path` offline for a while and returns it. Returns null if no segment has that path. */
  takeOffline(path: string, cause: Error): Segment | null {
    const segment = this.#segments.find(candidate => candidate.path === path)
    if (segment === undefined) return null
    this.#offlineSegments ??= new Map()
    this.#offlineSegments.set(segment, { cause, untilMs: this.#clock.monotonicMs() + OFFLINE_MS })
    return segment
  }

  /** Appends a segment, which becomes the active one. */
  push(segment: Segment): void {
    assert(segment.baseOffset >= this.active.endOffset, 'segments follow one another')
    this.#inactiveBytes += this.active.sizeBytes
    this.#segments.push(segment)
  }

  /** Removes the oldest segment, which must not be the active one. */
  removeFirst(): void {
    assert(this.#segments.length > 1, 'the active segment stays')
    const removedSegment = this.#segments.shift() as Segment
    this.#offlineSegments?.delete(removedSegment)
    this.#inactiveBytes -= removedSegment.sizeBytes
  }

  /** Removes every segment that begins at or after `offset`, which is above the first one's base offset. */
  removeFrom(offset: number): Segment[] {
    let retainedCount = this.#segments.length
    while (retainedCount > 0 && (this.#segments[retainedCount - 1] as Segment).baseOffset >= offset) retainedCount--
    const removedSegments = this.#segments.splice(retainedCount)
    this.#handleRemoved(removedSegments)
    return removedSegments
  }

  /** Replaces adjacent inactive segments with one segment. */
  replace(replacedSegments: readonly Segment[], segment: Segment): void {
    const index = this.#segments.indexOf(replacedSegments[0] as Segment)
    assert(index >= 0 && index + replacedSegments.length < this.#segments.length, 'inactive neighbours are replaced')
    this.#segments.splice(index, replacedSegments.length, segment)
    this.#handleRemoved(replacedSegments)
  }

  /** Replaces all segments. */
  reset(segment: Segment): void {
    this.#handleRemoved(this.#segments.splice(0, this.count, segment))
  }

  #checkOnline(segment: Segment): void {
    const offlineState = this.#offlineSegments?.get(segment)
    if (offlineState === undefined) return
    if (this.#clock.monotonicMs() < offlineState.untilMs) throw new SegmentOffline(segment.path, offlineState.cause)
    this.#offlineSegments?.delete(segment)
  }

  #handleRemoved(removedSegments: readonly Segment[]): void {
    for (const segment of removedSegments) this.#offlineSegments?.delete(segment)
    this.#updateInactiveBytes()
  }

  #updateInactiveBytes(): void {
    let bytes = 0
    for (let i = 0; i < this.#segments.length - 1; i++) bytes += (this.#segments[i] as Segment).sizeBytes
    this.#inactiveBytes = bytes
  }
}
