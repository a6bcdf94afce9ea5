// What a queue keeps through a failover: the ids of unfinished jobs, and the counts of different rate limits.
import { RetryError } from '@streambus/client/queue'
import { JOB_ID_WINDOW_SETTING } from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'
import { queueOf } from './workloads/queues/workers.ts'

const name = 'orders'

async function openQueue(cluster: SimCluster) {
  await cluster.admin.createTopic({ name, assignment: [[1, 2, 3]], configs: { [JOB_ID_WINDOW_SETTING]: '1000' } })
  await cluster.healed()
  return queueOf(cluster, cluster.session(), { id: name, topic: { name } })
}

test('a new leader finds old unfinished jobs by their ids, without reading the finished ones', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const queue = await openQueue(cluster)
    await queue.add({ id: 0, kind: 'slow' }, { id: 'postponed' })
    const headers = { padding: 'x'.repeat(10_000) }
    for (let id = 1; id <= 30; id++) await queue.add({ id, kind: 'quick' }, { id: `done-${id}`, headers })
    const worker = queue.work(({ id }) => (id === 'postponed' ? Promise.reject(new RetryError({ delay: '1d' })) : null))
    while ((await queue.getJob('done-30')) !== null) await cluster.sleep(100)
    await worker.close()
    await queue.add({ id: 31, kind: 'quick' }, { id: 'unread' })
    await cluster.sleep(3_000)
    await cluster.stop('kill', 1)
    const leaderships = () => [2, 3].map(id => cluster.machine(id).running!.partitions.leader(name, 0))
    const leader = () => leaderships().find(each => typeof each !== 'string')
    await cluster.until(() => (leader() === undefined ? 'no failover' : null))
    const read = vi.spyOn(leader()!.replica, 'read')
    expect(await queue.getJob('done-7')).toBeNull()
    expect(new Set(read.mock.calls.map(([{ fromOffset }]) => fromOffset))).toEqual(new Set([0, 31]))
    expect(await queue.getJob('postponed')).toMatchObject({ offset: 0, state: 'delayed' })
    expect([await queue.cancel('postponed'), await queue.cancel('unread')]).toEqual([true, true])
    await queue.close()
  }))

test('a long rate limit holds beside a short one, through restarts of every coordinator', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const queue = await openQueue(cluster)
    await Promise.all(Array.from({ length: 1000 }, (_, id) => queue.add({ id, kind: 'quick' })))
    const starts = { long: 0, short: 0 }
    queue.work(() => starts.long++, { rateLimit: { max: 10, per: '1h' } })
    await cluster.until(() => (starts.long === 10 ? null : 'below the limit'))
    queue.work(() => starts.short++, { rateLimit: { max: 1, per: '1s' } })
    for (const id of cluster.ids) {
      await cluster.stop('kill', id)
      const earlier = starts.short
      await cluster.until(() => (starts.short > earlier + 2 ? null : 'no starts'))
      cluster.start(id)
      await cluster.healed()
    }
    expect(starts.long).toBe(10)
    await queue.close()
  }))
