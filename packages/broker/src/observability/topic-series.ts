// Counts traffic by topic; topics without series of their own are added up under `__other__`.
import { type Cells, type Counter, type Family, OVERFLOW_LABEL } from '@streambus/metrics'
import { errorByCode } from '@streambus/protocol'
import type { TopicSlots } from './topic-slots.ts'

type Api = 'Produce' | 'FetchConsumer'

/** The counters of one topic, or of `__other__`. */
export class TopicCells {
  readonly messagesIn: Counter
  readonly bytesIn: Counter
  readonly messagesOut: Counter
  readonly bytesOut: Counter
  readonly produceRequests: Counter
  readonly fetchRequests: Counter
  readonly #label: string
  readonly #cells: Cells
  readonly #errors: Record<Api, Map<number, Counter>> = { Produce: new Map(), FetchConsumer: new Map() }

  constructor(cells: Cells, label: string) {
    this.messagesIn = cells.topicMessagesIn.child(label)
    this.bytesIn = cells.topicBytesIn.child(label)
    this.messagesOut = cells.topicMessagesOut.child(label)
    this.bytesOut = cells.topicBytesOut.child(label)
    this.produceRequests = cells.topicProduceRequests.child(label)
    this.fetchRequests = cells.topicFetchRequests.child(label)
    this.#label = label
    this.#cells = cells
  }

  error(api: Api, code: number): void {
    const known = this.#errors[api].get(code) ?? this.#cells.topicErrors.child(this.#label, api, errorByCode(code).name)
    this.#errors[api].set(code, known)
    known.value++
  }

  rejected(reason: string, bytes: number): void {
    this.#cells.topicBytesRejected.child(this.#label, reason).add(bytes)
  }
}

/**
 * The per-topic counters. A topic has its own series while it has a slot, and counts under `__other__` otherwise. When
 * a topic is deleted, its counts move to `__other__` in the same scrape. So the sum never decreases, at the cost of a
 * spike in the rate of `__other__`. The broker-wide totals are separate counters, and are not affected.
 */
export class TopicSeries {
  readonly #cells: Cells
  readonly #slots: TopicSlots
  #other: TopicCells | null = null

  constructor(cells: Cells, slots: TopicSlots) {
    this.#cells = cells
    this.#slots = slots
  }

  /** The topic's own counters if it gets a slot, otherwise those of `__other__`. */
  cellsOf(topic: string): TopicCells {
    if (this.#slots.claim(topic)) return new TopicCells(this.#cells, topic)
    if (!this.#slots.isLeftOut(topic)) for (const family of topicCounters(this.#cells)) family.noteDropped(1)
    return this.other()
  }

  other(): TopicCells {
    return (this.#other ??= new TopicCells(this.#cells, OVERFLOW_LABEL))
  }

  /** Removes the series of a deleted topic. */
  end(topic: string): void {
    this.#slots.release(topic)
    foldTopic(this.#cells, topic)
  }
}

/** Removes the topic's counters and adds their values to `__other__`. */
export function foldTopic(cells: Cells, topic: string): void {
  for (const family of topicCounters(cells)) family.evict(topic, (rest, its) => rest.add(its.value))
}

function topicCounters(cells: Cells): readonly Family<Counter>[] {
  const { topicMessagesIn, topicBytesIn, topicMessagesOut, topicBytesOut } = cells
  const { topicProduceRequests, topicFetchRequests, topicErrors, topicBytesRejected } = cells
  const byTopic = [topicMessagesIn, topicBytesIn, topicMessagesOut, topicBytesOut]
  return [...byTopic, topicProduceRequests, topicFetchRequests, topicErrors, topicBytesRejected]
}
