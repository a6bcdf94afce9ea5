// A transactional producer for backup tests, and the check that its transactions are whole.
import { nodeClock } from '@streambus/base/node'
import {
  addOffsetsToTxnApi,
  addPartitionsToTxnApi,
  endTxnApi,
  fetchApi,
  initProducerIdApi,
  produceApi,
  txnOffsetCommitApi
} from '@streambus/protocol'
import {
  forEachRecord,
  isControl,
  RecordBatchBuilder,
  readLastOffset,
  readProducerId,
  walkBatches
} from '@streambus/protocol/records'
import { ClusterClient, Connection, parseBootstrap, sleep } from '@streambus/wire-client'
import { expect } from 'vitest'
import { check } from '../../src/answers.ts'
import { findCoordinators } from '../../src/coordinators.ts'
import { run } from '../fake-io.ts'

export async function cli(args: readonly string[], stdin = ''): Promise<string> {
  const { exitCode, stdout, stderr } = await run(args, { stdin: Buffer.from(stdin) })
  if (exitCode !== 0) throw new Error(`${args.join(' ')}: ${exitCode} ${stderr} ${stdout.toString()}`)
  return stdout.toString()
}

/** Each transaction writes one number to partition 0 of every topic, and commits it as the offset of group `id`. */
export class Transfers {
  readonly id: string
  readonly acknowledged: number[] = []
  readonly #topics: readonly string[]
  readonly #cluster: ClusterClient
  readonly #done: Promise<void>
  #lastError: unknown
  #isOver = false

  constructor(bootstrap: string, of: { id: string; topics: readonly string[]; first?: number }) {
    this.id = of.id
    this.#topics = of.topics
    this.#cluster = clientOf(bootstrap)
    this.#done = this.#run(of.first ?? 0)
  }

  async more(count: number): Promise<void> {
    const wanted = this.acknowledged.length + count
    await expect.poll(() => this.acknowledged.length >= wanted || this.#lastError, { interval: 5 }).toBe(true)
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await this.#done
    await this.#cluster.destroy()
  }

  /** After an error it begins anew, as an application does, which aborts what was open. */
  async #run(first: number): Promise<void> {
    for (let number = first; !this.#isOver; number++) {
      try {
        const request = { transactionalId: this.id, transactionTimeoutMs: 600_000 }
        const producer = await (await this.#coordinator('transaction')).send(initProducerIdApi, request)
        check('InitProducerId', producer)
        for (let sequence = 0; !this.#isOver; sequence++, number++) await this.#transfer(producer, sequence, number)
      } catch (error) {
        this.#lastError = error
        this.#cluster.forget()
        await sleep(nodeClock, 20)
      }
    }
  }

  async #transfer(of: { producerId: number; producerEpoch: number }, baseSequence: number, number: number) {
    const { id } = this
    const producer = { transactionalId: id, producerId: of.producerId, producerEpoch: of.producerEpoch }
    const coordinator = await this.#coordinator('transaction')
    const adding = {
      v3AndBelowTransactionalId: id,
      v3AndBelowProducerId: of.producerId,
      v3AndBelowProducerEpoch: of.producerEpoch,
      v3AndBelowTopics: this.#topics.map(name => ({ name, partitions: [0] }))
    }
    await this.#cluster.retry(async () => {
      const added = await coordinator.send(addPartitionsToTxnApi, adding, { version: 3 })
      const errorCode = added.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? -1
      check('AddPartitionsToTxn', { errorCode })
    }, QUICKLY)
    const record = { key: Buffer.from(id), value: Buffer.from(`${number}`), headers: [], timestamp: Date.now() }
    const records = new RecordBatchBuilder().append(record).build({ ...producer, baseSequence, isTransactional: true })
    for (const name of this.#topics) {
      const topicData = [{ name, partitionData: [{ index: 0, records }] }]
      const { connection } = await this.#cluster.leader(name, 0)
      const request = { transactionalId: id, acks: -1, timeoutMs: 30_000, topicData }
      const { responses } = await connection.send(produceApi, request, { version: 9 })
      check('Produce', responses[0]?.partitionResponses[0] ?? { errorCode: -1 })
    }
    const group = await this.#coordinator('group')
    check('AddOffsetsToTxn', await coordinator.send(addOffsetsToTxnApi, { ...producer, groupId: id }, { version: 3 }))
    const partitions = [{ partitionIndex: 0, committedOffset: number, committedMetadata: '' }]
    const offsets = { ...producer, groupId: id, topics: [{ name: this.#topics[0] as string, partitions }] }
    const committed = await group.send(txnOffsetCommitApi, offsets, { version: 2 })
    check('TxnOffsetCommit', committed.topics[0]?.partitions[0] ?? { errorCode: -1 })
    check('EndTxn', await coordinator.send(endTxnApi, { ...producer, committed: true }, { version: 3 }))
    this.acknowledged.push(number)
  }

  async #coordinator(of: 'group' | 'transaction'): Promise<Connection> {
    const [found] = await findCoordinators(this.#cluster, [this.id], of)
    return this.#cluster.node(found?.nodeId ?? -1)
  }
}

const QUICKLY = { totalMs: 2_000, pauseMs: 1, pauseMsMax: 20 }

function clientOf(bootstrap: string): ClusterClient {
  return new ClusterClient({
    bootstrap: parseBootstrap(bootstrap),
    clock: nodeClock,
    open: address => Connection.open({ address, clientId: 'transfers' })
  })
}

/** As a read_committed consumer gets them. */
async function numbersIn(bootstrap: string, topic: string, id: string): Promise<number[]> {
  const cluster = clientOf(bootstrap)
  const numbers: number[] = []
  try {
    for (let fetchOffset = 0; ; ) {
      const result = await cluster.retry(async () => {
        const { connection, topicId } = await cluster.leader(topic, 0)
        const topics = [{ topic, topicId, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
        const request = { maxWaitMs: 0, minBytes: 0, isolationLevel: 1, topics, forgottenTopicsData: [] }
        const found = (await connection.send(fetchApi, request)).responses[0]?.partitions[0]
        check('Fetch', found ?? { errorCode: -1 })
        return found
      })
      const { records, abortedTransactions } = result ?? {}
      if (records == null || records.length === 0) return numbers
      const aborted = new Set(abortedTransactions)
      walkBatches(records, (at, sizeBytes) => {
        const batch = records.subarray(at, at + sizeBytes)
        fetchOffset = readLastOffset(batch, 0) + 1
        const own = [...aborted].find(
          each => each.producerId === readProducerId(batch, 0) && each.firstOffset < fetchOffset
        )
        if (own !== undefined && isControl(batch, 0)) aborted.delete(own)
        if (own !== undefined || isControl(batch, 0)) return
        forEachRecord(batch, {}, ({ key, value }) => {
          if (key?.toString() === id) numbers.push(Number(value?.toString()))
        })
      })
    }
  } finally {
    await cluster.destroy()
  }
}

/** Each transaction is in all topics and the group's offset, or in none; and the same id can write more. */
export async function expectWhole(
  bootstrap: string,
  of: { id: string; acknowledged: readonly number[]; plain: readonly string[]; compacted: string }
): Promise<void> {
  const { id, acknowledged, plain, compacted } = of
  const [first = [], ...others] = await Promise.all(plain.map(topic => numbersIn(bootstrap, topic, id)))
  expect(first).toEqual(expect.arrayContaining([...acknowledged]))
  for (const other of others) expect(other).toEqual(first)
  expect((await numbersIn(bootstrap, compacted, id)).at(-1)).toBe(first.at(-1))
  const [group] = JSON.parse(await cli(['group', 'describe', id, '--json', '-b', bootstrap]))
  expect(group.partitions[0].committed).toBe(first.at(-1))
  const again = new Transfers(bootstrap, { id, topics: [...plain, compacted], first: 1_000_000 })
  try {
    await again.more(2)
  } finally {
    await again.stop()
  }
  for (const topic of [...plain, compacted])
    await expect.poll(() => numbersIn(bootstrap, topic, id)).toContain(again.acknowledged.at(-1))
}
