// Sends every mutating request to a broker, and checks the audit log entries.
import { readWhole } from '@streambus/base'
import * as protocol from '@streambus/protocol'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { expect, test } from 'vitest'
import { MemoryDisk } from '../src/memory-disk.ts'
import { startBroker } from '../src/start-broker.ts'

const timeoutMs = 30_000
const partitions = [{ partitionIndex: 0 }]
const rule = { resourceType: 2, resourceName: 'orders', principal: 'User:bob', host: '*', operation: 3 }
const filter = { resourceTypeFilter: 2, resourceNameFilter: 'orders', patternTypeFilter: 3, principalFilter: null }
const user = { name: 'eve', mechanism: 1 }
const bytes = Buffer.alloc(32)
const config = { name: 'retention.ms', value: '60000' }
const topic = { resourceType: 2, resourceName: 'orders' }
const entity = [{ entityType: 'user', entityName: 'eve' }]

const EXPECTED_ENTRIES = [
  `CreateTopics: ${[
    'topic orders: created with 2 partitions',
    'topic orders: retention.ms=60000',
    'topic old: created with 2 partitions',
    'topic old: retention.ms=60000',
    'topic bad/name: created with 2 partitions: rejected, INVALID_TOPIC_EXCEPTION',
    'topic bad/name: retention.ms=60000: rejected, INVALID_TOPIC_EXCEPTION'
  ].join('; ')}`,
  'CreatePartitions: topic orders: 3 partitions',
  'AlterConfigs: topic orders: all configuration overrides replaced; topic orders: retention.ms=60000',
  'IncrementalAlterConfigs: topic orders: retention.ms deleted; topic orders: segment.ms, if unset, set to 60000',
  'CreateAcls: added: User:bob may read topic orders',
  'DeleteAcls: deleted: ACLs of all principals for orders; deleted: User:bob may read topic orders',
  'AlterUserScramCredentials: user eve: added, with a password for SCRAM-SHA-256',
  'AlterUserScramCredentials: user eve: deleted',
  'AlterClientQuotas: user eve: producer_byte_rate=1000',
  'DeleteRecords: orders-0: all records deleted',
  'ElectLeaders: every partition: preferred leader election',
  'AlterPartitionReassignments: orders-0: reassigned to brokers 1: rejected, INVALID_REPLICA_ASSIGNMENT',
  'WriteTxnMarkers: none-0: transaction of producer 5 aborted: rejected, UNKNOWN_TOPIC_OR_PARTITION',
  'OffsetDelete: group g: offset of orders-0 deleted: rejected, NOT_COORDINATOR',
  'AlterShareGroupOffsets: share group g: start offset of orders-0 set to 3: rejected, NOT_COORDINATOR',
  'DeleteShareGroupOffsets: share group g: offsets of orders deleted: rejected, NOT_COORDINATOR',
  'DeleteGroups: group g: deleted: rejected, NOT_COORDINATOR',
  'UpdateFeatures: transaction.version=1',
  'UnregisterBroker: broker 7: unregistered: rejected, BROKER_ID_NOT_REGISTERED',
  'RemoveRaftVoter: broker 7: removed as a voter: rejected, VOTER_NOT_FOUND',
  'AddRaftVoter: broker 7: added as a voter: rejected, INVALID_REQUEST',
  'DeleteTopics: topic old: deleted',
  'Metadata: topic new: auto-created'
]

async function sendAll(connection: Connection): Promise<void> {
  const created = { numPartitions: 2, replicationFactor: -1, assignments: [], configs: [config] }
  const topics = ['orders', 'old', 'bad/name'].map(name => ({ name, ...created }))
  const response = await connection.send(protocol.createTopicsApi, { topics, timeoutMs, validateOnly: false })
  await connection.send(protocol.createPartitionsApi, {
    topics: [{ name: 'orders', count: 3, assignments: null }],
    timeoutMs,
    validateOnly: false
  })
  const resources = [{ ...topic, configs: [config] }]
  await connection.send(protocol.alterConfigsApi, { resources, validateOnly: false })
  const deleted = [{ name: 'retention.ms', configOperation: 1, value: null }]
  const ifUnset = { name: 'segment.ms', configOperation: protocol.SET_IF_UNSET_OPERATION, value: '60000' }
  await connection.send(protocol.incrementalAlterConfigsApi, {
    resources: [{ ...topic, configs: [...deleted, ifUnset] }],
    validateOnly: false
  })
  const creations = [{ ...rule, resourcePatternType: 3, permissionType: 3 }]
  await connection.send(protocol.createAclsApi, { creations })
  const filters = [{ ...filter, hostFilter: null, operation: 1, permissionType: 1 }]
  await connection.send(protocol.deleteAclsApi, { filters })
  const upsertions = [{ ...user, iterations: 4096, salt: bytes, saltedPassword: bytes }]
  await connection.send(protocol.alterUserScramCredentialsApi, { deletions: [], upsertions })
  await connection.send(protocol.alterUserScramCredentialsApi, { deletions: [user], upsertions: [] })
  const ops = [{ key: 'producer_byte_rate', value: 1000, remove: false }]
  await connection.send(protocol.alterClientQuotasApi, { entries: [{ entity, ops }], validateOnly: false })
  await connection.send(protocol.deleteRecordsApi, {
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: -1 }] }],
    timeoutMs
  })
  await connection.send(protocol.electLeadersApi, { electionType: 0, topicPartitions: null, timeoutMs })
  await connection.send(protocol.alterPartitionReassignmentsApi, {
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, replicas: [1] }] }],
    timeoutMs
  })
  const marker = { producerId: 5, producerEpoch: 0, transactionResult: false, coordinatorEpoch: 0 }
  await connection.send(protocol.writeTxnMarkersApi, {
    markers: [{ ...marker, topics: [{ name: 'none', partitionIndexes: [0] }] }]
  })
  await connection.send(protocol.offsetDeleteApi, { groupId: 'g', topics: [{ name: 'orders', partitions }] })
  const shared = {
    groupId: 'g',
    topics: [{ topicName: 'orders', partitions: [{ partitionIndex: 0, startOffset: 3 }] }]
  }
  await connection.send(protocol.alterShareGroupOffsetsApi, shared)
  await connection.send(protocol.deleteShareGroupOffsetsApi, shared)
  await connection.send(protocol.deleteGroupsApi, { groupsNames: ['g'] })
  const featureUpdates = [{ feature: 'transaction.version', maxVersionLevel: 1, upgradeType: 2 }]
  await connection.send(protocol.updateFeaturesApi, { featureUpdates, validateOnly: false })
  await connection.send(protocol.unregisterBrokerApi, { brokerId: 7 })
  const voter = { clusterId: null, voterId: 7, voterDirectoryId: protocol.ZERO_UUID }
  await connection.send(protocol.removeRaftVoterApi, voter)
  await connection.send(protocol.addRaftVoterApi, { ...voter, timeoutMs, listeners: [] })
  const old = response.topics.find(({ name }) => name === 'old')
  await connection.send(protocol.deleteTopicsApi, {
    topics: [{ name: null, topicId: old?.topicId ?? '' }],
    topicNames: [],
    timeoutMs
  })
  await connection.send(protocol.metadataApi, {
    topics: ['orders', 'new', 'bad/name'].map(name => ({ name, topicId: protocol.ZERO_UUID })),
    allowAutoTopicCreation: true
  })
}

async function auditedChanges(send: typeof sendAll, overrides = {}): Promise<string[]> {
  const disk = new MemoryDisk()
  const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
  const settings = { 'audit.log.path': '/audit.log', 'authorizer.class.name': authorizer }
  const broker = await startBroker({ disk, config: { ...settings, ...overrides, 'super.users': 'User:ANONYMOUS' } })
  const [address] = parseBootstrap(broker.bootstrap)
  const connection = await Connection.open({ address: address as NonNullable<typeof address>, clientId: 'test' })
  try {
    await send(connection)
  } finally {
    await connection.close()
    await broker.stop()
  }
  const lines = readWhole(disk, '/audit.log').toString().trim().split('\n')
  const events = lines.map(line => JSON.parse(line) as { event: string; api: string; changes: string[] })
  const changes = events.filter(({ event }) => event === 'change')
  return changes.map(({ api, changes: details }) => `${api}: ${details.join('; ')}`)
}

test('each audit entry names what was changed or requested', async () => {
  expect(await auditedChanges(sendAll)).toEqual(EXPECTED_ENTRIES)
}, 120_000)

test('an auto-creation that the controller does not confirm is audited with its error', async () => {
  const request = { topics: [{ name: 'new', topicId: protocol.ZERO_UUID }], allowAutoTopicCreation: true }
  const send = async (connection: Connection) => void (await connection.send(protocol.metadataApi, request))
  expect(await auditedChanges(send, { 'default.replication.factor': 3 })).toEqual([
    'Metadata: topic new: auto-created: rejected, INVALID_REPLICATION_FACTOR'
  ])
})
