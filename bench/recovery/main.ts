// `npm run bench recovery`: how fast a topic comes back, by a restore from MinIO and by an undelete.
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { tuneGcForDownloads } from '@streambus/base/node'
import { fetchPartition, LATEST, listOffsets, Producer, withClient } from '@streambus/client'
import { listCuts, type ObjectStore, PACKS_PREFIX } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import type { ClusterClient } from '@streambus/wire-client'
import { startMinio } from '../../tests/faults/remote/minio.ts'
import { eventually } from '../../tools/wait.ts'
import { cpuMsOf } from '../broker-process.ts'
import { count, runBench } from '../command-line.ts'
import { type Figures, record, table } from '../figures.ts'
import { descendantCpuSeconds } from '../overhead/cpu-time.ts'
import { type SecureCluster, withSecureCluster } from './secure-cluster.ts'

const HELP = `usage: npm run bench recovery -- [options]

Starts MinIO and five brokers with --secure, and backs up a topic with six partitions. Times \`topic restore\` of
it against a plain download of the packs, one after the other, and then \`topic undelete\`. Times include the CLI's
startup. Meanwhile a client writes and reads another topic, and counts every error, also those that it retries.
Also prints the CPU time of the processes during each download and restore, to show whether the machine is the limit.
Needs Linux, MinIO (see docs/TIERED-STORAGE.md), the ports 21092 to 21493, and seven times the topic's size on disk.

  --megabytes N  the topic's size (default 1000)
  --quick        50 MB: a smoke test`

const BASELINE = 'plain download'
const PARTITIONS = [0, 1, 2, 3, 4, 5]
const RECORD_BYTES = 1_000
const MB = 1e6

type Note = (name: string, system: string, unit: string, sample: number) => void

function readOptions(): { readonly records: number } | null {
  const flag = { type: 'boolean', default: false } as const
  const { values } = parseArgs({ options: { megabytes: { type: 'string' }, quick: flag, help: flag } })
  const megabytes = count('megabytes', values.megabytes ?? (values.quick ? '50' : '1000'))
  return values.help ? null : { records: (megabytes * MB) / RECORD_BYTES }
}

async function secondsOf(run: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await run()
  return (performance.now() - startMs) / 1000
}

async function fill(client: ClusterClient, records: number): Promise<void> {
  const producer = await Producer.open(client, { topic: 'orders' })
  const value = randomBytes(RECORD_BYTES)
  for (let left = records; left > 0; left--) {
    producer.append(null, value)
    if (producer.isFull) await producer.drained()
  }
  await producer.flush()
}

async function waitForCut(store: ObjectStore): Promise<void> {
  const sinceMs = Date.now()
  await eventually(async () => {
    if (((await listCuts(store)).at(-1)?.atMs ?? 0) < sinceMs) throw new Error('there is no new cut')
  }, 300_000)
}

async function downloadRate(store: ObjectStore): Promise<number> {
  let bytes = 0
  const seconds = await secondsOf(async () => {
    for await (const { key } of store.list(PACKS_PREFIX)) bytes += (await store.get(key)).length
  })
  return bytes / MB / seconds
}

async function requireRecords(client: ClusterClient, topic: string, records: number): Promise<void> {
  client.forget()
  const ends = await client.retry(() => listOffsets(client, topic, { partitions: PARTITIONS, timestampMs: LATEST }))
  const total = [...ends.values()].reduce((sum, end) => sum + end, 0)
  if (total !== records) throw new Error(`${topic} has ${total} records, not ${records}`)
}

/** Writes and reads a record in each partition of the topic `other`, until `signal` aborts. */
async function useOtherTopic(client: ClusterClient, signal: AbortSignal, note: Note): Promise<void> {
  let [errors, slowestSeconds] = [0, 0]
  const onError = (): void => void errors++
  const producer = await Producer.open(client, { topic: 'other', onRetry: onError })
  for (let number = 0; !signal.aborted; number++) {
    const [partition, offset] = [number % PARTITIONS.length, Math.floor(number / PARTITIONS.length)]
    producer.append(null, Buffer.alloc(100), { partition, headers: [], timestamp: Date.now() })
    const roundTrip = producer.flush().then(() => fetchPartition(client, { topic: 'other', partition, offset }))
    slowestSeconds = Math.max(slowestSeconds, await secondsOf(() => roundTrip.catch(onError)))
    await sleep(50)
  }
  note('errors', 'client of another topic', 'errors', errors)
  note('slowest write and read', 'client of another topic', 'ms', slowestSeconds * 1000)
}

async function measure(
  { cli, client: options, pid }: SecureCluster,
  { store, minioPid }: { readonly store: ObjectStore; readonly minioPid: number },
  records: number,
  note: Note
): Promise<void> {
  const cpuMeters = Object.entries({
    CLI: () => cpuMsOf(process.pid, 'children') / 1000,
    brokers: () => descendantCpuSeconds(pid),
    MinIO: () => cpuMsOf(minioPid) / 1000,
    benchmark: () => cpuMsOf(process.pid) / 1000
  })
  const noteRate = async (name: string, system: string, run: () => Promise<number>): Promise<void> => {
    const starts = cpuMeters.map(([subject, read]) => ({ subject, read, seconds: read() }))
    note(name, system, 'MB/s', await run())
    for (const { subject, read, seconds } of starts) note(`${name}, ${system}`, subject, 'CPU s', read() - seconds)
  }
  await cli(`topic create orders -p ${PARTITIONS.length} -r 1`)
  await cli(`topic create other -p ${PARTITIONS.length} -r 3`)
  await withClient(options, client => fill(client, records))
  await waitForCut(store)
  const stop = new AbortController()
  const otherClient = withClient(options, client => useOtherTopic(client, stop.signal, note))
  await withClient(options, async client => {
    const dryRun = `topic restore orders --from ${store.url} --as copy --dry-run`
    // The first run fills the compile cache. The second shows the part of a restore's time that is not copying.
    await cli(dryRun)
    note('topic restore --dry-run', 'CLI', 's', await secondsOf(() => cli(dryRun)))
    for (const factor of [1, 3]) {
      const name = `replication factor ${factor}`
      await noteRate(name, BASELINE, () => downloadRate(store))
      // The backup of the first copy would compete with the second restore.
      const restore = `topic restore orders --from ${store.url} --as copy-${factor} -r ${factor} -c streambus.backup.enable=false`
      const megabytes = (records * RECORD_BYTES) / MB
      await noteRate(name, 'topic restore', async () => megabytes / (await secondsOf(() => cli(restore))))
      await requireRecords(client, `copy-${factor}`, records)
    }
    note('topic delete', 'CLI', 's', await secondsOf(() => cli('topic delete copy-3')))
    const undelete = (): Promise<void> =>
      cli('topic undelete copy-3').then(() => requireRecords(client, 'copy-3', records))
    note('topic undelete, until readable', 'CLI', 's', await secondsOf(undelete))
  }).finally(() => stop.abort())
  await otherClient
}

await runBench(HELP, readOptions, async ({ records }) => {
  const minio = await startMinio()
  Object.assign(process.env, minio.env)
  const store = await openStore(minio.url('recovery'))
  // The plain download gets the same GC flag as the CLI.
  tuneGcForDownloads()
  const figures: Figures = new Map()
  const note: Note = (name, system, unit, sample) => record(figures, { name, system, unit }, sample)
  try {
    await withSecureCluster(store.url, cluster => measure(cluster, { store, minioPid: minio.pid }, records, note))
  } finally {
    store.close()
    await minio.stop()
    console.log(table(figures, BASELINE))
  }
})
