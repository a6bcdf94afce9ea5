// The Overview dashboard: health, traffic, latency and errors at a glance.
import { catalogue as m } from '@streambus/metrics'
import type { Board } from '../board.ts'
import {
  countRate,
  gauge,
  max,
  min,
  nonZero,
  ofPrometheus,
  perGroup,
  promql,
  quantile,
  rate,
  sum,
  TARGETS,
  topk,
  total
} from '../expr.ts'
import { section, sized } from '../layout.ts'
import { to } from '../links.ts'
import { bars, stat, table, timeseries } from '../panels.ts'
import { budgetLeft } from './service-levels.ts'
import {
  connectionShare,
  cpuShare,
  diskShare,
  failedShare,
  loopUtilization,
  memoryShare,
  offlinePartitions,
  topicBytes,
  worst
} from './shared.ts'
import {
  brokerActivity,
  brokerStatus,
  byteThroughput,
  consumeLatency,
  firingAlerts,
  maxTimeLag,
  messageThroughput,
  produceLatency,
  storage
} from './summary.ts'

const summary = [
  ...[messageThroughput, byteThroughput, storage].map(panel => sized(panel, 8, 7)),
  ...[produceLatency, consumeLatency, brokerStatus].map(panel => sized(panel, 4, 5)),
  sized(brokerActivity, 12, 5)
]

const goldenSignals = section('Golden signals: latency, traffic, errors, saturation', [
  timeseries('Latency', {
    description: 'Produce and fetch latency. Fetch latency excludes the wait for data.',
    queries: [
      { expr: quantile(0.5, m.produceLatency), legend: 'produce p50' },
      { expr: quantile(0.99, m.produceLatency), legend: 'produce p99' },
      { expr: quantile(0.5, m.consumeLatency), legend: 'consume p50' },
      { expr: quantile(0.99, m.consumeLatency), legend: 'consume p99' }
    ],
    width: 6,
    links: to('streambus-performance')
  }),
  timeseries('Traffic', {
    description: 'Request rate of the eight busiest APIs.',
    queries: [{ expr: nonZero(topk(8, sum(countRate(m.requestDuration), ['api']))) }],
    unit: 'reqps',
    width: 6,
    links: to('streambus-performance')
  }),
  timeseries('Errors', {
    description: 'Error codes by class, handler failures and network errors.',
    queries: [
      { expr: sum(rate(m.requestErrors), ['class']), legend: 'codes {{class}}' },
      { expr: sum(rate(m.requestFailures)), legend: 'failed requests' },
      { expr: sum(rate(m.networkErrors)), legend: 'network' }
    ],
    unit: 'cps',
    width: 6,
    links: to('streambus-performance')
  }),
  timeseries('Saturation', {
    description: 'Highest utilization among the selected brokers.',
    queries: [
      { expr: worst(loopUtilization), legend: 'event loop' },
      { expr: worst(cpuShare), legend: 'CPU' },
      { expr: worst(memoryShare), legend: 'memory' },
      { expr: worst(diskShare), legend: 'disk' },
      { expr: worst(connectionShare), legend: 'connections' }
    ],
    max: 1,
    width: 6,
    links: to('streambus-runtime')
  })
])

const ZERO_IS_GOOD = { bad: 1 } as const

/** Six on a line. */
const SIXTH = { unit: 'none', width: 4 } as const

const health = section('Health', [
  stat('Brokers Up', {
    description: 'Brokers that Prometheus can scrape.',
    queries: [{ expr: ofPrometheus(`sum(up{${TARGETS}})`) }],
    limits: { bad: 1, isFloor: true },
    noValue: 'no target',
    ...SIXTH
  }),
  stat('Brokers Missing', {
    description: 'Registered brokers that are unreachable or not ready. Valid only while all brokers are selected.',
    queries: [{ expr: promql(total(m.clusterSize))`clamp_min(${total(m.clusterSize)} - ${sum(gauge(m.ready))}, 0)` }],
    limits: ZERO_IS_GOOD,
    links: to('streambus-cluster'),
    ...SIXTH
  }),
  stat('Active Controller', {
    description: 'Must be 1. Without a controller there are no metadata changes or leader elections.',
    queries: [{ expr: total(m.activeController) }],
    limits: { bad: 1, isFloor: true },
    links: to('streambus-cluster'),
    ...SIXTH
  }),
  stat('Offline Partitions', {
    queries: [{ expr: offlinePartitions }],
    limits: ZERO_IS_GOOD,
    links: to('streambus-storage'),
    ...SIXTH
  }),
  stat('Under-Replicated', {
    queries: [{ expr: total(m.underReplicated) }],
    limits: { warn: 1 },
    links: to('streambus-cluster'),
    ...SIXTH
  }),
  stat('Under Min ISR', {
    description: 'These partitions reject writes with acks=all.',
    queries: [{ expr: total(m.underMinIsr) }],
    limits: ZERO_IS_GOOD,
    links: to('streambus-cluster'),
    ...SIXTH
  }),
  stat('Log Directories Offline', {
    queries: [{ expr: total(m.logDirectoryOffline) }],
    limits: ZERO_IS_GOOD,
    links: to('streambus-storage'),
    ...SIXTH
  }),
  stat('Writes Rejected', {
    description: 'Active conditions that make a log directory reject writes.',
    queries: [{ expr: total(m.logDirectoryRefusing) }],
    limits: ZERO_IS_GOOD,
    links: to('streambus-storage'),
    ...SIXTH
  }),
  stat('Error Ratio', {
    description: 'Share of per-topic, per-partition and per-group results that are server errors.',
    queries: [{ expr: failedShare }],
    ...SIXTH,
    unit: 'percentunit',
    limits: { warn: 0.01, bad: 0.05 },
    links: to('streambus-performance')
  }),
  stat('SLO Budget Left', {
    description: 'The lowest remaining 30-day error budget. Needs alerts/streambus-recording.yml.',
    queries: [{ expr: min(budgetLeft) }],
    ...SIXTH,
    unit: 'percentunit',
    limits: { warn: 0.5, bad: 0.1, isFloor: true },
    noValue: 'none yet',
    links: to('streambus-slo')
  }),
  ...[maxTimeLag, firingAlerts].map(panel => sized(panel, SIXTH.width, 4))
])

const furthest = topk(10, perGroup(m.consumerGroupLag, { group: { not: '' } }))
const age = perGroup(m.consumerGroupLagSeconds)

const where = section('Top topics, groups and brokers', [
  bars('Busiest Topics', {
    description: 'Bytes per second in and out, the ten busiest.',
    queries: [{ expr: topk(10, topicBytes) }],
    dataLinks: to('streambus-topics', 'var-topic=${__field.labels.topic}'),
    limits: 'plain',
    links: to('streambus-topics')
  }),
  table('Groups with the Highest Lag', {
    description: 'The ten groups with the highest lag.',
    queries: [{ expr: furthest }, { expr: promql(age)`${age} and ${furthest}` }],
    unit: 'short',
    columns: { group: 'Group', 'Value #A': 'Lag', 'Value #B': 'Time lag' },
    sortBy: 'Lag',
    width: 8,
    overrides: [{ matcher: { id: 'byName', options: 'Time lag' }, properties: [{ id: 'unit', value: 's' }] }],
    dataLinks: to('streambus-consumers', 'var-group=${__data.fields.Group}'),
    noValue: 'no group',
    links: to('streambus-consumers')
  }),
  table('Brokers', {
    description: 'Version, uptime and leader count of each reachable broker.',
    queries: [
      { expr: max(gauge(m.brokerInfo), ['instance', 'broker_id']) },
      { expr: max(gauge(m.buildInfo), ['instance', 'version']) },
      { expr: max(gauge(m.brokerUptime), ['instance']) },
      { expr: sum(gauge(m.leaderPartitions), ['instance']) }
    ],
    unit: 'short',
    columns: {
      instance: 'Broker',
      broker_id: 'Id',
      version: 'Version',
      'Value #C': 'Uptime',
      'Value #D': 'Leader partitions'
    },
    width: 8,
    overrides: [{ matcher: { id: 'byName', options: 'Uptime' }, properties: [{ id: 'unit', value: 'dtdurations' }] }],
    links: to('streambus-cluster')
  })
])

export const overview: Board = {
  uid: 'streambus-overview',
  description: 'Throughput, latency, storage, golden signals and health, with links to the detailed dashboards.',
  variables: [],
  sections: [section(null, summary), goldenSignals, health, where]
}
