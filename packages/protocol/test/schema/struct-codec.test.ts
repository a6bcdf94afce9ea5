import * as fc from 'fast-check'
import { afterEach, expect, test, vi } from 'vitest'
import { WireReader } from '../../src/primitives/wire-reader.ts'
import { WireWriter } from '../../src/primitives/wire-writer.ts'
import { compileStructDecode } from '../../src/schema/compile-decode.ts'
import { compileStructEncode } from '../../src/schema/compile-encode.ts'
import { int8 } from '../../src/schema/fields.ts'
import { arbitraryStruct } from '../support/arbitrary-message.ts'
import { shapes } from '../support/tables.ts'

afterEach(() => vi.unstubAllGlobals())

const FETCH_AND_PRODUCE = shapes.filter(([name]) => /^(Fetch|Produce)Re/.test(name))

test.each(FETCH_AND_PRODUCE)('%s v%i is the same without code generation', async (_name, version, table) => {
  const shape = { version, flexible: version >= table.flexibleFrom }
  const compile = () => ({
    encode: compileStructEncode(table.fields, shape),
    decode: compileStructDecode(table.fields, shape)
  })
  const generated = compile()
  const forbidden = vi.fn(function () {
    throw new EvalError('Code generation from strings disallowed for this context')
  })
  vi.stubGlobal('Function', forbidden)
  const looped = compile()
  vi.unstubAllGlobals()
  expect(forbidden).toHaveBeenCalled()

  const outcomeOf = ({ encode, decode }: typeof generated, value: object, cut: number) => {
    const writer = new WireWriter()
    encode(writer, value)
    const bytes = Buffer.concat(writer.chunks())
    const whole = decode(new WireReader(bytes))
    try {
      return { bytes, whole, truncated: decode(new WireReader(bytes.subarray(0, cut % bytes.length))) }
    } catch (error) {
      return { bytes, whole, truncated: String(error) }
    }
  }
  await fc.assert(
    fc.property(arbitraryStruct(table.fields, version), fc.nat(), (value, cut) => {
      expect(outcomeOf(looped, value, cut)).toEqual(outcomeOf(generated, value, cut))
    }),
    { numRuns: 10 }
  )
})

test.each([[[]], [['__proto__', 'constructor']], [['a', 'b', 'a']], [['"\\\n', '1', '']]])(
  'a structure with the field names %j decodes to own properties, and the last of equal names wins',
  names => {
    const fields = names.map(name => int8(name))
    const decode = compileStructDecode(fields, { version: 0, flexible: false })
    const decoded = decode(new WireReader(Buffer.from(names.map((_, index) => index)))) as object
    expect(Object.entries(decoded)).toEqual(Object.entries(Object.fromEntries(names.map((name, at) => [name, at]))))
  }
)
