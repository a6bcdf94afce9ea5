// Checks that each alert links to a dashboard that shows the alert's metrics.
import { boards, dashboardOf } from '../../../dashboards/src/index.ts'
import { panelsOf } from '../../../dashboards/test/rules/walk.ts'
import {
  type AlertRule,
  namesIn,
  parsePromql,
  type RecordingRule,
  resultLabels,
  type SeriesTable
} from '../../../tools/promql/index.ts'

const GRAFANA = '{{ or $externalLabels.streambus_grafana_url `http://localhost:3000` }}/d/'

export interface ShownBoard {
  /** The series that the panels query, with recording rules expanded to their source series. */
  readonly series: ReadonlySet<string>
  readonly variables: ReadonlySet<string>
}

/** What the shipped dashboards show, by their uids. */
export function shownBoards(records: readonly RecordingRule[]): ReadonlyMap<string, ShownBoard> {
  return new Map(
    boards.map(dashboardOf).map(dashboard => {
      const targets = panelsOf(dashboard).flatMap(panel => panel.targets)
      const queries = targets.filter(({ datasource }) => datasource.type === 'prometheus').map(({ expr }) => expr)
      const series = new Set(queries.flatMap(expr => [...sourceSeries(expr, records)]))
      return [dashboard.uid, { series, variables: new Set(dashboard.templating.list.map(({ name }) => name)) }]
    })
  )
}

/** The series that an expression queries, with recording rules expanded to their source series. */
function sourceSeries(expr: string, records: readonly RecordingRule[]): ReadonlySet<string> {
  return new Set(
    [...namesIn(expr)].flatMap(name => {
      const sources = records.filter(({ record }) => record === name)
      return sources.length === 0 ? [name] : sources.flatMap(rule => [...sourceSeries(rule.expr, records)])
    })
  )
}

export interface LinkContext {
  readonly known: SeriesTable
  readonly records: readonly RecordingRule[]
  readonly boards: ReadonlyMap<string, ShownBoard>
}

/** Returns the problems of an alert's `dashboard_url`. The alert's expression must be valid. */
export function linkProblems({ expr, annotations }: AlertRule, surroundings: LinkContext): string[] {
  const url = annotations['dashboard_url'] ?? ''
  const [address = '', query = ''] = url.split('?')
  const { known, records } = surroundings
  const board = surroundings.boards.get(address.slice(GRAFANA.length))
  if (!address.startsWith(GRAFANA) || board === undefined) return [`dashboard_url is ${GRAFANA} and the uid of one`]
  const problems: string[] = []
  const alertSeries = sourceSeries(expr, records)
  if (alertSeries.size > 0 && ![...alertSeries].some(name => board.series.has(name)))
    problems.push(`no panel of ${address} shows its metrics`)
  // The link must set each dashboard variable that is also an alert label, with the value URL-encoded.
  const labels = [...resultLabels(parsePromql(expr), known)].filter(label => board.variables.has(label))
  const wanted = labels.map(label => `var-${label}={{ $labels.${label} | urlquery }}`)
  const given = query === '' ? [] : query.split('&')
  if (wanted.toSorted().join('&') !== given.toSorted().join('&'))
    problems.push(`dashboard_url ends with ?${wanted.join('&')}`)
  return problems
}
