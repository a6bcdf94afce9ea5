// Gives StreamBus, other Kafka brokers and the minimal comparison server one interface for the benchmarks.
import { Ceiling, type CeilingMode } from './ceiling.ts'
import { CEILING_TOPIC, pingFrame } from './ceiling-server.ts'
import { compareBatches, runFetch } from './fetch-load.ts'
import { type Latency, type LatencyLoad, runLatency, runPingPong } from './latency.ts'
import { type LoadResult, type ProduceLoad, type ProduceLoadResult, runProduce } from './load.ts'
import { createTopic, deleteTopic, latestOffset } from './topics.ts'
import type { Address } from './wire-socket.ts'

const PARTITIONS_MAX = 10
const FETCH_BYTES_MAX = 1024 * 1024

const SETTLE_MS_MAX = 5_000
const SETTLE_PAUSE_MS = 20

export type ProduceCase = Omit<ProduceLoad, 'topic' | 'partitions'>
export type LatencyCase = Omit<LatencyLoad, 'topic'>

export interface FetchCase {
  readonly connections: number
  readonly recordBytes: number
  readonly batchBytes: number
  readonly bytesMax: number
  readonly durationMsMax: number
  /** The total size of the record values in the fetched topic, over all partitions. */
  readonly fileBytes: number
}

/** A server under test. Each measurement verifies its data, and throws if any is missing, corrupt or duplicated. */
export interface System {
  readonly name: string
  /** Whether the system is measured with this `acks` value. The minimal server ignores the field in requests. */
  answers(acks: -1 | 0 | 1): boolean
  produce(load: ProduceCase): Promise<LoadResult>
  fetch(load: FetchCase): Promise<LoadResult>
  latency(load: LatencyCase): Promise<Latency>
  /** Times round trips that do no work. Returns null if the system has no such request. */
  ping(count: number): Promise<Latency | null>
  close(): Promise<void>
}

export async function ceilingSystem(
  name: string,
  mode: CeilingMode,
  where: 'child' | 'here'
): Promise<System & { readonly pid: number }> {
  const ceiling = await Ceiling.start(mode, where)
  return {
    name,
    pid: ceiling.pid,
    answers: acks => !mode.sync || acks === -1,
    // The server always responds: acks=0 is no faster than five requests in flight, and would require decoding.
    produce: load => ceiling.produce({ ...load, acks: 1 }),
    fetch: load => ceiling.fetch({ ...load, answerBytesMax: FETCH_BYTES_MAX }),
    latency: load => runLatency(ceiling.address, { ...load, topic: CEILING_TOPIC }),
    ping: count => runPingPong(ceiling.address, pingFrame(), count),
    close: () => ceiling.close()
  }
}

/** StreamBus or any other Kafka-protocol broker. */
export class BrokerSystem implements System {
  readonly name: string
  readonly #address: Address
  readonly #close: () => Promise<void>
  readonly #filled = new Map<string, { topic: string; produced: ProduceLoadResult; endOffsets: readonly number[] }>()
  #topicCount = 0

  constructor(name: string, address: Address, close: () => Promise<void> = async () => {}) {
    this.name = name
    this.#address = address
    this.#close = close
  }

  answers(): boolean {
    return true
  }

  async produce(load: ProduceCase): Promise<LoadResult> {
    const partitions = Math.min(load.connections, PARTITIONS_MAX)
    const topic = await this.#newTopic(partitions)
    const produced = await runProduce(this.#address, { ...load, topic, partitions })
    await this.#readBack(topic, partitions, { load, produced })
    await deleteTopic(this.#address, topic)
    return produced
  }

  async fetch(load: FetchCase): Promise<LoadResult> {
    const partitions = Math.min(load.connections, PARTITIONS_MAX)
    const { topic, endOffsets } = await this.#fill(load, partitions)
    const { connections, recordBytes, bytesMax, durationMsMax } = load
    const limits = { connections, recordBytes, bytesMax, durationMsMax, partitionBytesMax: FETCH_BYTES_MAX }
    return runFetch(this.#address, { ...limits, topic, partitions, endOffsets })
  }

  async latency(load: LatencyCase): Promise<Latency> {
    const topic = await this.#newTopic(1)
    const latency = await runLatency(this.#address, { ...load, topic })
    await deleteTopic(this.#address, topic)
    return latency
  }

  async ping(): Promise<null> {
    return null
  }

  async close(): Promise<void> {
    for (const { topic } of this.#filled.values()) await deleteTopic(this.#address, topic)
    await this.#close()
  }

  async #newTopic(partitions: number): Promise<string> {
    const name = `bench-${process.pid}-${Math.floor(performance.timeOrigin) % 1e6}-${this.#topicCount++}`
    await createTopic(this.#address, name, partitions)
    return name
  }

  /** Reads every partition, and checks for exactly the produced batches, with valid CRCs and contiguous offsets. */
  async #readBack(
    topic: string,
    partitions: number,
    { load, produced }: { load: { recordBytes: number }; produced: ProduceLoadResult }
  ): Promise<readonly number[]> {
    const { endOffsets, total } = await this.#settledEndOffsets(topic, partitions, produced.records)
    if (total !== produced.records)
      throw new Error(`${this.name}: ${produced.records} records produced, the log holds ${total}`)
    const found = await runFetch(this.#address, {
      topic,
      partitions,
      connections: partitions,
      recordBytes: load.recordBytes,
      partitionBytesMax: FETCH_BYTES_MAX,
      bytesMax: 0,
      durationMsMax: 0,
      endOffsets
    })
    compareBatches(produced.batchesByCrc, found.batchesByCrc)
    return endOffsets
  }

  /** Without acks=all the last batches may be readable only a moment after the load has ended. */
  async #settledEndOffsets(
    topic: string,
    partitions: number,
    records: number
  ): Promise<{ endOffsets: readonly number[]; total: number }> {
    const untilMs = performance.now() + SETTLE_MS_MAX
    for (;;) {
      const endOffsets = await this.#endOffsets(topic, partitions)
      const total = endOffsets.reduce((sum, offset) => sum + offset, 0)
      if (total >= records || performance.now() > untilMs) return { endOffsets, total }
      await new Promise(resolve => setTimeout(resolve, SETTLE_PAUSE_MS))
    }
  }

  async #fill(load: FetchCase, partitions: number): Promise<{ topic: string; endOffsets: readonly number[] }> {
    const key = `${load.recordBytes} ${partitions}`
    const known = this.#filled.get(key)
    if (known !== undefined) return known
    for (const [oldKey, { topic }] of this.#filled) {
      await deleteTopic(this.#address, topic)
      this.#filled.delete(oldKey)
    }
    const topic = await this.#newTopic(partitions)
    const { recordBytes, batchBytes } = load
    const sizes = { recordBytes, batchBytes, bytesMax: load.fileBytes, durationMsMax: 60_000 }
    const produced = await runProduce(this.#address, {
      ...sizes,
      topic,
      partitions,
      connections: partitions,
      acks: 1,
      inFlight: 5
    })
    const filled = { topic, produced, endOffsets: await this.#readBack(topic, partitions, { load, produced }) }
    this.#filled.set(key, filled)
    return filled
  }

  async #endOffsets(topic: string, partitions: number): Promise<number[]> {
    const offsets: number[] = []
    for (let partition = 0; partition < partitions; partition++)
      offsets.push(await latestOffset(this.#address, topic, partition))
    return offsets
  }
}
