// A standby forgets the move of a group that was deleted there, without losing an offset that is committed meanwhile.
import { coordinatorOf, TransactionalProducer } from '@streambus/client'
import { deleteGroupsApi, offsetCommitApi } from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { errorName } from '../../../faults/safety/session.ts'
import { startServing } from '../partition-script.ts'
import { Group, IMPORT_MS, withGroup } from './group-script.ts'

test('a standby follows a moved group again after it is deleted there', () =>
  withGroup({ mirror: { isStandby: true } }, async ({ sim, atTarget }) => {
    await atTarget.commit(9)
    await atTarget.send(deleteGroupsApi, { groupsNames: ['app'] })
    await sim.target.sleep(120_000 + IMPORT_MS)
    expect([atTarget.hasMoved, await atTarget.offset()]).toEqual([false, 2])
  }))

test('a standby keeps the move of a group whose deletion is not committed', () =>
  withGroup({ mirror: { isStandby: true } }, async ({ sim: { target }, atTarget }) => {
    await atTarget.commit(9)
    await target.sleep(120_000)
    for (const id of target.ids) target.machine(id).hangSyncs('__consumer_offsets')
    atTarget.send(deleteGroupsApi, { groupsNames: ['app'] }).catch(() => {})
    await target.sleep(IMPORT_MS)
    expect(atTarget.hasMoved).toBe(true)
  }))

test('a standby keeps the move of a group that has only a pending offset, also after a restart', () =>
  withGroup({ mirror: { isStandby: true } }, async ({ sim: { target }, atTarget }) => {
    await atTarget.commit(9)
    await atTarget.send(deleteGroupsApi, { groupsNames: ['app'] })
    await target.sleep(100_000)
    const producer = await TransactionalProducer.open(atTarget.client, 'copier')
    await producer.sendOffsets('app', [{ topic: 'orders', partition: 0, offset: 7 }])
    await target.stop('graceful', 1)
    await startServing(target, 1)
    await target.sleep(25_000)
    await producer.commit()
    await target.sleep(2 * IMPORT_MS)
    expect([atTarget.hasMoved, await atTarget.offset()]).toEqual([true, 7])
  }))

/** Commits offset 7 without retries, and resolves with each topic's error. */
async function commitSeven(
  coordinator: Awaited<ReturnType<typeof coordinatorOf>>,
  groupId: string,
  names = ['orders']
): Promise<string[]> {
  const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: null }]
  const request = { groupId, memberId: '', topics: names.map(topic => ({ name: topic, partitions })) }
  const { topics } = await coordinator.send(offsetCommitApi, request, { version: 8, timeoutMs: 60_000 })
  return topics.flatMap(topic => topic.partitions.map(({ errorCode }) => errorName(errorCode)))
}

test('a standby keeps the move of a group that commits while its deletion is being committed', () =>
  withGroup({ mirror: { isStandby: true } }, async ({ sim: { target }, atTarget }) => {
    await atTarget.commit(9)
    await target.sleep(120_000)
    const endHang = target.machine(1).hangSyncs('__consumer_offsets')
    const coordinator = await coordinatorOf(atTarget.client, 'app')
    coordinator.send(deleteGroupsApi, { groupsNames: ['app'] }).catch(() => {})
    await target.sleep(4_000)
    const commit = commitSeven(coordinator, 'app')
    await target.sleep(100)
    endHang()
    expect(await commit).toEqual(['NONE'])
    await target.sleep(2 * IMPORT_MS)
    expect([atTarget.hasMoved, await atTarget.offset()]).toEqual([true, 7])
  }))

test('a commit survives a controller that fails while it forgets the move', () =>
  withGroup({ brokers: 3, mirror: { isStandby: true } }, async ({ sim: { source, target } }) => {
    const groupsOn = (id: number) => target.machine(id).running!.coordinators.groups
    const groupId = ['a', 'b', 'c', 'd'].find(id => groupsOn(target.controllerId!).runtime.shardOf(id) === null)!
    const { gate } = target.ids.map(groupsOn).find(({ runtime }) => runtime.shardOf(groupId) !== null)!.coordinator
    const group = new Group(target, 'consumer', groupId)
    await new Group(source, 'consumer', groupId).commit(2)
    await group.commit(9)
    await target.sleep(120_000)
    const coordinator = await coordinatorOf(group.client, groupId)
    await coordinator.send(deleteGroupsApi, { groupsNames: [groupId] })
    while (!gate.isGated(groupId)) await target.sleep(1)
    const commit = commitSeven(coordinator, groupId)
    const controllerId = target.controllerId!
    target.diskMsMax = 40
    await target.sleep(10)
    await target.stop('kill', controllerId)
    expect(await commit).toEqual(['NONE'])
    target.start(controllerId)
    await target.sleep(4 * IMPORT_MS)
    expect([group.hasMoved, await group.offset()]).toEqual([true, 7])
  }))

test('a move that a former coordinator failed to forget counts when that broker is the coordinator again', () =>
  withGroup({ brokers: 3, mirror: { isStandby: true } }, async ({ sim: { source, target }, atTarget }) => {
    await atTarget.commit(9)
    await target.sleep(120_000)
    const groupsOn = (id: number) => target.machine(id).running!.coordinators.groups
    const first = target.ids.find(id => groupsOn(id).runtime.shardOf('app') !== null)!
    const { controller } = target.machine(first).running!
    const execute = vi
      .spyOn(controller, 'execute')
      .mockImplementation(async (_event, _decide, onRejected) =>
        onRejected({ errorCode: 41, errorMessage: 'there is no active controller' })
      )
    await atTarget.send(deleteGroupsApi, { groupsNames: ['app'] })
    await target.until(() => (execute.mock.calls.length > 0 ? null : 'the move is not being forgotten'))
    execute.mockRestore()
    const topic = target.image.topicByName('__consumer_offsets')!
    const ref = { topic, index: groupsOn(first).runtime.partitionOf('app') }
    const others = target.ids.filter(id => id !== first)
    await target.admin.reassign(ref, others)
    await target.until(() => (others.some(id => groupsOn(id).runtime.shardOf('app')) ? null : 'no new coordinator'))
    await atTarget.commit(7)
    await target.admin.reassign(ref, [first])
    await target.until(() => (groupsOn(first).runtime.shardOf('app') ? null : 'the coordinator has not returned'))
    expect(groupsOn(first).coordinator.gate.isGated('app')).toBe(false)
    await source.stop('kill', 1)
    expect(await atTarget.fetch()).toMatchObject({ committedOffset: 7 })
  }))

test('a commit survives although one mirror forgets the move while the commit waits for another mirror', () =>
  withGroup({ mirror: { isStandby: true, topics: 'orders' } }, async ({ sim, atTarget }) => {
    const { source, target } = sim
    await source.admin.createTopic({ name: 'other', assignment: [[1]] })
    await atTarget.commit(9)
    await sim.createMirror({ name: 'second', topics: 'other' })
    await sim.caughtUp('other')
    await target.sleep(120_000)
    const { mover } = target
      .machine(1)
      .running!.mirrors.loaded!.groups.workers.of(target.image.mirrors.links.get('second')!)
    const move = mover.move.bind(mover)
    mover.move = (...args) => target.sleep(IMPORT_MS).then(() => move(...args))
    const coordinator = await coordinatorOf(atTarget.client, 'app')
    await coordinator.send(deleteGroupsApi, { groupsNames: ['app'] })
    expect(await commitSeven(coordinator, 'app', ['orders', 'other'])).toEqual(['NONE', 'NONE'])
    await target.sleep(2 * IMPORT_MS)
    expect([atTarget.hasMoved, await atTarget.offset()]).toEqual([true, 7])
  }))
