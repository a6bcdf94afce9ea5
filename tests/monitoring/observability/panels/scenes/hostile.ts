// Scenes of the dashboard test: rejected batches, malformed requests and too many connections.
import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { fetchApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { mustRun } from '../../../../../tools/drill/run-cli.ts'
import { Crowd } from '../../../../stress/chaos/hostile.ts'
import { withConnection } from '../../connect.ts'
import type { Scene } from '../scene.ts'
import { CONNECTIONS_PER_IP_MAX, FETCH_SESSIONS_MAX, repeatUntilCounted, type Stage } from '../stage.ts'

/** The connection limit of the admin port. */
const ADMIN_CONNECTIONS = 256
const TOPIC = 'archive'
/** Repeating spreads the events over several scrapes, so that rate() sees them. */
const ROUNDS = 5
const UNREAD_TOPIC = 'unread'
const BEHIND_MS = 5_000

function batch(options: Parameters<RecordBatchBuilder['build']>[0]): Buffer {
  const builder = new RecordBatchBuilder()
  builder.append({ key: Buffer.from('key'), value: Buffer.from('value'), headers: [], timestamp: Date.now() })
  return builder.build(options)
}

/** Sends corrupt, duplicate, out-of-order and stale batches, for known and unknown topics. */
async function sendBadBatches(stage: Stage): Promise<void> {
  await withConnection(stage, async connection => {
    const send = async (records: Buffer, name = TOPIC): Promise<void> => {
      const topicData = [{ name, partitionData: [{ index: 0, records }] }]
      await connection.send(produceApi, { transactionalId: null, acks: -1, timeoutMs: 5_000, topicData })
    }
    for (let round = 0; round < ROUNDS; round++) {
      const corruptBatch = batch({})
      corruptBatch.writeUInt8(corruptBatch.readUInt8(corruptBatch.length - 1) ^ 1, corruptBatch.length - 1)
      await send(corruptBatch)
      await send(batch({}), 'no-such-topic')
      const producer = { producerId: 1_000_000 + round, producerEpoch: 1, baseSequence: 0 }
      await send(batch(producer))
      await send(batch(producer))
      await send(batch({ ...producer, baseSequence: 7 }))
      await send(batch({ ...producer, producerEpoch: 0, baseSequence: 1 }))
      await fetchPastLogEnd(connection)
      await sleep(700)
    }
  })
}

async function fetchPastLogEnd(connection: Parameters<Parameters<typeof withConnection>[1]>[0]): Promise<void> {
  const partitions = [{ partition: 0, fetchOffset: 1_000_000_000, partitionMaxBytes: 1024 }]
  const body = { replicaId: -1, maxWaitMs: 0, minBytes: 1, topics: [{ topic: TOPIC, partitions }] }
  await connection.send(fetchApi, { ...body, forgottenTopicsData: [] }, { version: 11 })
}

/** Opens more fetch sessions than one connection may have, and then more than the broker caches. */
async function openFetchSessions(stage: Stage): Promise<void> {
  const topics = [{ topic: TOPIC, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }]
  const body = { replicaId: -1, maxWaitMs: 0, minBytes: 1, sessionEpoch: 0, topics, forgottenTopicsData: [] }
  for (let round = 0; round < ROUNDS; round++) {
    await withConnection(stage, async connection => {
      for (let count = 0; count < FETCH_SESSIONS_MAX; count++) await connection.send(fetchApi, body, { version: 11 })
    })
    await sleep(700)
  }
}

/** Sends unsupported versions, unknown APIs, invalid lengths, other protocols, and a truncated request. */
async function sendMalformed({ broker }: Stage): Promise<void> {
  const frames = ['00000008ffffff0000000001', '0000000a0000000000000001ffff', '000000060003000c0000', '7fffffff']
  const hello = Buffer.from('16030100a5010000a10303', 'hex')
  const all = [...frames.map(hex => Buffer.from(hex, 'hex')), hello, Buffer.from('GET / HTTP/1.1\r\n\r\n')]
  const kafka = Buffer.from('00000014001200030000000100047465737400', 'hex')
  const admin = broker.adminUrl.slice('http://'.length)
  for (let round = 0; round < ROUNDS; round++) {
    await Promise.all([...all.map(bytes => sendBytes(broker.bootstrap, bytes)), sendBytes(admin, kafka)])
    await sleep(300)
  }
}

/** Resolves when the broker closes the connection, or after a timeout. */
function sendBytes(address: string, bytes: Buffer): Promise<void> {
  const [host = '', port = ''] = address.split(':')
  return new Promise(resolve => {
    const socket = net.connect({ host, port: Number(port) }, () => socket.write(bytes))
    socket.setTimeout(1_200, () => socket.resetAndDestroy())
    socket.on('error', () => undefined)
    socket.on('close', () => resolve())
  })
}

/** Exceeds the per-IP connection limit and that of the admin port. */
async function exceedConnectionLimits({ broker }: Stage): Promise<void> {
  const [host = '', port = ''] = broker.bootstrap.split(':')
  const adminPort = Number(new URL(broker.adminUrl).port)
  for (let round = 0; round < 3; round++) {
    const all = new Crowd()
    await all.arrive({ host, port: Number(port) }, CONNECTIONS_PER_IP_MAX + 10, 700)
    await all.arrive({ host, port: adminPort }, ADMIN_CONNECTIONS + 10, 700)
    all.leave()
    await sleep(500)
  }
}

/** Sends many large fetches, and never reads the responses. */
async function neverRead({ broker, kafka }: Stage): Promise<void> {
  await mustRun(broker.bootstrap, ['topic', 'create', UNREAD_TOPIC, '-p', '1'])
  const producer = kafka.producer()
  await producer.connect()
  // The responses must exceed the kernel's socket buffers.
  await producer.send({ topic: UNREAD_TOPIC, messages: [{ value: Buffer.alloc(500_000) }] })
  await producer.disconnect()
  const [host = '', port = ''] = broker.bootstrap.split(':')
  const socket = net.connect({ host, port: Number(port) })
  socket.on('error', () => undefined)
  socket.pause()
  for (let count = 0; count < 200; count++) socket.write(fetchFrame(count))
  await sleep(4_000)
  socket.destroy()
}

/** Pipelines acks=1 writes behind an acks=all write that waits for an fsync. The wait shows on a slow disk. */
async function writeBehind(stage: Stage): Promise<void> {
  await withConnection(stage, async connection => {
    const send = (acks: number): Promise<unknown> => {
      const topicData = [{ name: TOPIC, partitionData: [{ index: 0, records: batch({}) }] }]
      return connection.send(produceApi, { transactionalId: null, acks, timeoutMs: 5_000, topicData })
    }
    const untilMs = performance.now() + BEHIND_MS
    while (performance.now() < untilMs) await Promise.all([-1, 1, 1, 1].map(send))
  })
}

/** Encodes a Fetch v4 of the whole topic directly, because a client would wait for the responses. */
function fetchFrame(correlationId: number): Buffer {
  const topic = Buffer.from(UNREAD_TOPIC)
  const frame = Buffer.alloc(4 + 10 + 4 + 4 + 4 + 4 + 1 + 4 + 2 + topic.length + 4 + 4 + 8 + 4)
  let at = frame.writeInt32BE(frame.length - 4, 0)
  for (const value of [1, 4]) at = frame.writeInt16BE(value, at)
  at = frame.writeInt32BE(correlationId, at)
  at = frame.writeInt16BE(-1, at)
  for (const value of [-1, 0, 1, 8 << 20]) at = frame.writeInt32BE(value, at)
  at = frame.writeInt8(0, at)
  at = frame.writeInt32BE(1, at)
  at = frame.writeInt16BE(topic.length, at)
  at += topic.copy(frame, at)
  for (const value of [1, 0]) at = frame.writeInt32BE(value, at)
  at = frame.writeBigInt64BE(0n, at)
  frame.writeInt32BE(8 << 20, at)
  return frame
}

export const writeBehindScene: Scene = { name: 'answers behind one that waits', run: writeBehind }

export const crowdScene: Scene = {
  name: 'more connections than are allowed',
  run: stage => repeatUntilCounted(stage, 'streambus_http_rate_limited_total', () => exceedConnectionLimits(stage))
}

/** Must run before other brokers join, so that the first broker leads the topic. */
export const neverReadScene: Scene = { name: 'a client that does not read', run: neverRead }

export const hostileScenes: readonly Scene[] = [
  { name: 'batches that are refused', run: sendBadBatches },
  { name: 'too many fetch sessions', run: openFetchSessions },
  { name: 'bytes that are no requests', run: sendMalformed }
]
