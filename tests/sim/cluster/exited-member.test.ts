// How a broker that has exited or was unregistered leaves the metadata quorum.
import { expect, test } from 'vitest'
import { logged, startServing } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

// A Raft message can arrive after its sender's exit was detected, because each direction has its own connection.
test('a late message does not keep an exited broker in the metadata quorum', () =>
  withSimCluster({ brokers: 4 }, async cluster => {
    const id = cluster.ids.find(each => !cluster.voterIds.includes(each)) as number
    cluster.tcp.block(`n${id}`, `n${cluster.controllerId}`)
    await cluster.sleep(500)
    await cluster.stop('kill', id)
    await cluster.sleep(100)
    cluster.tcp.unblock()
    await cluster.sleep(3_000)
    expect(await cluster.leave(id)).toBe(true)
    await cluster.until(() => cluster.healthProblem(), 10_000)
  }))

test('an unregistered broker keeps running for as long as the quorum needs its vote', () =>
  withSimCluster({ brokers: 3, diskMsMax: 20 }, async cluster => {
    const id = cluster.controllerId as number
    const [first = 0, second = 0] = cluster.ids.filter(each => each !== id)
    cluster.machine(id).isLeaving = true
    void cluster.admin.unregister(id)
    while (cluster.image.brokers.has(id)) await cluster.sleep(1)
    await cluster.stop('kill', first, second)
    await cluster.sleep(60_000)
    expect(cluster.machine(id).life).not.toBeNull()
    cluster.start(first)
    await cluster.until(() => (cluster.controllerId === null ? 'there is no active controller' : null))
    cluster.start(second)
    await cluster.forget(id)
    await cluster.healed()
  }))

test('an unregistered broker that is isolated exits only after it has reached the quorum again', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const id = await unregisterAndIsolate(cluster)
    await cluster.sleep(60_000)
    expect([cluster.voterIds.includes(id), cluster.machine(id).life === null]).toEqual([false, false])
    cluster.reconnect()
    await cluster.forget(id)
  }))

test('an unregistered broker exits although the controller has joined since it lost contact', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const id = await unregisterAndIsolate(cluster)
    const newIds = [cluster.addMachine(), cluster.addMachine()]
    cluster.isolate(id)
    cluster.start(...newIds)
    await cluster.sleep(50_000)
    while (!newIds.includes(cluster.controllerId as number)) {
      const controllerId = cluster.controllerId as number
      await cluster.stop('graceful', controllerId)
      await cluster.sleep(3_000)
      cluster.start(controllerId)
      await cluster.sleep(6_000)
    }
    cluster.reconnect()
    await cluster.forget(id)
  }))

test('an unregistered broker whose known members have all left contacts the brokers in cluster.join', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const oldIds = cluster.ids
    const newId = cluster.addMachine()
    // A restart adds the new broker's address to `cluster.join`.
    for (const each of oldIds) {
      await cluster.stop('graceful', each)
      await startServing(cluster, each)
    }
    await cluster.sleep(3_000)
    const id = await unregisterAndIsolate(cluster)
    await startServing(cluster, newId)
    await cluster.sleep(50_000)
    for (const each of oldIds.filter(other => other !== id)) {
      cluster.machine(each).isLeaving = true
      await cluster.machine(newId).running?.cluster.unregister(each)
      await cluster.forget(each)
    }
    cluster.reconnect()
    await cluster.forget(id)
    await logged(cluster, 'until an active controller confirms')
  }))

test('an unregistered broker does not exit on a demotion that is not committed', () =>
  withSimCluster({ brokers: 4 }, async cluster => {
    const id = await unregisterAndIsolate(cluster)
    await cluster.sleep(40_000)
    const view = await cluster.machine(cluster.controllerId as number).running!.quorumAdmin.describeQuorum()
    const uncommitted = { ...view, commitIndex: view.commitIndex - 1 }
    const { network } = cluster.machine(id).running!.peers as never as { network: { calls: { call: unknown } } }
    network.calls.call = async () => ({ answer: uncommitted, index: -1 })
    await cluster.sleep(10_000)
    expect(cluster.machine(id).life).not.toBeNull()
    uncommitted.commitIndex++
    await cluster.forget(id)
  }))

test.each([
  ['a power loss', 0],
  ['a power loss', 10_000],
  ['a hung fsync', 10_000]
])('a decommission after %s, %i ms later, does not leave the quorum without a majority', (fault, delayMs) =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const controllerId = cluster.controllerId as number
    const [failedId = 0, leavingId = 0] = cluster.ids.filter(each => each !== controllerId)
    if (fault === 'a power loss') await cluster.stop('power', failedId)
    else cluster.machine(failedId).hangSyncs('/data/__cluster_metadata')
    await cluster.sleep(delayMs)
    cluster.machine(leavingId).isLeaving = true
    expect(await cluster.admin.unregister(leavingId)).toBe('NONE')
    await cluster.sleep(60_000)
    expect([cluster.controllerId, cluster.voterIds]).toEqual([controllerId, [controllerId]])
    await cluster.admin.createTopic({ name: 'orders', assignment: [[controllerId]] })
  })
)

/** Unregisters a voter that is not the controller, and isolates it as soon as it has learnt that. Returns its id. */
async function unregisterAndIsolate(cluster: SimCluster): Promise<number> {
  const id = cluster.voterIds.find(each => each !== cluster.controllerId) as number
  const machine = cluster.machine(id)
  machine.isLeaving = true
  void cluster.admin.unregister(id)
  while (machine.running?.controller.image.brokers.has(id) === true) await cluster.sleep(1)
  cluster.isolate(id)
  return id
}
