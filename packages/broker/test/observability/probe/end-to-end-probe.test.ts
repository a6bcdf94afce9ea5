import { createBrokerMetrics } from '@streambus/metrics'
import { Errors, PROBE_TOPIC } from '@streambus/protocol'
import { ManualClock, MemoryDisk } from '@streambus/testkit'
import { WireError } from '@streambus/wire-client'
import { expect, test, vi } from 'vitest'
import { loadConfig } from '../../../src/config/load.ts'
import { MetadataState } from '../../../src/metadata/image.ts'
import { EndToEndProbe, type ProbeOptions } from '../../../src/observability/probe/end-to-end-probe.ts'
import { maintainProbeTopic, TOPIC_CONFIGS } from '../../../src/observability/probe/probe-topic.ts'
import { strictTasks } from '../../strict-tasks.ts'

/** Brokers 1 and 2, and a probe topic with one partition on broker 2. */
function imageWith(
  partition: { readonly leader?: number; readonly removing?: number[] } = {},
  configs = TOPIC_CONFIGS
): MetadataState {
  const image = new MetadataState()
  for (const nodeId of [1, 2]) {
    const address = { host: 'mock', port: nodeId }
    image.apply({ type: 'broker', nodeId, ...address, endpoints: { PLAINTEXT: address }, rack: null, isClean: true })
  }
  const state = { index: 0, leader: 2, leaderEpoch: 0, partitionEpoch: 0, replicas: [2], isr: [2], ...partition }
  image.applyAll([
    { type: 'topic', name: PROBE_TOPIC, id: 'id' },
    { type: 'partition', topicId: 'id', ...state }
  ])
  for (const [key, value] of configs) image.apply({ type: 'config', resource: 'topic', name: PROBE_TOPIC, key, value })
  return image
}

function commandsFor(image: MetadataState) {
  const controller = { image, createTopics: vi.fn(), createPartitions: vi.fn(), deleteTopic: vi.fn() }
  return { controller, cluster: { reassign: vi.fn(), electLeaders: vi.fn() }, isActiveController: () => false }
}

type Connect = NonNullable<ProbeOptions['connect']>

function responding({ code: errorCode }: { readonly code: number }): Connect {
  const results = [{ errorCode, baseOffset: 0, records: null }]
  const send = vi.fn().mockResolvedValue({ responses: [{ partitionResponses: results, partitions: results }] })
  return async () => ({ send, destroy() {} })
}

const refusing: Connect = ({ address }) => Promise.reject(new WireError('refused', address, 'connection refused'))

test.each([
  ['a refused connection', refusing, 'unreachable', 3, '0'],
  ['a response from another broker', responding(Errors.NOT_LEADER_OR_FOLLOWER), 'unreachable', 2, '0'],
  ['a storage error', responding(Errors.KAFKA_STORAGE_ERROR), 'failed', 3, '0'],
  ['a record that is not returned', responding(Errors.NONE), 'failed', 3, '0'],
  ['a missing ACL', responding(Errors.TOPIC_AUTHORIZATION_FAILED), 'denied', 3, undefined]
])('three probes with %s', async (...[, connect, outcome, count, up]) => {
  const [clock, metrics, image] = [new ManualClock(), createBrokerMetrics(), imageWith()]
  const options = { config: await loadConfig({}), disk: new MemoryDisk(), log: { warn() {} } }
  const probe = new EndToEndProbe({
    ...options,
    clock,
    metrics,
    tasks: strictTasks(clock),
    connect,
    view: { brokerId: 1, listeners: () => [] }
  })
  probe.start(commandsFor(image))
  for (let round = 0; round < 3; round++) {
    clock.advance(10_000)
    await new Promise(setImmediate)
  }
  const withoutPartition = { outcome: connect === refusing ? 'unreachable' : 'skipped' }
  expect(probe.facts.results).toMatchObject([withoutPartition, { target: 2, outcome, count }])
  const page = await metrics.render()
  expect(page).toContain(`streambus_probes_total{target="2",outcome="${outcome}"} ${count}\n`)
  expect(/probe_up\{target="2"\} (.*)/.exec(page)?.[1]).toBe(up)
  probe.stop()
  expect(clock.timerCount).toBe(0)
})

test('the topic gains a partition and replicas when a broker joins', async () => {
  const { controller, cluster } = commandsFor(imageWith())
  await maintainProbeTopic({ controller, cluster })
  expect(cluster.reassign.mock.calls).toMatchObject([[[{ index: 0, replicas: [2, 1] }]]])
  expect(controller.createPartitions.mock.calls).toMatchObject([[{ assignments: [[1, 2]] }]])
})

test('a topic with an offline partition is recreated, but not on a broker that is being drained', async () => {
  const { controller, cluster } = commandsFor(imageWith({ leader: -1, removing: [2] }))
  await maintainProbeTopic({ controller, cluster })
  expect(controller.deleteTopic).toHaveBeenCalledWith('id')
  expect(controller.createTopics.mock.calls[0]?.[0]).toMatchObject([{ assignments: [[1]] }])
})

test.each([2, -1])("a user's topic with the same name and leader %i is not written or changed", async leader => {
  const commands = commandsFor(imageWith({ leader }, new Map()))
  const [clock, send, warn] = [new ManualClock(), vi.fn(), vi.fn()]
  const options = {
    config: await loadConfig({}),
    disk: new MemoryDisk(),
    log: { warn },
    metrics: createBrokerMetrics()
  }
  const connect: Connect = async () => ({ send, destroy() {} })
  const probe = new EndToEndProbe({
    ...options,
    clock,
    connect,
    tasks: strictTasks(clock),
    view: { brokerId: 1, listeners: () => [] }
  })
  probe.start({ ...commands, isActiveController: () => true })
  for (let round = 0; round < 3; round++) {
    clock.advance(10_000)
    await new Promise(setImmediate)
  }
  probe.stop()
  const { controller, cluster } = commands
  for (const call of [controller.deleteTopic, controller.createPartitions, cluster.reassign, send])
    expect(call).not.toHaveBeenCalled()
  expect(warn).toHaveBeenCalledOnce()
})
