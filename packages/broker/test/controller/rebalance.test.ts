import { expect, test } from 'vitest'
import { LeaderBalance } from '../../src/controller/cluster-reconciler.ts'
import { ReplicaGrowth } from '../../src/controller/replica-growth.ts'
import { newTopic, openController } from './harness.ts'

async function open(replicationFactor: number, partitionCount = 1) {
  const opened = await openController({ brokerIds: [1, 2, 3] })
  const { controller, cluster } = opened
  const { image } = controller
  await controller.createTopics([newTopic('t', { partitionCount, replicationFactor })], { validateOnly: false })
  const topic = () => image.topicByName('t') as NonNullable<ReturnType<typeof image.topicByName>>
  /** The leader of each partition reports that all replicas have caught up. */
  const catchUp = async () => {
    const proposals = topic().partitions.map(({ index, leader: nodeId, leaderEpoch, partitionEpoch, replicas }) => {
      const isr = replicas.map(brokerId => ({ brokerId, brokerEpoch: -1 }))
      return { topicId: topic().id, index, nodeId, leaderEpoch, partitionEpoch, isr }
    })
    expect(new Set(await cluster.alterPartition(proposals))).toEqual(new Set(['NONE']))
  }
  const change = (nodeId: number, isFenced: boolean) =>
    cluster.changeBrokerState({ nodeId, isFenced, isStopping: false })
  return { ...opened, image, topic, catchUp, change }
}

test('the preferred replica is elected after two consecutive checks in the ISR, unless that is disabled', async () => {
  const { image, cluster, topic, catchUp, change } = await open(3)
  let isEnabled = false
  let awaitedMsOfOne = 0
  const clientBackoffMs = (nodeId: number) => (nodeId === 1 ? awaitedMsOfOne : 0)
  const balance = new LeaderBalance({
    image,
    cluster,
    isRebalanceEnabled: () => isEnabled,
    rebalanceIntervalMs: () => 1_000,
    clientBackoffMs
  })
  const leaderAfter = async (nowMs: number) => {
    await balance.tick(nowMs)
    return topic().partitions[0]?.leader
  }
  await change(1, true)
  await change(1, false)
  isEnabled = true
  expect(await leaderAfter(0)).toBe(2)
  expect(await leaderAfter(1_000)).toBe(2)
  await catchUp()
  expect(await leaderAfter(2_000)).toBe(2)
  expect(await leaderAfter(2_999)).toBe(2)
  isEnabled = false
  expect(await leaderAfter(3_000)).toBe(2)
  isEnabled = true
  awaitedMsOfOne = 1
  expect(await leaderAfter(4_000)).toBe(2)
  expect(await leaderAfter(5_000)).toBe(2)
  awaitedMsOfOne = 0
  expect(await leaderAfter(6_000)).toBe(2)
  expect(await leaderAfter(7_000)).toBe(1)
})

test('an internal topic grows to the default replication factor, and keeps a replica that is down', async () => {
  const { image, cluster, topic, catchUp, change } = await open(1, 3)
  let wanted = 1
  const growth = new ReplicaGrowth({
    image,
    cluster,
    internalTopics: () =>
      new Map([
        ['t', wanted],
        ['none', 3]
      ])
  })
  const replicas = async () => {
    await growth.tick()
    return topic().partitions.map(each => each.replicas.length)
  }
  expect(await replicas()).toEqual([1, 1, 1])
  wanted = 2
  expect(await replicas()).toEqual([2, 2, 2])
  await catchUp()
  const before = topic().partitions
  await change(3, true)
  wanted = 3
  expect(await replicas()).toEqual([2, 2, 2])
  await change(3, false)
  expect(await replicas()).toEqual([3, 3, 3])
  for (const [i, { replicas: own }] of before.entries()) {
    expect(topic().partitions[i]?.replicas).toEqual(expect.arrayContaining([...own]))
  }
})

test('an internal topic that an operator has shrunk stays so until another broker joins', async () => {
  const { image, cluster, topic, catchUp } = await open(1)
  const growth = new ReplicaGrowth({ image, cluster, internalTopics: () => new Map([['t', 2]]) })
  const replicas = async () => {
    await growth.tick()
    return topic().partitions[0]?.replicas.length
  }
  expect(await replicas()).toBe(2)
  await catchUp()
  expect(await replicas()).toBe(2)
  const [first = 0] = topic().partitions[0]?.replicas ?? []
  await cluster.reassign([{ topicId: topic().id, index: 0, replicas: [first] }])
  expect([await replicas(), await replicas()]).toEqual([1, 1])
  await cluster.register({
    nodeId: 4,
    host: 'h',
    port: 1,
    rack: null,
    isClean: true,
    clusterId: image.clusterId
  })
  expect(await replicas()).toBe(2)
})
