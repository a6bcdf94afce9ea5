// A queue keeps its state through a topic restore, an undelete, `apply --prune` and a standby's failover.
import { alterSchedule, JobControl } from '@streambus/client'
import { expect, test, vi } from 'vitest'
import { Random } from '../kit/random.ts'
import { Watcher } from './incidents/watcher.ts'
import { backUpCluster } from './mirror/cluster-backup.ts'
import { promote } from './mirror/promotion-script.ts'
import { withSimMirror } from './mirror/scripted.ts'
import type { SimMirror } from './mirror/sim-mirror.ts'
import { mirrorSwitch, planTopicRestore, restoreTopics } from './parts.ts'
import { targetOf } from './random-backup.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'
import { pruneGroups, restoreQueue, undeleteQueue } from './workloads/queues/queue-operations.ts'
import { GROUP, ResumedQueue, SCHEDULE } from './workloads/queues/resumed-queue.ts'

const settings = { 'offsets.topic.num.partitions': '2', 'transaction.state.log.num.partitions': '2' }
const FIVE = { brokers: 5, settings }
const TWO_CLUSTERS = { source: { settings }, target: FIVE }
const never = (): boolean => false

async function startQueue(cluster: SimCluster, jobs = 40): Promise<ResumedQueue> {
  await cluster.admin.createTopic({ name: 'jobs', assignment: [[1, 2], [3]] })
  const queue = new ResumedQueue(cluster, 'jobs', new Random(1))
  await queue.run({ jobs, ms: 2_500 })
  expect(queue.finishedCount).toBeGreaterThan(jobs / 2)
  return queue
}

test.for([
  ['a topic restore', (queue: ResumedQueue) => restoreQueue(queue, 'restored', never)],
  ['an undelete', (queue: ResumedQueue) => undeleteQueue(queue, false)],
  [
    'an undelete that replaces the topic of a restarted application',
    (queue: ResumedQueue) => undeleteQueue(queue, true)
  ],
  ['apply --prune', (queue: ResumedQueue) => pruneGroups(queue, never)]
] as const)('after %s, no job is lost and no finished one runs again', ([, operation]) =>
  withSimCluster(FIVE, async cluster => {
    const queue = await startQueue(cluster)
    await operation(queue)
    await queue.run({ ms: 3_000 })
    await queue.drain()
  })
)

test('a restore into another cluster brings the settings, and names what it leaves out', () =>
  withSimMirror(TWO_CLUSTERS, async ({ source, target }) => {
    const queue = await startQueue(source)
    const backup = (await backUpCluster(source)).asTopicSource()
    const plan = (options = {}) => planTopicRestore(backup, targetOf(target), { names: ['jobs'], ...options })
    expect((await plan())[0]?.warnings).toEqual([
      expect.stringMatching(/cancelled jobs can run again.*--group resumed/)
    ])
    const logsOf = backup.logsOf.bind(backup)
    const unreadable = vi
      .spyOn(backup, 'logsOf')
      .mockImplementation(topic => (topic === '__consumer_offsets' ? Promise.reject(new Error('EIO')) : logsOf(topic)))
    expect((await plan())[0]?.warnings).toEqual([expect.stringMatching(/cannot be read \(EIO\).*jobs can run again/)])
    unreadable.mockRestore()
    const plans = await plan({ groups: [GROUP] })
    expect(plans[0]?.warnings.join()).toMatch(/restore topic dlq.jobs too.*rate limit/)
    await restoreTopics(await plan({ groups: 'all', names: ['jobs', 'dlq.jobs'] }), targetOf(target), () => {})
    expect(target.image.configsOf('group', GROUP)).toEqual(source.image.configsOf('group', GROUP))
    queue.cluster = target
    await queue.drain()
  }))

async function startStandby(sim: SimMirror, jobs?: number): Promise<ResumedQueue> {
  const queue = await startQueue(sim.source, jobs)
  await sim.createMirror({ isStandby: true })
  await queue.run({ jobs: 20, ms: 2_500 })
  await sim.target.sleep(4_000)
  return queue
}

test('a forced failover keeps the queue, although a coordinator of the standby has failed too', () =>
  withSimMirror(TWO_CLUSTERS, async sim => {
    const { target } = sim
    const queue = await startStandby(sim)
    sim.cutLink()
    await target.sleep(2_000)
    await target.stop('power', ...target.ids)
    target.start(...target.ids)
    await target.healed({ isMirrorBusy: true })
    expect((await promote(sim, { isForced: true, validateOnly: true })).blockers).toEqual([])
    expect((await promote(sim, { isForced: true })).error).toBe('NONE')
    queue.cluster = target
    await queue.run({ ms: 3_000 })
    await queue.drain()
  }))

test('a standby reports a queue without workers only after its promotion', () =>
  withSimMirror(TWO_CLUSTERS, async sim => {
    const watcher = new Watcher(sim.target)
    await startStandby(sim)
    await watcher.run(60)
    expect([...watcher.seen]).toEqual([])
    expect((await promote(sim, { isForced: true })).error).toBe('NONE')
    await watcher.run(60)
    expect([...watcher.seen]).toContainEqual(expect.stringContaining('queue-no-workers'))
  }))

test('a queue with unfinished jobs and a schedule switches to the standby and back', () =>
  withSimMirror(TWO_CLUSTERS, async sim => {
    const queue = await startStandby(sim)
    for (const standby of [sim.target, sim.source]) {
      expect(await standby.runCommand<object>(mirrorSwitch, ['main'], { timeout: 30_000 })).toBe(true)
      queue.cluster = standby
      await queue.run({ jobs: 10, ms: 3_000 })
    }
    await queue.drain()
  }))

test('the failover of a standby that cannot copy the whole queue says what is missing', () =>
  withSimMirror(TWO_CLUSTERS, async sim => {
    await startQueue(sim.source)
    await sim.createMirror({ isStandby: true, topics: 'jobs' })
    await sim.target.sleep(8_000)
    expect((await promote(sim, { isForced: true, validateOnly: true })).blockers).toEqual(['queue-state'])
  }))

test('a standby rejects changes that it would undo, and is not promoted while schedules run at the primary', () =>
  withSimMirror(TWO_CLUSTERS, async sim => {
    await startStandby(sim)
    const cluster = sim.target.session().client
    const control = new JobControl({ cluster, topic: 'jobs', groupId: GROUP })
    await expect(control.cancel('0:0')).rejects.toThrow('belongs to another cluster')
    const removal = alterSchedule(cluster, { groupId: GROUP, topic: 'jobs' }, SCHEDULE, null)
    await expect(removal).rejects.toThrow('belongs to another cluster')
    expect((await promote(sim, { validateOnly: true })).blockers).toContain('schedules-running')
  }))

test('a standby does not rewrite the unchanged state of a queue after a leader has loaded it', () =>
  withSimMirror(TWO_CLUSTERS, async sim => {
    const { source, target } = sim
    await startStandby(sim)
    await alterSchedule(source.session().client, { groupId: GROUP, topic: 'jobs' }, SCHEDULE, null)
    await source.produce({ topic: source.image.topicByName('jobs') ?? expect.unreachable(), index: 0 }, ['unread'])
    await target.sleep(4_000)
    const cluster = target.session().client
    const owners = (): unknown[] =>
      target.ids.flatMap(
        id =>
          target
            .machine(id)
            .running?.coordinators.groups.shareGroup(GROUP)
            ?.partitions.map(each => each.ownerId) ?? []
      )
    await new JobControl({ cluster, topic: 'jobs', groupId: GROUP }).counts()
    await target.sleep(4_000)
    expect(owners()).toHaveLength(2)
    expect(owners()).not.toContain('imported')
  }))
