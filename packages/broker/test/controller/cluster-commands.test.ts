import { describe, expect, test } from 'vitest'
import { ClusterCommands } from '../../src/controller/cluster-commands.ts'
import { SILENT_CONTROLLER_REPORTER } from '../../src/controller/controller-reporter.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'
import { LOG_COMPARISON_VERSION } from '../../src/rpc/table.ts'
import { newTopic, openController } from './harness.ts'
import { openTopic } from './one-topic.ts'

async function openCluster(minInSync = 1) {
  const opened = await openController({ brokerIds: [1, 2, 3], minInSync })
  const { controller, cluster: commands } = opened
  const { image } = controller
  await controller.createTopics([newTopic('t', { partitionCount: 3, replicationFactor: 3 })], { validateOnly: false })
  const topicId = image.topicByName('t')?.id ?? ''
  const partitions = () => image.topicByName('t')?.partitions ?? []
  const change = (nodeId: number, isFenced: boolean, isStopping = false) =>
    commands.changeBrokerState({ nodeId, isFenced, isStopping })
  const members = (isr: readonly number[]) =>
    isr.map(brokerId => ({ brokerId, brokerEpoch: image.brokers.get(brokerId)?.epoch ?? 0 }))
  return { ...opened, image, commands, topicId, partitions, change, members }
}

test("fencing removes a broker's leaderships and ISR memberships in one batch; it returns as a follower", async () => {
  const { partitions, change, image, log } = await openCluster()
  expect(partitions().map(({ leader }) => leader)).toEqual([1, 2, 3])
  const before = log.status.commitIndex
  await change(2, true)
  expect(partitions()).toMatchObject([
    { leader: 1, leaderEpoch: 0, isr: [1, 3] },
    { leader: 3, leaderEpoch: 1, isr: [3, 1] },
    { leader: 3, leaderEpoch: 0, isr: [3, 1] }
  ])
  expect(log.status.commitIndex).toBe(before + 1)
  await change(2, true)
  expect(log.status.commitIndex).toBe(before + 1)
  await change(2, false)
  expect(image.brokers.get(2)).toMatchObject({ isFenced: false })
  expect(partitions().map(({ leader }) => leader)).toEqual([1, 3, 3])
})

test('a leader may change its ISR, and gets an error for an invalid change', async () => {
  const { partitions, commands, topicId, change, members } = await openCluster()
  const proposeIsr = (nodeId: number, isr: number[], epochs = {}) => {
    const { leaderEpoch = 0, partitionEpoch = 0 } = { ...partitions()[0], ...epochs }
    return commands.alterPartition([{ topicId, index: 0, nodeId, leaderEpoch, partitionEpoch, isr: members(isr) }])
  }
  expect(await proposeIsr(1, [1, 2])).toEqual(['NONE'])
  expect(partitions()[0]?.isr).toEqual([1, 2])
  expect(await proposeIsr(2, [2])).toEqual(['INVALID_REQUEST'])
  expect(await proposeIsr(1, [3])).toEqual(['INVALID_REQUEST'])
  expect(await proposeIsr(1, [1], { partitionEpoch: 0 })).toEqual(['INVALID_UPDATE_VERSION'])
  expect(await proposeIsr(1, [1], { partitionEpoch: 9 })).toEqual(['NOT_CONTROLLER'])
  await change(3, true)
  expect(await proposeIsr(1, [1, 2, 3])).toEqual(['INELIGIBLE_REPLICA'])
  await change(1, true)
  expect(await proposeIsr(1, [1], { leaderEpoch: 0 })).toEqual(['FENCED_LEADER_EPOCH'])
})

test('a reassignment completes when the new replicas have caught up, or can be cancelled', async () => {
  const { partitions, commands, topicId } = await openCluster()
  const all = [0, 1, 2].map(index => ({ topicId, index, replicas: [3] }))
  expect(await commands.reassign(all)).toEqual(['NONE', 'NONE', 'NONE'])
  expect(partitions()).toMatchObject(
    all.map(() => ({ leader: 3, replicas: [3], isr: [3], directories: ['directory-3'] }))
  )
  expect(await commands.reassign([{ topicId, index: 0, replicas: [1] }])).toEqual(['NONE'])
  expect(partitions()[0]).toMatchObject({ leader: 3, replicas: [1, 3], adding: [1], removing: [3] })
  expect(await commands.reassign([{ topicId, index: 0, replicas: null }])).toEqual(['NONE'])
  expect(partitions()[0]).toMatchObject({ leader: 3, replicas: [3], adding: [], removing: [] })
  const invalidTargets = [[], [1, 1], [4]].map((replicas, index) => ({ topicId, index, replicas }))
  expect(new Set(await commands.reassign(invalidTargets))).toEqual(new Set(['INVALID_REPLICA_ASSIGNMENT']))
  expect(await commands.reassign([{ topicId, index: 0, replicas: null }])).toEqual(['NO_REASSIGNMENT_IN_PROGRESS'])
})

test('preferred and unclean leader elections run on request', async () => {
  const { partitions, commands, topicId, change, members } = await openCluster()
  const first = [{ topicId, index: 0 }]
  await change(1, true)
  expect(await commands.electLeaders(first, false)).toEqual(['PREFERRED_LEADER_NOT_AVAILABLE'])
  await change(1, false)
  const { leaderEpoch, partitionEpoch, leader: nodeId } = partitions()[0] as PartitionImage
  await commands.alterPartition([{ topicId, index: 0, nodeId, leaderEpoch, partitionEpoch, isr: members([2, 3, 1]) }])
  expect(await commands.electLeaders(first, false)).toEqual(['NONE'])
  expect(partitions()[0]?.leader).toBe(1)
  expect(await commands.electLeaders(first, false)).toEqual(['ELECTION_NOT_NEEDED'])
  expect(await commands.electLeaders(first, true)).toEqual(['ELECTION_NOT_NEEDED'])
  expect(await commands.electLeaders([{ topicId: 'x', index: 0 }], true)).toEqual(['UNKNOWN_TOPIC_ID'])
})

test('a broker can be unregistered if it has no replicas or is fenced; its epoch is never reused', async () => {
  const { commands, image, topicId, change } = await openCluster()
  expect(await commands.unregister(9)).toMatchObject({ errorCode: 102 })
  expect(await commands.unregister(3)).toMatchObject({
    errorCode: 42,
    errorMessage: expect.stringContaining('leave 3')
  })
  // The broker returns as a follower of every partition.
  for (const isFenced of [true, false]) await change(3, isFenced)
  expect(await commands.unregister(3)).toMatchObject({ errorCode: 42 })
  await commands.reassign([0, 1, 2].map(index => ({ topicId, index, replicas: [1, 2] })))
  const { epoch = 0 } = image.brokers.get(3) ?? {}
  expect(await commands.unregister(3)).toMatchObject({ errorCode: 0 })
  expect([...image.brokers.keys()]).toEqual([1, 2])
  await change(2, true)
  expect(await commands.unregister(2)).toMatchObject({ errorCode: 0 })
  expect(image.controllerId).toBe(1)
  await commands.reassign([0, 1, 2].map(index => ({ topicId, index, replicas: [1] })))
  expect(await commands.unregister(1)).toMatchObject({
    errorCode: 42,
    errorMessage: expect.stringContaining('no other')
  })
  await commands.register({ nodeId: 3, host: 'h', port: 1, rack: null, isClean: true, clusterId: 'cluster' })
  expect(image.brokers.get(3)?.epoch).toBeGreaterThan(epoch)
})

describe('a broker whose disk is full', () => {
  test('loses its leaderships, stays in the ISR, and is not preferred until it has space', async () => {
    const { partitions, commands, topicId, change, image, log } = await openCluster()
    await commands.reportDiskFull({ nodeId: 1, isFull: true })
    expect(partitions()[0]).toMatchObject({ leader: 2, leaderEpoch: 1, isr: [1, 2, 3] })
    expect(partitions().map(({ leader }) => leader)).toEqual([2, 2, 3])
    const before = log.status.commitIndex
    await commands.reportDiskFull({ nodeId: 1, isFull: true })
    expect(log.status.commitIndex).toBe(before)
    expect(await commands.electLeaders([{ topicId, index: 0 }], false)).toEqual(['PREFERRED_LEADER_NOT_AVAILABLE'])
    await change(2, true)
    expect(partitions().map(({ leader }) => leader)).toEqual([3, 3, 3])
    expect(image.brokers.get(1)?.isFull).toBe(true)
    await change(2, false)
    await commands.reportDiskFull({ nodeId: 1, isFull: false })
    expect(image.brokers.get(1)?.isFull).toBeUndefined()
    expect(await commands.electLeaders([{ topicId, index: 0 }], false)).toEqual(['NONE'])
  })

  test('stays the leader only until another ISR member has space', async () => {
    const { partitions, commands, topicId, change, members } = await openCluster()
    for (const nodeId of [3, 2, 1]) await commands.reportDiskFull({ nodeId, isFull: true })
    const led = partitions().map(({ leader, leaderEpoch }) => [leader, leaderEpoch])
    expect(led).toEqual([
      [1, 0],
      [1, 1],
      [1, 1]
    ])
    await change(2, true)
    await change(3, true)
    await change(2, false)
    await commands.reportDiskFull({ nodeId: 2, isFull: false })
    const [{ leader, leaderEpoch, partitionEpoch } = expect.fail('there is one')] = partitions()
    expect(leader).toBe(1)
    await commands.alterPartition([{ topicId, index: 0, nodeId: 1, leaderEpoch, partitionEpoch, isr: members([1, 2]) }])
    expect(partitions()[0]).toMatchObject({ leader: 2, isr: [1, 2], leaderEpoch: leaderEpoch + 1 })
  })

  test('is not the initial leader of a new topic', async () => {
    const { controller, commands, image } = await openCluster()
    await commands.reportDiskFull({ nodeId: 1, isFull: true })
    await controller.createTopics([newTopic('new', { assignments: [[1, 3], [1]] })], { validateOnly: false })
    expect(image.topicByName('new')?.partitions).toMatchObject([
      { leader: 3, replicas: [1, 3] },
      { leader: 1, replicas: [1] }
    ])
  })
})

test('a delayed shutdown request of an earlier process does not apply to the broker that has restarted', async () => {
  const { cluster, store } = await openController({ brokerIds: [1, 2] })
  const stopping = { nodeId: 2, isFenced: false, isStopping: true, brokerEpoch: store.image.brokers.get(2)!.epoch }
  await cluster.register({ nodeId: 2, host: 'h2', port: 9092, rack: null, isClean: true, clusterId: 'cluster' })
  await cluster.changeBrokerState(stopping)
  expect(store.image.brokers.get(2)).toMatchObject({ isFenced: true, isStopping: false })
  await cluster.changeBrokerState({ ...stopping, brokerEpoch: store.image.brokers.get(2)!.epoch })
  expect(store.image.brokers.get(2)).toMatchObject({ isFenced: false, isStopping: true })
})

test('a full-disk report of an unregistered broker commits nothing', async () => {
  const { commands, log } = await openCluster()
  const before = log.status.commitIndex
  await commands.reportDiskFull({ nodeId: 9, isFull: true })
  expect(log.status.commitIndex).toBe(before)
})

describe('after the only ISR member has yielded', () => {
  /** `endOffsets` are the log ends that brokers 1, 2, … report. `events` are the later commands' metric labels. */
  async function openLeaderless(replicas: readonly number[], version: number, endOffsets: readonly number[] = []) {
    const minInSync = replicas.length > 2 ? 2 : 1
    const events: string[] = []
    const reporter = { ...SILENT_CONTROLLER_REPORTER, began: (event: string) => void events.push(event) }
    const { queue, store, topic, partition, proposeIsr } = await openTopic(replicas, { minInSync, reporter })
    if (version > 0) {
      await queue.run('raise_version', () => ({ records: [{ type: 'protocol-version', version }], respond() {} }))
    }
    const log = { condition: 'intact', lastEpoch: 0, highWatermark: 0, epochs: [[0, 0]] } as const
    const reports = new Map(endOffsets.map((endOffset, at) => [at + 1, { ...log, endOffset }]))
    const commands = new ClusterCommands({
      queue,
      image: store.image,
      rules: () => ({ minInSync, mayLoseUnflushed: false }),
      replicas: { surveyLogs: () => Promise.resolve(() => reports), isRemoved: () => false }
    })
    await proposeIsr([1])
    const name = { topicId: topic().id, index: 0 }
    const { leaderEpoch, partitionEpoch } = partition()
    const isr = [{ brokerId: 1, brokerEpoch: -1 }]
    let isDone = false
    void commands
      .alterPartition([{ ...name, nodeId: 1, leaderEpoch, partitionEpoch, isr, isYielding: true }])
      .finally(() => (isDone = true))
    // The controller looks for leaderless partitions while the change is being committed, too.
    while (!isDone && partition().leader !== -1) await commands.recoverLeaders()
    expect(partition().leader).toBe(-1)
    events.length = 0
    return { commands, name, partition, events }
  }

  test.each([LOG_COMPARISON_VERSION - 1, LOG_COMPARISON_VERSION])(
    'one recovery elects a sole replica without a log report, at protocol version %i',
    async version => {
      const { commands, partition, events } = await openLeaderless([1], version)
      expect([await commands.recoverLeaders(), await commands.recoverLeaders()]).toEqual([true, false])
      expect([partition().leader, events]).toEqual([1, ['recover_leaders']])
    }
  )

  test('another eligible replica is elected', async () => {
    const { commands, partition } = await openLeaderless([1, 2, 3], LOG_COMPARISON_VERSION, [1, 1, 1])
    await commands.recoverLeaders()
    expect(partition().leader).toBe(2)
  })

  test('a requested unclean election is clean if the winner extends the eligible log', async () => {
    const { commands, name, partition } = await openLeaderless([1, 2], LOG_COMPARISON_VERSION, [1, 2])
    expect(await commands.electLeaders([name], true)).toEqual(['NONE'])
    expect([partition().leader, partition().uncleanEpoch]).toEqual([2, undefined])
  })
})
