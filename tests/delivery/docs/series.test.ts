// Checks the series counts in docs/METRICS.md against real brokers.
import fs from 'node:fs'
import { parseExposition, type TimedScrape } from '@streambus/admin/monitoring'
import { catalogue, type Definition } from '@streambus/metrics'
import { startBroker, startCluster, type TestBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { fill } from '../../../bench/scrape/fill.ts'
import { rowsBelow } from './markdown.ts'

type Scrape = TimedScrape['scrape']

const page = fs.readFileSync(new URL('../../../docs/METRICS.md', import.meta.url), 'utf8')
/** The page rounds its figures, and some series depend on the platform or on timing. */
const TOLERANCE = 0.05

async function start(config: Record<string, string> = {}): Promise<TestBroker> {
  const broker = await startBroker({ config: { 'metrics.cache.ms': '0', ...config } })
  onTestFinished(() => broker.stop())
  return broker
}

/** A scrape of a monitored broker, whose health checks and earlier scrapes have created series of HTTP requests. */
async function scrape({ adminUrl }: Pick<TestBroker, 'adminUrl'>): Promise<Scrape> {
  const get = async (path: string): Promise<string> => (await fetch(adminUrl + path)).text()
  for (const path of ['/health', '/ready', '/metrics']) await get(path)
  return parseExposition(await get('/metrics'))
}

function countOf(samples: Scrape): number {
  return [...samples.values()].flat().length
}

function expectDocumented(rowStart: string, samples: Scrape): void {
  const row = rowsBelow(page, 'Broker').find(([name]) => name?.startsWith(rowStart))
  const documented = Number(row?.[1]?.replace(',', ''))
  const count = countOf(samples)
  expect(Math.abs(documented / count - 1), `${count} series, documented as ${documented}`).toBeLessThan(TOLERANCE)
}

test('an idle broker has under 1,500 series, and every name that it has with the unused series', async () => {
  const small = await scrape(await start())
  const full = await scrape(await start({ 'metrics.unused.series.enable': 'true' }))
  expect(countOf(small)).toBeLessThan(1_500)
  expect(small.get('streambus_metrics_series')?.[0]?.value).toBe(countOf(small))
  expect([...small.keys()]).toEqual([...full.keys()])
  expectDocumented('idle, single', small)
  expectDocumented('idle, with `metrics.unused.series.enable=true`', full)
})

test('the idle brokers of a cluster have the documented series', async () => {
  const cluster = await startCluster(3, { config: { 'metrics.cache.ms': '0' } })
  onTestFinished(() => cluster.stop())
  await expect
    .poll(async () => {
      for (const broker of cluster.brokers) expectDocumented('idle, in a cluster', await scrape(broker))
      return true
    })
    .toBe(true)
})

test('a broker with topics and groups has the documented series', async () => {
  const broker = await start()
  const [host = '', port] = broker.bootstrap.split(':')
  await fill({ host, port: Number(port) }, { topics: 50, partitions: 10, groups: 30 })
  const samples = await scrape(broker)
  expect(samples.get('streambus_consumer_group_partition_lag')).toHaveLength(300)
  expectDocumented('50 topics of 10 partitions, and 30 groups', samples)
  const labelSets = [...samples.values()].flat().map(({ labels }) => labels)
  const ofPartition = labelSets.filter(({ topic, partition }) => topic === 'topic-0049' && partition === '0')
  const ofApi = labelSets.filter(({ api }) => api === 'CreateTopics')
  const documented = /A partition has (\d+) series, and a Kafka API in use at least (\d+)/.exec(page)
  expect(documented?.slice(1).map(Number)).toEqual([ofPartition.length, ofApi.length])
})

test('a client has the documented series', () => {
  const ofClient = Object.values<Definition>(catalogue).filter(({ labels }) => labels.includes('client_id'))
  for (const { labels } of ofClient) expect(labels).toContain('user')
  expect(/have (\d+) series each, with the labels `client_id` and `user`/.exec(page)?.[1]).toBe(String(ofClient.length))
})
