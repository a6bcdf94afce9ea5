import {
  apiByKey,
  apis,
  decodeResponse,
  Errors,
  encodeResponseFrame,
  type FieldSpec,
  FRAME_LENGTH_BYTES
} from '@streambus/protocol'
import { expect, test } from 'vitest'
import { entriesAt, type Struct, shapeOf, topicOf } from '../../src/agent/faults/api-shapes.ts'
import { errorResponse } from '../../src/agent/faults/error-response.ts'
import { API_NAMES } from '../../src/faults/api-names.ts'

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAABQ'
const ALL = Array.from({ length: 1100 }, (_, key) => apiByKey(key)).filter(api => api !== undefined)

/** One entry in each list; every string is 'orders' and every number 2, which is also the resource type of topics. */
function sample(fields: readonly FieldSpec[], version: number): Struct {
  const valueOf = (type: FieldSpec['type']): unknown => {
    if (type.kind === 'struct') return sample(type.fields, version)
    if (type.kind === 'array') return [valueOf(type.element)]
    return { string: 'orders', uuid: TOPIC_ID, boolean: false }[type.kind as string] ?? 2
  }
  const isPresent = ({ versions }: FieldSpec): boolean => version >= versions.min && version <= versions.max
  return Object.fromEntries(fields.map(field => [field.name, isPresent(field) ? valueOf(field.type) : field.fallback]))
}

function errorCodes(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, inner]) => (/errorCode$/i.test(name) ? [inner] : errorCodes(inner)))
}

test('the API names are those of the protocol', () => {
  expect([...API_NAMES]).toEqual(ALL.map(({ name }) => name).sort())
})

test.each(ALL)('every version of $name carries an injected error once, with its topic', api => {
  for (let version = api.accepted.min; version <= api.accepted.max; version++) {
    const { topics, results = topics } = shapeOf(api.name, version)
    const request = sample(api.request.fields, version)
    const names = (id: string): string | undefined => (id === TOPIC_ID ? 'orders' : undefined)
    for (const isPerTopic of topics === undefined ? [false] : [false, true]) {
      const body = errorResponse(request, { api, version, error: 'POLICY_VIOLATION', isPerTopic })
      const frame = Buffer.concat(encodeResponseFrame({ api, version, correlationId: 1, body }))
      const response = decodeResponse(api, version, frame.subarray(FRAME_LENGTH_BYTES)).body as Struct
      expect(errorCodes(response).filter(Boolean), `v${version}`).toEqual([Errors.POLICY_VIOLATION.code])
      if (!isPerTopic) continue
      expect(entriesAt(request, topics).map(entry => topicOf(entry, names))).toEqual(['orders'])
      const [result = {}] = entriesAt(response, results) as Struct[]
      expect(result['topicName'] ?? topicOf(result, names), `v${version}`).toBe('orders')
      expect(errorCodes(result)).toContain(Errors.POLICY_VIOLATION.code)
    }
  }
})

test('OffsetFetch has a group error where each version expects it', () => {
  const api = apis.offsetFetch
  const failed = (version: number): Struct =>
    errorResponse(sample(api.request.fields, version), { api, version, error: 'NOT_COORDINATOR', isPerTopic: false })
  const errorCode = Errors.NOT_COORDINATOR.code
  expect(failed(1)).toMatchObject({ topics: [{ partitions: [{ partitionIndex: 2, committedOffset: -1, errorCode }] }] })
  expect(failed(7)).toMatchObject({ errorCode, topics: [] })
  expect(failed(8)).toMatchObject({ groups: [{ groupId: 'orders', errorCode, topics: [] }] })
})
