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
import { KAFKA, markdown, STREAMBUS } from '../kafka/aims.ts'
import { Client } from './client.ts'
import { Passes, type Plan } from './passes.ts'
import { type System, startFloor, startStreamBus } from './systems.ts'
import { formatTargetVerdicts, SHAPES, shapeOf } from './targets.ts'

const CHECKPOINT_SECONDS = 60
const HELP = `usage: npm run bench services -- [options]

Sends keyed 1 KiB records at a fixed rate to three brokers (replication factor 3, idempotent, acks=all) and reads them
with one consumer. Runs on all systems are interleaved. The floor, "bare Node", does the same I/O for the same clients,
and nothing else. A timing run is repeated up to twice if the virtual machine has stalled during it.
Needs Linux, Python with venv for librdkafka, and Java and Maven for the Java client.

  --passes A,B       default timing
                       timing  end-to-end latency, the brokers' CPU per record, and their peak resident memory
                       causes  the broker events that overlap the slowest 1 % of records, such as fsyncs and GC; one
                               long run per shape, on StreamBus only
                       counts  per record: system calls and fsyncs (perf, as root), inter-broker messages (TCP data
                               segments, from ss) and bytes allocated on the main thread's V8 heap; one run per shape
                       wire    TCP bytes per 100-byte record for a Java consumer of 2,000 mostly idle partitions
  --kafka HOST:PORT  a running Apache Kafka with three brokers on this machine
  --kafka-pids A,B   its process ids, without which its costs are unknown
  --checkout PATH    another installed checkout of StreamBus; repeatable
  --no-floor         skips bare Node
  --shapes A,B       partitions x records per second (default ${SHAPES.join()})
  --clients A,B      default librdkafka,java
  --seconds N        of a short run, after a lead-in of one second (default 6)
  --long-seconds N   of a long run (default 65, because a broker checkpoints every ${CHECKPOINT_SECONDS} s)
  --repeats N        of the timing pass (default 3)
  --warm-up N        seconds for each cluster, of which bare Node gets at most 16 (default 120)`

const SOURCES = path.join(import.meta.dirname, 'clients')
const CLIENTS: Readonly<Record<string, ClientCommand>> = {
  librdkafka: () => pythonCommand(path.join(SOURCES, 'librdkafka.py')),
  java: () => javaCommand(path.join(SOURCES, 'Client.java'), [`${GROUP}:kafka-clients:4.3.1`, SLF4J])
}
/** The order matters, because the later passes would raise the peak memory that the first pass reports. */
const PASSES = ['timing', 'causes', 'counts', 'wire'] as const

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
      repeats: { type: 'string', default: '3' },
      'warm-up': { type: 'string', default: '120' },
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
  return {
    passes,
    clients,
    kafka: values.kafka === undefined ? null : { ...kafka, bootstrap: values.kafka },
    checkouts,
    hasFloor: !values['no-floor'] && passes.some(pass => pass !== 'wire' && pass !== 'causes'),
    shapes: values.shapes.split(',').map(shapeOf),
    seconds: count('seconds', values.seconds),
    longSeconds: count('long-seconds', values['long-seconds']),
    repeats: count('repeats', values.repeats),
    warmUpSeconds: count('warm-up', values['warm-up'], 0)
  }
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
  if (figures.size > 0) {
    const names = systems.map(({ name }) => name)
    console.log(`\n${markdown(figures, names)}\n\n${formatTargetVerdicts(figures, options.clients)}`)
    if (options.kafka === null) console.log('The targets that are relative to Kafka need --kafka.')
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
