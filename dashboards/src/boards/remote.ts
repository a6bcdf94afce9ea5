// The Object Store dashboard: tiered storage, the continuous backup and the store's requests.
import { catalogue as m } from '@streambus/metrics'
import type { Board } from '../board.ts'
import { gauge, increase, inUnit, max, min, observed, promql, quantile, rate, sum, topk } from '../expr.ts'
import { section } from '../layout.ts'
import { stat, timeseries } from '../panels.ts'

const off = { noValue: 'no object store' } as const
const untiered = { noValue: 'no tiered topic' } as const
const count = { unit: 'none', decimals: 0 } as const

const lastCut = max(gauge(m.backupLastCut))
const cutAge = inUnit('s', promql(lastCut)`time() - (${lastCut} > 0)`)

const now = section(null, [
  stat('Store Usable', {
    ...off,
    ...count,
    description: '0 if any broker cannot use the object store.',
    queries: [{ expr: min(gauge(m.remoteStoreUsable)) }],
    limits: { bad: 1, isFloor: true }
  }),
  stat('Last Cut', {
    description: 'Age of the last restorable cut: the writes that a restore would lose.',
    queries: [{ expr: cutAge }],
    limits: { warn: 100, bad: 400 },
    noValue: 'no cut',
    sparkline: true
  }),
  stat('Upload Lag', {
    ...untiered,
    queries: [{ expr: max(gauge(m.remoteUploadLagSeconds)) }],
    limits: { warn: 900 },
    sparkline: true
  }),
  stat('Remote Size', { ...untiered, queries: [{ expr: sum(gauge(m.remoteSize)) }], limits: 'plain', sparkline: true }),
  stat('Segments to Copy', {
    ...untiered,
    ...count,
    description: 'After a restore, keep the original prefix until this is 0.',
    queries: [{ expr: sum(gauge(m.remoteOriginSegments)) }],
    limits: 'plain'
  }),
  stat('Corrupt Reads', {
    ...off,
    ...count,
    description: 'Reads of corrupt or missing objects in the last hour.',
    queries: [{ expr: sum(increase(m.remoteCorruptions, { range: '1h' })) }],
    limits: { bad: 1 }
  })
])

const tiering = section('Tiered storage', [
  timeseries('Upload Lag in Bytes', {
    description: 'This data stays on the local disks until it is uploaded.',
    queries: [{ expr: topk(20, sum(gauge(m.remoteUploadLagBytes), ['topic'])) }]
  }),
  timeseries('Upload Lag in Time', { queries: [{ expr: topk(20, max(gauge(m.remoteUploadLagSeconds), ['topic'])) }] }),
  timeseries('Remote Size by Topic', { queries: [{ expr: topk(20, sum(gauge(m.remoteSize), ['topic'])) }] }),
  timeseries('Remote Segments', { queries: [{ expr: sum(gauge(m.remoteSegments)), legend: 'segments' }] }),
  timeseries('Cache Lookups', { queries: [{ expr: sum(rate(m.remoteCacheReads), ['result']) }], unit: 'cps' }),
  timeseries('Cache Size', { queries: [{ expr: sum(gauge(m.remoteCacheSize), ['instance']) }] })
])

const backup = section('Continuous backup and collection', [
  timeseries('Age and Duration of Cuts', {
    queries: [
      { expr: cutAge, legend: 'age of the last cut' },
      { expr: max(gauge(m.backupInterval)), legend: 'interval' },
      { expr: observed(quantile(0.99, m.backupCutDuration)), legend: 'p99 duration' }
    ]
  }),
  timeseries('Bytes Uploaded and Collected', {
    queries: [
      { expr: sum(rate(m.remoteUploadedBytes), ['kind']), legend: 'uploaded: {{kind}}' },
      { expr: sum(rate(m.remoteCollectedBytes)), legend: 'collected' }
    ]
  }),
  timeseries('Objects Collected', {
    queries: [{ expr: sum(rate(m.remoteCollectedObjects)), legend: 'objects' }],
    unit: 'cps'
  }),
  timeseries('Failed Tasks', { queries: [{ expr: sum(rate(m.remoteFailures), ['task']) }], unit: 'cps' })
])

const requests = section('Store requests', [
  timeseries('Requests', {
    description: 'Retries included, as the provider bills them.',
    queries: [{ expr: sum(rate(m.remoteRequests), ['operation', 'outcome']) }],
    unit: 'reqps',
    width: 8
  }),
  timeseries('Request Latency (p99)', {
    queries: [{ expr: observed(quantile(0.99, m.remoteRequestDuration, { by: ['operation'] })) }],
    width: 8
  }),
  timeseries('Transfer', { queries: [{ expr: sum(rate(m.remoteRequestBytes), ['operation']) }], width: 8 })
])

export const remote: Board = {
  uid: 'streambus-remote',
  description: 'Tiered storage and the continuous backup: upload lag, the last restorable cut and store requests.',
  variables: [],
  sections: [now, tiering, backup, requests]
}
