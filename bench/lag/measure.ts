// Fills a five-broker cluster, keeps its groups committing, and measures what observing their lag costs.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { commitOffsets, type createClient, createTopic, Producer, withClient } from '@streambus/client'
import { type ClusterBroker, startCluster } from '@streambus/testkit'
import { cpuMsOf } from '../broker-process.ts'
import { type Figures, record } from '../figures.ts'
import { lagShare } from './profile-share.ts'

export const FULL = { topics: 100, partitionsPerTopic: 100, partitionsPerGroup: 10 }
export const TINY = { topics: 2, partitionsPerTopic: 10, partitionsPerGroup: 5 }

type ClusterClient = ReturnType<typeof createClient>
type Workload = typeof FULL & { readonly phaseMs: number }

/** The interval of commits and of lag requests: Kafka's default `auto.commit.interval.ms`. */
const INTERVAL_MS = 5_000
const SCRAPE_MS = 15_000
/** More than the groups commit during a run, so that every measurement has to find a new oldest record. */
const RECORDS = 200
const PROBES = 10
const TOKEN = randomUUID()

export async function measureLag(workload: Workload, figures: Figures): Promise<void> {
  const cluster = await startCluster(5, { config: { 'log.level': 'error', 'admin.tokens': TOKEN } })
  try {
    await withClient({ bootstrap: cluster.bootstrap, clientId: 'bench', requestTimeoutMs: 120_000 }, async client => {
      await fill(client, workload)
      const stop = new AbortController()
      const committing = commitForever(client, workload, stop.signal)
      await sleep(Math.min(workload.phaseMs, 3 * INTERVAL_MS))
      await measureCpu(cluster.brokers, workload.phaseMs, figures)
      await measureShare(cluster.brokers, workload.phaseMs, figures)
      await measureResponses(cluster.brokers, client, figures)
      stop.abort()
      await committing
    })
  } finally {
    await cluster.stop()
  }
}

async function fill(client: ClusterClient, { topics, partitionsPerTopic: partitions }: Workload): Promise<void> {
  const value = Buffer.alloc(100)
  for (let index = 0; index < topics; index++) {
    const topic = `t${index}`
    await createTopic(client, { name: topic, partitions, replicationFactor: 1 + (index % 3) })
    const producer = await Producer.open(client, { topic })
    for (let partition = 0; partition < partitions; partition++) {
      for (let i = 0; i < RECORDS; i++) producer.append(null, value, { partition, headers: [], timestamp: null })
    }
    await producer.flush()
  }
}

async function commitForever(client: ClusterClient, workload: Workload, signal: AbortSignal): Promise<void> {
  const { topics, partitionsPerTopic, partitionsPerGroup } = workload
  const groups = (topics * partitionsPerTopic) / partitionsPerGroup
  const runGroup = async (group: number): Promise<void> => {
    await sleep((group / groups) * INTERVAL_MS)
    const first = group * partitionsPerGroup
    const topic = `t${Math.floor(first / partitionsPerTopic)}`
    for (let offset = 0; !signal.aborted; offset++) {
      const offsets = Array.from({ length: partitionsPerGroup }, (_, at) => {
        return { topic, partition: (first % partitionsPerTopic) + at, offset }
      })
      await Promise.all([commitOffsets(client, `g${group}`, offsets), sleep(INTERVAL_MS)])
    }
  }
  await Promise.all(Array.from({ length: groups }, (_, group) => runGroup(group)))
}

async function measureCpu(brokers: readonly ClusterBroker[], phaseMs: number, figures: Figures): Promise<void> {
  const phases: Record<string, readonly [everyMs: number, observe: (round: number) => Promise<unknown>]> = {
    'commits only': [phaseMs, async () => {}],
    'all lag every 5 s': [INTERVAL_MS, round => allLag(brokers, round)],
    'full scrape every 15 s': [SCRAPE_MS, () => Promise.all(brokers.map(broker => get(broker, '/metrics')))]
  }
  for (const [system, [everyMs, observe]] of Object.entries(phases)) {
    // The first request loads and compiles code.
    await observe(0)
    const before = brokers.map(cpuSeconds)
    const startedMs = performance.now()
    for (let round = 0; round * everyMs < phaseMs; round++) {
      await Promise.all([observe(round), sleep(Math.min(everyMs, phaseMs))])
    }
    const seconds = (performance.now() - startedMs) / 1000
    for (const [at, after] of brokers.map(cpuSeconds).entries()) {
      record(
        figures,
        { name: 'CPU of a broker', system, unit: '% of a core' },
        ((after - (before[at] ?? 0)) / seconds) * 100
      )
    }
  }
}

/** Profiles the brokers, because comparing phases misses the constant cost of tracking commits and sampling. */
async function measureShare(brokers: readonly ClusterBroker[], phaseMs: number, figures: Figures): Promise<void> {
  const path = `/api/v1/diagnostics/cpu-profile?seconds=${Math.min(60, phaseMs / 1000)}`
  const profiles = Promise.all(brokers.map(broker => get(broker, path)))
  for (let round = 0; round * INTERVAL_MS < phaseMs; round++) {
    await Promise.all([allLag(brokers, round), sleep(Math.min(INTERVAL_MS, phaseMs))])
  }
  for (const profile of await profiles) {
    const share = lagShare(JSON.parse(profile))
    if (share === null) return console.log('no profile: the brokers are bundled; delete node_modules/.cache/streambus')
    record(figures, { name: 'lag code in the profile', system: 'all lag every 5 s', unit: '% of a core' }, share)
  }
}

function allLag(brokers: readonly ClusterBroker[], round: number): Promise<string> {
  return get(brokers[round % brokers.length] as ClusterBroker, '/api/v1/groups')
}

/** The age of the lag is the time from an acknowledged write until a broker reports it. */
async function measureResponses(
  brokers: readonly ClusterBroker[],
  client: ClusterClient,
  figures: Figures
): Promise<void> {
  await createTopic(client, { name: 'probe', partitions: 1 })
  await commitOffsets(client, 'a-probe', [{ topic: 'probe', partition: 0, offset: 0 }])
  const producer = await Producer.open(client, { topic: 'probe' })
  for (let sent = 1; sent <= PROBES; sent++) {
    const broker = brokers[sent % brokers.length] as ClusterBroker
    const firstGroup = async (): Promise<{ lag: number | null }> =>
      JSON.parse(await get(broker, '/api/v1/groups?limit=1')).groups[0]
    // The worst case: the coordinator has just cached a result.
    await firstGroup()
    producer.append(null, Buffer.from('x'))
    await producer.flush()
    const writtenMs = performance.now()
    while ((await firstGroup()).lag !== sent) await sleep(200)
    record(figures, { name: 'age of the lag', system: 'admin API', unit: 'ms' }, performance.now() - writtenMs)
    await sleep(1_000)
    const startedMs = performance.now()
    await get(broker, '/console/api/home')
    record(figures, { name: 'home page data', system: 'console', unit: 'ms' }, performance.now() - startedMs)
  }
}

async function get({ adminUrl }: ClusterBroker, path: string): Promise<string> {
  const response = await fetch(`${adminUrl}${path}`, { headers: { Authorization: `Bearer ${TOKEN}` } })
  if (!response.ok) throw new Error(`GET ${path} failed with status ${response.status}`)
  return response.text()
}

/** Reads /proc instead of the metrics, because a scrape would itself compute the lag. */
function cpuSeconds({ pid = 0 }: ClusterBroker): number {
  return cpuMsOf(pid) / 1000
}
