import { apis, Errors, type FieldSpec } from '@streambus/protocol'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { classifyError, compileErrorWalk } from '../../../src/observability/metrics/response-errors.ts'

/** Generates a message with arbitrary structs and error codes, including missing and null fields. */
function valueOf(fields: readonly FieldSpec[]): fc.Arbitrary<Record<string, unknown>> {
  const model: Record<string, fc.Arbitrary<unknown>> = {}
  for (const { name, type } of fields) {
    if (type.kind === 'struct') model[name] = fc.option(valueOf(type.fields))
    else if (type.kind === 'array' && type.element.kind === 'struct') {
      model[name] = fc.option(fc.array(valueOf(type.element.fields), { maxLength: 3 }))
    } else if (type.kind === 'int16') model[name] = fc.integer({ min: 0, max: 3 })
    else model[name] = fc.constant('anything')
  }
  return fc.record(model, { requiredKeys: [] })
}

/** The reference: finds each errorCode, partitionErrorCode and non-zero acknowledgeErrorCode without the schema. */
function searched(value: unknown, isNested: boolean, found: string[]): void {
  if (Array.isArray(value)) for (const element of value) searched(element, true, found)
  else if (value !== null && typeof value === 'object') {
    for (const [name, inner] of Object.entries(value)) {
      if (name === 'errorCode' || name === 'partitionErrorCode') found.push(`${String(inner)} ${isNested}`)
      else if (name === 'acknowledgeErrorCode' && inner !== 0) found.push(`${String(inner)} true`)
      else searched(inner, true, found)
    }
  }
}

describe('compileErrorWalk', () => {
  it.each(Object.values(apis).map(api => [api.name, api] as const))(
    'finds every error code of a %s response',
    async (_name, api) => {
      const walk = compileErrorWalk(api.response.fields)
      await fc.assert(
        fc.property(valueOf(api.response.fields), response => {
          const [seen, expected]: [string[], string[]] = [[], []]
          walk(response, (code, isNested) => seen.push(`${code} ${isNested}`))
          searched(response, false, expected)
          // A missing code is not an error.
          const errors = (list: readonly string[]): string[] => list.filter(each => !each.startsWith('0 ')).toSorted()
          expect(errors(seen)).toEqual(errors(expected))
          expect(seen.length).toBeGreaterThanOrEqual(expected.length)
        }),
        { numRuns: 50 }
      )
    }
  )
})

describe('classOf', () => {
  it('distinguishes server errors from client errors', () => {
    expect(classifyError(Errors.KAFKA_STORAGE_ERROR.code)).toEqual({
      name: 'KAFKA_STORAGE_ERROR',
      errorClass: 'server'
    })
    expect(classifyError(Errors.CORRUPT_MESSAGE.code).errorClass).toBe('client')
    expect(classifyError(Errors.MESSAGE_TOO_LARGE.code).errorClass).toBe('client')
    expect(classifyError(Errors.UNKNOWN_TOPIC_OR_PARTITION.code).errorClass).toBe('retriable')
    expect(classifyError(Errors.REBALANCE_IN_PROGRESS.code).errorClass).toBe('retriable')
    expect(classifyError(31_000).errorClass).toBe('server')
  })
})
