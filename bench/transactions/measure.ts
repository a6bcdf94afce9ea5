// Measures a broker that knows many transactional ids and has many transactions open, also after a kill -9.

import { setTimeout as sleep } from 'node:timers/promises'
import { findCoordinator } from '@streambus/client'
import { BrokerProcess } from '../broker-process.ts'
import { createTopic, withBenchClient } from '../topics.ts'
import { forEach, type Producer, TransactionClient } from './client.ts'

export interface Sizes {
  readonly ids: number
  readonly open: number
  readonly partitions: number
}

export const FULL: Sizes = { ids: 100_000, open: 10_000, partitions: 10 }
export const TINY: Sizes = { ids: 200, open: 50, partitions: 2 }

const CONNECTIONS = 100
const TOPIC = 'orders'
/** How long the broker idles before its memory is read, so that the load's garbage can be collected. */
const IDLE_MS = 3_000

/** Times in ms, memory in MiB. */
export interface TransactionFigures {
  readonly emptyReadyMs: number
  readonly emptyCpuMs: number
  readonly emptyMib: number
  readonly initMs: number
  readonly knownMib: number
  readonly beginMs: number
  readonly openMib: number
  /** The time from process start to readiness, after a kill -9. */
  readonly readyMs: number
  readonly firstCpuMs: number
  readonly firstCommitMs: number
  readonly oldCommitMs: number
  readonly restartedMib: number
  readonly commitMs: number
}

export async function measureTransactions({ ids, open, partitions }: Sizes): Promise<TransactionFigures> {
  const first = await BrokerProcess.start()
  const emptyCpuMs = first.cpuMs()
  const { address, directory } = first
  await createTopic(address, TOPIC, partitions)
  await withBenchClient(address, cluster => cluster.retry(() => findCoordinator(cluster, 'first', 'transaction')))
  await sleep(IDLE_MS)
  const emptyMib = first.rssMib()
  const producers: Producer[] = []
  const names = Array.from({ length: ids }, (_, i) => `service-${i}`)
  const initMs = await timed(() =>
    forEach(address, names, {
      connections: CONNECTIONS,
      run: async (client, id) => void producers.push(await client.init(id))
    })
  )
  await sleep(IDLE_MS)
  const knownMib = first.rssMib()
  const busy = producers.slice(0, open)
  const beginMs = await timed(() =>
    forEach(address, [...busy.entries()], {
      connections: CONNECTIONS,
      run: (client, [i, producer]) => client.begin(producer, { topic: TOPIC, partition: i % partitions })
    })
  )
  await sleep(IDLE_MS)
  const openMib = first.rssMib()
  await first.kill()
  const after = await afterKill(directory, busy)
  return { emptyReadyMs: first.readyMs, emptyCpuMs, emptyMib, initMs, knownMib, beginMs, openMib, ...after }
}

type AfterKill = Omit<
  TransactionFigures,
  'emptyReadyMs' | 'emptyCpuMs' | 'emptyMib' | 'initMs' | 'knownMib' | 'beginMs' | 'openMib'
>

async function afterKill(directory: string, busy: readonly Producer[]): Promise<AfterKill> {
  const startMs = performance.now()
  const broker = await BrokerProcess.start({ directory })
  const client = await TransactionClient.connect(broker.address)
  const producer = await client.init('new')
  await client.begin(producer, { topic: TOPIC, partition: 0 })
  await client.commit(producer)
  const firstCommitMs = performance.now() - startMs
  const firstCpuMs = broker.cpuMs()
  const [old, ...others] = busy as readonly [Producer, ...Producer[]]
  await client.commit(old)
  const oldCommitMs = performance.now() - startMs
  await client.close()
  await sleep(IDLE_MS)
  const restartedMib = broker.rssMib()
  const commitMs = await timed(() =>
    forEach(broker.address, others, {
      connections: CONNECTIONS,
      run: async (each, open) => void (await each.commit(open))
    })
  )
  await broker.stop()
  return { readyMs: broker.readyMs, firstCpuMs, firstCommitMs, oldCommitMs, restartedMib, commitMs }
}

async function timed(run: () => Promise<void>): Promise<number> {
  const startMs = performance.now()
  await run()
  return performance.now() - startMs
}
