// Converts the syntax tree of Prometheus' own PromQL grammar (lezer-promql) into the typed tree that the checks use.
import { parser } from '@prometheus-io/lezer-promql'
import {
  type Aggregation,
  type Binary,
  type Duration,
  type Expr,
  type Matcher,
  type Matching,
  type MatchOp,
  PromqlError,
  type Selector
} from './ast.ts'
import { aggregations } from './functions.ts'

type Node = ReturnType<typeof parser.parse>['topNode']

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
  y: 31_536_000_000
}
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' }
const DURATION = /^(\d+(ms|[smhdwy]))+$/
const STRING_OR_VARIABLE = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|(\$\w+|\$\{[\w:]+\})/g

/**
 * Parses one expression, or throws PromqlError. Grafana variables may stand for durations and numbers. Syntax that
 * Prometheus 2.42 lacks is rejected, because the shipped rules support that version. `typeOf` checks argument types.
 */
export function parsePromql(text: string): Expr {
  return exprOf(operand(syntaxTree(withoutTimeShifts(text))), text)
}

/** Replaces each duration literal in an expression. */
export function mapDurations(text: string, replace: (duration: string) => string): string {
  let result = ''
  let copied = 0
  for (const cursor = syntaxTree(text).cursor(); cursor.next();) {
    const literal = text.slice(cursor.from, cursor.to)
    if (cursor.name !== 'NumberDurationLiteralInDurationContext' || !DURATION.test(literal)) continue
    result += text.slice(copied, cursor.from) + replace(literal)
    copied = cursor.to
  }
  return result + text.slice(copied)
}

/** Converts a duration such as '1h30m' to milliseconds. */
export function parseDuration(text: string): number {
  let total = 0
  for (const [, count, unit] of text.matchAll(/(\d+)(ms|[smhdwy])/g))
    total += Number(count) * (UNIT_MS[unit ?? ''] ?? 0)
  return total
}

/**
 * Blanks out `offset` and `@`, which no check needs. The grammar binds them more loosely than Prometheus does: it reads
 * `a or b offset 1h` as `(a or b) offset 1h`.
 */
function withoutTimeShifts(text: string): string {
  let result = text
  for (const cursor = syntaxTree(text).cursor(); cursor.next();) {
    if (cursor.name !== 'OffsetExpr' && cursor.name !== 'StepInvariantExpr') continue
    let shifted = operand(cursor.node)
    while (/^(Binary|Unary|Offset|StepInvariant)Expr$/.test(shifted.name)) {
      shifted = shifted.getChildren('Expr').at(-1) as Node
    }
    if (!/Selector$|^Subquery/.test(shifted.name)) throw new PromqlError('offset and @ need a selector or a subquery')
    result = result.slice(0, shifted.to).padEnd(cursor.to) + result.slice(cursor.to)
  }
  return result
}

function syntaxTree(text: string): Node {
  // A number of the same length stands in for each variable, so that node positions still match the text.
  const masked = text.replaceAll(STRING_OR_VARIABLE, (whole, variable?: string) =>
    variable === undefined ? whole : '1'.repeat(whole.length)
  )
  const tree = parser.parse(masked)
  for (const cursor = tree.cursor(); cursor.next();) {
    if (cursor.type.isError) throw new PromqlError(`syntax error at position ${cursor.from}`)
  }
  return tree.topNode
}

function textOf({ from, to }: Node, text: string): string {
  return text.slice(from, to)
}

function unsupported(node: Node, text: string): PromqlError {
  return new PromqlError(`Prometheus 2.42 does not accept ${textOf(node, text)}`)
}

function child(node: Node, name: string): Node {
  const found = node.getChild(name)
  if (found === null) throw new PromqlError(`syntax error at position ${node.from}`)
  return found
}

function operand(node: Node): Node {
  return child(node, 'Expr')
}

function exprOf(node: Node, text: string): Expr {
  switch (node.name) {
    case 'ParenExpr':
      return exprOf(operand(node), text)
    case 'UnaryExpr':
      return { kind: 'unary', of: exprOf(operand(node), text) }
    case 'NumberDurationLiteral':
      if (DURATION.test(textOf(node, text))) throw unsupported(node, text)
      return { kind: 'number', value: Number(textOf(node, text).replace(/inf$/i, 'Infinity')) }
    case 'StringLiteral':
      return { kind: 'string', value: stringOf(node, text) }
    case 'VectorSelector':
      return selectorOf(node, text)
    case 'MatrixSelector':
    case 'SubqueryExpr':
      return rangeOf(node, text)
    case 'FunctionCall':
      return { kind: 'call', name: textOf(child(node, 'FunctionIdentifier'), text), args: argsOf(node, text) }
    case 'AggregateExpr':
      return aggregationOf(node, text)
    case 'BinaryExpr':
      return binaryOf(node, text)
    default:
      throw unsupported(node, text)
  }
}

function stringOf(node: Node, text: string): string {
  const quoted = textOf(node, text)
  if (quoted.startsWith('`')) return quoted.slice(1, -1)
  return quoted.slice(1, -1).replaceAll(/\\(.)/g, (_, char: string) => ESCAPES[char] ?? char)
}

function selectorOf(node: Node, text: string): Selector {
  const name = node.getChild('Identifier')
  const list = node.getChild('LabelMatchers')
  if (list?.getChild('QuotedLabelMatcher') ?? list?.getChild('QuotedLabelName')) throw unsupported(node, text)
  const matchers = (list?.getChildren('UnquotedLabelMatcher') ?? []).map(
    (matcher): Matcher => ({
      label: textOf(child(matcher, 'LabelName'), text),
      op: textOf(child(matcher, 'MatchOp'), text) as MatchOp,
      value: stringOf(child(matcher, 'StringLiteral'), text)
    })
  )
  if (name === null && !matchers.some(({ op, value }) => (op === '=' || op === '=~') === (value !== ''))) {
    throw new PromqlError('a selector needs a metric name or a non-empty label matcher')
  }
  return { kind: 'selector', name: name === null ? null : textOf(name, text), matchers, range: null }
}

/** A range or a subquery. The grammar allows them after any expression; Prometheus does not. */
function rangeOf(node: Node, text: string): Expr {
  if (operand(node).name === 'BinaryExpr') throw unsupported(node, text)
  const of = exprOf(operand(node), text)
  if (node.name === 'SubqueryExpr') return { kind: 'subquery', of, range: durationOf(node, text) }
  if (of.kind !== 'selector' || of.range !== null) throw new PromqlError('a range must follow an instant selector')
  return { ...of, range: durationOf(node, text) }
}

function durationOf(parent: Node, text: string): Duration {
  const literal = textOf(child(parent, 'DurationExpr'), text)
  if (literal.startsWith('$')) return { variable: literal }
  if (!DURATION.test(literal)) throw unsupported(parent, text)
  return parseDuration(literal)
}

function argsOf(node: Node, text: string): Expr[] {
  return child(node, 'FunctionCallBody')
    .getChildren('Expr')
    .map(arg => exprOf(arg, text))
}

function labelsOf(list: Node | undefined, text: string): string[] {
  if (list?.getChild('QuotedLabelName')) throw unsupported(list, text)
  return list?.getChildren('LabelName').map(label => textOf(label, text)) ?? []
}

function aggregationOf(node: Node, text: string): Aggregation {
  const op = textOf(child(node, 'AggregateOp'), text).toLowerCase()
  if (!aggregations.has(op)) throw unsupported(node, text)
  const args = argsOf(node, text)
  const count = aggregations.get(op) === null ? 1 : 2
  const of = args.at(-1)
  if (of === undefined || args.length !== count) throw new PromqlError(`${op} takes ${count} arguments`)
  const modifier = node.getChild('AggregateModifier')
  const grouping: Aggregation['grouping'] = modifier && {
    kind: modifier.getChild('By') === null ? 'without' : 'by',
    labels: labelsOf(child(modifier, 'GroupingLabels'), text)
  }
  return { kind: 'aggregation', op, grouping, param: args.at(-2) ?? null, of }
}

function binaryOf(node: Node, text: string): Binary {
  const [left, right] = node.getChildren('Expr') as [Node, Node]
  let operator = left.nextSibling as Node
  while (operator.name === 'LineComment') operator = operator.nextSibling as Node
  if (operator.name.startsWith('Trim') || node.getChild('FillModifier') !== null) throw unsupported(node, text)
  const op = textOf(operator, text).toLowerCase()
  const bool = node.getChild('BoolModifier') !== null
  if (bool && !/[<>=]/.test(op)) throw new PromqlError('bool must follow a comparison operator')
  const clause = node.getChild('MatchingModifierClause')
  const matching = clause && matchingOf(clause, text)
  return { kind: 'binary', op, left: exprOf(left, text), right: exprOf(right, text), bool, matching }
}

function matchingOf(clause: Node, text: string): Matching {
  const [labels, include] = clause.getChildren('GroupingLabels')
  const right = clause.getChild('GroupRight') === null ? null : 'right'
  return {
    kind: clause.getChild('On') === null ? 'ignoring' : 'on',
    labels: labelsOf(labels, text),
    many: clause.getChild('GroupLeft') === null ? right : 'left',
    include: labelsOf(include, text)
  }
}
