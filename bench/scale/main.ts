// `npm run bench scale`: end-to-end latency while a cluster under load grows from three brokers to five, and back.
import { execFile } from 'node:child_process'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs, promisify } from 'node:util'
import { describeBalanceApi } from '@streambus/protocol'
import { type Cleanup, withCleanup } from '../../tests/faults/durability/cleanup.ts'
import { pythonCommand } from '../../tests/support/client-commands.ts'
import { bootstrapOf, discardBrokers, startBrokers, startMember } from '../broker-cluster.ts'
import type { BrokerProcess } from '../broker-process.ts'
import { count, runBench } from '../command-line.ts'
import { bundledCommand } from '../footprint.ts'
import { LineProcess } from '../services/client.ts'
import { requestOnce } from '../topics.ts'
import { formatPhases, type Phase, type ReceivedRecord, verifyRecords } from './report.ts'

const HELP = `usage: npm run bench scale -- [options]

Sends 1 KiB records at a fixed rate to three brokers (librdkafka, replication factor 3, idempotent, acks=all) and reads
them with one consumer. Meanwhile it starts two more brokers, waits for balancing, and decommissions them again. Fails
if a write fails, or if a record is lost, duplicated or reordered. Needs Linux, and Python with venv.

  --partitions N  default 30
  --rate N        records per second (default 500)
  --seconds N     of each phase in which the cluster does not change (default 20)
  --warm-up N     seconds (default 30)`

const TOPIC = 'scale'
const NEW_IDS = [4, 5]
const POLL_MS = 1_000
const PHASE_MS_MAX = 900_000

type Options = Readonly<Record<'partitions' | 'rate' | 'seconds' | 'warmUpSeconds', number>>

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      partitions: { type: 'string', default: '30' },
      rate: { type: 'string', default: '500' },
      seconds: { type: 'string', default: '20' },
      'warm-up': { type: 'string', default: '30' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  return {
    partitions: count('partitions', values.partitions),
    rate: count('rate', values.rate),
    seconds: count('seconds', values.seconds),
    warmUpSeconds: count('warm-up', values['warm-up'])
  }
}

/** The system's monotonic clock, which the clients read too. */
function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6
}

/** Waits until the cluster has `size` brokers and is balanced, and prints their load. */
async function untilBalanced({ address }: BrokerProcess, size: number): Promise<void> {
  for (const deadlineMs = nowMs() + PHASE_MS_MAX; ; await sleep(POLL_MS)) {
    const { state, message, brokers } = await requestOnce(address, describeBalanceApi, 0, {})
    const loads = brokers.map(({ replicas, leaders }) => `${replicas}/${leaders}`)
    if (state === 'balanced' && loads.length === size) return console.log(`replicas/leaders: ${loads.join(' ')}`)
    if (nowMs() > deadlineMs) throw new Error(`the cluster is not balanced over ${size} brokers: ${message}`)
  }
}

/** Stops a client and returns its report. Throws if the client has seen an error. */
async function reportOf<T>(client: LineProcess, line = ''): Promise<T> {
  const report = JSON.parse(await client.request(line)) as T & { readonly errors: readonly string[] }
  if (report.errors.length > 0) throw new Error(`${report.errors.length} client errors, the first: ${report.errors[0]}`)
  return report
}

async function measure({ partitions, rate, seconds, warmUpSeconds }: Options, cleanup: Cleanup): Promise<void> {
  const python = await pythonCommand(path.join(import.meta.dirname, 'client.py'))
  if (typeof python === 'string') throw new Error(`the librdkafka client cannot run: ${python}`)
  const main = bundledCommand()
  const brokers = await startBrokers(() => ({ main }))
  cleanup.add('brokers', () => discardBrokers(brokers))
  const [seed, bootstrap] = [brokers[0] as BrokerProcess, bootstrapOf(brokers)]
  const cli = (command: string): Promise<unknown> =>
    promisify(execFile)(process.execPath, [main, '-b', bootstrap, ...command.split(' ')], { timeout: PHASE_MS_MAX })
  const startClient = async (role: string): Promise<LineProcess> => {
    const client = new LineProcess([...python, role, bootstrap, TOPIC, String(partitions), String(rate)])
    cleanup.add(role, () => client.kill())
    await client.read()
    return client
  }
  const phases: Phase[] = []
  const phase = async (name: string, run = () => sleep(seconds * 1000)): Promise<void> => {
    const startMs = nowMs()
    await run()
    phases.push({ name, startMs, endMs: nowMs() })
  }

  await cli(`topic create ${TOPIC} --partitions ${partitions} --replication-factor 3`)
  const [consumer, producer] = [await startClient('consume'), await startClient('produce')]
  await sleep(warmUpSeconds * 1000)
  await phase('three brokers')
  await phase('growing', async () => {
    await phase('growing: startup only', async () => {
      for (const id of NEW_IDS) brokers.push(await startMember(id, { main }, seed))
    })
    await phase('growing: balancing only', () => untilBalanced(seed, brokers.length))
  })
  await phase('five brokers')
  await phase('shrinking', async () => {
    await cli(`cluster leave ${NEW_IDS.join()} --strict --yes`)
    await untilBalanced(seed, brokers.length - NEW_IDS.length)
  })
  await phase('three brokers again')

  const { count: sentCount } = await reportOf<{ count: number }>(producer)
  const { records } = await reportOf<{ records: ReceivedRecord[] }>(consumer, String(sentCount))
  verifyRecords(records, sentCount, partitions)
  console.log(
    `\n${formatPhases(records, phases)}\n\nNo write failed, and all ${sentCount} records arrived once, in order.`
  )
}

await runBench(HELP, readOptions, options => withCleanup(cleanup => measure(options, cleanup)))
