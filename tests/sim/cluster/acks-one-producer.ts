// A producer without idempotence that pipelines numbered records with acks=1, and remembers each response.
import { produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import type { PartitionRef } from '../../faults/safety/session.ts'
import type { ClientProcess, SimCluster } from './sim-cluster.ts'

const IN_FLIGHT_MAX = 5
const BACKOFF_MS = 20

export interface ProducerOutcome {
  /** Acknowledged records that the log lacks. */
  readonly lost: readonly number[]
  /** Records that the log has after a later one. */
  readonly reordered: readonly number[]
  /** Records that the log has although they got an error, so that a retry would have duplicated them. */
  readonly storedDespiteError: readonly number[]
}

export class AcksOneProducer {
  readonly acknowledged: number[] = []
  readonly rejected: number[] = []
  readonly #session: ClientProcess
  readonly #partition: PartitionRef
  readonly #intervalMs: number
  readonly #running: Promise<void>
  #nextNumber = 0
  #isStopped = false

  /** Starts to send a record every `intervalMs`. A failed record is not retried. */
  constructor(cluster: SimCluster, partition: PartitionRef, intervalMs: number) {
    this.#session = cluster.session()
    this.#partition = partition
    this.#intervalMs = intervalMs
    this.#running = this.#run()
  }

  /** Waits for the next acknowledgement. */
  async progress(timeoutMs?: number): Promise<void> {
    const { cluster } = this.#session
    const { length } = this.acknowledged
    await cluster.until(() => (this.acknowledged.length > length ? null : 'no acks=1 write succeeds'), timeoutMs)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#running
    this.#session.end('kill')
  }

  /** Compares the responses with the leader's log. Call it after `stop`, once all records are committed. */
  async outcome(): Promise<ProducerOutcome> {
    const { records } = await this.#session.cluster.read(this.#partition)
    const numbers = records.map(({ value }) => Number(value))
    const stored = new Set(numbers)
    return {
      lost: this.acknowledged.filter(number => !stored.has(number)),
      reordered: numbers.filter((number, at) => number <= (numbers[at - 1] ?? -1)),
      storedDespiteError: this.rejected.filter(number => stored.has(number))
    }
  }

  async #run(): Promise<void> {
    const { client, cluster } = this.#session
    const { topic, index } = this.#partition
    while (!this.#isStopped) {
      const leader = await client.leader(topic.name, index).catch(() => null)
      const inFlight: Promise<boolean>[] = []
      while (leader !== null && !this.#isStopped) {
        inFlight.push(this.#send(leader.connection))
        await cluster.sleep(this.#intervalMs)
        if (inFlight.length === IN_FLIGHT_MAX && !(await inFlight.shift())) break
      }
      await Promise.all(inFlight)
      client.forget()
      await cluster.sleep(BACKOFF_MS)
    }
  }

  async #send(connection: Awaited<ReturnType<ClientProcess['client']['node']>>): Promise<boolean> {
    const { topic, index } = this.#partition
    const number = this.#nextNumber++
    const builder = new RecordBatchBuilder()
    builder.append({ key: null, value: Buffer.from(String(number)), timestamp: this.#session.clock.wallMs() })
    const topicData = [{ name: topic.name, topicId: topic.id, partitionData: [{ index, records: builder.build() }] }]
    const request = { transactionalId: null, acks: 1, timeoutMs: 5_000, topicData }
    const response = await connection.send(produceApi, request).catch(() => null)
    const errorCode = response?.responses[0]?.partitionResponses[0]?.errorCode
    if (errorCode === 0) this.acknowledged.push(number)
    else if (errorCode !== undefined) this.rejected.push(number)
    return errorCode === 0
  }
}
