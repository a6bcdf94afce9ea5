import { once } from 'node:events'
import type { ByteSource } from '@streambus/base'
import { type Evictable, ResponseMemoryLimit } from '@streambus/base/budget'
import { expect, test } from 'vitest'
import type { ExecuteRequest } from '../../src/net/pipeline/exchange.ts'
import { RequestClock } from '../../src/net/pipeline/request-clock.ts'
import { connect, frame, listen, RESPONSE_BYTES_MAX, until } from './listening.ts'

const CHUNK_BYTES = 64 * 1024
/** Many times what the kernel buffers for a client that does not read. */
const CHUNK_COUNT = 400

/** Fills each chunk with its number, reusing one buffer. */
class NumberedChunks implements ByteSource {
  readonly length = CHUNK_COUNT * CHUNK_BYTES
  readonly isLastUser = false
  readonly #memory = Buffer.alloc(CHUNK_BYTES)
  readonly #failsAt: number
  read = 0
  released = 0

  constructor(failsAt = CHUNK_COUNT) {
    this.#failsAt = failsAt
  }

  next(): Buffer {
    if (this.read === this.#failsAt) throw new Error('the disk is gone')
    return this.#memory.fill(this.read++ % 251)
  }

  release(): void {
    this.released++
  }
}

function lengthOf(bytes: number): Buffer {
  const head = Buffer.alloc(4)
  head.writeInt32BE(bytes)
  return head
}

test('a streamed response is read at the pace of its client, and arrives complete and in order', async () => {
  const source = new NumberedChunks()
  const sent: string[] = []
  const { port, counts } = await listen((bytes, _peer, exchange) => {
    const name = bytes.toString()
    exchange.onSent = { sent: () => void sent.push(name) }
    exchange.respond(name === 'large' ? [lengthOf(source.length + 1), source, Buffer.from('.')] : [frame(name)])
  })
  const { socket, received } = await connect(port)
  socket.pause()
  socket.write(Buffer.concat([frame('before'), frame('large'), frame('behind')]))
  await until(() => source.read > 0)
  for (let before = -1; before < source.read;) {
    before = source.read
    for (let turn = 0; turn < 100; turn++) await new Promise(setImmediate)
  }
  expect(source.read).toBeLessThan(CHUNK_COUNT / 2)
  expect([source.released, sent]).toEqual([0, ['before']])
  socket.resume()
  const [before, large, behind] = await received(3)
  expect([before?.toString(), behind?.toString(), large?.length]).toEqual(['before', 'behind', source.length + 1])
  for (let i = 0; i < CHUNK_COUNT; i++) {
    const piece = large?.subarray(i * CHUNK_BYTES, (i + 1) * CHUNK_BYTES)
    if (piece?.equals(Buffer.alloc(CHUNK_BYTES, i % 251)) !== true) throw new Error(`piece ${i} is another one`)
  }
  expect(large?.at(-1)).toBe('.'.charCodeAt(0))
  await until(() => sent.length === 3)
  expect(sent).toEqual(['before', 'large', 'behind'])
  expect([source.released, counts.get('bytesOut')]).toEqual([1, 10 + 4 + source.length + 1 + 10])
})

test('a read error in a streamed response closes the connection', async () => {
  let afterWrite = 0
  const { port, counts, reasons } = await listen((_bytes, _peer, exchange) => {
    exchange.afterWrite = () => afterWrite++
    exchange.respond([lengthOf(CHUNK_COUNT * CHUNK_BYTES), new NumberedChunks(3)])
  })
  const { socket } = await connect(port)
  socket.write(frame('large'))
  await once(socket, 'close')
  expect([counts.get('error write'), afterWrite]).toEqual([1, 1])
  expect(reasons).toEqual(['write: the records of a response cannot be read: the disk is gone'])
})

test('a client that disconnects during a streamed response leaks nothing', async () => {
  let afterWrite = 0
  const { port, listener, responseMemory } = await listen((_bytes, _peer, exchange) => {
    exchange.afterWrite = () => afterWrite++
    exchange.respond([lengthOf(CHUNK_COUNT * CHUNK_BYTES), new NumberedChunks()])
  })
  const { socket } = await connect(port)
  socket.pause()
  socket.write(Buffer.concat([frame('large'), frame('large')]))
  await until(() => responseMemory.usedBytes > 0)
  socket.destroy()
  await until(() => listener.connectionCount === 0 && afterWrite === 1)
  expect(responseMemory.usedBytes).toBe(0)
})

test('requests for large responses are not handled while the client does not read', async () => {
  const response = frame(Buffer.alloc(1_000_000))
  let executed = 0
  const { port } = await listen(
    (_bytes, _peer, exchange) => {
      executed++
      exchange.respond([response])
    },
    { inFlightMax: 1_000 }
  )
  const { socket } = await connect(port)
  socket.pause()
  socket.write(Buffer.concat(Array.from({ length: 1_000 }, () => frame('more'))))
  await until(() => executed > 0)
  for (let turn = 0; turn < 200; turn++) await new Promise(setImmediate)
  expect(executed).toBeLessThan(50)
})

test('above the limit, the connection that has been blocked longest is closed', async () => {
  let nowMs = 0
  const clock = new RequestClock({ monotonicMs: () => nowMs }, true)
  const response = frame(Buffer.alloc(RESPONSE_BYTES_MAX / 4 - 4))
  const execute: ExecuteRequest = (_bytes, _peer, exchange) => exchange.respond([response])
  const { port, reasons, responseMemory, listener } = await listen(execute, {}, clock)
  const clients = []
  for (let i = 0; i < 5; i++) {
    nowMs += 400
    const client = await connect(port)
    client.socket.pause()
    client.socket.write(frame('large'))
    await until(() => responseMemory.usedBytes > Math.min(i, 3) * response.length)
    clients.push(client)
  }
  await until(() => listener.connectionCount === 4)
  expect(reasons).toEqual([
    'memory: the response memory limit (output.bytes.max) was reached, and this client was the slowest reader'
  ])
  expect(responseMemory.usedBytes).toBeLessThanOrEqual(4 * response.length)
  for (const { socket, received } of clients.slice(-1)) {
    socket.resume()
    expect((await received(1))[0]?.length).toBe(response.length - 4)
  }
})

test('a client that has just read data is not evicted, and small responses stay possible', () => {
  const budget = new ResponseMemoryLimit(1_000_000)
  const evicted: string[] = []
  const holder = (name: string): Evictable => ({
    evict() {
      evicted.push(name)
      budget.markUnblocked(this)
      budget.release(600_000)
    }
  })
  const [first, second] = [holder('first'), holder('second')]
  budget.take(600_000)
  budget.markBlocked(first, 0)
  budget.take(600_000)
  budget.markBlocked(second, 900)
  expect(evicted).toEqual([])
  expect(budget.shareBytes).toBe(65_536)
  budget.markBlocked(first, 950)
  budget.markBlocked(first, 1_950)
  expect(evicted).toEqual(['second'])
  expect(budget.usedBytes).toBe(600_000)
})
