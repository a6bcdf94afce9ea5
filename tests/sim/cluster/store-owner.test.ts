import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'

const URL = 's3://bucket/a'
const settings = { 'remote.storage.url': URL }

test('the cluster claims its prefix once, and every broker accepts it', () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    await cluster.sleep(12_000)
    const { storeId } = cluster.image.remote.store ?? {}
    const owner = JSON.parse(String(cluster.store.objects.get(`${URL}/cluster.json`)))
    expect(owner).toEqual({ clusterId: cluster.image.clusterId, storeId })
    for (const id of cluster.ids)
      expect(await cluster.machine(id).running?.remote?.stores.own()).toMatchObject({ storeId })
  }))
