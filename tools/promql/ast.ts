// The syntax tree of PromQL expressions.
export type MatchOp = '=' | '!=' | '=~' | '!~'

export interface Matcher {
  readonly label: string
  readonly op: MatchOp
  readonly value: string
}

/** Milliseconds, or a Grafana variable such as `$__rate_interval`. */
export type Duration = number | { readonly variable: string }

export interface Selector {
  readonly kind: 'selector'
  /** The metric name. Null for a selector without one, such as `{job="x"}`. */
  readonly name: string | null
  readonly matchers: readonly Matcher[]
  /** Null for an instant vector. */
  readonly range: Duration | null
}

export interface Subquery {
  readonly kind: 'subquery'
  readonly of: Expr
  readonly range: Duration
}

export interface Call {
  readonly kind: 'call'
  readonly name: string
  readonly args: readonly Expr[]
}

export interface Aggregation {
  readonly kind: 'aggregation'
  readonly op: string
  readonly grouping: { readonly kind: 'by' | 'without'; readonly labels: readonly string[] } | null
  /** The parameter before the vector: the k of topk, the label of count_values. */
  readonly param: Expr | null
  readonly of: Expr
}

export interface Matching {
  readonly kind: 'on' | 'ignoring'
  readonly labels: readonly string[]
  /** The "many" side of a group modifier; null for one-to-one matching. */
  readonly many: 'left' | 'right' | null
  /** Labels copied from the "one" side. */
  readonly include: readonly string[]
}

export interface Binary {
  readonly kind: 'binary'
  readonly op: string
  readonly left: Expr
  readonly right: Expr
  readonly bool: boolean
  readonly matching: Matching | null
}

export interface Unary {
  readonly kind: 'unary'
  readonly of: Expr
}

/** A number, or a Grafana variable in the position of one. */
export interface NumberLiteral {
  readonly kind: 'number'
  readonly value: number
}

export interface StringLiteral {
  readonly kind: 'string'
  readonly value: string
}

export type Expr = Selector | Subquery | Call | Aggregation | Binary | Unary | NumberLiteral | StringLiteral

export class PromqlError extends Error {
  override readonly name = 'PromqlError'
}

/** Every node of the tree, parents before children. */
export function* walk(expr: Expr): Generator<Expr> {
  yield expr
  for (const child of childrenOf(expr)) yield* walk(child)
}

function childrenOf(expr: Expr): readonly Expr[] {
  switch (expr.kind) {
    case 'subquery':
    case 'unary':
      return [expr.of]
    case 'aggregation':
      return expr.param === null ? [expr.of] : [expr.param, expr.of]
    case 'call':
      return expr.args
    case 'binary':
      return [expr.left, expr.right]
    case 'selector':
    case 'number':
    case 'string':
      return []
    default:
      return expr satisfies never
  }
}
