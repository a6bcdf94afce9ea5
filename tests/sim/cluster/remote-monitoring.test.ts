// What five brokers report about their object store during an outage, a failover and a misconfiguration.
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const URL = 's3://bucket/a'
const SETTINGS = { 'remote.storage.url': URL, 'metrics.enabled': 'true' }
const TIERED = { 'remote.storage.enable': 'true', 'local.retention.ms': '1000', 'segment.ms': '1000' }
const ASSIGNMENT = [
  [1, 2, 3],
  [2, 3, 4]
]

/** Defaults to broker 5, which has no replica. */
const viewOf = (cluster: SimCluster, id = 5) => cluster.machine(id).running!.clusterView
const statusOf = async (cluster: SimCluster, id = 5) => (await viewOf(cluster, id).remoteStorage()).value!

/** The samples of a metric on all running brokers. */
async function samplesOf(cluster: SimCluster, name: string): Promise<number[]> {
  const brokers = cluster.ids.flatMap(id => (cluster.machine(id).running && cluster.machine(id).broker) ?? [])
  const pages = await Promise.all(brokers.map(({ metrics }) => metrics.render()))
  const samples = pages.join('\n').matchAll(new RegExp(`^streambus_${name}\\{.*\\} (.*)`, 'gm'))
  return Array.from(samples, ([, value]) => Number(value))
}

async function storageChecksOf(cluster: SimCluster): Promise<string[]> {
  const { value } = await viewOf(cluster).brokers({ withChecks: true })
  return value.map(({ checks }) => checks.find(({ name }) => name === 'storage')?.state ?? '')
}

/** Creates a tiered topic. The returned function writes enough to roll a few segments of its first partition. */
async function tieredTopic(cluster: SimCluster): Promise<() => Promise<void>> {
  const topic = await cluster.admin.createTopic({ name: 'orders', assignment: ASSIGNMENT, configs: TIERED })
  return async () => {
    for (let batch = 0; batch < 4; batch++) await cluster.produce({ topic, index: 0 }, ['x'.repeat(9_000)])
  }
}

test('the upload lag and the age of the cut grow during an outage, across a failover, and then recover', () =>
  withSimCluster({ brokers: 5, settings: SETTINGS }, async cluster => {
    const fill = await tieredTopic(cluster)
    await fill()
    await cluster.sleep(30_000)
    const healthy = await statusOf(cluster)
    expect(healthy).toMatchObject({ url: URL, uploadLag: { bytes: 0, ms: 0 }, backup: { isOverdue: false } })
    expect(healthy.sizeBytes).toBeGreaterThan(27_000)
    expect(healthy.backup.ageMs).toBeLessThan(25_000)
    expect(await samplesOf(cluster, 'remote_size_bytes')).toEqual([healthy.sizeBytes, 0])
    expect(cluster.trace.lines().join('\n')).not.toContain('the object store is unusable')

    cluster.store.faultOf = () => 'unavailable'
    await fill()
    await cluster.sleep(70_000)
    const { uploadLag: before } = await statusOf(cluster)
    expect(before?.bytes).toBeGreaterThan(27_000)
    expect(await storageChecksOf(cluster)).toEqual(Array(5).fill('degraded'))
    expect(await samplesOf(cluster, 'remote_store_usable')).toEqual([0, 0, 0, 0, 0])

    await cluster.stop('kill', 1)
    await cluster.sleep(35_000)
    const { value: outage, missingBrokers } = await viewOf(cluster).remoteStorage()
    expect(missingBrokers).toEqual([1])
    expect(outage).toMatchObject({ uploadLag: { bytes: before?.bytes }, backup: { isOverdue: true } })
    expect(outage?.uploadLag?.ms).toBeGreaterThan(100_000)
    expect(await samplesOf(cluster, 'remote_upload_lag_bytes')).toEqual([before?.bytes])
    expect(new Set(await samplesOf(cluster, 'backup_last_cut_timestamp_seconds')).size).toBe(1)

    cluster.store.faultOf = () => null
    await cluster.sleep(45_000)
    expect(await statusOf(cluster)).toMatchObject({ uploadLag: { bytes: 0 }, backup: { isOverdue: false } })
    expect(await storageChecksOf(cluster)).toEqual(Array(4).fill('ok'))
  }))

test('the upload lag is unknown, not zero, while a leader is missing or has no remote.storage.url', () => {
  const settings = { ...SETTINGS }
  return withSimCluster({ brokers: 5, settings }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 'single', assignment: [[1]], configs: TIERED })
    for (let batch = 0; batch < 3; batch++) await cluster.produce({ topic, index: 0 }, ['x'.repeat(9_000)])
    await cluster.sleep(8_000)
    await cluster.stop('graceful', 1)
    const { value: offline, missingBrokers } = await viewOf(cluster).remoteStorage()
    expect([offline?.uploadLag, missingBrokers]).toEqual([null, [1]])
    expect(offline?.segments).toBeGreaterThan(0)

    settings['remote.storage.url'] = ''
    cluster.start(1)
    await cluster.healed()
    for (const id of [1, 5]) {
      const { url, uploadLag, brokers } = await statusOf(cluster, id)
      expect([url, uploadLag, brokers[0]?.state, brokers[1]?.state]).toEqual([URL, null, 'unconfigured', 'usable'])
    }
    expect(await storageChecksOf(cluster)).toEqual(['degraded', 'ok', 'ok', 'ok', 'ok'])
    const { value: topics } = await viewOf(cluster).topics(['single'])
    expect(topics[0]?.partitions[0]?.log?.remote).toMatchObject({ segments: offline?.segments, uploadLag: null })
  })
})

test('a failed upload triggers a store check, and a restart does not reset the age of the upload lag', () =>
  withSimCluster({ brokers: 5, settings: { ...SETTINGS, 'remote.backup.interval.ms': '0' } }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 'single', assignment: [[1]], configs: TIERED })
    await cluster.sleep(20_000)
    // Denies only PUTs, which the read-only check of the bucket's owner cannot detect.
    cluster.store.faultOf = ({ operation }) => (operation === 'put' ? 'denied' : null)
    for (let batch = 0; batch < 3; batch++) await cluster.produce({ topic, index: 0 }, ['x'.repeat(9_000)])
    await cluster.sleep(15_000)
    expect.soft((await statusOf(cluster)).brokers[0]?.state).toBe('denied')
    await cluster.stop('graceful', 1)
    cluster.start(1)
    await cluster.healed()
    expect((await statusOf(cluster)).uploadLag?.ms).toBeGreaterThan(15_000)
  }))
