import { Errors } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { newTopic, openController } from '../controller/harness.ts'

const registration = (nodeId: number, maxVersion?: number) => {
  const broker = { nodeId, host: 'h', port: 9092, rack: null, isClean: true, clusterId: 'cluster' }
  return { ...broker, ...(maxVersion !== undefined && { maxVersion }) }
}
const RAISE = { version: 1, validateOnly: false }

test('a new cluster starts at the version of its first broker', async () => {
  const { cluster, store } = await openController({ brokerIds: [] })
  await cluster.register(registration(1, 1))
  expect(store.image.protocolVersion).toBe(1)
})

test('an upgraded cluster keeps its version until it is raised, which needs every broker', async () => {
  const { cluster, store, disk, log } = await openController({ brokerIds: [1, 2] })
  await cluster.register(registration(1, 1))
  await cluster.changeBrokerState({ nodeId: 2, isFenced: true, isStopping: false })
  expect((await cluster.raiseVersion(RAISE)).errorMessage).toMatch(/^broker 2 does not support metadata.version 26/)
  await cluster.register(registration(2, 1))
  // A rollback withdraws the support.
  await cluster.register(registration(1))
  expect((await cluster.raiseVersion(RAISE)).errorMessage).toMatch(/^broker 1 does not support/)
  await cluster.register(registration(1, 1))
  expect((await cluster.raiseVersion({ ...RAISE, validateOnly: true })).errorCode).toBe(0)
  expect(store.image.protocolVersion).toBe(0)
  expect((await cluster.raiseVersion(RAISE)).errorCode).toBe(0)
  expect((await cluster.raiseVersion({ ...RAISE, version: 0 })).errorMessage).toMatch(/cannot be lowered/)
  await log.close(true)
  expect((await openController({ disk, brokerIds: [] })).store.image.protocolVersion).toBe(1)
})

test('a record with a field of a later version is not written', async () => {
  const { controller, store } = await openController()
  await controller.createTopics([newTopic('t')], { validateOnly: false })
  const { id: topicId, partitions } = store.image.topicByName('t')!
  const records = [{ type: 'partition', topicId, ...partitions[0]!, unverified: [] } as const]
  const before = store.knownIndex
  const errorCode = await controller.execute(
    'change_broker',
    () => ({ records, respond: () => 0 }),
    rejection => rejection.errorCode
  )
  expect([errorCode, store.knownIndex]).toEqual([Errors.UNSUPPORTED_VERSION.code, before])
})

test.each([
  [true, []],
  [false, [3]]
])('from version 1, fencing a broker with isOnlyFailure=%s leaves %j eligible', async (isOnlyFailure, eligible) => {
  const { cluster, controller, store } = await openController({ brokerIds: [], minInSync: 2 })
  for (const nodeId of [1, 2, 3]) {
    await cluster.register(registration(nodeId, 1))
    await cluster.changeBrokerState({ nodeId, isFenced: false, isStopping: false })
  }
  await controller.createTopics([newTopic('t', { assignments: [[3, 1, 2]] })], { validateOnly: false })
  await cluster.changeBrokerState({ nodeId: 3, isFenced: true, isStopping: false, isOnlyFailure })
  expect(store.image.topicByName('t')?.partitions[0]).toMatchObject({ leader: 1, isr: [1, 2], eligible })
})
