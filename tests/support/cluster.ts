// What campaigns add to the testkit's `startCluster`: log files, cleanup, and health checks as clients see the cluster.
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describeQuorumApi, metadataApi } from '@streambus/protocol'
import { type ClusterBroker, type ClusterOptions, startCluster, type TestCluster } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { eventually } from '../../tools/wait.ts'
import type { Cleanup } from '../faults/durability/cleanup.ts'
import { holds, Violation } from '../sim/kit/violation.ts'

export const IDS = [1, 2, 3]
const HEAL_MS_MAX = 120_000
const POLL_MS = 100
const TAIL_CHARACTERS = 2_000

export interface CampaignClusterOptions extends ClusterOptions {
  /** Gets each broker's log file and, unless `dataDir` is set, its data directory. Both are named by node id. */
  readonly directory: string
  readonly cleanup: Cleanup
  /** Applies to the process of every broker. */
  readonly process?: {
    readonly nodeArguments: readonly string[]
    readonly environment: Readonly<Record<string, string>>
  }
}

export async function startCampaignCluster(count: number, options: CampaignClusterOptions): Promise<TestCluster> {
  const { directory, cleanup, process: processOptions, ...overrides } = options
  fs.mkdirSync(directory, { recursive: true })
  const cluster = await startCluster(count, {
    dataDir: directory,
    hasFullJoinList: count > 1,
    own: nodeId => ({
      ...processOptions,
      onOutput: text => fs.appendFileSync(path.join(directory, `${nodeId}.log`), text)
    }),
    ...overrides
  })
  cleanup.add('brokers', () => cluster.kill())
  return cluster
}

export function brokerOf({ brokers }: TestCluster, nodeId: number): ClusterBroker {
  return brokers[nodeId - 1] as ClusterBroker
}

/** Throws Violation if a broker has exited by itself. */
export function checkRunning({ brokers, fatal }: TestCluster): void {
  const exited = brokers.find(({ isRunning }) => !isRunning)
  const output = fatal === null ? '' : `:\n${fatal.message.slice(-TAIL_CHARACTERS)}`
  if (exited !== undefined) throw new Violation('EXIT', `broker ${exited.nodeId} has exited${output}`)
}

/** Throws Violation if a `healthProblem` lasts for `HEAL_MS_MAX`. */
export function untilHealthy(client: ClusterClient, ids: readonly number[] = IDS): Promise<void> {
  return eventually(async () => {
    await sleep(POLL_MS)
    const problem = await healthProblem(client, ids)
    holds(problem === null, 'NOT_HEALED', () => problem ?? '')
  }, HEAL_MS_MAX)
}

/** Null if every broker reports all brokers live, all ISRs full and all voters caught up. */
export async function healthProblem(client: ClusterClient, ids: readonly number[] = IDS): Promise<string | null> {
  const metadataTopic = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  try {
    for (const id of ids) {
      const connection = await client.node(id)
      const { brokers, topics } = await connection.send(metadataApi, { topics: null, allowAutoTopicCreation: false })
      if (brokers.length < ids.length) return `broker ${id} knows ${brokers.length} live brokers`
      for (const { name, partitions } of topics) {
        const behind = partitions.find(each => each.leaderId < 0 || each.isrNodes.length < each.replicaNodes.length)
        if (behind !== undefined) return `${name}-${behind.partitionIndex} has the ISR [${behind.isrNodes.join()}]`
      }
      const quorum = await connection.send(describeQuorumApi, { topics: metadataTopic })
      const { currentVoters = [], observers = [], highWatermark = 0 } = quorum.topics[0]?.partitions[0] ?? {}
      const current = currentVoters.filter(({ logEndOffset }) => logEndOffset >= highWatermark)
      if (current.length !== ids.length || observers.length > 0) return `${current.length} voters have caught up`
    }
    return null
  } catch (error) {
    client.forget()
    return (error as Error).message
  }
}
