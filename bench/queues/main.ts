// `npm run bench queues`: job queues on StreamBus, beside Apache Kafka and BullMQ.
import path from 'node:path'
import { parseArgs } from 'node:util'
import { KAFKA as GROUP, javaCommand, SLF4J } from '../../tests/client-commands.ts'
import { BrokerProcess } from '../broker-process.ts'
import { count, runBench } from '../command-line.ts'
import { type Figures, record } from '../figures.ts'
import { bundledCommand } from '../footprint.ts'
import { type Aim, formatVerdicts, KAFKA, markdown, STREAMBUS } from '../kafka/aims.ts'
import type { Address } from '../wire-socket.ts'
import { BullMq } from './bullmq.ts'
import { delayedGrowth, firstJobMs, javaRate, noOpRate } from './share-groups.ts'

const HELP = `usage: npm run bench queues -- [options]

Measures one broker with one partition per queue, in interleaved runs with the peers that are given. Needs Linux.

  --passes A,B       default: all
                       java     16 Java share consumers with default settings and 20 ms jobs; needs Java and Maven
                       no-op    confirmed completions per second of one streambus/queue worker, from a backlog
                       first    the time from a new client and group to the first job
                       delayed  the resident memory that a million delayed jobs add to a new broker
  --kafka HOST:PORT  a running Apache Kafka with one broker
  --bullmq FOLDER    a folder in which \`npm install bullmq ioredis\` has run
  --redis HOST:PORT  for BullMQ: a running Redis with --appendonly yes --appendfsync always
  --concurrency A,B  of the no-op pass (default 1,10,100)
  --repeats N        default 3
  --quick            a tenth of the jobs, one repeat: a smoke test`

const PASSES = ['java', 'no-op', 'first', 'delayed']
const BULLMQ = 'BullMQ'
const NO_PREFETCH = 'StreamBus, prefetch: 0'
const JAVA = { workers: 16, jobMs: 20, jobs: 16_000 }
const JAVA_FIGURE = `${JAVA.workers} Java workers, ${JAVA.jobMs} ms jobs`
const NO_OP = { jobs: 200_000, durationMs: 5000 }
const FIRST_FIGURE = "a new group's first job"
const DELAYED_JOBS = 1_000_000
const MB_PER_MIB = 2 ** 20 / 1e6

interface Options {
  readonly passes: readonly string[]
  readonly kafka: Address | null
  readonly bullmq: BullMq | null
  readonly concurrencies: readonly number[]
  readonly repeats: number
  /** The fraction of the full job counts. */
  readonly share: number
}

/** One sample of a figure on a system. */
interface Measurement {
  readonly name: string
  readonly system: string
  readonly unit: string
  readonly run: () => Promise<number>
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      passes: { type: 'string', default: PASSES.join() },
      kafka: { type: 'string' },
      bullmq: { type: 'string' },
      redis: { type: 'string' },
      concurrency: { type: 'string', default: '1,10,100' },
      repeats: { type: 'string' },
      quick: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const passes = values.passes.split(',')
  if (!passes.every(pass => PASSES.includes(pass))) throw new Error(`--passes takes ${PASSES.join(', ')}`)
  if ((values.bullmq === undefined) !== (values.redis === undefined)) throw new Error('give both --bullmq and --redis')
  return {
    passes,
    kafka: values.kafka === undefined ? null : addressOf('kafka', values.kafka),
    bullmq: values.bullmq === undefined ? null : new BullMq(values.bullmq, addressOf('redis', values.redis ?? '')),
    concurrencies: values.concurrency.split(',').map(text => count('concurrency', text)),
    repeats: count('repeats', values.repeats ?? (values.quick ? '1' : '3')),
    share: values.quick ? 0.1 : 1
  }
}

function addressOf(flag: string, text: string): Address {
  const [, host = '', port = ''] = /^(.+):(\d+)$/.exec(text) ?? []
  if (host === '') throw new Error(`--${flag} ${text}: give HOST:PORT`)
  return { host, port: Number(port) }
}

const noOpFigure = (concurrency: number): string => `no-op jobs, concurrency ${concurrency}`
const delayedFigure = (jobs: number): string => `memory for ${jobs.toLocaleString('en-US')} delayed jobs`

async function plan(options: Options, own: Address, main: string): Promise<Measurement[]> {
  const { passes, kafka, bullmq, share } = options
  const brokers = [{ system: STREAMBUS, address: own }, ...(kafka === null ? [] : [{ system: KAFKA, address: kafka }])]
  const onBrokers = (name: string, unit: string, measure: (address: Address) => Promise<number>): Measurement[] =>
    brokers.map(({ system, address }) => ({ name, system, unit, run: () => measure(address) }))
  const measurements: Measurement[] = []
  for (const concurrency of passes.includes('no-op') ? options.concurrencies : []) {
    const load = { concurrency, jobs: NO_OP.jobs * share, durationMs: NO_OP.durationMs * share }
    const figure = { name: noOpFigure(concurrency), unit: 'jobs/s' }
    measurements.push(...onBrokers(figure.name, figure.unit, address => noOpRate(address, load)))
    measurements.push({ ...figure, system: NO_PREFETCH, run: () => noOpRate(own, load, 0) })
    if (bullmq !== null) measurements.push({ ...figure, system: BULLMQ, run: () => bullmq.noOpRate(load) })
  }
  if (passes.includes('first')) measurements.push(...onBrokers(FIRST_FIGURE, 'ms', firstJobMs))
  if (passes.includes('java')) {
    const source = path.join(import.meta.dirname, 'Workers.java')
    const command = await javaCommand(source, [`${GROUP}:kafka-clients:4.3.1`, SLF4J])
    if (typeof command === 'string') throw new Error(`the java pass cannot run: ${command}`)
    const load = { ...JAVA, command, jobs: JAVA.jobs * share }
    measurements.push(...onBrokers(JAVA_FIGURE, 'jobs/s', address => javaRate(address, load)))
  }
  if (passes.includes('delayed')) {
    const jobs = DELAYED_JOBS * share
    measurements.push({ name: delayedFigure(jobs), system: STREAMBUS, unit: 'MB', run: () => delayedMb(main, jobs) })
  }
  return measurements
}

/** Measures the RSS growth from delayed jobs. Uses a new broker, because reuse of freed memory would hide it. */
async function delayedMb(main: string, jobs: number): Promise<number> {
  const broker = await BrokerProcess.start({ main })
  try {
    return await delayedGrowth(broker.address, jobs, () => broker.rssMib() * MB_PER_MIB)
  } finally {
    await broker.discard()
  }
}

function aimsOf({ concurrencies }: Options): Aim[] {
  return [
    { figure: JAVA_FIGURE, of: null, atLeast: (0.9 * JAVA.workers * 1000) / JAVA.jobMs },
    ...concurrencies.map(concurrency => ({ figure: noOpFigure(concurrency), of: BULLMQ, atLeast: 3 })),
    { figure: FIRST_FIGURE, of: null, atMost: 200 },
    { figure: delayedFigure(DELAYED_JOBS), of: null, atMost: 100 }
  ]
}

async function run(options: Options): Promise<void> {
  const { kafka, bullmq, repeats } = options
  await bullmq?.checkDurability()
  if (bullmq !== null) console.log(`BullMQ ${bullmq.version}`)
  const figures: Figures = new Map()
  const main = bundledCommand()
  const own = await BrokerProcess.start({ main })
  try {
    const measurements = await plan(options, own.address, main)
    // The warm-up also creates the coordinators' internal topics.
    const warmUp = { concurrency: 10, jobs: 50_000 * options.share, durationMs: NO_OP.durationMs }
    for (const address of kafka === null ? [own.address] : [own.address, kafka]) await noOpRate(address, warmUp)
    await bullmq?.noOpRate(warmUp)
    for (let repeat = 1; repeat <= repeats; repeat++) {
      for (const { run: measure, ...figure } of measurements) {
        const sample = await measure()
        console.error(`${repeat}/${repeats} ${figure.name}, ${figure.system}: ${Math.round(sample)} ${figure.unit}`)
        record(figures, figure, sample)
      }
    }
  } finally {
    await own.discard()
  }
  const measured = new Set([...figures.values()].map(({ system }) => system))
  const systems = [STREAMBUS, NO_PREFETCH, KAFKA, BULLMQ].filter(system => measured.has(system))
  console.log(`\n${markdown(figures, systems)}\n\n${formatVerdicts(figures, aimsOf(options))}`)
}

await runBench(HELP, readOptions, run)
