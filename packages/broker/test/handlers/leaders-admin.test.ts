import { beforeEach, expect, test } from 'vitest'
import type { ClusterCommands } from '../../src/controller/cluster-commands.ts'
import { electLeadersHandler } from '../../src/handlers/43-elect-leaders.ts'
import { alterPartitionReassignmentsHandler } from '../../src/handlers/45-alter-partition-reassignments.ts'
import { listPartitionReassignmentsHandler } from '../../src/handlers/46-list-partition-reassignments.ts'
import type { MetadataImage } from '../../src/metadata/image.ts'
import { newTopic, openController } from '../controller/harness.ts'
import { call } from './admin-harness.ts'

let image: MetadataImage
let cluster: ClusterCommands
beforeEach(async () => {
  const { controller, ...opened } = await openController({ brokerIds: [1, 2, 3] })
  image = controller.image
  cluster = opened.cluster
  await controller.createTopics([newTopic('t', { partitionCount: 2, replicationFactor: 2 })], { validateOnly: false })
})

test.each([0, 1, 2])('ElectLeaders v%d has a result for each requested partition', async version => {
  const handler = electLeadersHandler({ cluster, image })
  const topicPartitions = [
    { topic: 't', partitions: [0, 7] },
    { topic: 'none', partitions: [0] }
  ]
  const { replicaElectionResults } = await call(handler, version, { topicPartitions })
  expect(replicaElectionResults).toMatchObject([
    { topic: 't', partitionResult: [{ errorCode: 84 }, { partitionId: 7, errorCode: 3 }] },
    { topic: 'none', partitionResult: [{ partitionId: 0, errorCode: 3 }] }
  ])
  await cluster.changeBrokerState({ nodeId: 1, isFenced: true, isStopping: false })
  expect(await call(handler, version, { topicPartitions: null })).toMatchObject({
    replicaElectionResults: [{ topic: 't', partitionResult: [{ partitionId: 0, errorCode: 80 }] }]
  })
})

test('an unknown election type is rejected', async () => {
  const response = await call(electLeadersHandler({ cluster, image }), 2, { electionType: 7, topicPartitions: null })
  expect(response).toMatchObject({ errorCode: 42, replicaElectionResults: [] })
})

test('a reassignment is listed until it completes or is cancelled', async () => {
  const alter = (replicas: number[] | null, version = 1, allowReplicationFactorChange = true) =>
    call(alterPartitionReassignmentsHandler({ cluster, image }), version, {
      ...(version > 0 ? { allowReplicationFactorChange } : {}),
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }]
    })
  const list = (topics: { name: string; partitionIndexes: number[] }[] | null = null) =>
    call(listPartitionReassignmentsHandler({ image }), 0, { topics })
  const responded = (errorCode: number) => ({ errorCode: 0, responses: [{ partitions: [{ errorCode }] }] })
  expect(await alter([3, 1], 0)).toMatchObject(responded(0))
  const moving = { partitionIndex: 0, replicas: [3, 1, 2], addingReplicas: [3], removingReplicas: [2] }
  expect(await list()).toMatchObject({ topics: [{ name: 't', partitions: [moving] }] })
  expect((await list([{ name: 't', partitionIndexes: [1] }])).topics).toEqual([])
  expect((await list([{ name: 't', partitionIndexes: [0] }])).topics).toHaveLength(1)
  expect(await alter([3, 1, 2], 1, false)).toMatchObject(responded(38))
  expect(await alter([9])).toMatchObject(responded(39))
  expect(await alter(null)).toMatchObject(responded(0))
  expect((await list()).topics).toEqual([])
  expect(await alter(null)).toMatchObject(responded(85))
})
