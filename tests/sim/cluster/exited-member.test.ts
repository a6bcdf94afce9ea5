// How a broker that has exited or was unregistered leaves the metadata quorum.
import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'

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

test('an unregistered broker exits although it has missed its removal from the quorum', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const id = cluster.ids.find(each => each !== cluster.controllerId) as number
    const machine = cluster.machine(id)
    machine.isLeaving = true
    void cluster.admin.unregister(id)
    while (machine.running?.controller.image.brokers.has(id) === true) await cluster.sleep(1)
    cluster.isolate(id)
    await cluster.sleep(60_000)
    expect([cluster.voterIds.includes(id), machine.life === null]).toEqual([false, false])
    cluster.reconnect()
    await cluster.forget(id)
  }))
