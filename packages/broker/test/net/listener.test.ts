import { once } from 'node:events'
import { hostname } from 'node:os'
import { expect, test } from 'vitest'
import type { Exchange, ExecuteRequest } from '../../src/net/pipeline/exchange.ts'
import { RequestClock } from '../../src/net/pipeline/request-clock.ts'
import { openServerSockets } from '../open-files.ts'
import { connect, frame, listen, until } from './listening.ts'

const echo: ExecuteRequest = (bytes, _peer, exchange) => exchange.respond([frame(Buffer.from(bytes))])

test('responds to small and large requests, whether they arrive in one chunk or many', async () => {
  const { port, counts } = await listen(echo)
  const { socket, received } = await connect(port)
  const large = Buffer.alloc(3_000_000, 'x')
  socket.write(Buffer.concat([frame('one'), frame('two'), frame(large)]))
  for (const byte of frame('bytewise')) socket.write(Buffer.from([byte]))
  const responses = await received(4)
  expect(responses.map(response => response.length)).toEqual([3, 3, 3_000_000, 8])
  expect(responses[3]?.toString()).toBe('bytewise')
  expect(counts.get('requests')).toBe(4)
  expect(counts.get('bytesIn')).toBe(3 + 3 + 3_000_000 + 8 + 16)
})

test('all requests of one read get a response, even if they exceed the in-flight limit', async () => {
  const { port } = await listen(echo)
  const { socket, received } = await connect(port)
  socket.write(Buffer.concat(Array.from({ length: 500 }, (_, i) => frame(`request ${i}`))))
  const responses = await received(500)
  expect(responses.map(String)).toEqual(Array.from({ length: 500 }, (_, i) => `request ${i}`))
})

test('responses are sent in request order, whatever order they complete in', async () => {
  const open: Exchange[] = []
  const { port } = await listen((_frame, _peer, exchange) => void open.push(exchange))
  const { socket, received } = await connect(port)
  socket.write(Buffer.concat([frame('a'), frame('b'), frame('c')]))
  while (open.length < 3) await new Promise(setImmediate)
  open[2]?.respond([frame('third')])
  open[1]?.respond([frame('second')])
  open[0]?.respond([frame('first')])
  expect((await received(3)).map(String)).toEqual(['first', 'second', 'third'])
})

test('a blocking request delays the next ones until its response is ready', async () => {
  const open: Exchange[] = []
  const { port } = await listen((_frame, _peer, exchange) => {
    exchange.holdsBack = true
    open.push(exchange)
  })
  const { socket, received } = await connect(port)
  socket.write(Buffer.concat([frame('a'), frame('b')]))
  while (open.length < 1) await new Promise(setImmediate)
  for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate)
  expect(open.length).toBe(1)
  open[0]?.respond([frame('A')])
  await received(1)
  while (open.length < 2) await new Promise(setImmediate)
  open[1]?.respond([frame('B')])
  expect((await received(2)).map(String)).toEqual(['A', 'B'])
})

test('requests and a FIN that arrive during a blocking request are handled after it, in order', async () => {
  const open: Exchange[] = []
  const { port } = await listen((bytes, peer, exchange) => {
    if (String(bytes) !== 'blocking') return echo(bytes, peer, exchange)
    exchange.holdsBack = true
    open.push(exchange)
  })
  const { socket, received } = await connect(port)
  const closed = once(socket, 'close')
  const large = 'x'.repeat(300_000)
  socket.write(frame('blocking'))
  await until(() => open.length === 1)
  socket.end(Buffer.concat([frame('b'), frame(large), frame('c')]))
  for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate)
  open[0]?.respond([frame('a')])
  expect((await received(4)).map(String)).toEqual(['a', 'b', large, 'c'])
  await closed
})

test('a shutdown does not execute a buffered request that could get no response', async () => {
  const open: Exchange[] = []
  const { port, listener, counts } = await listen((_frame, _peer, exchange) => {
    exchange.holdsBack = true
    open.push(exchange)
  })
  const { socket, received } = await connect(port)
  socket.write(Buffer.concat([frame('a'), frame('b')]))
  await until(() => open.length === 1)
  const stopped = listener.stop(1000)
  open[0]?.respond([frame('A')])
  await stopped
  expect((await received(1)).map(String)).toEqual(['A'])
  expect([open.length, counts.get('error reset')]).toEqual([1, undefined])
})

test('closes on an illegal frame length and counts it', async () => {
  const { port, counts, reasons } = await listen(echo)
  const { socket } = await connect(port)
  socket.write('GET /metrics HTTP/1.1\r\n\r\n')
  await once(socket, 'close')
  expect(counts.get('error frame-size')).toBe(1)
  expect(reasons[0]).toContain('the peer speaks HTTP')
})

test('rejects connections above the limit, and accepts new ones after others have closed', async () => {
  const { port, counts, listener } = await listen(echo, { connectionsMax: 2 })
  const first = await connect(port)
  await connect(port)
  const third = await connect(port)
  await once(third.socket, 'close')
  expect(counts.get('rejected connections-max')).toBe(1)
  first.socket.destroy()
  while (listener.connectionCount > 1) await new Promise(setImmediate)
  const fourth = await connect(port)
  fourth.socket.write(frame('hello'))
  expect(String((await fourth.received(1))[0])).toBe('hello')
})

test('a half-closed client gets its response before the connection closes', async () => {
  const open: Exchange[] = []
  const { port } = await listen((_frame, _peer, exchange) => void open.push(exchange))
  const { socket, received } = await connect(port)
  socket.end(frame('last words'))
  while (open.length < 1) await new Promise(setImmediate)
  await new Promise(setImmediate)
  open[0]?.respond([frame('answered')])
  expect(String((await received(1))[0])).toBe('answered')
  await once(socket, 'close')
})

test('a session learns that its client has gone while a request is parked', async () => {
  const ended = Promise.withResolvers<void>()
  const open: Exchange[] = []
  const { port } = await listen((_frame, session, exchange) => {
    session.onEnded = ended.resolve
    open.push(exchange)
  })
  const { socket, received } = await connect(port)
  socket.end(frame('parked'))
  await ended.promise
  open[0]?.respond([frame('answered')])
  expect(String((await received(1))[0])).toBe('answered')
})

test('reading pauses while a client does not read its responses, which are counted only once it does', async () => {
  let executed = 0
  const response = frame(Buffer.alloc(4_000_000))
  const { port, counts } = await listen((_frame, _peer, exchange) => {
    executed++
    exchange.respond([response])
  })
  const { socket } = await connect(port)
  socket.pause()
  socket.write(Buffer.concat(Array.from({ length: 200 }, () => frame('more'))))
  await new Promise<void>(resolve => {
    let last = -1
    const poll = () => (executed === last ? resolve() : ((last = executed), setTimeout(poll, 50)))
    poll()
  })
  expect(executed).toBeLessThan(20)
  const waiting = executed
  expect(counts.get('bytesOut') ?? 0).toBeLessThan(waiting * response.length)
  socket.resume()
  await expect.poll(() => counts.get('bytesOut') ?? 0).toBeGreaterThanOrEqual(waiting * response.length)
})

test('a shutdown does not wait for idle clients', async () => {
  const { port, listener } = await listen(echo)
  const { socket, received } = await connect(port)
  socket.write(frame('hello'))
  await received(1)
  const closed = once(socket, 'close')
  // The grace period exceeds the test's timeout, so only the connection's close can complete the shutdown.
  await listener.stop(600_000)
  await closed
})

test('pooled buffers are released after the write, or if the connection closes first', async () => {
  let released = 0
  const { port, listener } = await listen((_frame, _peer, exchange) => {
    exchange.afterWrite = () => released++
    exchange.respond([frame(Buffer.alloc(6_000_000))])
  })
  const { socket } = await connect(port)
  socket.pause()
  socket.write(frame('x'))
  await new Promise(setImmediate)
  socket.destroy()
  while (listener.connectionCount > 0 || released === 0) await new Promise(setImmediate)
  expect(released).toBe(1)
})

test('onSent is called once for each written response, and not for an empty one', async () => {
  const sent: string[] = []
  const { port } = await listen((bytes, _peer, exchange) => {
    const name = bytes.toString()
    exchange.onSent = {
      sent(flushedMs, sentMs) {
        expect(flushedMs).toBeGreaterThanOrEqual(exchange.arrivedMs)
        expect(sentMs).toBeGreaterThanOrEqual(flushedMs)
        sent.push(name)
      }
    }
    exchange.respond(name === 'none' ? [] : [frame('head'), frame(Buffer.alloc(name === 'large' ? 4_000_000 : 1))])
  })
  const { socket, received } = await connect(port)
  socket.write(Buffer.concat([frame('small'), frame('none'), frame('large'), frame('last')]))
  await received(6)
  expect(sent).toEqual(['small', 'large', 'last'])
  socket.write(frame('none'))
  socket.write(frame('end'))
  await received(8)
  expect(sent).toEqual(['small', 'large', 'last', 'end'])
})

test('the arrival time of a delayed request is that of its read, not of its execution', async () => {
  const open: Exchange[] = []
  const { port } = await listen((_frame, _peer, exchange) => {
    exchange.holdsBack = true
    open.push(exchange)
  })
  const { socket, received } = await connect(port)
  socket.write(Buffer.concat([frame('a'), frame('b')]))
  while (open.length < 1) await new Promise(setImmediate)
  open[0]?.respond([frame('A')])
  await received(1)
  while (open.length < 2) await new Promise(setImmediate)
  expect(open[1]?.arrivedMs).toBe(open[0]?.arrivedMs)
})

test('a chunk of requests costs two clock readings, and a delayed response one more', async () => {
  let readings = 0
  const clock = new RequestClock({ monotonicMs: () => ++readings }, true)
  const times: number[][] = []
  const open: Exchange[] = []
  const execute: ExecuteRequest = (bytes, peer, exchange) => {
    exchange.onSent = { sent: (flushedMs, sentMs) => void times.push([exchange.arrivedMs, flushedMs, sentMs]) }
    if (bytes.toString() === 'later') open.push(exchange)
    else echo(bytes, peer, exchange)
  }
  const { port } = await listen(execute, {}, clock)
  const { socket, received } = await connect(port)
  await until(() => readings === 1)
  socket.write(Buffer.concat([frame('a'), frame('b'), frame('c')]))
  await received(3)
  await until(() => times.length === 3)
  socket.write(frame('later'))
  await until(() => open.length === 1)
  open[0]?.respond([frame('d')])
  await until(() => times.length === 4)
  expect(times).toEqual([...Array.from({ length: 3 }, () => [2, 2, 3]), [4, 5, 6]])
})

test('a listener without a host advertises the address that each client connected to', async () => {
  const reported: string[] = []
  const execute: ExecuteRequest = (_frame, { advertised }, exchange) => {
    reported.push(`${advertised.host}:${advertised.port}`)
    exchange.respond([frame('ok')])
  }
  const { listener, port } = await listen(execute, {}, undefined, {
    host: '',
    advertised: { host: '', port: 0 },
    acceptor: null
  })
  const { socket, received } = await connect(port)
  socket.write(frame('a'))
  await received(1)
  expect(reported).toEqual([`127.0.0.1:${port}`])
  expect(listener.advertised).toEqual({ host: hostname(), port })
})

test.runIf(process.platform === 'linux')('disconnect closes all sockets synchronously', async () => {
  const { listener, port } = await listen(() => {})
  await connect(port)
  await until(() => listener.connectionCount === 1)
  expect(openServerSockets(port)).toBe(2)
  listener.disconnect()
  expect([openServerSockets(port), listener.connectionCount]).toEqual([0, 0])
})

test('a throttled client gets its response immediately, and is muted for the throttle time', async () => {
  const arrivals: number[] = []
  const { listener, port } = await listen((bytes, _peer, exchange) => {
    arrivals.push(performance.now())
    if (arrivals.length === 1) exchange.throttle(300)
    exchange.respond([frame(Buffer.from(bytes))])
  })
  const { socket, received } = await connect(port)
  // Some requests arrive in the same read, and the rest wait in the socket.
  socket.write(Buffer.concat([frame('a'), frame('b')]))
  await received(1)
  expect(listener.sockets().throttled).toBe(1)
  socket.write(frame('c'))
  expect((await received(3)).map(String)).toEqual(['a', 'b', 'c'])
  expect(listener.sockets().throttled).toBe(0)
  const [first = 0, second = 0] = arrivals
  // Timers may fire a moment early.
  expect(second - first).toBeGreaterThan(290)
})
