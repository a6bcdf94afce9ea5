// A misbehaving worker that tests the broker's checks. It never renews locks, acknowledges after they expire, repeats
// acknowledgements in new sessions, drops connections, and changes brokers only after an error.
import { coordinatorOf } from '@streambus/client'
import { AcknowledgeType, shareAcknowledgeApi, shareFetchApi, shareGroupHeartbeatApi } from '@streambus/protocol'
import type { Connection } from '@streambus/wire-client'
import { type Acquired, acquiredIn } from '../../../../faults/queues/events.ts'
import type { Group } from '../../../../faults/queues/groups.ts'
import { errorName, retrying, type Session } from '../../../../faults/safety/session.ts'

type Handle = (job: Acquired) => Promise<'accept' | 'release' | 'reject'>

/** Longer than a broker is ever paused or isolated. */
const TIMEOUT_MS = 15_000

export class NaiveWorker {
  readonly memberId: string
  readonly #session: Session
  readonly #group: Group
  readonly #handle: Handle
  readonly #running: Promise<unknown>
  #isStopped = false

  constructor(session: Session, group: Group, handle: Handle) {
    this.#session = session
    this.#group = group
    this.#handle = handle
    this.memberId = `naive-${session.random.u32()}`
    this.#running = this.#run()
  }

  async close(): Promise<void> {
    this.#isStopped = true
    await this.#running
  }

  /** Joins the group once, which initializes the partitions, then consumes each as a separate member. */
  async #run(): Promise<void> {
    const { id: groupId, topic } = this.#group
    await retrying(this.#session, async () => {
      const request = { groupId, memberId: this.memberId, memberEpoch: 0, subscribedTopicNames: [topic.name] }
      const response = await (await coordinatorOf(this.#session.client, groupId)).send(shareGroupHeartbeatApi, request)
      if (!response.assignment?.topicPartitions.length) throw new Error(errorName(response.errorCode))
    })
    await Promise.all(Array.from({ length: topic.partitionCount }, (_, partition) => this.#consume(partition)))
  }

  #consume(partition: number): Promise<void> {
    const { client, random } = this.#session
    const pending: Pending = { batches: [] }
    return retrying(this.#session, async () => {
      const { connection } = await client.leader(this.#group.topic.name, partition, `partition ${partition}`)
      try {
        await this.#runSession(connection, partition, pending)
      } catch (error) {
        if (random.chance(0.5)) connection.destroy()
        throw error
      }
    })
  }

  async #runSession(connection: Connection, partitionIndex: number, pending: Pending): Promise<void> {
    const { random } = this.#session
    const { id: groupId, topic } = this.#group
    const requestOf = (shareSessionEpoch: number) => {
      const partitions = [{ partitionIndex, acknowledgementBatches: shareSessionEpoch === 0 ? [] : pending.batches }]
      const memberId = `${this.memberId}-${partitionIndex}`
      return { groupId, memberId, shareSessionEpoch, topics: [{ topicId: topic.id, partitions }] }
    }
    for (let epoch = 0; !this.#isStopped; epoch++) {
      const maxRecords = epoch === 0 && pending.batches.length > 0 ? 0 : random.pick([1, 5, 100])
      const limits = { maxWaitMs: 500, minBytes: 1, maxBytes: random.pick([1, 1 << 20]), maxRecords, batchSize: 100 }
      const request = { ...requestOf(epoch), ...limits, forgottenTopicsData: [] }
      const response = await connection.send(shareFetchApi, request, { timeoutMs: TIMEOUT_MS })
      const partition = response.responses[0]?.partitions[0]
      if (response.errorCode !== 0 || partition?.errorCode) throw new Error('the session has failed')
      if (epoch > 0) pending.batches = []
      const jobs = partition === undefined ? [] : acquiredIn(partition)
      if (jobs.length > 0 && random.chance(0.05)) connection.destroy()
      const outcomes = await Promise.all(jobs.map(this.#handle))
      for (const [index, { offset }] of jobs.entries()) {
        const acknowledgeTypes = [AcknowledgeType[outcomes[index] ?? 'release']]
        pending.batches.push({ firstOffset: offset, lastOffset: offset, acknowledgeTypes })
      }
    }
    await connection.send(shareAcknowledgeApi, requestOf(-1))
  }
}

/** The acknowledgements that have had no response yet. */
interface Pending {
  batches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[]
}
