// `streambus consume`: prints the records of a topic.
import {
  Consumer,
  CorruptPartitionsError,
  type Fetched,
  GroupConsumer,
  type Range,
  resolveRanges,
  type Start,
  StartOutOfRangeError,
  walkRecords
} from '@streambus/client'
import type { ClusterClient, TopicMetadata } from '@streambus/wire-client'
import type { AdminOption } from '../admin-port.ts'
import { retryReporter, withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { Progress } from '../output/progress.ts'
import { jsonPrinter, OutputBuffer, type Printer, rawPrinter } from '../output/records.ts'
import type { SchemaRecordDecoder } from '../schema/record-schemas.ts'
import { parseTime, type TimeIo } from '../time-text.ts'
import { parseInteger, UsageError, unescape } from '../usage-error.ts'

export interface ConsumeOptions extends AdminOption {
  readonly offset: string
  readonly timestamp?: string
  readonly partition?: readonly string[]
  readonly group?: string
  readonly count?: number
  readonly follow?: boolean
  readonly exitAtEnd?: boolean
  readonly format: 'raw' | 'json'
  readonly keys?: boolean
  readonly headers?: boolean
  readonly null?: string
  readonly printOffsets?: boolean
  readonly progress?: boolean
  readonly schema?: boolean
  readonly logicalTypes?: boolean
}

/** Default retry timeout when reading to the log end. */
const RETRY_TIMEOUT_MS = 60_000
const REJECTION_TEXT = 'the broker rejects fetches'

interface ConsumeState {
  records: number
  bytes: number
  isInterrupted: boolean
}

/** Prints the records of a topic until the end, the count, or an interrupt. */
export async function consume(call: Call<ConsumeOptions>): Promise<number> {
  const { io, options } = call
  if (options.follow && options.exitAtEnd) throw new UsageError('--follow and --exit-at-end are mutually exclusive')
  if (options.group !== undefined && options.partition !== undefined) {
    throw new UsageError('--group and --partition are mutually exclusive: the group assigns the partitions')
  }
  if (options.group === '') throw new UsageError('--group must not be empty')
  const state: ConsumeState = { records: 0, bytes: 0, isInterrupted: false }
  const progress = new Progress({
    clock: io.clock,
    sink: io.stderr,
    isShown: options.progress ?? (io.stderr.isTty && !io.stdout.isTty),
    amount: () => state
  })
  try {
    await withCluster(
      call,
      cluster => readTopic(call, cluster, state),
      () => state.isInterrupted
    )
  } finally {
    progress.stop()
  }
  if (options.progress || io.stderr.isTty) io.stderr.line(`read from ${call.args[0]}: ${progress.summary()}`)
  return state.isInterrupted && !options.follow ? ExitCode.interrupted : ExitCode.ok
}

async function readTopic(call: Call<ConsumeOptions>, cluster: ClusterClient, state: ConsumeState): Promise<void> {
  const { io, options } = call
  const isDone = (): boolean => state.isInterrupted || state.records >= countMaxOf(options) || io.stdout.isBroken
  const interrupt = Promise.withResolvers<void>()
  const removeInterruptHandler = io.onInterrupt(() => {
    state.isInterrupted = true
    interrupt.resolve()
    // Keep the connections of a group member open, because it must still commit its offsets and leave the group.
    if (options.group === undefined) void cluster.destroy()
  })
  try {
    await read(call, cluster, { state, isDone, interrupted: interrupt.promise })
  } catch (error) {
    if (!isDone()) throw toCliError(error, call)
  } finally {
    removeInterruptHandler()
    // Abort a fetch that is still waiting for records.
    await cluster.destroy()
  }
}

interface ReadControl {
  readonly state: ConsumeState
  readonly isDone: () => boolean
  readonly interrupted: Promise<void>
}

async function read(call: Call<ConsumeOptions>, cluster: ClusterClient, control: ReadControl): Promise<void> {
  const { io, args, options } = call
  const { state, isDone, interrupted } = control
  const topic = args[0] as string
  const start = parseStart(options.offset, options.timestamp, io)
  if (start.kind === 'end' && options.follow !== true && options.group === undefined) {
    io.stderr.line('streambus: --offset end reads nothing without --follow')
  }
  const partitions = choosePartitions(await cluster.topic(topic), options.partition ?? [])
  const stopsAtEnd = options.follow !== true
  const defaultTimeoutMs = stopsAtEnd ? RETRY_TIMEOUT_MS : Number.POSITIVE_INFINITY
  const retryTimeoutMs = options.isTimeoutGiven === true ? options.timeout : defaultTimeoutMs
  const consumerOptions = { cluster, topic, stopsAtEnd, isDone, retryTimeoutMs, onRetry: outageReporter(call) }
  const schemas = options.schema || options.logicalTypes ? await openSchemas(call) : null
  const makeDeliver = (ranges: ReadonlyMap<number, Range>) => {
    const deliver = createDeliverCallback(call, { ranges, stopsAtEnd, state, schemas })
    return schemas === null
      ? deliver
      : (part: Fetched) => schemas.loadSchemas(part.batches).then(() => deliver(part) ?? undefined)
  }
  if (options.group !== undefined) {
    const notice = (text: string): void => io.stderr.line(`streambus: ${text}`)
    const flush = (): Promise<boolean> => io.stdout.flushed().then(() => !io.stdout.isBroken)
    const groupOptions = { groupId: options.group, partitions, start, makeDeliver, flush, interrupted, notice }
    await new GroupConsumer({ ...consumerOptions, ...groupOptions }).run()
    return
  }
  const ranges = await resolveRanges(cluster, topic, { start, partitions })
  await new Consumer({ ...consumerOptions, ranges, deliver: makeDeliver(ranges) }).run()
}

/** Restates an error of the consumer in terms of this command's options. */
function toCliError(error: unknown, { args: [topic], options: { group } }: Call<ConsumeOptions>): unknown {
  if (error instanceof StartOutOfRangeError) return new UsageError(`--${error.message}`)
  if (!(error instanceof CorruptPartitionsError)) return error
  const lines = [...error.batches].map(([partition, { offset, next, message }]) => {
    const skipHint =
      group === undefined
        ? `--partition ${partition} --offset ${next}`
        : `streambus group reset-offsets ${group} --topic ${topic}:${partition} --to-offset ${next} --execute`
    return `partition ${partition} of ${topic} is corrupt at offset ${offset} (${message}), in transit or on the broker's disk; skip the batch with ${skipHint}`
  })
  return new Error(lines.join('\n'))
}

async function openSchemas(call: Call<ConsumeOptions>): Promise<SchemaRecordDecoder> {
  const [{ SchemaRecordDecoder: Schemas, warningPrinter }, { SchemaRegistry }] = await Promise.all([
    import('../schema/record-schemas.ts'),
    import('../schema/registry.ts')
  ])
  return new Schemas(await SchemaRegistry.of(call), {
    warn: warningPrinter(call.io.stderr),
    hasLogicalTypes: call.options.logicalTypes === true
  })
}

function countMaxOf({ count }: ConsumeOptions): number {
  return count ?? Number.POSITIVE_INFINITY
}

/** Returns a retry callback that prints one notice per outage. */
function outageReporter(call: Call<ConsumeOptions>): (error: unknown, failures: number) => void {
  let report = retryReporter(call, REJECTION_TEXT)
  return (error, failures) => {
    if (failures === 0) report = retryReporter(call, REJECTION_TEXT)
    report(error, failures)
  }
}

interface DeliveryContext {
  readonly ranges: ReadonlyMap<number, Range>
  readonly stopsAtEnd: boolean
  readonly state: ConsumeState
  /** Null if records are printed without schema decoding. */
  readonly schemas: SchemaRecordDecoder | null
}

function createDeliverCallback(
  { io, args, options }: Call<ConsumeOptions>,
  { ranges, stopsAtEnd, state, schemas }: DeliveryContext
) {
  const countMax = countMaxOf(options)
  const output = new OutputBuffer(io.stdout)
  const print: Printer =
    options.json || options.format === 'json'
      ? jsonPrinter(output, args[0] as string)
      : rawPrinter(output, {
          keys: options.keys ?? false,
          headers: options.headers ?? false,
          offsets: options.printOffsets ?? false,
          nullText: options.null === undefined ? null : unescape(options.null)
        })
  return ({ partition, batches, next }: Fetched): Promise<void> | null => {
    const range = ranges.get(partition) as Range
    const endOffset = stopsAtEnd ? range.end : Number.POSITIVE_INFINITY
    try {
      walkRecords(batches, record => {
        // A batch may start before the requested offset and extend past the end offset.
        if (record.offset < range.next) return true
        if (record.offset >= endOffset) return false
        print(schemas?.decoded(record) ?? record, partition)
        range.next = record.offset + 1
        state.records++
        state.bytes += Math.max(record.valueBytes, 0) + Math.max(record.keyBytes, 0)
        return state.records < countMax
      })
      if (state.records < countMax) range.next = next
    } finally {
      output.flush()
    }
    return io.stdout.stream.writableNeedDrain ? io.stdout.drained() : null
  }
}

function choosePartitions({ name, partitions }: TopicMetadata, partitionArgs: readonly string[]): number[] {
  const allPartitions = partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b)
  if (partitionArgs.length === 0) return allPartitions
  const selected = partitionArgs
    .flatMap(text => text.split(','))
    .map(text => {
      const partition = parseInteger(text, '--partition', { min: 0, max: 2 ** 31 - 1 })
      if (allPartitions.includes(partition)) return partition
      throw new UsageError(`--partition is ${partition}; topic ${name} has partitions 0 … ${allPartitions.length - 1}`)
    })
  return [...new Set(selected)]
}

/** --timestamp replaces the default of --offset. Throws UsageError. */
export function parseStart(offset: string, timestamp: string | undefined, io: TimeIo): Start {
  if (timestamp !== undefined) return { kind: 'time', timestampMs: parseTime(timestamp, '--timestamp', io) }
  if (offset === 'beginning' || offset === 'earliest') return { kind: 'beginning' }
  if (offset === 'end' || offset === 'latest') return { kind: 'end' }
  if (!/^-?\d+$/.test(offset)) {
    throw new UsageError(`--offset is '${offset}'; expected 'beginning', 'end', an offset N or -N (the last N records)`)
  }
  if (offset.startsWith('-')) {
    return { kind: 'last', count: parseInteger(offset.slice(1), '--offset', { min: 0, max: Number.MAX_SAFE_INTEGER }) }
  }
  return { kind: 'offset', offset: parseInteger(offset, '--offset', { min: 0, max: Number.MAX_SAFE_INTEGER }) }
}
