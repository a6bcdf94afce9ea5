// Drives a broker process that runs from its sources through many compaction rounds, and checks what it then serves.
import { setTimeout as delay } from 'node:timers/promises'
import { createTopicsApi, fetchApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder, readLastOffset, readRecords, walkBatches } from '@streambus/protocol/records'
import { SpawnedBroker } from '@streambus/testkit'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { until } from '../../../tools/wait.ts'

const TOPIC = 'compacted'
const PARTITIONS = Array.from({ length: 8 }, (_, index) => index)
const KEY_COUNT = 5
const STALL_MS_MAX = 60_000
/** Each batch is a millisecond newer than the last, so it rolls a segment and makes a round due. */
const TOPIC_CONFIG = { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' }
/** Preloaded into every thread of the broker. */
const THREAD_PROBE = `data:text/javascript,import { isMainThread } from 'node:worker_threads'; import fs from 'node:fs';
  if (!isMainThread) fs.writeSync(2, 'thread_started\\n')`

export interface RoundsOutcome {
  readonly rounds: number
  readonly failedRounds: number
  /** Worker threads that the broker started. */
  readonly threads: number
  /** Partitions that do not serve the last value of every key. */
  readonly wrongPartitions: readonly number[]
}

/** Throws with the broker's output when the broker crashes or stops compacting. */
export async function runRounds(count: number, onProgress?: (rounds: number) => void): Promise<RoundsOutcome> {
  const events = new EventCounts()
  const broker = await SpawnedBroker.start({
    config: { 'log.cleaner.backoff.ms': 1 },
    nodeArguments: ['--import', THREAD_PROBE],
    onOutput: text => events.add(text)
  })
  try {
    const [address] = parseBootstrap(broker.bootstrap)
    if (address === undefined) throw new Error('the broker has no address')
    const connection = await Connection.open({ address, clientId: 'compaction-rounds' })
    await createTopic(connection)
    const expected = new Map<string, string>()
    for (let step = 0; events.rounds < count; step++) {
      const before = events.rounds
      expected.set(`key-${step % KEY_COUNT}`, String(step))
      await produce(connection, `key-${step % KEY_COUNT}`, String(step))
      if (step > 0)
        await until(
          () => events.rounds >= before + PARTITIONS.length || !broker.isRunning,
          'compaction makes progress',
          STALL_MS_MAX
        )
      onProgress?.(events.rounds)
    }
    const wrongPartitions: number[] = []
    for (const partition of PARTITIONS) {
      const served = await lastValues(connection, partition)
      if ([...expected].some(([key, value]) => served.get(key) !== value)) wrongPartitions.push(partition)
    }
    connection.destroy()
    return { rounds: events.rounds, failedRounds: events.failedRounds, threads: events.threads, wrongPartitions }
  } catch (error) {
    const state = broker.isRunning ? 'is running' : 'has crashed'
    const message = `after ${events.rounds} rounds the broker ${state}; it printed:\n${broker.output.slice(-2_000)}`
    throw new Error(message, { cause: error })
  } finally {
    await broker.stop()
  }
}

class EventCounts {
  rounds = 0
  failedRounds = 0
  threads = 0
  #partialLine = ''

  add(text: string): void {
    const lines = (this.#partialLine + text).split('\n')
    this.#partialLine = lines.pop() ?? ''
    for (const line of lines) {
      if (line.includes('log_compacted')) this.rounds++
      if (line.includes('compaction_failed')) this.failedRounds++
      if (line.includes('thread_started')) this.threads++
    }
  }
}

async function createTopic(connection: Connection): Promise<void> {
  const configs = Object.entries(TOPIC_CONFIG).map(([name, value]) => ({ name, value }))
  const topics = [{ name: TOPIC, numPartitions: PARTITIONS.length, replicationFactor: 1, assignments: [], configs }]
  const [created] = (await connection.send(createTopicsApi, { topics })).topics
  if (created?.errorCode !== 0) throw new Error(`CreateTopics failed: ${created?.errorMessage}`)
}

async function produce(connection: Connection, key: string, value: string): Promise<void> {
  await delay(2)
  const record = { key: Buffer.from(key), value: Buffer.from(value), headers: [], timestamp: Date.now() }
  const records = new RecordBatchBuilder().append(record).build()
  const topicData = [{ name: TOPIC, partitionData: PARTITIONS.map(index => ({ index, records })) }]
  const { responses } = await connection.send(produceApi, { acks: -1, timeoutMs: 30_000, topicData }, { version: 9 })
  const failed = responses[0]?.partitionResponses.find(({ errorCode }) => errorCode !== 0)
  if (failed !== undefined) throw new Error(`Produce failed with error code ${failed.errorCode}`)
}

async function lastValues(connection: Connection, partition: number): Promise<Map<string, string>> {
  const values = new Map<string, string>()
  for (let fetchOffset = 0; ;) {
    const topics = [{ topic: TOPIC, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 20 }] }]
    const request = { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }
    const records = (await connection.send(fetchApi, request, { version: 12 })).responses[0]?.partitions[0]?.records
    if (records == null || records.length === 0) return values
    walkBatches(records, (at, size) => {
      for (const { key, value } of readRecords(records.subarray(at, at + size))) values.set(String(key), String(value))
      fetchOffset = readLastOffset(records, at) + 1
    })
  }
}
