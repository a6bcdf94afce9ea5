// Starts three broker processes as one cluster, and reads their metrics.
import { freePort } from '@streambus/testkit'
import { eventually } from '../tools/wait.ts'
import { BrokerProcess, type BrokerProcessOptions } from './broker-process.ts'
import { withBenchClient } from './topics.ts'

const NODE_IDS = [1, 2, 3]
const JOIN_MS_MAX = 120_000
const SCRAPE_MS_MAX = 30_000

/** Resolves when all brokers are live and voters of the metadata quorum. On failure, leaves nothing running. */
export async function startBrokers(optionsOf: (nodeId: number) => BrokerProcessOptions): Promise<BrokerProcess[]> {
  const brokers: BrokerProcess[] = []
  try {
    for (const nodeId of NODE_IDS) brokers.push(await startMember(nodeId, optionsOf(nodeId), brokers[0]))
    await eventually(() => checkJoined(brokers), JOIN_MS_MAX)
    return brokers
  } catch (error) {
    await discardBrokers(brokers)
    throw error
  }
}

/** Starts a broker that joins the cluster of `seed`, or creates a cluster without one. */
export async function startMember(
  nodeId: number,
  options: BrokerProcessOptions,
  seed?: BrokerProcess
): Promise<BrokerProcess> {
  const seedListener = seed?.environment['STREAMBUS_CLUSTER_LISTENER']
  const environment = {
    ...options.environment,
    STREAMBUS_NODE_ID: String(nodeId),
    STREAMBUS_SCHEMA_REGISTRY_LISTENER: 'none',
    STREAMBUS_CLUSTER_LISTENER: `127.0.0.1:${await freePort()}`,
    ...(seedListener !== undefined && { STREAMBUS_CLUSTER_JOIN: seedListener })
  }
  return BrokerProcess.start({ ...options, environment })
}

async function checkJoined(brokers: readonly BrokerProcess[]): Promise<void> {
  for (const broker of brokers) {
    const live = await withBenchClient(broker.address, cluster => cluster.metadata([]))
    const voters = (await scrape(broker))('streambus_raft_voters_reachable')
    const isJoined = live.brokers.length === brokers.length && (broker !== brokers[0] || voters === brokers.length)
    if (!isJoined) throw new Error(`the cluster has ${live.brokers.length} live brokers and ${voters} voters`)
  }
}

export async function discardBrokers(brokers: readonly BrokerProcess[]): Promise<void> {
  await Promise.all(brokers.map(broker => broker.discard()))
}

export function bootstrapOf(brokers: readonly BrokerProcess[]): string {
  return brokers.map(({ address }) => `${address.host}:${address.port}`).join()
}

/** The sum of a metric's series, optionally of those with a label such as `api="Fetch"`. NaN if there is none. */
export type Metrics = (name: string, label?: string) => number

export async function scrape({ adminAddress: { host, port } }: BrokerProcess): Promise<Metrics> {
  const response = await fetch(`http://${host}:${port}/metrics`, { signal: AbortSignal.timeout(SCRAPE_MS_MAX) })
  if (!response.ok) throw new Error(`/metrics responded with status ${response.status}`)
  const lines = (await response.text()).split('\n')
  return (name, label = '') => {
    const series = lines.filter(line => line.startsWith(name) && /[ {]/.test(line[name.length] ?? ''))
    const values = series.filter(line => line.includes(label)).map(line => Number(line.slice(line.lastIndexOf(' '))))
    return values.length === 0 ? Number.NaN : values.reduce((sum, value) => sum + value)
  }
}
