import fs from 'node:fs'
import path from 'node:path'
import { parseExposition, type TimedScrape } from '@streambus/admin/monitoring'
import { startBroker } from '@streambus/testkit'
import { beforeAll, expect, test } from 'vitest'
import { parseRules } from '../../../tools/promql/index.ts'
import { firstEventProblems } from './first-event.ts'
import { root } from './shipped.ts'

let idle: TimedScrape['scrape']
beforeAll(async () => {
  const broker = await startBroker()
  try {
    idle = parseExposition(await broker.broker.metrics.render())
  } finally {
    await broker.stop()
  }
})

test('no alert in any rule file misses its first event', () => {
  const folder = path.join(root, 'alerts')
  const files = fs
    .readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(name => name.endsWith('.yml'))
    .map(name => fs.readFileSync(path.join(folder, name), 'utf8'))
    .filter(text => /^groups:/m.test(text))
    .map(parseRules)
  const rules = { alerts: files.flatMap(({ alerts }) => alerts), records: files.flatMap(({ records }) => records) }
  expect(rules.alerts.length).toBeGreaterThan(100)
  expect(firstEventProblems(rules, idle)).toEqual([])
})

const LEFT_OUT = "A needs streambus_slow_requests_total with appears: 'atOnce'"
const CREATED_LATE = 'A needs streambus_request_errors_total at zero from the start'

test.each([
  ['increase(streambus_slow_requests_total[5m]) > 0', '1m', [LEFT_OUT]],
  ['increase(streambus_slow_requests_total[5m]) > 0', '5m', []],
  ['streambus_slow_requests_total == 0', '5m', [LEFT_OUT]],
  ['max_over_time(rate(streambus_slow_requests_total[5m])[1h:1m]) > 0', '5m', [LEFT_OUT]],
  ['slow:rate5m > 0', '1m', [LEFT_OUT]],
  ['slow:rate5m > 0', '5m', []],
  ['max_over_time(slow:rate5m[1h]) > 0', '5m', [LEFT_OUT]],
  ['increase(streambus_request_errors_total[5m]) > 0', null, [CREATED_LATE]],
  ['streambus_request_errors_total unless streambus_request_errors_total offset 5m', null, []],
  ['increase(streambus_request_failures_total{job="streambus",api=~"Meta.*"}[5m]) > 0', null, []],
  [
    'increase(streambus_request_failures_total{api="FetchFollower"}[5m]) > 0',
    null,
    ['A needs streambus_request_failures_total at zero from the start']
  ],
  [
    'increase(streambus_request_duration_seconds_count[5m]) > 0',
    null,
    ["A needs streambus_request_duration_seconds with appears: 'atOnce'"]
  ]
])('%s for %s has the problems %j', (expr, hold, problems) => {
  const alerts = [{ alert: 'A', group: 'g', expr, for: hold, labels: {}, annotations: {} }]
  const records = [{ record: 'slow:rate5m', expr: 'rate(streambus_slow_requests_total[5m])', labels: {} }]
  expect(firstEventProblems({ alerts, records }, idle)).toEqual(problems)
})
