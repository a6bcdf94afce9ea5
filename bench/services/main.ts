// `npm run bench services`: latency and cost of small keyed records on three brokers, beside Kafka and bare Node.
import path from 'node:path'
import { parseArgs } from 'node:util'
import { type Cleanup, withCleanup } from '../../tests/faults/durability/cleanup.ts'
import {
  type ClientCommand,
  KAFKA as GROUP,
  javaCommand,
  pythonCommand,
  SLF4J
} from '../../tests/support/client-commands.ts'
import { count, runBench } from '../command-line.ts'
import { BARE, KAFKA, markdown, STREAMBUS } from '../kafka/aims.ts'
import { Client } from './client.ts'
import { Passes, type Plan } from './passes.ts'
import { type System, startFloor, startStreamBus } from './systems.ts'
import { formatTargetVerdicts, P99_LIMIT_MS, RATES, SHAPES, shapeOf } from './targets.ts'

const SYSTEMS = ['streambus', 'checkouts', 'kafka', 'floor'] as const
const CHECKPOINT_SECONDS = 60
const HELP = `usage: npm run bench services -- [options]

Sends keyed 1 KiB records at a fixed rate to three brokers (replication factor 3, idempotent, acks=all) and reads them
with one consumer. Runs on all systems are interleaved. The floor, "bare Node", does the same I/O and nothing else;
its producer has librdkafka's limits: one partition per request, and five requests in flight per broker.
Needs Linux, Python with venv for librdkafka, and Java and Maven for the Java client.

  --passes A,B       default timing
                       timing  end-to-end latency, the brokers' CPU per record, and their peak resident memory
                       rate    the highest rate with p99 under ${P99_LIMIT_MS} ms: short runs bisect --rates, and
                               long runs step down from that result until one passes
                       causes  the broker events that overlap the slowest 1 % of records, such as fsyncs and GC; one
                               long run per shape, on StreamBus only
                       counts  per record: system calls and fsyncs (perf, as root), inter-broker messages (TCP data
                               segments, from ss) and bytes allocated on the main thread's V8 heap; one run per shape
                       wire    TCP bytes per 100-byte record for a Java consumer of 2,000 mostly idle partitions
  --kafka HOST:PORT  a running Apache Kafka with three brokers on this machine
  --kafka-pids A,B   its process ids, without which its costs are unknown
  --checkout PATH    another installed checkout of StreamBus; repeatable; the targets compare with the first
  --no-floor         skips bare Node
  --shapes A,B       partitions x records per second (default ${SHAPES.join()})
  --clients A,B      default librdkafka,java
  --seconds N        of a short run, after a lead-in of one second (default 6)
  --long-seconds N   of a long run (default 65, because a broker checkpoints every ${CHECKPOINT_SECONDS} s)
  --partitions A,B   of the rate pass (default 30,300)
  --rates A,B        of the rate pass (default ${RATES.slice(0, 5).join()} and so on, up to ${RATES.at(-1)})
  --confirm A,B      the systems that get long runs in the rate pass, or none (default ${SYSTEMS.join()})
  --repeats N        of the timing pass (default 3)
  --warm-up N        seconds for each cluster, of which bare Node gets at most 16 (default 60)`

const SOURCES = path.join(import.meta.dirname, 'clients')
const CLIENTS: Readonly<Record<string, ClientCommand>> = {
  librdkafka: () => pythonCommand(path.join(SOURCES, 'librdkafka.py')),
  java: () => javaCommand(path.join(SOURCES, 'Client.java'), [`${GROUP}:kafka-clients:4.3.1`, SLF4J])
}
/** The order matters, because the later passes would raise the peak memory that the first pass reports. */
const PASSES = ['timing', 'rate', 'causes', 'counts', 'wire'] as const

interface Options extends Plan {
  readonly passes: readonly (typeof PASSES)[number][]
  readonly clients: readonly string[]
  readonly kafka: System | null
  readonly checkouts: readonly string[]
  readonly hasFloor: boolean
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      passes: { type: 'string', default: 'timing' },
      kafka: { type: 'string' },
      'kafka-pids': { type: 'string' },
      checkout: { type: 'string', multiple: true, default: [] },
      'no-floor': { type: 'boolean', default: false },
      shapes: { type: 'string', default: SHAPES.join() },
      clients: { type: 'string', default: Object.keys(CLIENTS).join() },
      seconds: { type: 'string', default: '6' },
      'long-seconds': { type: 'string', default: '65' },
      partitions: { type: 'string', default: '30,300' },
      rates: { type: 'string', default: RATES.join() },
      confirm: { type: 'string', default: SYSTEMS.join() },
      repeats: { type: 'string', default: '3' },
      'warm-up': { type: 'string', default: '60' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const passes = chosen('passes', values.passes, PASSES)
  const clients = chosen('clients', values.clients, Object.keys(CLIENTS))
  if (passes.includes('wire') && !clients.includes('java')) throw new Error('the wire pass needs the java client')
  const pids = values['kafka-pids']?.split(',').map(pid => count('kafka-pids', pid)) ?? []
  if (values.kafka === undefined && pids.length > 0) throw new Error('--kafka-pids needs --kafka')
  const kafka = { name: KAFKA, pids, inspectorPorts: [], close: async () => {} }
  const checkouts = values.checkout.map(checkout => path.resolve(checkout))
  const names = { streambus: [STREAMBUS], checkouts, kafka: [KAFKA], floor: [BARE], none: [] }
  const partitions = ascending('partitions', values.partitions)
  return {
    passes,
    clients,
    kafka: values.kafka === undefined ? null : { ...kafka, bootstrap: values.kafka },
    checkouts,
    hasFloor: !values['no-floor'] && passes.some(pass => pass !== 'wire' && pass !== 'causes'),
    shapes: values.shapes.split(',').map(shapeOf),
    seconds: count('seconds', values.seconds),
    longSeconds: count('long-seconds', values['long-seconds']),
    partitions: passes.includes('rate') ? partitions : [],
    rates: ascending('rates', values.rates),
    confirmed: chosen('confirm', values.confirm, [...SYSTEMS, 'none'] as const).flatMap(kind => names[kind]),
    repeats: count('repeats', values.repeats),
    warmUpSeconds: values['warm-up'] === '0' ? 0 : count('warm-up', values['warm-up'])
  }
}

function ascending(flag: string, text: string): number[] {
  return [...new Set(text.split(',').map(each => count(flag, each)))].sort((a, b) => a - b)
}

function chosen<T extends string>(flag: string, text: string, choices: readonly T[]): T[] {
  const names = text.split(',')
  const unknown = names.find(name => !choices.includes(name as T))
  if (unknown !== undefined) throw new Error(`--${flag} ${unknown}: choose from ${choices.join(', ')}`)
  return choices.filter(choice => names.includes(choice))
}

async function clientOf(name: string): Promise<Client> {
  const command = (await CLIENTS[name]?.()) ?? 'unknown'
  if (typeof command === 'string') throw new Error(`the ${name} client cannot run: ${command}`)
  return new Client(name, command)
}

function report(options: Options, { figures, failures }: Passes, systems: readonly System[]): void {
  const [baseline] = options.checkouts
  if (figures.size > 0) {
    const names = systems.map(({ name }) => name)
    console.log(`\n${markdown(figures, names)}\n\n${formatTargetVerdicts(figures, { ...options, baseline })}`)
    if (options.kafka === null) console.log('The targets that are relative to Kafka need --kafka.')
    if (baseline === undefined) console.log('The targets that are relative to an earlier version need --checkout.')
  }
  if (options.passes.includes('rate')) {
    console.log(`A rate of 0 means under ${options.rates[0]}/s. No rate above ${options.rates.at(-1)}/s was tried.`)
  }
  if (options.longSeconds <= CHECKPOINT_SECONDS) console.log('The long runs may have missed the checkpoint.')
  if (failures > 0) console.log(`${failures} runs failed and are missing from the figures.`)
}

async function measure(options: Options, cleanup: Cleanup): Promise<void> {
  const clients = await Promise.all(options.clients.map(clientOf))
  const systems = options.kafka === null ? [] : [options.kafka]
  const add = (system: System): void => {
    cleanup.add(system.name, () => system.close())
    systems.push(system)
  }
  add(await startStreamBus(STREAMBUS))
  for (const checkout of options.checkouts) add(await startStreamBus(checkout, checkout))
  if (options.hasFloor) add(await startFloor())
  const passes = new Passes(options, systems, clients)
  cleanup.add('clients and topics', () => passes.close())
  // Registered last, so that it runs first, also after an interrupt.
  cleanup.add('figures', () => report(options, passes, systems))
  if (options.passes.some(pass => pass !== 'wire')) await passes.warmUp()
  for (const pass of options.passes) await passes[pass]()
  if (passes.failures > 0) process.exitCode = 1
}

await runBench(HELP, readOptions, options => withCleanup(cleanup => measure(options, cleanup)))
