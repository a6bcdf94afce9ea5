import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { bindQuotas } from '../../../src/observability/metrics/security.ts'
import { QuotaTable } from '../../../src/security/quota/quota-table.ts'

test('throttled requests are counted and timed', async () => {
  const metrics = createBrokerMetrics()
  const quotas = new QuotaTable()
  quotas.set({ user: 'ann' }, 'producer_byte_rate', 5)
  const reporter = bindQuotas(metrics, { quotas })
  reporter.throttled('produce', 2_000)
  reporter.throttled('controller', 500)
  await metrics.render('openmetrics')
  const { cells } = metrics
  expect(cells.quotas.value).toBe(1)
  expect(cells.quotaThrottled.child('produce').value).toBe(1)
  expect(cells.quotaThrottle.child('produce').sum).toBe(2)
  expect(cells.quotaThrottle.child('controller').count).toBe(1)
})
