// The gateway within the broker's memory for requests and for responses.
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import { gzipSync } from 'node:zlib'
import { expect, test } from 'vitest'
import { fakeBroker } from './fake-broker.ts'
import { get, NDJSON, post, stream, valuesOf } from './http.ts'

const KB = 1000

/** Announces a body, and resolves with `continue` or the status that rejects it. */
async function announce(url: string, bytes: number, moreHeaders = {}) {
  const headers = { 'Content-Length': bytes, Expect: '100-continue', ...moreHeaders }
  const request = http.request(url, { method: 'POST', agent: false, headers }).on('error', () => {})
  const status = new Promise(resolve => request.on('response', response => resolve(response.resume().statusCode)))
  const answer = await Promise.race([once(request, 'continue').then(() => 'continue'), status])
  return { request, status, answer }
}

test('a large body is admitted or rejected before it is sent, and leaves room for small ones', async () => {
  const { url, requests } = await fakeBroker({ requestBytes: 1000 * KB })
  const uploads = [await announce(url, 300 * KB), await announce(url, 300 * KB), await announce(url, 300 * KB)]
  expect(uploads.map(({ answer }) => answer)).toEqual(['continue', 'continue', 429])
  expect((await post(url, 'v')).status).toBe(200)
  uploads[0]!.request.end(Buffer.alloc(300 * KB))
  expect(await uploads[0]!.status).toBe(200)
  uploads[1]!.request.destroy()
  await expect.poll(() => requests.usedBytes).toBe(0)
})

test('an upload that would time out gives its memory to the next request', async () => {
  const { url, clock } = await fakeBroker({ requestBytes: 1000 * KB })
  const [silent, steady] = [await announce(url, 300 * KB), await announce(url, 300 * KB)]
  await new Promise(resolve => steady.request.write(Buffer.alloc(30 * KB), resolve))
  expect((await announce(url, 300 * KB)).answer).toBe(429)
  clock.advance(2000)
  expect((await announce(url, 300 * KB)).answer).toBe('continue')
  steady.request.end(Buffer.alloc(270 * KB))
  expect(await Promise.all([silent.status, steady.status])).toEqual([429, 200])
})

test('a stalled body of unknown length gives its memory to the next request too', async () => {
  const { url, clock, requests } = await fakeBroker({ requestBytes: 1000 * KB })
  const upload = http.request(url, { method: 'POST', agent: false }).on('error', () => {})
  upload.write(Buffer.alloc(750 * KB))
  await expect.poll(() => requests.usedBytes).toBe(750 * KB)
  clock.advance(3000)
  expect((await post(url, 'v')).status).toBe(200)
})

test('an admitted body leaves a quarter of the memory to Kafka clients, and is charged as it is sent', async () => {
  const { url, requests } = await fakeBroker({ requestBytes: 1000 * KB })
  expect((await announce(url, 400 * KB, { 'Content-Encoding': 'gzip' })).answer).toBe('continue')
  expect([(await announce(url, 400 * KB)).answer, requests.usedBytes]).toEqual([429, 400 * KB])
})

test('a rejected client that closes its connections can finish sending, and then reads the response', async () => {
  const { url, requests } = await fakeBroker({ requestBytes: 1000 * KB })
  requests.take(900 * KB)
  const socket = net.connect(Number(new URL(url).port), '127.0.0.1')
  socket.write(`POST /topics/t HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: ${8000 * KB}\r\n\r\n`)
  await once(socket, 'readable')
  expect(await new Promise(resolve => socket.write(Buffer.alloc(8000 * KB), resolve))).toBeFalsy()
  expect(String(Buffer.concat(await socket.toArray()))).toMatch(/^HTTP.1.1 429/)
})

test('released memory goes to the reader that has waited longest', async () => {
  const { url, clock, append, counts, responses } = await fakeBroker({ responseBytes: 500 * KB })
  append('v')
  responses.take(600 * KB)
  const first = get(url)
  await expect.poll(() => counts.readers).toBe(1)
  responses.release(600 * KB)
  const second = get(url)
  await expect.poll(() => counts.readers).toBe(2)
  expect(counts.reads).toBe(0)
  clock.advance(500)
  expect((await Promise.all([first, second])).map(valuesOf)).toEqual([['v'], ['v']])
})

test('bodies that expand beyond the budget are all stored, one at a time', async () => {
  const { url, writes, requests } = await fakeBroker({ requestBytes: 1000 * KB })
  const { promise, resolve } = Promise.withResolvers<void>()
  writes.released = promise
  const body = gzipSync(`"${'x'.repeat(900 * KB)}"`)
  requests.take(1)
  const posts = [1, 2, 3].map(() => post(url, body, { ...NDJSON, 'Content-Encoding': 'gzip' }))
  await expect.poll(() => writes.count).toBe(1)
  expect((await post(url, 'v')).status).toBe(429)
  expect(requests.usedBytes).toBeLessThan(1000 * KB)
  resolve()
  expect((await Promise.all(posts)).map(({ status }) => status)).toEqual([200, 200, 200])
  expect(requests.usedBytes).toBe(1)
})

test('a Kafka connection that waits for memory has priority', async () => {
  const { url, requests } = await fakeBroker()
  requests.take(1)
  requests.wait(() => {})
  expect(await post(url, 'v')).toMatchObject({ status: 429, headers: { 'retry-after': '1' } })
  requests.release(1)
  expect((await post(url, 'v')).status).toBe(200)
})

test('streams and pages share the bytes of a large record', async () => {
  const { url, append, counts, responses } = await fakeBroker({ responseBytes: 500 * KB })
  const take = responses.take.bind(responses)
  let peakBytes = 0
  responses.take = bytes => {
    take(bytes)
    peakBytes = Math.max(peakBytes, responses.usedBytes)
  }
  const streams = await Promise.all(Array.from({ length: 10 }, () => stream(url)))
  const pages = Array.from({ length: 10 }, () => get(`${url}?wait_ms=1000`))
  await expect.poll(() => counts.readers).toBe(20)
  const value = 'é'.repeat(100 * KB)
  append(value)
  for (const page of await Promise.all(pages)) expect(valuesOf(page)).toEqual([value])
  await Promise.all(streams.map(each => each.until(1)))
  for (const each of streams) expect(each.values()).toEqual([value])
  expect([counts.disconnected, responses.usedBytes]).toEqual([0, 0])
  expect(peakBytes).toBeLessThan(210 * KB)
})

test('above the limit, a reader waits until a client that does not read is disconnected', async () => {
  const { url, clock, append, counts, responses } = await fakeBroker({ responseBytes: 500 * KB })
  append('x'.repeat(15_000 * KB), 'large')
  append('small')
  const stalled = await stream(url)
  stalled.response.pause()
  const page = get(`${url}/partitions/0?from=1&wait_ms=50000`)
  await expect.poll(() => counts.readers).toBe(2)
  await expect.poll(() => (clock.advance(1000), counts.disconnected), { interval: 20 }).toBe(1)
  expect(clock.monotonicMs()).toBeLessThan(30_000)
  expect(valuesOf(await page)).toEqual(['small'])
  expect(responses.usedBytes).toBe(0)
})
