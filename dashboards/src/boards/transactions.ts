// The Transactions dashboard: open, committed and aborted transactions, and idempotent producers.
import { catalogue as m } from '@streambus/metrics'
import type { Board } from '../board.ts'
import { bucketsOf, gauge, max, promql, quantile, rate, share, sum, topk, total } from '../expr.ts'
import { section } from '../layout.ts'
import { bars, heatmap, stat, timeseries } from '../panels.ts'
import { percentiles } from './shared.ts'

const ended = promql(
  sum(rate(m.transactionsAborted))
)`${sum(rate(m.transactionsAborted))} + ${sum(rate(m.transactionsCommitted))}`
const abortRatio = share(sum(rate(m.transactionsAborted)), ended)

const now = section(null, [
  stat('Active', {
    description: 'Transactions that are open or being completed.',
    queries: [{ expr: total(m.transactionsActive) }],
    unit: 'none',
    limits: 'plain',
    sparkline: true,
    width: 4
  }),
  stat('Abort Ratio', {
    description: 'Share of completed transactions that were aborted.',
    queries: [{ expr: abortRatio }],
    limits: { warn: 0.05, bad: 0.1 },
    width: 4
  }),
  stat('Oldest Open', {
    description: 'read_committed consumers wait behind an open transaction.',
    queries: [{ expr: max(gauge(m.transactionOldestOpen)) }],
    limits: { warn: 60, bad: 900 },
    width: 4
  }),
  stat('Hanging', { queries: [{ expr: total(m.transactionsHanging) }], unit: 'none', limits: { bad: 1 }, width: 4 }),
  stat('Markers Pending', {
    queries: [{ expr: total(m.transactionMarkersPending) }],
    unit: 'none',
    limits: { warn: 100 },
    width: 4
  }),
  stat('Transactional Ids', { queries: [{ expr: total(m.transactionalIds) }], unit: 'none', limits: 'plain', width: 4 })
])

const course = section('Transactions', [
  timeseries('Committed and Aborted', {
    queries: [
      { expr: sum(rate(m.transactionsStarted)), legend: 'started' },
      { expr: sum(rate(m.transactionsCommitted)), legend: 'committed' },
      { expr: sum(rate(m.transactionsAborted)), legend: 'aborted' }
    ],
    unit: 'cps'
  }),
  timeseries('Aborts by Reason', {
    description: 'client: the application aborted. timeout: the producer was too slow or has exited.',
    queries: [{ expr: sum(rate(m.transactionAborts), ['reason']) }],
    unit: 'cps'
  }),
  timeseries('By State', {
    queries: [{ expr: sum(gauge(m.transactionsByState), ['state']) }],
    unit: 'none',
    stack: true
  }),
  timeseries('Duration', { queries: percentiles(m.transactionDuration) }),
  heatmap('Duration Distribution', {
    queries: [{ expr: bucketsOf(m.transactionDuration), legend: '{{le}}' }],
    width: 8
  }),
  timeseries('Failed Markers', {
    description: 'A commit is not visible in a partition until its marker is written.',
    queries: [{ expr: sum(rate(m.transactionMarkerErrors)), legend: 'failed' }],
    unit: 'cps'
  }),
  timeseries('P99 Completion Time', {
    description: 'prepare: until the decision is durable. markers: until every partition has its marker.',
    queries: [{ expr: quantile(0.99, m.transactionPhase, { by: ['phase'] }) }],
    noValue: 'none ended',
    width: 12,
    height: 6
  }),
  timeseries('Verification Failures', {
    description: 'Batches rejected because the coordinator has no such open transaction, typically after a timeout.',
    queries: [{ expr: sum(rate(m.transactionVerificationFailures)), legend: 'rejected' }],
    unit: 'cps',
    width: 12,
    height: 6
  })
])

const effects = section('Consumers and producers', [
  bars('LSO Lag', {
    description: 'Records that read_committed consumers cannot read yet, for the ten worst partitions.',
    queries: [
      {
        expr: topk(10, max(gauge(m.partitionLsoLag), ['topic', 'partition'])),
        legend: '{{topic}}-{{partition}}'
      }
    ],
    limits: 'plain'
  }),
  timeseries('Idempotent Producers', {
    description: 'Duplicates are harmless retries. Out-of-order and fenced batches are rejected.',
    queries: [
      { expr: sum(rate(m.producerDuplicates)), legend: 'duplicates' },
      { expr: sum(rate(m.producerOutOfOrder)), legend: 'out of order' },
      { expr: sum(rate(m.producersFenced)), legend: 'fenced' }
    ],
    unit: 'cps'
  }),
  timeseries('Producer IDs', { queries: [{ expr: total(m.producerIds), legend: 'producers' }], width: 4 }),
  timeseries('Expired Producer IDs', {
    queries: [{ expr: sum(rate(m.producerExpirations)), legend: 'expired' }],
    unit: 'cps',
    width: 4
  })
])

export const transactions: Board = {
  uid: 'streambus-transactions',
  description: 'Transaction rates, durations and aborts, and idempotent producers.',
  variables: [],
  sections: [now, course, effects]
}
