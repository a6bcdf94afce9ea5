// Handles a GET of records, as a page or as a stream, and keeps the list of connected readers.
import type { Timer } from '@streambus/base'
import type { ResponseMemoryLimit } from '@streambus/base/budget'
import type { GatewayHost, Topic } from '../host.ts'
import { HttpError } from '../http-error.ts'
import { READERS_SHARE } from '../limits.ts'
import type { TopicRequest } from '../topic-request.ts'
import { Cursor } from './cursor.ts'
import { Feeds } from './feed.ts'
import { sendPage } from './page.ts'
import { belongsTo, parsePosition } from './position.ts'
import { Reader } from './reader.ts'
import { EventStream } from './stream.ts'

const TICK_MS = 1000

export class ReadRoute {
  readonly #host: GatewayHost
  readonly #feeds: Feeds
  readonly #connectionsMax: () => number
  readonly #readers = new Set<Reader>()
  readonly #readingSockets = new WeakSet<object>()
  #timer: Timer | null = null

  constructor(host: GatewayHost, memory: ResponseMemoryLimit, connectionsMax: () => number) {
    this.#connectionsMax = connectionsMax
    this.#host = host
    this.#feeds = new Feeds(host, memory)
  }

  /** Rejects with HttpError. */
  async handle(request: TopicRequest): Promise<void> {
    const { responder, query, partition } = request
    if (responder.wantsStream) query.forbid(['limit', 'wait_ms'], 'does not apply to a stream')
    const pageOptions = { limit: query.integer('limit'), waitMs: query.integer('wait_ms') }
    // An EventSource reconnects with its original URL, so the id of its last event has precedence.
    const lastEventId = String(responder.request.headers['last-event-id'] ?? '') || query.text('lastEventId')
    const from = lastEventId || (query.text('from') ?? 'earliest')
    const topic = await this.#topicFor(from, request.topic)
    const reason = this.#host.unavailableReason()
    if (reason !== null) throw new HttpError('unavailable', reason)
    if (this.#readers.size >= Math.floor(this.#connectionsMax() * READERS_SHARE))
      throw new HttpError('too_many_requests', `this broker has ${this.#readers.size} readers`, { retryMs: 5000 })
    // Otherwise one connection could pipeline enough reads to lock out all other readers.
    const { socket } = responder.request
    if (this.#readingSockets.has(socket)) throw new HttpError('too_many_requests', 'this connection is already reading')
    const cursorRequest = { topic, partition, from, key: query.text('key') }
    const reader = new Reader(this.#host, request, new Cursor(this.#feeds, cursorRequest))
    this.#readers.add(reader)
    this.#readingSockets.add(socket)
    this.#onReadersChanged()
    try {
      await reader.cursor.open(cursorRequest)
      await (responder.wantsStream ? new EventStream(reader).run() : sendPage(reader, pageOptions))
    } finally {
      reader.close()
      this.#readers.delete(reader)
      this.#readingSockets.delete(socket)
      this.#onReadersChanged()
    }
  }

  releaseAll(): void {
    for (const reader of this.#readers) {
      reader.isReleased = true
      reader.wake()
    }
    this.#feeds.clear()
  }

  /** A position may come from a broker that has newer metadata. */
  async #topicFor(from: string, topic: Topic): Promise<Topic> {
    const position = parsePosition(from)
    if (position === null || belongsTo(position, topic)) return topic
    if (await this.#host.isUpToDate()) return this.#host.topic(topic.name) ?? topic
    throw new HttpError('unavailable', 'this broker cannot reach the controller')
  }

  #onReadersChanged(): void {
    this.#host.reporter.readersChanged(this.#readers.size)
    if (this.#readers.size > 0) this.#timer ??= this.#host.clock.after(TICK_MS, () => this.#tick())
    else {
      this.#timer?.cancel()
      this.#timer = null
    }
  }

  #tick(): void {
    this.#timer = this.#host.clock.after(TICK_MS, () => this.#tick())
    for (const reader of this.#readers) reader.tick()
  }
}
