// `npm run bench clients`: the CPU cost of client accounting, and its memory and series during a flood of client ids.
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ApiSchema,
  decodeResponse,
  encodeRequestFrame,
  fetchApi,
  type Input,
  incrementalAlterConfigsApi,
  produceApi
} from '@streambus/protocol'
import { type CodecName, RecordBatchBuilder } from '@streambus/protocol/records'
import { median } from '../../tools/quantile.ts'
import { parseOptions } from '../../tools/script-options.ts'
import { seededBytes } from '../batch.ts'
import { BrokerProcess } from '../broker-process.ts'
import { runBench } from '../command-line.ts'
import { columns } from '../figures.ts'
import { createTopic } from '../topics.ts'
import { Caller } from '../wire-socket.ts'
import { Chance } from './chance.ts'
import { cpuSeconds } from './cpu-time.ts'
import { cellsOf, percent } from './report.ts'
import { SCRAPE_MS, scrape } from './scraper.ts'
import { spreadOf } from './spread.ts'

const HELP = `usage: npm run bench clients -- [options]

One broker serves two sets of 1,000 connections, each connection with its own client id. Only one set was opened with
metrics.clients.enabled=true. Rounds are interleaved (on off off on, or the reverse), and the paired ratios of CPU time
are printed. The median omits rare work, such as key sampling, so judge the total. Periodic work is charged to both
sets, so the idle broker's CPU time is added as its upper bound. Then one connection floods the broker with client ids.
Takes 135 s. The exit code does not depend on the result.

  --control  disables accounting for both sets; the intervals must then contain 0
  --quick    100 connections and a twentieth of the time, to check that the benchmark runs`

const TOPIC = 'clients'
const PARTITIONS = 10
const VERSION = 9
const LOAD_MS = 25_000
const FLOOD_STEP_MS = 5_000
const BROKER_RESOURCE = 4

interface Options {
  readonly isControl: boolean
  readonly clientCount: number
  readonly timeScale: number
}

interface Comparison {
  readonly cells: string[]
  /** The fraction of CPU time that accounting adds to the requests. */
  readonly added: number
  /** The share of a core that the broker used. */
  readonly busyShare: number
}

type Load = (clientId: string, index: number) => Buffer[]
type Sides = Readonly<Record<'on' | 'off', Caller[]>>

function frameOf<Req, Res>(api: ApiSchema<Req, Res>, clientId: string, body: Input<Req>, version = VERSION): Buffer[] {
  return [Buffer.concat(encodeRequestFrame({ api, version, correlationId: 0, clientId, body }))]
}

/** Half of the clients write to partition 0, so that its keys are sampled. */
function produceLoad(recordCount: number, codec: CodecName): Load {
  const builder = new RecordBatchBuilder()
  for (let i = 0; i < recordCount; i++)
    builder.append({ key: Buffer.from(`key-${i}`), value: seededBytes(100, i % 4), timestamp: Date.now() })
  const records = builder.build({ codec })
  return (clientId, index) => {
    const topicData = [{ name: TOPIC, partitionData: [{ index: index % 2 === 0 ? 0 : index % PARTITIONS, records }] }]
    return frameOf(produceApi, clientId, { transactionalId: null, acks: 1, timeoutMs: 30_000, topicData })
  }
}

const ONE_RECORD = produceLoad(1, 'none')
const LOADS: Readonly<Record<string, Load>> = {
  'produce one record of 100 B': ONE_RECORD,
  'produce 100 records, gzip': produceLoad(100, 'gzip'),
  'fetch 1 KiB': clientId => {
    const topics = [{ topic: TOPIC, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1024 }] }]
    return frameOf(fetchApi, clientId, { maxWaitMs: 0, minBytes: 1, topics })
  }
}

async function setAccounting({ address }: BrokerProcess, isEnabled: boolean): Promise<void> {
  const configs = [{ name: 'metrics.clients.enabled', configOperation: 0, value: String(isEnabled) }]
  const body = { resources: [{ resourceType: BROKER_RESOURCE, resourceName: '', configs }], validateOnly: false }
  const caller = await Caller.connect(address)
  const response = await caller.call(frameOf(incrementalAlterConfigsApi, 'bench', body, 1))
  await caller.close()
  const [result] = decodeResponse(incrementalAlterConfigsApi, 1, response).body.responses
  if (result?.errorCode !== 0) throw new Error(`the setting was rejected: ${result?.errorMessage}`)
}

/** Adds connections to both sides in small groups, so that neither side has a better memory layout. */
async function connect(broker: BrokerProcess, sides: Sides, { clientCount, isControl }: Options): Promise<void> {
  while (sides.on.length < clientCount) {
    for (const side of ['off', 'on'] as const) {
      await setAccounting(broker, side === 'on' && !isControl)
      for (let i = 0; i < 50; i++) {
        const caller = await Caller.connect(broker.address)
        const response = await caller.call(ONE_RECORD(`client-${sides[side].length}`, i))
        sides[side].push(caller)
        const result = decodeResponse(produceApi, VERSION, response).body.responses[0]?.partitionResponses[0]
        if (result?.errorCode !== 0) throw new Error(`Produce failed: ${result?.errorMessage}`)
      }
    }
  }
}

async function compare({ pid }: BrokerProcess, sides: Sides, load: Load, durationMs: number): Promise<Comparison> {
  const chance = new Chance(1)
  const frames = sides.on.map((_, index) => load(`client-${index}`, index))
  const [startedMs, startCpuSeconds] = [performance.now(), cpuSeconds(pid)]
  const blocks: Record<keyof Sides, number>[] = []
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    const [first, second] = chance.below(2) === 0 ? (['on', 'off'] as const) : (['off', 'on'] as const)
    const block = { on: 0, off: 0 }
    for (const side of [first, second, second, first]) {
      const before = cpuSeconds(pid)
      await Promise.all(sides[side].map((caller, index) => caller.call(frames[index] ?? [])))
      // The kernel updates a thread's CPU time when the thread stops running.
      await sleep(2)
      block[side] += ((cpuSeconds(pid) - before) * 1e6) / (2 * frames.length)
    }
    blocks.push(block)
  }
  const busyShare = ((cpuSeconds(pid) - startCpuSeconds) * 1000) / (performance.now() - startedMs)
  const warmBlocks = blocks.slice(Math.floor(blocks.length / 10))
  const typical = (side: keyof Sides): string => `${median(warmBlocks.map(block => block[side])).toFixed(1)} µs`
  const total = (side: keyof Sides): number => warmBlocks.reduce((sum, block) => sum + block[side], 0)
  const ratio = total('on') / total('off')
  const standardError = Math.hypot(...warmBlocks.map(({ on, off }) => on - ratio * off)) / total('off')
  const cells = [
    typical('off'),
    typical('on'),
    ...cellsOf(spreadOf([warmBlocks.map(({ on, off }) => on / off - 1)], chance)),
    `${percent(ratio - 1)} ± ${percent(1.96 * standardError)}`
  ]
  return { cells, added: ratio - 1, busyShare }
}

/** The share of a core that the broker uses without requests, including one scrape. */
async function idleShare({ pid, adminAddress }: BrokerProcess, durationMs: number): Promise<number> {
  await scrape(adminAddress)
  const before = cpuSeconds(pid)
  await sleep(durationMs)
  await scrape(adminAddress)
  return ((cpuSeconds(pid) - before) * 1000) / durationMs
}

async function flood(broker: BrokerProcess, caller: Caller, stepMs: number): Promise<string> {
  const rows = [['distinct ids', 'id length', 'RSS', 'heap used', 'client series', 'series of the earlier clients']]
  let idCount = 0
  for (const length of [0, 20, 20, 20, 32_000, 32_000, 32_000]) {
    const nextFrame = (): Buffer[] => ONE_RECORD(`flood-${idCount++}-`.padEnd(length, 'x'), 0)
    for (const endMs = performance.now() + (length === 0 ? 0 : stepMs); performance.now() < endMs;)
      await Promise.all(Array.from({ length: 100 }, () => caller.call(nextFrame())))
    const text = await scrape(broker.adminAddress)
    const heapMib = Math.round(Number(/^nodejs_heap_size_used_bytes (\S+)/m.exec(text)?.[1]) / 2 ** 20)
    const series = [/client_id="/g, /client_id="client-/g].map(pattern => text.match(pattern)?.length ?? 0)
    rows.push([idCount, length, `${broker.rssMib()} MiB`, `${heapMib} MiB`, ...series].map(String))
  }
  return columns(rows, new Set([0, 1, 2, 3, 4, 5]))
}

async function run(options: Options): Promise<void> {
  const { timeScale, clientCount } = options
  const environment = { STREAMBUS_MAX_CONNECTIONS_PER_IP: '5000', STREAMBUS_METRICS_CACHE_MS: '0' }
  const broker = await BrokerProcess.start({ environment })
  const sides: Sides = { on: [], off: [] }
  try {
    await createTopic(broker.address, TOPIC, PARTITIONS)
    await connect(broker, sides, options)
    const results = new Map<string, Comparison>()
    for (const [name, load] of Object.entries(LOADS))
      results.set(name, await compare(broker, sides, load, LOAD_MS * timeScale))
    const share = await idleShare(broker, SCRAPE_MS * timeScale)
    const titles = ['CPU time per request', 'off', 'on', 'median added', 'quartiles', '95 % interval', 'blocks']
    const rows = Array.from(results, ([name, each]) => [
      name,
      ...each.cells,
      percent(each.added + share / each.busyShare)
    ])
    console.log(columns([[...titles, 'total added (95 %)', 'with idle work'], ...rows], new Set([1, 2, 3, 6, 7, 8])))
    console.log(`\nidle broker: ${percent(share)} of a core with ${clientCount} clients\n`)
    console.log(await flood(broker, sides.on.at(-1) as Caller, FLOOD_STEP_MS * timeScale))
  } finally {
    await Promise.all([...sides.on, ...sides.off].map(caller => caller.close()))
    await broker.discard()
  }
}

function readOptions(): Options {
  const flag = { type: 'boolean', default: false } as const
  const { quick, control } = parseOptions(HELP, { options: { quick: flag, control: flag } }).values
  return { isControl: control, clientCount: quick ? 100 : 1_000, timeScale: quick ? 0.05 : 1 }
}

await runBench(HELP, readOptions, run)
