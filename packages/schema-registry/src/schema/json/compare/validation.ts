// Compatibility rules for the validation vocabulary: the keywords that constrain a value without a subschema.
import { decimalOf, isMultipleOf } from '../../decimal.ts'
import { canonicalJson, digitsOf, type Json, numberOf } from '../../json-text.ts'
import type { Pair } from '../../requirements.ts'
import type { JsonNode } from '../node.ts'
import type { Budget } from './budget.ts'
import { codeOf, incompatibility, type Rule } from './solver.ts'

const QUOTED_CHARS_MAX = 200

type Values = Extract<JsonNode, { kind: 'values' }>

/** Takes two different values of a keyword. Returns the suffix of the error code, or null for a compatible change. */
type ChangeRule = (reader: Json, writer: Json) => string | null

const exactMatchRule: ChangeRule = () => 'CHANGED'
const upperBoundRule = boundRule('DECREASED', (reader, writer) => reader < writer)
const lowerBoundRule = boundRule('INCREASED', (reader, writer) => reader > writer)
const multipleOfRule: ChangeRule = (reader, writer) => {
  const [readerValue, writerValue] = [reader, writer].map(value => decimalOf(digitsOf(value) ?? ''))
  if (!readerValue || !writerValue) return 'CHANGED'
  if (isMultipleOf(writerValue, readerValue)) return null
  return isMultipleOf(readerValue, writerValue) ? 'EXPANDED' : 'CHANGED'
}

const ASSERTIONS = {
  string: ruleTable({ maxLength: upperBoundRule, minLength: lowerBoundRule, pattern: exactMatchRule }),
  number: ruleTable({
    maximum: upperBoundRule,
    minimum: lowerBoundRule,
    exclusiveMaximum: upperBoundRule,
    exclusiveMinimum: lowerBoundRule,
    multipleOf: multipleOfRule
  }),
  array: ruleTable({
    maxItems: upperBoundRule,
    minItems: lowerBoundRule,
    maxContains: upperBoundRule,
    minContains: lowerBoundRule,
    uniqueItems: exactMatchRule
  }),
  object: ruleTable({ maxProperties: upperBoundRule, minProperties: lowerBoundRule })
}

function ruleTable(changes: Record<string, ChangeRule>): { keyword: string; code: string; change: ChangeRule }[] {
  return Object.entries(changes).map(([keyword, change]) => ({ keyword, code: codeOf(keyword), change }))
}

function boundRule(suffix: string, isTighter: (reader: number, writer: number) => boolean): ChangeRule {
  return (reader, writer) => {
    const readerValue = numberOf(reader)
    const writerValue = numberOf(writer)
    return readerValue === null || writerValue === null || isTighter(readerValue, writerValue) ? suffix : null
  }
}

export function* compareAssertions(
  { reader, writer }: Pair<Extract<JsonNode, { keywords: unknown }>>,
  budget: Budget
): Rule {
  for (const { keyword, code, change } of ASSERTIONS[reader.kind]) {
    const readerValue = reader.keywords[keyword] ?? false
    const writerValue = writer.keywords[keyword] ?? false
    if (readerValue === false || (typeof readerValue !== 'string' && readerValue === writerValue)) continue
    const isAdded = writerValue === false
    const readerText = textOf(readerValue, budget)
    const writerText = isAdded ? 'none' : textOf(writerValue, budget)
    if (readerText === writerText) continue
    const suffix = isAdded ? 'ADDED' : change(readerValue, writerValue)
    if (suffix !== null)
      yield incompatibility(
        `${code}_${suffix}`,
        `/${keyword}`,
        `has ${keyword} ${truncateText(readerText)}`,
        `has ${truncateText(writerText)}`
      )
  }
}

/** `enum` and `const`: the reader must list every value of the writer. */
export function* compareValues({ reader, writer }: Pair<Values>, budget: Budget): Rule {
  const readerTexts = textsOf(reader, budget)
  const writerTexts = textsOf(writer, budget)
  const missingValues: string[] = []
  for (const text of writerTexts) {
    budget.spend(2 + text.length / 16)
    if (!readerTexts.has(text)) missingValues.push(text)
  }
  if (missingValues.length === 0) return
  const rule =
    writerTexts.size - missingValues.length === readerTexts.size ? 'ENUM_ARRAY_NARROWED' : 'ENUM_ARRAY_CHANGED'
  yield incompatibility(rule, reader.isConst ? '/const' : '/enum', `rejects ${truncateText(missingValues.join(', '))}`)
}

function textsOf(node: Values, budget: Budget): ReadonlySet<string> {
  const texts = budget.valueTexts.get(node) ?? new Set(node.values.map(value => textOf(value, budget)))
  budget.valueTexts.set(node, texts)
  return texts
}

/** Serializes a value canonically, for equality checks. Scalars take a faster path and cost fewer steps. */
function textOf(value: Json, budget: Budget): string {
  const isScalar = typeof value !== 'object'
  const text = isScalar ? JSON.stringify(value) : canonicalJson(value)
  budget.spend(3 + (isScalar ? text.length / 16 : text.length))
  return text
}

export function truncateText(text: string): string {
  return text.length > QUOTED_CHARS_MAX ? `${text.slice(0, QUOTED_CHARS_MAX)}...` : text
}
