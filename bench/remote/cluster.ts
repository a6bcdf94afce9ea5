// Measures three brokers on one store: the replacement of a broker, and the PUTs of many slow partitions.
import { setTimeout as sleep } from 'node:timers/promises'
import { check, createTopic, Producer } from '@streambus/client'
import { alterPartitionReassignmentsApi } from '@streambus/protocol'
import { eventually } from '../../tools/wait.ts'
import { discardBrokers, scrape, startBrokers } from '../broker-cluster.ts'
import { BrokerProcess } from '../broker-process.ts'
import { withBenchClient } from '../topics.ts'
import type { Address } from '../wire-socket.ts'
import { brokerOn, fillRemote, NO_BACKUP, SHORT_TAIL, TIERED, TOPIC, WAIT_MS_MAX } from './setup.ts'

const WRITE_INTERVAL_MS = 5_000

/** Times how long a broker with an empty disk takes to start and join the ISR of a partition with `bytes` tiered. */
export async function replaceSeconds(url: string, bytes: number): Promise<number> {
  const brokers = await startBrokers(() => brokerOn(url, NO_BACKUP))
  const [leader, , lost] = brokers as [BrokerProcess, BrokerProcess, BrokerProcess]
  const { address } = leader
  try {
    await withBenchClient(address, client =>
      createTopic(client, { name: TOPIC, partitions: 1, replicationFactor: 1, configs: configsOf(SHORT_TAIL) })
    )
    // Filling the partition is three times faster with a single replica.
    await reassign(address, [1])
    await fillRemote(address, bytes)
    await reassign(address, [1, 2, 3])
    await lost.discard()
    await untilIsr(address, [1, 2])
    const startMs = performance.now()
    brokers.push(await BrokerProcess.start({ environment: lost.environment }))
    await untilIsr(address, [1, 2, 3])
    return (performance.now() - startMs) / 1000
  } finally {
    await discardBrokers(brokers)
  }
}

/** Counts PUTs with the default backup settings, while each partition of a tiered topic gets a record every 5 s. */
export async function putsPerMinute(url: string, partitions: number, minutes: number): Promise<number> {
  const brokers = await startBrokers(() => brokerOn(url))
  const puts = async (): Promise<number> => {
    const counts = await Promise.all(brokers.map(broker => scrape(broker)))
    return counts.reduce(
      (sum, metrics) => sum + (metrics('streambus_remote_requests_total', 'operation="put"') || 0),
      0
    )
  }
  try {
    return await withBenchClient((brokers[0] as BrokerProcess).address, async client => {
      await createTopic(client, { name: TOPIC, partitions, replicationFactor: 3, configs: configsOf(TIERED) })
      const producer = await Producer.open(client, { topic: TOPIC })
      const before = await puts()
      const startMs = performance.now()
      while (performance.now() - startMs < minutes * 60_000) {
        for (let partition = 0; partition < partitions; partition++)
          producer.append(null, Buffer.alloc(200), { partition, headers: [], timestamp: Date.now() })
        await Promise.all([producer.flush(), sleep(WRITE_INTERVAL_MS)])
      }
      const count = (await puts()) - before
      if (count === 0) throw new Error('no backup was taken')
      return count / ((performance.now() - startMs) / 60_000)
    })
  } finally {
    await discardBrokers(brokers)
  }
}

function configsOf(settings: Readonly<Record<string, string>>): { name: string; value: string }[] {
  return Object.entries(settings).map(([name, value]) => ({ name, value }))
}

async function reassign(address: Address, replicas: number[]): Promise<void> {
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, replicas }] }]
  await withBenchClient(address, async client => {
    const response = await (await client.controller()).send(alterPartitionReassignmentsApi, {
      timeoutMs: 30_000,
      topics
    })
    check('the reassignment', response.responses[0]?.partitions[0] ?? response)
  })
  await untilIsr(address, replicas)
}

function untilIsr(address: Address, ids: readonly number[]): Promise<void> {
  return eventually(async () => {
    const { partitions } = await withBenchClient(address, client => client.topic(TOPIC))
    const isr = partitions[0]?.isrNodes.toSorted((a, b) => a - b).join()
    if (isr !== ids.join()) throw new Error(`the ISR is ${isr}`)
  }, WAIT_MS_MAX)
}
