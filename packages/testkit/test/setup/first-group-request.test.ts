import { findCoordinatorApi, offsetFetchApi } from '@streambus/protocol'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { expect, onTestFinished, test } from 'vitest'
import { startBroker, startCluster } from '../../src/index.ts'

test.each([
  ['a broker', () => startBroker()],
  ['a cluster', () => startCluster(3)]
])('the coordinator that %s has just named serves the first group request', async (_, start) => {
  const setup = await start()
  onTestFinished(() => setup.stop())
  const addresses = parseBootstrap(setup.bootstrap)
  const open = async (address: (typeof addresses)[number]): Promise<Connection> => {
    const connection = await Connection.open({ address, clientId: 'test' })
    onTestFinished(() => connection.close())
    return connection
  }
  const coordinators = new Map(await Promise.all(addresses.map(async each => [each.port, await open(each)] as const)))
  // Staggered, so that some lookups arrive while the offsets topic is being created.
  const firstRequest = async (index: number): Promise<number | undefined> => {
    await new Promise(resolve => setTimeout(resolve, index * 2))
    const groupId = `group-${index}`
    const lookup = await open(addresses[index % addresses.length] as (typeof addresses)[number])
    const { port, errorCode } = await lookup.send(findCoordinatorApi, { key: groupId, keyType: 0 }, { version: 3 })
    const response = await coordinators.get(port)?.send(offsetFetchApi, { groupId, topics: null }, { version: 7 })
    return errorCode || response?.errorCode
  }
  const errorCodes = await Promise.all(Array.from({ length: 30 }, (_, index) => firstRequest(index)))
  expect(new Set(errorCodes)).toEqual(new Set([0]))
})
