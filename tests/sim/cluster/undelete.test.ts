// Deleted topics: undelete, purge, expiry and eviction on whole simulated brokers.
import { decommissionBrokers } from '@streambus/admin'
import { alterShareGroupOffsetsApi, DELETION_PROTECTION, deleteTopicsApi, Errors } from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { commitOffset, offsetsOf, purge, undelete } from '../../faults/safety/deleted-topics.ts'
import { PartitionLedger } from '../../faults/safety/ledger.ts'
import { TransactionalProducer } from '../../faults/safety/producers.ts'
import type { TopicRef } from '../../faults/safety/session.ts'
import { forceSnapshot } from './force-snapshot.ts'
import { withSimCluster } from './scripted.ts'
import { SimCluster } from './sim-cluster.ts'

const LIMIT = { timeout: 120_000 }
const settings = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' }

async function filled(cluster: SimCluster, name: string, replicas: number[], value = 'old'): Promise<TopicRef> {
  const staleIds = Array.from(cluster.image.retained.all(), ({ topic }) => topic.id)
  const configs = { 'retention.ms': '123456789' }
  const topic = await cluster.admin.createTopic({ name, assignment: [replicas], configs }, staleIds)
  await cluster.produce({ topic, index: 0 }, [value])
  return topic
}

async function valuesOf(cluster: SimCluster, topic: TopicRef, id?: number): Promise<string[]> {
  await cluster.healed()
  return (await cluster.read({ topic, index: 0 }, id)).records.map(({ value }) => String(value))
}

function directoriesOf(cluster: SimCluster, id: number): string[] {
  const entries = cluster.machine(id).disk.list('/data')
  return entries.filter(({ name, isDirectory }) => isDirectory && !name.startsWith('__')).map(({ name }) => name)
}

async function powerCycle(cluster: SimCluster): Promise<void> {
  await cluster.stop('power', ...cluster.ids)
  cluster.start(...cluster.ids)
  await cluster.healed({ mayHang: true })
}

test.for([1, 3])(
  '%i broker(s): records, settings and offsets return after a re-creation and a power loss',
  LIMIT,
  brokers =>
    withSimCluster({ brokers, settings }, async cluster => {
      const session = cluster.session()
      const old = await filled(cluster, 't', cluster.ids)
      await commitOffset(session, 'g', 't', 1)
      await cluster.admin.deleteTopic(old)
      const young = await filled(cluster, 't', cluster.ids, 'young')
      expect(await offsetsOf(session, 'g')).toEqual([])
      await commitOffset(session, 'g', 't', 2)
      await powerCycle(cluster)
      expect(await offsetsOf(session, 'g')).toEqual(['t=2'])
      expect(await undelete(session, old)).toMatch(/^TOPIC_ALREADY_EXISTS/)
      expect(await undelete(session, old, { newName: '__consumer_offsets' })).toMatch(/^INVALID_TOPIC/)
      expect(await undelete(session, old, { replacedId: young.id })).toBe('NONE')
      expect(await undelete(session, young, { newName: 'u' })).toBe('NONE')
      await powerCycle(cluster)
      expect(await valuesOf(cluster, old)).toEqual(['old'])
      expect(await valuesOf(cluster, { ...young, name: 'u' })).toEqual(['young'])
      expect(await offsetsOf(session, 'g')).toEqual(['t=1', 'u=2'])
      expect([...cluster.image.configsOf('topic', 't').keys()]).toEqual([
        'retention.ms',
        'streambus.cleanup.paused.until'
      ])
    })
)

test('a broker that missed everything, and gets a snapshot, exchanges the directories of two topics', LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const session = cluster.session()
    const [a, b] = [await filled(cluster, 'a', [1, 2, 3], 'A'), await filled(cluster, 'b', [1, 2, 3], 'B')]
    const sole = await filled(cluster, 'n'.repeat(249), [3])
    await cluster.stop('power', 3)
    for (const topic of [a, b, sole]) await cluster.admin.deleteTopic(topic)
    expect(await undelete(session, a, { newName: 'b' })).toBe('NONE')
    expect(await undelete(session, b, { newName: 'a' })).toBe('NONE')
    expect(await undelete(session, sole)).toContain('broker 3 is unavailable')
    await forceSnapshot(cluster)
    cluster.start(3)
    await cluster.healed()
    await powerCycle(cluster)
    expect(await undelete(session, sole, { newName: 'c' })).toBe('NONE')
    expect(await valuesOf(cluster, { ...a, name: 'b' }, 3)).toEqual(['A'])
    expect(await valuesOf(cluster, { ...sole, name: 'c' })).toEqual(['old'])
    expect(directoriesOf(cluster, 3)).toEqual(['a-0', 'b-0', 'c-0'])
  })
)

test.for([1, 2] as const)('transactions of version %i that were open at the deletion stay atomic', LIMIT, version =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const session = cluster.session()
    const [topic, other] = [await filled(cluster, 't', [1, 2, 3]), await filled(cluster, 'other', [2, 3, 1])]
    const ledgers = [topic, other].map(each => new PartitionLedger({ topic: each, index: 0 }, false))
    const producers = ['committed', 'aborted', 'open'].map(id => new TransactionalProducer(session, id, version))
    for (const [i, producer] of producers.entries()) for (const ledger of ledgers) await producer.write(ledger, 2 ** i)
    await cluster.admin.deleteTopic(topic)
    await cluster.sleep(100)
    await producers[0]?.end('commit')
    await producers[1]?.end('abort')
    await powerCycle(cluster)
    expect(await undelete(session, topic, { newName: 'u' })).toBe('NONE')
    await producers[2]?.end('commit')
    for (const each of [{ ...topic, name: 'u' }, other]) {
      await cluster.produce({ topic: each, index: 0 }, ['last'])
      expect(await valuesOf(cluster, each)).toEqual(['old', expect.any(String), 'last'])
    }
  })
)

test('a purge and the expiry erase files and offsets, which do not expire before', LIMIT, () => {
  const times = {
    'delete.topic.retention.ms': '90000',
    'offsets.retention.minutes': '1',
    'offsets.retention.check.interval.ms': '1000'
  }
  return withSimCluster({ brokers: 1, settings: { ...settings, ...times } }, async cluster => {
    const session = cluster.session()
    const deleted = async (name: string): Promise<TopicRef> => {
      const topic = await filled(cluster, name, [1])
      await commitOffset(session, 'g', name, 1)
      await cluster.admin.deleteTopic(topic)
      return topic
    }
    expect(await purge(session, await deleted('p'.repeat(249)))).toBe('NONE')
    expect(directoriesOf(cluster, 1)).toEqual([])
    const [expired, kept] = [await deleted('expired'), await deleted('kept')]
    await cluster.sleep(80_000)
    expect(await undelete(session, kept)).toBe('NONE')
    expect(await purge(session, kept)).toBe('RESOURCE_NOT_FOUND')
    await cluster.sleep(15_000)
    expect(await undelete(session, expired)).toMatch(/^RESOURCE_NOT_FOUND/)
    expect(directoriesOf(cluster, 1)).toEqual(['kept-0'])
    expect(await offsetsOf(session, 'g')).toEqual(['kept=1'])
    expect(cluster.machine(1).running?.coordinators.groups.runtime.shardOf('g')?.store.count).toBe(1)
  })
})

test('a full disk evicts without a controller, and an evicted sole replica never comes back empty', LIMIT, () =>
  withSimCluster(
    { brokers: 3, settings: { ...settings, 'log.flush.offset.checkpoint.interval.ms': '500' } },
    async cluster => {
      const session = cluster.session()
      const [sole, replicated] = [await filled(cluster, 'sole', [1]), await filled(cluster, 'replicated', [1, 2])]
      for (const topic of [sole, replicated]) await cluster.admin.deleteTopic(topic)
      await cluster.healed()
      await cluster.stop('kill', 2, 3)
      const freeSpace = cluster.machine(1).fillDisk('/nothing/')
      await cluster.sleep(2_000)
      expect(directoriesOf(cluster, 1)).toEqual([])
      freeSpace()
      cluster.start(2, 3)
      await cluster.healed()
      expect(await undelete(session, replicated)).toBe('NONE')
      expect(await valuesOf(cluster, replicated, 1)).toEqual(['old'])
      expect(await undelete(session, sole)).toContain('broker 1 no longer has its files')
      expect(await undelete(session, sole, { allowIncomplete: true })).toBe('NONE')
      await cluster.sleep(1_000)
      expect(cluster.machine(1).running?.partitions.isOffline('sole', 0)).toBe(true)
    }
  )
)

test('the replica of a decommissioned broker is replaced', LIMIT, () =>
  withSimCluster({ brokers: 4, settings }, async cluster => {
    const topic = await filled(cluster, 't', [4, 1, 2])
    await cluster.admin.deleteTopic(topic)
    const sole = await filled(cluster, 'sole', [4])
    await cluster.admin.deleteTopic(sole)
    expect(await cluster.leave(4)).toBe(true)
    expect(await undelete(cluster.session(), sole)).toContain('(broker 4 has left the cluster): restore')
    expect(await undelete(cluster.session(), topic)).toBe('NONE')
    expect(await valuesOf(cluster, topic, 3)).toEqual(['old'])
  })
)

test('an upgraded cluster erases at once until the operator opts in', LIMIT, () => {
  const cluster = new SimCluster({ brokers: 1 })
  cluster.machine(1).maxVersion = 3
  return cluster.run(async () => {
    const roundTrip = async (name: string): Promise<string> => {
      const topic = await filled(cluster, name, [1])
      await cluster.admin.deleteTopic(topic)
      return undelete(cluster.session(), topic)
    }
    expect(await roundTrip('a')).toContain('metadata.version=29')
    expect(await cluster.admin.setConfig(null, 'delete.topic.retention.ms', '60000')).toBe('INVALID_CONFIG')
    cluster.machine(1).maxVersion = null
    await powerCycle(cluster)
    expect(await cluster.admin.raiseMetadataVersion(29)).toBe('NONE')
    expect(await roundTrip('b')).toMatch(/^RESOURCE_NOT_FOUND/)
    expect(directoriesOf(cluster, 1)).toEqual([])
    await cluster.admin.setConfig(null, 'delete.topic.retention.ms', '60000')
    expect(await roundTrip('c')).toBe('NONE')
  })
})

test('the state of a share group follows the topic until it is purged', LIMIT, () =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    const session = cluster.session()
    const topic = await filled(cluster, 't', [1])
    const groups = () => cluster.machine(1).running?.coordinators.groups
    await offsetsOf(session, 'creates the offsets topic')
    const topics = [{ topicName: 't', partitions: [{ partitionIndex: 0, startOffset: 1 }] }]
    await (await session.client.any()).send(alterShareGroupOffsetsApi, { groupId: 'q', topics })
    await cluster.admin.deleteTopic(topic)
    await powerCycle(cluster)
    expect(groups()?.shareGroup('q')?.partitions).toEqual([])
    expect(await undelete(session, topic, { newName: 'u' })).toBe('NONE')
    expect(groups()?.shareGroup('q')?.partitions).toMatchObject([{ topic: 'u', progress: { startOffset: 1 } }])
    await cluster.admin.deleteTopic(topic)
    await purge(session, { ...topic, name: 'u' })
    await cluster.sleep(100)
    expect(groups()?.runtime.shardOf('q')?.share.store.topicsOf('q').size).toBe(0)
  })
)

test('neither a protected topic nor an unfinished restore is replaced', LIMIT, () =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    const [topic, guarded] = [await filled(cluster, 't', [1]), await filled(cluster, 'guarded', [1])]
    const hidden = await filled(cluster, 'hidden', [1])
    const records = [{ type: 'topic-restore', topicId: hidden.id, restoreId: 'r' }] as const
    await cluster.machine(1).running?.controller.execute(
      'create_topics',
      () => ({ records, respond: () => null }),
      () => null
    )
    await cluster.admin.setConfig(guarded, DELETION_PROTECTION, 'true')
    await cluster.admin.deleteTopic(topic)
    const replace = ({ name, id }: TopicRef): Promise<string> =>
      undelete(cluster.session(), topic, { newName: name, replacedId: id })
    expect(await replace(guarded)).toMatch(/^POLICY_VIOLATION/)
    expect(await replace(hidden)).toContain('is being restored')
    expect(await undelete(cluster.session(), topic, { newName: 'hidden' })).toContain('is being restored')
  })
)

test('a broker that was down erases a purged topic, and quarantines one that the metadata does not know', LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const [purged, unknown] = [await filled(cluster, 'purged', [3]), await filled(cluster, 'n'.repeat(249), [3])]
    for (const topic of [purged, unknown]) await cluster.admin.deleteTopic(topic)
    await cluster.healed()
    await cluster.stop('graceful', 3)
    expect(await purge(cluster.session(), purged)).toBe('NONE')
    await forceSnapshot(cluster)
    const path = `/data/${directoriesOf(cluster, 3)[0]}`
    cluster.machine(3).disk.rename(path, path.replace(unknown.id, 'A'.repeat(22)))
    cluster.start(3)
    await cluster.healed()
    expect(directoriesOf(cluster, 3)).toEqual([expect.stringMatching(/^n+-0\..*-stray$/)])
  })
)

test('a broker starts although the topic id file of a deleted topic is unreadable', LIMIT, () =>
  withSimCluster({ brokers: 3, settings, linesMax: 300 }, async cluster => {
    const topic = await filled(cluster, 't', [3])
    await cluster.stop('power', 3)
    await cluster.admin.deleteTopic(topic)
    const repair = cluster.machine(3).disk.failAlways('read', { code: 'EIO', path: '/t-0/partition.metadata' })
    cluster.start(3)
    await cluster.healed()
    expect(cluster.trace.lines().join('\n')).toMatch(/cannot be read or renamed.*t-0/)
    repair()
    await cluster.sleep(15_000)
    expect(await undelete(cluster.session(), topic)).toBe('NONE')
    expect(await valuesOf(cluster, topic)).toEqual(['old'])
  })
)

test.for([3, 4])('a static retention causes a warning only if protocol version %i ignores it', LIMIT, version => {
  const cluster = new SimCluster({ brokers: 1, settings: { 'delete.topic.retention.ms': '60000' } })
  cluster.machine(1).maxVersion = version
  return cluster.run(async () => {
    const warnings = cluster.trace.lines().filter(line => /has no effect.*metadata.version=29/.test(line))
    expect(warnings).toHaveLength(version === 3 ? 1 : 0)
  })
})

test('a deletion that is delayed on its way to the controller does not delete the undeleted topic', LIMIT, () =>
  withSimCluster({ brokers: 5, settings }, async cluster => {
    const topic = await filled(cluster, 't', [1])
    const id = cluster.controllerId === 5 ? 4 : 5
    const controller = cluster.machine(id).running?.controller ?? expect.fail('the broker is down')
    const { deleteTopic } = controller
    vi.spyOn(controller, 'deleteTopic').mockImplementationOnce(async (...args) => {
      await cluster.admin.deleteTopic(topic)
      await undelete(cluster.session(), topic)
      return deleteTopic(...args)
    })
    const connection = await cluster.session().client.node(id)
    for (const { code } of [Errors.POLICY_VIOLATION, Errors.NONE]) {
      const response = await connection.send(deleteTopicsApi, { topicNames: ['t'], timeoutMs: 5_000 }, { version: 5 })
      expect(response.responses).toMatchObject([{ errorCode: code }])
    }
  })
)

test('a broker erases the files of the first of more than 10,000 topics that expire together', LIMIT, () =>
  withSimCluster({ brokers: 1, settings: { 'delete.topic.retention.ms': '5000' } }, async cluster => {
    const topic = await filled(cluster, 't', [1])
    await cluster.admin.deleteTopic(topic)
    const { deletedMs, expiresMs } = cluster.image.retained.byId(topic.id) ?? expect.fail('the topic is not retained')
    const records = Array.from({ length: 10_001 }, (_, i) => String(i).padStart(22, 'A')).flatMap(id => [
      { type: 'topic', name: id, id } as const,
      { type: 'topic-removed', topicId: id, retention: { deletedMs, expiresMs } } as const
    ])
    await cluster.machine(1).running?.controller.execute(
      'create_topics',
      () => ({ records, respond: () => null }),
      () => null
    )
    expect(cluster.image.retained.size).toBe(10_002)
    await cluster.sleep(45_000)
    expect([cluster.image.retained.size, cluster.image.retained.offsetOwners.size]).toEqual([0, 0])
    expect(directoriesOf(cluster, 1)).toEqual([])
  })
)

test.for([true, false])('a replica whose disk was replaced meanwhile is resynced (reachable: %s)', LIMIT, isReachable =>
  withSimCluster({ brokers: 5, settings }, async cluster => {
    const [id = 0, other = 0] = cluster.ids.filter(each => each !== cluster.controllerId)
    const topic = await filled(cluster, 't', [id, other])
    await cluster.admin.deleteTopic(topic)
    await cluster.stop('kill', id)
    cluster.machine(id).wipe()
    cluster.start(id)
    await cluster.healed()
    if (!isReachable) cluster.pause(id)
    await cluster.sleep(3_000)
    expect(await undelete(cluster.session(), topic)).toBe('NONE')
    cluster.start(id)
    expect(await valuesOf(cluster, topic, id)).toEqual(['old'])
  })
)

test('no empty log is elected if the disks of all replicas were replaced meanwhile', LIMIT, () =>
  withSimCluster({ brokers: 5, settings }, async cluster => {
    const ids = cluster.ids.filter(each => each !== cluster.controllerId).slice(0, 2)
    const topic = await filled(cluster, 't', ids)
    await cluster.admin.deleteTopic(topic)
    for (const id of ids) {
      await cluster.stop('kill', id)
      cluster.machine(id).wipe()
      cluster.start(id)
      await cluster.healed()
    }
    expect(await undelete(cluster.session(), topic, { allowIncomplete: true })).toBe('NONE')
    await cluster.sleep(10_000)
    expect(cluster.image.topicById(topic.id)?.partitions[0]).toMatchObject({ leader: -1, eligible: ids })
  })
)

test('journaled records survive a power loss after a restarted broker has renamed their directory', LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const topic = await filled(cluster, 't', [3])
    await cluster.stop('kill', 3)
    await cluster.admin.deleteTopic(topic)
    cluster.start(3)
    await cluster.healed()
    await cluster.stop('kill', 3)
    cluster.machine(3).disk.crash({ choice: { kind: 'none' } })
    cluster.start(3)
    await cluster.healed()
    expect(await undelete(cluster.session(), topic)).toBe('NONE')
    expect(await valuesOf(cluster, topic)).toEqual(['old'])
  })
)

test('a decommission names the deleted topics that it would lose, before the confirmation', LIMIT, () =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    for (const [name, replicas] of Object.entries({ sole: [3], pair: [2, 3], other: [1] }))
      await cluster.admin.deleteTopic(await filled(cluster, name, replicas))
    const warningsFor = async (...ids: number[]): Promise<string> => {
      const lines: string[] = []
      const options = { isUnclean: false, isDryRun: true, confirm: async () => false }
      await decommissionBrokers(cluster.session().client, ids, { ...options, notify: line => lines.push(line) })
      return lines.join()
    }
    expect(await warningsFor(2)).toBe('')
    expect(await warningsFor(3)).toContain('has the last replica of 1 deleted topic: sole.')
    expect(await warningsFor(2, 3)).toContain('2 deleted topics: sole, pair.')
    await cluster.stop('graceful', 3)
    expect(await warningsFor(3)).toContain('1 deleted topic: sole.')
  })
)
