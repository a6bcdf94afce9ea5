// Measures what uploads cost a producer, and how fast a consumer reads segments that are only in the store.
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { SEGMENTS_PREFIX } from '@streambus/tiered-storage'
import { openStore } from '@streambus/tiered-storage/open'
import { scrape } from '../broker-cluster.ts'
import { BrokerProcess } from '../broker-process.ts'
import { runFetch } from '../fetch-load.ts'
import { createTopic } from '../topics.ts'
import {
  brokerOn,
  fillRemote,
  MB,
  NO_BACKUP,
  PLAIN,
  produce,
  RECORD_BYTES,
  SHORT_TAIL,
  TIERED,
  TOPIC
} from './setup.ts'

const BURST_MS = 100

export interface ProduceResult {
  readonly mbPerSecond: number
  /** The share of the produced bytes that was in the store when the producer stopped. */
  readonly uploadedShare: number
  readonly cpuMsPerGb: number
  /** The main thread's part of `cpuMsPerGb`. It limits the throughput where other cores are free. */
  readonly mainCpuMsPerGb: number
}

/**
 * Measures produce throughput with tiering to the store at `url`, or without tiering if `url` is empty. The producer
 * runs at `mbPerSecond`, or at full speed if that is null.
 */
export async function produceRate(url: string, durationMs: number, mbPerSecond: number | null): Promise<ProduceResult> {
  const broker = await BrokerProcess.start(brokerOn(url, NO_BACKUP))
  try {
    await createTopic(broker.address, TOPIC, 1, url === '' ? PLAIN : TIERED)
    const cpuMs = broker.cpuMs()
    const mainCpuMs = mainCpuMsOf(broker)
    const { bytes, seconds } = await (mbPerSecond === null
      ? produce(broker.address, { durationMsMax: durationMs })
      : producePaced(broker, durationMs, mbPerSecond))
    const mainCpuMsPerGb = (mainCpuMsOf(broker) - mainCpuMs) / (bytes / 1e9)
    const cpuMsPerGb = (broker.cpuMs() - cpuMs) / (bytes / 1e9)
    const uploaded = url === '' ? 0 : (await scrape(broker))('streambus_remote_uploaded_bytes_total')
    return { mbPerSecond: bytes / MB / seconds, uploadedShare: uploaded / bytes, cpuMsPerGb, mainCpuMsPerGb }
  } finally {
    await broker.discard()
  }
}

function mainCpuMsOf({ pid }: BrokerProcess): number {
  return Number.parseInt(fs.readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'latin1'), 10) / 1e6
}

async function producePaced(
  { address }: BrokerProcess,
  durationMs: number,
  mbPerSecond: number
): Promise<{ bytes: number; seconds: number }> {
  const bytesPerMs = (mbPerSecond * MB) / 1000
  const startMs = performance.now()
  let bytes = 0
  while (performance.now() - startMs < durationMs) {
    bytes += (await produce(address, { bytesMax: bytesPerMs * BURST_MS })).bytes
    await sleep(Math.max(0, startMs + bytes / bytesPerMs - performance.now()))
  }
  return { bytes, seconds: (performance.now() - startMs) / 1000 }
}

/** Returns the MB/s of direct downloads and of fetches. `bytes` exceeds the cache, so every repeat is cold. */
export async function coldReads(url: string, bytes: number, repeats: number): Promise<[plain: number, cold: number][]> {
  const broker = await BrokerProcess.start(brokerOn(url, NO_BACKUP))
  try {
    await createTopic(broker.address, TOPIC, 1, SHORT_TAIL)
    const endOffsets = [await fillRemote(broker.address, bytes)]
    const load = { topic: TOPIC, partitions: 1, connections: 1, recordBytes: RECORD_BYTES, partitionBytesMax: 2 ** 20 }
    const rates: [number, number][] = []
    while (rates.length < repeats) {
      const plain = await downloadRate(url)
      const read = await runFetch(broker.address, { ...load, endOffsets, bytesMax: 0, durationMsMax: 0 })
      rates.push([plain, read.bytes / MB / read.seconds])
    }
    return rates
  } finally {
    await broker.discard()
  }
}

/** Downloads the segments whole, one after the other. */
async function downloadRate(url: string): Promise<number> {
  const store = await openStore(url)
  try {
    let bytes = 0
    const startMs = performance.now()
    for await (const { key } of store.list(SEGMENTS_PREFIX)) bytes += (await store.get(key)).length
    return bytes / MB / ((performance.now() - startMs) / 1000)
  } finally {
    store.close()
  }
}
