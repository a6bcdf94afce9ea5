// Generates the mutants of a file: each condition is forced to true or false, and each comparison's boundary is moved.
import { createHash } from 'node:crypto'
import type { ESTree } from 'rolldown/utils'
import { type Change, type Comparison, describeMutant, MOVED_BOUNDARY, type Mutant } from './mutant.ts'
import { type LocatedNode, nodesOf, textOf } from './syntax.ts'

const BOOLEAN_OPERATORS = ['===', '!==', '<', '<=', '>', '>=', 'instanceof', 'in', '&&', '||', '!']
const BOOLEAN_METHODS = ['includes', 'has', 'some', 'every']
const PREDICATE_METHODS = ['filter', 'find', 'findLast', 'findIndex', 'some', 'every']
/** Conditions that are not mutated: fault injection sites, and checks that only rethrow an unexpected error. */
const NO_DECISION = /^(isFaultAt\('[^']+'\)|(( && )?!(isUnreadable\(error\)|\(error instanceof \w+\)))+)$/

/**
 * An id is a hash of the file, the function, the code and the change, so edits elsewhere do not affect it. Identical
 * conditions of one function are numbered in order.
 */
export function generateMutants(file: string, source: string): Mutant[] {
  const counts = new Map<string, number>()
  return nodesOf(file, source).flatMap(located => {
    const { node, within } = located
    const changes = [...forcedValues(located), ...movedBoundary(node, source)]
    if (changes.length === 0 || isInAssertion(located) || NO_DECISION.test(textOf(node, source))) return []
    return changes.map(change => {
      const mutant = { file, within, text: textOf(node, source), start: node.start, end: node.end, change }
      const description = describeMutant(mutant)
      const count = (counts.get(description) ?? 0) + 1
      counts.set(description, count)
      return { id: createHash('sha256').update(`${description} ${count}`).digest('hex').slice(0, 8), ...mutant }
    })
  })
}

/**
 * Duplicates would count one fault several times. A false operand of `&&` is the same as a false result, so an operand
 * of `&&` is only forced to true, and one of `||` only to false. The operand of `!` is forced through its negation.
 */
function forcedValues(located: LocatedNode): Change[] {
  const { node } = located
  const outer = operatorOf(located.parent?.node)
  if (outer === '&&' || outer === '||') {
    return isValue(node) || operatorOf(node) === outer ? [] : [{ kind: 'force', value: outer === '&&' }]
  }
  // The result of an optional call may be undefined, and is forced where it is used as a condition.
  if (outer === '!' || located.parent?.node.type === 'ChainExpression') return []
  if (!(isBoolean(node) || isUsedAsCondition(located))) return []
  return [true, false].map(value => ({ kind: 'force', value }))
}

function movedBoundary(node: ESTree.Node, source: string): Change[] {
  if (node.type !== 'BinaryExpression' || !Object.hasOwn(MOVED_BOUNDARY, node.operator)) return []
  // A length is never negative, so this would duplicate the mutant that forces the comparison to true.
  if (/\.(length|size) > 0$/.test(textOf(node, source))) return []
  // No guarantee depends on a timeout that is one clock tick longer.
  if (/Ms\b/.test(textOf(node, source))) return []
  const operator = node.operator as Comparison
  return [{ kind: 'boundary', operator, at: source.indexOf(operator, node.left.end) }]
}

function isBoolean(node: ESTree.Node): boolean {
  if (node.type === 'LogicalExpression' && isValue(node.right)) return false
  return BOOLEAN_OPERATORS.includes(operatorOf(node)) || BOOLEAN_METHODS.includes(methodOf(node))
}

/** `isSet && { field }` and `order || a - b` yield values, so only their left operands are conditions. */
function isValue(node: ESTree.Node): boolean {
  return node.type === 'ObjectExpression' || (node.type === 'BinaryExpression' && !isBoolean(node))
}

function isUsedAsCondition({ node, parent }: LocatedNode): boolean {
  if (parent === null || node.type === 'Literal' || node.type === 'BlockStatement') return false
  if (parent.node.type === 'ArrowFunctionExpression') {
    return parent.node.body === node && PREDICATE_METHODS.includes(methodOf(parent.parent?.node))
  }
  return parent.node.type !== 'SwitchCase' && 'test' in parent.node && parent.node.test === node
}

/** An assertion checks a decision that was made elsewhere. */
function isInAssertion({ node, parent }: LocatedNode): boolean {
  const isAssertion =
    node.type === 'CallExpression' && node.callee.type === 'Identifier' && node.callee.name === 'assert'
  return isAssertion || (parent !== null && isInAssertion(parent))
}

function operatorOf(node: ESTree.Node | undefined): string {
  return node !== undefined && 'operator' in node ? node.operator : ''
}

/** The name of the method that `node` calls. */
function methodOf(node: ESTree.Node | undefined): string {
  if (node?.type !== 'CallExpression' || node.callee.type !== 'MemberExpression') return ''
  return node.callee.property.type === 'Identifier' ? node.callee.property.name : ''
}
