// Stores the producers that have not written recently as packed bytes, outside the heap.
import { ProducerEntry } from './producer-entry.ts'

/** A change copies one page, and each page costs about 200 bytes of heap. */
const PAGE_PRODUCERS_MAX = 64

/** A page begins with the earliest write time of its producers, so that an expiry check can skip it. */
const FIRST_AT = 8
// The fields of a packed producer, which begins with its id. Its batches follow, oldest first.
const ACTIVE_AT = 8
const TIMESTAMP_AT = 16
const MARKER_AT = 24
const COORDINATOR_EPOCH_AT = 32
const CONSECUTIVE_AT = 36
const EPOCH_AT = 40
const BATCH_COUNT_AT = 42
const BATCHES_AT = 43
// The fields of a batch, which begins with its last offset.
const BATCH_TIMESTAMP_AT = 8
const SEQUENCE_AT = 16
const DELTA_AT = 20
const BATCH_BYTES = 24

/**
 * An application that creates a producer for each request leaves a million of them a day. Here, each takes 67 bytes
 * instead of 410. Packing loses nothing, but a producer with an open transaction must not be added.
 */
export class IdleProducers {
  size = 0
  /** No page is empty, and the producer ids ascend through all of them. A page is replaced, never changed. */
  #pages: DataView[]

  /** With the `pages` of another instance, which may come from another thread, only `get` may be used. */
  constructor(pages: readonly DataView[] = []) {
    this.#pages = [...pages]
  }

  /** The producers as they are now, unaffected by later changes. */
  pages(): DataView[] {
    return [...this.#pages]
  }

  *values(): IterableIterator<ProducerEntry> {
    for (const page of this.pages()) yield* unpackPage(page)
  }

  /** Returns a copy of the producer's entry. */
  get(producerId: number): ProducerEntry | undefined {
    const page = this.#pages[this.#indexOf(producerId)]
    for (let at = FIRST_AT; page !== undefined && at < page.byteLength; at = endOf(page, at))
      if (page.getFloat64(at) === producerId) return unpack(page, at)
    return undefined
  }

  /** Removes a producer, and returns its entry. */
  take(producerId: number): ProducerEntry | undefined {
    const entry = this.get(producerId)
    if (entry === undefined) return undefined
    const index = this.#indexOf(producerId)
    const others = unpackPage(this.#pages[index]).filter(each => each.producerId !== producerId)
    this.#pages.splice(index, 1, ...toPages(others))
    this.size--
    return entry
  }

  /** Adds producers that are not stored yet. */
  add(entries: readonly ProducerEntry[]): void {
    const entriesByPage = Map.groupBy(entries, ({ producerId }) => this.#indexOf(producerId))
    // The indexes descend, so that a page that is divided moves none of the remaining ones.
    for (const [index, added] of [...entriesByPage].sort(([a], [b]) => b - a))
      this.#pages.splice(index, 1, ...toPages([...unpackPage(this.#pages[index]), ...added]))
    this.size += entries.length
  }

  /** If `isExpired` is true for a time, it must be true for all earlier ones. */
  expire(isExpired: (lastActiveMs: number) => boolean): void {
    this.#pages = this.#pages.flatMap(page => {
      if (!isExpired(page.getFloat64(0))) return page
      const keptEntries: ProducerEntry[] = []
      for (let at = FIRST_AT; at < page.byteLength; at = endOf(page, at)) {
        if (isExpired(page.getFloat64(at + ACTIVE_AT))) this.size--
        else keptEntries.push(unpack(page, at))
      }
      return keptEntries.length === 0 ? [] : pack(keptEntries)
    })
  }

  /** The index of the page to which an id belongs. */
  #indexOf(producerId: number): number {
    let low = 0
    let high = this.#pages.length - 1
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if ((this.#pages[middle] as DataView).getFloat64(FIRST_AT) <= producerId) low = middle
      else high = middle - 1
    }
    return low
  }
}

export function unpackPage(page: DataView | undefined): ProducerEntry[] {
  const entries: ProducerEntry[] = []
  for (let at = FIRST_AT; page !== undefined && at < page.byteLength; at = endOf(page, at))
    entries.push(unpack(page, at))
  return entries
}

/** Sorts the entries, and divides them evenly among the fewest pages. */
function toPages(entries: ProducerEntry[]): DataView[] {
  entries.sort((a, b) => a.producerId - b.producerId)
  const count = Math.ceil(entries.length / PAGE_PRODUCERS_MAX)
  const startOf = (page: number): number => Math.floor((page * entries.length) / count)
  return Array.from({ length: count }, (_, page) => pack(entries.slice(startOf(page), startOf(page + 1))))
}

function endOf(page: DataView, at: number): number {
  return at + BATCHES_AT + page.getUint8(at + BATCH_COUNT_AT) * BATCH_BYTES
}

function pack(entries: readonly ProducerEntry[]): DataView {
  const bytes = entries.reduce((sum, { batchCount }) => sum + BATCHES_AT + batchCount * BATCH_BYTES, FIRST_AT)
  const page = new DataView(new ArrayBuffer(bytes))
  page.setFloat64(0, Math.min(...entries.map(({ lastActiveMs }) => lastActiveMs)))
  let at = FIRST_AT
  for (const entry of entries) {
    page.setFloat64(at, entry.producerId)
    page.setFloat64(at + ACTIVE_AT, entry.lastActiveMs)
    page.setFloat64(at + TIMESTAMP_AT, entry.lastTimestampMs)
    page.setFloat64(at + MARKER_AT, entry.markerOffset)
    page.setInt32(at + COORDINATOR_EPOCH_AT, entry.coordinatorEpoch)
    page.setInt32(at + CONSECUTIVE_AT, entry.consecutiveSequences)
    page.setInt16(at + EPOCH_AT, entry.epoch)
    page.setUint8(at + BATCH_COUNT_AT, entry.batchCount)
    at += BATCHES_AT
    for (let batch = 0; batch < entry.batchCount; batch++, at += BATCH_BYTES) {
      page.setFloat64(at, entry.lastOffsetOf(batch))
      page.setFloat64(at + BATCH_TIMESTAMP_AT, entry.timestampOf(batch))
      page.setInt32(at + SEQUENCE_AT, entry.lastSequenceOf(batch))
      page.setInt32(at + DELTA_AT, entry.offsetDeltaOf(batch))
    }
  }
  return page
}

function unpack(page: DataView, start: number): ProducerEntry {
  const activeMs = page.getFloat64(start + ACTIVE_AT)
  const entry = new ProducerEntry(page.getFloat64(start), page.getInt16(start + EPOCH_AT), activeMs)
  for (let at = start + BATCHES_AT, end = endOf(page, start); at < end; at += BATCH_BYTES) {
    const timestampMs = page.getFloat64(at + BATCH_TIMESTAMP_AT)
    entry.addBatch(page.getInt32(at + SEQUENCE_AT), page.getFloat64(at), page.getInt32(at + DELTA_AT), timestampMs)
  }
  entry.lastTimestampMs = page.getFloat64(start + TIMESTAMP_AT)
  entry.markerOffset = page.getFloat64(start + MARKER_AT)
  entry.coordinatorEpoch = page.getInt32(start + COORDINATOR_EPOCH_AT)
  entry.consecutiveSequences = page.getInt32(start + CONSECUTIVE_AT)
  return entry
}
