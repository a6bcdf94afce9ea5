// Raw bytes on a SASL listener: the requests allowed before authentication, and tokens without a request header.
import { once } from 'node:events'
import net from 'node:net'
import {
  apiByKey,
  apiVersionsApi,
  Errors,
  encodeRequestFrame,
  metadataApi,
  saslAuthenticateApi,
  saslHandshakeApi
} from '@streambus/protocol'
import { ManualClock, startBroker, type TestBroker } from '@streambus/testkit'
import { Connection } from '@streambus/wire-client'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'

const JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret";'
const UNAUTHENTICATED_APIS = new Set([17, 18, 36])

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({
    memory: true,
    config: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': JAAS,
      'connection.failed.authentication.delay.ms': 0
    }
  })
}, 60_000)
afterAll(() => broker?.stop())

async function dial() {
  const socket = net.connect({ port: Number(broker.bootstrap.split(':')[1]), host: '127.0.0.1' })
  socket.on('error', () => {})
  let received = Buffer.alloc(0)
  let isOver = false
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk])
  })
  socket.on('close', () => {
    isOver = true
  })
  await once(socket, 'connect')
  const next = async (): Promise<Buffer | null> => {
    // The response to a token may be empty, unlike any other frame.
    const isWhole = (): boolean => received.length >= 4 && received.length >= 4 + received.readInt32BE(0)
    while (!isWhole() && !isOver) await new Promise(setImmediate)
    if (!isWhole()) return null
    const end = 4 + received.readInt32BE(0)
    const frame = received.subarray(4, end)
    received = received.subarray(end)
    return frame
  }
  return { socket, next }
}

function request(api: Parameters<typeof encodeRequestFrame>[0]['api'], version: number, body: object): Buffer {
  return Buffer.concat(encodeRequestFrame<unknown>({ api, version, correlationId: 7, clientId: 'c', body }))
}

function withLength(bytes: Buffer): Buffer {
  const length = Buffer.alloc(4)
  length.writeInt32BE(bytes.length)
  return Buffer.concat([length, bytes])
}

test('raw tokens, as clients before Kafka 1.0 send them', async () => {
  const { socket, next } = await dial()
  socket.write(request(saslHandshakeApi, 0, { mechanism: 'PLAIN' }))
  expect((await next())?.readInt16BE(4)).toBe(0)
  socket.write(withLength(Buffer.from('\0ann\0secret')))
  expect(await next()).toHaveLength(0)
  socket.write(request(metadataApi, 1, { topics: [] }))
  expect((await next())?.readInt32BE(0)).toBe(7)
  socket.destroy()
  const other = await dial()
  other.socket.write(request(saslHandshakeApi, 0, { mechanism: 'PLAIN' }))
  await other.next()
  other.socket.write(withLength(Buffer.from('\0ann\0wrong')))
  expect(await other.next()).toBeNull()
})

test('any other input before authentication closes the connection, and the broker stays available', async () => {
  const frame = fc.tuple(
    fc.integer({ min: -1, max: 100 }),
    fc.integer({ min: 0, max: 5 }),
    fc.uint8Array({ maxLength: 60 })
  )
  await fc.assert(
    fc.property(frame, async ([key, version, rest]) => {
      const { socket, next } = await dial()
      const head = Buffer.alloc(10)
      head.writeInt16BE(key, 0)
      head.writeInt16BE(version, 2)
      socket.write(withLength(Buffer.concat([head, rest])))
      // Only an API that needs no authentication may get a response. Otherwise the broker closes the connection.
      const result = UNAUTHENTICATED_APIS.has(key) && apiByKey(key) !== undefined ? null : await next()
      expect(result).toBeNull()
      socket.destroy()
    }),
    { numRuns: 300 }
  )
  const { socket, next } = await dial()
  socket.write(request(apiVersionsApi, 0, {}))
  expect((await next())?.readInt32BE(0)).toBe(7)
  socket.destroy()
})

test('a large request before authentication is rejected by its length field', async () => {
  const { socket, next } = await dial()
  const length = Buffer.alloc(4)
  length.writeInt32BE(600_000)
  socket.write(length)
  expect(await next()).toBeNull()
})

test('the re-authentication interval with a mechanism prefix is the session lifetime', async () => {
  const config = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.jaas.config': JAAS,
    'connections.max.reauth.ms': 9_000,
    'listener.name.sasl_plaintext.plain.connections.max.reauth.ms': 5_000
  }
  const own = await startBroker({ memory: true, config })
  try {
    const connection = await Connection.open({
      address: { host: '127.0.0.1', port: Number(own.bootstrap.split(':')[1]) },
      clientId: 'c'
    })
    await connection.send(saslHandshakeApi, { mechanism: 'PLAIN' })
    const response = await connection.send(saslAuthenticateApi, { authBytes: Buffer.from('\0ann\0secret') })
    await connection.close()
    expect(response.sessionLifetimeMs).toBe(5_000)
  } finally {
    await own.stop()
  }
})

test('ApiVersions v5 checks the cluster id only after authentication', async () => {
  const { socket, next } = await dial()
  const errorCodeOf = async (frame: Buffer) => {
    socket.write(frame)
    return (await next())?.readInt16BE(4)
  }
  const body = { clientSoftwareName: 'test', clientSoftwareVersion: '1', clusterId: 'other', nodeId: 0 }
  const before = await errorCodeOf(request(apiVersionsApi, 5, body))
  await errorCodeOf(request(saslHandshakeApi, 1, { mechanism: 'PLAIN' }))
  await errorCodeOf(request(saslAuthenticateApi, 1, { authBytes: Buffer.from('\0ann\0secret') }))
  const after = await errorCodeOf(request(apiVersionsApi, 5, body))
  socket.destroy()
  expect([before, after]).toEqual([Errors.NONE.code, Errors.REBOOTSTRAP_REQUIRED.code])
})

test('a client renews its session between pipelined requests', async () => {
  const config = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.jaas.config': JAAS,
    'connections.max.reauth.ms': 3_600_000
  }
  const own = await startBroker({ memory: true, config })
  try {
    const clock = new ManualClock()
    const connection = await Connection.open({
      address: { host: '127.0.0.1', port: Number(own.bootstrap.split(':')[1]) },
      clientId: 'c',
      clock,
      requestTimeoutMs: 36_000_000,
      security: { tls: null, login: { mechanism: 'PLAIN', username: 'ann', password: 'secret' } }
    })
    const responses = Array.from({ length: 4 }, () => {
      clock.advance(1_000_000)
      return connection.send(metadataApi, { topics: [] })
    })
    expect((await Promise.all(responses)).map(({ brokers }) => brokers.length)).toEqual([1, 1, 1, 1])
    await connection.close()
  } finally {
    await own.stop()
  }
})
