// Heavy loads that can delay other clients, such as large fetches, compressed batches and many new topics.
import { once } from 'node:events'
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  apiVersionsApi,
  createTopicsApi,
  deleteTopicsApi,
  encodeRequestFrame,
  metadataApi,
  produceApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { fetchFrame } from '../kafka-frames.ts'
import { runProduce } from '../load.ts'
import { createTopic, deleteTopic, requestOnce } from '../topics.ts'
import type { Address } from '../wire-socket.ts'

const MIB = 1024 * 1024

export interface BesideSizes {
  readonly pipelined: number
  readonly readers: number
  readonly fetchBytes: number
  readonly topics: number
  /** The minimum duration. A load that finishes sooner is repeated. */
  readonly durationMs: number
}

export const FULL: BesideSizes = {
  pipelined: 50_000,
  readers: 50,
  fetchBytes: 50 * MIB,
  topics: 1_000,
  durationMs: 1_000
}
export const TINY: BesideSizes = { pipelined: 100, readers: 2, fetchBytes: MIB, topics: 3, durationMs: 10 }

export interface BesideLoad {
  readonly name: string
  /** Runs once, before the measurement. */
  readonly prepare?: (address: Address, sizes: BesideSizes) => Promise<void>
  readonly run: (address: Address, sizes: BesideSizes) => Promise<void>
}

const FILLED = 'beside-filled'
const WRITTEN = 'beside-written'

export const BESIDE_LOADS: readonly BesideLoad[] = [
  { name: 'nothing else', run: (_address, { durationMs }) => sleep(durationMs) },
  { name: 'pipelined requests', run: pipelined },
  { name: 'a large fetch', prepare: fill, run: (address, sizes) => fetchOnce(address, sizes.fetchBytes) },
  { name: 'readers that read nothing', run: fetchWithoutReading },
  { name: 'a large batch, gzip', prepare: address => createTopic(address, WRITTEN, 1), run: produceCompressed('gzip') },
  { name: 'a large batch, zstd', run: produceCompressed('zstd') },
  { name: 'new topics', run: createMany },
  { name: 'the metadata of all topics', run: describeAll },
  { name: 'topics that go', run: deleteMany }
]

export async function cleanUp(address: Address): Promise<void> {
  for (const topic of [FILLED, WRITTEN]) await deleteTopic(address, topic)
}

/** Sends all requests at once on one connection, and then reads the responses. */
async function pipelined(address: Address, { pipelined: count }: BesideSizes): Promise<void> {
  const frame = Buffer.concat(
    encodeRequestFrame({ api: apiVersionsApi, version: 0, correlationId: 1, clientId: 'flood', body: {} })
  )
  await exchange(address, Buffer.concat(Array.from({ length: count }, () => frame)), count)
}

async function fill(address: Address, { fetchBytes }: BesideSizes): Promise<void> {
  await createTopic(address, FILLED, 1)
  const sizes = { recordBytes: 1024, batchBytes: 64 * 1024, bytesMax: fetchBytes * 1.1, durationMsMax: 60_000 }
  await runProduce(address, { ...sizes, topic: FILLED, partitions: 1, connections: 1, acks: -1, inFlight: 5 })
}

function fetchOnce(address: Address, bytesMax: number): Promise<void> {
  return exchange(address, fetchFrame({ topic: FILLED, partition: 0, offset: 0, bytesMax }), 1)
}

/** Each connection sends a large fetch request and never reads the response. */
async function fetchWithoutReading(address: Address, { readers, fetchBytes, durationMs }: BesideSizes): Promise<void> {
  const sockets: net.Socket[] = []
  for (let i = 0; i < readers; i++) {
    const socket = net.connect({ ...address, noDelay: true })
    await once(socket, 'connect')
    socket.write(fetchFrame({ topic: FILLED, partition: 0, offset: 0, bytesMax: fetchBytes }))
    sockets.push(socket)
  }
  await sleep(durationMs)
  for (const socket of sockets) socket.destroy()
}

/** Produces a batch that fits the default size limit, but is many times larger after decompression. */
function produceCompressed(codec: 'gzip' | 'zstd') {
  return async (address: Address): Promise<void> => {
    const builder = new RecordBatchBuilder()
    const words = Array.from({ length: 64 }, (_, i) => Math.imul(i + 1, 2_654_435_761).toString(36))
    for (let i = 0; i < 8_000; i++) {
      const value = Array.from({ length: 100 }, (_, word) => words[(i * 31 + word * (i % 61)) % 64]).join(' ')
      builder.append({ key: null, value: Buffer.from(value), timestamp: 1 })
    }
    const records = builder.build({ codec })
    const topicData = [{ name: WRITTEN, partitionData: [{ index: 0, records }] }]
    const body = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    const { responses } = await requestOnce(address, produceApi, 9, body)
    check('a compressed batch', responses[0]?.partitionResponses[0]?.errorCode)
  }
}

async function createMany(address: Address, { topics: count }: BesideSizes): Promise<void> {
  const topics = names(count).map(name => {
    return { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  })
  const response = await requestOnce(address, createTopicsApi, 5, { topics, timeoutMs: 60_000 })
  for (const { errorCode } of response.topics) check('a new topic', errorCode === 36 ? 0 : errorCode)
}

async function describeAll(address: Address): Promise<void> {
  await requestOnce(address, metadataApi, 9, { topics: null, allowAutoTopicCreation: false })
}

async function deleteMany(address: Address, { topics }: BesideSizes): Promise<void> {
  const response = await requestOnce(address, deleteTopicsApi, 4, { topicNames: names(topics), timeoutMs: 60_000 })
  for (const { errorCode } of response.responses) check('a topic that goes', errorCode === 3 ? 0 : errorCode)
}

function names(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `beside-${i}`)
}

function check(what: string, errorCode: number | undefined): void {
  if (errorCode !== 0) throw new Error(`${what}: error code ${errorCode}`)
}

/** Sends `bytes`, and reads until `frames` responses have arrived. */
async function exchange(address: Address, bytes: Buffer, frames: number): Promise<void> {
  const socket = net.connect({ ...address, noDelay: true })
  await once(socket, 'connect')
  socket.write(bytes)
  const length = Buffer.alloc(4)
  let lengthBytes = 0
  let bodyBytes = 0
  let left = frames
  await new Promise<void>((resolve, reject) => {
    socket.on('error', reject)
    socket.on('close', () => reject(new Error('the broker closed the connection')))
    socket.on('data', chunk => {
      let at = 0
      while (at < chunk.length) {
        if (bodyBytes > 0) {
          const taken = Math.min(bodyBytes, chunk.length - at)
          bodyBytes -= taken
          at += taken
        } else {
          length[lengthBytes++] = chunk[at++] as number
          if (lengthBytes < 4) continue
          lengthBytes = 0
          bodyBytes = length.readInt32BE(0)
        }
        if (bodyBytes === 0 && lengthBytes === 0 && --left === 0) resolve()
      }
    })
  })
  socket.destroy()
}
