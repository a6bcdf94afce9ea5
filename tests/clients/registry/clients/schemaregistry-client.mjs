// What a user of @confluentinc/schemaregistry does. Called with the broker's address and the registry's.
import assert from 'node:assert/strict'
import {
  AvroDeserializer,
  AvroSerializer,
  JsonDeserializer,
  JsonSerializer,
  SchemaRegistryClient,
  SerdeType
} from '@confluentinc/schemaregistry'

const [, registry] = process.argv.slice(2)
const client = new SchemaRegistryClient({ baseURLs: [registry] })
const order = { id: 1, item: 'tea' }
const avro = fields => JSON.stringify({ type: 'record', name: 'Order', namespace: 'shop', fields })
const fields = [
  { name: 'id', type: 'int' },
  { name: 'item', type: 'string' }
]

const avroInfo = { schemaType: 'AVRO', schema: avro(fields) }
await client.register('node-avro-value', avroInfo)
const avroBytes = await new AvroSerializer(client, SerdeType.VALUE, { useLatestVersion: true }).serialize(
  'node-avro',
  order
)
const avroValue = await new AvroDeserializer(client, SerdeType.VALUE, {}).deserialize('node-avro', avroBytes)
assert.deepEqual({ ...avroValue }, order)
console.log('Avro: a record is written and read')

const properties = { id: { type: 'integer' }, item: { type: 'string' } }
const jsonInfo = { schemaType: 'JSON', schema: JSON.stringify({ title: 'Order', type: 'object', properties }) }
await client.register('node-json-value', jsonInfo)
const json = new JsonSerializer(client, SerdeType.VALUE, { useLatestVersion: true, validate: true })
const jsonBytes = await json.serialize('node-json', order)
assert.deepEqual(await new JsonDeserializer(client, SerdeType.VALUE, {}).deserialize('node-json', jsonBytes), order)
await assert.rejects(json.serialize('node-json', { id: 'one' }))
console.log('JSON Schema: a record is written and read, and one that does not fit is refused')

const price = { schemaType: 'AVRO', schema: avro([...fields, { name: 'price', type: 'int' }]) }
assert.equal(await client.testSubjectCompatibility('node-avro-value', price), false)
await assert.rejects(
  client.register('node-avro-value', price),
  error => error.status === 409 && /price/.test(error.message)
)
console.log('what is not compatible is refused, with the name of the field')

assert.deepEqual(await client.getAllVersions('node-avro-value'), [1])
assert.equal((await client.getLatestSchemaMetadata('node-avro-value')).version, 1)
assert.equal(await client.updateCompatibility('node-avro-value', 'FULL'), 'FULL')
assert.equal(await client.getCompatibility('node-avro-value'), 'FULL')
assert.deepEqual(await client.deleteSubject('node-json-value'), [1])
assert.deepEqual(await client.deleteSubject('node-json-value', true), [1])
console.log('levels, versions, deletion')
