// ShareFetch and ShareAcknowledge in a whole broker: injected faults, quotas and request metrics.
import { AcknowledgeType, apis, Errors } from '@streambus/protocol'
import { expect, onTestFinished, test } from 'vitest'
import { startBroker } from '../src/index.ts'
import { connect, produce, topicIdOf } from './faults/clients.ts'

const MEMBER = { groupId: 'workers', memberId: 'm' }
const RELEASE = [{ firstOffset: 0, lastOffset: 0, acknowledgeTypes: [AcknowledgeType.release] }]
const error = 'NOT_LEADER_OR_FOLLOWER'
const { code } = Errors[error]

/** A share session in which the member holds offset 0 of `orders` and of `audit`. */
async function holding() {
  const broker = await startBroker({ memory: true, topics: ['orders', 'audit'] })
  onTestFinished(() => broker.stop())
  const app = await connect(broker.bootstrap)
  onTestFinished(() => app.destroy())
  const configs = [{ name: 'share.auto.offset.reset', value: 'earliest' }]
  const resources = [{ resourceType: 32, resourceName: MEMBER.groupId, configs }]
  await app.send(apis.alterConfigs, { resources, validateOnly: false })
  await app.send(apis.findCoordinator, { keyType: 0, coordinatorKeys: [MEMBER.groupId] })
  const join = { ...MEMBER, memberEpoch: 0, subscribedTopicNames: ['orders', 'audit'] }
  await expect.poll(async () => (await app.send(apis.shareGroupHeartbeat, join)).errorCode).toBe(0)
  const ids = [await topicIdOf(app, 'orders'), await topicIdOf(app, 'audit')]
  let epoch = 0
  const request = (acknowledgementBatches: typeof RELEASE | null) => ({
    ...MEMBER,
    shareSessionEpoch: epoch++,
    topics: ids.flatMap(topicId =>
      acknowledgementBatches === null ? [] : [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }]
    )
  })
  const limits = { maxWaitMs: 20, minBytes: 1, maxRecords: 10, batchSize: 10, forgottenTopicsData: [] }
  const fetch = (batches: typeof RELEASE | null) => app.send(apis.shareFetch, { ...request(batches), ...limits })
  const acknowledge = () => app.send(apis.shareAcknowledge, request(RELEASE))
  /** One field of partition 0, for `orders` and for `audit`. */
  const codes = <P>(
    { responses }: { responses: readonly { topicId: string; partitions: readonly P[] }[] },
    field: keyof P
  ) => ids.map(id => responses.find(({ topicId }) => topicId === id)?.partitions[0]?.[field])
  await Promise.all([produce(app, 'orders'), produce(app, 'audit')])
  for (let held = 0; held < 2;) {
    const { responses } = await fetch([])
    held += responses.flatMap(({ partitions }) => partitions.flatMap(each => each.acquiredRecords)).length
  }
  const redelivered = async () => codes(await fetch(null), 'acquiredRecords').map(ranges => Array.isArray(ranges))
  return { broker, app, fetch, acknowledge, codes, redelivered }
}

test("a topic's error in ShareFetch rejects only its acknowledgements, and the session continues", async () => {
  const { broker, fetch, codes, redelivered } = await holding()
  await broker.faults.error({ api: 'ShareFetch', topic: 'orders', error, count: 1 })
  const response = await fetch(RELEASE)
  expect(response.responses).toHaveLength(2)
  expect(codes(response, 'errorCode')).toEqual([code, 0])
  expect(codes(response, 'acknowledgeErrorCode')).toEqual([code, 0])
  expect(await redelivered()).toEqual([false, true])
})

test('an error without a topic rejects all partitions of the next request that names some', async () => {
  const { broker, fetch, acknowledge, codes, redelivered } = await holding()
  const fault = await broker.faults.error({ api: 'ShareFetch', error, count: 1 })
  await broker.faults.error({ api: 'ShareAcknowledge', error, count: 1 })
  await fetch(null)
  expect(fault.hits).toBe(0)
  expect(codes(await fetch(RELEASE), 'acknowledgeErrorCode')).toEqual([code, code])
  expect(codes(await acknowledge(), 'errorCode')).toEqual([code, code])
  expect(await redelivered()).toEqual([false, false])
  expect(codes(await acknowledge(), 'errorCode')).toEqual([0, 0])
  expect(await redelivered()).toEqual([true, true])
})

test('a session error fails the whole request', async () => {
  const { broker, fetch } = await holding()
  await broker.faults.error({ api: 'ShareFetch', error: 'SHARE_SESSION_NOT_FOUND' })
  expect(await fetch(null)).toMatchObject({ errorCode: Errors.SHARE_SESSION_NOT_FOUND.code, responses: [] })
})

test('a ShareFetch response counts toward the fetch quota, and keeps its records', async () => {
  const { app, fetch, codes } = await holding()
  await produce(app, 'orders', 'x'.repeat(5_000))
  const entity = [{ entityType: 'client-id', entityName: 'app' }]
  const ops = [{ key: 'consumer_byte_rate', value: 100, remove: false }]
  await app.send(apis.alterClientQuotas, { entries: [{ entity, ops }], validateOnly: false })
  const response = await fetch(null)
  expect(codes(response, 'acquiredRecords')[0]).toMatchObject([{ firstOffset: 1 }])
  expect(response.throttleTimeMs).toBeGreaterThan(10_000)
})

test('the wait of a ShareFetch is a long poll in the metrics, not work', async () => {
  const { broker, fetch } = await holding()
  const read = async (name: string, labels: object): Promise<number> => {
    const { values = [] } = (await broker.registry.getSingleMetric(name)?.get()) ?? {}
    return values.find(each => expect.objectContaining(labels).asymmetricMatch(each.labels))?.value ?? 0
  }
  const waits = async () => [
    await read('streambus_purgatory_completed_total', { operation: 'share_fetch', result: 'expired' }),
    await read('streambus_request_phase_time_seconds_total', { api: 'ShareFetch', phase: 'remote' })
  ]
  const [expired = 0, seconds = 0] = await waits()
  await fetch(null)
  const after = await waits()
  expect(after[0]).toBe(expired + 1)
  expect(after[1]).toBeGreaterThan(seconds + 0.01)
})
