// Measures a cluster that knows many producer ids, and the failover of groups that have committed many times.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { check, commitOffsets, createTopic, findCoordinator, Producer, setConfigs, withClient } from '@streambus/client'
import { incrementalAlterConfigsApi, initProducerIdApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import type { ClusterClient } from '@streambus/wire-client'
import { eventually } from '../../tools/wait.ts'
import { discardBrokers, scrape, startBrokers } from '../broker-cluster.ts'
import { BrokerProcess } from '../broker-process.ts'
import { type Figures, record } from '../figures.ts'

export interface Sizes {
  readonly producers: number
  /** The number of offset commits that each group makes. */
  readonly commits: number
  /** How long each phase lasts after its work, so that the brokers' periodic tasks fall into it. */
  readonly settleMs: number
}

export const FULL: Sizes = { producers: 1_000_000, commits: (7 * 24 * 3_600) / 5, settleMs: 20_000 }
export const TINY: Sizes = { producers: 2_000, commits: 200, settleMs: 100 }

const RETRY = { totalMs: 120_000, pauseMs: 5, pauseMsMax: 5 }
const IN_FLIGHT = 32
const CONNECT_MS = 500
const BROKER_RESOURCE = 4
const GROUPS = ['billing', 'shipping', 'search']
const PARTITIONS = 48
/** Checkpoints and expiry checks are more frequent than by default, so that each phase has some. */
const FREQUENT_TASKS = {
  STREAMBUS_LOG_FLUSH_OFFSET_CHECKPOINT_INTERVAL_MS: '5000',
  STREAMBUS_LOG_RETENTION_CHECK_INTERVAL_MS: '5000'
}

export function measureProducers({ producers, settleMs }: Sizes, figures: Figures): Promise<void> {
  return withCluster(FREQUENT_TASKS, async (client, brokers) => {
    const add = (name: string, unit: string, value: number): void =>
      record(figures, { name, system: 'streambus', unit }, value)
    await createTopic(client, { name: 'requests', partitions: 1, replicationFactor: 3 })
    await createTopic(client, { name: 'other', partitions: 3, replicationFactor: 3 })
    const phase = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      // The writers connect first.
      const done = sleep(CONNECT_MS)
        .then(work)
        .then(() => sleep(settleMs))
      const waits = ['requests', 'other'].map(async topic => {
        add(`${name}: longest write to '${topic}'`, 'ms', await longestWriteMs(brokers, topic, done))
      })
      await Promise.all([done, ...waits])
    }
    const idCount = async (): Promise<number> => (await scrape(brokers[0] as BrokerProcess))('streambus_producer_ids')
    await phase('no ids', async () => {})
    const emptyMib = await memoryMib(brokers[0] as BrokerProcess)
    await phase('adding ids', () => repeat(producers, () => writeAsNewProducer(client)))
    assert((await idCount()) >= producers, 'the broker has forgotten producer ids')
    await phase('all ids', async () => {})
    add('heap and buffers of the ids', 'MiB', (await memoryMib(brokers[0] as BrokerProcess)) - emptyMib)
    const setSegmentMs = async (ms: number): Promise<void> =>
      setConfigs(await client.any(), { type: 'topic', name: 'requests' }, new Map([['segment.ms', String(ms)]]))
    await phase('a segment roll', () => setSegmentMs(2 * settleMs))
    await setSegmentMs(86_400_000)
    add('restart after a kill', 'ms', (await restart(brokers, 0)).readyMs)
    await sleep(settleMs)
    await phase('expiry', async () => {
      const configs = [{ name: 'producer.id.expiration.ms', configOperation: 0, value: '1000' }]
      const resources = [{ resourceType: BROKER_RESOURCE, resourceName: '', configs }]
      check(
        'the setting',
        (await client.sendToAny(incrementalAlterConfigsApi, { resources, validateOnly: false })).responses[0]
      )
      await eventually(async () => assert((await idCount()) < producers / 2), RETRY.totalMs)
    })
  })
}

export function measureCommits({ commits, settleMs }: Sizes, figures: Figures): Promise<void> {
  return withCluster({}, async (client, brokers) => {
    await createTopic(client, { name: 'orders', partitions: PARTITIONS, replicationFactor: 3 })
    const commitAll = async (offset: number, committer = client): Promise<void> => {
      const offsets = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic: 'orders', partition, offset }))
      assert.deepEqual((await Promise.all(GROUPS.map(group => commitOffsets(committer, group, offsets)))).flat(), [])
    }
    const measureFailovers = async (name: string): Promise<void> => {
      for (const group of GROUPS) {
        await sleep(settleMs)
        const index = (await findCoordinator(client, group)) - 1
        await brokers[index]?.kill()
        const startMs = performance.now()
        await commitAll(0)
        record(figures, { name, system: 'streambus', unit: 'ms' }, performance.now() - startMs)
        await restart(brokers, index)
      }
    }
    await commitAll(0)
    await measureFailovers('coordinator failover, new')
    // A broker handles the commits of one connection in turn.
    const commitShare = async (committer: ClusterClient): Promise<void> => {
      for (let offset = 0; offset < commits / IN_FLIGHT; offset++) await commitAll(offset, committer)
    }
    await Promise.all(Array.from({ length: IN_FLIGHT }, () => withClientOf(brokers, commitShare)))
    await measureFailovers('coordinator failover, after a week')
  })
}

async function withCluster(
  environment: Readonly<Record<string, string>>,
  run: (client: ClusterClient, brokers: BrokerProcess[]) => Promise<void>
): Promise<void> {
  const brokers = await startBrokers(() => ({ environment }))
  try {
    await withClientOf(brokers, client => run(client, brokers))
  } finally {
    await discardBrokers(brokers)
  }
}

function withClientOf<T>(brokers: readonly BrokerProcess[], run: (client: ClusterClient) => Promise<T>): Promise<T> {
  return withClient({ bootstrap: brokers.map(({ address }) => address), clientId: 'bench', retry: RETRY }, run)
}

/** Kills a broker, and replaces it in `brokers`. */
async function restart(brokers: BrokerProcess[], index: number): Promise<BrokerProcess> {
  const broker = brokers[index] as BrokerProcess
  const { address, directory, environment } = broker
  await broker.kill()
  return (brokers[index] = await BrokerProcess.start({ address, directory, environment }))
}

async function repeat(count: number, run: (index: number) => Promise<void>): Promise<void> {
  let next = 0
  const lane = async (): Promise<void> => {
    while (next < count) await run(next++)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, lane))
}

function writeAsNewProducer(client: ClusterClient): Promise<void> {
  return client.retry(async () => {
    const { connection } = await client.leader('requests', 0)
    const producer = await connection.send(initProducerIdApi, { transactionalId: null, transactionTimeoutMs: 0 })
    check('the producer id', producer)
    const builder = new RecordBatchBuilder()
    builder.append({ key: null, value: Buffer.alloc(100), headers: [], timestamp: Date.now() })
    const records = builder.build({ producerId: producer.producerId, producerEpoch: 0, baseSequence: 0 })
    const topicData = [{ name: 'requests', partitionData: [{ index: 0, records }] }]
    const { responses } = await connection.send(produceApi, { acks: -1, timeoutMs: 30_000, topicData }, { version: 12 })
    check('the write', responses[0]?.partitionResponses[0])
  })
}

/** Writes one record after another with `acks=all`, until `done` settles. */
function longestWriteMs(brokers: readonly BrokerProcess[], topic: string, done: Promise<void>): Promise<number> {
  let isDone = false
  void Promise.allSettled([done]).then(() => (isDone = true))
  return withClientOf(brokers, async client => {
    const producer = await Producer.open(client, { topic, lingerMs: 0 })
    const writeMs = async (): Promise<number> => {
      const startMs = performance.now()
      producer.append(null, Buffer.alloc(100))
      await producer.flush()
      return performance.now() - startMs
    }
    // The first write opens the connection.
    await writeMs()
    let longestMs = 0
    do longestMs = Math.max(longestMs, await writeMs())
    while (!(await sleep(5, isDone)))
    return longestMs
  })
}

/** The minimum of several readings, which includes the least garbage. */
async function memoryMib(broker: BrokerProcess): Promise<number> {
  let bytes = Number.POSITIVE_INFINITY
  for (let reading = 0; reading < 20; reading++) {
    const metric = await scrape(broker)
    bytes = Math.min(bytes, metric('nodejs_heap_size_used_bytes') + metric('nodejs_external_memory_bytes'))
  }
  return bytes / 2 ** 20
}
