// Retention of a topic that keeps unfinished jobs, on five brokers. Each segment holds two jobs.
import { createRequire } from 'node:module'
import { coordinatorOf } from '@streambus/client'
import { Queue, RejectError, RetryError } from '@streambus/client/queue'
import {
  alterShareGroupOffsetsApi,
  deleteGroupsApi,
  KEEP_JOBS_SETTING,
  OFFSETS_TOPIC,
  produceApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { finalError, type PartitionRef, retrying } from '../../faults/safety/session.ts'
import { promote } from './mirror/promotion-script.ts'
import { withSimMirror } from './mirror/scripted.ts'
import { findings, replicaOn, startServing, untilIsr } from './partition-script.ts'
import { RUNTIME } from './parts.ts'
import { withSimCluster } from './scripted.ts'
import type * as simulation from './sim-cluster.ts'
import { TieredPartition, withTiering } from './tiered-topic.ts'
import { dialOf } from './workloads/queues/workers.ts'

const { SimCluster } = createRequire(import.meta.url)('./sim-cluster.ts') as typeof simulation
type Cluster = simulation.SimCluster

const settings = { 'log.retention.check.interval.ms': '1000', 'offsets.topic.num.partitions': '3' }
const FIVE = { brokers: 5, settings }
const KEPT = { [KEEP_JOBS_SETTING]: 'true', 'retention.ms': '2000', 'segment.bytes': '1024' }
/** Longer than the retention and a few checks. */
const EXPIRY_MS = 6_000

async function write(cluster: Cluster, to: PartitionRef, count: number): Promise<void> {
  for (let job = 0; job < count; job++) await cluster.produce(to, ['j'.repeat(400)])
}

async function filled(cluster: Cluster, replicas: number[], own = {}, name = 'jobs'): Promise<PartitionRef> {
  const topic = await cluster.admin.createTopic({ name, assignment: [replicas], configs: { ...KEPT, ...own } })
  await write(cluster, { topic, index: 0 }, 8)
  return { topic, index: 0 }
}

function startAt(cluster: Cluster, groupId: string, { topic, index }: PartitionRef, startOffset: number) {
  const session = cluster.session()
  const topics = [{ topicName: topic.name, partitions: [{ partitionIndex: index, startOffset }] }]
  return retrying(session, async () => {
    const coordinator = await coordinatorOf(session.client, groupId)
    expect(finalError((await coordinator.send(alterShareGroupOffsetsApi, { groupId, topics })).errorCode)).toBe('NONE')
  })
}

/** The distinct log starts of the running replicas, after retention has had its chance. */
async function logStarts(cluster: Cluster, partition: PartitionRef): Promise<number[]> {
  await cluster.sleep(EXPIRY_MS)
  return [...new Set(cluster.ids.flatMap(id => replicaOn(cluster, partition, id)?.clientLogStart ?? []))]
}

test('every replica keeps the jobs of the slowest group, and all jobs while there is no group', () =>
  withSimCluster(FIVE, async cluster => {
    const jobs = await filled(cluster, [3, 4, 5], { 'retention.bytes': '1' })
    expect(await logStarts(cluster, jobs)).toEqual([0])
    await startAt(cluster, 'slow', jobs, 3)
    await startAt(cluster, 'fast', jobs, 6)
    expect(await logStarts(cluster, jobs)).toEqual([2])
    await cluster.stop('power', ...cluster.ids)
    cluster.start(...cluster.ids)
    await cluster.healed()
    await cluster.stop('kill', cluster.partition(jobs)!.leader)
    expect(await logStarts(cluster, jobs)).toEqual([2])
    await startServing(cluster, ...cluster.ids)
    await cluster.admin.reassign(jobs, [1, 2])
    await untilIsr(cluster, jobs, [1, 2])
    expect(await logStarts(cluster, jobs)).toEqual([2])
    await (await coordinatorOf(cluster.session().client, 'slow')).send(deleteGroupsApi, { groupsNames: ['slow'] })
    expect(await logStarts(cluster, jobs)).toEqual([6])
    await cluster.admin.replaceConfigs(jobs.topic, { 'retention.ms': '1000' })
    expect(await logStarts(cluster, jobs)).toEqual([6])
    await cluster.admin.setConfig(jobs.topic, KEEP_JOBS_SETTING, 'false')
    expect(await logStarts(cluster, jobs)).toEqual([8])
  }))

test('nothing is deleted while any coordinator is offline', () =>
  withSimCluster({ brokers: 5, settings: { ...settings, 'offsets.topic.replication.factor': '1' } }, async cluster => {
    const jobs = await filled(cluster, [1], { 'retention.ms': '-1' })
    await startAt(cluster, 'a', jobs, 8)
    await startAt(cluster, 'b', jobs, 4)
    const { topic } = cluster.machine(1).running!.coordinators.groups
    const offsets = cluster.image.topicByName(OFFSETS_TOPIC)!
    for (const { index } of offsets.partitions) await cluster.admin.reassign({ topic: offsets, index }, [index + 2])
    await cluster.healed()
    const slowId = topic.coordinatorOf('b')
    expect(topic.coordinatorOf('a')).not.toBe(slowId)
    cluster.pause(slowId)
    await cluster.sleep(100)
    await cluster.admin.setConfig(jobs.topic, 'retention.ms', '1')
    await cluster.sleep(20_000)
    expect(await logStarts(cluster, jobs)).toEqual([0])
    cluster.start(slowId)
    await cluster.healed()
    expect(await logStarts(cluster, jobs)).toEqual([4])
  }))

test('an offset reset and an added partition keep their jobs, and nothing is queried before a record expires', () =>
  withSimCluster(FIVE, async cluster => {
    const jobs = await filled(cluster, [4, 5], { 'retention.ms': '30000' })
    await startAt(cluster, 'g', jobs, 8)
    expect(await logStarts(cluster, jobs)).toEqual([0])
    expect(replicaOn(cluster, jobs, 4)?.releasedEnd).toBe(0)
    await startAt(cluster, 'g', jobs, 4)
    await cluster.admin.addPartition(jobs.topic, 2, [1, 2])
    const added = { ...jobs, index: 1 }
    await write(cluster, added, 4)
    await cluster.sleep(30_000)
    expect([await logStarts(cluster, jobs), await logStarts(cluster, added)]).toEqual([[4], [0]])
  }))

test('jobs that reuse finished offsets after an unclean election are kept', () =>
  withSimCluster(FIVE, async cluster => {
    const jobs = await filled(cluster, [4, 5], { 'retention.ms': '-1', 'min.insync.replicas': '1' })
    await cluster.stop('kill', 5)
    await untilIsr(cluster, jobs, [4])
    await write(cluster, jobs, 4)
    const queue = openQueue(cluster, 'jobs')
    const completed: number[] = []
    queue.work(() => {}, { onCompleted: ({ offset }) => void completed.push(offset) })
    await cluster.until(() => (completed.length === 12 ? null : 'jobs are unfinished'))
    await queue.close()
    await cluster.stop('kill', 4)
    await startServing(cluster, 5)
    await cluster.admin.elect(jobs, 'unclean')
    await write(cluster, jobs, 4)
    await cluster.admin.setConfig(jobs.topic, 'retention.ms', '1')
    expect(await logStarts(cluster, jobs)).toEqual([8])
  }))

test('a tiered topic frees its disks, and keeps the remote segments of unfinished jobs', () =>
  withTiering(async cluster => {
    const jobs = await TieredPartition.create(cluster, [4, 5], { ...KEPT, 'retention.ms': '8000' })
    await jobs.write('abcdef')
    await startAt(cluster, 'g', jobs, 3)
    await cluster.sleep(20_000)
    expect([jobs.ranges, jobs.localStarts(4, 5), await jobs.readLetters()]).toEqual(['2-4 4-6', '6 6', 'cdef'])
  }))

test('a standby follows its source, and keeps unfinished jobs after its promotion', () =>
  withSimMirror({ source: { brokers: 1, settings }, target: { settings } }, async sim => {
    const { source, target } = sim
    const from = await filled(source, [1])
    await startAt(source, 'g', from, 2)
    await sim.createMirror({ isStandby: true, replicationFactor: 3 })
    const to = { topic: await sim.caughtUp('jobs'), index: 0 }
    await startAt(source, 'g', from, 4)
    await target.sleep(15_000)
    expect(await logStarts(target, to)).toEqual([4])
    expect((await promote(sim)).error).toBe('NONE')
    expect(await logStarts(target, to)).toEqual([4])
    await startAt(target, 'g', to, 6)
    expect(await logStarts(target, to)).toEqual([6])
  }))

test('a full disk keeps its unfinished jobs, and frees their space once they are finished or given up', () =>
  withSimCluster(
    { brokers: 5, settings: { ...settings, 'log.retention.check.interval.ms': '300000' } },
    async cluster => {
      const followed = await filled(cluster, [5, 4, 3], {}, 'followed')
      const sole = await filled(cluster, [4], {}, 'sole')
      cluster.machine(4).fillDisk('/nothing/')
      expect([await logStarts(cluster, followed), await logStarts(cluster, sole)]).toEqual([[0], [0]])
      expect(replicaOn(cluster, sole, 4)?.directory.rejection).toContain('writes are rejected')
      await write(cluster, followed, 1)
      await untilIsr(cluster, followed, [5, 3])
      for (const each of [followed, sole]) {
        await startAt(cluster, 'g', each, 4)
        expect(await logStarts(cluster, each)).toEqual([4])
      }
      await cluster.admin.setConfig(sole.topic, KEEP_JOBS_SETTING, 'false')
      expect(await logStarts(cluster, sole)).toEqual([8])
    }
  ))

test.for([
  { finished: 2, resyncs: true },
  { finished: 6, resyncs: false }
])('a follower that lacks old jobs resyncs only if they are unfinished: %o', ({ finished, resyncs }) =>
  withSimCluster(FIVE, async cluster => {
    const jobs = await filled(cluster, [3, 4, 5], { 'retention.ms': '-1' })
    await startAt(cluster, 'g', jobs, finished)
    await cluster.healed()
    // What release 0.3.0 did on an almost full disk.
    replicaOn(cluster, jobs, 4)!.moveLogStart(6)
    await cluster.stop('graceful', 4)
    await startServing(cluster, 4)
    expect(await logStarts(cluster, jobs)).toEqual(resyncs ? [0] : [0, 6])
    await untilIsr(cluster, jobs, [3, 4, 5])
  })
)

test.for(['retention', 'DeleteRecords'])('jobs that %s deletes without a worker are a finding', how =>
  withSimCluster(FIVE, async cluster => {
    const jobs = await filled(cluster, [4, 5], { 'retention.ms': '-1', [KEEP_JOBS_SETTING]: `${how !== 'retention'}` })
    await startAt(cluster, 'g', jobs, 3)
    expect(await findings(cluster, 'queue-jobs-deleted')).toEqual([])
    if (how === 'retention') await cluster.admin.setConfig(jobs.topic, 'retention.ms', '1')
    else await cluster.admin.deleteRecords(jobs, 8)
    expect(await findings(cluster, 'queue-jobs-deleted')).toMatchObject([
      {
        severity: 'critical',
        subject: { name: 'g' },
        evidence: expect.arrayContaining(['Topic jobs lost 5 unfinished jobs.']),
        next: expect.stringContaining(`${KEEP_JOBS_SETTING}=true`)
      }
    ])
  })
)

test('a group that holds back retention for a day is a finding, until it has finished its jobs', () =>
  withSimCluster(FIVE, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 'jobs', assignment: [[4, 5]], configs: KEPT })
    const session = cluster.session()
    const jobs = { topic, index: 0 }
    await startAt(cluster, 'abandoned', jobs, 0)
    const timestamp = Math.floor(session.clock.wallMs()) - 2 * 86_400_000
    const builder = new RecordBatchBuilder()
    builder.append({ key: null, value: Buffer.from('j'), timestamp })
    const records = builder.build({})
    const topicData = [{ name: 'jobs', topicId: topic.id, partitionData: [{ index: 0, records }] }]
    await cluster.send(produceApi, { acks: -1, timeoutMs: 5_000, topicData }, 4)
    const [held] = await findings(cluster, 'queue-retention-held')
    expect(held?.evidence[1]).toBe('Share group abandoned has not finished the oldest of these records.')
    await startAt(cluster, 'abandoned', jobs, 1)
    expect(await findings(cluster, 'queue-retention-held')).toEqual([])
  }))

function openQueue(cluster: Cluster, name: string): Queue {
  const process = cluster.session()
  const runtime = { [RUNTIME]: { clock: process.clock, prng: process.random, dial: dialOf(process) } }
  return new Queue(name, { bootstrap: cluster.bootstrap, codec: 'bytes', onError() {}, ...runtime })
}

test('a new queue runs delayed and postponed jobs beyond its retention, and has no retention risk', () =>
  withSimCluster(FIVE, async cluster => {
    const queue = openQueue(cluster, 'jobs')
    await queue.ready()
    expect(['jobs', 'dlq.jobs'].map(name => cluster.image.configsOf('topic', name).get(KEEP_JOBS_SETTING))).toEqual([
      'true',
      undefined
    ])
    const jobs = { topic: cluster.image.topicByName('jobs')!, index: 0 }
    await cluster.admin.setConfig(jobs.topic, 'retention.ms', '2000')
    await cluster.sleep(500)
    await queue.add(Buffer.from('a'), { delay: '50s' })
    const attempts: number[] = []
    queue.work(({ attempt }) => {
      if (attempts.push(attempt) === 1) throw new RetryError({ delay: '10s' })
    })
    expect(await findings(cluster, 'queue-retention-risk')).toEqual([])
    await cluster.sleep(25_000)
    expect(attempts).toEqual([1, 1])
    expect(await logStarts(cluster, jobs)).toEqual([1])
    await queue.close()
  }))

test('the finding of dead jobs has their last error, and postponed jobs do not count as failing', () =>
  withSimCluster(FIVE, async cluster => {
    const queue = openQueue(cluster, 'jobs')
    await queue.add(Buffer.from('bad'))
    for (let index = 0; index < 5; index++) await queue.add(Buffer.from('early'))
    queue.work(({ data }) => {
      throw String(data) === 'bad' ? new RejectError('no such customer') : new RetryError({ delay: '2s' })
    })
    const [dead] = await findings(cluster, 'queue-jobs-dead')
    expect(dead?.evidence).toContainEqual(expect.stringContaining('had the error "no such customer"'))
    expect(await findings(cluster, 'queue-jobs-failing')).toEqual([])
    await queue.close()
  }))

test('the deletion of a queue whose worker has only delayed jobs is a finding', () =>
  withSimCluster(FIVE, async cluster => {
    const queue = openQueue(cluster, 'jobs')
    await queue.add(Buffer.from('a'), { delay: '2h' })
    queue.work(() => {})
    await cluster.sleep(15_000)
    await cluster.admin.deleteTopic(cluster.image.topicByName('jobs')!)
    expect(await findings(cluster, 'topic-deleted')).toMatchObject([{ subject: { name: 'jobs' } }])
    await queue.close()
  }))

test('workers drain a queue whose disk rejects producers, also if a job fails', () =>
  withSimCluster({ brokers: 1, settings: { ...settings, 'log.dir.free.refuse.bytes': '150000000' } }, async cluster => {
    const queue = openQueue(cluster, 'jobs')
    for (const data of ['good', 'bad']) await queue.add(Buffer.from(data))
    const jobs = { topic: cluster.image.topicByName('jobs')!, index: 0 }
    await cluster.admin.setConfig(jobs.topic, 'retention.ms', '2000')
    cluster.machine(1).fillDisk('/nothing/')
    expect(await logStarts(cluster, jobs)).toEqual([0])
    expect(replicaOn(cluster, jobs, 1)?.directory.rejection).toContain('writes are rejected')
    queue.work(({ data }) => {
      if (String(data) === 'bad') throw new Error('it fails')
    })
    await cluster.until(() => (replicaOn(cluster, jobs, 1)?.clientLogStart === 2 ? null : 'jobs remain'), 120_000)
    await queue.close()
  }))

test('below metadata.version 32, the setting is rejected and a new queue omits it', () => {
  const cluster = new SimCluster({ brokers: 3 })
  for (const machine of cluster.machines.values()) machine.maxVersion = 6
  return cluster.run(async ({ admin }) => {
    await expect(filled(cluster, [1])).rejects.toThrow('requires metadata.version 32')
    const queue = openQueue(cluster, 'jobs')
    await queue.ready()
    await queue.close()
    const topic = cluster.image.topicByName('jobs')!
    expect(await admin.setConfig(topic, KEEP_JOBS_SETTING, 'true')).toBe('INVALID_CONFIG')
    expect(await admin.setConfig(topic, KEEP_JOBS_SETTING, 'false')).toBe('NONE')
    expect(cluster.image.configsOf('topic', 'jobs').has(KEEP_JOBS_SETTING)).toBe(false)
  })
})
