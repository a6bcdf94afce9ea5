// A cluster of broker processes, by default three, and its health as clients see it.
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describeQuorumApi, metadataApi } from '@streambus/protocol'
import { freePort, SpawnedBroker } from '@streambus/testkit'
import type { ClusterClient } from '@streambus/wire-client'
import { eventually } from '../../../tools/wait.ts'
import { holds, Violation } from '../../sim/kit/violation.ts'

export const IDS = [1, 2, 3]
const HEAL_MS_MAX = 120_000

const SETTINGS = {
  'auto.create.topics.enable': 'false',
  'log.cleaner.backoff.ms': '200',
  'log.retention.check.interval.ms': '300',
  'log.flush.offset.checkpoint.interval.ms': '500',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '2'
}

export class RealCluster {
  readonly #brokers: readonly SpawnedBroker[]

  private constructor(brokers: readonly SpawnedBroker[]) {
    this.#brokers = brokers
  }

  /** Every broker names all in `cluster.join`, so that any of them can rejoin with an empty disk. */
  static async start(
    directory: string,
    onOutput: (id: number, text: string) => void,
    { ids, settings }: { readonly ids: readonly number[]; readonly settings: object } = { ids: IDS, settings: SETTINGS }
  ): Promise<RealCluster> {
    const listeners = await Promise.all(ids.map(async () => `127.0.0.1:${await freePort()}`))
    const started = await Promise.allSettled(
      ids.map((id, i) => {
        const own = { 'node.id': id, 'cluster.listener': listeners[i] ?? '', 'cluster.join': listeners.join() }
        const dataDir = path.join(directory, String(id))
        return SpawnedBroker.start({ dataDir, config: { ...settings, ...own }, onOutput: text => onOutput(id, text) })
      })
    )
    const cluster = new RealCluster(started.flatMap(each => (each.status === 'fulfilled' ? [each.value] : [])))
    const failed = started.find(each => each.status === 'rejected')
    if (failed === undefined) return cluster
    await cluster.kill()
    throw failed.reason
  }

  get bootstrap(): string {
    return this.#brokers.map(({ bootstrap }) => bootstrap).join()
  }

  broker(id: number): SpawnedBroker {
    return this.#brokers[id - 1] as SpawnedBroker
  }

  dataDirOf(id: number): string {
    return this.broker(id).dataDir
  }

  /** Throws Violation if a broker has exited by itself. */
  checkRunning(): void {
    const exited = this.#brokers.findIndex(({ isRunning }) => !isRunning)
    if (exited >= 0) throw new Violation('EXIT', `broker ${exited + 1} has exited`)
  }

  async kill(): Promise<void> {
    await Promise.all(this.#brokers.filter(({ isRunning }) => isRunning).map(broker => broker.kill()))
  }

  async stop(): Promise<void> {
    await Promise.all(this.#brokers.map(broker => broker.stop())).catch(asExit)
  }

  async restart(): Promise<void> {
    await Promise.all(this.#brokers.map(broker => broker.start())).catch(asExit)
  }
}

function asExit(error: Error): never {
  throw new Violation('EXIT', error.message.split(';', 1)[0] ?? '')
}

/** Throws Violation if a `healthProblem` lasts for `HEAL_MS_MAX`. */
export function untilHealthy(client: ClusterClient, ids: readonly number[] = IDS): Promise<void> {
  return eventually(async () => {
    await sleep(100)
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
