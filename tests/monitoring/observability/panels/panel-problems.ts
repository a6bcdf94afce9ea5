// Finds dashboard panels with errors, missing data, too many series or legends without a label.
import type { Target } from '../../../../dashboards/src/index.ts'
import { type DashboardResults, finiteValues, isExcused, type QueriedPanel } from './answers.ts'
import { CAN_BE_EMPTY, CAN_BE_INFINITE } from './exceptions.ts'
import type { BoardResult, TargetResult } from './query/collect.ts'

/** A graph with more series is unreadable. */
const SERIES_MAX = 50
/** The label value of the placeholder series that a query returns when it has nothing to list. */
const NONE = 'none'

/** One message per problem, beginning with the name of the panel or variable. */
export function panelProblems({ boards, panels }: DashboardResults): string[] {
  return [...panels.flatMap(problemsOfPanel), ...boards.flatMap(problemsOfVariables)]
}

/** The names of the panels that have a problem. */
export function lackingPanels(results: DashboardResults): Set<string> {
  return new Set(results.panels.filter(panel => problemsOfPanel(panel).length > 0).map(({ name }) => name))
}

function problemsOfPanel({ name, result }: QueriedPanel): string[] {
  const { panel, targets } = result
  return targets.flatMap((target, index) => {
    const definition = panel.targets[index] as Target
    const problems = problemsOfSeries(name, target, definition)
    if (target.series.length > SERIES_MAX && panel.type !== 'table' && panel.type !== 'heatmap')
      problems.push(`has ${target.series.length} series, of which people see ${SERIES_MAX} at most`)
    return problems.map(problem => `${name} ${target.refId}: ${problem}: ${target.expr}`)
  })
}

function problemsOfSeries(name: string, target: TargetResult, definition: Target): string[] {
  if (target.error !== null) return [target.error]
  if (target.series.length === 0 || finiteValues(target).length === 0) {
    // Quantiles and ratios of a missing feature are NaN, but their series must still exist.
    if (isExcused(target.awaits) && target.series.length > 0) return []
    if (name in CAN_BE_EMPTY || `${name} ${target.refId}` in CAN_BE_EMPTY) return []
    if (target.series.length > 0 && name in CAN_BE_INFINITE && hasInfinity(target)) return []
    return [target.series.length === 0 ? 'no data' : 'no finite number']
  }
  return isExcused(target.awaits) ? [] : missingLabels(target, definition)
}

function hasInfinity({ series }: TargetResult): boolean {
  return series.some(({ points }) => points.some(([, value]) => value === Number.POSITIVE_INFINITY))
}

/** Reports legend labels that no series has. Placeholder series are ignored. */
function missingLabels({ series }: TargetResult, { legendFormat = '' }: Target): string[] {
  const listed = series.filter(({ labels }) => !Object.values(labels).includes(NONE))
  if (listed.length === 0) return []
  const wanted = [...legendFormat.matchAll(/\{\{\s*(\w+)\s*\}\}/g)].map(([, label]) => label as string)
  return wanted
    .filter(label => listed.every(({ labels }) => (labels[label] ?? '') === ''))
    .map(label => `the legend names {{${label}}}, which no series has`)
}

/** The cluster and namespace labels are optional, so their variables may be empty. */
function problemsOfVariables({ dashboard, variables }: BoardResult): string[] {
  return variables
    .filter(({ name, options }) => options.length === 0 && name !== 'cluster' && name !== 'namespace')
    .map(({ name }) => `${dashboard.title} / $${name}: nothing to choose from`)
}
