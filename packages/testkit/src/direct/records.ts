// `records()` and `waitForRecords()`: read a topic through the testkit's agent in a broker, and decode its records.
import { isUtf8 } from 'node:buffer'
import { inspect, types } from 'node:util'
import type { RecordHeader } from '@streambus/protocol/records'
import type { AgentCommands } from '../agent/agent.ts'
import type { TopicRecords } from '../agent/record-commands.ts'
import { COUNT, checkArgument, checkFields, NAME, oneOf, type ValueRule } from '../check-options.ts'
import type { Rig } from '../rig/rig.ts'
import { errorAsObservation, FAILOVER_MS, poll, upToDateAgent, WAIT_TIMEOUT_MS } from './poll.ts'
import { fromJson, SchemaDecoder } from './schemas.ts'
import type { HeaderValue, RecordsOptions, TopicRecord, WaitForRecordsOptions } from './types.ts'

const OPTIONS: Readonly<Record<keyof RecordsOptions, ValueRule>> = {
  partition: COUNT,
  isolation: oneOf('read_committed', 'read_uncommitted'),
  as: oneOf('auto', 'string', 'buffer'),
  where: [value => typeof value === 'function', 'a function']
}
/** The timeout of one read in `waitForRecords`. It is short, so that the final error can include the read's error. */
const ATTEMPT_TIMEOUT_MS = 200
const RECORDS_SHOWN = 10
const ONE_LINE = { breakLength: Number.POSITIVE_INFINITY, compact: true, maxStringLength: 200, maxArrayLength: 10 }

export async function records<Value>(
  rig: Rig,
  topic: string,
  options: RecordsOptions<Value> = {}
): Promise<TopicRecord<Value>[]> {
  checkArgument('records: the topic', topic, NAME)
  checkFields('records', options, OPTIONS)
  const reader = new TopicReader(rig, topic, options)
  await reader.readMore(FAILOVER_MS)
  return reader.matchingRecords()
}

export async function waitForRecords<Value>(
  rig: Rig,
  topic: string,
  countOrOptions: number | WaitForRecordsOptions<Value> = {}
): Promise<TopicRecord<Value>[]> {
  const options = typeof countOrOptions === 'number' ? { count: countOrOptions } : countOrOptions
  checkArgument('waitForRecords: the topic', topic, NAME)
  checkFields('waitForRecords', options, { count: COUNT, timeoutMs: COUNT, ...OPTIONS })
  const { count = 1, timeoutMs = WAIT_TIMEOUT_MS, where } = options
  const reader = new TopicReader(rig, topic, options)
  const expectation = `expected ${count} ${where ? 'matching ' : ''}${count === 1 ? 'record' : 'records'} in ${topic}`
  return poll(expectation, timeoutMs, async () => {
    const failure = await reader.readMore(ATTEMPT_TIMEOUT_MS).catch(errorAsObservation)
    if (failure !== undefined) return failure
    const selectedRecords = reader.matchingRecords()
    return selectedRecords.length >= count
      ? { value: selectedRecords }
      : { seen: reader.describe(selectedRecords.length) }
  })
}

/** Reads a topic incrementally, so that repeated polls read and decode each record only once. */
class TopicReader<Value> {
  readonly #rig: Rig
  readonly #topic: string
  readonly #options: RecordsOptions<Value>
  readonly #schemas = new SchemaDecoder()
  #lastRead: Omit<TopicRecords, 'records'> | null = null
  #records: TopicRecord<Value>[] = []

  constructor(rig: Rig, topic: string, options: RecordsOptions<Value>) {
    this.#rig = rig
    this.#topic = topic
    this.#options = options
  }

  async readMore(timeoutMs: number): Promise<undefined> {
    const { partition, isolation } = this.#options
    const agent = await upToDateAgent(this.#rig)
    const read = { topic: this.#topic, partition, isReadCommitted: isolation !== 'read_uncommitted', timeoutMs }
    const { records: page, ...position } = await agent.readRecords({ ...read, after: this.#lastRead })
    const allRecords = position.topicId === this.#lastRead?.topicId ? [...this.#records] : []
    for (const record of page) {
      const key = await this.#decode(agent, record, 'key')
      const value = (await this.#decode(agent, record, 'value')) as Value
      allRecords.push({ ...record, key, value, headers: this.#decodeHeaders(record.headers) })
    }
    this.#records = allRecords.sort((a, b) => a.partition - b.partition || a.offset - b.offset)
    this.#lastRead = position
  }

  matchingRecords(): TopicRecord<Value>[] {
    const { where } = this.#options
    return this.#records.filter(record => {
      const isSelected = where === undefined || where(record)
      // Reject an async filter: its promise is truthy, and would select every record.
      if (types.isPromise(isSelected)) throw new TypeError('where must not be asynchronous')
      return isSelected
    })
  }

  describe(selectedCount: number): string {
    const count = this.#records.length
    const summary = [`found ${this.#options.where === undefined ? count : `${selectedCount} among ${count}`}`]
    const unstablePartitions = this.#lastRead?.unstablePartitions ?? []
    if (unstablePartitions.length > 0)
      summary.push(`an open transaction hides more in partition ${unstablePartitions.join(', ')}`)
    if (count > RECORDS_SHOWN) summary.push(`the latest ${RECORDS_SHOWN} are`)
    const latestRecords = this.#records.toSorted((a, b) => a.timestamp - b.timestamp).slice(-RECORDS_SHOWN)
    const lines = latestRecords.map(
      ({ partition, offset, key, value }) =>
        `  partition ${partition}, offset ${offset}: ${inspect(key === null ? { value } : { key, value }, ONE_LINE)}`
    )
    return [summary.join('; '), ...lines].join('\n')
  }

  async #decode(
    agent: AgentCommands,
    record: TopicRecords['records'][number],
    field: 'key' | 'value'
  ): Promise<unknown> {
    const bytes = record[field]
    if (bytes === null || this.#options.as === 'buffer') return bytes
    if (this.#options.as === 'string') return bytes.toString()
    const header = record.headers.findLast(({ key }) => key === `__${field}_schema_id`)?.value ?? null
    const decodedValue = await this.#schemas.decode(agent, bytes, header)
    return decodedValue === undefined ? jsonOrText(bytes) : decodedValue
  }

  #decodeHeaders(headers: readonly RecordHeader[]): TopicRecord['headers'] {
    const decode = ({ value }: RecordHeader): HeaderValue =>
      value === null || this.#options.as === 'buffer' ? value : textOrBytes(value)
    const byName = Map.groupBy(headers, ({ key }) => key)
    return Object.fromEntries(
      Array.from(byName, ([name, entries]) => [
        name,
        entries.length === 1 ? decode(entries[0] as RecordHeader) : entries.map(decode)
      ])
    )
  }
}

function jsonOrText(bytes: Buffer): unknown {
  const text = textOrBytes(bytes)
  if (typeof text !== 'string' || !/^\s*[[{]/.test(text)) return text
  try {
    return fromJson(text)
  } catch {
    return text
  }
}

/** Returns a string for UTF-8 without control characters other than tabs and line breaks; otherwise the bytes. */
function textOrBytes(bytes: Buffer): string | Buffer {
  const isText = isUtf8(bytes) && bytes.every(byte => byte >= 0x20 || byte === 0x09 || byte === 0x0a || byte === 0x0d)
  return isText ? bytes.toString() : bytes
}
