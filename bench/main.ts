// `npm run bench`: compares the throughput and latency of the broker with what bare Node reaches.
import fs from 'node:fs'
import { parseArgs } from 'node:util'
import { FULL as BESIDE } from './beside/loads.ts'
import { runBeside, wantsBeside } from './beside/measure.ts'
import { BrokerProcess } from './broker-process.ts'
import { count, runBench } from './command-line.ts'
import { type Figures, record, table } from './figures.ts'
import { runFootprint, wantsFootprint } from './footprint.ts'
import type { Machine } from './machine.ts'
import { FULL, QUICK, runSuite, type Sizes } from './suite.ts'
import { BrokerSystem, ceilingSystem, type System } from './systems.ts'

const HELP = `usage: npm run bench broker -- [options]

Compares the broker with a bare Node server, in one run and with the same client.
Every run verifies record counts, offsets and checksums.

  --quick                 a fifth of the bytes, one repeat
  --repeats N             default 3
  --only TEXT             only figures whose name contains TEXT, such as 'produce acks=all 1 KiB' or 'ready'
  --broker NAME=HOST:PORT also measures another broker, such as kafka=127.0.0.1:19092; may be repeated
  --no-own                do not start the broker of this repository
  --batch-bytes N         value bytes per batch, default 65536
  --in-flight N           in-flight requests per connection, default 5
  --json FILE             writes all samples

Broker settings come from the environment: STREAMBUS_LOG_FLUSH_INTERVAL_MESSAGES=… npm run bench
Data goes to the system's temporary directory, or to $STREAMBUS_BENCH_DIR.`

interface Options {
  readonly sizes: Sizes
  readonly only: string
  readonly brokers: readonly { name: string; host: string; port: number }[]
  readonly own: boolean
  readonly json: string | null
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      repeats: { type: 'string' },
      only: { type: 'string', default: '' },
      broker: { type: 'string', multiple: true, default: [] },
      'no-own': { type: 'boolean', default: false },
      'batch-bytes': { type: 'string' },
      'in-flight': { type: 'string' },
      json: { type: 'string' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const base = values.quick ? QUICK : FULL
  const sizes = {
    ...base,
    repeats: count('repeats', values.repeats ?? `${base.repeats}`),
    batchBytes: count('batch-bytes', values['batch-bytes'] ?? `${base.batchBytes}`),
    inFlight: count('in-flight', values['in-flight'] ?? `${base.inFlight}`)
  }
  return {
    sizes,
    only: values.only,
    brokers: values.broker.map(parseBroker),
    own: !values['no-own'],
    json: values.json ?? null
  }
}

function parseBroker(text: string): { name: string; host: string; port: number } {
  const match = /^([^=]+)=(.+):(\d+)$/.exec(text)
  if (match === null) throw new Error(`--broker ${text}: give NAME=HOST:PORT, such as kafka=127.0.0.1:19092`)
  return { name: match[1] ?? '', host: match[2] ?? '', port: Number(match[3]) }
}

async function measure(options: Options, progress: (line: string) => void): Promise<Figures> {
  const own = options.own
    ? await BrokerProcess.start({ environment: { STREAMBUS_LOG_SEGMENT_DELETE_DELAY_MS: '0' } })
    : null
  const systems: System[] = [
    await ceilingSystem('ceiling', { checksum: false, sync: false }, 'child'),
    await ceilingSystem('ceiling, synced', { checksum: true, sync: true }, 'child')
  ]
  if (own !== null) systems.push(new BrokerSystem('streambus', own.address))
  for (const { name, host, port } of options.brokers) systems.push(new BrokerSystem(name, { host, port }))
  try {
    const figures = await runSuite(systems, { sizes: options.sizes, only: options.only, progress })
    if (own !== null)
      record(figures, { name: 'resident memory after the load', system: 'streambus', unit: 'MiB' }, own.rssMib())
    return figures
  } finally {
    for (const system of systems) await system.close().catch(error => progress(`closing ${system.name}: ${error}`))
    await own?.stop()
  }
}

async function run(options: Options, machine: Machine): Promise<void> {
  const progress = (line: string): void => console.error(line)
  const figures = await measure(options, progress)
  if (options.own && wantsFootprint(options.only)) {
    await runFootprint(figures, options.sizes.repeats + 2, progress)
  }
  if (options.own && wantsBeside(options.only)) {
    const others = options.brokers.map(({ name, host, port }) => ({ name, address: { host, port }, watch: null }))
    const { sizes, only } = options
    await runBeside(others, { sizes: BESIDE, repeats: sizes.repeats, only, progress }, figures)
  }
  console.log(table(figures, 'ceiling'))
  if (options.json !== null)
    fs.writeFileSync(options.json, `${JSON.stringify({ machine, figures: [...figures.values()] }, null, 1)}\n`)
}

await runBench(HELP, readOptions, run)
