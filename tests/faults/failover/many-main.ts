// Kills and restarts the brokers of a cluster with thousands of partitions, and measures client wait times and memory
// (`npm run test:long failover-many`).
import { createTopics, startCluster, type TestCluster, tempDir } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { Cleanup } from '../durability/cleanup.ts'
import { AllPartitions } from './all-partitions.ts'
import { allInSync, clientOf } from './partitions.ts'

/** The number of partitions that are created at once. */
const PARTITIONS_PER_TOPIC = 500

const USAGE = `usage: npm run test:long failover-many -- [options]

Reports memory use, and how long clients wait after one or all of three brokers are killed.

  --partitions N  with replication factor 3 (default 2000)
  --times N       how often each broker is killed (default 3)`

const { values } = parseOptions(USAGE, {
  options: {
    partitions: { type: 'string', default: '2000' },
    times: { type: 'string', default: '3' }
  }
})
const [partitions, times] = [Number(values.partitions), Number(values.times)]
if (!Number.isSafeInteger(partitions + times) || partitions < 1) exitWithUsage(USAGE)

const cleanup = new Cleanup()
cleanup.onSignals()
const isDone = await main().then(
  () => true,
  error => {
    console.error(error)
    return false
  }
)
await cleanup.run()
process.exit(isDone ? 0 : 1)

async function main(): Promise<void> {
  const directory = tempDir('failover-many')
  cleanup.add('files', () => directory.remove())
  const cluster = await startCluster(3, { dataDir: directory.path, config: { 'log.level': 'error' } })
  cleanup.add('brokers', () => Promise.all(cluster.brokers.map(broker => broker.kill())).then(() => {}))
  const client = clientOf(cluster.bootstrap)
  cleanup.add('client', () => client.close())
  const counts = new Map<string, number>()
  for (let left = partitions; left > 0; left -= PARTITIONS_PER_TOPIC) {
    counts.set(`many-${counts.size}`, Math.min(left, PARTITIONS_PER_TOPIC))
  }
  const all = new AllPartitions(client, counts)
  const inSync = async (): Promise<void> => {
    for (const name of counts.keys()) await allInSync(client, name)
  }
  const createdMs = await timed(async () => {
    for (const [name, count] of counts) await createTopics(cluster.bootstrap, { [name]: { partitions: count } })
    await inSync()
  })
  console.log(`${partitions} partitions with three replicas: created in ${createdMs} ms`)
  await all.write()
  console.log(`resident memory: ${await memory(cluster)}`)
  for (let i = 0; i < times; i++) {
    for (const broker of cluster.brokers) {
      await broker.kill()
      const { firstMs, allMs } = await all.write()
      const startMs = await timed(() => broker.start())
      const inSyncMs = await timed(inSync)
      console.log(
        `broker ${broker.nodeId} killed: first acknowledgement after ${firstMs} ms, from all partitions after ${allMs} ms; ` +
          `started in ${startMs} ms, in sync ${inSyncMs} ms later`
      )
    }
    await Promise.all(cluster.brokers.map(broker => broker.kill()))
    const starting = Promise.all(cluster.brokers.map(broker => broker.start()))
    const { firstMs, allMs } = await all.write()
    await starting
    console.log(
      `all killed and started: first acknowledgement after ${firstMs} ms, from all partitions after ${allMs} ms`
    )
    await inSync()
  }
  console.log(`resident memory: ${await memory(cluster)}`)
}

async function timed(run: () => Promise<void>): Promise<number> {
  const beganMs = performance.now()
  await run()
  return Math.round(performance.now() - beganMs)
}

async function memory({ brokers }: TestCluster): Promise<string> {
  const sizes = await Promise.all(
    brokers.map(async ({ adminUrl }) => {
      const text = await (await fetch(`${adminUrl}/metrics`)).text()
      return Number(/^process_resident_memory_bytes(?:\{.*?\})? (\S+)/m.exec(text)?.[1])
    })
  )
  return sizes.map(bytes => `${Math.round(bytes / 1e6)} MB`).join(', ')
}
