// `npm run bench kafka`: measures StreamBus beside an Apache Kafka that is running, with librdkafka as the client.
import { execFileSync } from 'node:child_process'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { type Cleanup, withCleanup } from '../../tests/faults/durability/cleanup.ts'
import { BrokerProcess, cpuMsOf, rssMib } from '../broker-process.ts'
import { count, runBench } from '../command-line.ts'
import { type Figures, record } from '../figures.ts'
import { bundledCommand } from '../footprint.ts'
import { countRun, describeStalls, undisturbed } from '../stalls.ts'
import { BrokerSystem, ceilingSystem } from '../systems.ts'
import { createTopic, deleteTopic } from '../topics.ts'
import type { Address } from '../wire-socket.ts'
import { BARE, formatVerdicts, KAFKA, KAFKA_SYNCED, markdown, STREAMBUS, STREAMBUS_OS_FLUSH } from './aims.ts'
import { type Percentiles, Rdkafka, type Target } from './rdkafka.ts'

const HELP = `usage: npm run bench kafka -- --kafka HOST:PORT --client PATH [options]

Measures StreamBus and Apache Kafka in interleaved runs: produce with acks=all, fetch, and latency at a fixed rate. Then
compares StreamBus with bare Node, and measures its memory and startup. Takes about 15 minutes and 20 GB of disk.
A latency run is repeated up to twice if the virtual machine has stalled during it.
Kafka runs with its defaults, and with an fsync after every message, as StreamBus does by default.

  --kafka HOST:PORT  a running Kafka, with one broker
  --client PATH      rdkafka_performance, from the examples of librdkafka
  --kafka-pid N      Kafka's process id, to measure its CPU time and memory
  --checkout PATH    another installed checkout of StreamBus; repeatable
  --warm-up N        seconds for each broker (default 120)
  --no-latency       skips the latency runs
  --repeats N        default 5
  --quick            a tenth of the records, one repeat and no warm-up: a smoke test`

interface Options {
  readonly kafka: Address
  readonly kafkaPid: number | null
  readonly client: Rdkafka
  readonly checkouts: readonly string[]
  readonly warmUpSeconds: number
  readonly hasLatency: boolean
  readonly repeats: number
  /** The fraction of the full load to run. */
  readonly share: number
}

interface Side {
  readonly name: string
  readonly address: Address
  readonly pid: number | null
  readonly settings: Readonly<Record<string, string>>
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      kafka: { type: 'string', default: '' },
      client: { type: 'string', default: '' },
      'kafka-pid': { type: 'string' },
      checkout: { type: 'string', multiple: true, default: [] },
      'warm-up': { type: 'string' },
      'no-latency': { type: 'boolean', default: false },
      repeats: { type: 'string' },
      quick: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const [, host = '', port = ''] = /^(.+):(\d+)$/.exec(values.kafka) ?? []
  if (host === '') throw new Error('--kafka HOST:PORT is missing')
  if (values.client === '') throw new Error('--client PATH is missing')
  return {
    kafka: { host, port: Number(port) },
    kafkaPid: values['kafka-pid'] === undefined ? null : count('kafka-pid', values['kafka-pid']),
    client: new Rdkafka(values.client),
    checkouts: values.checkout.map(checkout => path.resolve(checkout)),
    warmUpSeconds: count('warm-up', values['warm-up'] ?? (values.quick ? '0' : '120'), 0),
    hasLatency: !values['no-latency'],
    repeats: count('repeats', values.repeats ?? (values.quick ? '1' : '5')),
    share: values.quick ? 0.1 : 1
  }
}

const SIZES = [
  { topic: 'large', label: '1 KiB', recordBytes: 1024, records: 500_000 },
  { topic: 'small', label: '100 B', recordBytes: 100, records: 3_000_000 }
]
const WARM_UP_RATE = 2_000
/** At 1,000 records of 1 KiB per second, the journal rotates once in that time. */
const LATENCY_SECONDS = 8
const IDLE_MS = 2_000

/** Runs a load, and returns its result and the CPU seconds of the server. They are unknown without its `pid`. */
async function withCpu<T>(pid: number | null, load: () => Promise<T>): Promise<[T, number]> {
  const cpuMs = (): number => (pid === null ? Number.NaN : cpuMsOf(pid))
  const beforeMs = cpuMs()
  return [await load(), (cpuMs() - beforeMs) / 1000]
}

function targetOf(side: Side, topic: string): Target {
  return { address: side.address, topic: topicOf(side, topic) }
}

async function measureThroughput(side: Side, { client, share }: Options, figures: Figures): Promise<void> {
  const { name: system, pid } = side
  for (const operation of ['produce', 'fetch'] as const) {
    for (const { topic, label, recordBytes, records } of SIZES) {
      const name = `${operation} ${label}`
      const target = targetOf(side, topic)
      const total = records * share
      await tryMeasure(`${system}: ${name}`, async () => {
        // Reads the records into the page cache, from which the machine may have evicted them.
        if (operation === 'fetch') await client.fetch(target, total)
        const [rate, cpuSeconds] = await withCpu(pid, () =>
          operation === 'produce' ? client.produce(target, recordBytes, total) : client.fetch(target, total)
        )
        record(figures, { name, system, unit: 'thousand/s' }, rate / 1000)
        record(figures, { name: `${name}, CPU`, system, unit: 's/GB' }, cpuSeconds / ((total * recordBytes) / 1e9))
      })
    }
  }
}

async function measureLatency(side: Side, perSecond: number, options: Options, figures: Figures): Promise<void> {
  const { name: system } = side
  const rate = `${perSecond.toLocaleString('en-US')}/s`
  const seconds = Math.ceil(LATENCY_SECONDS * options.share)
  // Flushes the dirty pages of a broker that does not fsync, which would otherwise delay the next broker.
  execFileSync('sync')
  const load = (): Promise<Percentiles> => options.client.latency(targetOf(side, 'paced'), perSecond, seconds)
  const run = await undisturbed(() => tryMeasure(`${system}: ${rate}`, load))
  countRun(figures, system, run)
  if (run.result === null) return
  const { p50, p99, p999 } = run.result
  console.error(`${system}: ${rate}: p99 ${p99} ms, ${describeStalls(run)}`)
  record(figures, { name: `${rate} p50`, system, unit: 'ms' }, p50)
  record(figures, { name: `${rate} p99`, system, unit: 'ms' }, p99)
  record(figures, { name: `${rate} p99.9`, system, unit: 'ms' }, p999)
}

/** The topics of one broker share its time. The client paces by spinning, so the brokers take turns. */
async function warmUp(sides: readonly Side[], { client, warmUpSeconds }: Options): Promise<void> {
  for (const side of sides) {
    const seconds = warmUpSeconds / sides.filter(({ address }) => address === side.address).length
    if (seconds > 0) console.error(`warming up ${side.name} for ${seconds} s`)
    for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs;)
      await client.latency(targetOf(side, 'paced'), WARM_UP_RATE, 5)
  }
}

/** Latencies come first, because the machine stalls when the page cache of a bulk load is freed. */
async function measureSides(sides: readonly Side[], options: Options, figures: Figures): Promise<void> {
  const { repeats, share } = options
  await warmUp(sides, options)
  for (const rate of options.hasLatency ? [1_000, 10_000] : [])
    for (let repeat = 1; repeat <= repeats; repeat++)
      for (const side of sides) await measureLatency(side, rate, options, figures)
  // Repeat 0 warms up the bulk paths.
  for (let repeat = share === 1 ? 0 : 1; repeat <= repeats; repeat++) {
    console.error(`throughput ${repeat}/${repeats}`)
    for (const side of sides) await measureThroughput(side, options, repeat === 0 ? new Map() : figures)
  }
}

/** Logs a failed measurement, such as that of an overloaded broker, so that the others can still run. */
async function tryMeasure<T>(what: string, attempt: () => Promise<T>): Promise<T | null> {
  try {
    return await attempt()
  } catch (error) {
    console.error(`FAILED ${what}: ${(error as Error).message.split('\n', 1)[0]}`)
    process.exitCode = 1
    return null
  }
}

const TOPICS = ['large', 'small', 'paced']
/** Makes topic names unique, because an interrupted run leaves its topics behind. */
const RUN_ID = Date.now().toString(36)

function topicOf({ name }: Side, topic: string): string {
  return `beside-${RUN_ID}-${topic}-${name.replaceAll(/[^a-zA-Z]+/g, '-')}`
}

/** Compares StreamBus with a Node server that only copies between socket and file, with a client of prebuilt frames. */
async function measureBare(own: BrokerProcess, { share, repeats }: Options, figures: Figures): Promise<void> {
  const bare = await ceilingSystem(BARE, { checksum: false, sync: false }, 'child')
  const systems = [[new BrokerSystem(STREAMBUS, own.address), own.pid] as const, [bare, bare.pid] as const]
  const load = { connections: 1, batchBytes: 65_536, durationMsMax: 2_000 * share }
  const fetch = { ...load, recordBytes: 1024, fileBytes: 2 ** 28 * share, bytesMax: 2 ** 32 }
  try {
    for (let repeat = 0; repeat <= repeats; repeat++) {
      // The first repeat is a warm-up, and writes the data that all fetches read.
      const kept = repeat === 0 ? new Map() : figures
      for (const [system, pid] of systems) {
        const at = { system: system.name, unit: 'MB/s' }
        for (const { label, recordBytes } of SIZES) {
          const produce = { ...load, recordBytes, acks: 1, inFlight: 5, bytesMax: 2 ** 29 * share } as const
          const { bytes, seconds } = await system.produce(produce)
          record(kept, { ...at, name: `produce ${label}, acks=1` }, bytes / seconds / 1e6)
        }
        const [{ bytes, seconds }, cpuSeconds] = await withCpu(pid, () => system.fetch(fetch))
        record(kept, { ...at, name: 'fetch 1 KiB, prebuilt' }, bytes / seconds / 1e6)
        record(kept, { ...at, name: 'fetch 1 KiB, prebuilt, CPU', unit: 's/GB' }, cpuSeconds / (bytes / 1e9))
      }
    }
  } finally {
    await bare.close()
  }
}

async function measureStarts(main: string, { repeats }: Options, figures: Figures): Promise<void> {
  for (let round = 0; round <= repeats; round++) {
    const broker = await BrokerProcess.start({ main })
    await sleep(IDLE_MS)
    // The first start only fills the compile cache.
    if (round > 0) {
      record(figures, { name: 'ready', system: STREAMBUS, unit: 'ms' }, broker.readyMs)
      record(figures, { name: 'resident memory, idle', system: STREAMBUS, unit: 'MiB' }, broker.rssMib())
    }
    await broker.discard()
  }
}

async function measure(options: Options, cleanup: Cleanup, figures: Figures): Promise<string[]> {
  const { kafka, kafkaPid, checkouts } = options
  const start = async (checkout?: string): Promise<BrokerProcess> => {
    // Earlier releases reject the second setting.
    const environment = {
      STREAMBUS_LOG_SEGMENT_DELETE_DELAY_MS: '0',
      ...(checkout !== undefined && { STREAMBUS_DELETE_TOPIC_RETENTION_MS: undefined })
    }
    const broker = await BrokerProcess.start({ main: bundledCommand(checkout), environment })
    cleanup.add('a broker', () => broker.discard())
    return broker
  }
  const own = await start()
  const sides: Side[] = [
    { name: KAFKA, address: kafka, pid: kafkaPid, settings: {} },
    { name: KAFKA_SYNCED, address: kafka, pid: kafkaPid, settings: { 'flush.messages': '1' } },
    { name: STREAMBUS, address: own.address, pid: own.pid, settings: {} },
    { name: STREAMBUS_OS_FLUSH, address: own.address, pid: own.pid, settings: { 'flush.policy': 'os' } }
  ]
  for (const checkout of checkouts) {
    const { address, pid } = await start(checkout)
    sides.push({ name: checkout, address, pid, settings: {} })
  }
  for (const side of sides) {
    for (const topic of TOPICS.map(each => topicOf(side, each))) {
      await createTopic(side.address, topic, 1, side.settings)
      if (side.address === kafka) cleanup.add(topic, () => deleteTopic(kafka, topic))
    }
  }
  await measureSides(sides, options, figures)
  for (const { name: system, pid } of sides)
    record(figures, { name: 'resident memory, loaded', system, unit: 'MiB' }, pid === null ? Number.NaN : rssMib(pid))
  console.error('beside bare Node, and starts')
  await measureBare(own, options, figures)
  return sides.map(({ name }) => name)
}

async function compare(options: Options): Promise<void> {
  const figures: Figures = new Map()
  const names = await withCleanup(cleanup => measure(options, cleanup, figures))
  await measureStarts(bundledCommand(), options, figures)
  console.log(`\n${markdown(figures, [...names, BARE])}\n\n${formatVerdicts(figures)}`)
  if (process.exitCode === 1) console.log('The runs that have FAILED are missing from the figures.')
}

await runBench(HELP, readOptions, compare)
