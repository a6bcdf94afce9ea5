// One reader of pages or of an event stream, which resumes on random brokers until its position is gone.
import type { PartitionLedger } from '../../../../faults/safety/ledger.ts'
import type { ReadRecord, ReplicaView } from '../../../../faults/safety/read-replica.ts'
import { labelOf } from '../../../../faults/safety/session.ts'
import type { Random } from '../../../kit/random.ts'
import { holds } from '../../../kit/violation.ts'
import type { Context } from '../../safety/context.ts'
import type { TopicModel } from '../../safety/model.ts'
import { Exchange } from './exchange.ts'
import { KEYS } from './http-writes.ts'

/** The longest exceeds the time to catch up, so a page that misses new records fails the seed. */
const WAITS_MS = [0, 300, 3_000, 50_000]
const LIMITS = [1, 3, 10, 1_000]
const RECONNECT_MS_MAX = 200
const DISCONNECT_CHANCE = 0.03

export type ReadTopic = Pick<TopicModel, 'ref' | 'partitions' | 'isDeleted'>

interface HttpRecord extends Omit<ReadRecord, 'id'> {
  readonly partition: number
  readonly headers: readonly { readonly value: string }[]
}

interface Page {
  readonly error?: string
  readonly records: readonly HttpRecord[]
  readonly next: string
}

export class HttpReader {
  readonly topic: ReadTopic
  readonly #context: Context
  readonly #random: Random
  readonly #partition: number | null
  readonly #key: string | null
  readonly #from: 'earliest' | 'latest'
  readonly #isStream: boolean
  readonly #url: string
  readonly #name: string
  /** By partition. */
  readonly #received = new Map<number, HttpRecord[]>()
  /** The end of each partition when the reader got its first position. It may miss no record from there on. */
  #firstEndOffsets: readonly number[] = []
  #position: string | null = null
  #exchange: Exchange | null = null
  #isStopped = false

  constructor(context: Context, random: Random, topic: ReadTopic, number: number) {
    this.#context = context
    this.#random = random
    this.topic = topic
    this.#partition = random.chance(0.3) ? random.pick(topic.partitions).index : null
    this.#key = random.chance(0.3) ? random.pick(KEYS) : null
    this.#from = random.chance(0.2) ? 'latest' : 'earliest'
    this.#isStream = random.chance(0.5)
    const path = `/topics/${topic.ref.name}${this.#partition === null ? '' : `/partitions/${this.#partition}`}`
    this.#url = `${path}?${this.#key === null ? '' : `key=${this.#key}&`}`
    this.#name = `${this.#isStream ? 'stream' : 'page'} reader ${number} of ${this.#url}from=${this.#from}`
  }

  get ledgers(): PartitionLedger[] {
    return this.topic.partitions.filter(({ index }) => index === (this.#partition ?? index))
  }

  /** Resolves after `stop`, or when the reader cannot continue. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      await (this.#isStream ? this.#readStream() : this.#readPage())
      await this.#context.cluster.sleep(this.#random.below(RECONNECT_MS_MAX))
    }
  }

  disconnect(): void {
    this.#exchange?.close()
  }

  stop(): void {
    this.#isStopped = true
    this.disconnect()
  }

  /** How the received records differ from the partition's log. Null if they do not. */
  difference(ledger: PartitionLedger, { records, startOffset }: ReplicaView): string | null {
    if (this.#position === null) return `${this.#name} has no position`
    const received = this.#received.get(ledger.index) ?? []
    const receivedValues = new Map(received.map(({ offset, value }) => [offset, value]))
    const firstOffset = Math.min(
      received[0]?.offset ?? Number.POSITIVE_INFINITY,
      this.#firstEndOffsets[ledger.index] ?? 0
    )
    // A reader that has missed deleted records must get 410.
    const deleted = ledger.isCompacted || ledger.isUnchecked ? [] : ledger.committed()
    // Replicas compact independently, so an earlier leader may have removed a record that this one still has.
    const isRemovable = ({ key, offset, value }: ReadRecord): boolean =>
      ledger.isCompacted && (value === null || records.some(later => later.offset > offset && later.key === key))
    const missing = [
      ...deleted.filter(({ offset }) => offset >= firstOffset && offset < startOffset),
      ...records.filter(record => (record.offset >= firstOffset || this.#from === 'earliest') && !isRemovable(record))
    ].find(({ key, offset, value }) => key === (this.#key ?? key) && receivedValues.get(offset) !== value)
    if (missing !== undefined) return `${this.#name} lacks the record at ${missing.offset} of ${labelOf(ledger)}`
    const offsets = new Set(records.map(({ offset }) => offset))
    const extra = received.find(({ offset }) => offset >= startOffset && !offsets.has(offset))
    if (extra === undefined || ledger.isCompacted) return null
    return `${this.#name} has offset ${extra.offset} of ${labelOf(ledger)}, which is no committed record`
  }

  async #readPage(): Promise<void> {
    const random = this.#random
    const waitMs = this.#position === null ? 0 : random.pick(WAITS_MS)
    const query = `from=${this.#position ?? this.#from}&limit=${random.pick(LIMITS)}&wait_ms=${waitMs}`
    const page = await this.#send(query, {}).json<Page>()
    if (page?.error !== undefined) this.#onError(page)
    else if (page !== null) this.#onRecords(page.records, page.next)
  }

  async #readStream(): Promise<void> {
    const resume = this.#position !== null && { 'last-event-id': this.#position }
    const exchange = this.#send(`from=${this.#from}`, { accept: 'text/event-stream', ...resume })
    for (let text = await exchange.read(); text !== null; text = await exchange.read()) {
      if (text !== '' && exchange.status !== 200) this.#onError(JSON.parse(text) as Page)
      for (const event of text.split('\n\n')) {
        const [id, name, data] = ['id', 'event', 'data'].map(
          field => new RegExp(`^${field}: (.*)`, 'm').exec(event)?.[1]
        )
        if (data === undefined) continue
        if (id === undefined) this.#onError(JSON.parse(data) as Page)
        else this.#onRecords(name === 'status' ? [] : [JSON.parse(data) as HttpRecord], id)
        // The rest of the text is lost, so the stream resumes in the middle of what the broker has sent.
        if (this.#isStopped || this.#random.chance(DISCONNECT_CHANCE)) return exchange.close()
      }
    }
    exchange.close()
  }

  #send(query: string, headers: Readonly<Record<string, string>>): Exchange {
    const { cluster, count } = this.#context
    if (this.#position !== null) count(this.#isStream ? 'HTTP streams resumed' : 'HTTP pages')
    this.#exchange = new Exchange(cluster, this.#random, { url: this.#url + query, headers })
    return this.#exchange
  }

  #onRecords(records: readonly HttpRecord[], position: string): void {
    const { oracle, model, count } = this.#context
    const { ref, partitions } = this.topic
    this.#trace(`${records.map(({ partition, offset }) => `${partition}@${offset} `).join('')}${position}`)
    if (this.#position === null) {
      // A position starts with the topic id. Another id means that the topic was re-created.
      if (!position.startsWith(ref.id)) return this.stop()
      this.#firstEndOffsets = partitions.map(ledger => oracle.historyOf(ledger).endOffset)
    }
    this.#position = position
    for (const record of records) {
      const { partition, offset, key, headers } = record
      const received = this.#received.get(partition) ?? []
      const what = `${this.#name} gets offset ${offset} of partition ${partition}`
      holds(partition === (this.#partition ?? partition) && key === (this.#key ?? key), 'HTTP_READ', () => what)
      const lastOffset = received.at(-1)?.offset ?? -1
      holds(offset > lastOffset, 'HTTP_ORDER', () => `${what} after ${lastOffset}`)
      received.push(record)
      this.#received.set(partition, received)
      count('HTTP records read')
      // The final log cannot tell whether a record that is deleted by then was committed.
      const ledger = model.topics.get(ref.id)?.partitions[partition]
      if (ledger !== undefined && !ledger.isAbandoned && !ledger.isUnchecked)
        ledger.checkRecord({ ...record, id: headers[0]?.value ?? null }, this.#name)
    }
  }

  #onError(response: Pick<Page, 'error'>): void {
    const { error = '' } = response
    this.#trace(JSON.stringify(response))
    this.#context.count(`HTTP read errors (${error})`)
    if (error === 'unavailable') return
    const isExpected = this.#wasDeleted
      ? ['position_gone', 'unknown_topic', 'unknown_partition'].includes(error)
      : error === 'position_gone' && this.ledgers.some(ledger => this.#mayHaveLostPosition(ledger))
    holds(isExpected, 'HTTP_REJECTED', () => `${this.#name} gets ${JSON.stringify(response)}`)
    this.stop()
  }

  get #wasDeleted(): boolean {
    const { isDeleted, ref } = this.topic
    return isDeleted || this.#context.cluster.image.topicById(ref.id)?.undeletions !== undefined
  }

  #mayHaveLostPosition(ledger: PartitionLedger): boolean {
    const { isAbandoned, uncleanEpoch } = this.#context.oracle.historyOf(ledger)
    const nextOffset = (this.#received.get(ledger.index)?.at(-1)?.offset ?? -1) + 1
    return isAbandoned || uncleanEpoch >= 0 || nextOffset < ledger.deletableBefore
  }

  #trace(text: string): void {
    this.#context.cluster.trace.add(`http on n${this.#exchange?.brokerId}: ${this.#name} gets ${text}`)
  }
}
