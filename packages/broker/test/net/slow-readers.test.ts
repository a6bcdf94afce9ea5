import { once } from 'node:events'
import type { ByteSource } from '@streambus/base'
import { expect, test } from 'vitest'
import type { Execute } from '../../src/net/pipeline/exchange.ts'
import { RequestClock } from '../../src/net/pipeline/request-clock.ts'
import { type Evictable, ResponseMemoryLimit } from '../../src/net/response-memory-limit.ts'
import { ANSWER_BYTES_MAX, connect, frame, listen, until } from './listening.ts'

const PIECE_BYTES = 64 * 1024
/** Many times what the kernel takes for a peer that does not read. */
const PIECES = 400

/** Each piece is full of its number, in the same memory as the one before. */
class Numbered implements ByteSource {
  readonly length = PIECES * PIECE_BYTES
  readonly isLastUser = false
  readonly #memory = Buffer.alloc(PIECE_BYTES)
  readonly #failsAt: number
  read = 0
  released = 0

  constructor(failsAt = PIECES) {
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

test('an answer is read as fast as its peer takes it, and whole, between the answers beside it', async () => {
  const source = new Numbered()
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
  for (let before = -1; before < source.read; ) {
    before = source.read
    for (let turn = 0; turn < 100; turn++) await new Promise(setImmediate)
  }
  expect(source.read).toBeLessThan(PIECES / 2)
  expect([source.released, sent]).toEqual([0, ['before']])
  socket.resume()
  const [before, large, behind] = await received(3)
  expect([before?.toString(), behind?.toString(), large?.length]).toEqual(['before', 'behind', source.length + 1])
  for (let i = 0; i < PIECES; i++) {
    const piece = large?.subarray(i * PIECE_BYTES, (i + 1) * PIECE_BYTES)
    if (piece?.equals(Buffer.alloc(PIECE_BYTES, i % 251)) !== true) throw new Error(`piece ${i} is another one`)
  }
  expect(large?.at(-1)).toBe('.'.charCodeAt(0))
  await until(() => sent.length === 3)
  expect(sent).toEqual(['before', 'large', 'behind'])
  expect([source.released, counts.get('bytesOut')]).toEqual([1, 10 + 4 + source.length + 1 + 10])
})

test('an answer that cannot be read to its end ends its connection', async () => {
  let afterWrite = 0
  const { port, counts, reasons } = await listen((_bytes, _peer, exchange) => {
    exchange.afterWrite = () => afterWrite++
    exchange.respond([lengthOf(PIECES * PIECE_BYTES), new Numbered(3)])
  })
  const { socket } = await connect(port)
  socket.write(frame('large'))
  await once(socket, 'close')
  expect([counts.get('error write'), afterWrite]).toEqual([1, 1])
  expect(reasons).toEqual(['write: the records of a response cannot be read: the disk is gone'])
})

test('a peer that goes in the middle of an answer leaves nothing behind', async () => {
  let afterWrite = 0
  const { port, listener, answerBudget } = await listen((_bytes, _peer, exchange) => {
    exchange.afterWrite = () => afterWrite++
    exchange.respond([lengthOf(PIECES * PIECE_BYTES), new Numbered()])
  })
  const { socket } = await connect(port)
  socket.pause()
  socket.write(Buffer.concat([frame('large'), frame('large')]))
  await until(() => answerBudget.usedBytes > 0)
  socket.destroy()
  await until(() => listener.connectionCount === 0 && afterWrite === 1)
  expect(answerBudget.usedBytes).toBe(0)
})

test('small requests for large answers are not worked off for a peer that takes none', async () => {
  const answer = frame(Buffer.alloc(1_000_000))
  let executed = 0
  const { port } = await listen(
    (_bytes, _peer, exchange) => {
      executed++
      exchange.respond([answer])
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

test('above the limit the connection is closed that has waited longest', async () => {
  let nowMs = 0
  const clock = new RequestClock({ monotonicMs: () => nowMs }, true)
  const answer = frame(Buffer.alloc(ANSWER_BYTES_MAX / 4 - 4))
  const execute: Execute = (_bytes, _peer, exchange) => exchange.respond([answer])
  const { port, reasons, answerBudget, listener } = await listen(execute, {}, clock)
  const clients = []
  for (let i = 0; i < 5; i++) {
    nowMs += 400
    const client = await connect(port)
    client.socket.pause()
    client.socket.write(frame('large'))
    await until(() => answerBudget.usedBytes > Math.min(i, 3) * answer.length)
    clients.push(client)
  }
  await until(() => listener.connectionCount === 4)
  expect(reasons).toEqual([
    'memory: the response memory limit (output.bytes.max) was reached, and this client was the slowest reader'
  ])
  expect(answerBudget.usedBytes).toBeLessThanOrEqual(4 * answer.length)
  for (const { socket, received } of clients.slice(-1)) {
    socket.resume()
    expect((await received(1))[0]?.length).toBe(answer.length - 4)
  }
})

test('whoever has just taken something is not closed, and small answers stay possible', () => {
  const budget = new ResponseMemoryLimit(1_000_000)
  const evicted: string[] = []
  const holder = (name: string): Evictable => ({
    evict() {
      evicted.push(name)
      budget.markUnblocked(this)
      budget.give(600_000)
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
