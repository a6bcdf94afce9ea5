// The wire format of push replication, and its connection over an injected socket.
import { Duplex } from 'node:stream'
import { BufferPool } from '@streambus/base'
import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { readAllInto } from '../../../src/net/acceptor.ts'
import { PushConnection } from '../../../src/replica/replication/push-connection.ts'
import { PushConnections } from '../../../src/replica/replication/push-connections.ts'
import {
  decodeMessage,
  encodedBytes,
  encodeMessage,
  type PushMessage
} from '../../../src/replica/replication/push-messages.ts'
import { ManualClock, settle } from './replicas.ts'

const ACK = { kind: 'ack', streamId: 1, offset: 2 } as const
const OFFSETS = { endOffset: 2, highWatermark: 3, purgeLimit: 4, purgedOffset: 5 }
const recordsOf = (records: Buffer): PushMessage => ({ kind: 'records', streamId: 1, ...OFFSETS, records })

function encode(...messages: readonly PushMessage[]): Buffer {
  const bytes = Buffer.alloc(messages.reduce((sum, message) => sum + encodedBytes(message), 0))
  messages.reduce((position, message) => encodeMessage(message, bytes, position), 0)
  return bytes
}

/** Each write stays in flight until the test calls its `done`. */
function connect() {
  const writes: { bytes: Buffer; done: () => void }[] = []
  const socket = new Duplex({
    read() {},
    write: (bytes, _, done) => void writes.push({ bytes: Buffer.from(bytes), done })
  })
  const [clock, pool] = [new ManualClock(), new BufferPool(1 << 24)]
  const options = { clock, pool, readInto: readAllInto, onSubscribe: () => false }
  const connection = new PushConnection(2, Object.assign(socket, { bytesRead: 0 }) as never, options)
  const received: Buffer[] = []
  const end = vi.fn<() => void>()
  connection.inbound.set(1, { receive: ({ records }) => void received.push(Buffer.from(records)), end })
  return { connection, socket, writes, clock, pool, received, end }
}

const NUMBERS = '00000000000000010000000000000002000000000000000300000000000000040000000000000005'
test.each<[PushMessage, string]>([
  [{ kind: 'keepalive', streamId: 0 }, '00000009000000000000000000'],
  [
    { kind: 'subscribe', streamId: 1, sessionId: 2, sessionEpoch: 3, index: 4, logEndOffset: 5, topicId: 'a' },
    `0000002a01${NUMBERS}61`
  ],
  [recordsOf(Buffer.from('a')), `0000002a02${NUMBERS}61`],
  [ACK, '000000110300000000000000010000000000000002'],
  [{ kind: 'end', streamId: 1 }, '00000009040000000000000001']
])('a message has its released bytes: %o', (message, hex) => {
  expect(encode(message).toString('hex')).toBe(hex)
  expect(decodeMessage(Buffer.from(hex, 'hex').subarray(4))).toEqual(message)
})

test('a damaged message is rejected or has only integers', async () => {
  const property = fc.property(fc.nat(41), fc.nat(255), fc.nat(60), (position, byte, length) => {
    const body = encode(recordsOf(Buffer.from('a'))).subarray(4)
    body[position] = byte
    const values = Object.values(decodeMessage(body.subarray(0, length)) ?? {})
    expect(values.filter(value => typeof value === 'number' && !Number.isSafeInteger(value))).toEqual([])
  })
  await fc.assert(property, { seed: 1, numRuns: 2_000 })
})

test('batches arrive whole, however the bytes are split', async () => {
  const sizes = fc.array(fc.oneof(fc.nat(50), fc.nat(200_000)), { maxLength: 5 })
  const property = fc.property(sizes, fc.integer({ min: 100, max: 300_000 }), async (lengths, chunkBytes) => {
    const { socket, received } = connect()
    const batches = lengths.map((length, index) => Buffer.alloc(length, `batch ${index}`))
    const bytes = encode(...batches.map(recordsOf))
    for (let at = 0; at < bytes.length; at += chunkBytes) socket.push(bytes.subarray(at, at + chunkBytes))
    await settle()
    expect(received.map(String)).toEqual(batches.map(String))
  })
  await fc.assert(property, { seed: 1, numRuns: 30 })
})

test('the batches and acknowledgements of one turn share a write, and a high watermark waits 10 ms for one', async () => {
  const { connection, writes, clock } = connect()
  const [watermark, batch] = [recordsOf(Buffer.alloc(0)), recordsOf(Buffer.from('a'))]
  connection.sendLater(watermark)
  clock.advance(5)
  await settle()
  connection.send(batch)
  connection.send(ACK)
  await settle()
  writes[0]?.done()
  connection.sendLater(watermark)
  clock.advance(9)
  expect(writes.map(({ bytes }) => bytes)).toEqual([encode(watermark, batch, ACK)])
  clock.advance(1)
  expect(writes[1]?.bytes).toEqual(encode(watermark))
})

test('a blocked socket causes backpressure, and all buffers return to the pool', async () => {
  const { connection, writes, pool } = connect()
  const batch = recordsOf(Buffer.alloc(100_000, 'abc'))
  for (let count = 0; count < 11; count++) {
    expect(connection.isBackpressured).toBe(false)
    connection.send(batch)
    await settle()
  }
  expect(connection.isBackpressured).toBe(true)
  for (const write of writes) write.done()
  expect(writes[1]?.bytes.equals(encode(...Array.from({ length: 10 }, () => batch)))).toBe(true)
  expect([connection.isBackpressured, pool.takenBytes]).toEqual([false, 0])
})

test.each([
  ['an unknown kind', Buffer.from('0000000109', 'hex')],
  ['an excessive length', Buffer.from('7fffffff02', 'hex')],
  ['an excessive length before more bytes than the read buffer holds', Buffer.alloc(70_000, 0x7f)],
  ['the end of the input', null]
])('%s closes the connection and ends its streams', async (_name, bytes) => {
  const { connection, socket, end, pool } = connect()
  socket.push(bytes)
  await settle()
  expect([connection.state, pool.takenBytes]).toEqual(['closed', 0])
  expect(end).toHaveBeenCalled()
})

test('a connection closes after four silent ticks, but not while a message is arriving', () => {
  const { connection, socket } = connect()
  for (const bytesRead of [0, 0, 0, 1, 1, 1, 1]) {
    Object.assign(socket, { bytesRead })
    connection.tick()
  }
  expect(connection.state).not.toBe('closed')
  connection.tick()
  expect(connection.state).toBe('closed')
})

test('a broker that closes its push connections is dialed with a backoff', async () => {
  const dialTicks: number[] = []
  let tick = 0
  const dial = async () => {
    dialTicks.push(tick)
    return new Duplex().destroy()
  }
  const connections = new PushConnections({ nodeId: 1, dial, isEnabled: () => true } as never)
  for (; tick < 250; tick++) {
    connections.tick([2])
    await settle()
  }
  expect(dialTicks).toEqual([0, 1, 2, 5, 12, 27, 58, 121, 185, 249])
})
