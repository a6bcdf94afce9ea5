import { describe, expect, test } from 'vitest'
import { unmetRequirements } from '../../src/schema/requirements.ts'
import { record, TestClient, type TestResponse } from '../client.ts'

const PROTOBUF = { schemaType: 'PROTOBUF' }

function times<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index))
}

async function evolve(old: unknown, fresh: unknown, more: object = {}): Promise<TestResponse> {
  const client = new TestClient()
  expect((await client.register('s', old, more)).status).toBe(200)
  return client.register('s', fresh, more)
}

describe('cost', () => {
  test('an alternative is evaluated only if the earlier ones are incompatible', () => {
    const evaluated: string[] = []
    const anyOf = ['bad', 'good', 'unused'].map(name => ({ reader: name, writer: name }))
    const incompatibilities = unmetRequirements({ reader: 'root', writer: 'root' }, ({ reader }) => {
      evaluated.push(reader)
      return reader === 'root' ? [{ anyOf }] : reader === 'bad' ? [{ anyOf: [] }] : []
    })
    expect(incompatibilities).toEqual([])
    expect(evaluated).toEqual(['root', 'bad', 'good'])
  })

  test('a union of Avro records that differ only in namespace stays within the limit', async () => {
    const union = times(800, index => record(`n${index}.Value`, [`f${index}`, 'int']))
    expect((await evolve(union, [...union, 'null'])).status).toBe(200)
  })

  test('a comparison past the step limit is rejected', async () => {
    const writers = times(800, index => record(`n${index}.E`))
    const defaulted = record('E', ...times(800, index => [`f${index}`, 'int', 0] as const))
    expect((await evolve(writers, defaulted)).body).toMatchObject({
      error_code: 42201,
      message: expect.stringContaining('exceeds the limit')
    })
  })

  test('an incompatibility quotes only the start of a wide union', async () => {
    const [old, fresh] = [times(100, index => record(`W${index}`)), times(2000, index => record(`R${index}`))]
    const { status, body } = await evolve(old, fresh)
    expect(status).toBe(409)
    expect(JSON.stringify(body).length).toBeLessThan(100_000)
  })
})

describe('Protobuf', () => {
  test.each([
    ['int64', 200],
    ['string', 409]
  ])('a field of an indirect import that changes from int32 to %s gets %i', async (changed, expected) => {
    const client = new TestClient()
    await client.send('PUT', '/config', { compatibility: 'NONE' })
    await client.send('PUT', '/config/m', { compatibility: 'BACKWARD' })
    const register = async (type: string, version: number): Promise<number> => {
      const using = (subject: string): object => ({
        ...PROTOBUF,
        references: [{ name: `${subject}.proto`, subject, version }]
      })
      await client.register('b', `syntax = "proto3"; message B { ${type} v = 1; }`, PROTOBUF)
      await client.register('a', 'syntax = "proto3"; import "b.proto"; message A { B b = 1; }', using('b'))
      const text = 'syntax = "proto3"; import "a.proto"; message M { A a = 1; }'
      return (await client.register('m', text, using('a'))).status
    }
    expect([await register('int32', 1), await register(changed, 2)]).toEqual([200, expected])
  })

  test('a group and a message cannot replace each other', async () => {
    const group = 'syntax = "proto2"; message M { optional group G = 1 { optional int32 a = 2; } }'
    const message = 'syntax = "proto2"; message M { optional G g = 1; message G { optional int32 a = 2; } }'
    expect((await evolve(group, message, PROTOBUF)).body['message']).toContain('FIELD_KIND_CHANGED')
    expect((await evolve(message, group, PROTOBUF)).status).toBe(409)
    expect((await evolve(group, `${group} message N {}`, PROTOBUF)).status).toBe(200)
  })
})

test('a compatibility test inherits the compatibility group, as the registration does', async () => {
  const client = new TestClient()
  await client.send('PUT', '/config/s', { compatibilityGroup: 'major' })
  await client.register('s', '"int"', { metadata: { properties: { major: '1' } } })
  const isCompatible = async (more: object): Promise<unknown> =>
    (await client.send('POST', '/compatibility/subjects/s/versions', { schema: '"string"', ...more })).body[
      'is_compatible'
    ]
  expect((await client.register('s', '"string"')).status).toBe(409)
  expect(await isCompatible({})).toBe(false)
  expect(await isCompatible({ metadata: { properties: { major: '2' } } })).toBe(true)
})

test('a lookup skips the contexts that lack the references of the schema', async () => {
  const client = new TestClient()
  const references = [{ name: 'T', subject: 't', version: 1 }]
  const schema = JSON.stringify(record('U', ['t', 'T']))
  const lookUp = (): Promise<TestResponse> => client.send('POST', '/subjects/u', { schema, references })
  await client.register('t', record('T'))
  await client.register(':.first:other', '"int"')
  expect((await lookUp()).body['error_code']).toBe(40401)
  await client.register(':.second:t', record('T'))
  await client.register(':.second:u', schema, { references })
  expect((await lookUp()).body['subject']).toBe(':.second:u')
})
