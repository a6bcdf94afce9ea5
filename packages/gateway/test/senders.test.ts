import { partitionForKey } from '@streambus/protocol/records'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { GATEWAY, get, type Json, NDJSON, post, v2 } from './http.ts'

const PARTITIONS = 7

let broker: TestBroker
let topicCount = 0
beforeAll(async () => {
  broker = await startBroker({ memory: true, config: { ...GATEWAY, 'num.partitions': PARTITIONS } })
})
afterAll(() => broker?.stop())

const newUrl = () => `${broker.httpUrl}/topics/t${++topicCount}`

async function recordsOf(url: string) {
  const { records } = (await get(url)).body
  return records.map(({ headers, ...record }: Json) => {
    const own = headers.filter(({ key }: Json) => !key.startsWith('streambus.'))
    return { ...record, headers: Object.fromEntries(own.map(({ key, value }: Json) => [key, value])) }
  })
}

/** Posts to a new topic, and reads it. Node would send the headers in UTF-8 together with a body that is a string. */
async function stored(query: string, body: string | Buffer, headers: Record<string, string> = {}) {
  const url = newUrl()
  expect(await post(url + query, Buffer.from(body), headers)).toMatchObject({ status: 200 })
  return await recordsOf(url)
}

const STRUCTURED = { 'Content-Type': 'application/cloudevents+json' }
const BATCH = { 'Content-Type': 'application/cloudevents-batch+json' }

test.for([
  ['?keep_headers=X-Event,Authorization', 'v', {}, 400, 'credential'],
  ['?keep_headers=proxy-authorization', 'v', {}, 400, 'credential'],
  ['?keep_headers=+COOKIE', 'v', {}, 400, 'credential'],
  ['?keep_headers=X-Gitlab-Token', 'v', {}, 400, 'credential'],
  ['?keep_headers=X-Api-Key', 'v', {}, 400, 'credential'],
  ['?idempotency_header=Authorization', 'v', {}, 400, 'credential'],
  ['?keep_headers=a;b', 'v', {}, 400, 'not the name'],
  ['?keep_headers=streambus.idempotency.key', 'v', { 'streambus.idempotency.key': 'a' }, 400, 'reserved'],
  ['?keep_headers=a', '{"records":[]}', v2('json'), 400, 'REST v2'],
  ['?keep_headers=a&split=lines', 'v', {}, 400, 'whole body'],
  ['?idempotency_header=X-Delivery', 'v', { 'Idempotency-Key': 'a' }, 400, 'needs the header X-Delivery'],
  ['?split=words', 'v', {}, 400, 'lines or array'],
  ['?split=lines', '{}', STRUCTURED, 400, 'CloudEvents'],
  ['?split=array', '{"a":[1]}', {}, 422, 'JSON array'],
  ['?split=array', '[1,2][3]', {}, 422, 'item 1'],
  ['?split=array', `[1,"${'x'.repeat(1_100_000)}"]`, {}, 413, 'item 1'],
  ['', '{"id":', STRUCTURED, 422, 'not one JSON value'],
  ['', '[{},2]', BATCH, 422, 'item 1 of the array must be a JSON object'],
  ['', '{"partitionkey":{}}', STRUCTURED, 422, 'partitionkey'],
  ['', 'v', { 'ce-specversion': '1.0', 'ce-subject': '%C0%A0' }, 400, 'UTF-8']
] as const)('a request is rejected whole, with its cause: %# %s', async ([query, body, headers, status, cause]) => {
  const url = newUrl()
  const response = await post(url + query, body, headers)
  expect(response).toMatchObject({ status, body: { message: expect.stringContaining(cause) } })
  expect(await recordsOf(url)).toEqual([])
})

describe('a webhook', () => {
  test('keeps the named headers that it has, and its body whole', async () => {
    const kept = { 'X-Event-Key': 'push', 'Paypal-Auth-Algo': 'a%20"b"', 'I-Twilio-Idempotency-Token': '' }
    const query = `?keep_headers=${Object.keys(kept).join()},X-Missing,constructor`
    const body = '\uFEFF{ "a": 1 }\r\n\n{"a":2}\n'
    const records = await stored(query, body, { ...kept, ...NDJSON, 'X-Other': 'x', Cookie: 'a=b' })
    expect(records.map(({ value, headers }: Json) => [value, headers])).toEqual([[body, kept]])
    expect(await stored(query, '[{}, {}]', BATCH)).toMatchObject([
      { value: '[{}, {}]', headers: { 'content-type': BATCH['Content-Type'] } }
    ])
  })

  test.for([
    ['Idempotency-Key', ''],
    ['Webhook-Id', '&idempotency_header=webhook-id']
  ] as const)('is stored once for each %s, although each attempt has a new signature', async ([name, query]) => {
    const url = newUrl()
    const deliver = async (id: string, signature: string, text = 'v') => {
      const { body } = await post(`${url}?key=k&keep_headers=Signature${query}`, text, { [name]: id, signature })
      return body.error ?? body.records[0].status
    }
    expect([await deliver('1', 'a'), await deliver('1', 'b'), await deliver('2', 'c')]).toEqual([
      'stored',
      'duplicate',
      'stored'
    ])
    expect(await deliver('1', 'a', 'other')).toBe('idempotency_key_reused')
    expect((await recordsOf(url)).map(({ headers }: Json) => headers.Signature)).toEqual(['a', 'c'])
  })
})

describe('split', () => {
  test('stores the lines of a text in any encoding', async () => {
    const records = await stored('?split=lines&key=k', Buffer.from('\na b\r\n\r\n\xff\n c\rd', 'latin1'), NDJSON)
    expect(records).toMatchObject([{ key: 'k', value: 'a b' }, { value_base64: '/w==' }, { value: ' c\rd' }])
  })

  test('stores the source text of the items of an array', async () => {
    const items = ['{"n": 9007199254740993, "a": [1, "],"]}', '"é"', 'null']
    expect(await stored('?split=array', ` [ ${items.join(' ,\n')} ]\n`)).toMatchObject(items.map(value => ({ value })))
    expect(await stored('?split=array', '[ ]')).toEqual([])
  })
})

describe('a CloudEvent', () => {
  const binary = (headers: Record<string, string>) => ({ 'ce-specversion': '1.0', ...headers })
  const placed = (key: string) => ({ key, partition: partitionForKey(Buffer.from(key), PARTITIONS) })

  test.for([
    ['subject', String.raw`"a \"b\" \\ %2541"`, String.raw`a "b" \ %41`],
    ['subject', '"a" and "b"', '"a" and "b"'],
    ['subject', 'caf\xe9', 'café'],
    ['subject', 'caf\xc3\xa9', 'café'],
    ['source', '/a%20b/caf%C3%A9', '/a%20b/caf%C3%A9'],
    ['source', '/a%2520b', '/a%20b'],
    ['dataschema', 'https%3A%2F%2Fexample.com', 'https://example.com']
  ] as const)('in binary mode with the %s %s', async ([name, header, attribute]) => {
    const records = await stored('', 'v', binary({ [`ce-${name}`]: header }))
    expect(records).toMatchObject([{ headers: { [`ce_${name}`]: attribute } }])
  })

  test('in binary mode is one record, with a null value if it has no data', async () => {
    expect(await stored('', '1\n2', binary(NDJSON))).toMatchObject([{ value: '1\n2' }])
    expect(await stored('', '', binary({}))).toMatchObject([{ value: null }])
  })

  test('has its partitionkey as the key, unless the URL has a key', async () => {
    const headers = binary({ 'ce-partitionkey': 'k%C3%B6' })
    expect(await stored('', 'v', headers)).toMatchObject([{ ...placed('kö'), headers: { ce_partitionkey: 'kö' } }])
    expect(await stored('', String.raw`{"partitionkey":"k\u00f6"}`, STRUCTURED)).toMatchObject([placed('kö')])
    expect(await stored('', '{"partitionkey":7}', STRUCTURED)).toMatchObject([placed('7')])
    expect(await stored('', '{"data":{"partitionkey":"a"}}', STRUCTURED)).toMatchObject([{ key: null }])
    expect(await stored('?key=own', 'v', headers)).toMatchObject([placed('own')])
  })

  test.for(['json', 'protobuf'])('in structured mode with %s has only the header content-type', async format => {
    const records = await stored('', '{ }', binary({ 'Content-Type': `Application/CloudEvents+${format}; a=B` }))
    expect(records.map(({ value, headers }: Json) => [value, headers])).toEqual([
      ['{ }', { 'content-type': `application/cloudevents+${format}; a=B` }]
    ])
  })

  test('in a batch is a record in structured mode', async () => {
    const events = ['a', 'b', 'a'].map((partitionkey, id) => ({ id, partitionkey }))
    const records = await stored('', JSON.stringify(events), BATCH)
    expect(records.toSorted((a: Json, b: Json) => a.value.localeCompare(b.value))).toMatchObject(
      events.map(event => ({
        ...placed(event.partitionkey),
        value: JSON.stringify(event),
        headers: { 'content-type': STRUCTURED['Content-Type'] }
      }))
    )
  })
})
