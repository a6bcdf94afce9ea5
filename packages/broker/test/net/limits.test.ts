// The documented limits on connections, at their boundaries.
import { once } from 'node:events'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import type { Execute } from '../../src/pipeline/exchange.ts'
import { RequestClock } from '../../src/pipeline/request-clock.ts'
import { connect, frame, listen, until } from './listening.ts'

const echo: Execute = (bytes, _peer, exchange) => exchange.respond([frame(Buffer.from(bytes))])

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
