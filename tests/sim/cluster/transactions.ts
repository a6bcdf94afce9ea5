// Transactional producers of a simulated cluster, and what readers of committed records must see.
import { coordinatorOf } from '@streambus/client'
import {
  type ApiSchema,
  errorByCode,
  fetchApi,
  type Input,
  offsetFetchApi,
  type ProduceResponse,
  produceApi
} from '@streambus/protocol'
import { readLastOffset, walkBatches } from '@streambus/protocol/records'
import type { ClusterClient, Connection } from '@streambus/wire-client'
import type { Random } from '../kit/random.ts'
import type { Timeline } from '../kit/timeline.ts'
import { holds, Violation } from '../kit/violation.ts'
import { committedValues } from '../transactions/committed-values.ts'
import { Ledger } from '../transactions/ledger.ts'
import { SimProducer, type Surroundings } from '../transactions/producer.ts'
import { PARTITIONS, TOPIC } from '../transactions/transaction-broker.ts'

const IDS = ['alice', 'bob']
const READ_BYTES = 1 << 20

export interface TransactionsOptions {
  readonly timeline: Timeline
  readonly random: Random
  readonly client: (id: number) => ClusterClient
  readonly isNew: boolean
  readonly count: (what: string) => void
}

export class Transactions {
  readonly #options: TransactionsOptions
  readonly #ledger = new Ledger()
  readonly #reader: ClusterClient
  /** By partition: what readers of committed records have seen. */
  readonly #seen: (readonly string[])[] = []
  #running = 0
  isStopped = false

  constructor(options: TransactionsOptions) {
    this.#options = options
    this.#reader = options.client(100)
  }

  /** Nothing is on its way. */
  get isIdle(): boolean {
    return this.#running === 0
  }

  begin(): void {
    for (const [i, id] of IDS.entries()) void this.#employ(id, this.#options.client(101 + i))
  }

  /** Somebody always uses the id. Another one sometimes begins before the one before him has ended. */
  async #employ(id: string, client: ClusterClient): Promise<void> {
    const { timeline, random, isNew, count } = this.#options
    for (let instance = 0; !this.isStopped; instance++) {
      const own = random.fork(`${id} ${instance}`)
      const around: Surroundings = {
        ledger: this.#ledger,
        random: own,
        ask: (api, version, body) => ask(client, { api, version, body }),
        pause: ms => this.#pause(ms),
        nowMs: () => timeline.nowMs,
        isOver: () => this.isStopped,
        count: what => {
          if (!what.includes(' ')) count(what)
        }
      }
      const producer = new SimProducer(around, { id, isNew, changes: false })
      this.#running++
      const ended = producer.run().finally(() => this.#running--)
      await (own.chance(0.3) ? Promise.race([ended, this.#pause(own.between(2_000, 8_000))]) : ended)
      await this.#pause(100)
    }
  }

  /** Nothing that readers of committed records have seen may change. */
  async look(): Promise<void> {
    for (let partition = 0; partition < PARTITIONS; partition++) await this.#look(partition)
  }

  /** When everything is repaired. */
  async atEnd(): Promise<void> {
    for (let partition = 0; partition < PARTITIONS; partition++)
      while (!(await this.#look(partition))) await this.#pause(100)
    this.#ledger.check()
    for (const id of IDS) while (!(await this.#checkOffset(id).catch(whenRefused))) await this.#pause(100)
  }

  /** False: there was less than before, or nothing. */
  async #look(partition: number): Promise<boolean> {
    const values = await this.#readAll(partition).catch(() => null)
    if (values === null) this.#reader.forget()
    const seen = this.#seen[partition] ?? []
    // A new leader learns only after a while how much is committed.
    const isBehind = values !== null && values.length < seen.length && values.every((value, i) => value === seen[i])
    if (values === null || isBehind) return false
    this.#seen[partition] = values
    this.#ledger.look(partition, values)
    return true
  }

  /** False: whoever was asked does not know. */
  async #checkOffset(id: string): Promise<boolean> {
    const connection = await coordinatorOf(this.#reader, id)
    const groups = [{ groupId: id, topics: [{ name: TOPIC, partitionIndexes: [0] }] }]
    const answer = await connection.send(offsetFetchApi, { groups, requireStable: true }, { version: 8 })
    if (answer.groups[0]?.errorCode !== 0) return false
    const { committedOffset, errorCode = -1 } = answer.groups[0].topics[0]?.partitions[0] ?? {}
    const wanted = this.#ledger.offsetOf(id)
    const found = `${committedOffset} (${errorByCode(errorCode)?.name})`
    holds(committedOffset === wanted, 'R15', () => `${id} has committed offset ${wanted}, and finds ${found}`)
    return true
  }

  /** As a consumer with read_committed does; null when its leader does not answer so. */
  async #readAll(partition: number): Promise<string[] | null> {
    const values: string[] = []
    for (let fetchOffset = 0; ; ) {
      const { connection } = await this.#reader.leader(TOPIC, partition)
      const partitions = [{ partition, fetchOffset, partitionMaxBytes: READ_BYTES }]
      const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: READ_BYTES, isolationLevel: 1 }
      const request = { ...limits, topics: [{ topic: TOPIC, partitions }] }
      const answer = await connection.send(fetchApi, request, { version: 11 })
      const part = answer.responses[0]?.partitions[0]
      if (part === undefined || part.errorCode !== 0) return null
      const records = part.records ?? Buffer.alloc(0)
      if (records.length === 0) return values
      values.push(...committedValues(records, part.abortedTransactions ?? []))
      walkBatches(records, at => {
        fetchOffset = readLastOffset(records, at) + 1
      })
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise(resolve => void this.#options.timeline.after(ms, resolve))
  }
}

/** A connection that has ended: its broker was restarted. */
function whenRefused(error: unknown): false {
  if (error instanceof Violation) throw error
  return false
}

interface Question<Req, Res> {
  readonly api: ApiSchema<Req, Res>
  readonly version: number
  readonly body: Input<Req>
}

/** Asks whoever has to answer it. Null: no answer came. */
async function ask<Req, Res>(client: ClusterClient, { api, version, body }: Question<Req, Res>): Promise<Res | null> {
  try {
    const connection = await recipientOf(client, api.key, body as Readonly<Record<string, unknown>>)
    const answer = await connection.send(api, body, { version })
    const part = api.key === produceApi.key ? (answer as ProduceResponse).responses[0]?.partitionResponses[0] : null
    if (part != null && part.errorCode !== 0) client.forget()
    return answer
  } catch {
    client.forget()
    return null
  }
}

function recipientOf(client: ClusterClient, key: number, body: Readonly<Record<string, unknown>>): Promise<Connection> {
  if (key === produceApi.key) {
    const { topicData } = body as { topicData: { partitionData: { index: number }[] }[] }
    const index = topicData[0]?.partitionData[0]?.index ?? 0
    return client.leader(TOPIC, index).then(({ connection }) => connection)
  }
  const { groupId, transactionalId, v3AndBelowTransactionalId } = body
  // The offsets of a transaction go to its group; that there will be some is for its own coordinator.
  if (typeof groupId === 'string' && 'topics' in body) return coordinatorOf(client, groupId)
  return coordinatorOf(client, String(transactionalId ?? v3AndBelowTransactionalId), 'transaction')
}
