// The documented limits on connections, at their boundaries.
import { once } from 'node:events'
import { ConnectionBudget, MemoryBudget, ResponseMemoryLimit } from '@streambus/base/budget'
import { ManualClock } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import { type Acceptor, adopt } from '../../src/net/acceptor.ts'
import { ConnectionScheduler } from '../../src/net/connection-scheduler.ts'
import { connectionsThatFit, segmentFilesThatFit } from '../../src/net/descriptor-limit.ts'
import type { Exchange, ExecuteRequest } from '../../src/net/pipeline/exchange.ts'
import { RequestClock } from '../../src/net/pipeline/request-clock.ts'
import { Authentication } from '../../src/security/sasl/authentication.ts'
import { connect, frame, listen, until } from './listening.ts'

const echo: ExecuteRequest = (bytes, _peer, exchange) => exchange.respond([frame(Buffer.from(bytes))])

test('connections from one address', async () => {
  const { port, counts, listener } = await listen(echo, { connectionsPerIpMax: 2 })
  const [first] = [await connect(port), await connect(port)]
  await once((await connect(port)).socket, 'close')
  expect([counts.get('rejected connections-per-ip'), listener.connectionCount]).toEqual([1, 2])
  first.socket.destroy()
  await until(() => listener.connectionCount === 1)
  const next = await connect(port)
  next.socket.write(frame('hello'))
  expect(String((await next.received(1))[0])).toBe('hello')
})

test('the size of a request', async () => {
  const { port, counts } = await listen(echo, { frameBytesMax: 100_000 })
  const { socket, received } = await connect(port)
  socket.write(frame(Buffer.alloc(100_000)))
  expect((await received(1))[0]).toHaveLength(100_000)
  socket.write(frame(Buffer.alloc(100_001)).subarray(0, 4))
  await once(socket, 'close')
  expect(counts.get('error frame-size')).toBe(1)
})

test.for([
  { limit: 'idleMs', ms: 600_000, bytes: frame('whole'), reason: /^idle/ },
  { limit: 'frameStallMs', ms: 30_000, bytes: frame('incomplete').subarray(0, 6), reason: /stayed incomplete/ }
])('$limit', async ({ limit, ms, bytes, reason }) => {
  const clock = new ManualClock()
  const { port, counts, reasons } = await listen(echo, { [limit]: ms }, new RequestClock(clock, true), { clock })
  const { socket, received } = await connect(port)
  socket.write(bytes)
  await until(() => counts.get('bytesIn') === bytes.length)
  if (counts.has('requests')) await received(1)
  clock.advance(ms)
  expect(reasons).toEqual([])
  clock.advance(1_000)
  await once(socket, 'close')
  expect(reasons).toEqual([expect.stringMatching(reason)])
})

test('connections take three quarters of the open files, and leave at least 64', () => {
  const fitting = [13_335, 13_334, 13_333, 256, 255].map(filesMax => connectionsThatFit(10_000, filesMax))
  expect(fitting).toEqual([10_000, 10_000, 9_999, 192, 191])
})

test('listeners share the descriptors, and report what is left for them', async () => {
  const connectionBudget = new ConnectionBudget(2)
  const start = () => listen(echo, {}, undefined, { connectionBudget })
  const [first, second] = [await start(), await start()]
  for (const { port } of [first, second]) await connect(port)
  await expect.poll(() => connectionBudget.freeCount).toBe(0)
  await once((await connect(first.port)).socket, 'close')
  expect(first.counts.get('rejected descriptors')).toBe(1)
  expect([first.listener.connectionCount, first.listener.connectionsMax]).toEqual([1, 1])
})

test('segment files get most of the descriptors that connections cannot use', () => {
  const fitting = [1_024, 13_334, 20_000, 65_536].map(filesMax => segmentFilesThatFit(filesMax, 10_000))
  expect(fitting).toEqual([192, 3_270, 8_686, 16_384])
  expect(segmentFilesThatFit(20_000, 20_000)).toBe(4_936)
})

test('a third of the stall time applies while other connections wait for memory', async () => {
  const clock = new ManualClock()
  const budget = new MemoryBudget(1)
  budget.wait(() => {})
  const limits = { frameStallMs: 30_000 }
  const { port, counts, reasons } = await listen(echo, limits, new RequestClock(clock, true), { clock, budget })
  const { socket } = await connect(port)
  socket.write(frame('incomplete').subarray(0, 6))
  await until(() => counts.get('bytesIn') === 6)
  clock.advance(10_000)
  expect(reasons).toEqual([])
  clock.advance(1_000)
  expect(reasons).toEqual([expect.stringMatching(/stayed incomplete/)])
})

/** A SASL listener that accepts any token. */
async function listenWithSasl() {
  const clock = new ManualClock()
  const authentications: Authentication[] = []
  const authenticate = (): Authentication => {
    const begin = () => ({
      next: () => ({ reply: Buffer.alloc(0), authenticated: { user: 'ann', expiresAtMs: null } })
    })
    const authentication = new Authentication({
      rules: { mechanisms: ['PLAIN'], frameBytesMax: 524_288, reauthMs: () => 0, failureDelayMs: 0, begin },
      clock,
      reporter: { succeeded() {}, failed() {}, expired() {} },
      onAuthenticated() {}
    })
    authentications.push(authentication)
    return authentication
  }
  const overrides = { clock, authenticate }
  const listening = await listen(echo, { authenticationTimeoutMs: 10_000 }, new RequestClock(clock, true), overrides)
  const open = async () => {
    const index = authentications.length
    const client = await connect(listening.port)
    await until(() => authentications.length > index)
    const logIn = async (): Promise<void> => {
      authentications[index]?.choose('PLAIN', 1)
      await authentications[index]?.authenticate(Buffer.from('token'))
    }
    return { ...client, logIn }
  }
  return { ...listening, clock, open }
}

test('the size of a request before authentication', async () => {
  const { open, counts } = await listenWithSasl()
  const [anonymous, authenticated] = [await open(), await open()]
  anonymous.socket.write(frame(Buffer.alloc(524_288)))
  expect((await anonymous.received(1))[0]).toHaveLength(524_288)
  anonymous.socket.write(frame(Buffer.alloc(524_289)).subarray(0, 4))
  await once(anonymous.socket, 'close')
  expect(counts.get('error frame-size')).toBe(1)
  await authenticated.logIn()
  authenticated.socket.write(frame(Buffer.alloc(524_289)))
  expect((await authenticated.received(1))[0]).toHaveLength(524_289)
})

test('the authentication timeout, which requests do not extend', async () => {
  const { open, clock, listener, reasons } = await listenWithSasl()
  const [late, punctual] = [await open(), await open()]
  clock.advance(10_000)
  late.socket.write(frame('ApiVersions'))
  await late.received(1)
  await punctual.logIn()
  expect(reasons).toEqual([])
  clock.advance(1_000)
  expect([reasons, listener.connectionCount]).toEqual([[expect.stringMatching(/within 10000 ms/)], 1])
  await once(late.socket, 'close')
})

test('the authentication timeout applies to a TLS handshake without SASL', async () => {
  const clock = new ManualClock()
  const handshakes: (() => void)[] = []
  const acceptor: Acceptor = {
    open(accepted, read, callbacks) {
      handshakes.push(() => callbacks.accepted(null))
      return adopt(accepted, read)
    }
  }
  const requestClock = new RequestClock(clock, true)
  const { port, listener, reasons } = await listen(echo, { authenticationTimeoutMs: 10_000 }, requestClock, {
    clock,
    acceptor
  })
  await Promise.all([connect(port), connect(port)])
  await until(() => handshakes.length === 2)
  clock.advance(10_000)
  handshakes[0]?.()
  expect(reasons).toEqual([])
  clock.advance(1_000)
  expect([reasons, listener.connectionCount]).toEqual([[expect.stringMatching(/within 10000 ms/)], 1])
})

/** Sends `count` requests in one write. The clock stands still, so only a limit can stop their execution. */
async function pipelined(count: number, onRequest: (exchange: Exchange, index: number) => void = () => {}) {
  const exchanges: Exchange[] = []
  const execute: ExecuteRequest = (_bytes, _peer, exchange) => onRequest(exchange, exchanges.push(exchange) - 1)
  const { port, counts } = await listen(execute, { inFlightMax: 500 }, new RequestClock(new ManualClock(), true))
  const { socket } = await connect(port)
  const bytes = Buffer.concat(Array.from({ length: count }, () => frame('x')))
  socket.write(bytes)
  await until(() => counts.get('bytesIn') === bytes.length)
  return exchanges
}

test('in-flight requests of a connection', async () => {
  const exchanges = await pipelined(502)
  expect(exchanges).toHaveLength(500)
  exchanges[0]?.respond([frame('response')])
  await until(() => exchanges.length > 500)
  expect(exchanges).toHaveLength(501)
})

test.for([
  { bytes: 262_144, executed: 3 },
  { bytes: 262_145, executed: 2 }
])('$bytes unsent response bytes of a connection', async ({ bytes, executed }) => {
  // The second response waits for the first, so the kernel's socket buffer takes none of it.
  const exchanges = await pipelined(3, (exchange, index) => {
    if (index === 1) exchange.respond([frame(Buffer.alloc(bytes - 4))])
  })
  expect(exchanges).toHaveLength(executed)
  exchanges[0]?.respond([frame('response')])
  await until(() => exchanges.length === 3)
})

test('a connection yields the event loop after 4 ms', async () => {
  let nowMs = 0
  const clock = new RequestClock({ monotonicMs: () => nowMs }, true)
  const scheduler = new ConnectionScheduler()
  const next = vi.spyOn(scheduler, 'next')
  const yieldsBefore: number[] = []
  const execute: ExecuteRequest = (bytes, _peer, exchange) => {
    yieldsBefore.push(next.mock.calls.length)
    nowMs += Number(String(bytes))
    clock.read()
    exchange.respond([frame('response')])
  }
  const { socket, received } = await connect((await listen(execute, {}, clock, { scheduler })).port)
  socket.write(Buffer.concat(['4', '0.01', '0'].map(frame)))
  await received(3)
  expect(yieldsBefore).toEqual([0, 0, 1])
})

test('the memory for requests, which only a single request may exceed', () => {
  const budget = new MemoryBudget(1_000)
  expect([budget.tryTake(600), budget.tryTake(401), budget.tryTake(400)]).toEqual([true, false, true])
  expect(budget.tryTake(1, 600)).toBe(false)
  budget.release(400)
  expect(budget.tryTake(401, 600)).toBe(true)
})

test.for([
  { usedBytes: 1_000, waitedMs: 1_000, evictions: 0 },
  { usedBytes: 1_001, waitedMs: 999, evictions: 0 },
  { usedBytes: 1_001, waitedMs: 1_000, evictions: 1 }
])('the memory for responses: $usedBytes of 1000 bytes, unread for $waitedMs ms', each => {
  const budget = new ResponseMemoryLimit(1_000)
  const [slow, other] = [{ evict: vi.fn() }, { evict: vi.fn() }]
  budget.take(each.usedBytes)
  budget.markBlocked(slow, 0)
  budget.markBlocked(other, each.waitedMs)
  expect([slow.evict.mock.calls.length, other.evict.mock.calls.length]).toEqual([each.evictions, 0])
})

test('the time for which a slow reader keeps a deleted file', async () => {
  const clock = new ManualClock()
  const piece = Buffer.alloc(65_536)
  // Far more than the kernel buffers for a client that does not read.
  const segment = { length: 2 ** 30, isLastUser: false, next: () => piece, release() {} }
  const released = vi.fn()
  const execute: ExecuteRequest = (_bytes, _peer, exchange) => {
    exchange.afterWrite = released
    exchange.respond([Buffer.of(0x40, 0, 0, 0), segment])
  }
  const { port, counts, reasons } = await listen(execute, {}, new RequestClock(clock, true), { clock })
  const { socket } = await connect(port)
  socket.pause()
  socket.write(frame('fetch'))
  await until(() => counts.has('requests'))
  clock.advance(100_000)
  segment.isLastUser = true
  // The time counts from the listener's next check, a second later.
  clock.advance(1_000 + 60_000)
  expect(reasons).toEqual([])
  clock.advance(1_000)
  expect(reasons).toEqual([expect.stringMatching(/deleted segment/)])
  await until(() => released.mock.calls.length === 1)
})
