// `npm run test:long soak`: three brokers under a steady load must stay flat in memory and file descriptors.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { environmentOf } from '@streambus/testkit'
import { bootstrapOf, discardBrokers, startBrokers } from '../../../bench/broker-cluster.ts'
import type { BrokerProcess } from '../../../bench/broker-process.ts'
import { bundledCommand } from '../../../bench/footprint.ts'
import { machineLine, readMachine } from '../../../bench/machine.ts'
import { temporaryDirectory } from '../../../bench/temporary-directory.ts'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { eventually } from '../../../tools/wait.ts'
import { Cleanup } from '../../faults/durability/cleanup.ts'
import { CRITERIA, DISK_BYTES_MAX, evaluateSoak, type Sample } from './judge.ts'
import { progressLine, takeSample } from './sample.ts'
import { Workload } from './workload.ts'

const USAGE = `usage: npm run test:long soak -- [options]

Runs three brokers with keyed 1 KiB records on 30 partitions, size and time retention, a compacted topic and
transactions. Consumers verify every record.

  --minutes N  default 60
  --rate N     records per second (default: half of the maximum, which is measured first)
  --brief      verifies only the records, for a run that is too short for the criteria below

${CRITERIA}`

const SETTINGS = {
  'log.retention.check.interval.ms': 2000,
  'log.cleaner.backoff.ms': 2000,
  'offsets.topic.segment.bytes': 2 ** 20,
  'transaction.state.log.segment.bytes': 2 ** 20
}
const SAMPLE_MS = 10_000
const CALIBRATION = { warmUpMs: 5000, measuredMs: 15_000 }
const FILL_MS_MAX = 600_000
const PROBLEMS_PRINTED_MAX = 20

const { values } = parseOptions(USAGE, {
  options: { minutes: { type: 'string', default: '60' }, rate: { type: 'string' }, brief: { type: 'boolean' } }
})
const minutes = Number(values.minutes)
let rate = Number(values.rate ?? 1)
if (![minutes, rate].every(value => Number.isFinite(value) && value > 0)) {
  exitWithUsage(USAGE, '--minutes and --rate must be positive numbers')
}

const directory = temporaryDirectory('soak')
const samples: Sample[] = []
let problemCount = 0
let isComplete = false
const cleanup = new Cleanup()
cleanup.onSignals()
await new Promise<void>((resolve, reject) => {
  process.on('unhandledRejection', reject)
  run().then(resolve, reject)
}).catch((error: Error) => report(error.message))
await cleanup.run()
process.exit(process.exitCode ?? 1)

async function run(): Promise<void> {
  console.log(`${machineLine(readMachine())}\nthe brokers' logs and the samples are in ${directory}`)
  const main = bundledCommand()
  const brokers = await startBrokers(nodeId => ({
    main,
    environment: environmentOf(SETTINGS),
    onOutput: text => fs.appendFileSync(path.join(directory, `broker-${nodeId}.log`), text)
  }))
  // After a failed verification, the data stays for inspection.
  cleanup.add('brokers', async () => {
    if (problemCount === 0) return discardBrokers(brokers)
    await Promise.all(brokers.map(broker => broker.kill()))
    console.log(`the brokers' data is in ${brokers.map(broker => broker.directory).join(', ')}`)
  })
  cleanup.add('summary', printSummary)
  const workload = new Workload(bootstrapOf(brokers), report)
  await workload.start()
  if (values.rate === undefined) rate = Math.round((await measureMaximumRate(workload)) / 2)
  if (!values.brief) await fillLogs(workload)
  workload.rate = rate
  console.log(`running ${rate} records/s for ${minutes} minutes`)
  await monitor(brokers, workload)
  await workload.finish()
  isComplete = true
}

async function measureMaximumRate(workload: Workload): Promise<number> {
  workload.rate = Number.MAX_SAFE_INTEGER
  await sleep(CALIBRATION.warmUpMs)
  const [records, startMs] = [workload.service.consumed, performance.now()]
  await sleep(CALIBRATION.measuredMs)
  const maximum = Math.round(((workload.service.consumed - records) * 1000) / (performance.now() - startMs))
  console.log(`the maximum rate is ${maximum} records/s`)
  return maximum
}

/** Writes until size retention begins. Before that, segments, file descriptors and memory are expected to grow. */
async function fillLogs(workload: Workload): Promise<void> {
  workload.rate = Number.MAX_SAFE_INTEGER
  await eventually(async () => {
    await sleep(1000)
    if ((await workload.logStartOffset('service')) <= 0) throw new Error('size retention does not begin')
  }, FILL_MS_MAX)
}

async function monitor(brokers: readonly BrokerProcess[], workload: Workload): Promise<void> {
  const startMs = performance.now()
  const first = await takeSample(brokers, workload, 0)
  samples.push(first)
  let printed = first
  for (let dueMs = SAMPLE_MS; dueMs <= minutes * 60_000; dueMs += SAMPLE_MS) {
    await sleep(Math.max(0, startMs + dueMs - performance.now()))
    const exited = brokers.findIndex(broker => !broker.isRunning)
    if (exited >= 0) throw new Error(`broker ${exited + 1} has exited`)
    const sample = await takeSample(brokers, workload, (performance.now() - startMs) / 1000).catch((error: Error) =>
      report(`sampling failed: ${error.message}`)
    )
    if (sample === undefined) continue
    samples.push(sample)
    fs.appendFileSync(path.join(directory, 'samples.jsonl'), `${JSON.stringify(sample)}\n`)
    if (sample.diskBytes > DISK_BYTES_MAX) throw new Error('the brokers use too much disk space')
    if (dueMs % 60_000 !== 0) continue
    console.log(progressLine(first, printed, sample))
    printed = sample
  }
}

/** Prints a problem, except after a signal, when errors are only consequences of the shutdown. */
function report(problem: string): undefined {
  if (cleanup.isOver || ++problemCount > PROBLEMS_PRINTED_MAX) return
  console.log(`${new Date().toISOString()} PROBLEM: ${problem}`)
}

function printSummary(): void {
  const { seconds = 0, records = 0 } = samples.at(-1) ?? {}
  const checks = [
    { isPassed: isComplete, text: `ran ${(seconds / 60).toFixed(1)} of ${minutes} minutes` },
    { isPassed: problemCount === 0 && records > 0, text: `${records} records verified, ${problemCount} problems` },
    ...(values.brief ? [] : evaluateSoak(samples, rate))
  ]
  if (values.brief) console.log('SKIPPED the checks of resources, rate, elections, retention and compaction')
  for (const { isPassed, text } of checks) console.log(`${isPassed ? 'ok  ' : 'FAIL'} ${text}`)
  const isPassed = checks.every(each => each.isPassed)
  console.log(cleanup.isOver ? 'INTERRUPTED' : isPassed ? 'PASSED' : 'FAILED')
  process.exitCode = isPassed ? 0 : 1
}
