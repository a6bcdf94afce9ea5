import { findCoordinatorApi, offsetFetchApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'

test.each([1, 3])('the coordinator that FindCoordinator names serves the first group request (%i brokers)', brokers =>
  withSimCluster({ brokers, diskMsMax: 5 }, async cluster => {
    const firstRequest = async (index: number): Promise<number> => {
      const { client } = cluster.session()
      const connections = await Promise.all(cluster.ids.map(id => client.node(id)))
      // Staggered, so that some lookups arrive while the offsets topic is being created.
      await cluster.sleep(index * 2)
      const groupId = `group-${index}`
      const lookup = { key: groupId, keyType: 0 }
      const found = await connections[index % brokers]!.send(findCoordinatorApi, lookup, { version: 3 })
      if (found.errorCode !== 0) return found.errorCode
      const coordinator = connections[found.nodeId - 1]!
      return (await coordinator.send(offsetFetchApi, { groupId, topics: null }, { version: 7 })).errorCode
    }
    const errorCodes = await Promise.all(Array.from({ length: 30 }, (_, index) => firstRequest(index)))
    expect(new Set(errorCodes)).toEqual(new Set([0]))
  })
)
