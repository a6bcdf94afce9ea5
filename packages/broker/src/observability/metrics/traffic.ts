// Counts produced and fetched records, in total and by topic, and fetch sessions.
import { type BrokerMetrics, type Cells, type Counter, type Family, OVERFLOW_LABEL } from '@streambus/metrics'
import { type ErrorName, errorByCode } from '@streambus/protocol'
import { CODEC_NAMES } from '@streambus/protocol/records'
import type { Traffic } from '../../cluster-view/view-services.ts'
import { EVICTION_REASONS, type FetchSessionReporter } from '../../handlers/fetch/fetch-sessions.ts'
import type { PartitionReporter, TopicReporter } from '../../replica/partition-reporter.ts'
import { seriesByLabel } from '../telemetry.ts'
import type { TopicSlots } from './topic-slots.ts'

/** The `reason` label for each batch validation error. */
const INVALID_BATCH_REASONS: Partial<Record<ErrorName, string>> = {
  CORRUPT_MESSAGE: 'corrupt',
  INVALID_RECORD: 'invalid_record',
  INVALID_TIMESTAMP: 'timestamp',
  MESSAGE_TOO_LARGE: 'too_large',
  RECORD_LIST_TOO_LARGE: 'too_large',
  UNSUPPORTED_COMPRESSION_TYPE: 'codec',
  OUT_OF_ORDER_SEQUENCE_NUMBER: 'sequence',
  UNKNOWN_PRODUCER_ID: 'sequence',
  INVALID_PRODUCER_EPOCH: 'producer_epoch'
}

/** Counts produced and fetched records. `slots` decides which topics have their own series. */
export function bindPartitions({ cells }: BrokerMetrics, slots: TopicSlots): PartitionReporter {
  const series = new TopicSeries(cells, slots)
  const acksCounters = new Map(
    [-1, 0, 1].map(value => [value, cells.produceAcks.child(value === -1 ? 'all' : String(value))])
  )
  const otherAcks = cells.produceAcks.child('other')
  const fetches = seriesByLabel(['session', 'sessionless', 'empty'], kind => cells.fetches.child(kind))
  const batches = seriesByLabel(CODEC_NAMES, codec => cells.produceBatches.child(codec))
  const invalid = seriesByLabel(Object.values(INVALID_BATCH_REASONS), reason => cells.invalidRecords.child(reason))
  const sharedMetrics = { cells, batches, invalid, series, slots }
  return {
    forTopic: name => new TopicMetrics(sharedMetrics, name),
    produceHandled(requestedAcks) {
      const counter = acksCounters.get(requestedAcks) ?? otherAcks
      counter.value++
    },
    fetchHandled(isEmpty, isInSession = false) {
      if (isEmpty) fetches.empty.value++
      else if (isInSession) fetches.session.value++
      else fetches.sessionless.value++
    }
  }
}

/** The metrics that all topics share. */
interface SharedMetrics {
  readonly cells: Cells
  /** The counters of produced batches by codec, and of invalid batches by reason. */
  readonly batches: Readonly<Record<string, Counter>>
  readonly invalid: Readonly<Record<string, Counter>>
  readonly series: TopicSeries
  readonly slots: TopicSlots
}

class TopicMetrics implements TopicReporter {
  readonly #sharedMetrics: SharedMetrics
  readonly #name: string
  /** The topic's counters. Null until it has traffic, so that idle topics do not use up `metrics.topics.max`. */
  #cachedCounters: TopicCounters | null = null
  /**
   * `TopicSlots.generation` when `#cachedCounters` was set. It changes with the topic filter, invalidating the cache.
   */
  #generation = 0
  #isDeleted = false

  constructor(sharedMetrics: SharedMetrics, name: string) {
    this.#sharedMetrics = sharedMetrics
    this.#name = name
  }

  produced(records: number, bytes: number, codec: string): void {
    const { cells, batches } = this.#sharedMetrics
    cells.messagesProduced.value += records
    cells.bytesProduced.value += bytes
    cells.produceBatchRecords.observe(records)
    cells.produceBatchBytes.observe(bytes)
    batches[codec]?.add(1)
    const { messagesIn, bytesIn } = this.#topicCells()
    messagesIn.value += records
    bytesIn.value += bytes
  }

  duplicated(): void {
    this.#sharedMetrics.cells.producerDuplicates.value++
  }

  recompressed(): void {
    this.#sharedMetrics.cells.batchesRecompressed.value++
  }

  rejected(error: string, bytes: number): void {
    const { cells, invalid } = this.#sharedMetrics
    const reason = (INVALID_BATCH_REASONS as Readonly<Record<string, string>>)[error]
    if (reason !== undefined) invalid[reason]?.add(1)
    if (error === 'OUT_OF_ORDER_SEQUENCE_NUMBER') cells.producerOutOfOrder.value++
    if (error === 'INVALID_PRODUCER_EPOCH') cells.producersFenced.value++
    this.#topicCells().rejected(error, bytes)
  }

  consumed(records: number, bytes: number, ageMs: number): void {
    const { cells } = this.#sharedMetrics
    cells.messagesConsumed.value += records
    cells.bytesConsumed.value += bytes
    // The producer's clock may be ahead of the broker's.
    if (ageMs !== -1) cells.endToEndLatency.observe(Math.max(0, ageMs) / 1000)
    const { messagesOut, bytesOut } = this.#topicCells()
    messagesOut.value += records
    bytesOut.value += bytes
  }

  committed(latencyMs: number): void {
    this.#sharedMetrics.cells.commitLatency.observe(latencyMs / 1000)
  }

  produceResponded(errorCode: number): void {
    const topic = this.#topicCells()
    topic.produceRequests.value++
    if (errorCode !== 0) topic.error('Produce', errorCode)
  }

  fetchResponded(errorCode: number): void {
    const topic = this.#topicCells()
    topic.fetchRequests.value++
    if (errorCode !== 0) topic.error('FetchConsumer', errorCode)
  }

  gone(): void {
    this.#sharedMetrics.series.end(this.#name)
    this.#isDeleted = true
    this.#cachedCounters = this.#sharedMetrics.series.other()
  }

  #topicCells(): TopicCounters {
    const { series, slots } = this.#sharedMetrics
    if (this.#cachedCounters !== null && this.#generation === slots.generation) return this.#cachedCounters
    this.#generation = slots.generation
    return (this.#cachedCounters = this.#isDeleted ? series.other() : series.cellsOf(this.#name))
  }
}

type Api = 'Produce' | 'FetchConsumer'

/** The counters of one topic, or of `__other__`. */
class TopicCounters {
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
    const counter =
      this.#errors[api].get(code) ?? this.#cells.topicErrors.child(this.#label, api, errorByCode(code).name)
    this.#errors[api].set(code, counter)
    counter.value++
  }

  rejected(reason: string, bytes: number): void {
    this.#cells.topicBytesRejected.child(this.#label, reason).add(bytes)
  }
}

/**
 * The per-topic counters. A topic has its own series if TopicSlots selects it, and counts under `__other__` otherwise.
 * When a topic is deleted, its counts move to `__other__` in the same scrape. So the sum never decreases, at the cost
 * of a spike in the rate of `__other__`. The broker-wide totals are separate counters, and are not affected.
 */
class TopicSeries {
  readonly #cells: Cells
  readonly #slots: TopicSlots
  #overflowCounters: TopicCounters | null = null

  constructor(cells: Cells, slots: TopicSlots) {
    this.#cells = cells
    this.#slots = slots
  }

  /** The topic's own counters if TopicSlots selects it, otherwise those of `__other__`. */
  cellsOf(topic: string): TopicCounters {
    if (this.#slots.claim(topic)) return new TopicCounters(this.#cells, topic)
    if (!this.#slots.isExcluded(topic)) for (const family of topicCounters(this.#cells)) family.noteDropped(1)
    return this.other()
  }

  other(): TopicCounters {
    return (this.#overflowCounters ??= new TopicCounters(this.#cells, OVERFLOW_LABEL))
  }

  /** Removes the series of a deleted topic. */
  end(topic: string): void {
    this.#slots.release(topic)
    mergeIntoOther(this.#cells, topic)
  }
}

/** Removes the topic's counters and adds their values to `__other__`. */
export function mergeIntoOther(cells: Cells, topic: string): void {
  for (const family of topicCounters(cells)) family.evict(topic, (overflow, evicted) => overflow.add(evicted.value))
}

function topicCounters(cells: Cells): readonly Family<Counter>[] {
  const { topicMessagesIn, topicBytesIn, topicMessagesOut, topicBytesOut } = cells
  const { topicProduceRequests, topicFetchRequests, topicErrors, topicBytesRejected } = cells
  const byTopic = [topicMessagesIn, topicBytesIn, topicMessagesOut, topicBytesOut]
  return [...byTopic, topicProduceRequests, topicFetchRequests, topicErrors, topicBytesRejected]
}

export function bindFetchSessions({ cells }: BrokerMetrics): FetchSessionReporter {
  for (const reason of EVICTION_REASONS) cells.fetchSessionEvictions.child(reason)
  return {
    resized(sessionCount, partitionCount) {
      cells.fetchSessions.set(sessionCount)
      cells.fetchSessionPartitions.set(partitionCount)
    },
    evicted: reason => cells.fetchSessionEvictions.child(reason).add(1),
    rejected: () => cells.fetchSessionRejections.add(1)
  }
}

export function trafficOf({ isEnabled, cells }: BrokerMetrics): Traffic | null {
  if (!isEnabled) return null
  return {
    recordsIn: cells.messagesProduced.value,
    recordsOut: cells.messagesConsumed.value,
    bytesIn: cells.bytesProduced.value,
    bytesOut: cells.bytesConsumed.value,
    produceBuckets: [...cells.produceLatency.counts],
    fetchBuckets: [...cells.consumeLatency.counts]
  }
}
