// ACLs and quotas apply to the authenticated principal.
import {
  alterClientQuotasApi,
  consumerGroupHeartbeatApi,
  createAclsApi,
  createTopicsApi,
  findCoordinatorApi,
  metadataApi,
  produceApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBroker, type TestBroker } from '../src/start-broker.ts'

const USERS = 'user_admin="a" user_ann="b" user_bob="c"'
const connections: Connection[] = []
let broker: TestBroker
let admin: Connection

async function login(username: string, password: string): Promise<Connection> {
  const [address] = parseBootstrap(broker.bootstrap)
  if (address === undefined) throw new Error('there is no broker')
  const security = { tls: null, login: { mechanism: 'PLAIN', username, password } } as const
  const connection = await Connection.open({ address, clientId: 'app', security })
  connections.push(connection)
  return connection
}

beforeAll(async () => {
  broker = await startBroker({
    memory: true,
    config: {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required ${USERS};`,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin'
    }
  })
  admin = await login('admin', 'a')
  const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  await admin.send(createTopicsApi, { topics: [topic], timeoutMs: 30_000 })
}, 60_000)

afterAll(async () => {
  for (const connection of connections) await connection.close()
  await broker.stop()
})

function produceTo(connection: Connection, bytes = 10) {
  const batch = new RecordBatchBuilder()
  batch.append({ key: null, value: Buffer.alloc(bytes, 'x'), headers: [], timestamp: 1_700_000_000_000 })
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: batch.build() }] }]
  return connection.send(produceApi, { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }, { version: 9 })
}

const errorOf = async (connection: Connection): Promise<number | undefined> =>
  (await produceTo(connection)).responses[0]?.partitionResponses[0]?.errorCode

test('an ACL applies to its user at once, also on open connections', async () => {
  const [ann, bob] = [await login('ann', 'b'), await login('bob', 'c')]
  expect([await errorOf(ann), await errorOf(bob)]).toEqual([29, 29])
  const rule = { resourceType: 2, resourceName: 't', resourcePatternType: 3, host: '*', permissionType: 3 }
  await admin.send(createAclsApi, { creations: [{ ...rule, principal: 'User:ann', operation: 4 }] })
  expect([await errorOf(ann), await errorOf(bob)]).toEqual([0, 29])
  const seenBy = async (connection: Connection) =>
    (await connection.send(metadataApi, { topics: null, allowAutoTopicCreation: false })).topics.map(({ name }) => name)
  expect([await seenBy(ann), await seenBy(bob)]).toEqual([['t'], []])
})

test('a regex subscription matches only the topics that the member may describe', async () => {
  for (const name of ['orders-open', 'orders-secret']) {
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
    await admin.send(createTopicsApi, { topics: [topic], timeoutMs: 30_000 })
  }
  const rule = { resourcePatternType: 3, host: '*', permissionType: 3, principal: 'User:bob', operation: 3 }
  const creations = [
    { ...rule, resourceType: 2, resourceName: 'orders-open' },
    { ...rule, resourceType: 3, resourceName: 'g' }
  ]
  await admin.send(createAclsApi, { creations })
  // Creates __consumer_offsets.
  await admin.send(findCoordinatorApi, { keyType: 0, coordinatorKeys: ['g'] })
  const { topics } = await admin.send(metadataApi, { topics: null, allowAutoTopicCreation: false })
  const nameOf = (id: string) => topics.find(({ topicId }) => topicId === id)?.name
  const bob = await login('bob', 'c')
  const memberId = 'AAAAAAAAAAAAAAAAAAAAAQ'
  let memberState = { memberId, memberEpoch: 0, subscribedTopicRegex: 'orders-.*', topicPartitions: [] }
  const seen = async () => {
    const request = { groupId: 'g', rebalanceTimeoutMs: 30_000, subscribedTopicNames: [], ...memberState }
    const { errorCode, memberEpoch, assignment } = await bob.send(consumerGroupHeartbeatApi, request, { version: 1 })
    expect(errorCode).toBe(0)
    memberState = { ...memberState, memberEpoch }
    return assignment?.topicPartitions.map(({ topicId }) => nameOf(topicId)) ?? []
  }
  await expect.poll(() => seen()).toEqual(['orders-open'])
})

test('a quota for one user slows that user only', async () => {
  const ann = await login('ann', 'b')
  const entity = [{ entityType: 'user', entityName: 'ann' }]
  const ops = [{ key: 'producer_byte_rate', value: 10_000, remove: false }]
  await admin.send(alterClientQuotasApi, { entries: [{ entity, ops }], validateOnly: false })
  // Exceeds the quota's burst, however slow this machine is.
  const { throttleTimeMs } = await produceTo(ann, 900_000)
  expect(throttleTimeMs).toBeGreaterThan(10_000)
  expect((await produceTo(admin, 900_000)).throttleTimeMs).toBe(0)
})
