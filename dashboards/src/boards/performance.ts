// The Performance dashboard: latency, traffic and errors of requests, by API and phase.
import { catalogue as m } from '@streambus/metrics'
import type { Board } from '../board.ts'
import { bucketsOf, countRate, gauge, mean, nonZero, observed, quantile, rate, sum, topk } from '../expr.ts'
import { collapsed, section } from '../layout.ts'
import { to } from '../links.ts'
import { bars, heatmap, table, timeseries } from '../panels.ts'
import { clients } from './clients.ts'
import { gateway } from './gateway.ts'
import { connectionShare, failedShare, loopUtilization, percentiles, phases } from './shared.ts'

const latency = section('Latency', [
  timeseries('Produce Latency', {
    description:
      'Time from decoding a request until its response is ready. With acks=all it includes fsync and replication.',
    queries: percentiles(m.produceLatency),
    limits: { bad: 0.1 },
    width: 6,
    exemplars: true
  }),
  timeseries('Consume Latency', {
    description: 'Fetch processing time, excluding the wait for data.',
    queries: percentiles(m.consumeLatency),
    limits: { bad: 0.1 },
    width: 6,
    exemplars: true
  }),
  timeseries('Commit Latency', {
    description: 'Time from append until the high watermark passes the batch.',
    queries: percentiles(m.commitLatency),
    width: 6
  }),
  timeseries('End-to-End Latency', {
    description: 'Time from the record timestamp to delivery. Consumers that are catching up raise it.',
    queries: percentiles(m.endToEndLatency),
    width: 6
  }),
  heatmap('Produce Latency Distribution', {
    description: 'Request count by latency bucket. Two bands indicate two kinds of request.',
    queries: [{ expr: bucketsOf(m.produceLatency), legend: '{{le}}' }]
  }),
  timeseries('P99 Request Duration by API', {
    description: 'Total request time, including long polls: an idle fetch takes fetch.max.wait.ms.',
    queries: [{ expr: observed(quantile(0.99, m.requestDuration, { by: ['api'] })) }],
    noValue: 'idle',
    legend: 'table',
    width: 12,
    exemplars: true
  })
])

const time = section('Request phases', [
  timeseries('Produce by Phase', {
    description:
      'Mean time per phase, stacked. commit: fsync and replication. local: the event loop. send: the client.',
    queries: phases('Produce'),
    stack: true
  }),
  timeseries('Fetch by Phase', {
    description: 'Mean time per phase. remote is the long poll that the consumer requested.',
    queries: phases('FetchConsumer'),
    stack: true
  }),
  timeseries('Event Loop Time by API', {
    description: 'Summed over the selected brokers. 100 % is one fully used event loop.',
    queries: [{ expr: nonZero(sum(rate(m.requestPhaseTime, { where: { phase: 'local' } }), ['api'])) }],
    stack: true,
    links: to('streambus-runtime')
  }),
  timeseries('P99 by Phase, Produce', {
    description: 'Shows which phase causes tail latency.',
    queries: [{ expr: quantile(0.99, m.requestPhase, { where: { api: 'Produce' }, by: ['phase'] }) }]
  }),
  timeseries('Slow Requests', {
    queries: [{ expr: nonZero(sum(rate(m.slowRequests), ['api'])) }],
    unit: 'cps',
    links: to('streambus-logs')
  }),
  timeseries('Saturation by Broker', {
    description: 'An undersized broker first exhausts its event loop or its connections.',
    queries: [
      { expr: loopUtilization, legend: 'event loop {{instance}}' },
      { expr: connectionShare, legend: 'connections {{listener}} {{instance}}' }
    ],
    max: 1,
    links: to('streambus-runtime')
  })
])

const traffic = section('Traffic', [
  timeseries('Requests by API', {
    queries: [{ expr: nonZero(sum(countRate(m.requestDuration), ['api'])) }],
    unit: 'reqps',
    legend: 'table'
  }),
  timeseries('Network', {
    queries: [
      { expr: sum(rate(m.networkBytesIn)), legend: 'in' },
      { expr: sum(rate(m.networkBytesOut)), legend: 'out' }
    ]
  }),
  timeseries('Requests in Flight', {
    queries: [{ expr: nonZero(sum(gauge(m.requestsInFlight), ['api'])) }],
    legend: 'table'
  }),
  timeseries('Requests by Broker', {
    description: 'Imbalance means that leaders or traffic are unevenly distributed.',
    queries: [{ expr: sum(rate(m.networkRequests), ['instance']) }],
    unit: 'reqps'
  }),
  timeseries('Mean Request Size', {
    queries: [{ expr: observed(mean(m.requestSize, { by: ['api'] })) }],
    noValue: 'idle'
  }),
  timeseries('Mean Response Size', {
    queries: [{ expr: observed(mean(m.responseSize, { by: ['api'] })) }],
    noValue: 'idle'
  })
])

const errors = section('Errors', [
  timeseries('Error Codes', {
    description: 'The ten most frequent error codes by API. Some retriable errors are normal.',
    queries: [{ expr: nonZero(topk(10, sum(rate(m.requestErrors), ['api', 'error']))) }],
    unit: 'cps'
  }),
  timeseries('Error Ratio', {
    description: 'Share of results that are server errors. RequestErrorRateHigh fires above 1 % for one API.',
    queries: [{ expr: failedShare, legend: 'server errors' }],
    limits: { warn: 0.01, bad: 0.05 }
  }),
  timeseries('Handler Failures and Parse Errors', {
    description:
      'Both close the connection. A handler failure is a broker bug; a parse error usually comes from a non-Kafka client.',
    queries: [
      { expr: sum(rate(m.requestFailures)), legend: 'handler failed' },
      { expr: sum(rate(m.requestParseErrors), ['reason']), legend: 'parse error {{reason}}' }
    ],
    unit: 'cps'
  })
])

const waits = collapsed('Purgatory', [
  timeseries('Delayed Requests', { queries: [{ expr: sum(gauge(m.purgatorySize), ['operation']) }] }),
  timeseries('P95 Wait', { queries: [{ expr: observed(quantile(0.95, m.purgatoryWait, { by: ['operation'] })) }] }),
  timeseries('Completed Delayed Requests', {
    description: 'satisfied: the condition was met. expired: the request timed out, as idle fetches do.',
    queries: [{ expr: sum(rate(m.purgatoryCompleted), ['operation', 'result']) }],
    unit: 'cps'
  }),
  timeseries('Watch Keys', {
    description: 'One per partition of each delayed request or fetch session. Growth without more of those is a leak.',
    queries: [{ expr: sum(gauge(m.purgatoryWatchKeys), ['operation']) }],
    width: 24,
    height: 6
  })
])

const batches = collapsed('Batches', [
  timeseries('Batch Size', {
    description: 'Most of the cost is per batch. If batches are small, raise linger.ms and batch.size.',
    queries: [
      { expr: quantile(0.5, m.produceBatchBytes), legend: 'p50' },
      { expr: quantile(0.99, m.produceBatchBytes), legend: 'p99' }
    ],
    width: 6
  }),
  timeseries('Records per Batch', {
    queries: [
      { expr: mean(m.produceBatchRecords), legend: 'mean' },
      { expr: quantile(0.99, m.produceBatchRecords), legend: 'p99' }
    ],
    width: 6
  }),
  timeseries('Batches by Codec', {
    queries: [
      { expr: sum(rate(m.produceBatches), ['codec']) },
      { expr: sum(rate(m.batchesRecompressed)), legend: 'recompressed' }
    ],
    unit: 'cps',
    width: 6
  }),
  timeseries('Produce Requests by acks', {
    description: 'Records sent with acks=1 or acks=0 can be lost.',
    queries: [{ expr: sum(rate(m.produceAcks), ['acks']), legend: 'acks={{acks}}' }],
    unit: 'reqps',
    width: 6
  }),
  timeseries('Fetches by Kind', {
    description: 'If many fetches are empty, raise fetch.min.bytes and fetch.max.wait.ms in the consumers.',
    queries: [{ expr: sum(rate(m.fetches), ['kind']) }],
    unit: 'reqps',
    width: 8
  }),
  heatmap('Batch Size Distribution', {
    queries: [{ expr: bucketsOf(m.produceBatchBytes), legend: '{{le}}' }],
    width: 16
  }),
  timeseries('Fetch Sessions', {
    queries: [
      { expr: sum(gauge(m.fetchSessions)), legend: 'sessions' },
      { expr: sum(gauge(m.fetchSessionPartitions)), legend: 'cached partitions' }
    ],
    width: 12
  }),
  timeseries('Fetch Session Evictions', {
    description: 'rejected or cache_full: the cache has reached its limit of sessions or partitions.',
    queries: [
      { expr: sum(rate(m.fetchSessionEvictions), ['reason']) },
      { expr: sum(rate(m.fetchSessionRejections)), legend: 'rejected' }
    ],
    unit: 'cps',
    width: 12
  })
])

const connections = collapsed('Connections and clients', [
  timeseries('Connections', {
    queries: [
      { expr: sum(gauge(m.connectionsActive), ['listener']), legend: '{{listener}}' },
      { expr: sum(gauge(m.connectionsLimit), ['listener']), legend: '{{listener}} limit' }
    ],
    isLogarithmic: true,
    width: 6
  }),
  timeseries('Opened and Closed', {
    description: 'Connection churn costs more than long-lived connections.',
    queries: [
      { expr: sum(rate(m.connectionsCreated)), legend: 'opened' },
      { expr: sum(rate(m.connectionsClosed), ['reason']), legend: 'closed: {{reason}}' }
    ],
    unit: 'cps',
    width: 6
  }),
  timeseries('Network Errors', {
    queries: [{ expr: nonZero(sum(rate(m.networkErrorsByReason), ['reason'])) }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Backpressure', {
    description: 'The broker stops reading from a connection until the client has read its responses.',
    queries: [
      { expr: sum(gauge(m.connectionsBackpressured)), legend: 'connections' },
      { expr: sum(gauge(m.responseQueueSize)), legend: 'queued responses' }
    ],
    width: 6
  }),
  timeseries('Socket Buffers', {
    queries: [{ expr: sum(gauge(m.socketBuffered), ['direction']) }],
    width: 6
  }),
  bars('Client Software', {
    queries: [{ expr: topk(10, sum(gauge(m.clientSoftware, { name: { not: '' } }), ['name', 'version'])) }],
    limits: 'plain',
    noValue: 'not reported',
    width: 6
  }),
  table('Versions in Use', {
    description: 'API versions that clients use.',
    queries: [{ expr: observed(sum(rate(m.requestVersions), ['api', 'version'])) }],
    unit: 'reqps',
    columns: { api: 'API', version: 'Version', Value: 'Requests' },
    sortBy: 'Requests'
  })
])

export const performance: Board = {
  uid: 'streambus-performance',
  description: 'Request latency and phases, traffic, errors, purgatory, batches, connections and clients.',
  variables: [],
  sections: [latency, time, traffic, errors, waits, batches, connections, clients, gateway]
}
