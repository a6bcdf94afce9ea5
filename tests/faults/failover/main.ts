// Brokers of a cluster fail in several ways while real clients write (`npm run test:long failover`).
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type ClusterBroker,
  createTopics,
  SeededPrng,
  startCluster,
  type TestCluster,
  tempDir
} from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { Cleanup } from '../durability/cleanup.ts'
import type { Fault } from './fault.ts'
import { FAULTS, type Kind } from './faults.ts'
import { longestGap, WaitTimes, waitedAfter } from './figures.ts'
import { verifyTopic } from './judge.ts'
import { inOwnNetwork } from './network.ts'
import { allInSync, clientOf, partitionsOf } from './partitions.ts'
import { WRITERS, Writer } from './writer.ts'

const PARTITIONS = 3
const RATE = 300
/** Time for the clients to recover. After a full outage they need longer, because their reconnect backoff has grown. */
const SETTLE_MS = 300
const SETTLE_AFTER_ALL_MS = 3_000
const AFTER_ALL: ReadonlySet<string> = new Set(['kill-all', 'power'])
/**
 * The minimum time between two faults of one broker. librdkafka's reconnect backoff grows up to 10 s, and resets only
 * after 10 s without a reconnect. More frequent faults would measure that backoff.
 */
const REST_MS = 15_000

const USAGE = `usage: npm run test:long failover -- [options]

Reports the longest gap between acknowledgements, and lost records. Network, disk and power faults need Linux and root.

  --client NAME  repeatable; of ${Object.keys(WRITERS).join(', ')} (default: all)
  --how FAULT    ${Object.keys(FAULTS).join(', ')} (default kill)
  --times N      the number of faults (default 1000)
  --minutes N    stops after N minutes at the latest
  --seed N       the random seed (default: from the clock)
  --logs FOLDER  writes the brokers' logs there
  --verbose      prints each step`

const { values } = parseOptions(USAGE, {
  options: {
    client: { type: 'string', multiple: true, default: Object.keys(WRITERS) },
    how: { type: 'string', default: 'kill' },
    times: { type: 'string', default: '1000' },
    minutes: { type: 'string', default: 'Infinity' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) },
    logs: { type: 'string' },
    verbose: { type: 'boolean', default: false }
  }
})
const kind = FAULTS[values.how]
const [times, seed] = [Number(values.times), Number(values.seed)]
const untilMs = performance.now() + Number(values.minutes) * 60_000
if (
  kind === undefined ||
  !values.client.every(name => name in WRITERS) ||
  !Number.isSafeInteger(times + seed) ||
  !(untilMs > 0)
)
  exitWithUsage(USAGE)

const cleanup = new Cleanup()
cleanup.onSignals()
const isRight = await main(kind).catch(error => {
  console.error(error)
  return false
})
await cleanup.run()
process.exit(isRight ? 0 : 1)

interface Run {
  readonly directory: string
  readonly fault: Fault
  readonly cluster: TestCluster
  readonly client: ClusterClient
  readonly writers: ReadonlyMap<string, Writer>
  readonly prng: SeededPrng
}

async function main({ needsNetwork, prepare }: Kind): Promise<boolean> {
  const commands = new Map<string, readonly string[]>()
  for (const name of values.client) {
    const command = await WRITERS[name]?.command()
    if (typeof command === 'string' || command === undefined) console.log(`${name}: SKIPPED, ${command}`)
    else commands.set(name, command)
  }
  if (needsNetwork === true) await inOwnNetwork(cleanup)
  const directory = tempDir('failover')
  cleanup.add('files', () => directory.remove())
  const fault = await prepare(cleanup, { directory: directory.path, onOutput: appendBrokerLog })
  const cluster =
    fault.cluster ??
    (await startCluster(3, {
      dataDir: directory.path,
      config: { 'log.level': values.logs === undefined ? 'error' : 'info' },
      own: nodeId => ({ ...fault.own?.(nodeId), onOutput: text => appendBrokerLog(nodeId, text) })
    }))
  cleanup.add('brokers', () => cluster.kill())
  const client = clientOf(cluster.bootstrap)
  cleanup.add('client', () => client.close())
  const writers = new Map<string, Writer>()
  for (const [name, command] of commands) {
    await createTopics(cluster.bootstrap, { [name]: { partitions: PARTITIONS } })
    const to = { bootstrap: cluster.bootstrap, topic: name, partitions: PARTITIONS, rate: RATE }
    // Every second client runs in broker 1's network namespace, and shares its network partitions.
    const launcher = writers.size % 2 === 1 ? (fault.beside?.(1) ?? []) : []
    const writer = new Writer([...launcher, ...command], to, path.join(directory.path, name))
    await writer.begun(PARTITIONS)
    writers.set(name, writer)
  }
  console.log(`${values.how} ${times} times, --seed ${seed}`)
  const run = { directory: directory.path, fault, cluster, client, writers, prng: new SeededPrng(seed) }
  await injectFaults(run)
  await fault.finish?.(() => untilRecovered(run))
  return verifyTopics(run)
}

async function injectFaults(run: Run): Promise<void> {
  const { cluster, writers, prng } = run
  const longest = new WaitTimes('longest gap between acknowledgements')
  const afterwards = new WaitTimes('and of it after all was as before')
  const endedMs = new Map<number, number>()
  for (let i = 0; i < times && performance.now() < untilMs; i++) {
    await untilRecovered(run)
    await sleep(SETTLE_MS + prng.below(SETTLE_MS))
    const broker = await nextVictim(run, endedMs)
    const counted = await countedPartitions(run, broker.nodeId)
    const beganMs = Date.now()
    say(`broker ${broker.nodeId}`)
    const directory = path.join(run.directory, String(broker.nodeId))
    const healedMs = await run.fault.strike({ cluster, broker, directory, prng, say })
    endedMs.set(broker.nodeId, Date.now())
    await untilRecovered(run)
    await sleep(AFTER_ALL.has(values.how) ? SETTLE_AFTER_ALL_MS : SETTLE_MS)
    for (const [name, writer] of writers) {
      const gaps = writer.gaps.filter(({ partition }) => counted.get(name)?.has(partition))
      longest.note(name, longestGap(gaps, beganMs))
      if (healedMs !== null) afterwards.note(name, waitedAfter(gaps, healedMs))
      say(`${name}: ${longestGap(gaps, beganMs)} ms`)
    }
    if ((i + 1) % 10 !== 0 && i + 1 !== times) continue
    const lines = [longest.line(), afterwards.line()].filter(line => line !== null)
    for (const line of lines) console.log(`${i + 1}: ${line}`)
  }
}

/** Waits until every partition has a full ISR and has acknowledged a new write. */
async function untilRecovered({ client, writers }: Run): Promise<void> {
  const sinceMs = Date.now()
  for (const [name, writer] of writers) {
    await allInSync(client, name)
    await writer.goesOnSince(sinceMs)
  }
}

/** Excludes the partitions that a paused broker leads: requests to it wait for the client's own timeout. */
async function countedPartitions({ client, writers }: Run, nodeId: number): Promise<Map<string, ReadonlySet<number>>> {
  const counted = new Map<string, ReadonlySet<number>>()
  for (const name of writers.keys()) {
    const leaders = (await partitionsOf(client, name)).map(({ leader }) => leader)
    const isCounted = (at: number): boolean => values.how !== 'pause' || leaders[at] !== nodeId
    counted.set(name, new Set([...leaders.keys()].filter(isCounted)))
  }
  return counted
}

async function verifyTopics({ client, writers }: Run): Promise<boolean> {
  let hasPassed = true
  for (const [name, writer] of writers) {
    const acknowledged = await writer.end()
    const { lost, doubled, outOfOrder } = await verifyTopic(
      client,
      { topic: name, partitions: PARTITIONS },
      acknowledged
    )
    const isExact = doubled + outOfOrder === 0 || WRITERS[name]?.isIdempotent === false
    if (lost > 0 || !isExact || writer.failures.length > 0) hasPassed = false
    const found = `${lost} lost, ${doubled} doubled, ${outOfOrder} out of order`
    const failed = writer.failures.length === 0 ? '' : `, ${writer.failures.length} given up: ${writer.failures[0]}`
    console.log(`${name}: ${acknowledged.length} acknowledged, ${found}${failed}`)
  }
  return hasPassed
}

async function nextVictim({ cluster, prng }: Run, endedMs: ReadonlyMap<number, number>): Promise<ClusterBroker> {
  for (;;) {
    // Broker 1 has no broker to join, so it would create a new cluster on an empty disk.
    const candidates = cluster.brokers.slice(values.how === 'wipe' ? 1 : 0)
    const rested = candidates.filter(({ nodeId }) => Date.now() - (endedMs.get(nodeId) ?? 0) > REST_MS)
    if (rested.length > 0) return prng.pick(rested)
    await sleep(SETTLE_MS)
  }
}

function say(what: string): void {
  if (values.verbose) console.log(`${new Date().toISOString()} ${what}`)
}

function appendBrokerLog(nodeId: number, text: string): void {
  if (values.logs !== undefined) fs.appendFileSync(path.join(values.logs, `${nodeId}.log`), text)
}
