// Checks JSON Schema compatibility with ajv: a value that is valid for the old schema must be valid for the new one.
import { Ajv } from 'ajv'
import { Ajv2020 } from 'ajv/dist/2020.js'
import * as fc from 'fast-check'
import { jsonFormat } from '../../../src/schema/json/format.ts'
import { type Draft, jsonPair, type Schema } from './pairs.ts'

const VALUES = 20
/**
 * Left out: Confluent's rules, and so ours, do not compare `patternProperties`, nor ask whether parts of `oneOf`
 * overlap. They trust readers to fill in a `default`, which ajv does at the cost of other rules.
 */
const LEFT_OUT = /"(patternProperties|oneOf|default)"/

const scalar = fc.constantFrom<unknown>('', 'a', 'b', 'abc', 0, 1, 2.5, 3, true, null)
const value = fc.oneof(
  { weight: 2, arbitrary: scalar },
  { weight: 1, arbitrary: fc.array(scalar, { maxLength: 2 }) },
  {
    weight: 3,
    arbitrary: fc.dictionary(fc.constantFrom('a', 'b', 'c', 'd'), scalar, { maxKeys: 3, noNullPrototype: true })
  }
)

/** Throws on the first pair with a wrong verdict. Returns the number of compatible pairs that differ. */
export async function checkJsonPairs(draft: Draft, numRuns: number): Promise<number> {
  const format = jsonFormat()
  const parse = (schema: Schema): ReturnType<typeof format.parse> =>
    format.parse(JSON.stringify(schema), new Map(), true)
  let compatible = 0
  await fc.assert(
    fc.property(
      jsonPair(draft),
      fc.array(value, { minLength: VALUES, maxLength: VALUES }),
      ({ old, fresh }, values) => {
        const isSame = JSON.stringify(old) === JSON.stringify(fresh)
        const incompatibilities = parse(fresh).incompatibilities(parse(old), 'STRICT')
        if (isSame && incompatibilities.length > 0)
          throw new Error(`not compatible with itself: ${JSON.stringify(old)}`)
        if (isSame || incompatibilities.length > 0 || LEFT_OUT.test(JSON.stringify([old, fresh]))) return
        compatible++
        const accepts = validators(draft)
        const [before, now] = [accepts(old), accepts(fresh)]
        const lost = values.find(item => before(item) && !now(item))
        if (lost !== undefined) throw new Error(JSON.stringify({ old, fresh, lost }))
      }
    ),
    { numRuns }
  )
  return compatible
}

function validators(draft: Draft): (schema: Schema) => (item: unknown) => boolean {
  const ajv = new (draft === 7 ? Ajv : Ajv2020)({ strict: false, validateSchema: false })
  return schema => {
    const validate = ajv.compile(schema)
    return item => validate(item)
  }
}
