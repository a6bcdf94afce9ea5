// The topic `_schemas` wherever it is led, for checks and views that need schemas on every broker.
import type { Clock } from '@streambus/base'
import {
  type LogPosition,
  type NewRecord,
  type SchemaLog,
  SchemaLogError,
  type StoredRecord
} from '@streambus/schema-registry/log'
import type { SchemaPage, SchemaTopic } from './topic-log.ts'

/** So long a schema that was deleted may still count on brokers that do not lead the topic. */
const FRESH_MS = 1_000

/** `here`: also while there is no topic. `nobody`: it has no leader now. A number: another broker leads it. */
export type SchemaPlace = 'here' | 'nobody' | number

/** Has another broker answer. Null: it does not lead the topic any more, or is not there. */
export type AskSchemas = (
  brokerId: number,
  name: 'schemaRequest' | 'schemaPage',
  args: readonly unknown[]
) => Promise<unknown>

export interface AnywhereLogOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** Of this broker. */
  readonly own: SchemaTopic
  readonly place: () => SchemaPlace
  readonly ask: AskSchemas
}

export class AnywhereLog implements SchemaLog {
  readonly #options: AnywhereLogOptions
  /** As its leader has said last. */
  #seen = { incarnation: '', endOffset: 0 }
  #seenMs = Number.NEGATIVE_INFINITY

  constructor(options: AnywhereLogOptions) {
    this.#options = options
  }

  /** This broker leads the topic, or there is none. */
  get isHere(): boolean {
    return this.#options.place() === 'here'
  }

  get incarnation(): string {
    return this.isHere ? this.#options.own.incarnation : this.#seen.incarnation
  }

  get endOffset(): number {
    return this.isHere ? this.#options.own.endOffset : this.#seen.endOffset
  }

  /** Nothing of importance can be missing. */
  get isFresh(): boolean {
    return this.isHere ? this.#options.own.isEndKnown : this.#options.clock.monotonicMs() - this.#seenMs < FRESH_MS
  }

  /** Asks how far the topic is, if another broker leads it. Rejects with SchemaLogError when nobody says so. */
  async look(): Promise<void> {
    if (this.isHere) await this.#options.own.awaitEnd()
    if (!this.isHere) await this.#page(Number.MAX_SAFE_INTEGER)
  }

  async read(fromOffset: number, onRecord: (record: StoredRecord) => void): Promise<number> {
    if (this.isHere) return this.#options.own.read(fromOffset, onRecord)
    const { records, nextOffset } = await this.#page(fromOffset)
    for (const record of records) onRecord(record)
    return nextOffset
  }

  settle(): Promise<void> {
    return this.#options.own.settle()
  }

  append(records: readonly NewRecord[], expected?: LogPosition): Promise<void> {
    return this.#options.own.append(records, expected)
  }

  async #page(fromOffset: number): Promise<SchemaPage> {
    const { place, ask, clock } = this.#options
    const at = place()
    const page = typeof at === 'number' ? ((await ask(at, 'schemaPage', [fromOffset])) as SchemaPage | null) : null
    if (page === null) throw new SchemaLogError('its leader does not answer')
    this.#seen = page
    this.#seenMs = clock.monotonicMs()
    return page
  }
}
