// Expressions and queries that several dashboards need, such as how full the disks are. Shares are 0 to 1.
import { type Definition, catalogue as m } from '@streambus/metrics'
import {
  countRate,
  type Expr,
  gauge,
  growth,
  inUnit,
  max,
  ofPrometheus,
  promql,
  quantile,
  rate,
  ratio,
  share,
  sum,
  sumRate,
  TARGETS,
  type TargetLabel
} from '../expr.ts'
import type { Query } from '../panel.ts'
import { mapping } from '../thresholds.ts'

export const STATUS = mapping({
  [-1]: ['down', 'red'],
  0: ['stopped', 'red'],
  1: ['starting', 'yellow'],
  2: ['running', 'green'],
  3: ['stopping', 'orange']
})

const reportedStatus = max(gauge(m.brokerStatus), ['instance'])
const unreachable = ofPrometheus(`max by (instance) (up{${TARGETS}} == 0) - 1`)

/** The status of every broker. A dead broker exports nothing, so its failed scrape yields -1. */
export const brokerStatus = promql(reportedStatus)`${unreachable} or ${reportedStatus}`

const offline = gauge(m.offlinePartitions)

/** Without an active controller every broker counts the same leaderless partitions, so they must not be summed. */
export const offlinePartitions = promql(
  sum(offline)
)`${sum(offline)} and ${sum(gauge(m.activeController))} > 0 or ${max(offline)}`

const available = gauge(m.storageAvailable)
const free = gauge(m.logDirectoryFree)

/** Filesystem usage of each log directory, including files of other programs. */
export const diskShare = inUnit('percentunit', promql(free)`1 - ${free} / ${gauge(m.logDirectoryTotal)}`)

export const connectionShare = ratio(gauge(m.connectionsActive), gauge(m.connectionsLimit))

export const cpuShare = ratio(rate(m.processCpu), gauge(m.cpuLimit))

export const memoryShare = ratio(gauge(m.processResidentMemory), gauge(m.memoryLimit))

/** Share of the time in which the event loop was busy, by broker. */
export const loopUtilization = ratio(
  sum(rate(m.eventLoopTime, { where: { state: 'active' } }), ['instance']),
  sum(rate(m.eventLoopTime), ['instance'])
)

/** The share of per-topic, per-partition and per-group results that are server errors. */
export const failedShare = share(
  sum(rate(m.requestResults, { where: { outcome: 'bad' } })),
  sum(rate(m.requestResults))
)

/** Time until each disk is full at `factor` times the growth over `range`; +Inf without growth. */
export function timeToFull(range: string, factor: string | number = 1): Expr<TargetLabel> {
  const loss = promql(available)`clamp_min(-${growth(m.storageAvailable, { range })} * ${factor}, 0)`
  return inUnit('s', promql(available)`${available} / ${loss}`)
}

export function worst<Label extends string>(expr: Expr<Label>): Expr<never> {
  return max(expr)
}

/** Bytes of a topic that come in and go out. */
export const topicBytes = promql(
  sum(rate(m.topicBytesIn), ['topic'])
)`${sum(rate(m.topicBytesIn), ['topic'])} + ${sum(rate(m.topicBytesOut), ['topic'])}`

/** The p50, p95 and p99 of a histogram. */
export function percentiles(metric: Definition<'histogram'>): readonly Query[] {
  return [0.5, 0.95, 0.99].map(q => ({ expr: quantile(q, metric), legend: `p${q * 100}` }))
}

/** Mean time of a request of one API, phase by phase: together they are its mean duration. */
export function phases(api: string): readonly Query[] {
  const spent = sum(rate(m.requestPhaseTime, { where: { api } }), ['phase'])
  const requests = sum(countRate(m.requestDuration, { where: { api } }))
  const text = `${spent.text} / on() group_left() ${requests.text}`
  return [{ expr: inUnit('s', { ...spent, text, metrics: [...spent.metrics, ...requests.metrics] }) }]
}

/** The mean over the time range; 0 without observations. */
export function meanInRange(metric: Definition<'histogram'>): Expr<never> {
  const options = { range: '$__range' }
  return inUnit('s', share(sum(sumRate(metric, options)), sum(countRate(metric, options))))
}
