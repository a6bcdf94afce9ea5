// Consumers with fetch sessions read leaders and followers through log directory moves, crashes and failovers.
import { alterReplicaLogDirsApi, fetchApi } from '@streambus/protocol'
import { readRecords, walkBatches } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import type { Session } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const DIRECTORIES = ['/data', '/second']
const ASSIGNMENT = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2]
]
const INDEXES = [...ASSIGNMENT.keys()]
/** No broker is in this rack, so leaders and followers serve the fetch without redirecting the consumer. */
const LIMITS = { maxWaitMs: 500, minBytes: 1, maxBytes: 200, rackId: 'elsewhere' }

/** Reads all partitions from one broker. Fetch sessions skip idle partitions, so a missed wake-up stalls it. */
class Consumer {
  readonly values: string[][] = INDEXES.map(() => [])
  incrementalCount = 0
  isStopped = false
  readonly #client: Session['client']
  readonly #brokerId: number
  readonly #topicId: string
  #session = { sessionId: 0, sessionEpoch: 0 }
  #moved = INDEXES

  constructor({ client }: Session, brokerId: number, topicId: string) {
    this.#client = client
    this.#brokerId = brokerId
    this.#topicId = topicId
  }

  async run(cluster: SimCluster): Promise<void> {
    while (!this.isStopped) {
      if (!(await this.#fetch().catch(() => false))) {
        this.#session.sessionEpoch = 0
        this.#moved = INDEXES
      }
      await cluster.sleep(20)
    }
  }

  async #fetch(): Promise<boolean> {
    const partitions = this.#moved.map(partition => {
      return { partition, fetchOffset: this.values[partition]?.length ?? 0, partitionMaxBytes: 1_000 }
    })
    const request = { ...LIMITS, ...this.#session, topics: [{ topicId: this.#topicId, partitions }] }
    const connection = await this.#client.node(this.#brokerId)
    const { errorCode, sessionId, responses } = await connection.send(fetchApi, request, { version: 17 })
    if (errorCode !== 0 || sessionId === 0) return false
    if (request.sessionEpoch > 0) this.incrementalCount++
    this.#session = { sessionId, sessionEpoch: request.sessionEpoch + 1 }
    this.#moved = []
    for (const { partitionIndex, records } of responses.flatMap(topic => topic.partitions)) {
      if (records === null || records.length === 0) continue
      this.#moved.push(partitionIndex)
      walkBatches(records, (at, size) => {
        for (const { value } of readRecords(records.subarray(at, at + size))) {
          this.values[partitionIndex]?.push(String(value))
        }
      })
    }
    return true
  }
}

test.each([1, 2])('each consumer gets every record once and in order, seed %i', seed =>
  withSimCluster({ brokers: 3, seed, settings: { 'log.dirs': DIRECTORIES.join() }, diskMsMax: 5 }, async cluster => {
    const { random } = cluster
    const topic = await cluster.admin.createTopic({ name: 'orders', assignment: ASSIGNMENT })
    const consumers = cluster.ids.map(id => new Consumer(cluster.session(), id, topic.id))
    const running = consumers.map(consumer => consumer.run(cluster))
    const { client } = cluster.session()
    const written: string[][] = INDEXES.map(() => [])
    const write = async (): Promise<void> => {
      for (let count = 0; count < 4; count++) {
        const index = random.pick(INDEXES)
        const value = `${index}/${written[index]?.length}`
        await cluster.produce({ topic, index }, [value])
        written[index]?.push(value)
      }
    }
    const caughtUp = async (): Promise<void> => {
      await cluster.sleep(2_000)
      expect(consumers.map(({ values }) => values)).toEqual(consumers.map(() => written))
    }
    for (const path of DIRECTORIES) {
      const dirs = [{ path, topics: [{ name: 'orders', partitions: INDEXES }] }]
      for (const id of cluster.ids) await (await client.node(id)).send(alterReplicaLogDirsApi, { dirs })
      await cluster.sleep(1_000)
      await write()
      await caughtUp()
      const id = random.pick(cluster.ids)
      await cluster.stop('kill', id)
      await write()
      cluster.start(id)
      await cluster.healed()
      await write()
      await caughtUp()
    }
    for (const consumer of consumers) consumer.isStopped = true
    await Promise.all(running)
    expect(consumers.every(({ incrementalCount }) => incrementalCount > 10)).toBe(true)
  })
)

test.for(['true', 'false'])('followers replicate with replica.push.enable=%s', isEnabled =>
  withSimCluster(
    { brokers: 2, settings: { 'replica.push.enable': isEnabled, 'metrics.enabled': 'true' } },
    async cluster => {
      const topic = await cluster.admin.createTopic({ name: 't', assignment: [[1, 2]] })
      for (const value of 'abc') await cluster.produce({ topic, index: 0 }, [value])
      const { metrics } = cluster.machine(1).broker!
      metrics.collect()
      expect(metrics.cells.replicaPushStreams.child('2').value).toBe(isEnabled === 'true' ? 1 : 0)
    }
  )
)
