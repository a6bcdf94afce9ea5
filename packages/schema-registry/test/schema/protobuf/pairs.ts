// Generates pairs of similar .proto files: a file and an edited version of it.
import * as fc from 'fast-check'

export interface ProtoPair {
  readonly old: string
  readonly fresh: string
}

type Side = 'old' | 'fresh'
type Paired<T> = Readonly<Record<Side, T>>

const SCALARS = [
  ['int32', 'int64', 'uint32', 'uint64', 'bool'],
  ['sint32', 'sint64', 'fixed32', 'sfixed32', 'fixed64', 'sfixed64'],
  ['float', 'double', 'string', 'bytes']
].flat()
/** `Inner` is another message inside each message, `Other` one of the file. */
const TYPES = [
  ...SCALARS,
  'string',
  'bytes',
  'int32',
  'E',
  'Inner',
  'Other',
  'map<string, int32>',
  'map<string, Other>'
]

interface Field {
  readonly number: number
  readonly type: Paired<string>
  readonly label: Paired<string>
  /** The field's oneof; null for a field outside a oneof. */
  readonly oneOf: Paired<string | null>
  readonly where: Side | 'both'
}

function paired<T>(value: fc.Arbitrary<T>, changes = 6): fc.Arbitrary<Paired<T>> {
  return fc.oneof(
    { weight: changes, arbitrary: value.map(same => ({ old: same, fresh: same })) },
    { weight: 1, arbitrary: fc.record({ old: value, fresh: value }) }
  )
}

const where = fc.constantFrom<Side | 'both'>('both', 'both', 'both', 'both', 'both', 'old', 'fresh')

function fields(labels: readonly string[]): fc.Arbitrary<readonly Field[]> {
  const field: fc.Arbitrary<Field> = fc.record({
    number: fc.integer({ min: 1, max: 6 }),
    type: paired(fc.constantFrom(...TYPES)),
    label: paired(fc.constantFrom(...labels), 8),
    oneOf: paired(fc.constantFrom(null, null, null, null, 'x', 'y'), 8),
    where
  })
  return fc.uniqueArray(field, { selector: ({ number }) => number, maxLength: 5 })
}

interface File {
  readonly syntax: 'proto2' | 'proto3'
  readonly messages: Paired<readonly string[]>
  readonly fields: readonly (readonly Field[])[]
  readonly packageName: Paired<string>
}

const file: fc.Arbitrary<File> = fc
  .constantFrom('proto3' as const, 'proto3' as const, 'proto2' as const)
  .chain(syntax => {
    const labels =
      syntax === 'proto3' ? ['', '', '', 'optional', 'repeated'] : ['optional', 'optional', 'required', 'repeated']
    return fc.record({
      syntax: fc.constant(syntax),
      messages: paired(fc.subarray(['A', 'B'], { minLength: 1 }), 20),
      fields: fc.tuple(fields(labels), fields(labels), fields(labels), fields(labels)),
      packageName: paired(fc.constantFrom('n', 'm'), 40)
    })
  })

export const protoPair: fc.Arbitrary<ProtoPair> = file.map(plan => ({
  old: textOf(plan, 'old'),
  fresh: textOf(plan, 'fresh')
}))

function textOf({ syntax, messages, fields: [ofA, ofB, ofInner, ofOther], packageName }: File, side: Side): string {
  const zero = 'enum E { ZERO = 0; ONE = 1; }'
  const inner = `message Inner { ${body(ofInner ?? [], side)} }`
  const listed = messages[side].map(
    name => `message ${name} { ${inner} ${body((name === 'A' ? ofA : ofB) ?? [], side)} }`
  )
  // Types that are named from the inner messages, too.
  const shared = `message Other { message Inner { } ${body(ofOther ?? [], side)} }`
  return `syntax = "${syntax}"; package ${packageName[side]}; ${zero} ${listed.join(' ')} ${shared}`
}

function body(listed: readonly Field[], side: Side): string {
  const here = listed.filter(field => field.where === 'both' || field.where === side)
  const line = ({ number, type, label }: Field, isAlone: boolean): string => {
    const hasLabel = isAlone && !type[side].startsWith('map')
    return `${hasLabel ? `${label[side]} ` : ''}${type[side]} f${number} = ${number};`
  }
  const alone = here.filter(field => field.oneOf[side] === null || field.type[side].startsWith('map'))
  const inOneOf = (name: string): string => {
    const members = here.filter(field => field.oneOf[side] === name && !alone.includes(field))
    return members.length === 0 ? '' : `oneof ${name} { ${members.map(field => line(field, false)).join(' ')} }`
  }
  return [...alone.map(field => line(field, true)), inOneOf('x'), inOneOf('y')].join(' ')
}
