import { once } from 'node:events'
import fs from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { LivePrometheus, type Sample } from '../../monitoring/observability/prometheus.ts'
import { type DiscoveredTarget, discoverEndpoints, discoverPods, operatorJob } from './discovery.ts'
import { hasProgram } from './files.ts'
import { ofKind, readManifests, type ServiceMonitor, type StatefulSet } from './manifests.ts'
import { brokerJob, PROMETHEUS_FILES, readPrometheus, type ScrapeConfig } from './scrape-config.ts'

const manifests = readManifests()
const [broker] = ofKind<StatefulSet>(manifests, 'StatefulSet') as [StatefulSet]
const TARGETS_FILE = 'targets.json'
const [monitor] = ofKind<ServiceMonitor>(manifests, 'ServiceMonitor') as [ServiceMonitor]

/** Registers a test's cleanup. Tests run concurrently, because Prometheus takes 5 s to find its targets. */
type Defer = (clean: () => Promise<void> | void) => void

/** A scrape job, and what Kubernetes would find for it. */
interface Job {
  readonly config: ScrapeConfig
  readonly targets: readonly DiscoveredTarget[]
}

/** A real Prometheus runs the configurations, with local addresses and file-based instead of Kubernetes discovery. */
describe.skipIf(!hasProgram('prometheus')).concurrent('up{job="streambus"} (needs prometheus on the PATH)', () => {
  test.for([
    ['beside the broker', PROMETHEUS_FILES.static, 1],
    ['in docker/compose.yaml', PROMETHEUS_FILES.compose, 1],
    ['in docker/minimal', PROMETHEUS_FILES.minimal, 1],
    ['for several brokers', PROMETHEUS_FILES.multiBroker, 3]
  ] as const)('%s', async ([, file, count], { onTestFinished: defer }) => {
    const brokers = await startBrokers(count, defer)
    const samples = await checkUpMetric(withAddresses(brokerJob(readPrometheus(file)), brokers), brokers, defer)
    if (count === 1) return
    for (const { labels } of samples) expect(labels).toMatchObject({ cluster: 'production', environment: 'prod' })
  })

  test('in Kubernetes, found as pods', async ({ onTestFinished: defer }) => {
    const brokers = await startBrokers(2, defer)
    const targets = discoverPods(broker, 2, addressesOf(brokers))
    expect(targets).toHaveLength(6)
    const job = withFileDiscovery(brokerJob(readPrometheus(PROMETHEUS_FILES.kubernetes)), targets)
    const samples = await checkUpMetric(job, brokers, defer)
    expect(new Set(samples.map(({ labels }) => labels['instance']))).toEqual(new Set(['streambus-0', 'streambus-1']))
  })

  test('in Kubernetes, by the ServiceMonitor', async ({ onTestFinished: defer }) => {
    const brokers = await startBrokers(2, defer)
    const targets = discoverEndpoints(manifests, 2, addressesOf(brokers))
    expect(targets).toHaveLength(8)
    const samples = await checkUpMetric(withFileDiscovery(operatorJob(monitor), targets), brokers, defer)
    for (const { labels } of samples) expect(labels['service']).toBe('streambus-metrics')
  })

  test('not by a ServiceMonitor without jobLabel', async ({ onTestFinished: defer }) => {
    const brokers = await startBrokers(1, defer)
    const { jobLabel: _, ...spec } = monitor.spec
    const targets = discoverEndpoints(manifests, 1, addressesOf(brokers))
    const { names } = await scrape(withFileDiscovery(operatorJob({ ...monitor, spec }), targets), brokers, defer)
    expect(names).toEqual(['streambus-metrics'])
  })

  test('not for several brokers without the line that renames the job', async ({ onTestFinished: defer }) => {
    const brokers = await startBrokers(1, defer)
    const { relabel_configs: _, ...config } = brokerJob(readPrometheus(PROMETHEUS_FILES.multiBroker))
    const { names } = await scrape(withAddresses(config, brokers), brokers, defer)
    expect(names).toEqual(['streambus-cluster'])
  })
})

interface FakeBroker {
  readonly address: string
  readonly stop: () => void
}

/** Checks that `up` is 1 for exactly the brokers, and becomes 0 when they stop. */
async function checkUpMetric(job: Job, brokers: readonly FakeBroker[], defer: Defer): Promise<readonly Sample[]> {
  const { prometheus, names } = await scrape(job, brokers, defer)
  expect(names).toEqual(['streambus'])
  const all = (samples: readonly Sample[]): boolean => samples.length === brokers.length
  const samples = await prometheus.until('up{job="streambus"} == 1', all)
  // An unwanted target, such as the Kafka port, would increase this count.
  expect(await prometheus.until('count(up)', counts => counts.length === 1)).toMatchObject([{ value: brokers.length }])
  for (const { stop } of brokers) stop()
  await prometheus.until('up{job="streambus"} == 0', all)
  return samples
}

/** Starts Prometheus with this job, waits until it has scraped all brokers, and returns their `job` labels. */
async function scrape(
  { config, targets }: Job,
  brokers: readonly FakeBroker[],
  defer: Defer
): Promise<{ readonly prometheus: LivePrometheus; readonly names: readonly string[] }> {
  const folder = tempDir('prometheus')
  defer(() => folder.remove())
  fs.writeFileSync(path.join(folder.path, TARGETS_FILE), JSON.stringify(targets))
  const prometheus = await LivePrometheus.start(folder.path, { jobs: [config] })
  defer(() => prometheus.stop())
  const samples = await prometheus.until('up == 1', found => found.length === brokers.length)
  return { prometheus, names: [...new Set(samples.map(({ labels }) => labels['job'] ?? ''))] }
}

async function startBrokers(count: number, defer: Defer): Promise<FakeBroker[]> {
  const servers = Array.from({ length: count }, () =>
    createServer((request, response) => {
      response.statusCode = request.url === '/metrics' ? 200 : 404
      response.setHeader('content-type', 'text/plain; version=0.0.4')
      response.end('# TYPE streambus_broker_status gauge\nstreambus_broker_status 2\n')
    }).listen(0, '127.0.0.1')
  )
  return Promise.all(
    servers.map(async server => {
      await once(server, 'listening')
      const stop = (): void => {
        server.close()
        server.closeAllConnections()
      }
      defer(stop)
      return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, stop }
    })
  )
}

/** The metrics port is a fake broker's; nothing listens on the other one. */
function addressesOf(brokers: readonly FakeBroker[]): (podIndex: number, portName: string) => string {
  return (index, name) => (name === 'metrics' ? (brokers[index]?.address ?? '') : '127.0.0.1:1')
}

function withAddresses(job: ScrapeConfig, brokers: readonly FakeBroker[]): Job {
  const { static_configs: configs = [], ...rest } = job
  const addresses = brokers.map(({ address }) => address)
  return { config: { ...rest, static_configs: configs.map(each => ({ ...each, targets: addresses })) }, targets: [] }
}

/** Replaces the job's Kubernetes discovery with file-based discovery of `targets`. */
function withFileDiscovery(job: ScrapeConfig, targets: readonly DiscoveredTarget[]): Job {
  const { kubernetes_sd_configs: _, ...rest } = job
  return { config: { ...rest, file_sd_configs: [{ files: [TARGETS_FILE] }] }, targets }
}
