// Runs the Prometheus queries of a dashboard, with its variables at their default values.
import { boards, type Dashboard, dashboardOf, type Panel, type Target } from '../../../../../dashboards/src/index.ts'
import { panelsOf } from '../../../../../dashboards/test/rules/walk.ts'
import { missingFeatureOf } from './awaited.ts'
import type { DataSource, QueryResult, Range } from './series.ts'

/** About as many points as Grafana requests for one panel. */
const POINTS = 240

/** The dashboards that query Prometheus. */
export const dashboards: readonly Dashboard[] = boards
  .map(dashboardOf)
  .filter(dashboard => panelsOf(dashboard).every(({ datasource }) => datasource?.type === 'prometheus'))

export interface Span {
  readonly toMs: number
  readonly minutes: number
  readonly scrapeMs: number
}

export interface TargetResult extends QueryResult {
  readonly refId: string
  /** The expression as it was sent. */
  readonly expr: string
  readonly error: string | null
  /** The missing feature that keeps the query at zero, if any. */
  readonly awaits: string | null
}

export interface PanelResult {
  readonly panel: Panel
  readonly targets: readonly TargetResult[]
}

export interface BoardResult {
  readonly dashboard: Dashboard
  /** The options that each query variable offers. */
  readonly variables: readonly { readonly name: string; readonly options: readonly string[] }[]
  readonly panels: readonly PanelResult[]
}

type Values = Readonly<Record<string, string>>

export function rangeOf({ toMs, minutes }: Span): Range {
  const spanMs = minutes * 60_000
  const stepMs = Math.max(1000, Math.ceil(spanMs / POINTS / 1000) * 1000)
  const endMs = Math.floor(toMs / stepMs) * stepMs
  return { fromMs: endMs - spanMs, toMs: endMs, stepMs }
}

/** A failed query is a result with an `error`. */
export async function collect(dashboard: Dashboard, source: DataSource, span: Span): Promise<BoardResult> {
  const range = rangeOf(span)
  const values: Record<string, string> = {
    __rate_interval: `${Math.max(range.stepMs + span.scrapeMs, 4 * span.scrapeMs)}ms`,
    __range: `${range.toMs - range.fromMs}ms`
  }
  const variables: { name: string; options: readonly string[] }[] = []
  // In order, because a variable's query may use earlier variables.
  for (const { name, type, definition = '', current, includeAll, allValue } of dashboard.templating.list) {
    if (type === 'custom') values[name] = String(current.value)
    if (type !== 'query') continue
    const [, selector = '', label = ''] = /^label_values\((.+), (\w+)\)$/.exec(definition) ?? []
    const options = await source.labelValues(interpolate(selector, values), label)
    values[name] = includeAll === true ? (allValue ?? options.join('|')) : (options[0] ?? '')
    variables.push({ name, options })
  }
  const panels: PanelResult[] = []
  for (const panel of panelsOf(dashboard)) {
    panels.push({ panel, targets: await Promise.all(panel.targets.map(one => run(one, values, source, range))) })
  }
  return { dashboard, variables, panels }
}

/** Substitutes variables. An unknown one stays, so that Prometheus rejects the query. */
export function interpolate(expr: string, values: Values): string {
  return expr.replaceAll(/\$(\w+)/g, (whole, name: string) => values[name] ?? whole)
}

async function run(target: Target, values: Values, source: DataSource, range: Range): Promise<TargetResult> {
  const expr = interpolate(target.expr, values)
  const empty = { refId: target.refId, expr, awaits: missingFeatureOf(target.expr), error: null, series: [] }
  try {
    return { ...empty, ...(await (target.instant ? source.instant(expr, range) : source.range(expr, range))) }
  } catch (error) {
    return { ...empty, error: error instanceof Error ? error.message : String(error) }
  }
}
