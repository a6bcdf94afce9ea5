// The panels that the Starter and Overview dashboards share. Keep their titles: users search for them.
import { catalogue as m } from '@streambus/metrics'
import { gauge, max, ofPrometheus, perGroup, promql, quantile, rate, sum } from '../expr.ts'
import { to } from '../links.ts'
import { gaugePanel, stat, timeseries } from '../panels.ts'
import { STATUS, brokerStatus as status } from './shared.ts'

export const messageThroughput = timeseries('Message Throughput', {
  description: 'Records per second over the selected brokers.',
  queries: [
    { expr: sum(rate(m.messagesProduced)), legend: 'produced' },
    { expr: sum(rate(m.messagesConsumed)), legend: 'consumed' }
  ],
  unit: 'recps',
  links: to('streambus-topics')
})

export const byteThroughput = timeseries('Byte Throughput', {
  description: 'Record batch bytes per second over the selected brokers.',
  queries: [
    { expr: sum(rate(m.bytesProduced)), legend: 'produced' },
    { expr: sum(rate(m.bytesConsumed)), legend: 'consumed' }
  ],
  links: to('streambus-topics')
})

export const storage = timeseries('Storage', {
  description: 'Used and available space of all log directories, stacked.',
  queries: [
    { expr: sum(gauge(m.storageUsed)), legend: 'used' },
    { expr: sum(gauge(m.storageAvailable)), legend: 'available' }
  ],
  stack: true,
  links: to('streambus-storage')
})

export const produceLatency = gaugePanel('P99 Produce Latency', {
  description: 'HighProduceLatency fires above 100 ms.',
  queries: [{ expr: quantile(0.99, m.produceLatency) }],
  limits: { warn: 0.05, bad: 0.1 },
  max: 0.25,
  noValue: 'idle',
  links: to('streambus-performance')
})

export const consumeLatency = gaugePanel('P99 Consume Latency', {
  description: 'Excludes the time that a fetch waits for data.',
  queries: [{ expr: quantile(0.99, m.consumeLatency) }],
  limits: { warn: 0.05, bad: 0.1 },
  max: 0.25,
  noValue: 'idle',
  links: to('streambus-performance')
})

export const brokerStatus = stat('Broker Status', {
  description: 'Lifecycle status of each broker. A broker that Prometheus cannot scrape is shown as down.',
  queries: [{ expr: status }],
  unit: 'none',
  mappings: [STATUS],
  isFilled: true,
  limits: 'plain',
  noValue: 'no broker',
  links: to('streambus-cluster')
})

export const brokerActivity = timeseries('Broker Activity', {
  description: 'Open connections and requests in flight, including delayed requests.',
  queries: [
    { expr: sum(gauge(m.brokerConnections)), legend: 'connections' },
    { expr: sum(gauge(m.brokerActiveRequests)), legend: 'active requests' }
  ],
  links: to('streambus-performance')
})

export const maxTimeLag = stat('Max Time Lag', {
  description: 'Age of the oldest unconsumed record of any group whose lag is known.',
  queries: [{ expr: max(perGroup(m.consumerGroupLagSeconds)) }],
  unit: 's',
  limits: { warn: 300, bad: 1800 },
  noValue: 'no group',
  links: to('streambus-consumers')
})

const firing = ofPrometheus(
  'count(ALERTS{alertstate="firing",alertname!~"Watchdog|IncidentRecovering",cluster=~"$cluster|",namespace=~"$namespace|"})'
)

export const firingAlerts = stat('Firing Alerts', {
  description: 'Alerts of this cluster and alerts without a cluster label, except Watchdog.',
  queries: [{ expr: promql(firing)`${firing} or ${sum(gauge(m.brokerStatus))} * 0` }],
  limits: { warn: 1 },
  links: to('streambus-monitoring'),
  unit: 'none'
})
