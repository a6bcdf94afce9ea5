import net from 'node:net'
import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib'
import { partitionForKey } from '@streambus/protocol/records'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { cli, GATEWAY, get, type Json, NDJSON, post, send, v2, valuesOf } from './http.ts'

let broker: TestBroker
let topicCount = 0
beforeAll(async () => {
  broker = await startBroker({ memory: true, config: GATEWAY })
})
afterAll(() => broker?.stop())

async function newTopic(options = '') {
  const name = `t${++topicCount}`
  await cli(broker.bootstrap, `topic create ${name} ${options || '--partitions 1'}`)
  const stored = () => broker.records(name, { as: 'buffer' })
  return { name, url: `${broker.httpUrl}/topics/${name}`, stored, texts: async () => (await stored()).map(textOf) }
}
const textOf = ({ value }: Json) => (value === null ? null : String(value))
const statusesOf = ({ body }: { body: Json }) => body.records.map(({ status }: Json) => status)

test('the gateway is off by default', async () => {
  await using other = await startBroker({ memory: true })
  expect(other.httpUrl).toBe('')
})

test('stores any body unchanged, in a topic that it creates', async () => {
  const body = Buffer.from([0xff, 0, 13, 10, 0xef])
  const response = await post(`${broker.httpUrl}/topics/new`, body, { 'Content-Type': 'text/plain; charset=latin1' })
  expect(response).toMatchObject({ status: 200, body: { records: [{ partition: 0, offset: 0, status: 'stored' }] } })
  expect(await broker.records('new', { as: 'buffer' })).toMatchObject([{ key: null, value: body }])
})

test('takes the key, headers and delay from the URL, and maps a CloudEvent', async () => {
  const { url } = await newTopic('--partitions 7')
  const event = { 'ce-specversion': '1.0', 'ce-subject': 'caf%C3%A9 100%', 'Content-Type': 'text/plain' }
  await post(`${url}?key=k%C3%B6+1&header=A:x:y&header=b:&delay_ms=5000`, 'v', event)
  const [record] = (await get(url)).body.records
  expect(record).toMatchObject({ key: 'kö 1', partition: partitionForKey(Buffer.from('kö 1'), 7) })
  expect(Object.fromEntries(record.headers.map(({ key, value }: Json) => [key, value]))).toEqual({
    A: 'x:y',
    b: '',
    ce_specversion: '1.0',
    ce_subject: 'café 100%',
    'content-type': 'text/plain',
    'streambus.delay.ms': '5000'
  })
})

test.for([
  ['?kye=1', 400, 'kye'],
  ['?key=a&key=b', 400, 'repeated'],
  ['?key=%FF', 400, 'UTF-8'],
  ['?header=x', 400, 'NAME:VALUE'],
  ['?header=streambus.idempotency.key:x', 400, 'reserved'],
  ['?delay_ms=1s', 400, 'whole number'],
  ['?delay_ms=604800000', 422, 'retention.ms'],
  ['/partitions/1', 404, '0 to 0'],
  ['/partitions/-1', 404, 'number'],
  ['/other', 404, 'GET /']
] as const)('%s is rejected with its cause', async ([suffix, status, cause]) => {
  const { url, texts } = await newTopic()
  expect(await post(url + suffix, 'v')).toMatchObject({ status, body: { message: expect.stringContaining(cause) } })
  expect(await texts()).toEqual([])
})

test('rejects an invalid topic name, an internal topic and another method', async () => {
  expect((await post(`${broker.httpUrl}/topics/a%20b`, 'v')).status).toBe(404)
  expect((await post(`${broker.httpUrl}/topics/__consumer_offsets`, 'v')).body.message).toContain('internal')
  expect(await send('PUT', `${broker.httpUrl}/topics/a`)).toMatchObject({
    status: 405,
    headers: { allow: expect.stringContaining('POST') }
  })
})

describe('newline-delimited JSON', () => {
  const lines = ['{"n": 9007199254740993}', '"é"', '3']
  test.for([
    ['LF', Buffer.from(lines.join('\n'))],
    ['CRLF, a BOM and blank lines', Buffer.from(`\uFEFF${lines.join('\r\n \r\n')}\r\n`)],
    ['UTF-16', Buffer.from(`\uFEFF${lines.join('\r\n')}`, 'utf16le')]
  ] as const)('with %s is one record per line, in one partition', async ([, body]) => {
    const { url, texts } = await newTopic('--partitions 5')
    expect(statusesOf(await post(url, body, NDJSON))).toEqual(['stored', 'stored', 'stored'])
    expect(await texts()).toEqual(lines)
  })

  test('with an invalid line stores nothing', async () => {
    const { url, texts } = await newTopic()
    expect((await post(url, '1\n\n{', NDJSON)).body.message).toContain('line 3')
    expect((await post(url, '{}{}', NDJSON)).body.message).toContain('--data-binary')
    expect(await texts()).toEqual([])
  })

  test('is split into batches that fit, in order', async () => {
    const { url, texts } = await newTopic('--partitions 1 -c max.message.bytes=1000')
    const many = Array.from({ length: 100 }, (_, index) => `"${index} ${'x'.repeat(90)}"`)
    const { body } = await post(url, many.join('\n'), NDJSON)
    expect(body.records.map(({ offset }: Json) => offset)).toEqual(many.map((_, index) => index))
    expect(await texts()).toEqual(many)
    const response = await post(url, `1\n"${'x'.repeat(990)}"\n2`, NDJSON)
    expect([response.status, ...statusesOf(response)]).toEqual([413, 'not_stored', 'not_stored', 'not_stored'])
    expect(await texts()).toHaveLength(100)
  })
})

describe('REST v2', () => {
  test('keeps the source text of JSON values, and the quotes of a key', async () => {
    const { url, stored } = await newTopic()
    const body = '{"records":[{"key":"k","value":{"n": 9007199254740993}},{"key":{"a": "b c"},"value":null}]}'
    const response = await post(url, body, v2('json'))
    expect(response.headers['content-type']).toBe('application/vnd.kafka.v2+json')
    expect(response.body.offsets).toEqual(
      [0, 1].map(offset => ({ partition: 0, offset, error_code: null, error: null }))
    )
    expect((await stored()).map(record => [String(record.key), textOf(record)])).toEqual([
      ['"k"', '{"n": 9007199254740993}'],
      ['{"a":"b c"}', null]
    ])
  })

  test("has Strimzi's text format, timestamps, headers and async", async () => {
    const { url } = await newTopic('--partitions 3')
    const record = { key: 'k', value: 'v', partition: 2, timestamp: 12, headers: [{ key: 'h', value: '/w==' }] }
    expect((await post(`${url}?async=true`, JSON.stringify({ records: [record] }), v2('text'))).status).toBe(204)
    await post(`${url}/partitions/2`, '{"records":[{"value":"aGk="}]}', v2('binary'))
    expect((await get(url)).body.records).toMatchObject([
      { ...record, headers: [{ key: 'h', value_base64: '/w==' }] },
      { partition: 2, key: null, value: 'hi' }
    ])
  })

  test.for([
    ['binary', '{"records":[{"value":"aGk="},{"value":"not base64"}]}', 42202, 'records[1].value'],
    ['json', '{"records":[{"value":1,"vaule":2}]}', 42202, 'vaule'],
    ['json', '{"records":[{"value":1},{"partition":1}]}', 40402, '0 to 0'],
    ['json', '[1]', 42202, 'object'],
    ['text', '{"records":[{"value":"\\ud800"}]}', 42202, 'Unicode'],
    ['avro', '{"records":[]}', 41501, 'avro']
  ] as const)('%s %s is rejected whole', async ([format, body, code, cause]) => {
    const { url, texts } = await newTopic()
    const response = await post(url, body, v2(format))
    expect(response.body).toMatchObject({ error_code: code, message: expect.stringContaining(cause) })
    expect(response.status).toBe(Math.floor(code / 100))
    expect(await texts()).toEqual([])
  })

  test('a record that its partition would reject keeps the other partitions from storing theirs', async () => {
    const { url, texts } = await newTopic('--partitions 2 -c cleanup.policy=compact')
    const records = [{ key: 'k', partition: 0 }, { key: 'k', partition: 1 }, { partition: 1 }]
    const { status, body } = await post(url, JSON.stringify({ records }), v2('text'))
    expect([status, ...body.offsets.map(({ error_code }: Json) => error_code)]).toEqual([422, 50003, 50003, 50002])
    expect(await texts()).toEqual([])
  })
})

test('an invalid request fails alone in a batch that it shares', async () => {
  const { name, stored } = await newTopic('--partitions 1 -c cleanup.policy=compact')
  const indexes = Array.from({ length: 40 }, (_, index) => index + 10)
  const isBad = (index: number) => index % 7 === 3
  // Pipelined requests arrive in one event loop turn.
  const requests = indexes.map(index => {
    const headers = `Host: a\r\nContent-Length: 2\r\nConnection: ${index === 49 ? 'close' : 'keep-alive'}`
    return `POST /topics/${name}${isBad(index) ? '' : '?key=k'} HTTP/1.1\r\n${headers}\r\n\r\n${index}`
  })
  const socket = net.connect(Number(new URL(broker.httpUrl).port), '127.0.0.1')
  socket.write(requests.join(''))
  const responses = String(Buffer.concat(await socket.toArray())).matchAll(/"offset":(\w+)/g)
  const records = await stored()
  expect(Array.from(responses, ([, offset]) => (offset === 'null' ? null : textOf(records[Number(offset)])))).toEqual(
    indexes.map(index => (isBad(index) ? null : String(index)))
  )
  expect(records).toHaveLength(34)
})

test('validates schemas, with and without an idempotency key', async () => {
  const { url } = await newTopic('--partitions 1 -c streambus.value.schema.validation=id')
  expect(await post(url, 'v')).toMatchObject({ status: 422, body: { error: 'invalid_records' } })
  expect((await post(url, 'v', { 'Idempotency-Key': 'a' })).status).toBe(422)
  expect((await post(url, '1\n2', NDJSON)).status).toBe(422)
  expect(valuesOf(await get(url))).toEqual([])
})

describe('Idempotency-Key', () => {
  const keyed = (key: string) => ({ 'Idempotency-Key': key })

  test('stores concurrent and later retries once, also after partitions were added', async () => {
    const { name, url, texts } = await newTopic('--partitions 3')
    const sendAll = () =>
      Promise.all(Array.from({ length: 30 }, (_, index) => post(url, `v${index % 10}`, keyed(`k${index % 10}`))))
    const first = await sendAll()
    expect(first.flatMap(statusesOf).filter(status => status === 'stored')).toHaveLength(10)
    await cli(broker.bootstrap, `topic alter ${name} --partitions 8`)
    const second = await sendAll()
    expect(second.map(({ body }) => body.records[0])).toEqual(
      first.map(({ body }) => ({ ...body.records[0], status: 'duplicate' }))
    )
    expect(await texts()).toHaveLength(10)
  })

  test('covers every batch of a large request', async () => {
    const { url, texts } = await newTopic('--partitions 2 -c max.message.bytes=1000')
    const records = Array.from({ length: 60 }, (_, index) => ({ value: 'x'.repeat(100), partition: index % 2 }))
    const sendAll = () => post(url, JSON.stringify({ records }), { ...v2('text'), ...keyed('a') })
    const first = await sendAll()
    expect(await sendAll()).toMatchObject({ status: 200, body: first.body })
    expect(await texts()).toHaveLength(60)
  })

  test('with another request is an error, not a silent loss', async () => {
    const { url, texts } = await newTopic()
    await post(url, 'one', keyed('"a"'))
    expect(await post(url, 'two', keyed('a'))).toMatchObject({ status: 422, body: { error: 'idempotency_key_reused' } })
    expect((await post(`${url}?header=a:b`, 'one', keyed('a'))).status).toBe(422)
    expect((await post(url, 'one', { ...keyed('a'), 'ce-specversion': '1.0', 'ce-id': '2' })).status).toBe(422)
    expect(await texts()).toEqual(['one'])
  })

  test('beyond the limit of ids gets 429, while a retry still succeeds', async () => {
    const { url } = await newTopic('--partitions 1 -c streambus.job.id.count.max=1')
    await post(url, 'v', keyed('a'))
    const { status, body } = await post(url, 'v', keyed('b'))
    expect([status, body.message]).toEqual([429, expect.stringContaining('streambus.idempotency.window.ms')])
    expect(statusesOf(await post(url, 'v', keyed('a')))).toEqual(['duplicate'])
  })

  test('needs a topic that keeps it for the window', async () => {
    const { url } = await newTopic('--partitions 1 -c cleanup.policy=compact')
    expect((await post(`${url}?key=k`, 'v', keyed('a'))).body.message).toContain('min.compaction.lag.ms')
  })

  test('lasts for ten minutes, across a restart', async () => {
    await using own = await startBroker({ memory: true, config: GATEWAY, topics: ['t'] })
    const retry = async () => statusesOf(await post(`${own.httpUrl}/topics/t`, 'v', keyed('a')))
    await retry()
    await own.kill()
    await own.start()
    await own.advanceTime('9m')
    expect(await retry()).toEqual(['duplicate'])
    await own.advanceTime('2m')
    expect(await retry()).toEqual(['stored'])
  })
})

describe('bodies', () => {
  test.for([
    ['gzip', gzipSync],
    ['deflate', deflateSync],
    ['br', brotliCompressSync],
    ['zstd', zstdCompressSync]
  ] as const)('may be compressed with %s', async ([encoding, compress]) => {
    const { url, texts } = await newTopic()
    const headers = { 'Content-Encoding': encoding }
    await post(url, compress('v'), headers)
    expect((await post(url, 'not compressed', headers)).status).toBe(400)
    expect((await post(url, compress('x'.repeat(1000)).subarray(0, -3), headers)).status).toBe(400)
    expect((await post(url, Buffer.concat([compress('v'), Buffer.from('lost')]), headers)).status).toBe(400)
    expect(await texts()).toEqual(['v'])
  })

  test('are stored with all their zstd frames and gzip members', async () => {
    const { url, texts } = await newTopic('--partitions 1')
    const skippableFrame = Buffer.from('502a4d180400000000000000', 'hex')
    const frames = [...Array(70).fill(skippableFrame), zstdCompressSync('a'), skippableFrame, zstdCompressSync('b')]
    await post(url, Buffer.concat(frames), { 'Content-Encoding': 'zstd' })
    await post(url, Buffer.concat([gzipSync('c'), gzipSync('d')]), { 'Content-Encoding': 'gzip' })
    expect(await texts()).toEqual(['ab', 'cd'])
  })

  test('are limited, whether announced, chunked or compressed', async () => {
    const { url } = await newTopic()
    const large = Buffer.alloc(16 * 1024 * 1024 + 1)
    const alive = { Connection: 'keep-alive' }
    expect((await post(url, large, alive)).status).toBe(413)
    expect((await post(url, large, { ...alive, 'Transfer-Encoding': 'chunked' })).status).toBe(413)
    expect((await post(url, gzipSync(large), { 'Content-Encoding': 'gzip' })).status).toBe(413)
    expect((await post(url, '1\n'.repeat(200_001), NDJSON)).status).toBe(413)
    expect((await post(`${url}?key=${'k'.repeat(4000)}`, '1\n'.repeat(20_000), NDJSON)).status).toBe(413)
    const longHeaders = `header=a:${'h'.repeat(100)}&`.repeat(100)
    expect((await post(`${url}?${longHeaders}`, '1\n'.repeat(5000), NDJSON)).status).toBe(413)
  })

  test('may be a default batch of Vector', async () => {
    const { url } = await newTopic()
    const line = `"${'x'.repeat(9997)}"\n`
    const { status, body } = await post(url, gzipSync(line.repeat(1000)), { ...NDJSON, 'Content-Encoding': 'gzip' })
    expect([status, body.records.length, body.records.at(-1).offset]).toEqual([200, 1000, 999])
  })
})
