// What a webhook receives from five whole brokers, in simulated time.
import { expect, test } from 'vitest'
import { withSimCluster } from '../scripted.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { NOTIFY_SETTINGS, Receiver } from './receiver.ts'

type Script = (cluster: SimCluster, receiver: Receiver, received: () => string[]) => Promise<void>

function scenario(name: string, script: Script): void {
  test(name, () =>
    withSimCluster({ brokers: 5, settings: NOTIFY_SETTINGS }, async cluster => {
      const receiver = new Receiver(cluster)
      const assignment = cluster.ids.map(id => [id, (id % 5) + 1, ((id + 1) % 5) + 1])
      await cluster.admin.createTopic({ name: 'triple', assignment })
      await cluster.sleep(15_000)
      await script(cluster, receiver, () => receiver.notifications.map(each => `${each.type} ${each.name}`))
    })
  )
}

async function restart(cluster: SimCluster, how: 'graceful' | 'kill', id: number): Promise<void> {
  await cluster.stop(how, id)
  await cluster.sleep(how === 'kill' ? 1_000 : 15_000)
  cluster.start(id)
  await cluster.until(() => (cluster.machine(id).isServing ? null : `n${id} is starting`))
  await cluster.sleep(8_000)
}

scenario('a rolling restart sends nothing, and the heartbeat continues', async (cluster, receiver, received) => {
  for (const id of cluster.ids) await restart(cluster, 'graceful', id)
  await cluster.sleep(120_000)
  expect(received()).toEqual([])
  const times = [...receiver.heartbeatsMs, cluster.nowMs]
  expect(times.length).toBeGreaterThan(4)
  expect(Math.max(...times.slice(1).map((atMs, index) => atMs - times[index]!))).toBeLessThan(75_000)
})

scenario(
  'an incident is sent once although its sender and the controller fail',
  async (cluster, receiver, received) => {
    await cluster.stop('kill', 5)
    await cluster.sleep(40_000)
    expect(received()).toEqual(['opened broker-down 5'])
    await restart(cluster, 'kill', receiver.notifications[0]!.senderId)
    await restart(cluster, 'kill', cluster.controllerId!)
    for (const id of [1, 2, 3, 4]) await restart(cluster, 'graceful', id)
    cluster.start(5)
    await cluster.sleep(240_000)
    expect(received().filter(each => !each.startsWith('escalated'))).toEqual([
      'opened broker-down 5',
      'closed broker-down 5'
    ])
  }
)

scenario('an incident that ends while its sender dies is closed by another', async (cluster, receiver, received) => {
  await cluster.stop('kill', 5)
  await cluster.sleep(40_000)
  cluster.start(5)
  await cluster.sleep(15_000)
  await cluster.stop('graceful', receiver.notifications[0]!.senderId)
  await cluster.sleep(120_000)
  expect(received()).toEqual(['opened broker-down 5', 'closed broker-down 5'])
})

scenario('the loss of the quorum is sent once, and stops the heartbeat', async (cluster, receiver, received) => {
  const voters = cluster.machine(1).running!.quorum.status.voters.map(({ nodeId }) => nodeId)
  const lost = voters.slice(0, (voters.length + 1) >> 1)
  await cluster.stop('kill', ...lost)
  await cluster.sleep(45_000)
  const heartbeatCount = receiver.heartbeatsMs.length
  await cluster.sleep(150_000)
  expect(received()).toEqual(['opened quorum-lost'])
  expect(receiver.heartbeatsMs).toHaveLength(heartbeatCount)
  cluster.start(...lost)
  await cluster.sleep(150_000)
  expect(received()).toEqual(['opened quorum-lost', 'closed quorum-lost'])
  expect(receiver.heartbeatsMs.length).toBeGreaterThan(heartbeatCount)
})

scenario('full disks on all brokers are sent, and closed', async (cluster, receiver, received) => {
  const repairs = cluster.ids.map(id => cluster.machine(id).fillDisk('/data'))
  void cluster.admin.createTopic({ name: 'more', assignment: [[1, 2, 3]] }).catch(() => {})
  await cluster.sleep(120_000)
  expect(received().join()).toMatch(/opened disk-full/)
  for (const repair of repairs) repair()
  cluster.start(...cluster.ids)
  await cluster.sleep(300_000)
  expect(receiver.open).toEqual([])
  receiver.checkNoRepeats(() => false)
})

scenario('a failing destination is an incident, and catches up', async (cluster, receiver, received) => {
  receiver.behavior = 503
  await cluster.stop('kill', 5)
  await cluster.sleep(120_000)
  const diagnosis = await cluster.machine(4).running!.clusterView.diagnosis()
  expect(diagnosis?.incidents.map(({ cause }) => cause)).toEqual(['notification-failing', 'broker-down'])
  receiver.behavior = 200
  await cluster.sleep(240_000)
  expect(received()).toEqual(['opened broker-down 5', 'opened notification-failing', 'closed notification-failing'])
})

scenario('another broker sends if the sender cannot reach the receiver', async (cluster, receiver, received) => {
  for (const id of [1, 2, 3]) receiver.cutOffIds.add(id)
  await cluster.stop('kill', 5)
  await cluster.sleep(180_000)
  expect(received()).toEqual(['opened broker-down 5'])
  expect(cluster.nowMs - receiver.heartbeatsMs.at(-1)!).toBeLessThan(65_000)
})

scenario(
  'an isolated broker that could not reach the receiver opens no incident after it reconnects',
  async (cluster, receiver, received) => {
    cluster.isolate(3)
    receiver.cutOffIds.add(3)
    await cluster.sleep(120_000)
    cluster.reconnect()
    receiver.cutOffIds.clear()
    await cluster.sleep(240_000)
    expect(received().filter(each => !each.startsWith('closed'))).toEqual(['opened broker-down 3'])
    expect(receiver.open).toEqual([])
  }
)
