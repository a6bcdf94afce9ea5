// Measures a gateway with many readers while senders offer twice the batches that it can store.
import fs from 'node:fs'
import http from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { quantile } from '../../tools/quantile.ts'
import type { BrokerProcess } from '../broker-process.ts'
import { checkProduceResponse, produceFrame } from '../kafka-frames.ts'
import { createTopic } from '../topics.ts'
import { Caller } from '../wire-socket.ts'
import { Readers } from './fan-out.ts'
import type { GatewayServer } from './servers.ts'

const LOGS = 'logs'
const KAFKA_TOPIC = 'kafka'
const LINE_BYTES = 400
const BEST_RATE_SENDERS = [2, 4, 8]
const ROUNDS = 6
const RETRY_MS = 500
const PROBE_MS = 200
const LIVE_RECORD_MS = 1000
const LARGE_RECORD_BYTES = 900_000
const RATE_SHARE_MIN = 0.8

export interface OverloadLoad {
  readonly readers: number
  readonly batchBytes: number
  readonly phaseMs: number
}

/** Returns the lines of its report. Rejects if a reader is disconnected, or a probe or a Kafka request fails. */
export async function measureOverload({ broker, port }: GatewayServer, load: OverloadLoad): Promise<string[]> {
  await createTopic(broker.address, LOGS, 1, { 'retention.bytes': '200000000', 'segment.bytes': '100000000' })
  await createTopic(broker.address, KAFKA_TOPIC, 1)
  using readers = new Readers(port)
  await readers.add(load.readers)
  const senders = new Senders(port, load)
  const { result, latencies } = await observe(broker, readers, compareRates(senders))
  const [best, rate] = [mean(result.best), mean(result.overloaded)]
  const rejections = [...senders.rejectionsMs]
  const delivering = readers.deliverRecord(LARGE_RECORD_BYTES)
  const [largeDeliveriesMs] = await Promise.all([delivering, senders.openLoop(2 * best, 2 * load.phaseMs)])
  const megabytes = (batches: number): string => `${((batches * load.batchBytes) / 1e6).toFixed(1)} MB/s`
  const times = (name: string, samples: number[]): string =>
    `${name}: p50 ${quantile(samples, 0.5).toFixed(0)} ms, max ${quantile(samples, 1).toFixed(0)} ms, of ${samples.length}`
  const verdict = rate / best >= RATE_SHARE_MIN ? 'met' : 'MISSED'
  return [
    `best rate: ${megabytes(best)}; by round: ${result.best.map(megabytes).join(', ')}`,
    `with twice that offered: ${megabytes(rate)}, or ${(rate / best).toFixed(2)} (at least ${RATE_SHARE_MIN}: ${verdict})`,
    `by round: ${result.overloaded.map(megabytes).join(', ')}`,
    times('rejected batches', rejections),
    ...Object.entries(latencies).map(([name, samples]) => times(name, samples)),
    times(`deliveries of a record of ${LARGE_RECORD_BYTES} bytes`, largeDeliveriesMs),
    await memoryLine(broker)
  ]
}

const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length

/** Alternates between the best number of senders and twice their rate, because the speed of a machine drifts. */
async function compareRates(senders: Senders): Promise<{ best: number[]; overloaded: number[] }> {
  const rates: number[] = []
  for (const count of BEST_RATE_SENDERS) rates.push(await senders.closedLoop(count))
  const senderCount = BEST_RATE_SENDERS[rates.indexOf(Math.max(...rates))] as number
  const [best, overloaded]: [number[], number[]] = [[], []]
  for (let round = 0; round < ROUNDS; round++) {
    best.push(await senders.closedLoop(senderCount))
    overloaded.push(await senders.openLoop(2 * mean(best)))
  }
  return { best, overloaded }
}

/** While `work` runs, the readers get a record every second, and a probe and a Kafka producer send requests. */
async function observe<T>(
  broker: BrokerProcess,
  readers: Readers,
  work: Promise<T>
): Promise<{ result: T; latencies: Record<string, number[]> }> {
  let isDone = false
  const repeat = async (intervalMs: number, run: () => Promise<number[] | void>): Promise<number[]> => {
    const samples: number[][] = []
    while (!isDone) {
      const startMs = performance.now()
      samples.push((await run()) ?? [performance.now() - startMs])
      await sleep(Math.max(0, startMs + intervalMs - performance.now()))
    }
    return samples.flat()
  }
  const kafka = await Caller.connect(broker.address)
  const batch = new RecordBatchBuilder().append({ value: Buffer.alloc(100), timestamp: Date.now() }).build()
  const frame = produceFrame({ topic: KAFKA_TOPIC, partition: 0, acks: -1, batch })
  const [result, probes, produces, deliveries] = await Promise.all([
    work.finally(() => (isDone = true)),
    repeat(PROBE_MS, async () => void (await adminText(broker, '/health/live'))),
    repeat(PROBE_MS, async () => checkProduceResponse(KAFKA_TOPIC, await kafka.call([frame]))),
    repeat(LIVE_RECORD_MS, () => readers.deliverRecord())
  ])
  await kafka.close()
  return { result, latencies: { 'liveness probes': probes, 'Kafka produce requests': produces, deliveries } }
}

async function adminText({ adminAddress: { host, port } }: BrokerProcess, path: string): Promise<string> {
  const response = await fetch(`http://${host}:${port}${path}`)
  if (!response.ok) throw new Error(`${path} has responded with ${response.status}`)
  return response.text()
}

async function memoryLine(broker: BrokerProcess): Promise<string> {
  const peakKib = /^VmHWM:\s+(\d+)/m.exec(fs.readFileSync(`/proc/${broker.pid}/status`, 'latin1'))?.[1]
  const limit = /^streambus_memory_limit_bytes (\S+)/m.exec(await adminText(broker, '/metrics'))?.[1]
  return `peak resident memory: ${(Number(peakKib) / 976.5625).toFixed(0)} MB of ${(Number(limit) / 1e6).toFixed(0)} MB`
}

/** Sends batches of JSON lines. Each phase resolves with the stored batches per second. */
class Senders {
  readonly rejectionsMs: number[] = []
  readonly #port: number
  readonly #phaseMs: number
  readonly #body: Buffer

  constructor(port: number, { batchBytes, phaseMs }: OverloadLoad) {
    this.#port = port
    this.#phaseMs = phaseMs
    this.#body = Buffer.from(`{"message":"${'x'.repeat(LINE_BYTES - 15)}"}\n`.repeat(batchBytes / LINE_BYTES))
  }

  /** Each sender waits for its response. */
  closedLoop(senderCount: number): Promise<number> {
    return this.#phase(this.#phaseMs, (post, isOver) =>
      Promise.all(
        Array.from({ length: senderCount }, async () => {
          while (!isOver()) if (!(await post())) await sleep(RETRY_MS)
        })
      )
    )
  }

  /** Offers batches at a fixed rate, whatever the responses are. */
  openLoop(perSecond: number, durationMs = this.#phaseMs): Promise<number> {
    return this.#phase(durationMs, async (post, isOver) => {
      const posts: Promise<boolean>[] = []
      for (const startMs = performance.now(); !isOver();) {
        posts.push(post())
        await sleep(Math.max(0, startMs + (posts.length * 1000) / perSecond - performance.now()))
      }
      await Promise.all(posts)
    })
  }

  async #phase(
    durationMs: number,
    send: (post: () => Promise<boolean>, isOver: () => boolean) => Promise<unknown>
  ): Promise<number> {
    const startMs = performance.now()
    let storedCount = 0
    const post = async (): Promise<boolean> => {
      const sentMs = performance.now()
      const status = await this.#post()
      if (status === 200) storedCount++
      else if (status === 429) this.rejectionsMs.push(performance.now() - sentMs)
      else throw new Error(`a batch has got status ${status}`)
      return status === 200
    }
    await send(post, () => performance.now() - startMs > durationMs)
    return (storedCount * 1000) / (performance.now() - startMs)
  }

  #post(): Promise<number | undefined> {
    const headers = { 'Content-Type': 'application/x-ndjson' }
    return new Promise((resolve, reject) => {
      http
        .request({ host: '127.0.0.1', port: this.#port, method: 'POST', path: `/topics/${LOGS}`, headers }, response =>
          response.resume().on('end', () => resolve(response.statusCode))
        )
        .on('error', reject)
        .end(this.#body)
    })
  }
}
