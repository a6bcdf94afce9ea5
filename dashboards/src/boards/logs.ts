// The Logs dashboard: the log lines of all brokers, read from Loki.
import type { Board } from '../board.ts'
import { collapsed, section } from '../layout.ts'
import { logLines, logSeries, logTop, STREAMS } from '../log-panels.ts'
import { lokiLabel, textVariable } from '../variables.ts'

/** Case-insensitive, because a collector may normalize levels. */
const ERRORS = `${STREAMS} | json | level=~"(?i)(error|fatal)"`
/** Shows the message first, then the raw line, from which Grafana extracts the trace id. */
const READABLE = '| line_format "{{.logger}}: {{.message}}  {{__line__}}"'
const PER_INTERVAL = '[$__auto]'

const volume = section(null, [
  logSeries('Lines by Level', {
    description: 'Log volume by level.',
    queries: [{ expr: `sum by (level) (count_over_time(${STREAMS} ${PER_INTERVAL}))`, legend: '{{level}}' }],
    width: 12
  }),
  logSeries('Error Rate', {
    description: 'Lines of level error and fatal per second.',
    queries: [{ expr: `sum by (broker_id) (rate(${ERRORS} ${PER_INTERVAL}))`, legend: 'broker {{broker_id}}' }],
    unit: 'cps',
    width: 6
  }),
  logSeries('Lines by Logger', {
    description: 'Log volume by broker component.',
    queries: [{ expr: `sum by (logger) (count_over_time(${STREAMS} | json ${PER_INTERVAL}))`, legend: '{{logger}}' }],
    width: 6
  })
])

const errors = section('Errors and top messages', [
  logLines('Errors', { description: 'Newest first.', expr: `${ERRORS} ${READABLE}`, width: 16, height: 9 }),
  logTop('Top Messages', {
    description: 'The most frequent messages in the time range.',
    expr: `topk(10, sum by (message) (count_over_time(${STREAMS} | json | __error__="" [$__range])))`,
    legend: '{{message}}',
    width: 8,
    height: 9
  })
])

const search = section('Search', [
  logLines('Lines', {
    description: 'Filtered by the text, request, trace and user boxes at the top.',
    expr: `${STREAMS} |= \`$search\` |= \`$request\` |= \`$trace\` |= \`$user\` | json ${READABLE}`,
    width: 24,
    height: 10
  })
])

const subjects = collapsed('By subject', [
  logLines('Slow Requests', {
    description:
      'Logged requests above 100 ms: Kafka requests above slow.request.ms, and admin requests at level debug.',
    expr: `${STREAMS} | json | duration_ms > 100 ${READABLE}`,
    width: 12
  }),
  logLines('Starts and Stops', {
    description: 'A start without a preceding stop means that the process crashed or was killed.',
    expr: `${STREAMS} | json | event=~"broker_started|broker_not_started|broker_stopped|fatal" ${READABLE}`,
    width: 12
  }),
  logTop('Requests by Endpoint', {
    description: 'Admin port requests, which are logged at level debug.',
    expr: `topk(10, sum by (method, path) (count_over_time(${STREAMS} | json | method!="" [$__range])))`,
    legend: '{{method}} {{path}}',
    width: 12
  }),
  logLines('Failed Authentication', {
    expr: `${STREAMS} |~ "(?i)(auth|sasl|tls|token)" |~ "(?i)(error|fail|invalid|denied|refused|reject)" | json ${READABLE}`,
    description: 'Lines about failed authentication and authorization.',
    width: 12
  }),
  logLines('Limits', {
    description: 'Lines about limits, throttling and suppressed repeats.',
    expr: `${STREAMS} |~ "(?i)(throttl|rate limit|limit reached|suppressed|refused|reject)" | json ${READABLE}`,
    width: 12
  }),
  logTop('Events', {
    description: 'Log lines by event name.',
    expr: `topk(15, sum by (event) (count_over_time(${STREAMS} | json | event!="" [$__range])))`,
    legend: '{{event}}',
    width: 8
  }),
  logTop('By User', {
    expr: `topk(10, sum by (principal) (count_over_time(${STREAMS} | json | principal!="" [$__range])))`,
    description: 'Lines that name a principal.',
    legend: '{{principal}}',
    width: 8
  }),
  logTop('By Client', {
    description: 'Lines that name a client.',
    expr: `topk(10, sum by (client_id) (count_over_time(${STREAMS} | json | client_id!="" [$__range])))`,
    legend: '{{client_id}}',
    width: 8
  })
])

export const logs: Board = {
  uid: 'streambus-logs',
  description: 'Broker logs from Loki: volume, errors, and search by request, trace or user.',
  variables: [
    // Not named `cluster`: links from other dashboards pass the Prometheus label of that name.
    lokiLabel('cluster_id', 'cluster', 'Cluster ids.'),
    lokiLabel('broker_id', 'broker_id', 'Brokers by id.'),
    textVariable('search', 'Text', 'Text that a line must contain.'),
    textVariable('request', 'Request', 'A correlation id, or <connection>-<number> of a client’s request.'),
    textVariable('trace', 'Trace', 'A trace id.'),
    textVariable('user', 'User', 'A principal.')
  ],
  sections: [volume, errors, search, subjects]
}
