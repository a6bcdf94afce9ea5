// Finds dashboard queries that have returned nothing but zeros during the whole test.

import { type Answers, finiteValues, isExcused } from './answers.ts'
import { STANDS_STILL } from './exceptions.ts'
import { rangeOf, type Span } from './query/collect.ts'
import type { DataSource } from './query/series.ts'

/**
 * Queries that have shown nothing but zeros in the whole span, one line each: nobody has seen that they can show
 * anything else. Left out are those that wait for a part of the broker, and those that are known to stand still.
 */
export async function stillProblems({ panels }: Answers, prometheus: DataSource, span: Span): Promise<string[]> {
  // With a longer step than the scrape interval, a short change could fall between two points.
  const range = { ...rangeOf(span), stepMs: span.scrapeMs }
  const found: string[] = []
  for (const { name, result } of panels) {
    for (const { refId, expr, awaits, error } of result.targets) {
      const query = `${name} ${refId}`
      if (isExcused(awaits) || error !== null || query in STANDS_STILL) continue
      // Also what is asked for one moment only: it may have moved before.
      const { series } = await prometheus.range(expr, range)
      if (finiteValues({ series }).every(value => value === 0)) found.push(`${query}: never moved: ${expr}`)
    }
  }
  return found
}
