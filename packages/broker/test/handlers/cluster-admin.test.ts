import { DiskError } from '@streambus/base'
import type { DescribeClusterRequest } from '@streambus/protocol'
import { OffsetOutOfRange } from '@streambus/storage-log'
import * as fc from 'fast-check'
import { beforeEach, describe, expect, test } from 'vitest'
import { QuorumAdmin } from '../../src/controller/quorum/quorum-admin.ts'
import { apiVersionsHandler } from '../../src/handlers/18-api-versions.ts'
import { deleteRecordsHandler } from '../../src/handlers/21-delete-records.ts'
import { createAclsHandler, deleteAclsHandler, describeAclsHandler } from '../../src/handlers/29-acls.ts'
import { describeLogDirsHandler } from '../../src/handlers/35-describe-log-dirs.ts'
import { describeQuorumHandler } from '../../src/handlers/55-describe-quorum.ts'
import { describeClusterHandler } from '../../src/handlers/60-describe-cluster.ts'
import { describeTopicPartitionsHandler } from '../../src/handlers/75-describe-topic-partitions.ts'
import type { LogDirView } from '../../src/handlers/services.ts'
import type { Leadership } from '../../src/replica/leadership.ts'
import { newTopic } from '../controller/harness.ts'
import { call, openAdmin } from './admin-harness.ts'

let admin: Awaited<ReturnType<typeof openAdmin>>
beforeEach(async () => {
  admin = await openAdmin()
})

describe('DescribeCluster', () => {
  const request = (version: number, body: Partial<DescribeClusterRequest> = {}) =>
    call(describeClusterHandler({ nodeId: 1, image: admin.image }), version, {
      includeClusterAuthorizedOperations: false,
      ...body
    })

  test.each([0, 1, 2])('version %d gives the address that this client can reach', async version => {
    const response = await request(version)
    expect(response).toMatchObject({ errorCode: 0, errorMessage: null, clusterId: 'cluster', controllerId: 1 })
    expect(response.brokers).toEqual([{ brokerId: 1, host: 'me', port: 1234, rack: null, isFenced: false }])
    expect(response.clusterAuthorizedOperations).toBe(-2_147_483_648)
  })

  test("another broker is described with its address for the client's listener", async () => {
    const of = { nodeId: 2, host: 'outside', port: 1, rack: null, isClean: true, clusterId: 'cluster' }
    const other = async (endpoints?: Record<string, { host: string; port: number }>) => {
      await admin.cluster.register({ ...of, ...(endpoints && { endpoints }) })
      const { brokers } = await request(2, { includeFencedBrokers: true })
      return brokers.find(({ brokerId }) => brokerId === 2)
    }
    expect(await other()).toMatchObject({ host: 'outside', port: 1 })
    const endpoints = { PLAINTEXT: { host: 'inside', port: 2 }, OTHER: { host: 'else', port: 3 } }
    expect(await other(endpoints)).toMatchObject({ host: 'inside', port: 2 })
  })

  test('authorized operations are included on request', async () => {
    const { clusterAuthorizedOperations } = await request(2, { includeClusterAuthorizedOperations: true })
    expect(clusterAuthorizedOperations).toBe(0b1_1111_1010_0000 & ~(1 << 6))
  })

  test('controllers have no listener of their own', async () => {
    expect(await request(1, { endpointType: 2 })).toMatchObject({ errorCode: 115, brokers: [] })
    expect(await request(1, { endpointType: 7 })).toMatchObject({ errorCode: 42, brokers: [] })
  })
})

describe('DescribeQuorum', () => {
  const request = (version: number, topicName = '__cluster_metadata', partitionIndex = 0) => {
    const quorumAdmin = new QuorumAdmin({ quorum: admin.log, clock: admin.clock, lastContactMs: () => null })
    const handler = describeQuorumHandler({ nodeId: 1, image: admin.image, quorumAdmin })
    return call(handler, version, { topics: [{ topicName, partitions: [{ partitionIndex }] }] })
  }

  test.each([0, 1, 2])('version %d reports the leader and the log end offsets', async version => {
    const { errorCode, topics, nodes } = await request(version)
    const { term, lastIndex } = admin.log.status
    const leader = { leaderId: 1, leaderEpoch: term, highWatermark: lastIndex + 1 }
    expect([errorCode, topics[0]?.partitions[0]]).toMatchObject([0, { errorCode: 0, ...leader, observers: [] }])
    const nowMs = version >= 1 ? admin.clock.wallMs() : -1
    expect(topics[0]?.partitions[0]?.currentVoters).toMatchObject([
      { replicaId: 1, logEndOffset: lastIndex + 1, lastFetchTimestamp: nowMs, lastCaughtUpTimestamp: nowMs }
    ])
    if (version < 2) return
    expect(topics[0]?.partitions[0]?.currentVoters[0]?.replicaDirectoryId).toBe('AAAAAAAAAAAAAAAAAAAAAQ')
    expect(nodes).toEqual([{ nodeId: 1, listeners: [{ name: 'PLAINTEXT', host: 'me', port: 1234 }] }])
  })

  test.each([
    ['another topic', 'orders', 0],
    ['another partition', '__cluster_metadata', 1]
  ])('%s has no quorum', async (_, topic, partition) => {
    const { topics } = await request(2, topic, partition)
    expect(topics[0]?.partitions).toMatchObject([{ partitionIndex: partition, errorCode: 3, leaderId: -1 }])
  })
})

test.each([1, 2, 3])('without an authorizer the ACL APIs return SECURITY_DISABLED: v%d', async version => {
  const off = { errorCode: 54, errorMessage: 'No Authorizer is configured.' }
  const none = { controller: (await openAdmin()).controller, hasAuthorizer: false }
  const where = { operation: 1, permissionType: 1 }
  const filter = {
    resourceTypeFilter: 1,
    resourceNameFilter: null,
    principalFilter: null,
    hostFilter: null,
    ...where
  }
  const rule = { resourceType: 2, resourceName: 't', principal: 'User:a', host: '*', ...where }
  expect(await call(describeAclsHandler(none), version, filter)).toMatchObject({ ...off, resources: [] })
  expect((await call(createAclsHandler(none), version, { creations: [rule, rule] })).results).toEqual([off, off])
  const { filterResults } = await call(deleteAclsHandler(none), version, { filters: [filter] })
  expect(filterResults).toEqual([{ ...off, matchingAcls: [] }])
})

test.each([3, 4, 5])(
  'ApiVersions v%d reports the compatible Kafka version, and only supported features',
  async version => {
    const client = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }
    const response = await call(
      apiVersionsHandler({
        nodeId: 1,
        image: { clusterId: 'cluster' } as never,
        ranges: () => [],
        requestBytesMax: () => 1024,
        versions: () => ({ transactionVersion: 2, protocolVersion: 0 }),
        featuresEpoch: () => 7
      }),
      version,
      client
    )
    expect(response.finalizedFeatures).toEqual([
      { name: 'metadata.version', maxVersionLevel: 25, minVersionLevel: 25 },
      { name: 'group.version', maxVersionLevel: 1, minVersionLevel: 1 },
      { name: 'transaction.version', maxVersionLevel: 2, minVersionLevel: 2 }
    ])
    expect(response.finalizedFeaturesEpoch).toBe(7)
    // Clients from before v4 fail on a feature that begins at 0.
    expect(response.supportedFeatures.map(({ minVersion }) => minVersion)).toEqual(version === 3 ? [25] : [25, 0, 0, 0])
  }
)

describe('DescribeLogDirs', () => {
  const part = (topic: string, partition: number) => ({
    topic,
    partition,
    sizeBytes: 10,
    offsetLag: 0,
    isFuture: false
  })
  const views: LogDirView[] = [
    {
      path: '/a',
      errorCode: 0,
      totalBytes: 100,
      usableBytes: 40,
      partitions: [part('t', 0), part('u', 0), part('t', 1)]
    },
    { path: '/b', errorCode: 56, totalBytes: -1, usableBytes: -1, partitions: [] }
  ]
  const request = (version: number, topics: { topic: string; partitions: number[] }[] | null) =>
    call(describeLogDirsHandler({ logDirs: () => views }), version, { topics })
  const found = async (topics: { topic: string; partitions: number[] }[] | null) => {
    const { results } = await request(4, topics)
    return results[0]?.topics.map(({ name, partitions }) => [
      name,
      partitions.map(({ partitionIndex }) => partitionIndex)
    ])
  }

  test.each([1, 2, 3, 4, 5])('version %d shows every directory and every partition', async version => {
    const { results, errorCode } = await request(version, null)
    expect(errorCode).toBe(0)
    expect(results.map(({ logDir, errorCode: code }) => [logDir, code])).toEqual([
      ['/a', 0],
      ['/b', 56]
    ])
    const partition = { partitionIndex: 0, partitionSize: 10, offsetLag: 0, isFutureKey: false }
    expect(results[0]?.topics).toEqual([
      { name: 't', partitions: [partition, { ...partition, partitionIndex: 1 }] },
      { name: 'u', partitions: [partition] }
    ])
    expect([results[0]?.totalBytes, results[0]?.usableBytes]).toEqual(version >= 4 ? [100, 40] : [-1, -1])
  })

  test('only the requested partitions are shown', async () => {
    expect(await found([{ topic: 't', partitions: [1, 7] }])).toEqual([['t', [1]]])
    expect(
      await found([
        { topic: 't', partitions: [1] },
        { topic: 't', partitions: [0] }
      ])
    ).toEqual([['t', [0, 1]]])
    expect(
      await found([
        { topic: 'x', partitions: [0] },
        { topic: 'u', partitions: [] }
      ])
    ).toEqual([])
    expect(await found([])).toEqual([])
  })
})

describe('DeleteRecords', () => {
  const partition = (run: (offset: number) => number) =>
    ({
      deleteRecordsBefore: run,
      isAllCommitted: true,
      inSync: null,
      endedBy: null,
      replica: { highWatermark: 9, remote: null, settings: { tiering: null }, prepareLogStart: () => [] }
    }) as unknown as Leadership
  const partitions = new Map<number, Leadership>([
    [0, partition(offset => (offset === -1 ? 9 : offset))],
    [
      1,
      partition(offset => {
        throw new OffsetOutOfRange(offset, 0, 9)
      })
    ],
    [
      2,
      partition(() => {
        throw new DiskError({ code: 'EIO', operation: 'write', path: '/a' })
      })
    ]
  ])
  const request = async (version: number, topic: string, wanted: [partitionIndex: number, offset: number][]) => {
    const handler = deleteRecordsHandler({
      isUpToDate: async () => true,
      controller: admin.controller,
      clock: admin.clock,
      partitions: {
        leader(name, index) {
          if (index === 3) return 'KAFKA_STORAGE_ERROR'
          return (name === 'unknown' ? undefined : partitions.get(index)) ?? 'UNKNOWN_TOPIC_OR_PARTITION'
        }
      },
      isProtected: () => false,
      isOnlyCompacted: name => name === 'compacted'
    })
    const body = wanted.map(([partitionIndex, offset]) => ({ partitionIndex, offset }))
    const response = await call(handler, version, { topics: [{ name: topic, partitions: body }], timeoutMs: 1000 })
    return response.topics[0]?.partitions.map(({ lowWatermark, errorCode }) => [lowWatermark, errorCode])
  }

  test.each([0, 1, 2])('version %d returns the new log start offset or an error for each partition', async version => {
    expect(
      await request(version, 't', [
        [0, 5],
        [0, -1],
        [1, 10],
        [1, -2],
        [2, 5],
        [3, 5],
        [4, 5]
      ])
    ).toEqual([
      [5, 0],
      [9, 0],
      [-1, 1],
      [-1, 1],
      [-1, 56],
      [-1, 56],
      [-1, 3]
    ])
  })

  test('a topic with only the compact policy keeps its records', async () => {
    expect(await request(2, 'compacted', [[0, 5]])).toEqual([[-1, 44]])
    expect(await request(2, 'unknown', [[0, 5]])).toEqual([[-1, 3]])
  })
})

describe('DescribeTopicPartitions', () => {
  interface Page {
    readonly topics?: string[]
    readonly limit?: number
    readonly cursor?: { topicName: string; partitionIndex: number } | null
  }
  const request = ({ topics = [], limit = 2000, cursor = null }: Page = {}) => {
    const handler = describeTopicPartitionsHandler({
      image: admin.image,
      nodeId: 1,
      partitions: { isOffline: (topic: string, index: number) => topic === 't' && index === 1 } as never
    })
    const body = { topics: topics.map(name => ({ name })), responsePartitionLimit: limit, cursor }
    return call(handler, 0, body)
  }
  const shown = ({ topics }: Awaited<ReturnType<typeof request>>) =>
    topics.flatMap(({ name, errorCode, partitions }) =>
      errorCode === 0 ? partitions.map(({ partitionIndex }) => `${name}-${partitionIndex}`) : [`${name}: ${errorCode}`]
    )

  test('a topic with its partitions, one of them offline', async () => {
    const { topics, nextCursor } = await request({ topics: ['t'] })
    expect(nextCursor).toBeNull()
    expect(topics).toMatchObject([
      { errorCode: 0, name: 't', topicId: admin.image.topicByName('t')?.id, isInternal: false }
    ])
    expect(topics[0]?.partitions).toEqual([
      {
        errorCode: 0,
        partitionIndex: 0,
        leaderId: 1,
        leaderEpoch: 0,
        replicaNodes: [1],
        isrNodes: [1],
        // Kafka's Java client fails on null here.
        eligibleLeaderReplicas: [],
        lastKnownElr: [],
        offlineReplicas: []
      },
      expect.objectContaining({ errorCode: 5, partitionIndex: 1, leaderId: -1, offlineReplicas: [1] })
    ])
  })

  test('a partition whose only replica is fenced lists it as an eligible leader', async () => {
    await admin.cluster.register({ nodeId: 2, host: 'h', port: 1, rack: null, isClean: true, clusterId: 'cluster' })
    await admin.cluster.changeBrokerState({ nodeId: 1, isFenced: true, isStopping: false })
    const { topics } = await request({ topics: ['t'] })
    const gone = { errorCode: 5, leaderId: -1, isrNodes: [], eligibleLeaderReplicas: [1], offlineReplicas: [1] }
    expect(topics[0]?.partitions[0]).toMatchObject(gone)
  })

  test('unknown, invalid and duplicate names', async () => {
    expect(shown(await request({ topics: ['u', 'a/b', 't', 't'] }))).toEqual(['a/b: 17', 't-0', 't-1', 'u: 3'])
  })

  test('all topics, in order of names', async () => {
    await admin.controller.createTopics([newTopic('z'), newTopic('a')], { validateOnly: false })
    expect(shown(await request())).toEqual(['a-0', 'a-1', 't-0', 't-1', 'z-0', 'z-1'])
  })

  test.each([
    ['a topic outside the list', { topics: ['t'], cursor: { topicName: 'u', partitionIndex: 0 } }, ['t: 42']],
    ['a negative partition', { topics: ['t'], cursor: { topicName: 't', partitionIndex: -1 } }, ['t: 42']],
    ['a negative partition of any', { cursor: { topicName: 't', partitionIndex: -1 } }, ['t: 42']]
  ])('a cursor with %s', async (_, page, expected) => {
    expect(shown(await request(page))).toEqual(expected)
  })

  test('a topic may be deleted between two pages', async () => {
    await admin.controller.createTopics([newTopic('z')], { validateOnly: false })
    expect(shown(await request({ cursor: { topicName: 'gone', partitionIndex: 3 } }))).toEqual([
      't-0',
      't-1',
      'z-0',
      'z-1'
    ])
    expect(shown(await request({ cursor: { topicName: 't', partitionIndex: 7 } }))).toEqual(['z-0', 'z-1'])
  })

  test('pages of any size add up to everything, once, in order', async () => {
    const counts = [3, 1, 5, 2]
    const topics = counts.map((partitionCount, i) => newTopic(`p${i}`, { partitionCount }))
    await admin.controller.createTopics(topics, { validateOnly: false })
    const everything = shown(await request())
    expect(everything).toHaveLength(13)
    await fc.assert(
      fc.property(fc.integer({ min: -1, max: 15 }), async limit => {
        const seen: string[] = []
        let cursor: Page['cursor'] = null
        do {
          const response = await request({ limit, cursor })
          const rows = shown(response)
          expect(rows.length).toBeLessThanOrEqual(Math.max(limit, 1))
          seen.push(...rows)
          cursor = response.nextCursor
        } while (cursor !== null)
        expect(seen).toEqual(everything)
      })
    )
  })
})
