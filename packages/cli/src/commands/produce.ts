// `streambus produce`: sends records from files or standard input to a topic.

import { randomInt } from 'node:crypto'
import { readOnlyReason } from '@streambus/admin/requests'
import { decodeText, TextError } from '@streambus/base'
import { formatCount } from '@streambus/base/format'
import { Producer } from '@streambus/client'
import type { CodecName } from '@streambus/protocol/records'
import type { ClusterClient, TopicMetadata } from '@streambus/wire-client'
import type { AdminOption } from '../admin-port.ts'
import { retryReporter, withCluster } from '../cluster.ts'
import { InputError, InterruptedError } from '../errors.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { Progress } from '../output/progress.ts'
import { printJson } from '../output/table.ts'
import { type InputFormat, type LineRules, lineRecords, type RecordHandler } from '../produce/line-records.ts'
import { openSources, readAll, type Source } from '../produce/source.ts'
import { TextLines } from '../produce/text-lines.ts'
import { parsePairs, UsageError, unescape } from '../usage-error.ts'

export interface ProduceOptions extends AdminOption {
  readonly file?: readonly string[]
  readonly raw?: boolean
  readonly key?: string
  readonly keySeparator?: string
  readonly format: InputFormat
  readonly null?: string
  readonly binary?: boolean
  readonly keepPartitions?: boolean
  readonly header?: readonly string[]
  readonly partition?: number
  readonly acks: '0' | '1' | 'all'
  readonly compression: CodecName
  readonly linger: number
  readonly batchBytes: number
  readonly progress?: boolean
  readonly schema?: boolean
  readonly keySchema?: boolean
  readonly message?: string
  readonly keyMessage?: string
}

/** Retries while a topic is being auto-created. The limit is short because auto-creation may be disabled. */
const CREATION_RETRY = { totalMs: 5000, pauseMs: 50, pauseMsMax: 500 }

/** Default retry timeout, like the Java client's delivery.timeout.ms. */
const RETRY_TIMEOUT_MS = 120_000

interface Counters {
  records: number
  bytes: number
  isInterrupted: boolean
  /** Null until the producer is open. */
  producer: Producer | null
}

/**
 * Sends all sources in order. An interrupt flushes the records read so far without retries, and throws InterruptedError
 * if any remain unacknowledged.
 */
export async function produce(call: Call<ProduceOptions>): Promise<number> {
  const { io, args, options } = call
  const topic = args[0] as string
  rejectConflictingOptions(options)
  const sources = openSources(io, options.file ?? [])
  if (io.stdin.isTTY && sources.some(({ stream }) => stream === io.stdin)) {
    io.stderr.line('each line you type is sent as a record; press Ctrl-D to finish')
  }
  const counters: Counters = { records: 0, bytes: 0, isInterrupted: false, producer: null }
  const progress = new Progress({
    clock: io.clock,
    sink: io.stderr,
    isShown: options.progress ?? (io.stderr.isTty && !io.stdin.isTTY),
    amount: () => counters
  })
  const removeInterruptHandler = io.onInterrupt(() => {
    counters.isInterrupted = true
    for (const { stream } of sources) stream.destroy()
    counters.producer?.beginShutdown()
  })
  try {
    const producer = await withCluster(
      call,
      async cluster => {
        const topicProducer = await openProducer(call, cluster, topic)
        counters.producer = topicProducer
        try {
          for (const source of sources)
            if (!counters.isInterrupted) await sendSource(call, topicProducer, { source, counters })
        } catch (error) {
          // An invalid line must not discard the records before it.
          await topicProducer.flush()
          throw error
        }
        await topicProducer.flush()
        return topicProducer
      },
      () => counters.isInterrupted
    )
    progress.stop()
    report(call, producer, { topic, counters, summary: progress.summary(), elapsedMs: progress.elapsedMs })
  } catch (error) {
    const { records, producer, isInterrupted } = counters
    throw withUnacknowledgedCount(error, { read: records, confirmed: producer?.ackedRecords ?? 0, isInterrupted })
  } finally {
    progress.stop()
    removeInterruptHandler()
    for (const { stream } of sources) stream.destroy()
  }
  return counters.isInterrupted ? ExitCode.interrupted : ExitCode.ok
}

async function openProducer(call: Call<ProduceOptions>, cluster: ClusterClient, topic: string): Promise<Producer> {
  const { options } = call
  const headers = parsePairs(options.header ?? [], '--header')
  const metadata = await cluster.retry(() => cluster.topic(topic, { createMissing: true }), CREATION_RETRY)
  return Producer.open(cluster, {
    topic,
    firstPartition: randomInt(metadata.partitions.length),
    partition: fixedPartition(options, metadata),
    acks: options.acks === 'all' ? -1 : options.acks === '1' ? 1 : await lowestAcks(call, cluster, topic),
    codec: options.compression,
    headers: headers.map(({ name, value }) => ({ key: name, value: Buffer.from(value) })),
    batchBytes: options.batchBytes,
    lingerMs: options.linger,
    timeoutMs: options.timeout,
    retryTimeoutMs: options.isTimeoutGiven === true ? options.timeout : RETRY_TIMEOUT_MS,
    onRetry: retryReporter(call, 'the broker rejects writes')
  })
}

/**
 * With acks=0 the broker sends no response, so the command would report the rejected records of a read-only topic as
 * sent. Rejects for such a topic, and resolves with 1 if the cluster has mirrors that the user may not describe.
 */
async function lowestAcks({ io }: Call<ProduceOptions>, cluster: ClusterClient, topic: string): Promise<0 | 1> {
  const { readMirrorInventory, viaAnyBroker } = await import('@streambus/admin')
  const inventory = await readMirrorInventory(viaAnyBroker(cluster))
  if (inventory === null) {
    io.stderr.line('using --acks 1: without Describe on the cluster, it is unknown whether the topic is read-only')
    return 1
  }
  const reason = readOnlyReason(inventory, topic)
  if (reason !== null) throw new Error(`topic ${topic} is read-only: ${reason}`)
  return 0
}

function fixedPartition({ partition }: ProduceOptions, { partitions, name }: TopicMetadata): number | null {
  if (partition === undefined) return null
  if (partition < partitions.length) return partition
  throw new UsageError(`--partition is ${partition}; topic ${name} has partitions 0 … ${partitions.length - 1}`)
}

async function sendSource(
  call: Call<ProduceOptions>,
  producer: Producer,
  { source, counters }: { source: Source; counters: Counters }
): Promise<void> {
  const { io, options } = call
  const rules: LineRules = {
    format: options.format,
    key: options.key === undefined ? null : Buffer.from(options.key),
    separator: separatorOf(options),
    nullText: options.null === undefined ? null : unescape(options.null),
    skipsBlankLines: options.schema === true,
    notice: text => io.stderr.line(`streambus: ${source.name}: ${text}`)
  }
  const initialCount = counters.records
  const encode = options.schema || options.keySchema ? await encodersOf(call) : null
  const take: RecordHandler = (rawKey, rawValue, extras) => {
    const key = rawKey === null ? null : (encode?.key?.(rawKey) ?? rawKey)
    const value = rawValue === null ? null : (encode?.value?.(rawValue) ?? rawValue)
    producer.append(
      key,
      value,
      options.keepPartitions || extras?.partition == null ? extras : { ...extras, partition: null }
    )
    counters.records++
    counters.bytes += (value?.length ?? 0) + (key?.length ?? 0)
  }
  try {
    if (options.raw)
      take(rules.key, options.schema ? Buffer.from(decodeText(await readAll(source))) : await readAll(source))
    else await sendLines(producer, source, { rules, take, isBinary: options.binary === true })
  } catch (error) {
    // An interrupt destroys the input stream during the read, which is not a failure.
    if (counters.isInterrupted) return
    if (!isInputError(error)) throw error
    const sentCount = counters.records - initialCount
    throw new InputError(`${source.name}: ${error.message}. The ${formatCount(sentCount)} records before it were sent`)
  }
}

type Encoder = ((json: Buffer) => Buffer) | null

async function encodersOf(call: Call<ProduceOptions>): Promise<{ key: Encoder; value: Encoder }> {
  const { fieldEncoder, warningPrinter } = await import('../schema/record-schemas.ts')
  const { SchemaRegistry } = await import('../schema/registry.ts')
  const { schema, keySchema, message, keyMessage } = call.options
  const registry = await SchemaRegistry.of(call)
  const topic = call.args[0] as string
  const warn = warningPrinter(call.io.stderr)
  return {
    key: keySchema ? await fieldEncoder(registry, { topic, field: 'key' }, { warn, message: keyMessage }) : null,
    value: schema ? await fieldEncoder(registry, { topic, field: 'value' }, { warn, message }) : null
  }
}

function isInputError(error: unknown): error is Error {
  return error instanceof InputError || error instanceof TextError || error instanceof RangeError
}

async function sendLines(
  producer: Producer,
  { stream }: Source,
  { rules, take, isBinary }: { rules: LineRules; take: RecordHandler; isBinary: boolean }
): Promise<void> {
  const records = lineRecords(rules, take)
  const lines = new TextLines({
    take: (bytes, start, end) => records.take(bytes, start, end),
    notice: rules.notice,
    isBinary
  })
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    lines.push(chunk)
    if (producer.isFull) await producer.drained()
  }
  lines.end()
  records.end()
}

function rejectConflictingOptions(options: ProduceOptions): void {
  const { key, keySeparator, format, raw, keepPartitions, partition, null: nullText } = options
  if ((options.message !== undefined && !options.schema) || (options.keyMessage !== undefined && !options.keySchema)) {
    throw new UsageError('--message requires --schema, and --key-message requires --key-schema')
  }
  if (key !== undefined && keySeparator !== undefined) {
    throw new UsageError('--key and --key-separator are mutually exclusive')
  }
  if (keySeparator !== undefined && format === 'json') {
    throw new UsageError('--key-separator and --format json are mutually exclusive: each JSON object contains its key')
  }
  if (nullText !== undefined && (format === 'json' || raw)) {
    throw new UsageError('--null cannot be combined with --format json, which has its own null, or with --raw')
  }
  if (raw && keySeparator !== undefined) {
    throw new UsageError('--raw and --key-separator are mutually exclusive: --raw sends a whole file as one value')
  }
  if (raw && format !== 'raw') {
    throw new UsageError(`--raw and --format ${format} are mutually exclusive: --raw sends a whole file as one record`)
  }
  if (keepPartitions && (format !== 'json' || partition !== undefined)) {
    throw new UsageError('--keep-partitions requires --format json and cannot be combined with --partition')
  }
}

function separatorOf({ keySeparator }: ProduceOptions): Buffer | null {
  if (keySeparator === undefined) return null
  if (keySeparator === '') throw new UsageError('--key-separator must not be empty')
  return unescape(keySeparator)
}

function report(
  { io, options }: Call<ProduceOptions>,
  producer: Producer,
  result: { topic: string; counters: Counters; summary: string; elapsedMs: number }
): void {
  const { topic, counters, summary, elapsedMs } = result
  if (options.json) {
    const partitions = producer.totals().map(([partition, { records, firstOffset, lastOffset }]) => ({
      partition,
      records,
      firstOffset: firstOffset < 0 ? null : firstOffset,
      lastOffset: lastOffset < 0 ? null : lastOffset
    }))
    printJson(io.stdout, {
      topic,
      records: counters.records,
      bytes: counters.bytes,
      milliseconds: Math.round(elapsedMs),
      partitions
    })
  } else io.stderr.line(`sent to ${topic}: ${summary}`)
}

/** Adds the number of unacknowledged records to the error. The broker may have stored some of them anyway. */
function withUnacknowledgedCount(
  error: unknown,
  counts: { readonly read: number; readonly confirmed: number; readonly isInterrupted: boolean }
): unknown {
  const unackedCount = counts.read - counts.confirmed
  const summary = `${formatCount(unackedCount)} of ${formatCount(counts.read)} records were not acknowledged`
  if (counts.isInterrupted) return new InterruptedError(`interrupted: ${summary}`, { cause: error })
  if (error instanceof Error && unackedCount > 0) error.message += `; ${summary}`
  return error
}
