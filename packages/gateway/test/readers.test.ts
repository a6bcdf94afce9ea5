// Readers on a fake broker, whose clock and reads the tests control.
import { once } from 'node:events'
import net from 'node:net'
import { expect, test } from 'vitest'
import { fakeBroker } from './fake-broker.ts'
import { get, stream, valuesOf } from './http.ts'

test('the readers of one tail share one read', async () => {
  const { url, counts, append } = await fakeBroker()
  const streams = await Promise.all(Array.from({ length: 100 }, () => stream(url)))
  for (const count of [1, 2, 3]) {
    append('v')
    await Promise.all(streams.map(each => each.until(count)))
  }
  expect(counts.reads).toBe(3)
  expect((await get(url)).status, 'a tenth of the connections is left for writers').toBe(429)
  for (const each of streams) each.close()
  await expect.poll(() => counts.readers).toBe(0)
})

test('a connection has one reader, however many reads it pipelines', async () => {
  const { url, counts } = await fakeBroker()
  const socket = net.connect(Number(new URL(url).port), '127.0.0.1')
  socket.write('GET /topics/t HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n\r\n'.repeat(5))
  await once(socket, 'data')
  expect(counts.readers).toBe(1)
  socket.destroy()
  await expect.poll(() => counts.readers).toBe(0)
})

test("an event's id follows its data, because some clients adopt it before the event is complete", async () => {
  const { url, append } = await fakeBroker()
  const events = await stream(url)
  let text = ''
  events.response.on('data', part => (text += part))
  append('v')
  await events.until(1)
  expect(text).toMatch(/^data: .*"v".*\nid: id.all.1-1\n\n/m)
})

test('an idle stream gets a comment every 15 s, and its position after records of other keys', async () => {
  const { url, clock, counts, append } = await fakeBroker()
  const events = await stream(`${url}?key=mine`)
  let text = ''
  events.response.on('data', part => (text += part))
  append('v', 'other')
  await expect.poll(() => counts.reads).toBe(1)
  clock.advance(15_000)
  await expect.poll(events.lastId).toBe('id.all.1-1')
  expect(text).toMatch(/^:$/m)
})

test('a client that stops reading causes no more reads, and is disconnected after 30 s', async () => {
  const { url, clock, counts, append } = await fakeBroker()
  for (let count = 0; count < 100; count++) append('x'.repeat(1_000_000))
  const events = await stream(url)
  events.response.pause()
  let readCount = -1
  await expect.poll(() => readCount === (readCount = counts.reads), { interval: 200 }).toBe(true)
  expect(readCount).toBeLessThan(50)
  clock.advance(29_000)
  expect(counts.disconnected).toBe(0)
  clock.advance(1000)
  await expect.poll(() => counts).toEqual({ reads: readCount, readers: 0, disconnected: 1 })
})

test('a batch beyond the limit is an error, after the records before it', async () => {
  const { url, append } = await fakeBroker()
  append('small')
  append('x'.repeat(17 * 1024 * 1024))
  const page = await get(url)
  expect([valuesOf(page), page.body.up_to_date]).toEqual([['small'], false])
  expect(await get(`${url}?from=${page.body.next}`)).toMatchObject({
    status: 422,
    body: { message: expect.stringContaining('offsets 1 to 1') }
  })
})

test('a stream that fails at such a batch gets an error status when it reconnects', async () => {
  const { url, append } = await fakeBroker()
  for (const value of ['other', 'other', 'x'.repeat(17 * 1024 * 1024)]) append(value)
  const events = await stream(`${url}?key=mine`)
  await events.ended
  expect(events.events.at(-1)).toMatchObject({ event: 'failure', data: { error: 'unreadable' } })
  expect((await get(url, { Accept: 'text/event-stream', 'Last-Event-ID': events.lastId() })).status).toBe(422)
})

test('a response of a former leader makes a partition unavailable, and is not retried in a loop', async () => {
  const { url, leader } = await fakeBroker()
  leader.epoch = 5
  const events = await stream(url)
  leader.epoch = 4
  expect((await get(url)).body.message).toContain('former leader')
  events.close()
})

test('a topic with too many partitions for a position is read by partition', async () => {
  const url = (await fakeBroker()).url.replace(/t$/, 'wide')
  expect((await get(url)).body.message).toContain('read them separately')
  expect((await get(`${url}/partitions/256`)).status).toBe(200)
})
