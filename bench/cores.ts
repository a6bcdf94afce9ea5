// Measures whether checking batches in a second thread would relieve the event loop (`npm run bench cores`).
import { isMainThread, parentPort, Worker } from 'node:worker_threads'
import { type BatchRules, validateBatch } from '@streambus/protocol/records'
import { median } from '../tools/quantile.ts'
import { parseOptions } from '../tools/script-options.ts'
import { batchShape, buildBatch } from './batch.ts'
import { columns } from './figures.ts'
import { machineLine, readMachine } from './machine.ts'

const USAGE = `usage: npm run bench cores

Takes no options. Prints the event loop time and the latency per batch, with and without a worker thread.`

parseOptions(USAGE, {})

const SHAPES = [
  { recordBytes: 100, batchBytes: 16_384 },
  { recordBytes: 100, batchBytes: 1_000_000 },
  { recordBytes: 1_024, batchBytes: 16_384 },
  { recordBytes: 1_024, batchBytes: 1_000_000 }
] as const
const ROUNDS = 9
const ROUND_BYTES = 200_000_000
const BATCHES_MAX = 4_000
/** The number of in-flight requests of one busy producer. */
const IN_FLIGHT = 5

const RULES: BatchRules = {
  maxMessageBytes: 2_000_000,
  isCompacted: false,
  timestampType: 'CreateTime',
  nowMs: Date.now(),
  timestampBeforeMaxMs: Number.MAX_SAFE_INTEGER,
  timestampAfterMaxMs: Number.MAX_SAFE_INTEGER,
  apiVersion: 9,
  checkRecords: true,
  targetCodec: 'producer',
  decompressedBytesMax: 2 ** 26
}

interface Cost {
  /** The CPU time of the event loop thread. */
  readonly loopUs: number
  /** The latency of checking one batch. */
  readonly waitedUs: number
}

function loopCpuUs(): number {
  const { user, system } = process.threadCpuUsage()
  return user + system
}

function checkOnEventLoop(batch: Buffer, count: number): Cost {
  const [cpuUs, beganMs] = [loopCpuUs(), performance.now()]
  for (let i = 0; i < count; i++) validateBatch(batch, 0, batch.length, RULES)
  return { loopUs: (loopCpuUs() - cpuUs) / count, waitedUs: ((performance.now() - beganMs) * 1_000) / count }
}

/** The batch is already in shared memory, so only a small request and response pass between the threads. */
async function checkInWorker(worker: Worker, sizeBytes: number, count: number): Promise<Cost> {
  const waits: number[] = []
  const sentMs: number[] = []
  const cpuUs = loopCpuUs()
  let sent = 0
  const sendNext = (): void => {
    if (sent++ >= count) return
    sentMs.push(performance.now())
    worker.postMessage(sizeBytes)
  }
  await new Promise<void>(resolve => {
    worker.on('message', () => {
      waits.push((performance.now() - (sentMs[waits.length] as number)) * 1_000)
      if (waits.length === count) resolve()
      else sendNext()
    })
    for (let i = 0; i < IN_FLIGHT; i++) sendNext()
  })
  worker.removeAllListeners('message')
  return { loopUs: (loopCpuUs() - cpuUs) / count, waitedUs: median(waits) }
}

async function main(): Promise<void> {
  console.log(machineLine(readMachine()))
  const rows: string[][] = []
  for (const { recordBytes, batchBytes } of SHAPES) {
    const built = buildBatch(batchShape(recordBytes, batchBytes), 1)
    const shared = new SharedArrayBuffer(built.length)
    const batch = Buffer.from(shared)
    batch.set(built)
    const worker = new Worker(new URL(import.meta.url))
    worker.postMessage(shared)
    const count = Math.min(BATCHES_MAX, Math.ceil(ROUND_BYTES / batch.length))
    const costs: { here: Cost; elsewhere: Cost }[] = []
    for (let round = 0; round < ROUNDS; round++) {
      costs.push({ here: checkOnEventLoop(batch, count), elsewhere: await checkInWorker(worker, batch.length, count) })
    }
    await worker.terminate()
    const middle = (of: (cost: (typeof costs)[number]) => number): string => median(costs.map(of)).toFixed(1)
    rows.push([
      `${recordBytes} B`,
      `${batch.length}`,
      middle(cost => cost.here.loopUs),
      middle(cost => cost.elsewhere.loopUs),
      middle(cost => cost.here.waitedUs),
      middle(cost => cost.elsewhere.waitedUs)
    ])
  }
  const head = [
    'records',
    'batch, B',
    'here: loop, µs',
    'other thread: loop, µs',
    'here: until done, µs',
    'other: until done, µs'
  ]
  console.log(columns([head, ...rows], new Set([1, 2, 3, 4, 5])))
}

function work(): void {
  let batch: Buffer | null = null
  parentPort?.on('message', (message: SharedArrayBuffer | number) => {
    if (typeof message !== 'number') batch = Buffer.from(message)
    else if (batch !== null) parentPort?.postMessage(validateBatch(batch, 0, batch.length, RULES).maxTimestamp)
  })
}

if (isMainThread) await main()
else work()
