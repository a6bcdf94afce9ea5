// One run on a new cluster: creates a large topic, writes to it, idles, fails over and deletes it.
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { createClient, createTopics, deleteTopic, LATEST, listOffsets } from '@streambus/client'
import { Errors } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { AllPartitions } from '../../tests/faults/failover/all-partitions.ts'
import { allInSync } from '../../tests/faults/failover/partitions.ts'
import { eventually } from '../../tools/wait.ts'
import { cpuMsOf, rssMib } from '../broker-process.ts'
import type { Cluster } from './clusters.ts'

const STEP_MS_MAX = 600_000

export interface Plan {
  readonly partitions: number
  /** How long the brokers rest after the writes, and how long their idle cost is measured. */
  readonly restSeconds: number
  readonly idleSeconds: number
}

export type Note = (figure: string, unit: string, value: number) => void

export async function measure(
  cluster: Cluster,
  { partitions, restSeconds, idleSeconds }: Plan,
  note: Note
): Promise<void> {
  const retry = { totalMs: STEP_MS_MAX, pauseMs: 50, pauseMsMax: 100 }
  const client = createClient({ bootstrap: cluster.bootstrap, clientId: 'bench', requestTimeoutMs: STEP_MS_MAX, retry })
  const timed = async (figure: string, run: () => Promise<unknown>): Promise<void> => {
    const startMs = performance.now()
    await run()
    note(figure, 's', (performance.now() - startMs) / 1000)
  }
  const idle = async (figure: string, afterSeconds: number): Promise<void> => {
    await sleep(afterSeconds * 1000)
    const before = cluster.pids().map(pid => cpuMsOf(pid))
    await sleep(idleSeconds * 1000)
    const spentMs = cluster.pids().map((pid, index) => cpuMsOf(pid) - (before[index] as number))
    note(`${figure}, CPU of the busiest broker`, '% of a core', Math.max(...spentMs) / idleSeconds / 10)
    note(`${figure}, memory of the largest broker`, 'MB', Math.max(...cluster.pids().map(rssMib)) * 1.048576)
  }
  try {
    await idle('empty', restSeconds / 5)
    await timed('create a tenth', () => create(cluster, client, 'tenth', Math.ceil(partitions / 10)))
    await remove(cluster, client, 'tenth')
    const all = new AllPartitions(client, new Map([['large', partitions]]))
    await timed('create and first write', async () => {
      await timed('create', () => create(cluster, client, 'large', partitions))
      await timed('first write', () => all.write())
    })
    await timed('second write', () => all.write())
    note('ISR shrinks', 'replicas', await cluster.isrShrinks())
    await idle('idle', restSeconds)
    await timed('failover', () => cluster.kill().then(() => all.write()))
    await timed('restart until in sync', () => cluster.restart().then(() => allInSync(client, 'large')))
    await timed('delete', () => remove(cluster, client, 'large'))
  } finally {
    await client.close()
  }
}

/** Kafka responds before its brokers have the replicas, so this waits for all directories and all leaders. */
async function create(cluster: Cluster, client: ClusterClient, name: string, partitions: number): Promise<void> {
  const [result] = await createTopics(client, [{ name, partitions, replicationFactor: 3 }], { timeoutMs: STEP_MS_MAX })
  if (result?.errorCode !== Errors.NONE.code) throw new Error(`topic ${name} was not created: ${result?.errorMessage}`)
  await untilReplicas(cluster, name, partitions)
  const all = Array.from({ length: partitions }, (_, index) => index)
  await listOffsets(client, name, { partitions: all, timestampMs: LATEST })
}

/** Both systems rename the directories first, and delete their files later. */
async function remove(cluster: Cluster, client: ClusterClient, name: string): Promise<void> {
  await deleteTopic(client, name)
  await untilReplicas(cluster, name, 0)
}

function untilReplicas({ directories }: Cluster, topic: string, count: number): Promise<void> {
  const pattern = new RegExp(`^${topic}-\\d+$`)
  return eventually(async () => {
    for (const directory of directories) {
      const found = fs.readdirSync(directory).filter(name => pattern.test(name)).length
      if (found === count) continue
      await sleep(100)
      throw new Error(`${directory} has ${found} replicas of ${topic} instead of ${count}`)
    }
  }, STEP_MS_MAX)
}
