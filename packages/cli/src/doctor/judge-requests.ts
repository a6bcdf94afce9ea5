// `doctor` check: requests that failed because of the broker itself.
import { formatCount } from '../output/format.ts'
import { rate } from '../top/rates.ts'
import { type Finding, ok, warning, withoutMetrics } from './finding.ts'
import type { Gathered } from './gathered.ts'

const CHECK = 'requests'
const READ_LOG = 'the broker log has the cause'

/** Reports handler failures since startup, and the current rate of broker-side errors. */
export function judgeRequests({ admin }: Gathered): Finding[] {
  const interval = admin?.metrics.value
  if (!interval) return [withoutMetrics(CHECK)]
  const failures = (interval.after.scrape.get('streambus_request_failures_total') ?? []).filter(
    ({ value }) => value > 0
  )
  const broken = failures.map(({ labels, value }) => {
    const found = `${formatCount(value)} ${labels['api']} requests failed since startup and closed their connections`
    return warning(CHECK, found, `${READ_LOG}; please report it`)
  })
  const errors = (interval.after.scrape.get('streambus_request_errors_total') ?? [])
    .filter(({ labels }) => labels['class'] === 'server')
    .flatMap(({ labels: { api, error } }) => {
      const now = rate(
        interval,
        'streambus_request_errors_total',
        each => each['api'] === api && each['error'] === error
      )
      if (now === null || now === 0) return []
      return [warning(CHECK, `${api} fails with ${error} ${now.toFixed(1)} times per second`, READ_LOG)]
    })
  const found = [...broken, ...errors]
  return found.length > 0 ? found : [ok(CHECK, 'no broker-side errors')]
}
