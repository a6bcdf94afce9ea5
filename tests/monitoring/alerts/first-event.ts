// Finds the alerts that would miss their first event, because Prometheus sees no increase in a series' first sample.
import type { TimedScrape } from '@streambus/admin/monitoring'
import { catalogue, type Definition } from '@streambus/metrics'
import type { Duration, Matcher, Selector } from '../../../tools/promql/ast.ts'
import { type Expr, parseDuration, parsePromql, type Rules, walk } from '../../../tools/promql/index.ts'

type Scrape = TimedScrape['scrape']

/** A selector of a broker's metric, and the time for which one event affects the alert's expression. */
interface Read {
  readonly selector: Selector
  readonly definition: Definition
  readonly windowMs: number
}

const DEFINITIONS = new Map(Object.values<Definition>(catalogue).map(definition => [definition.name, definition]))

/**
 * An alert whose `for` is at least its window needs events in several scrapes, so the first one does not matter. Any
 * other alert needs its series at zero in `idle`, a scrape of an idle broker, or must detect a new series itself, as
 * `x unless x offset 5m` does. The series of topics and groups cannot exist in advance, and are not checked.
 */
export function firstEventProblems({ alerts, records }: Rules, idle: Scrape): readonly string[] {
  const problems = alerts.flatMap(({ alert, expr, for: hold }) => {
    const parsed = parsePromql(expr)
    const holdMs = hold === null ? 0 : parseDuration(hold)
    return [...readsOf(parsed, records, [])].flatMap(({ selector, definition, windowMs }) => {
      if (windowMs > 0 && windowMs <= holdMs) return []
      if (definition.cardinality !== 'A' || detectsNewSeries(parsed, selector)) return []
      if (definition.appears !== 'atOnce') return [`${alert} needs ${definition.name} with appears: 'atOnce'`]
      if (definition.type === 'gauge' || hasSeries(idle, selector)) return []
      return [`${alert} needs ${definition.name} at zero from the start`]
    })
  })
  return [...new Set(problems)]
}

/** Follows recording rules down to the broker's metrics. `path` has the rules on the way, which may form a cycle. */
function* readsOf(expr: Expr, records: Rules['records'], path: readonly string[]): Generator<Read> {
  const nodes = [...walk(expr)]
  for (const selector of nodes.filter(node => node.kind === 'selector')) {
    const name = selector.name ?? ''
    const subqueries = nodes.filter(node => node.kind === 'subquery').filter(node => [...walk(node)].includes(selector))
    const windowMs = [selector, ...subqueries].reduce((sum, { range }) => sum + msOf(range), 0)
    const definition = DEFINITIONS.get(name) ?? DEFINITIONS.get(name.replace(/_(bucket|sum|count)$/, ''))
    if (definition !== undefined) yield { selector, definition, windowMs }
    for (const rule of path.includes(name) ? [] : records.filter(({ record }) => record === name)) {
      for (const read of readsOf(parsePromql(rule.expr), records, [...path, name])) {
        yield { ...read, windowMs: read.windowMs + windowMs }
      }
    }
  }
}

function msOf(range: Duration | null): number {
  return typeof range === 'number' ? range : 0
}

/** The syntax tree has no offsets, so `x unless x offset 5m` has the same selector on both sides. */
function detectsNewSeries(expr: Expr, { name }: Selector): boolean {
  const isSame = (side: Expr): boolean => side.kind === 'selector' && side.name === name
  return [...walk(expr)].some(
    node => node.kind === 'binary' && node.op === 'unless' && [node.left, node.right].every(isSame)
  )
}

/** The placeholder of an empty metric, whose label values are empty, does not count: it will never grow. */
function hasSeries(idle: Scrape, { name, matchers }: Selector): boolean {
  return (idle.get(name ?? '') ?? []).some(
    ({ labels }) => !Object.values(labels).includes('') && matchers.every(matcher => matches(matcher, labels))
  )
}

/** Matchers of target labels, such as `job`, always match. */
function matches({ label, op, value }: Matcher, labels: Readonly<Record<string, string>>): boolean {
  const actual = labels[label]
  if (actual === undefined) return true
  const isEqual = op.endsWith('~') ? new RegExp(`^(?:${value})$`).test(actual) : actual === value
  return isEqual !== op.startsWith('!')
}
