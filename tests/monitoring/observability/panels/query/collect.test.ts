import { expect, test } from 'vitest'
import { collect, dashboards } from './collect.ts'
import type { DataSource } from './series.ts'

test('every variable is substituted before a query is sent', async () => {
  const sent: string[] = []
  const query: DataSource['range'] = expr => {
    sent.push(expr)
    return Promise.resolve({ series: [] })
  }
  const source = { range: query, instant: query, labelValues: () => Promise.resolve(['a', 'b']) }
  for (const dashboard of dashboards) await collect(dashboard, source, { toMs: 600_000, minutes: 1, scrapeMs: 15_000 })
  expect(sent).toContainEqual(expect.stringMatching(/produced_total\{job=~"a\|b",.*instance=~".\+"\}\[60000ms\]/))
  expect(sent.filter(expr => expr.includes('$'))).toEqual([])
})
