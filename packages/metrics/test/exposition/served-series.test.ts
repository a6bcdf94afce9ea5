import { Registry } from 'prom-client'
import { describe, expect, it } from 'vitest'
import { type BrokerMetrics, createBrokerMetrics } from '../../src/broker-metrics.ts'
import { catalogue } from '../../src/catalogue.ts'
import { Listing } from '../../src/exposition/snapshot.ts'
import { writeSnapshot } from '../../src/exposition/write.ts'
import { registerIn } from '../../src/prom-client.ts'
import { parseScrape } from '../support/text-format.ts'

/** Metrics with the series that a broker creates at startup for three APIs. */
function withApis(): BrokerMetrics {
  const metrics = createBrokerMetrics()
  const { requestDuration, requestsInFlight, requestResults, slowRequests, requestFailures } = metrics.cells
  for (const api of ['Produce', 'Metadata', 'JoinGroup']) {
    for (const family of [requestDuration, requestsInFlight, slowRequests, requestFailures]) family.child(api)
    for (const outcome of ['good', 'bad']) requestResults.child(api, outcome)
  }
  return metrics
}

/** The series of one API, without buckets and sums. Also checks that the scrape counts its series correctly. */
async function seriesOf(metrics: BrokerMetrics, api: string): Promise<Record<string, number>> {
  const { values } = parseScrape(await metrics.render())
  expect(values.get('streambus_metrics_series')).toBe(values.size)
  const series = [...values].filter(([name]) => name.includes(`api="${api}"`) && !/_(bucket|sum)\{/.test(name))
  return Object.fromEntries(
    series.map(([name, value]) => [name.replace(/^streambus_|\{api="\w+",?|\}/g, ' ').trim(), value])
  )
}

const UNUSED = { request_failures_total: 0 }
const AT_ZERO = {
  ...UNUSED,
  requests_in_flight: 0,
  'request_results_total outcome="good"': 0,
  'request_results_total outcome="bad"': 0,
  slow_requests_total: 0
}

describe('the series of an API', () => {
  it('appear together with its first request, and stay when the request has left', async () => {
    const metrics = withApis()
    expect(await seriesOf(metrics, 'JoinGroup')).toEqual(UNUSED)
    metrics.cells.requestsInFlight.child('JoinGroup').add(1)
    expect(await seriesOf(metrics, 'JoinGroup')).toEqual({ ...AT_ZERO, requests_in_flight: 1 })
    metrics.cells.requestsInFlight.child('JoinGroup').add(-1)
    expect(await seriesOf(metrics, 'JoinGroup')).toEqual(AT_ZERO)
    expect(await seriesOf(metrics, 'Metadata')).toEqual(UNUSED)
  })

  it('include a histogram from its first observation, even of zero', async () => {
    const metrics = withApis()
    metrics.cells.requestDuration.child('Metadata').observe(0)
    expect(await seriesOf(metrics, 'Metadata')).toEqual({ ...UNUSED, request_duration_seconds_count: 1 })
  })

  it('are served at zero if they are the first of their metric, or on request', async () => {
    const metrics = withApis()
    const all = { ...AT_ZERO, request_duration_seconds_count: 0 }
    expect(await seriesOf(metrics, 'Produce')).toEqual(all)
    metrics.serveUnused(() => true)
    expect(await seriesOf(metrics, 'Metadata')).toEqual(all)
  })
})

it('the placeholder of a histogram has one bucket, unless a real series will continue it', async () => {
  const { values } = parseScrape(await createBrokerMetrics().render())
  const bucketsOf = (name: string): string[] => [...values.keys()].filter(each => each.startsWith(`${name}_bucket`))
  expect(bucketsOf('streambus_raft_peer_rtt_seconds')).toEqual([
    'streambus_raft_peer_rtt_seconds_bucket{group="metadata",peer="",le="+Inf"}'
  ])
  expect(bucketsOf('streambus_raft_election_seconds')).toHaveLength(12)
})

describe('an unknown value', () => {
  it('is absent from both formats and from a registry, until it is known', async () => {
    const metrics = createBrokerMetrics()
    const { partitionEndOffset, processOpenDescriptors, cpuThrottled } = metrics.cells
    partitionEndOffset.child('t', '0').set(Number.NaN)
    partitionEndOffset.child('t', '1').set(7)
    processOpenDescriptors.set(Number.NaN)
    cpuThrottled.value = Number.NaN
    const registry = new Registry()
    registerIn(registry, metrics, 'all')
    for (const text of [await metrics.render(), await metrics.render('openmetrics'), await registry.metrics()]) {
      const lines = text.split('\n')
      expect(
        lines.filter(line => /^(process_open_fds|streambus_(partition_end_offset|cpu_throttled))/.test(line))
      ).toEqual(['streambus_partition_end_offset{topic="t",partition="1"} 7'])
    }
    const { values } = parseScrape(await metrics.render())
    expect(values.get('streambus_metrics_series')).toBe(values.size)
    // The series budget must not hand the place of an offline partition to another one.
    expect(metrics.seriesCount()).toBe(values.size + 3)
    partitionEndOffset.child('t', '0').set(0)
    expect(await metrics.render()).toContain('streambus_partition_end_offset{topic="t",partition="0"} 0\n')
  })

  it('is absent from a listing', () => {
    const listing = new Listing(catalogue.partitionEndOffset)
    listing.add(['t', '0'], Number.NaN)
    listing.add(['t', '1'], 7)
    const { values } = parseScrape([...writeSnapshot([listing], 'text', 100)].join(''))
    expect([...values]).toEqual([['streambus_partition_end_offset{topic="t",partition="1"}', 7]])
  })
})
