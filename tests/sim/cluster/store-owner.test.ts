// Which object store prefix a cluster accepts as its own, and what it reports.
// For real clusters, see tests/faults/remote.
import { encodeOwner } from '@streambus/tiered-storage'
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const URL = 's3://bucket/a'
const OWNER = `${URL}/cluster.json`
const options = { brokers: 3, linesMax: 5_000, settings: { 'remote.storage.url': URL } }
/** Longer than a broker caches its check of the store's owner. */
const NOTICED_MS = 70_000

function ownerOf(cluster: SimCluster, path = OWNER) {
  const { clusterId, storeId } = JSON.parse(String(cluster.store.objects.get(path)))
  return { clusterId, storeId }
}
const storeIdOf = (cluster: SimCluster) => cluster.image.remote.store?.storeId

/** For each broker, the id of the store that it accepts, or its error. */
function ownerChecks(cluster: SimCluster): Promise<(string | undefined)[]> {
  const checks = cluster.ids.map(async id => (await cluster.machine(id).running?.remote?.stores.own())?.storeId)
  return Promise.all(checks.map(check => check.catch((error: Error) => error.message)))
}

async function expectAccepted(cluster: SimCluster): Promise<void> {
  const storeId = storeIdOf(cluster)
  expect(ownerOf(cluster)).toEqual({ clusterId: cluster.image.clusterId, storeId })
  expect(await ownerChecks(cluster)).toEqual([storeId, storeId, storeId])
}

test('the cluster claims its prefix, and every broker accepts and probes it', () =>
  withSimCluster(options, async cluster => {
    await cluster.sleep(12_000)
    await expectAccepted(cluster)
    const deleted = cluster.store.requests.filter(({ operation }) => operation === 'delete').map(({ path }) => path)
    expect(deleted).toEqual(expect.arrayContaining(cluster.ids.map(id => `${URL}/probes/broker-${id}`)))
    expect(cluster.trace.lines().join()).not.toContain('has not claimed')
  }))

test.each(['lost-response', 'late', 'denied'] as const)('an emptied prefix is claimed once, despite %s writes', fault =>
  withSimCluster(options, async cluster => {
    await cluster.sleep(5_000)
    const ids = new Set([storeIdOf(cluster)])
    cluster.store.objects.clear()
    cluster.store.faultOf = ({ operation, path }) => {
      ids.add(storeIdOf(cluster))
      return operation === 'put' && path === OWNER ? fault : null
    }
    await cluster.sleep(NOTICED_MS + 20_000)
    cluster.store.faultOf = () => null
    await cluster.sleep(10_000)
    await expectAccepted(cluster)
    expect(ids.size).toBe(2)
  })
)

test('the delayed write of an earlier claim does not lock the cluster out of its own prefix', () =>
  withSimCluster(options, async cluster => {
    await cluster.sleep(5_000)
    const earlier = cluster.store.objects.get(OWNER) as Buffer
    cluster.store.objects.clear()
    await cluster.sleep(NOTICED_MS)
    expect(cluster.store.objects.get(OWNER)).not.toEqual(earlier)
    cluster.store.objects.set(OWNER, earlier)
    await cluster.sleep(NOTICED_MS)
    await expectAccepted(cluster)
  }))

test('a cluster that loses the race to one with the same id leaves the prefix alone', () =>
  withSimCluster(options, async cluster => {
    await cluster.sleep(5_000)
    const rival = { clusterId: cluster.image.clusterId, storeId: 'rival' }
    cluster.store.objects.clear()
    cluster.store.faultOf = ({ operation, path }) => {
      if (operation === 'put' && path === OWNER) cluster.store.objects.set(OWNER, encodeOwner(rival))
      return null
    }
    await cluster.sleep(NOTICED_MS)
    expect(ownerOf(cluster)).toEqual(rival)
    for (const verdict of await ownerChecks(cluster)) expect(verdict).toContain('belongs to another cluster')
  }))

test('a broker with another URL says so, and writes nothing there', () => {
  const settings = { ...options.settings }
  return withSimCluster({ ...options, settings }, async cluster => {
    await cluster.sleep(5_000)
    await cluster.stop('graceful', 3)
    settings['remote.storage.url'] = 's3://bucket/b'
    cluster.start(3)
    await cluster.sleep(30_000)
    expect(cluster.trace.lines().join()).toContain('All brokers need the same remote.storage.url')
    expect(cluster.store.keys('s3://bucket/b')).toEqual([])
  })
})

test('a missing permission is logged with the failed check', () =>
  withSimCluster(options, async cluster => {
    cluster.store.faultOf = ({ operation }) => (operation === 'delete' ? 'denied' : null)
    await cluster.stop('graceful', 3)
    cluster.start(3)
    await cluster.sleep(40_000)
    expect(cluster.trace.lines().join()).toContain('the delete check failed')
  }))
