// Compatibility rules for the validation vocabulary: the keywords that constrain a value without a subschema.
import { decimalOf, isMultipleOf } from '../../decimal.ts'
import { comparable, digitsOf, type Json, numberOf } from '../../json-text.ts'
import type { Pair } from '../../requirements.ts'
import type { JsonNode } from '../node.ts'
import type { Budget } from './budget.ts'
import { codeOf, finding, type Rule } from './solver.ts'

const QUOTED_CHARS_MAX = 200

type Values = Extract<JsonNode, { kind: 'values' }>

/** Takes two different values of a keyword. Returns the suffix of the error code, or null for a compatible change. */
type Change = (reader: Json, writer: Json) => string | null

const exact: Change = () => 'CHANGED'
const upper = bound('DECREASED', (reader, writer) => reader < writer)
const lower = bound('INCREASED', (reader, writer) => reader > writer)
const divisor: Change = (reader, writer) => {
  const [read, written] = [reader, writer].map(value => decimalOf(digitsOf(value) ?? ''))
  if (!read || !written) return 'CHANGED'
  if (isMultipleOf(written, read)) return null
  return isMultipleOf(read, written) ? 'EXPANDED' : 'CHANGED'
}

const ASSERTIONS = {
  string: table({ maxLength: upper, minLength: lower, pattern: exact }),
  number: table({
    maximum: upper,
    minimum: lower,
    exclusiveMaximum: upper,
    exclusiveMinimum: lower,
    multipleOf: divisor
  }),
  array: table({ maxItems: upper, minItems: lower, maxContains: upper, minContains: lower, uniqueItems: exact }),
  object: table({ maxProperties: upper, minProperties: lower })
}

function table(changes: Record<string, Change>): { keyword: string; code: string; change: Change }[] {
  return Object.entries(changes).map(([keyword, change]) => ({ keyword, code: codeOf(keyword), change }))
}

function bound(suffix: string, isTighter: (reader: number, writer: number) => boolean): Change {
  return (reader, writer) => {
    const [read, written] = [numberOf(reader), numberOf(writer)]
    return read === null || written === null || isTighter(read, written) ? suffix : null
  }
}

export function* assertions({ reader, writer }: Pair<Extract<JsonNode, { keywords: unknown }>>, budget: Budget): Rule {
  for (const { keyword, code, change } of ASSERTIONS[reader.kind]) {
    const read = reader.keywords[keyword] ?? false
    const written = writer.keywords[keyword] ?? false
    if (read === false || (typeof read !== 'string' && read === written)) continue
    const isAdded = written === false
    const readText = textOf(read, budget)
    const writtenText = isAdded ? 'none' : textOf(written, budget)
    if (readText === writtenText) continue
    const suffix = isAdded ? 'ADDED' : change(read, written)
    if (suffix !== null)
      yield finding(
        `${code}_${suffix}`,
        `/${keyword}`,
        `has ${keyword} ${quoted(readText)}`,
        `has ${quoted(writtenText)}`
      )
  }
}

/** `enum` and `const`: the reader must list every value of the writer. */
export function* values({ reader, writer }: Pair<Values>, budget: Budget): Rule {
  const [read, written] = [textsOf(reader, budget), textsOf(writer, budget)]
  const lost: string[] = []
  for (const text of written) {
    budget.spend(2 + text.length / 16)
    if (!read.has(text)) lost.push(text)
  }
  if (lost.length === 0) return
  const rule = written.size - lost.length === read.size ? 'ENUM_ARRAY_NARROWED' : 'ENUM_ARRAY_CHANGED'
  yield finding(rule, reader.isConst ? '/const' : '/enum', `rejects ${quoted(lost.join(', '))}`)
}

function textsOf(node: Values, budget: Budget): ReadonlySet<string> {
  const texts = budget.valueTexts.get(node) ?? new Set(node.values.map(value => textOf(value, budget)))
  budget.valueTexts.set(node, texts)
  return texts
}

/** A text that is equal for equal values. Scalars take a faster path and cost fewer steps. */
function textOf(value: Json, budget: Budget): string {
  const isScalar = typeof value !== 'object'
  const text = isScalar ? JSON.stringify(value) : comparable(value)
  budget.spend(3 + (isScalar ? text.length / 16 : text.length))
  return text
}

export function quoted(text: string): string {
  return text.length > QUOTED_CHARS_MAX ? `${text.slice(0, QUOTED_CHARS_MAX)}...` : text
}
