// What the pages ask of records: a stream of those that match, one with all its bytes, and a new one.
import { partitionForKey, type RecordView } from '@streambus/protocol/records'
import { Unpackr } from 'msgpackr/unpack'
import { type Caller, type ConsoleAnswer, type ConsoleRequest, json, refused } from '../answer.ts'
import type { BrokerFacts } from '../broker-facts.ts'
import type { Journal } from '../journal.ts'
import type { ScanHost } from '../turns.ts'
import { decodeField, type Readers } from './decode.ts'
import type { LogSource } from './log-source.ts'
import { readQuestion } from './question.ts'
import { redrive } from './redrive.ts'
import { scan } from './scan.ts'
import type { Fate, Field, Found, Produced, Redriven, ShownRecord } from './shown.ts'

const ROUTE = '/console/api/records'
const LISTED_BYTES = 4 * 1024
const WHOLE_BYTES = 1024 * 1024
/** An answer that goes on for longer would be cut off by the server; the page asks again from where it was. */
const ANSWER_MS_MAX = 240_000

const unpackr = new Unpackr({ useRecords: false })

export interface RecordsSources extends ScanHost, Journal {
  readonly facts: BrokerFacts
  readonly logs: LogSource
  /** Why the caller's ACLs forbid it; null when they do not. Default: there are no ACLs. */
  readonly topicRefusal?: (operation: 'READ' | 'WRITE', topic: string) => string | null
  /** For the audit log. */
  readonly recordsRead?: (caller: Caller, topic: string) => void
  /** Reads data that was written with a schema; null: there are no schemas. */
  readonly schemas: () => Promise<{ jsonOf(id: number, bytes: Uint8Array): string | null } | null>
}

export class RecordsApi {
  readonly #source: LogSource
  readonly #host: RecordsSources

  constructor(sources: RecordsSources) {
    this.#source = sources.logs
    this.#host = sources
  }

  async search({ query, signal, caller }: ConsoleRequest): Promise<ConsoleAnswer> {
    const question = readQuestion(query)
    if (typeof question === 'string') return refused(ROUTE, 400, question)
    const forbidden = this.#forbidden('READ', question.topic)
    if (forbidden !== null) return forbidden
    this.#host.recordsRead?.(caller, question.topic)
    const bytesMax = query.get('whole') === '1' ? WHOLE_BYTES : LISTED_BYTES
    const schemas = await this.#host.schemas()
    const readers: Readers = {
      unpack: bytes => unpackr.unpack(bytes) as unknown,
      withSchema: (id, bytes) => schemas?.jsonOf(id, bytes) ?? null
    }
    const field = (bytes: Buffer | null): Field | null => decodeField(bytes, bytesMax, readers)
    const keep = (record: RecordView, partition: number, fate: Fate | null): ShownRecord =>
      fate === 'marker' ? marker(record, partition) : { ...shown(record, partition, field), fate }
    return this.#lines(() => scan(question, this.#source, this.#host, keep), signal)
  }

  /** The question is that of the page's address; `to`, `rate` and `dry` say the rest. */
  redrive({ query, signal, caller }: ConsoleRequest): ConsoleAnswer {
    const question = readQuestion(query)
    if (typeof question === 'string') return refused(ROUTE, 400, question)
    const perSecond = Number(query.get('rate') ?? 100)
    if (!(perSecond >= 1 && perSecond <= 1_000)) return refused(ROUTE, 400, 'The rate is 1 to 1,000 records a second.')
    // What readers never saw must not come back to life.
    const committed = { ...question, kind: 'committed' } as const
    const request = { question: committed, to: query.get('to') ?? '', perSecond, isDryRun: query.get('dry') !== '0' }
    const forbidden = this.#forbidden('READ', question.topic) ?? this.#forbidden('WRITE', request.to)
    if (forbidden !== null) return forbidden
    this.#host.recordsRead?.(caller, question.topic)
    const keep = (records: number): void => {
      this.#host.changed('records sent again', caller, { from: question.topic, to: request.to, records })
    }
    const run = (): AsyncGenerator<Redriven, void> => redrive(request, this.#source, this.#host)
    return this.#lines(() => (request.isDryRun ? run() : counted(run(), keep)), signal)
  }

  #forbidden(operation: 'READ' | 'WRITE', topic: string): ConsoleAnswer | null {
    const reason = this.#host.topicRefusal?.(operation, topic) ?? null
    return reason === null ? null : refused(ROUTE, 403, reason)
  }

  /** One line of JSON after the other; a problem is the last one. */
  #lines(begin: () => AsyncIterable<Found<ShownRecord> | Redriven>, signal: AbortSignal): ConsoleAnswer {
    const host = this.#host
    const untilMs = host.monotonicMs() + ANSWER_MS_MAX
    async function* lines(): AsyncGenerator<string, void> {
      try {
        for await (const part of begin()) {
          yield `${JSON.stringify(part)}\n`
          if (signal.aborted || host.monotonicMs() > untilMs) return
        }
      } catch (error) {
        // Its logs are closed. The page goes on where it was once the broker is back.
        if (host.facts.status() !== 'running') return
        yield `${JSON.stringify({ problem: (error as Error).message })}\n`
      }
    }
    return { status: 200, contentType: 'application/x-ndjson', text: '', stream: lines(), route: ROUTE }
  }

  async produce({ body, caller }: ConsoleRequest): Promise<ConsoleAnswer> {
    const record = readProduced(body)
    if (record === null) return refused(ROUTE, 400, 'The page has sent no record.')
    const { topic, key, value, headers } = record
    const forbidden = this.#forbidden('WRITE', topic)
    if (forbidden !== null) return forbidden
    const count = this.#source.partitionCount(topic)
    if (count === null) return refused(ROUTE, 404, 'There is no such topic.')
    const bytes = key === null ? null : Buffer.from(key)
    const partition = record.partition ?? (bytes === null ? 0 : partitionForKey(bytes, count))
    try {
      const offset = await this.#source.append(topic, partition, {
        key: bytes,
        value: value === null ? null : Buffer.from(value),
        headers: headers.map(({ name, value: its }) => ({ key: name, value: its === null ? null : Buffer.from(its) }))
      })
      this.#host.changed('record written', caller, { topic, partition, offset })
      return json(ROUTE, { partition, offset })
    } catch (error) {
      return refused(ROUTE, 409, (error as Error).message)
    }
  }
}

/** Tells in the end how many were sent, also when nobody waits for the rest any more. */
async function* counted(run: AsyncIterable<Redriven>, keep: (records: number) => void): AsyncGenerator<Redriven, void> {
  let sent = 0
  try {
    for await (const line of run) {
      sent = line.sent
      yield line
    }
  } finally {
    if (sent > 0) keep(sent)
  }
}

function shown(
  record: RecordView,
  partition: number,
  field: (bytes: Buffer | null) => Field | null
): Omit<ShownRecord, 'fate'> {
  return {
    partition,
    offset: record.offset,
    timeMs: record.timestamp,
    key: field(record.key),
    value: field(record.value),
    headers: record.headers.map(({ key, value }) => ({ name: key, value: field(value) }))
  }
}

/** Its key has a version and a type, two bytes each: 0 is an abort, 1 a commit. */
function marker({ key, offset, timestamp, valueBytes }: RecordView, partition: number): ShownRecord {
  const type = key !== null && key.length >= 4 ? key.readInt16BE(2) : -1
  const text = ['A transaction was aborted', 'A transaction was committed'][type] ?? `A marker of type ${type}`
  const value: Field = { kind: 'text', text, bytes: Math.max(0, valueBytes), isCut: false }
  return { partition, offset, timeMs: timestamp, fate: 'marker', key: null, value, headers: [] }
}

function readProduced(text: string): Produced | null {
  let body: Partial<Produced>
  try {
    body = JSON.parse(text) as Partial<Produced>
  } catch {
    return null
  }
  const { topic, partition = null, key = null, value = null, headers = [] } = body ?? {}
  const isText = (each: unknown): boolean => each === null || typeof each === 'string'
  const isSound =
    typeof topic === 'string' &&
    (partition === null || (Number.isInteger(partition) && partition >= 0)) &&
    isText(key) &&
    isText(value) &&
    Array.isArray(headers) &&
    headers.every(({ name, value: its }) => typeof name === 'string' && isText(its))
  return isSound ? { topic, partition, key, value, headers } : null
}
