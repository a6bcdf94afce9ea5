// Brokers fail in several ways while real clients consume in groups (`npm run test:long failover-groups`).
import path from 'node:path'
import { findCoordinator } from '@streambus/client'
import { createTopics, SeededPrng, startCluster, tempDir } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { Cleanup } from '../durability/cleanup.ts'
import { OUTAGES } from './ends.ts'
import { allInSync, clientOf } from './partitions.ts'
import { READERS, Reader } from './reader.ts'
import { WRITERS, Writer } from './writer.ts'

const TOPIC = 'numbers'
const PARTITIONS = 3
const RATE = 300
const SETTLE_MS = 2_000
/** The time that librdkafka needs to reset its reconnect backoff for a broker, which may be the next leader. */
const REST_MS = 10_000

const USAGE = `usage: npm run test:long failover-groups -- [options]

Reports how long consumer groups pause when a broker fails, and any records that they miss.
Fails unless every consumer keeps running and reads all acknowledged records.

  --client NAME  repeatable; of ${Object.keys(READERS).join(', ')} (default: all)
  --how FAULT    ${Object.keys(OUTAGES).join(', ')} (default kill)
  --times N      the number of faults (default 100)
  --seed N       the random seed (default: from the clock)
  --verbose      prints each step`

const { values } = parseOptions(USAGE, {
  options: {
    client: { type: 'string', multiple: true, default: Object.keys(READERS) },
    how: { type: 'string', default: 'kill' },
    times: { type: 'string', default: '100' },
    seed: { type: 'string', default: String(Date.now() % 2 ** 32) },
    verbose: { type: 'boolean', default: false }
  }
})
const end = OUTAGES[values.how]
const [times, seed] = [Number(values.times), Number(values.seed)]
if (end === undefined || !values.client.every(name => name in READERS) || !Number.isSafeInteger(times + seed)) {
  exitWithUsage(USAGE)
}

const cleanup = new Cleanup()
cleanup.onSignals()
const directory = tempDir('failover-groups')
cleanup.add('files', () => directory.remove())
const cluster = await startCluster(3, { dataDir: directory.path, config: { 'log.level': 'error' } })
cleanup.add('brokers', () => Promise.all(cluster.brokers.map(broker => broker.kill())).then(() => {}))
const client = clientOf(cluster.bootstrap)
cleanup.add('client', () => client.close())
await createTopics(cluster.bootstrap, { [TOPIC]: { partitions: PARTITIONS } })
const command = await WRITERS['java-4.3']?.command()
if (typeof command === 'string' || command === undefined) {
  console.log(`SKIPPED, ${command}`)
  process.exit(0)
}
const topic = { bootstrap: cluster.bootstrap, topic: TOPIC, partitions: PARTITIONS }
const writer = new Writer(command, { ...topic, rate: RATE }, path.join(directory.path, 'written'))
await writer.begun(PARTITIONS)
const readers = new Map<string, Reader>()
for (const name of values.client) {
  const kind = READERS[name]
  const started = await kind?.command()
  if (kind === undefined || typeof started === 'string' || started === undefined) {
    console.log(`${name}: SKIPPED, ${started as string}`)
    continue
  }
  const reader = new Reader(started, kind.protocol, topic)
  await reader.begun(PARTITIONS)
  readers.set(name, reader)
}
console.log(`${values.how} ${times} times, --seed ${seed}`)

/** The longest gap of each fault, kept separately for groups whose coordinator failed and for the others. */
const longestGaps = new Map<string, number[]>()
const prng = new SeededPrng(seed)
for (let i = 0; i < times; i++) {
  await allInSync(client, TOPIC)
  await sleep(REST_MS + prng.below(SETTLE_MS))
  const broker = prng.pick(cluster.brokers)
  const coordinators = new Map<string, number>()
  for (const [name, { groupId }] of readers) coordinators.set(name, await coordinatorOf(groupId))
  const beganMs = Date.now()
  await end({ cluster, broker, directory: path.join(directory.path, String(broker.nodeId)) })
  await allInSync(client, TOPIC)
  await sleep(SETTLE_MS)
  recordLongestGap('writer', writer.gaps, beganMs)
  for (const [name, { gaps }] of readers)
    recordLongestGap(coordinators.get(name) === broker.nodeId ? `${name} (coordinator)` : name, gaps, beganMs)
  if (values.verbose) console.log(`${new Date(beganMs).toISOString()} broker ${broker.nodeId}`)
}

for (const [name, gaps] of longestGaps) {
  const sorted = [...gaps].sort((a, b) => a - b)
  const at = (share: number): number => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0
  console.log(`${name}: ${sorted.length} times, longest gap p50 ${at(0.5)}, p99 ${at(0.99)}, worst ${sorted.at(-1)} ms`)
}
const isRight = await hasReadAll().catch(error => {
  console.error(error)
  return false
})
await cleanup.run()
process.exit(isRight ? 0 : 1)

/** Stops the clients. Rejects if the producer or a consumer has exited or stalls. */
async function hasReadAll(): Promise<boolean> {
  await writer.goesOnSince(Date.now())
  const acknowledged = await writer.end()
  for (const [name, reader] of readers) {
    await reader.caughtUp(acknowledged, PARTITIONS)
    await reader.end()
    const { revoked, missing, again } = reader.counts
    console.log(`${name}: partitions taken away ${revoked} times, ${missing} gaps in the numbers, ${again} read again`)
  }
  return [...readers.values()].every(({ counts }) => counts.missing === 0)
}

function recordLongestGap(name: string, gaps: Writer['gaps'], sinceMs: number): void {
  const ms = Math.max(0, ...gaps.filter(({ endedMs }) => endedMs >= sinceMs).map(gap => gap.ms))
  if (values.verbose) console.log(`  ${name}: ${ms} ms`)
  longestGaps.set(name, [...(longestGaps.get(name) ?? []), ms])
}

function coordinatorOf(groupId: string): Promise<number> {
  return client.retry(() => findCoordinator(client, groupId))
}

function sleep(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}
