// Runs one client's scenarios: each fault at each request of each flow, and random pairs of faults.
import { setTimeout as sleep } from 'node:timers/promises'
import { coordinatorOf, withClient } from '@streambus/client'
import { offsetFetchApi, produceApi } from '@streambus/protocol'
import { createTopics, SeededPrng } from '@streambus/testkit'
import { type ClusterClient, parseBootstrap } from '@streambus/wire-client'
import { runningMs } from '../../../tools/wait.ts'
import type { LineProcess } from '../compat/groups/line-process.ts'
import { CommittedReader, type CommittedRecord } from '../exactly-once/committed-reader.ts'
import { Application, type Flow, PARTITION_COUNT } from './application.ts'
import type { Client } from './clients.ts'
import { describeInjection, FAULTY_APIS, type Injection } from './faults.ts'
import { problemsOf, type Unit } from './ledger.ts'
import { Relay } from './relay.ts'

const FLOWS: readonly Flow[] = ['idempotent', 'commit', 'abort']
/** A scenario mostly waits for backoffs. */
const CONCURRENT_SCENARIOS = 16
/** Longer than the clients' transaction timeout. */
const READ_MS_MAX = 60_000

export interface RunOptions {
  readonly bootstrap: string
  readonly isStreamBus: boolean
  readonly seed: number
  /** The number of scenarios with two faults. */
  readonly pairs: number
  /** Runs only a random sample of this size. */
  readonly sample: number
  readonly only: RegExp
}

interface Scenario {
  readonly flow: Flow
  readonly injections: readonly Injection[]
}

export interface ScenarioResult {
  readonly label: string
  readonly name: string
  readonly units: readonly Unit[]
  /** The number of requests in the rounds that meet faults, by API key. */
  readonly counts: ReadonlyMap<number, number>
  /** False if the client has sent fewer requests than in the run without faults. */
  readonly isInjected: boolean
  readonly producerCount: number
  readonly problems: string[]
  readonly trace: readonly string[]
}

export async function runClient(client: Client, host: LineProcess, options: RunOptions): Promise<ScenarioResult[]> {
  const { bootstrap, seed, pairs, sample, only } = options
  const topic = `${client.name}-${Date.now().toString(36)}`
  await createTopics(bootstrap, { [topic]: { partitions: PARTITION_COUNT } })
  let scenarioCount = 0
  const run = (scenario: Scenario): Promise<ScenarioResult> =>
    runScenario(scenario, { ...options, client, host, topic, name: `${topic}-${scenarioCount++}` })
  const results: ScenarioResult[] = []
  // The first run creates the internal topics, which takes extra requests.
  for (const flow of ['commit', 'idempotent', 'commit'] as const) results.push(await run({ flow, injections: [] }))
  const singles = FLOWS.flatMap(flow => singleFaults(flow, results[flow === 'idempotent' ? 1 : 2]?.counts ?? new Map()))
  const prng = new SeededPrng(seed)
  const pending = [...singles, ...Array.from({ length: pairs }, () => pairOf(singles, prng))].filter(scenario =>
    only.test(labelOf(scenario))
  )
  while (pending.length > sample) pending.splice(pending.indexOf(prng.pick(pending)), 1)
  const work = async (): Promise<void> => {
    for (let next = pending.shift(); next !== undefined; next = pending.shift()) results.push(await run(next))
  }
  await Promise.all(Array.from({ length: CONCURRENT_SCENARIOS }, work))
  await withClient({ bootstrap, clientId: 'ledger' }, cluster => verify(results, cluster, topic))
  return results
}

function singleFaults(flow: Flow, counts: ReadonlyMap<number, number>): Scenario[] {
  return [...FAULTY_APIS].flatMap(([apiKey, { faults }]) =>
    Array.from({ length: counts.get(apiKey) ?? 0 }, (_, i) => i + 1).flatMap(nth =>
      faults
        .filter(({ kind }) => kind !== 'late request' || flow !== 'idempotent')
        .map(fault => ({ flow, injections: [{ apiKey, nth, fault }] }))
    )
  )
}

/** A fault of Produce, and any other fault of the same flow. */
function pairOf(singles: readonly Scenario[], prng: SeededPrng): Scenario {
  const { flow, injections } = prng.pick(singles.filter(each => each.injections[0]?.apiKey === produceApi.key))
  return { flow, injections: [...injections, ...prng.pick(singles.filter(each => each.flow === flow)).injections] }
}

function labelOf({ flow, injections }: Scenario): string {
  return `${flow}, ${injections.map(describeInjection).join(' and ') || 'no fault'}`
}

async function runScenario(
  scenario: Scenario,
  options: RunOptions & { client: Client; host: LineProcess; topic: string; name: string }
): Promise<ScenarioResult> {
  const { flow, injections } = scenario
  const { client, host, topic, name, seed, isStreamBus } = options
  const label = labelOf(scenario)
  const trace: string[] = []
  const problems: string[] = []
  const [broker = { host: '', port: 0 }] = parseBootstrap(options.bootstrap)
  const relay = new Relay({ broker, injections, rejectsSuccessors: isStreamBus, trace })
  // The batch sizes depend on the label, so that `--only` repeats them.
  const prng = new SeededPrng(Buffer.from(label).reduce((hash, byte) => (hash * 31 + byte) >>> 0, seed))
  const common = { flow, name, topic, relay, prng, trace, commitsOffsets: client.commitsOffsets }
  const application = new Application({ ...common, client: host, bootstrap: await relay.listen() })
  let counts: ReadonlyMap<number, number> = new Map()
  try {
    await application.start()
    counts = new Map(relay.counts)
    await application.finish()
    await application.close()
  } catch (error) {
    problems.push((error as Error).message)
  } finally {
    relay.close()
  }
  const { units, producerCount } = application
  return { label, name, units, counts, isInjected: relay.injectedCount > 0, producerCount, problems, trace }
}

/** Adds to each result what the topic and the groups contradict. */
async function verify(results: readonly ScenarioResult[], cluster: ClusterClient, topic: string): Promise<void> {
  const reader = new CommittedReader(cluster, topic, PARTITION_COUNT)
  const records: CommittedRecord[] = []
  for (const untilMs = runningMs() + READ_MS_MAX; !reader.isAtEnd; records.push(...(await reader.read())))
    if (runningMs() > untilMs) throw new Error(`a transaction hangs in ${topic}`)
  const byScenario = Map.groupBy(records, ({ key }) => key)
  for (const { name, units, problems } of results)
    problems.push(...problemsOf(units, byScenario.get(name) ?? [], await groupOffset(cluster, name, topic)))
}

async function groupOffset(cluster: ClusterClient, groupId: string, name: string): Promise<number> {
  const request = { groups: [{ groupId, topics: [{ name, partitionIndexes: [0] }] }], requireStable: true }
  for (const untilMs = runningMs() + READ_MS_MAX; runningMs() < untilMs; await sleep(100)) {
    const connection = await cluster.retry(() => coordinatorOf(cluster, groupId))
    const { groups } = await connection.send(offsetFetchApi, request, { version: 8 })
    const partition = groups[0]?.topics[0]?.partitions[0]
    if (partition?.errorCode === 0) return partition.committedOffset
  }
  throw new Error(`the offset of group ${groupId} stays unavailable`)
}
