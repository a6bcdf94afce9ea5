import { expect, test } from 'vitest'
import { memoryRegistry } from '../../src/index.ts'

test.each([
  ['import=true', ['WRITE', 'ALTER_CONFIGS'], { id: 7, version: 3 }],
  ['import=true', ['WRITE'], { error_code: 40301 }],
  ['', ['WRITE', 'ALTER_CONFIGS'], { error_code: 42205 }]
])('a registration with an id, the query "%s" and the ACLs %j gets %j', async (query, operations, expected) => {
  const { text } = await memoryRegistry().handle({
    method: 'POST',
    path: '/subjects/orders/versions',
    query: new URLSearchParams(query),
    accept: undefined,
    body: JSON.stringify({ schema: '"int"', id: 7, version: 3 }),
    rights: { cluster: [], literals: [['orders', operations]], prefixes: [] }
  })
  expect(JSON.parse(text)).toMatchObject(expected)
})
