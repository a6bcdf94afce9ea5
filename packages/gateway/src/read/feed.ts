// The reads of one partition that all its readers on this broker share: one wait for new records, and recent chunks.
import type { Timer } from '@streambus/base'
import type { ResponseMemoryLimit } from '@streambus/base/budget'
import { afterTurn, sleep } from '@streambus/base/scheduling'
import type { GatewayHost, LogState, Outcome, Place, Topic } from '../host.ts'
import { HttpError, positionGone, readError } from '../http-error.ts'
import { Chunk } from './chunk.ts'
import { EARLIEST } from './position.ts'

/** Shorter than the inter-broker RPC timeout. */
const FOLLOW_WAIT_MS = 3000
const RETRY_MS = 500
const CHUNKS_PER_FEED = 8
/** The cache limit for all feeds, relative to the memory for responses. The newest chunk stays even if it is larger. */
const CACHE_SHARE = 1 / 8
/** A chunk is kept for one to two times this, so deleted records are served at most that long. */
const CACHE_MS = 1000

export interface FeedListener {
  /** The end, the leader epoch or the problem of the feed has changed. */
  onFeedChanged(feed: Feed): void
}

interface Job {
  readonly place: Place
  readonly resolve: (chunk: Chunk | null) => void
  readonly reject: (error: unknown) => void
}

/** The feeds that have readers or cached chunks. */
export class Feeds {
  readonly host: GatewayHost
  readonly memory: ResponseMemoryLimit
  readonly #feeds = new Map<string, Feed>()
  /** Oldest first. */
  readonly #chunks = new Map<Chunk, { readonly feed: Feed; readonly addedMs: number }>()
  #cachedBytes = 0
  #timer: Timer | null = null

  constructor(host: GatewayHost, memory: ResponseMemoryLimit) {
    this.host = host
    this.memory = memory
  }

  /** The caller must `release` the feed. */
  acquire(topic: Topic, partition: number): Feed {
    const key = `${topic.id}/${partition}`
    const feed = this.#feeds.get(key) ?? new Feed(this, topic, partition)
    this.#feeds.set(key, feed)
    feed.readerCount++
    return feed
  }

  release(feed: Feed): void {
    feed.readerCount--
    this.#removeIfUnused(feed)
  }

  cache(feed: Feed, chunk: Chunk): void {
    const { clock } = this.host
    for (const [oldest] of this.#chunks) {
      if (this.#cachedBytes + chunk.bytes <= this.memory.bytesMax * CACHE_SHARE) break
      this.evict(oldest)
    }
    this.#chunks.set(chunk, { feed, addedMs: clock.monotonicMs() })
    this.#cachedBytes += chunk.bytes
    if (feed.chunks.push(chunk) > CHUNKS_PER_FEED) this.evict(feed.chunks[0] as Chunk)
    this.#timer ??= clock.after(CACHE_MS, () => this.#expire())
  }

  evict(chunk: Chunk): void {
    const { feed } = this.#chunks.get(chunk) as { feed: Feed }
    this.#chunks.delete(chunk)
    this.#cachedBytes -= chunk.bytes
    feed.chunks.splice(feed.chunks.indexOf(chunk), 1)
    this.#removeIfUnused(feed)
  }

  /** Empties the cache, and so leaves no timer. */
  clear(): void {
    for (const [chunk] of this.#chunks) this.evict(chunk)
    this.#timer?.cancel()
    this.#timer = null
  }

  #expire(): void {
    const { clock } = this.host
    for (const [chunk, { addedMs }] of this.#chunks) if (clock.monotonicMs() - addedMs >= CACHE_MS) this.evict(chunk)
    this.#timer = this.#chunks.size === 0 ? null : clock.after(CACHE_MS, () => this.#expire())
  }

  #removeIfUnused(feed: Feed): void {
    const key = `${feed.topicId}/${feed.partition}`
    if (feed.readerCount === 0 && feed.chunks.length === 0 && this.#feeds.get(key) === feed) this.#feeds.delete(key)
  }
}

export class Feed {
  readonly topicId: string
  readonly partition: number
  /** The cached chunks of the current leader epoch, which `Feeds` maintains. */
  readonly chunks: Chunk[] = []
  readerCount = 0
  /** Why new records cannot be awaited, or null. */
  problem: HttpError | null = null
  readonly #feeds: Feeds
  readonly #topic: string
  readonly #listeners = new Set<FeedListener>()
  readonly #jobs: Job[] = []
  /** For earlier leader epochs, an offset up to which the current leader has the same log. */
  readonly #confirmedOffsets = new Map<number, number>()
  #endOffset = -1
  #leaderEpoch = -1
  #isWatching = false
  #hasChanged = false

  constructor(feeds: Feeds, topic: Topic, partition: number) {
    this.#feeds = feeds
    this.#topic = topic.name
    this.topicId = topic.id
    this.partition = partition
  }

  /** Whether the leader has reported its log. */
  get isKnown(): boolean {
    return this.#leaderEpoch >= 0
  }

  /** Whether `read` has work for a reader at this place. */
  isAhead({ offset, leaderEpoch }: Place): boolean {
    return this.isKnown && (offset < this.#endOffset || leaderEpoch !== this.#leaderEpoch)
  }

  listen(listener: FeedListener): void {
    this.#listeners.add(listener)
    if (!this.#isWatching) void this.#watch()
  }

  unlisten(listener: FeedListener): void {
    this.#listeners.delete(listener)
  }

  /** Takes note of what the leader has reported. Returns it, or throws HttpError. */
  observe<State extends LogState>(outcome: Outcome<State>): State {
    if (outcome instanceof Error) throw readError(this.partition, outcome)
    const { topicId, leaderEpoch, lastStableOffset } = outcome
    // Only the metadata tells whether the topic was recreated, because the leader may be the one that is behind.
    if (topicId !== this.topicId) throw new HttpError('unavailable', `topic ${this.#topic} is being recreated`)
    if (leaderEpoch < this.#leaderEpoch)
      throw new HttpError('unavailable', `partition ${this.partition} was read at a former leader`)
    const isNewEpoch = leaderEpoch > this.#leaderEpoch
    if (isNewEpoch) {
      while (this.chunks.length > 0) this.#feeds.evict(this.chunks[0] as Chunk)
      this.#confirmedOffsets.clear()
      this.#leaderEpoch = leaderEpoch
    }
    if (isNewEpoch || lastStableOffset > this.#endOffset) {
      this.#endOffset = lastStableOffset
      this.#hasChanged = true
    }
    return outcome
  }

  /** The cached chunk that continues from `place`. */
  cached({ offset, leaderEpoch }: Place): Chunk | undefined {
    if (leaderEpoch !== this.#leaderEpoch) return undefined
    return this.chunks.findLast(({ fromOffset, nextOffset }) => fromOffset <= offset && offset < nextOffset)
  }

  /**
   * Resolves with the chunk that continues from `place`, or with null after it has only updated the place's epoch.
   * Rejects with HttpError. Reads run one at a time, so readers at the same place find the first one's chunk.
   */
  read(place: Place): Promise<Chunk | null> {
    return new Promise((resolve, reject) => {
      if (this.#jobs.push({ place, resolve, reject }) === 1) void this.#runJobs()
    })
  }

  async #runJobs(): Promise<void> {
    const jobs = this.#jobs
    for (let index = 0; index < jobs.length; index++) {
      const { place, resolve, reject } = jobs[index] as Job
      try {
        resolve(this.cached(place) ?? (await this.#load(place)))
      } catch (error) {
        reject(error)
        // The other readers would each wait for the same timeout.
        if (error instanceof HttpError && error.isRetriable && error.errorName !== 'KAFKA_STORAGE_ERROR')
          for (const job of jobs.splice(index + 1)) job.reject(error)
      }
      // The queue never empties while readers catch up, so drop the finished jobs from time to time.
      if (index >= 1000 && index >= jobs.length / 2) index -= jobs.splice(0, index).length
    }
    jobs.length = 0
    this.#notify()
  }

  async #load(place: Place): Promise<Chunk | null> {
    if (place.leaderEpoch !== this.#leaderEpoch) return this.#confirm(place)
    const { partitions, clock } = this.#feeds.host
    const { offset } = place
    // Reads of a local partition wait for no I/O, so a reader that catches up would otherwise hold the event loop.
    await new Promise<void>(resolve => afterTurn(clock, resolve))
    const request = { topic: this.#topic, partition: this.partition, fromOffset: offset, isReadCommitted: true }
    const read = this.observe(await partitions.read(request))
    if (read.leaderEpoch !== place.leaderEpoch) return null
    checkNotDeleted(place, read)
    if (read.nextOffset <= offset) throw new HttpError('unavailable', `partition ${this.partition} is not readable yet`)
    const chunk = new Chunk(this.partition, offset, read)
    this.#feeds.cache(this, chunk)
    return chunk
  }

  /** After a failover, checks that the new leader's log has everything before the place, and not other records. */
  async #confirm(place: Place): Promise<null> {
    const { offset, leaderEpoch } = place
    if (offset >= 0 && offset <= (this.#confirmedOffsets.get(leaderEpoch) ?? -1)) place.leaderEpoch = this.#leaderEpoch
    else {
      const state = this.observe(await this.#follow(place, 0))
      place.leaderEpoch = state.leaderEpoch
      if (offset === EARLIEST) place.offset = state.logStartOffset
      this.#confirmedOffsets.set(leaderEpoch, offset)
    }
    return null
  }

  async #follow(place: Place, waitMs: number): Promise<Outcome<LogState>> {
    const [outcome] = await this.#feeds.host.partitions.follow({ topic: this.#topic, places: [place], waitMs })
    return outcome as Outcome<LogState>
  }

  async #watch(): Promise<void> {
    this.#isWatching = true
    while (this.#listeners.size > 0) {
      // After a problem, the end may have moved back.
      const offset = this.problem === null ? this.#endOffset : -1
      const problem = await this.#awaitRecords(offset)
      this.#hasChanged ||= (problem === null) !== (this.problem === null)
      this.problem = problem
      // Read ahead, so that the readers at the old end find their chunk. Each reports a failure when it reads itself.
      if (offset >= 0 && offset < this.#endOffset && this.#listeners.size > 1)
        await this.read({ partition: this.partition, offset, leaderEpoch: this.#leaderEpoch }).catch(() => null)
      this.#notify()
      if (problem !== null && this.#listeners.size > 0) await sleep(this.#feeds.host.clock, RETRY_MS)
    }
    this.problem = null
    this.#isWatching = false
  }

  /** Resolves with the problem, or null. */
  async #awaitRecords(offset: number): Promise<HttpError | null> {
    try {
      this.observe(await this.#follow({ partition: this.partition, offset, leaderEpoch: -1 }, FOLLOW_WAIT_MS))
      return null
    } catch (error) {
      if (error instanceof HttpError && error.isRetriable) return error
      if (!(error instanceof HttpError)) this.#feeds.host.reporter.failed(error)
      return new HttpError('unavailable', `the end of partition ${this.partition} is unknown`)
    }
  }

  #notify(): void {
    if (!this.#hasChanged) return
    this.#hasChanged = false
    for (const listener of this.#listeners) listener.onFeedChanged(this)
  }
}

export function checkNotDeleted({ partition, offset }: Place, { logStartOffset }: LogState): void {
  if (offset < logStartOffset)
    throw positionGone(`offsets ${offset} to ${logStartOffset - 1} of partition ${partition} are deleted`)
}
