// What a user of KafkaJS and @kafkajs/confluent-schema-registry does. Called with the broker's address and the registry's.
import assert from 'node:assert/strict'
import { SchemaRegistry, SchemaType } from '@kafkajs/confluent-schema-registry'
import { Kafka, logLevel } from 'kafkajs'

const [bootstrap, host] = process.argv.slice(2)
const registry = new SchemaRegistry({ host })
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING })

async function write(topic, value) {
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic, messages: [{ value }] })
  await producer.disconnect()
}

/** Everything up to a record with that item. */
async function read(topic, item) {
  const consumer = kafka.consumer({ groupId: `${topic}-kafkajs` })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  const values = []
  await new Promise((resolve, reject) => {
    const eachMessage = async ({ message }) => {
      const value = await registry.decode(message.value)
      values.push({ ...value })
      if (value.item === item) resolve()
    }
    consumer.run({ eachMessage }).catch(reject)
  })
  await consumer.disconnect()
  return values
}

const field = (name, type, more = {}) => ({ name, type, ...more })
const avro = (...fields) => JSON.stringify({ type: 'record', name: 'Order', namespace: 'shop', fields })
const schemas = {
  [SchemaType.AVRO]: avro(field('id', 'int'), field('item', 'string')),
  [SchemaType.JSON]: JSON.stringify({
    title: 'Order',
    type: 'object',
    properties: { id: { type: 'integer' }, item: { type: 'string' } }
  }),
  [SchemaType.PROTOBUF]: 'syntax = "proto3"; package shop; message Order { int32 id = 1; string item = 2; }'
}
const order = { id: 1, item: 'tea' }
for (const [type, schema] of Object.entries(schemas)) {
  const topic = `kafkajs-${type.toLowerCase()}`
  const { id } = await registry.register({ type, schema }, { subject: `${topic}-value` })
  assert.equal(await registry.getLatestSchemaId(`${topic}-value`), id)
  await write(topic, await registry.encode(id, order))
  assert.deepEqual(await read(topic, order.item), [order])
  console.log(`${type}: a record is written and read`)
}

const refused = registry.register(
  { type: SchemaType.AVRO, schema: avro(field('id', 'int'), field('price', 'int')) },
  { subject: 'kafkajs-avro-value' }
)
await assert.rejects(refused, /incompatible with an earlier schema.*price/)
console.log('what is not compatible is refused, with the name of the field')

const { id } = await registry.register(
  { type: SchemaType.AVRO, schema: schemas[SchemaType.AVRO] },
  { subject: 'shared-value' }
)
await write('shared', await registry.encode(id, { id: 2, item: 'from KafkaJS' }))
for (const { item } of await read('shared', 'from KafkaJS')) console.log(`reads what is in the topic: ${item}`)
