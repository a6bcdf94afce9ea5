// Lists the panels and rules that may be empty, infinite or constant, each with the reason.
import { dashboards } from './query/collect.ts'

type Reasons = Readonly<Record<string, string>>

const BUG = 'only a mistake in the broker moves it'
const NO_PROBE = 'no scene enables the end-to-end probe'
const PROBE_PANELS = ['Availability', 'Latency (p99)', 'Outcomes'].map(
  name => `StreamBus Service Levels / Probe ${name}`
)
const NO_INCIDENT = 'a scene may end before it is an incident; the part `starter` causes one'
const NO_FEATURE = 'no scene has an object store or a mirror'
const FEATURE_PANELS = dashboards
  .filter(({ uid }) => uid === 'streambus-remote' || uid === 'streambus-mirrors')
  .flatMap(({ title, panels }) =>
    panels.flatMap(panel =>
      panel.type === 'row' ? [] : [{ name: `${title} / ${panel.title}`, targets: panel.targets }]
    )
  )

/** Panels, or single queries, that may be empty even after all scenes. */
export const CAN_BE_EMPTY: Reasons = {
  ...Object.fromEntries(PROBE_PANELS.map(name => [name, NO_PROBE])),
  ...Object.fromEntries(FEATURE_PANELS.map(({ name }) => [name, NO_FEATURE])),
  'StreamBus Starter / Incidents': NO_INCIDENT,
  'StreamBus Cluster / Findings': 'a scene may end within the hold time of its finding',
  'StreamBus Runtime / Log Lines C': BUG,
  'StreamBus Monitoring / Firing Alerts': 'no alerts are loaded',
  'StreamBus Monitoring / Failed Notifications': 'no Alertmanager is scraped',
  'StreamBus Monitoring / Notifications': 'no Alertmanager is scraped'
}

/** Panels that show an infinity, and what it means. */
export const CAN_BE_INFINITE: Reasons = {
  'StreamBus Storage / Full In': 'never, while nothing is filling up',
  'StreamBus Capacity Planning / Disk Full In': 'never, while nothing is filling up'
}

/** Recorded series that may be NaN. */
export const CAN_BE_NAN: Reasons = {
  'job:streambus_authentication_failures_per_attempts:ratio_rate5m':
    '0 of 0 once nobody has authenticated for five minutes'
}

const CLOCK = 'nobody sets the clock of this machine'
const SOON_OVER = 'as a rule it is over before a scrape sees it'
const PROMETHEUS = 'nothing happens to Prometheus, and it has no Alertmanager'
const MACHINE = 'depends on the limits of the machine'

/** Queries that may stay at zero, because no scene reliably changes them. */
export const CAN_STAY_ZERO: Reasons = {
  ...Object.fromEntries(PROBE_PANELS.map(name => [`${name} A`, NO_PROBE])),
  'StreamBus Starter / Diagnosis A': NO_INCIDENT,
  'StreamBus Starter / Incidents A': NO_INCIDENT,
  'StreamBus Starter / Firing Alerts A': PROMETHEUS,
  'StreamBus Cluster / Findings A': SOON_OVER,
  'StreamBus Cluster / Findings B': SOON_OVER,
  ...Object.fromEntries(
    FEATURE_PANELS.flatMap(({ name, targets }) => targets.map(({ refId }) => [`${name} ${refId}`, NO_FEATURE]))
  ),
  'StreamBus Overview / Errors B': BUG,
  'StreamBus Consumers / Partitions with Unknown Lag A': 'no scene takes a consumed partition offline',
  'StreamBus Queues / Partitions with Unknown Backlog A': 'no scene takes a partition of a queue offline',
  'StreamBus Queues / Schedule Lag A': 'no scene keeps a schedule from adding its job',
  'StreamBus Cluster / Remaining Balancing Reassignments A': 'no scene has the balancer move replicas',
  'StreamBus Queues / Errors C': "no scene makes a queue's coordinator or log fail",
  'StreamBus Overview / Firing Alerts A': 'alerts wait longer than the scenes last',
  'StreamBus Performance / Handler Failures and Parse Errors A': BUG,
  'StreamBus Storage / Retention Clock Lag A': CLOCK,
  'StreamBus Storage / Clock Jumps A': CLOCK,
  'StreamBus Storage / Segments to Recover A': SOON_OVER,
  'StreamBus Cluster / Controller Queue Size A': SOON_OVER,
  'StreamBus Cluster / Pending Deletion A': SOON_OVER,
  'StreamBus Cluster / Pending Deletion B': SOON_OVER,
  'StreamBus Cluster / Readiness B': SOON_OVER,
  'StreamBus Cluster / Metadata Lag in Seconds A': SOON_OVER,
  'StreamBus Cluster / Pending Entries A': SOON_OVER,
  'StreamBus Cluster / Pending Entries B': SOON_OVER,
  'StreamBus Cluster / Pending Entries C': SOON_OVER,
  'StreamBus Cluster / Scrub Overdue A': 'no scene has more data than the scrubber verifies in its shortest interval',
  'StreamBus Cluster / Proposals B': BUG,
  'StreamBus Runtime / Log Lines C': BUG,
  'StreamBus Runtime / Throttled A': MACHINE,
  'StreamBus Monitoring / Rule Evaluation Failures A': PROMETHEUS,
  'StreamBus Monitoring / Rule Evaluation Failures B': PROMETHEUS,
  'StreamBus Monitoring / Firing Alerts A': PROMETHEUS,
  'StreamBus Monitoring / Alertmanagers A': PROMETHEUS,
  'StreamBus Monitoring / Failed Notifications A': PROMETHEUS,
  'StreamBus Monitoring / Notifications A': PROMETHEUS,
  'StreamBus Monitoring / Dropped Alerts A': PROMETHEUS,
  'StreamBus Runtime / Pressure A': MACHINE
}
