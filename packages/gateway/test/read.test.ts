import { withClient } from '@streambus/client'
import { deleteRecordsApi } from '@streambus/protocol'
import { beginTransaction, startBroker, type TestBroker } from '@streambus/testkit'
import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { cli, GATEWAY, get, type Json, NDJSON, post, stream, valuesOf } from './http.ts'

let broker: TestBroker
let topicCount = 0
beforeAll(async () => {
  broker = await startBroker({ memory: true, config: GATEWAY })
})
afterAll(() => broker?.stop())

async function newTopic(partitions = 1, options = '') {
  const name = `t${++topicCount}`
  await cli(broker.bootstrap, `topic create ${name} --partitions ${partitions}${options}`)
  return { name, url: `${broker.httpUrl}/topics/${name}` }
}

function deleteRecords(name: string, offset: number) {
  return withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, async cluster => {
    const { connection } = await cluster.leader(name, 0)
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset }] }]
    await connection.send(deleteRecordsApi, { topics, timeoutMs: 10_000 })
  })
}

const metric = async (name: string) => (await broker.registry.getSingleMetric(name)!.get()).values

describe('pages', () => {
  test('return every record once and in order, for any limit and key', async () => {
    const record = fc.record({ partition: fc.nat(2), key: fc.constantFrom('a', 'é', null) })
    const batches = fc.array(fc.array(record, { minLength: 1, maxLength: 8 }), { maxLength: 5 })
    const property = fc.property(batches, fc.integer({ min: 1, max: 9 }), record, async (all, limit, { key }) => {
      const { name, url } = await newTopic(3)
      const query = `limit=${limit}${key === null ? '' : `&key=${encodeURIComponent(key)}`}`
      const received = []
      let next = 'earliest'
      for (const batch of all) {
        await broker.produce(
          name,
          batch.map(each => ({ ...each, value: 'v' }))
        )
        for (let isUpToDate = false; !isUpToDate;) {
          const { body } = await get(`${url}?${query}&from=${next}`)
          expect(body.records.length).toBeLessThanOrEqual(limit)
          received.push(...body.records.map(({ partition, offset }: Json) => ({ partition, offset })))
          ;({ next, up_to_date: isUpToDate } = body)
        }
      }
      const expected = await broker.records(name, { where: each => key === null || each.key === key })
      expect(received.sort((a, b) => a.partition - b.partition)).toEqual(
        expected.map(({ partition, offset }) => ({ partition, offset }))
      )
    })
    await fc.assert(property, { seed: 1, numRuns: 15 })
  })

  test('take turns between partitions', async () => {
    const { url } = await newTopic(2)
    for (const partition of [0, 1]) await post(`${url}/partitions/${partition}`, '1\n'.repeat(100), NDJSON)
    const partitions = new Set()
    for (let count = 0, next = 'earliest'; count < 40; count++) {
      const { body } = await get(`${url}?limit=2&from=${next}`)
      partitions.add(body.records[0].partition)
      next = body.next
    }
    expect(partitions.size).toBe(2)
  })

  test('mark bytes that are not UTF-8, and end after a mebibyte', async () => {
    const { name, url } = await newTopic()
    await broker.produce(name, { key: Buffer.from([0xff]), value: null })
    for (let count = 0; count < 3; count++) await post(url, 'x'.repeat(600_000))
    const { body } = await get(url)
    expect(body.records[0]).toEqual({ ...body.records[0], key_base64: '/w==', value: null, key: undefined })
    expect([body.records.length, body.up_to_date]).toEqual([3, false])
  })

  test('wait for a record, and time out with a valid position', async () => {
    const { url } = await newTopic(2)
    await post(url, 'old')
    const { body } = await get(`${url}?from=latest&wait_ms=20`)
    expect(body).toMatchObject({ records: [], up_to_date: true })
    const waiting = get(`${url}?from=${body.next}&wait_ms=50000&key=b`)
    await expect.poll(() => metric('streambus_gateway_readers')).toMatchObject([{ value: 1 }])
    await post(`${url}?key=a`, 'other')
    await post(`${url}?key=b`, 'new')
    expect(valuesOf(await waiting)).toEqual(['new'])
  })

  test('have only committed records, and pass markers and aborted ones', async () => {
    const { name, url } = await newTopic()
    const begin = () => beginTransaction(broker.bootstrap, { transactionalId: name, topic: name, partitions: [0] })
    const aborted = await begin()
    await post(url, 'plain')
    const { body } = await get(url)
    expect(body.records).toEqual([])
    await aborted.end(false)
    await (await begin()).end(true)
    await expect.poll(async () => valuesOf(await get(`${url}?from=${body.next}`))).toEqual(['plain', 'open'])
    const { next } = (await get(url)).body
    await deleteRecords(name, 5)
    expect((await get(`${url}?from=${next}`)).status).toBe(200)
  })

  test('begin in the middle of a compressed batch', async () => {
    const { url } = await newTopic(1, ' -c compression.type=zstd')
    await post(url, '0\n1\n2', NDJSON)
    expect(valuesOf(await get(`${url}/partitions/0?from=1`))).toEqual(['1', '2'])
  })
})

describe('a position', () => {
  test('whose records are deleted is gone', async () => {
    const { name, url } = await newTopic()
    await post(url, '0\n1\n2', NDJSON)
    const { next } = (await get(`${url}?limit=1`)).body
    await deleteRecords(name, 2)
    const { status, body } = await get(`${url}?from=${next}`)
    expect([status, body.message]).toEqual([410, expect.stringContaining('offsets 1 to 1')])
    expect((await get(url, { Accept: 'text/event-stream', 'Last-Event-ID': next })).status).toBe(410)
    expect(valuesOf(await get(url))).toEqual(['2'])
  })

  test('of a recreated topic is gone, also in an open stream', async () => {
    const { name, url } = await newTopic()
    const events = await stream(url)
    await expect.poll(events.lastId).not.toBe('')
    await cli(broker.bootstrap, `topic delete ${name} --yes`)
    await post(url, 'new')
    await events.ended
    expect(events.values()).toEqual([])
    expect((await get(url, { 'Last-Event-ID': events.lastId() })).status).toBe(410)
  })

  test('beyond the end, of another partition or malformed is an error', async () => {
    const { url } = await newTopic(2)
    const { next } = (await get(`${url}/partitions/0`)).body
    expect((await get(`${url}/partitions/0?from=1`)).status).toBe(410)
    for (const suffix of [`/partitions/1?from=${next}`, `?from=${next}`, '?from=0', '?from=', `?from=${next}.0-1`])
      expect((await get(url + suffix)).status, suffix).toBe(400)
  })

  test('continues with the first record of an added partition, also in an open stream', async () => {
    const { name, url } = await newTopic()
    const { next } = (await get(`${url}?from=latest`)).body
    const events = await stream(`${url}?from=latest`)
    await cli(broker.bootstrap, `topic alter ${name} --partitions 2`)
    await post(`${url}/partitions/1`, 'new')
    expect(valuesOf(await get(`${url}?from=${next}`))).toEqual(['new'])
    await events.until(1)
    events.close()
  })
})

describe('a stream', () => {
  test('resumes after any event, without a gap or duplicate', async () => {
    const { url } = await newTopic(3)
    const events = await stream(`${url}?from=latest`)
    for (let index = 0; index < 6; index++) await post(`${url}/partitions/${index % 3}`, `1${index}\n2${index}`, NDJSON)
    await events.until(12)
    events.close()
    expect(events.events[0]).toMatchObject({ event: 'status', data: { up_to_date: true } })
    for (const [index, { id = '' }] of events.events.entries()) {
      const expected = events.events.slice(index + 1).flatMap(({ data }) => data.value ?? [])
      const resumed = await stream(`${url}?from=latest`, { 'Last-Event-ID': id })
      await expect.poll(() => resumed.events.at(-1)?.data.up_to_date, { interval: 5 }).toBe(true)
      resumed.close()
      expect(resumed.values().map(String).sort()).toEqual(expected.map(String).sort())
    }
  })

  test('resumes for the EventSource polyfills, which add parameters to the URL', async () => {
    const { url } = await newTopic()
    await post(url, 'one')
    const { next } = (await get(url)).body
    await post(url, 'two')
    for (const resumed of [
      await stream(`${url}?from=earliest&lastEventId=${next}`),
      await stream(`${url}?from=earliest&evs_buffer_size_limit=262144`, { 'Last-Event-ID': next })
    ]) {
      expect(resumed.response.statusCode).toBe(200)
      await resumed.until(1)
      resumed.close()
      expect(resumed.values()).toEqual(['two'])
    }
  })

  test('is neither buffered nor cached, and a value cannot forge an event', async () => {
    const { url } = await newTopic()
    const forged = 'a\r\n\r\nid: x\ndata: 1\n\n\r'
    await post(url, forged)
    const events = await stream(url)
    await events.until(1)
    events.close()
    expect(events.values()).toEqual([forged])
    expect(events.response.headers).toMatchObject({ 'x-accel-buffering': 'no', 'cache-control': 'no-store' })
    expect((await get(`${url}?limit=1`, { Accept: 'text/event-stream' })).status).toBe(400)
  })

  test('that is not read stops, and then reports that its records were deleted', async () => {
    const { name, url } = await newTopic()
    for (let count = 0; count < 40; count++) await post(url, 'x'.repeat(900_000))
    const events = await stream(url)
    events.response.pause()
    const sentCount = async () => (await metric('streambus_gateway_records_total')).at(-1)?.value
    let lastCount: unknown
    await expect.poll(async () => lastCount === (lastCount = await sentCount()), { interval: 200 }).toBe(true)
    await deleteRecords(name, 39)
    events.response.resume()
    await events.ended
    expect(events.events.at(-1)).toMatchObject({ event: 'failure', data: { error: 'position_gone' } })
    expect(events.records().map(({ offset }) => offset)).toEqual(events.records().map((_, index) => index))
  })

  test('ends normally at a shutdown, so that an EventSource reconnects', async () => {
    const own = await startBroker({ memory: true, config: GATEWAY, topics: ['t'] })
    const events = await stream(`${own.httpUrl}/topics/t`)
    await own.stop()
    await events.ended
    expect(events.events.at(-1)).toMatchObject({ event: 'unavailable' })
  })
})
