// Finds the panels and recording rules that depend on a given metric.
import type { Dashboard } from '../../../../dashboards/src/index.ts'
import { namesIn } from '../../../../tools/promql/index.ts'
import { nameOf } from './answers.ts'
import type { Recording } from './rules.ts'

const PARTS = ['', '_bucket', '_sum', '_count']

/** The names of all series that belong to a metric. */
function seriesOf(metric: string): ReadonlySet<string> {
  return new Set(PARTS.map(part => `${metric}${part}`))
}

function reads(expr: string, missingSeries: ReadonlySet<string>): boolean {
  return [...namesIn(expr)].some(name => missingSeries.has(name))
}

/** The names of the panels that query one of the metrics. */
export function panelsThatRead(dashboards: readonly Dashboard[], metrics: readonly string[]): Set<string> {
  const missingSeries = new Set(metrics.flatMap(metric => [...seriesOf(metric)]))
  const found = new Set<string>()
  for (const dashboard of dashboards) {
    const panels = dashboard.panels.flatMap(one => (one.type === 'row' ? one.panels : [one]))
    for (const panel of panels) {
      const targets = panel.targets.filter(({ datasource }) => datasource.type === 'prometheus')
      if (targets.some(({ expr }) => reads(expr, missingSeries))) found.add(nameOf(dashboard, panel))
    }
  }
  return found
}

/** The names of all panels, for any data source. */
export function allPanels(dashboards: readonly Dashboard[]): Set<string> {
  const all = dashboards.flatMap(dashboard => {
    const panels = dashboard.panels.flatMap(one => (one.type === 'row' ? one.panels : [one]))
    return panels.map(panel => nameOf(dashboard, panel))
  })
  return new Set(all)
}

/** The selectors of the rules that depend on the metrics, directly or through other rules. */
export function recordingsThatRead(rules: readonly Recording[], metrics: readonly string[]): Set<string> {
  const missingSeries = new Set(metrics.flatMap(metric => [...seriesOf(metric)]))
  const found = new Set<Recording>()
  for (let before = -1; before !== found.size;) {
    before = found.size
    for (const rule of rules) if (reads(rule.expr, missingSeries)) found.add(rule)
    // A name that several rules record is missing only if all of them are affected.
    for (const { name } of found)
      if (rules.every(rule => rule.name !== name || found.has(rule))) missingSeries.add(name)
  }
  return new Set([...found].map(({ selector }) => selector))
}

/** The selectors of the rules that read no metric. */
export function constantRecordings(rules: readonly Recording[]): Set<string> {
  return new Set(rules.filter(({ expr }) => namesIn(expr).size === 0).map(({ selector }) => selector))
}
