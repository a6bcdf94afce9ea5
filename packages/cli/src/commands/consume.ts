// `streambus consume`: prints the records of a topic.
import type { ClusterClient, TopicMetadata } from '@streambus/wire-client'
import type { AdminOption } from '../admin-port.ts'
import { withCluster } from '../cluster.ts'
import { Consumer } from '../consume/consumer.ts'
import type { Fetched } from '../consume/fetch-lane.ts'
import { GroupConsumer } from '../consume/group-consumer.ts'
import { OutputBuffer } from '../consume/output-buffer.ts'
import { parseStart, type Range, resolveRanges } from '../consume/positions.ts'
import { jsonPrinter, type Printer, rawPrinter } from '../consume/printers.ts'
import { walkRecords } from '../consume/walk-records.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { Progress } from '../output/progress.ts'
import { troubleTeller } from '../output/trouble.ts'
import type { ReadSchemas } from '../schema/record-schemas.ts'
import { unescape } from '../unescape.ts'
import { parseWhole, UsageError } from '../usage-error.ts'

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

/** How long a topic that is read to its end may give nothing when --timeout does not say. */
const GIVE_UP_MS = 60_000
const REFUSAL = 'the broker refuses reads'

interface State {
  records: number
  bytes: number
  isInterrupted: boolean
}

/** Prints the records of a topic until the end, the count, or an interrupt. */
export async function consume(call: Call<ConsumeOptions>): Promise<number> {
  const { io, options } = call
  if (options.follow && options.exitAtEnd) throw new UsageError('--follow and --exit-at-end exclude each other')
  if (options.group !== undefined && options.partition !== undefined) {
    throw new UsageError('--group and --partition exclude each other: the group says who reads which partitions')
  }
  if (options.group === '') throw new UsageError('--group is empty; a name is expected')
  const state: State = { records: 0, bytes: 0, isInterrupted: false }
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

async function readTopic(call: Call<ConsumeOptions>, cluster: ClusterClient, state: State): Promise<void> {
  const { io, options } = call
  const isDone = (): boolean => state.isInterrupted || state.records >= countMaxOf(options) || io.stdout.isBroken
  const interrupted = Promise.withResolvers<void>()
  const undo = io.onInterrupt(() => {
    state.isInterrupted = true
    interrupted.resolve()
    // A member of a group still has to commit and to leave.
    if (options.group === undefined) void cluster.destroy()
  })
  try {
    await read(call, cluster, { state, isDone, interrupted: interrupted.promise })
  } catch (error) {
    if (!isDone()) throw error
  } finally {
    undo()
    // A fetch that still waits for records is of no interest any more.
    await cluster.destroy()
  }
}

interface Reading {
  readonly state: State
  readonly isDone: () => boolean
  readonly interrupted: Promise<void>
}

async function read(call: Call<ConsumeOptions>, cluster: ClusterClient, reading: Reading): Promise<void> {
  const { io, args, options } = call
  const { state, isDone, interrupted } = reading
  const topic = args[0] as string
  const start = parseStart(options.offset, options.timestamp, io.clock.wallMs())
  if (start.kind === 'end' && options.follow !== true && options.group === undefined) {
    io.stderr.line('streambus: --offset end has nothing to read without --follow, which waits for new records')
  }
  const partitions = choosePartitions(await cluster.topic(topic), options.partition ?? [])
  const stopsAtEnd = options.follow !== true
  const patienceMs = stopsAtEnd ? GIVE_UP_MS : Number.POSITIVE_INFINITY
  const giveUpMs = options.isTimeoutGiven === true ? options.timeout : patienceMs
  const common = { cluster, clock: io.clock, topic, stopsAtEnd, isDone, giveUpMs, onTrouble: tellTrouble(call) }
  const schemas = options.schema || options.logicalTypes ? await openSchemas(call) : null
  const makeDeliver = (ranges: ReadonlyMap<number, Range>) => {
    const deliver = deliverer(call, { ranges, stopsAtEnd, state, schemas })
    return schemas === null
      ? deliver
      : (part: Fetched) => schemas.learn(part.batches).then(() => deliver(part) ?? undefined)
  }
  if (options.group !== undefined) {
    const notice = (text: string): void => io.stderr.line(`streambus: ${text}`)
    const own = { groupId: options.group, partitions, start, makeDeliver, output: io.stdout, interrupted, notice }
    await new GroupConsumer({ ...common, ...own }).run()
    return
  }
  const ranges = await resolveRanges(cluster, topic, { start, partitions })
  const wayOn = (partition: number, next: number): string => `--partition ${partition} --offset ${next}`
  await new Consumer({ ...common, ranges, deliver: makeDeliver(ranges), wayOn }).run()
}

async function openSchemas(call: Call<ConsumeOptions>): Promise<ReadSchemas> {
  const [{ ReadSchemas: Schemas, warner }, { SchemaRegistry }] = await Promise.all([
    import('../schema/record-schemas.ts'),
    import('../schema/registry.ts')
  ])
  return new Schemas(await SchemaRegistry.of(call), {
    warn: warner(call.io.stderr),
    hasLogicalTypes: call.options.logicalTypes === true
  })
}

function countMaxOf({ count }: ConsumeOptions): number {
  return count ?? Number.POSITIVE_INFINITY
}

/** Once for each time that nothing gets on. */
function tellTrouble(call: Call<ConsumeOptions>): (error: unknown, failures: number) => void {
  let tell = troubleTeller(call, REFUSAL)
  return (error, failures) => {
    if (failures === 0) tell = troubleTeller(call, REFUSAL)
    tell(error, failures)
  }
}

interface Delivery {
  readonly ranges: ReadonlyMap<number, Range>
  readonly stopsAtEnd: boolean
  readonly state: State
  /** Null when records are printed as they are. */
  readonly schemas: ReadSchemas | null
}

function deliverer({ io, args, options }: Call<ConsumeOptions>, { ranges, stopsAtEnd, state, schemas }: Delivery) {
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
    const until = stopsAtEnd ? range.end : Number.POSITIVE_INFINITY
    try {
      walkRecords(batches, record => {
        // A batch may begin before the offset asked for, and end after the end that was promised.
        if (record.offset < range.next) return true
        if (record.offset >= until) return false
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

function choosePartitions({ name, partitions }: TopicMetadata, wanted: readonly string[]): number[] {
  const all = partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b)
  if (wanted.length === 0) return all
  return wanted
    .flatMap(text => text.split(','))
    .map(text => {
      const partition = parseWhole(text, '--partition', { min: 0, max: 2 ** 31 - 1 })
      if (all.includes(partition)) return partition
      throw new UsageError(`--partition is ${partition}; topic ${name} has partitions 0 … ${all.length - 1}`)
    })
}
