// One of the three processes of the floor, a reference that does only the I/O of a replicated log. It speaks just
// enough of Kafka's protocol for the benchmark's clients: it validates nothing, and serves one consumer from memory.
// It appends to the file in argv, prints its Kafka and replication ports, and reads those of all three processes.
import { once } from 'node:events'
import net from 'node:net'
import { createInterface } from 'node:readline'
import {
  type ApiSchema,
  apiVersionsApi,
  decodeRequestHeader,
  encodeResponseFrame,
  Framer,
  fetchApi,
  findCoordinatorApi,
  type Input,
  initProducerIdApi,
  listOffsetsApi,
  metadataApi,
  produceApi,
  type RequestHeader,
  WireReader,
  WireWriter
} from '@streambus/protocol'
import { FloorLog } from './floor-log.ts'

interface Partition {
  logEndOffset: number
  highWatermark: number
  /** The committed batches that the consumer has not received. */
  unfetched: Buffer[]
}

interface ParkedFetch {
  readonly socket: net.Socket
  readonly correlationId: number
  readonly topic: string
  readonly indexes: readonly number[]
  readonly timer: NodeJS.Timeout | undefined
}

/** Produce and Fetch are encoded by hand, in their oldest versions that have today's record batches. */
const VERSIONS = [
  { apiKey: produceApi.key, minVersion: 3, maxVersion: 3 },
  { apiKey: fetchApi.key, minVersion: 4, maxVersion: 4 },
  ...[listOffsetsApi, metadataApi, findCoordinatorApi, initProducerIdApi, apiVersionsApi].map(({ key, accepted }) => ({
    apiKey: key,
    minVersion: accepted.min,
    maxVersion: key === apiVersionsApi.key ? accepted.max : 4
  }))
]
const FRAME_BYTES_MAX = 100 * 1024 * 1024
const BASE_OFFSET_LOW_AT = 4
const LAST_OFFSET_DELTA_AT = 23
const HOST = '127.0.0.1'

const log = new FloorLog(process.argv[2] ?? '')
const topics = new Map<string, Partition[]>()
let brokers: { nodeId: number; host: string; port: number }[] = []
let parked: ParkedFetch | null = null
let isWaking = false

/** A topic's name ends with its partition count, such as `orders-30`. */
function partitionsOf(topic: string): Partition[] {
  let partitions = topics.get(topic)
  if (partitions === undefined) {
    const length = Number(topic.split('-').at(-1)) || 1
    partitions = Array.from({ length }, () => ({ logEndOffset: 0, highWatermark: 0, unfetched: [] }))
    topics.set(topic, partitions)
  }
  return partitions
}

/** Begins a response for one topic. */
function begin(correlationId: number, topic: string, partitionCount: number, throttleMs?: number): WireWriter {
  const writer = new WireWriter()
  writer.int32(0)
  writer.int32(correlationId)
  if (throttleMs !== undefined) writer.int32(throttleMs)
  writer.int32(1)
  writer.string(topic)
  writer.int32(partitionCount)
  return writer
}

function send(socket: net.Socket, writers: readonly WireWriter[]): void {
  const frames = writers.flatMap(writer => {
    const length = writer.byteLength - 4
    const chunks = writer.chunks()
    chunks[0]?.writeInt32BE(length)
    return chunks
  })
  socket.write(frames.length === 1 ? (frames[0] as Buffer) : Buffer.concat(frames))
}

/** The Produce requests of one socket read, which share an append and a write of their responses. */
class ProduceGroup {
  readonly #batches: Buffer[] = []
  readonly #partitions: Partition[] = []
  readonly #responses: WireWriter[] = []

  add(correlationId: number, reader: WireReader): void {
    reader.nullableString()
    reader.skip(2 + 4 + 4) // acks, timeout and topic count
    const topic = reader.string()
    const partitionCount = reader.int32()
    const response = begin(correlationId, topic, partitionCount)
    for (let left = partitionCount; left > 0; left--) {
      const index = reader.int32()
      const batch = reader.bytes()
      const partition = partitionsOf(topic)[index] as Partition
      response.int32(index)
      response.int16(0)
      response.int64(partition.logEndOffset)
      response.int64(-1)
      batch.writeInt32BE(partition.logEndOffset, BASE_OFFSET_LOW_AT)
      partition.logEndOffset += recordCountOf(batch)
      this.#batches.push(batch)
      this.#partitions.push(partition)
    }
    response.int32(0)
    this.#responses.push(response)
  }

  append(socket: net.Socket): void {
    const batches = this.#batches
    if (batches.length === 0) return
    log.replicate(batches.length === 1 ? (batches[0] as Buffer) : Buffer.concat(batches), () => {
      for (const [position, partition] of this.#partitions.entries()) {
        partition.highWatermark += recordCountOf(batches[position] as Buffer)
        partition.unfetched.push(batches[position] as Buffer)
      }
      send(socket, this.#responses)
      if (parked !== null && !isWaking) setImmediate(completeFetch)
      isWaking = parked !== null
    })
  }
}

function recordCountOf(batch: Buffer): number {
  return batch.readInt32BE(LAST_OFFSET_DELTA_AT) + 1
}

function handleFetch(socket: net.Socket, correlationId: number, reader: WireReader): void {
  reader.skip(4) // replica id
  const waitMs = reader.int32()
  reader.skip(4 + 4 + 1) // byte limits and isolation level
  let topic = ''
  const indexes: number[] = []
  // librdkafka rotates the order of its partitions, which can split its one topic into two entries.
  for (let topicsLeft = reader.int32(); topicsLeft > 0; topicsLeft--) {
    topic = reader.string()
    for (let left = reader.int32(); left > 0; left--) {
      indexes.push(reader.int32())
      reader.skip(8 + 4) // offset and byte limit
    }
  }
  const partitions = partitionsOf(topic)
  // A Java consumer that is closing sends a second Fetch.
  completeFetch()
  const hasRecords = indexes.some(index => partitions[index]?.unfetched.length !== 0)
  parked = { socket, correlationId, topic, indexes, timer: hasRecords ? undefined : setTimeout(completeFetch, waitMs) }
  if (hasRecords) completeFetch()
}

function completeFetch(): void {
  isWaking = false
  if (parked === null) return
  const { socket, correlationId, topic, indexes, timer } = parked
  parked = null
  clearTimeout(timer)
  const partitions = partitionsOf(topic)
  const response = begin(correlationId, topic, indexes.length, 0)
  for (const index of indexes) {
    const { highWatermark, unfetched } = partitions[index] as Partition
    response.int32(index)
    response.int16(0)
    response.int64(highWatermark)
    response.int64(highWatermark)
    response.int32(0) // aborted transactions
    response.int32(unfetched.reduce((bytes, { length }) => bytes + length, 0))
    for (const batch of unfetched) response.raw(batch)
    unfetched.length = 0
  }
  send(socket, [response])
}

/** Responds to the requests that precede the load. */
function handleSetup(socket: net.Socket, header: RequestHeader, reader: WireReader): void {
  const { apiKey, apiVersion: version, correlationId } = header
  const serve = <Req, Res>(api: ApiSchema<Req, Res>, respond: (request: Req) => Input<Res>): void => {
    if (api.key !== apiKey) return
    const body = respond(api.request.decode(reader, version))
    socket.write(Buffer.concat(encodeResponseFrame({ api, version, correlationId, body })))
  }
  serve(apiVersionsApi, () => ({ errorCode: 0, apiKeys: VERSIONS }))
  serve(initProducerIdApi, () => ({ errorCode: 0, producerId: 1, producerEpoch: 0 }))
  serve(findCoordinatorApi, ({ coordinatorKeys }) => {
    const coordinator = { errorCode: 0, errorMessage: null, ...(brokers[0] as (typeof brokers)[number]) }
    return { ...coordinator, coordinators: coordinatorKeys.map(key => ({ key, ...coordinator })) }
  })
  serve(metadataApi, request => {
    const nodes = brokers.map(({ nodeId }) => nodeId)
    const described = (request.topics ?? []).map(({ name }) => {
      const partitions = partitionsOf(name ?? '').map((_, partitionIndex) => {
        return {
          errorCode: 0,
          partitionIndex,
          leaderId: partitionIndex % nodes.length,
          replicaNodes: nodes,
          isrNodes: nodes
        }
      })
      return { errorCode: 0, name, partitions }
    })
    return { brokers, controllerId: 0, topics: described }
  })
  serve(listOffsetsApi, request => ({
    topics: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => {
        const partition = partitionsOf(name)[partitionIndex] as Partition
        // A new consumer begins at the end.
        partition.unfetched = []
        return { partitionIndex, errorCode: 0, offset: partition.highWatermark }
      })
    }))
  }))
}

function serveClient(socket: net.Socket): void {
  const framer = new Framer(FRAME_BYTES_MAX)
  socket.on('close', () => {
    if (parked?.socket === socket) completeFetch()
  })
  socket.on('data', (chunk: Buffer) => {
    const group = new ProduceGroup()
    for (const frame of framer.push(chunk)) {
      const reader = new WireReader(frame)
      const header = decodeRequestHeader(reader)
      if (header.apiKey === produceApi.key) group.add(header.correlationId, reader)
      else if (header.apiKey === fetchApi.key) handleFetch(socket, header.correlationId, reader)
      else handleSetup(socket, header, reader)
    }
    group.append(socket)
  })
}

async function listen(accept: (socket: net.Socket) => void): Promise<number> {
  const server = net.createServer({ noDelay: true }, socket => accept(socket.on('error', () => {})))
  await once(server.listen(0, HOST), 'listening')
  return (server.address() as net.AddressInfo).port
}

const ownPorts = [await listen(serveClient), await listen(leader => log.follow(leader))].join(':')
console.log(ownPorts)
for await (const line of createInterface(process.stdin)) {
  const peers = line.split(' ')
  brokers = peers.map((ports, nodeId) => ({ nodeId, host: HOST, port: Number(ports.split(':')[0]) }))
  for (const ports of peers) if (ports !== ownPorts) log.addFollower(Number(ports.split(':')[1]))
  console.log('ok')
}
process.exit()
