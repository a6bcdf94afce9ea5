// Decides which connections have their last sessionless Fetch request remembered, and limits the memory for that.
import { type Clock, mark } from '@streambus/base'
import type { FetchRequest } from '@streambus/protocol'
import { type Session, whenEnded } from '../../security/session.ts'
import type { RequestContext } from '../handler.ts'
import { hasShortNames, partitionCountOf, topicKeyOf } from './fetch-partition.ts'
import { RememberedFetch } from './remembered-fetch.ts'

/** A request for one partition has nothing to skip: it waits until that partition has records. */
const PARTITIONS_MIN = 2

/** What is known about a connection that has sent a sessionless request. */
interface Consumer {
  /** Identifies the partitions of the last request that was not remembered. */
  fingerprint: number
  fetch: RememberedFetch | null
  partitionCount: number
  requestedMs: number
  isEnded: boolean
}

export class RememberedFetches {
  readonly #clock: Clock
  readonly #partitionsMax: () => number
  readonly #consumers = new WeakMap<Session, Consumer>()
  /** The consumers that have a `fetch`, oldest first. */
  readonly #remembered = new Set<Consumer>()
  #partitionCount = 0

  /** `partitionsMax` returns the current limit for all connections together. Call `trim` when it falls. */
  constructor(clock: Clock, partitionsMax: () => number) {
    this.#clock = clock
    this.#partitionsMax = partitionsMax
  }

  get isEmpty(): boolean {
    return this.#remembered.size === 0
  }

  /**
   * Returns the scope to respond from, or null if the request is not remembered. Remembering starts when a connection
   * lists the same partitions twice in a row, so that other connections do not pay for it.
   */
  scopeFor(request: FetchRequest, context: RequestContext): RememberedFetch | null {
    const partitionCount = partitionCountOf(request)
    if (partitionCount < PARTITIONS_MIN) return null
    const consumer = this.#consumerOf(context.session)
    if (consumer.isEnded || consumer.fetch?.isInFlight === true) return null
    const addedCount = partitionCount - consumer.partitionCount
    if (this.#partitionCount + addedCount > this.#partitionsMax() || !hasShortNames(request)) {
      this.#forget(consumer)
      return null
    }
    if (consumer.fetch === null) {
      const previousFingerprint = consumer.fingerprint
      consumer.fingerprint = fingerprintOf(request)
      if (consumer.fingerprint !== previousFingerprint) return null
      mark('a sessionless fetch is remembered')
      consumer.fetch = new RememberedFetch(request, context)
      this.#remembered.add(consumer)
    }
    consumer.partitionCount = partitionCount
    consumer.requestedMs = this.#clock.monotonicMs()
    this.#partitionCount += addedCount
    if (!consumer.fetch.update(request, context)) this.#forget(consumer)
    return consumer.fetch
  }

  /** Forgets the oldest requests until the others are within the limit. */
  trim(): void {
    for (const consumer of this.#remembered) {
      if (this.#partitionCount <= this.#partitionsMax()) return
      this.#forget(consumer)
    }
  }

  /** Forgets the requests that arrived at least `ageMs` ago. */
  expire(ageMs: number): void {
    const nowMs = this.#clock.monotonicMs()
    for (const consumer of this.#remembered) if (nowMs - consumer.requestedMs >= ageMs) this.#forget(consumer)
  }

  #consumerOf(connection: Session): Consumer {
    const known = this.#consumers.get(connection)
    if (known !== undefined) return known
    const consumer: Consumer = { fingerprint: -1, fetch: null, partitionCount: 0, requestedMs: 0, isEnded: false }
    this.#consumers.set(connection, consumer)
    whenEnded(connection, () => {
      consumer.isEnded = true
      this.#forget(consumer)
    })
    return consumer
  }

  #forget(consumer: Consumer): void {
    consumer.fetch?.close()
    this.#remembered.delete(consumer)
    this.#partitionCount -= consumer.partitionCount
    consumer.fingerprint = -1
    consumer.fetch = null
    consumer.partitionCount = 0
  }
}

/** A non-negative hash of a request's partitions, in any order. A collision only remembers a request needlessly. */
function fingerprintOf({ topics }: FetchRequest): number {
  let sum = 0
  for (const topic of topics) {
    const key = topicKeyOf(topic)
    let topicHash = 0
    for (let index = 0; index < key.length; index++) topicHash = (Math.imul(topicHash, 31) + key.charCodeAt(index)) | 0
    for (const { partition } of topic.partitions) {
      const hash = Math.imul(Math.imul(topicHash, 0x01000193) + partition, 0x9e3779b1)
      sum = (sum + (hash ^ (hash >>> 15))) | 0
    }
  }
  return sum >>> 2
}
