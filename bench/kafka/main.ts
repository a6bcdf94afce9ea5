// `npm run bench kafka`: measures StreamBus beside an Apache Kafka that is running, with librdkafka as the client.
import { execFileSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { BrokerProcess, rssMib } from '../broker-process.ts'
import { count, runBench } from '../command-line.ts'
import { type Figures, record } from '../figures.ts'
import { bundledCommand } from '../footprint.ts'
import { BrokerSystem, ceilingSystem } from '../systems.ts'
import { createTopic, deleteTopic } from '../topics.ts'
import type { Address } from '../wire-socket.ts'
import { BARE, formatVerdicts, KAFKA, KAFKA_SYNCED, markdown, STREAMBUS, STREAMBUS_OS_FLUSH } from './aims.ts'
import { Rdkafka } from './rdkafka.ts'

const HELP = `usage: npm run bench kafka -- --kafka HOST:PORT --client PATH [options]

Measures StreamBus and Apache Kafka in interleaved runs: produce with acks=all, fetch, and latency at a fixed rate. Then
compares StreamBus with bare Node, and measures its memory and startup. Takes about ten minutes and 20 GB of disk.
Kafka runs with its defaults, and with an fsync after every message, as StreamBus does by default.

  --kafka HOST:PORT  a running Kafka, with one broker
  --client PATH      rdkafka_performance, from the examples of librdkafka
  --kafka-pid N      Kafka's process id, to measure its memory
  --repeats N        default 5
  --quick            a tenth of the records, one repeat: a smoke test`

interface Options {
  readonly kafka: Address
  readonly kafkaPid: number | null
  readonly client: Rdkafka
  readonly repeats: number
  /** The fraction of the full load to run. */
  readonly share: number
}

interface Side {
  readonly name: string
  readonly address: Address
  readonly settings: Readonly<Record<string, string>>
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      kafka: { type: 'string', default: '' },
      client: { type: 'string', default: '' },
      'kafka-pid': { type: 'string' },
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
    repeats: count('repeats', values.repeats ?? (values.quick ? '1' : '5')),
    share: values.quick ? 0.1 : 1
  }
}

const RECORDS = { large: 500_000, small: 3_000_000 }
const LATENCY_SECONDS = 6
const IDLE_MS = 2_000

/** Takes one sample of every figure on one system. */
async function measure(side: Side, { client, share }: Options, figures: Figures): Promise<void> {
  const { name: system, address } = side
  const on = (topic: string): { address: Address; topic: string } => ({ address, topic: topicOf(side, topic) })
  const large = RECORDS.large * share
  const small = RECORDS.small * share
  const rates: readonly (readonly [string, () => Promise<number>])[] = [
    ['produce 1 KiB', () => client.produce(on('large'), 1024, large)],
    ['produce 100 B', () => client.produce(on('small'), 100, small)],
    ['fetch 1 KiB', () => client.fetch(on('large'), large)],
    ['fetch 100 B', () => client.fetch(on('small'), small)]
  ]
  for (const [name, measureRate] of rates) {
    await tryMeasure(`${system}: ${name}`, async () => {
      record(figures, { name, system, unit: 'thousand/s' }, (await measureRate()) / 1000)
    })
  }
  for (const perSecond of [1_000, 10_000]) {
    const rate = `${perSecond.toLocaleString('en-US')}/s`
    await tryMeasure(`${system}: ${rate}`, async () => {
      // Flushes the dirty pages of a broker that does not fsync, which would otherwise delay the next broker.
      execFileSync('sync')
      const { p50, p99, p999 } = await client.latency(on('paced'), perSecond, Math.ceil(LATENCY_SECONDS * share))
      record(figures, { name: `${rate} p50`, system, unit: 'ms' }, p50)
      record(figures, { name: `${rate} p99`, system, unit: 'ms' }, p99)
      record(figures, { name: `${rate} p99.9`, system, unit: 'ms' }, p999)
    })
  }
}

/** Logs a failed measurement, such as that of an overloaded broker, so that the others can still run. */
async function tryMeasure(what: string, attempt: () => Promise<void>): Promise<void> {
  try {
    await attempt()
  } catch (error) {
    console.error(`FAILED ${what}: ${(error as Error).message.split('\n', 1)[0]}`)
  }
}

const TOPICS = ['large', 'small', 'paced']
/** Makes topic names unique, because an interrupted run leaves its topics behind. */
const RUN_ID = Date.now().toString(36)

function topicOf({ name }: Side, topic: string): string {
  return `beside-${RUN_ID}-${topic}-${name.replaceAll(/[^a-zA-Z]+/g, '-')}`
}

/** Compares StreamBus with the minimal Node server, by producing prebuilt frames with acks=1. */
async function measureBare(own: Address, { share, repeats }: Options, figures: Figures): Promise<void> {
  const bare = await ceilingSystem(BARE, { checksum: false, sync: false }, 'child')
  const systems = [new BrokerSystem(STREAMBUS, own), bare]
  const load = { connections: 1, acks: 1, batchBytes: 65_536, inFlight: 5, durationMsMax: 2_000 * share } as const
  try {
    for (let repeat = 0; repeat <= repeats; repeat++) {
      for (const [recordBytes, name] of [
        [1024, 'produce 1 KiB, acks=1'] as const,
        [100, 'produce 100 B, acks=1'] as const
      ]) {
        for (const system of systems) {
          const { bytes, seconds } = await system.produce({ ...load, recordBytes, bytesMax: 2 ** 29 * share })
          // The first repeat is a warm-up.
          if (repeat > 0) record(figures, { name, system: system.name, unit: 'MB/s' }, bytes / seconds / 1e6)
        }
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

async function run(options: Options): Promise<void> {
  const { kafka, kafkaPid, repeats, share } = options
  const figures: Figures = new Map()
  const main = bundledCommand()
  const own = await BrokerProcess.start({ main, environment: { STREAMBUS_LOG_SEGMENT_DELETE_DELAY_MS: '0' } })
  const sides: readonly Side[] = [
    { name: KAFKA, address: kafka, settings: {} },
    { name: KAFKA_SYNCED, address: kafka, settings: { 'flush.messages': '1' } },
    { name: STREAMBUS, address: own.address, settings: {} },
    { name: STREAMBUS_OS_FLUSH, address: own.address, settings: { 'flush.policy': 'os' } }
  ]
  const created: [Address, string][] = []
  try {
    for (const side of sides) {
      for (const topic of TOPICS) {
        await createTopic(side.address, topicOf(side, topic), 1, side.settings)
        created.push([side.address, topicOf(side, topic)])
      }
    }
    if (share === 1) console.error('warming up')
    if (share === 1) for (const side of sides) await measure(side, { ...options, share: 0.5 }, new Map())
    for (let repeat = 1; repeat <= repeats; repeat++) {
      for (const side of sides) {
        console.error(`repeat ${repeat}/${repeats}: ${side.name}`)
        await measure(side, options, figures)
      }
    }
    const loaded = { name: 'resident memory, loaded', unit: 'MiB' }
    record(figures, { ...loaded, system: STREAMBUS }, own.rssMib())
    if (kafkaPid !== null) record(figures, { ...loaded, system: KAFKA }, rssMib(kafkaPid))
    console.error('beside bare Node, and starts')
    await measureBare(own.address, options, figures)
  } finally {
    for (const [address, topic] of created) await deleteTopic(address, topic).catch(error => console.error(`${error}`))
    await own.discard()
  }
  await measureStarts(main, options, figures)
  console.log(
    `\n${markdown(figures, [KAFKA, KAFKA_SYNCED, STREAMBUS, STREAMBUS_OS_FLUSH, BARE])}\n\n${formatVerdicts(figures)}`
  )
}

await runBench(HELP, readOptions, run)
