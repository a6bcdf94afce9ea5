import { CompressionTypes, Kafka, logLevel, Partitioners } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { SpawnedBroker, startBroker, type TestBroker } from '../../src/index.ts'

const ADDRESS = { type: 'record', name: 'Address', fields: [{ name: 'city', type: 'string' }] }
const ORDER = {
  type: 'record',
  name: 'Order',
  fields: [
    { name: 'id', type: 'long' },
    { name: 'note', type: ['null', 'int', 'string'], default: null },
    { name: 'to', type: ['null', ADDRESS], default: null }
  ]
}

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({
    memory: true,
    config: { 'transaction.state.log.num.partitions': 1 },
    topics: {
      keyed: { partitions: 5 },
      small: { config: { 'max.message.bytes': 300 } },
      avro: { schema: { avro: ORDER } },
      json: { schema: { json: { type: 'object', required: ['id'] } } },
      proto: { schema: { protobuf: 'syntax = "proto3"; message Order { int32 id = 1; bytes tag = 2; }' } }
    }
  })
})
afterAll(() => broker.stop())

const valuesOf = async (...args: Parameters<TestBroker['records']>): Promise<unknown[]> =>
  (await broker.records(...args)).map(({ value }) => value)

async function connectedProducer(transactionalId?: string): Promise<ReturnType<Kafka['producer']>> {
  const kafka = new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING, retry: { initialRetryTime: 10 } })
  const producer = kafka.producer({
    createPartitioner: Partitioners.DefaultPartitioner,
    ...(transactionalId && { transactionalId })
  })
  await producer.connect()
  onTestFinished(() => producer.disconnect())
  return producer
}

describe('produce and records', () => {
  it('round-trip text, JSON, bytes, tombstones, headers and timestamps', async () => {
    const binary = Buffer.from([0, 0, 0, 0, 1, 255])
    const headers = { trace: 'a', twice: ['b', binary], none: null }
    const last = { key: { id: 1 }, value: null, headers, timestamp: new Date(1_000) }
    const sent = await broker.produce('mixed', ['text', '', '{oops', binary, { value: { big: 2n ** 60n } }, last])
    expect(sent.map(({ offset }) => offset)).toEqual([0, 1, 2, 3, 4, 5])
    expect(await valuesOf('mixed')).toEqual(['text', '', '{oops', binary, { big: 2n ** 60n }, null])
    expect((await broker.records('mixed'))[5]).toEqual({ ...last, partition: 0, offset: 5, timestamp: 1_000 })
    expect((await valuesOf('mixed', { as: 'string' }))[4]).toBe('{"big":1152921504606846976}')
    expect((await valuesOf('mixed', { as: 'buffer' }))[0]).toEqual(Buffer.from('text'))
  })

  it('reject a surplus argument and an asynchronous filter, which would let an assertion pass', async () => {
    await broker.produce('strict', 'a')
    const surplus = { where: () => false }
    const calls = [
      [broker.produce, 'strict', 'a', { key: 'k' }],
      [broker.records, 'strict', {}, surplus],
      [broker.waitForRecords, 'strict', 1, surplus],
      [broker.waitForLag, 'group', 0, { timeoutMs: 1 }],
      [broker.committedOffsets, 'group', 'strict']
    ] as const
    for (const [call, ...args] of calls)
      await expect(Reflect.apply(call, null, args)).rejects.toThrow('too many arguments')
    const where = (async () => false) as never
    await expect(broker.waitForRecords('strict', { where })).rejects.toThrow('where must not be asynchronous')
  })

  it.each([Promise.resolve('a'), new Map([['a', 1]]), new ArrayBuffer(1), { tags: new Set(['a']) }])(
    'reject %o, which JSON would write as {}',
    async value => {
      await expect(broker.produce('lossy', { value })).rejects.toThrow(/contains an? \w+, which has no JSON form/)
    }
  )

  it('partition keys as KafkaJS does, and read its compressed batches', async () => {
    const messages = Array.from({ length: 40 }, (_, at) => ({ key: `key-${at}`, value: 'v' }))
    await (await connectedProducer()).send({ topic: 'keyed', messages, compression: CompressionTypes.GZIP })
    const theirs = new Map((await broker.records('keyed')).map(({ key, partition }) => [key, partition]))
    const ours = await broker.produce('keyed', messages)
    expect(ours.map(({ partition }) => partition)).toEqual(messages.map(({ key }) => theirs.get(key)))
    await broker.produce('keyed', { key: 'key-0', value: 'placed', partition: 4 })
    expect((await valuesOf('keyed', { partition: 4 })).at(-1)).toBe('placed')
  })

  it('split batches at max.message.bytes, and read more than one page', async () => {
    const values = Array.from({ length: 30 }, (_, at) => String(at).repeat(40))
    await broker.produce('small', values)
    expect(await valuesOf('small')).toEqual(values)
    await expect(broker.produce('small', ['a', 'x'.repeat(400)])).rejects.toThrow(/MESSAGE_TOO_LARGE.*1 of 2 records/)
    await broker.produce('large', Array<string>(3_000).fill('x'.repeat(300)))
    expect(await broker.records('large')).toHaveLength(3_000)
  })

  it('encode and decode by schema', async () => {
    const order = { id: 2n ** 62n, note: 'gift', to: { city: 'Oslo' } }
    await broker.produce('avro', [{ value: order }, { value: { id: 1, note: { int: 7 } } }, Buffer.from('poison')])
    expect(await valuesOf('avro')).toEqual([order, { id: 1, note: 7, to: null }, 'poison'])
    const [, raw] = (await valuesOf('avro', { as: 'buffer' })) as Buffer[]
    expect(raw).toEqual(Buffer.from([0, 0, 0, 0, 1, 2, 2, 14, 0]))
    await broker.produce('in-header', {
      value: raw?.subarray(5),
      headers: { __value_schema_id: Buffer.of(0, 0, 0, 0, 1) }
    })
    expect(await valuesOf('in-header')).toEqual([{ id: 1, note: 7, to: null }])
    await broker.produce('json', { value: { id: 1 } })
    expect(await valuesOf('json')).toEqual([{ id: 1 }])
    await broker.produce('proto', { value: { id: 1, tag: Buffer.from('a') } })
    expect(await valuesOf('proto')).toEqual([{ id: 1, tag: 'YQ==' }])
  })

  it('resolve schema references, and decode by GUID', async () => {
    const request = async (path: string, body?: object): Promise<{ readonly guid: string }> => {
      const post = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) }
      return (await fetch(broker.schemaRegistryUrl + path, body && post)).json() as never
    }
    await request('/subjects/address/versions', { schema: JSON.stringify(ADDRESS) })
    const schema = JSON.stringify({ type: 'record', name: 'Parcel', fields: [{ name: 'to', type: 'Address' }] })
    const references = [{ name: 'Address', subject: 'address', version: 1 }]
    await request('/subjects/parcels-value/versions', { schema, references })
    const { guid } = await request('/subjects/parcels-value/versions/1')
    const value = { to: { city: 'a' } }
    await broker.produce('parcels', [{ value }, Buffer.from(`01${guid.replaceAll('-', '')}0261`, 'hex')])
    expect(await valuesOf('parcels')).toEqual([value, value])
  })

  it('write nothing if a record does not match the schema', async () => {
    const before = await valuesOf('avro')
    const produced = broker.produce('avro', [{ value: { id: 1 } }, { value: { id: 2, to: { city: 5 } } }])
    await expect(produced).rejects.toThrow(/value of record 1 does not match version 1 of avro-value: to\.city/)
    expect(await valuesOf('avro')).toEqual(before)
  })

  it('hide aborted and open transactions unless read_uncommitted is requested', async () => {
    const producer = await connectedProducer('tx')
    for (const end of ['commit', 'abort', 'open'] as const) {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'tx', messages: [{ value: end }] })
      if (end !== 'open') await transaction[end]()
    }
    expect(await valuesOf('tx')).toEqual(['commit'])
    expect(await valuesOf('tx', { isolation: 'read_uncommitted' })).toEqual(['commit', 'abort', 'open'])
    await expect(broker.waitForRecords('tx', { count: 2, timeoutMs: 0 })).rejects.toThrow(/an open transaction hides/)
  })

  it('reject unknown topics, partitions and options', async () => {
    await expect(broker.records('ordres')).rejects.toThrow(/topic ordres does not exist; topics: avro, /)
    await expect(broker.records('avro', { partition: 1 })).rejects.toThrow('has no partition 1')
    await expect(broker.produce('json', { value: null, partition: 1 })).rejects.toThrow('has no partition 1')
    await expect(broker.records('avro', { isolaton: 'x' } as never)).rejects.toThrow('records has no option isolaton')
    await expect(broker.produce('avro', { id: 1 } as never)).rejects.toThrow('{ value: … }')
    await expect(broker.produce('avro', { value: 1, id: 1 } as never)).rejects.toThrow('no option id')
    await expect(broker.produce('a b', 'x')).rejects.toThrow('INVALID_TOPIC_EXCEPTION')
  })

  it('work on a spawned broker, also after a crash', async () => {
    const spawned = await SpawnedBroker.start({ config: { 'auto.create.topics.enable': true } })
    onTestFinished(() => spawned.stop())
    await spawned.produce('orders', [{ value: { id: 1 }, headers: { a: 'b' } }, Buffer.of(255)])
    await spawned.kill()
    await expect(spawned.records('orders')).rejects.toThrow('no broker is running')
    await spawned.start()
    expect(await spawned.records('orders')).toMatchObject([
      { value: { id: 1 }, headers: { a: 'b' } },
      { value: Buffer.of(255) }
    ])
  }, 60_000)
})

describe('waitForRecords', () => {
  it('waits for the topic and for matching records', async () => {
    const waiting = broker.waitForRecords<{ id: number }>('later', { count: 2, where: ({ value }) => value.id > 1 })
    for (const id of [1, 2, 3]) await broker.produce('later', { value: { id } })
    expect((await waiting).map(({ value }) => value.id)).toEqual([2, 3])
  })

  it('reports what it found on a timeout', async () => {
    await broker.produce('few', { key: 'k', value: { id: 1 } })
    await expect(broker.waitForRecords('few', { where: () => false, timeoutMs: 0 })).rejects.toThrow(
      "expected 1 matching record in few within 0 ms: found 0 among 1\n  partition 0, offset 0: { key: 'k', value: { id: 1 } }"
    )
    await expect(broker.waitForRecords('none', { count: 0, timeoutMs: 0 })).rejects.toThrow('none does not exist')
  })

  it('rejects at once if the predicate throws', async () => {
    await broker.produce('tombstones', { value: null })
    const waiting = broker.waitForRecords<string>('tombstones', { where: ({ value }) => value.length > 0 })
    await expect(waiting).rejects.toThrow(TypeError)
  })
})
