// Checks that periodic work skips idle partitions, and still notices what happens to them.
import { afterEach, expect, test, vi } from 'vitest'
import { Leadership, Replica } from '../broker-parts.ts'
import { withSimCluster } from './scripted.ts'

const WIDE = { name: 'wide', assignment: Array.from({ length: 20 }, () => [1, 2, 3]) }

afterEach(() => void vi.restoreAllMocks())

/** Returns a function that lists the partitions of WIDE whose followers were checked since its last call. */
function watchChecks() {
  const checks = vi.spyOn(Leadership.prototype, 'checkFollowers')
  return () => {
    const replicas = checks.mock.contexts.map(each => (each as Leadership).replica)
    checks.mockClear()
    return [...new Set(replicas.filter(({ topic }) => topic === WIDE.name).map(({ index }) => index))]
  }
}

test('a leader checks only the partitions that have changed, also while a broker is down', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const checked = watchChecks()
    const topic = await cluster.admin.createTopic(WIDE)
    for (const isDown of [false, true]) {
      if (isDown) await cluster.stop('kill', 3)
      await cluster.sleep(5_000)
      expect(checked()).toHaveLength(20)
      await cluster.produce({ topic, index: 7 }, ['a'])
      await cluster.sleep(5_000)
      expect(checked()).toEqual([7])
    }
  }))

test('the first write after a long idle time does not make the followers look late', () =>
  withSimCluster({ brokers: 3, settings: { 'replica.lag.time.max.ms': '3000' } }, async cluster => {
    const partition = { topic: await cluster.admin.createTopic(WIDE), index: 0 }
    await cluster.sleep(20_000)
    const before = cluster.partition(partition)
    await cluster.produce(partition, ['a'])
    await cluster.sleep(1_000)
    expect(cluster.partition(partition)).toEqual(before)
  }))

test('the followers of idle partitions leave the ISR when their broker hangs, and rejoin when it resumes', () => {
  const settings = { 'broker.session.timeout.ms': '60000', 'replica.lag.time.max.ms': '1000' }
  return withSimCluster({ brokers: 3, settings }, async cluster => {
    const partition = { topic: await cluster.admin.createTopic(WIDE), index: 19 }
    await cluster.sleep(5_000)
    cluster.pause(3)
    await cluster.sleep(1_800)
    expect(cluster.partition(partition)?.isr).toEqual([1, 2])
    cluster.machine(3).life?.resume()
    await cluster.sleep(1_000)
    expect(cluster.partition(partition)?.isr).toEqual([1, 2, 3])
  })
})

test('a change of one partition is applied to that replica alone, and a change of a setting to all', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const topic = await cluster.admin.createTopic(WIDE)
    await cluster.sleep(2_000)
    const updates = vi.spyOn(Replica.prototype, 'updateSettings')
    const updated = () => new Set(updates.mock.contexts.map(each => (each as Replica).index))
    await cluster.admin.reassign({ topic, index: 3 }, [2, 1, 3])
    await cluster.sleep(2_000)
    expect([...updated()]).toEqual([3])
    await cluster.admin.setConfig(topic, 'retention.ms', '1000000')
    await cluster.sleep(2_000)
    expect(updated().size).toBe(20)
  }))
