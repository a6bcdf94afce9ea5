// Runs every query of every dashboard and collects the results.
import type { Dashboard } from '../../../../dashboards/src/index.ts'
import { OTHER_BROKERS } from './query/awaited.ts'
import {
  type BoardResult,
  collect,
  dashboards,
  type PanelResult,
  type Span,
  type TargetResult
} from './query/collect.ts'
import { prometheusAt } from './query/prometheus.ts'
import type { DataSource } from './query/series.ts'

export interface PanelQueryOptions {
  readonly prometheusUrl: string
  /** The length of the time range, which ends now. */
  readonly minutes: number
  /** The scrape interval. */
  readonly scrapeMs: number
}

/** A panel's query results, with the name that reports use for it. */
export interface QueriedPanel {
  readonly name: string
  readonly dashboard: Dashboard
  readonly result: PanelResult
}

export interface DashboardResults {
  readonly boards: readonly BoardResult[]
  readonly panels: readonly QueriedPanel[]
}

export function nameOf(dashboard: { readonly title: string }, panel: { readonly title: string }): string {
  return `${dashboard.title} / ${panel.title}`
}

export function queryAllDashboards({ prometheusUrl, minutes, scrapeMs }: PanelQueryOptions): Promise<DashboardResults> {
  return queryDashboards(dashboards, prometheusAt(prometheusUrl), { minutes, scrapeMs, toMs: Date.now() })
}

export async function queryDashboards(
  all: readonly Dashboard[],
  source: DataSource,
  span: Span
): Promise<DashboardResults> {
  const boards: BoardResult[] = []
  for (const dashboard of all) boards.push(await collect(dashboard, source, span))
  const panels = boards.flatMap(({ dashboard, panels: results }) =>
    results.map(result => ({ name: nameOf(dashboard, result.panel), dashboard, result }))
  )
  return { boards, panels }
}

export function finiteValues({ series }: Pick<TargetResult, 'series'>): readonly number[] {
  return series.flatMap(({ points }) => points.map(([, value]) => value).filter(Number.isFinite))
}

/**
 * Whether a query may lack data because a feature is missing. Needing other brokers is no excuse: the test has three.
 */
export function isExcused(awaits: string | null): boolean {
  return awaits !== null && awaits !== OTHER_BROKERS
}
