// Repeating jobs on whole simulated brokers: failovers, outages, wrong clocks and deletions.
import { alterSchedule, alterShareOffsets, coordinatorOf, JobControl, listSchedules } from '@streambus/client'
import { deleteGroupsApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { purge, undelete } from '../../faults/safety/deleted-topics.ts'
import { retrying } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'
import { SimCluster } from './sim-cluster.ts'
import { STORE_URL } from './tiered-topic.ts'

const settings = { 'offsets.topic.num.partitions': '1' }
const QUEUE = { groupId: 'jobs', topic: 'jobs' }
const JOB = { key: null, value: Buffer.from('job'), headers: [] }

async function openQueue(cluster: SimCluster, assignment: number[][], configs: Record<string, string> = {}) {
  const topic = await cluster.admin.createTopic({ name: 'jobs', assignment, configs })
  const session = cluster.session()
  const alter = (name: string, definition: Parameters<typeof alterSchedule>[3]) =>
    retrying(session, () => alterSchedule(session.client, QUEUE, name, definition))
  const added = async (name: string): Promise<number[]> => {
    const views = await Promise.all(assignment.map((_, index) => cluster.read({ topic, index })))
    const ids = views.flatMap(({ records }) => records.map(({ id }) => String(id).split('@')))
    return ids.flatMap(([each, time = '']) => (each === name ? [Date.parse(time)] : [])).sort((a, b) => a - b)
  }
  return {
    topic,
    session,
    added,
    list: () => retrying(session, () => listSchedules(session.client, QUEUE)),
    declare: (name: string, key: Buffer | null = null) =>
      alter(name, { ...JOB, key, cron: '* * * * * *', timeZone: 'UTC' }),
    /** Removes the schedule, and expects one job for each second since `sinceMs`. */
    async expectComplete(name: string, sinceMs: number) {
      const { changedMs } = await alter(name, null)
      await cluster.sleep(2_000)
      const expected = []
      for (let ms = sinceMs - (sinceMs % 1000) + 1000; ms <= changedMs; ms += 1000) expected.push(ms)
      expect(await added(name)).toEqual(expected)
    }
  }
}

const coordinatorId = ({ image }: SimCluster): number =>
  image.topicByName('__consumer_offsets')?.partitions[0]?.leader ?? -1
const storeOf = (cluster: SimCluster) =>
  cluster.machine(coordinatorId(cluster)).running?.coordinators.groups.runtime.shardOf('jobs')?.schedules

test('faults in the middle of an occurrence neither lose nor repeat it', () =>
  withSimCluster({ brokers: 5, settings, delayMsMax: 5, diskMsMax: 10 }, async cluster => {
    const queue = await openQueue(cluster, [
      [1, 2, 3],
      [4, 5, 1]
    ])
    const [keyless, keyed] = [await queue.declare('keyless'), await queue.declare('keyed', Buffer.from('k'))]
    for (let round = 0; round < 8; round++) {
      await cluster.sleep(2000 - (queue.session.clock.wallMs() % 1000) + (cluster.random.u32() % 80))
      const id =
        round % 2 === 0 ? coordinatorId(cluster) : (cluster.partition({ topic: queue.topic, index: 0 })?.leader ?? 1)
      if (round < 2) cluster.pause(id)
      else if (round < 4) cluster.isolate(id)
      else await cluster.stop('power', ...(round < 7 ? [id] : cluster.ids))
      await cluster.sleep(6_000)
      cluster.reconnect()
      cluster.start(...cluster.ids)
      await cluster.healed()
    }
    expect(await queue.declare('keyless')).toMatchObject({ isChanged: false, changedMs: keyless.changedMs })
    await queue.expectComplete('keyless', keyless.changedMs)
    await queue.expectComplete('keyed', keyed.changedMs)
  }))

test('skipIfUnfinished waits through a failover, reports an unknown state, and resumes after the job', () =>
  withSimCluster({ brokers: 5, settings }, async cluster => {
    await retrying(cluster.session(), () => coordinatorOf(cluster.session().client, 'jobs'))
    const leaderId = (coordinatorId(cluster) % 5) + 1
    const { session, added, list } = await openQueue(cluster, [[leaderId]])
    const { client } = session
    await retrying(session, () => alterShareOffsets(client, 'jobs', [{ topic: 'jobs', partition: 0, offset: 0 }]))
    const definition = { ...JOB, cron: '* * * * * *', timeZone: 'UTC', skipIfUnfinished: true }
    await retrying(session, () => alterSchedule(client, QUEUE, 'one', definition))
    await cluster.sleep(5_000)
    const [skipping] = await list()
    expect(skipping?.skippedCount).toBeGreaterThan(1)
    await cluster.stop('power', coordinatorId(cluster))
    await cluster.sleep(10_000)
    cluster.start(...cluster.ids)
    await cluster.healed()
    await cluster.stop('power', leaderId)
    await cluster.sleep(40_000)
    const [waiting] = await list()
    expect(waiting?.skippedSinceMs).toBe(skipping?.skippedSinceMs)
    expect(waiting?.skippedCount).toBe((Number(waiting?.nextMs) - Number(waiting?.skippedSinceMs)) / 1000)
    expect(waiting?.error).toContain('the state of its last job, 0:0, is unknown')
    expect(waiting?.nextMs).toBeLessThan(session.clock.wallMs() - 30_000)
    cluster.start(...cluster.ids)
    await cluster.healed()
    await cluster.sleep(15_000)
    expect([await added('one'), await list()]).toMatchObject([{ length: 1 }, [{ error: null }]])
    const beforeMs = session.clock.wallMs()
    expect(await new JobControl({ cluster: client, ...QUEUE }).cancel('0:0')).toBe(true)
    await cluster.sleep(5_000)
    const [, second = 0, ...others] = await added('one')
    expect([Math.abs(second - beforeMs) < 2_000, others]).toEqual([true, []])
  }))

test.each([0, 1])('an occurrence in partition %i is not repeated after its coordinator fails', index =>
  withSimCluster({ brokers: 5, settings }, async cluster => {
    await retrying(cluster.session(), () => coordinatorOf(cluster.session().client, 'jobs'))
    const id = coordinatorId(cluster)
    const leader = cluster.ids.find(each => each !== id) ?? 0
    const queue = await openQueue(cluster, [[leader], [leader]])
    const { changedMs } = await queue.declare('keyless')
    const log = cluster.machine(leader).running!.partitions.find('jobs', index)!.log
    for (const { logEndOffset } = log; log.logEndOffset === logEndOffset;) await cluster.sleep(1)
    await cluster.stop('power', id)
    await cluster.sleep(4_000)
    await queue.expectComplete('keyless', changedMs)
  })
)

test('the leader appends once per group for concurrent and repeated requests, also after the topic is renamed', () =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    const { topic, session } = await openQueue(cluster, [[1]])
    const request = { ...JOB, groupId: 'jobs', topicId: topic.id, name: 's', partition: 0, fromOffset: 0, dueMs: [0] }
    const append = async (fields = {}) =>
      cluster.machine(1).running?.data.broker(1)('appendOccurrences', [{ ...request, ...fields }])
    expect(await append({ fromOffset: 9 })).toEqual({ addedMs: [], nextOffset: 0 })
    await Promise.allSettled([append(), append()])
    expect(await append({ dueMs: [0, 1000] })).toMatchObject({ addedMs: [0, 1000] })
    for (const groupId of ['other', 'other']) await append({ groupId })
    await cluster.admin.deleteTopic(topic)
    expect(await undelete(session, topic, { newName: 'renamed' })).toBe('NONE')
    await cluster.healed()
    await append()
    const { records } = await cluster.read({ topic: { ...topic, name: 'renamed' }, index: 0 })
    expect(records.map(({ id }) => id)).toEqual([0, 1, 0].map(second => `s@1970-01-01T00:00:0${second}.000Z`))
  }))

test('an offline partition delays only the schedules whose key belongs to it', () =>
  withSimCluster({ brokers: 3, settings, linesMax: 1000 }, async cluster => {
    const session = cluster.session()
    await retrying(session, () => coordinatorOf(session.client, 'jobs'))
    const queue = await openQueue(cluster, [[3], [1]])
    await cluster.stop('graceful', 3)
    const [keyless, keyed] = [await queue.declare('keyless'), await queue.declare('keyed', Buffer.from('a'))]
    await cluster.sleep(5_000)
    expect(await queue.list()).toMatchObject([{ error: expect.stringContaining('has no leader') }, { error: null }])
    expect(cluster.trace.lines().filter(line => line.includes('a schedule cannot add'))).toHaveLength(1)
    cluster.start(3)
    await cluster.healed()
    await queue.expectComplete('keyless', keyless.changedMs)
    await queue.expectComplete('keyed', keyed.changedMs)
  }))

test('a schedule continues when a clock that was a year ahead is corrected', () =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    const queue = await openQueue(cluster, [[1]])
    const { clock } = queue.session
    await queue.declare('s')
    for (const aheadMs of [365 * 86_400_000, 0]) {
      Object.assign(cluster.machine(1).life ?? {}, { wallMs: () => clock.wallMs() + aheadMs })
      await cluster.sleep(4_000)
      expect(await queue.added('s')).toContain(Math.floor(clock.wallMs() / 1000 - 1) * 1000 + aheadMs)
    }
    expect(cluster.trace.lines().join()).toMatch(/skipped occurrences.*ahead of the clock/)
  }))

test('a schedule follows its topic through an undeletion and a purge, and not to a new topic', () =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    const { topic, session, declare, expectComplete } = await openQueue(cluster, [[1]])
    const { changedMs } = await declare('s')
    await cluster.admin.deleteTopic(topic)
    await cluster.sleep(3_000)
    expect(cluster.machine(1).running?.scheduler.maxLagMs()).toBe(0)
    expect(await undelete(session, topic)).toBe('NONE')
    await expectComplete('s', changedMs)
    await declare('s')
    await cluster.admin.deleteTopic(topic)
    const recreated = await openQueue(cluster, [[1]])
    await cluster.sleep(2_000)
    expect([await recreated.list(), await recreated.added('s')]).toEqual([[], []])
    await purge(session, topic)
    await cluster.until(() => (storeOf(cluster)?.has('jobs') === false ? null : 'the schedule is still stored'))
  }))

test('a group with a schedule does not expire, and deleting it deletes the schedule', () =>
  withSimCluster(
    { brokers: 1, settings: { ...settings, 'offsets.retention.check.interval.ms': '1000' } },
    async cluster => {
      const { session, declare, list } = await openQueue(cluster, [[1]])
      await declare('s')
      await cluster.sleep(2_000)
      Object.assign(cluster.machine(1).life ?? {}, { wallMs: () => session.clock.wallMs() + 3_600_000 })
      await cluster.sleep(2_000)
      const { results } = await session.client.sendToAny(deleteGroupsApi, { groupsNames: ['jobs'] })
      expect([results, await list()]).toMatchObject([[{ errorCode: 0 }], []])
    }
  ))

test('a cluster below metadata.version 29 rejects schedules, with the remedy', () => {
  const cluster = new SimCluster({ brokers: 1, settings })
  cluster.machine(1).maxVersion = 3
  return cluster.run(async () => {
    const { client } = (await openQueue(cluster, [[1]])).session
    const declaration = client.retry(() =>
      alterSchedule(client, QUEUE, 's', { ...JOB, cron: '@daily', timeZone: 'UTC' })
    )
    await expect(declaration).rejects.toThrow('feature set metadata.version=29')
  })
})

test('after an unclean election of a shorter log, a schedule adds its pending occurrence once and continues', () =>
  withSimCluster({ brokers: 5, settings }, async cluster => {
    const queue = await openQueue(cluster, [[4, 5]], { 'min.insync.replicas': '1' })
    const partition = { topic: queue.topic, index: 0 }
    await cluster.produce(partition, ['first'])
    await queue.list()
    await cluster.healed()
    await cluster.stop('graceful', 5)
    await queue.declare('s')
    await cluster.sleep(3_500 - (queue.session.clock.wallMs() % 1000))
    const intent = () => storeOf(cluster)?.active({ groupId: 'jobs', topicId: queue.topic.id })[0]?.value
    while (intent()?.partition !== 0) await cluster.sleep(1)
    const [pendingMs = 0] = intent()?.dueMs ?? []
    await cluster.stop('power', 4)
    cluster.start(5)
    await cluster.sleep(15_000)
    expect(await cluster.admin.elect(partition, 'unclean')).toBe('NONE')
    await cluster.sleep(5_000)
    await queue.expectComplete('s', pendingMs - 1)
  }))

test('a schedule of a tiered topic survives the compaction of __consumer_offsets and a power loss', () => {
  const maintenance = {
    'log.cleaner.backoff.ms': '500',
    'log.retention.check.interval.ms': '500',
    'remote.backup.interval.ms': '1000',
    'remote.storage.url': STORE_URL
  }
  return withSimCluster({ brokers: 1, settings: { ...settings, ...maintenance } }, async cluster => {
    const configs = { 'remote.storage.enable': 'true', 'segment.bytes': '1024', 'local.retention.bytes': '1' }
    const { topic, declare, expectComplete } = await openQueue(cluster, [[1]], configs)
    const { changedMs } = await declare('s')
    await cluster.admin.setConfig({ name: '__consumer_offsets', id: '' }, 'segment.bytes', '1024')
    await cluster.sleep(30_000)
    const logOf = (name: string) => cluster.machine(1).running?.partitions.find(name, 0)?.log
    expect(logOf('jobs')?.logStartOffset).toBeGreaterThan(0)
    expect(logOf('__consumer_offsets')?.sizeBytes).toBeLessThan(4096)
    await cluster.stop('power', 1)
    cluster.start(1)
    await cluster.healed()
    // A deposed coordinator repeats the first occurrence, which is now only in the object store.
    const dueMs = [changedMs - (changedMs % 1000) + 1000]
    const request = { ...JOB, groupId: 'jobs', topicId: topic.id, name: 's', partition: 0, fromOffset: 0, dueMs }
    await cluster.machine(1).running?.data.broker(1)('appendOccurrences', [request])
    await expectComplete('s', changedMs)
  })
})
