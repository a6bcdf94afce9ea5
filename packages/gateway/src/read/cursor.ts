// One reader's place in each partition that it reads, and the partitions that have records for it.
import { murmur2 } from '@streambus/protocol/records'
import type { LogState, Outcome, Place, Topic } from '../host.ts'
import { HttpError, positionGone, quoted } from '../http-error.ts'
import { READ_PARTITIONS_MAX } from '../limits.ts'
import { invalid } from '../routes.ts'
import { SLICE_BYTES_MIN } from '../sender.ts'
import type { Chunk, ChunkRecord } from './chunk.ts'
import { checkNotDeleted, type Feed, type FeedListener, type Feeds } from './feed.ts'
import { belongsTo, EARLIEST, formatPosition, parsePosition } from './position.ts'

/** The offset of a place at the log end, until the leader has reported that. */
const LATEST = -1

export interface CursorRequest {
  readonly topic: Topic
  readonly partition: number | null
  readonly from: string
  readonly key: string | null
}

export type Accept = (record: ChunkRecord) => boolean

interface Track extends Place {
  readonly feed: Feed
  /** Why the last read has failed, or null. */
  problem: HttpError | null
  isDue: boolean
}

export class Cursor implements FeedListener {
  readonly topicId: string
  readonly #feeds: Feeds
  readonly #partition: number | null
  /** The bytes of the key, as Latin-1. */
  readonly #key: string | null
  readonly #tracks: Track[] = []
  /** The tracks that may have records, in the order of their turns. */
  readonly #due: Track[] = []
  #onChange: (() => void) | null = null
  /** The bytes that were read first for this reader, in search of its key. The reader resets it. */
  scannedBytes = 0

  /** The caller must `close` the cursor, also if `open` fails. */
  constructor(feeds: Feeds, { topic, partition, key }: CursorRequest) {
    this.#feeds = feeds
    this.topicId = topic.id
    this.#partition = partition
    this.#key = key === null ? null : Buffer.from(key).toString('latin1')
  }

  get position(): string {
    return formatPosition({ topicId: this.topicId, partition: this.#partition, places: this.#tracks })
  }

  /** Whether `take` has work. */
  get isDue(): boolean {
    return this.#due.length > 0
  }

  /** Whether `take` has work that needs no read. */
  get isCached(): boolean {
    const track = this.#due[0]
    return track?.feed.cached(track) !== undefined
  }

  /** Whether every partition can be read. */
  get isAvailable(): boolean {
    return this.#tracks.every(track => problemOf(track) === null)
  }

  get unavailablePartitions(): number[] {
    return this.#tracks.filter(track => problemOf(track) !== null).map(({ partition }) => partition)
  }

  /** The error of a partition if none can be read, or else null. */
  get outage(): HttpError | null {
    return this.#tracks.every(track => problemOf(track) !== null) ? problemOf(this.#tracks[0] as Track) : null
  }

  /** Finds the starting places, and checks them with their leaders. Rejects with HttpError. */
  async open(request: CursorRequest): Promise<void> {
    const { host } = this.#feeds
    const { topic } = request
    const places = startingPlaces(request)
    for (const place of places) this.#add(topic, place)
    const outcomes = await host.partitions.follow({ topic: topic.name, places, waitMs: 0 })
    // Pages have no state, so they vary their first partition. Otherwise a busy partition could fill them all.
    const first = (murmur2(Buffer.from(request.from)) >>> 0) % places.length
    for (let count = 0; count < places.length; count++) {
      const index = (first + count) % places.length
      this.#start(this.#tracks[index] as Track, outcomes[index] as Outcome<LogState>)
    }
    const { outage } = this
    if (outage !== null) throw outage
  }

  #start(track: Track, outcome: Outcome<LogState>): void {
    try {
      const state = track.feed.observe(outcome)
      if (track.offset < 0) track.offset = track.offset === EARLIEST ? state.logStartOffset : state.lastStableOffset
      checkNotDeleted(track, state)
      track.leaderEpoch = state.leaderEpoch
      if (track.feed.isAhead(track)) this.#enqueue(track)
    } catch (error) {
      // A partition can wait at its place while the others are read. Finding its end later would leave a gap.
      if (!(error instanceof HttpError) || !error.isRetriable || track.offset === LATEST) throw error
      track.problem = error
    }
  }

  #add(topic: Topic, { partition, offset, leaderEpoch }: Place): Track {
    const track = {
      partition,
      offset,
      leaderEpoch,
      feed: this.#feeds.acquire(topic, partition),
      problem: null,
      isDue: false
    }
    this.#tracks.push(track)
    return track
  }

  /** From now on, calls `onChange` when there may be new records, or a partition's availability has changed. */
  follow(onChange: () => void): void {
    this.#onChange = onChange
    for (const { feed } of this.#tracks) this.#listenTo(feed)
  }

  #listenTo(feed: Feed): void {
    feed.listen(this)
    const track = this.#trackOf(feed)
    if (track.problem === null && feed.isAhead(track)) this.#enqueue(track)
  }

  onFeedChanged(feed: Feed): void {
    const track = this.#trackOf(feed)
    if (feed.problem === null) this.#retry(track)
    this.#onChange?.()
  }

  #trackOf({ partition }: Feed): Track {
    return this.#tracks[this.#partition === null ? partition : 0] as Track
  }

  #retry(track: Track): void {
    if (track.feed.isAhead(track)) this.#enqueue(track)
    else if (track.feed.isKnown) track.problem = null
  }

  /** Call periodically while following: retries failed reads, and adds new partitions. Throws HttpError. */
  refresh(topic: Topic | undefined): void {
    if (topic?.id !== this.topicId) throw positionGone('the topic was deleted')
    for (const track of this.#tracks) if (track.problem !== null && track.feed.problem === null) this.#retry(track)
    if (this.#partition !== null || topic.partitionCount === this.#tracks.length) return
    checkPartitionCount(topic)
    while (this.#tracks.length < topic.partitionCount)
      this.#listenTo(this.#add(topic, { partition: this.#tracks.length, offset: 0, leaderEpoch: -1 }).feed)
  }

  /**
   * Passes the next records of one partition to `accept`, until that returns false. The position is then after the
   * record. Returns a promise unless the records were cached. It rejects with HttpError if the reader cannot continue
   * without a gap.
   */
  take(accept: Accept): Promise<void> | null {
    const track = this.#due[0]
    if (track === undefined) return null
    const chunk = track.feed.isAhead(track) ? track.feed.cached(track) : null
    if (chunk === undefined) return this.#readAndTake(track, accept)
    this.#takeFrom(track, chunk, accept)
    return null
  }

  async #readAndTake(track: Track, accept: Accept): Promise<void> {
    try {
      const chunk = await track.feed.read(track)
      // The readers before this one in the feed's queue may have used up the memory.
      if (!this.#feeds.memory.isExceeded || (chunk?.bytes ?? 0) <= SLICE_BYTES_MIN) this.#takeFrom(track, chunk, accept)
    } catch (error) {
      if (!(error instanceof HttpError) || !error.isRetriable) throw error
      track.problem = error
      this.#dequeue(track)
    }
  }

  #takeFrom(track: Track, chunk: Chunk | null, accept: Accept): void {
    track.problem = null
    if (chunk !== null) {
      if (this.#key !== null && !chunk.isUsed) this.scannedBytes += chunk.readBytes
      chunk.isUsed = true
      const records = chunk.recordsOf(this.#key)
      for (let index = firstFrom(records, track.offset); index < records.length; index++) {
        const record = records[index] as ChunkRecord
        track.offset = record.record.offset + 1
        // The partition keeps its turn, because its chunk is cached now.
        if (!accept(record) && index + 1 < records.length) return
      }
      track.offset = chunk.nextOffset
    }
    this.#dequeue(track)
    if (track.feed.isAhead(track)) this.#enqueue(track)
  }

  #enqueue(track: Track): void {
    if (!track.isDue) this.#due.push(track)
    track.isDue = true
  }

  /** `track` is the first in the queue. */
  #dequeue(track: Track): void {
    this.#due.shift()
    track.isDue = false
  }

  close(): void {
    for (const { feed } of this.#tracks) {
      feed.unlisten(this)
      this.#feeds.release(feed)
    }
  }
}

function problemOf({ problem, feed }: Track): HttpError | null {
  return problem ?? feed.problem
}

/** The index of the first record at or after `offset`. */
function firstFrom(records: readonly ChunkRecord[], offset: number): number {
  let low = 0
  let high = records.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((records[middle] as ChunkRecord).record.offset < offset) low = middle + 1
    else high = middle
  }
  return low
}

function checkPartitionCount({ name, partitionCount }: Topic): void {
  if (partitionCount <= READ_PARTITIONS_MAX) return
  const message = `topic ${name} has more than ${READ_PARTITIONS_MAX} partitions; read them separately`
  throw new HttpError('unreadable', message)
}

function startingPlaces({ topic, partition, from }: CursorRequest): readonly Place[] {
  const placesFrom = (known: readonly Place[], offset: number): Place[] =>
    Array.from({ length: partition === null ? topic.partitionCount : 1 }, (_, index) => {
      return known[index] ?? { partition: partition ?? index, offset, leaderEpoch: -1 }
    })
  if (partition === null) checkPartitionCount(topic)
  if (from === 'earliest' || from === 'latest') return placesFrom([], from === 'earliest' ? EARLIEST : LATEST)
  if (partition !== null && /^\d{1,15}$/.test(from)) return placesFrom([], Number(from))
  const position = parsePosition(from)
  if (position?.partition !== partition) {
    const forms = `earliest, latest${partition === null ? '' : ', an offset'}, or a position from this URL`
    throw invalid(`the position is ${quoted(from)}: must be ${forms}`)
  }
  if (!belongsTo(position, topic)) throw positionGone('the position belongs to a deleted topic, or to another one')
  // A partition that was added after the position was issued is read from its first record.
  return placesFrom(position.places, 0)
}
