// Finds dashboard queries that have returned nothing but zeros during the whole test.

import { type DashboardResults, finiteValues, isExcused } from './answers.ts'
import { CAN_STAY_ZERO } from './exceptions.ts'
import { rangeOf, type Span } from './query/collect.ts'
import type { DataSource } from './query/series.ts'

/** A rate must span the scrapes that a paused broker misses, or it would not show what follows the pause. */
const WINDOW_MS_MIN = 15_000

function atLeastWindowMin(_: string, windowMs: string): string {
  return `[${Math.max(Number(windowMs), WINDOW_MS_MIN)}ms]`
}

/**
 * One message per query that was always zero, because the test has not shown that it works. Skips queries that need a
 * missing feature or are listed in exceptions.ts.
 */
export async function alwaysZeroProblems(
  { panels }: DashboardResults,
  prometheus: DataSource,
  span: Span
): Promise<string[]> {
  // With a longer step than the scrape interval, a short change could fall between two points.
  const range = { ...rangeOf(span), stepMs: span.scrapeMs }
  const problems: string[] = []
  for (const { name, result } of panels) {
    for (const { refId, expr, awaits, error } of result.targets) {
      const query = `${name} ${refId}`
      if (isExcused(awaits) || error !== null || query in CAN_STAY_ZERO) continue
      // Run instant queries over the range too, because their value may have been nonzero earlier.
      const { series } = await prometheus.range(expr.replaceAll(/\[(\d+)ms\]/g, atLeastWindowMin), range)
      if (finiteValues({ series }).every(value => value === 0)) problems.push(`${query}: never moved: ${expr}`)
    }
  }
  return problems
}
