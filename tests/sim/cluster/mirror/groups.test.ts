import { alterConfigs, ConfigResourceType, createAcls, viaAnyBroker } from '@streambus/admin'
import type { AclRule } from '@streambus/admin/acl'
import { assert } from '@streambus/base'
import {
  alterSchedule,
  commitOffsets,
  deleteTopic,
  fetchCommitted,
  findCoordinator,
  ShareConsumer,
  TransactionalProducer
} from '@streambus/client'
import { controlMirrorApi, promoteMirrorApi, shareGroupHeartbeatApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { errorName } from '../../../faults/safety/session.ts'
import { Importer, type MirrorContext } from '../parts.ts'
import { Group, IMPORT_MS, WAIT, withGroup } from './group-script.ts'
import { promote } from './promotion-script.ts'
import type { SimMirror } from './sim-mirror.ts'

const name = 'main'

test.each(['classic', 'consumer', 'share'] as const)(
  'a %s group joins after it has left the source, at its last offset (connect#3182)',
  protocol =>
    withGroup({ protocol, brokers: 3 }, async ({ atSource, atTarget }) => {
      expect(await atTarget.offset()).toBe(2)
      expect(await atSource.join()).toBe('NONE')
      expect(await atTarget.join()).toBe(WAIT)
      expect(await atTarget.move()).toMatch('it has members at the source')
      await atSource.leave()
      await atSource.commit(7)
      expect(atTarget.hasMoved).toBe(false)
      expect(await atTarget.joinWithin(1)).toBe('NONE')
      expect([await atTarget.offset(), atTarget.hasMoved]).toEqual([7, true])
    })
)

test('OffsetFetch returns only final offsets, and does not move the group', () =>
  withGroup({}, async ({ atSource, atTarget }) => {
    await atSource.commit(5)
    expect(await atTarget.fetch()).toMatchObject({ committedOffset: 5, committedLeaderEpoch: -1, metadata: 'note' })
    await atSource.join()
    expect([await atTarget.fetch(), await atTarget.offset(), atTarget.hasMoved]).toEqual([WAIT, 5, false])
  }))

test('a restart does not rewind a moved group (connect#3503), and a later commit at the source is a problem', () =>
  withGroup({ brokers: 5 }, async ({ sim: { target }, atSource, atTarget, problems }) => {
    await atTarget.commit(9)
    await target.stop('kill', ...target.ids)
    target.start(...target.ids)
    await target.healed()
    expect(await problems()).toEqual([])
    await atSource.commit(3)
    expect(await problems()).toEqual(['group-conflict'])
    expect(await atTarget.move()).toBe('')
    expect([await problems(), await atTarget.offset()]).toEqual([[], 9])
  }))

test('a mirror that is deleted and created again does not rewind a moved group', () =>
  withGroup({}, async ({ sim, atTarget, problems }) => {
    await atTarget.commit(9)
    await sim.target.send(controlMirrorApi, { name, action: 'delete', topics: null })
    await sim.createMirror()
    expect([await problems(), await atTarget.offset()]).toEqual([[], 9])
  }))

test('a group waits for the records below its offset, also across a coordinator failover', () =>
  withGroup({ brokers: 3 }, async ({ sim: { target }, atSource, atTarget, produce }) => {
    await target.send(controlMirrorApi, { name, action: 'pause', topics: null })
    await target.sleep(1_000)
    await produce()
    await atSource.commit(15)
    expect([await atTarget.join(), await atTarget.offset()]).toEqual([WAIT, 2])
    await target.stop('kill', await findCoordinator(atTarget.client, 'app'))
    expect(await atTarget.move()).toMatch('has not reached its offset 15')
    await target.send(controlMirrorApi, { name, action: 'resume', topics: null })
    expect([await atTarget.joinWithin(10), await atTarget.offset()]).toEqual(['NONE', 15])
  }))

test('a group that is always ahead of the copy gets its earlier offsets', () =>
  withGroup({}, async ({ sim, atSource, atTarget, produce }) => {
    await atSource.commit(15)
    await sim.target.sleep(IMPORT_MS)
    await atSource.commit(25)
    await produce()
    await sim.target.sleep(IMPORT_MS)
    expect(await atTarget.offset()).toBe(15)
  }))

test.each(['app', 'new'])('group %s waits for an open transaction that has its offsets', groupId =>
  withGroup({}, async ({ sim, atSource }) => {
    const group = new Group(sim.target, 'consumer', groupId)
    const producer = await TransactionalProducer.open(atSource.client, 'copier')
    await producer.sendOffsets(groupId, [{ topic: 'orders', partition: 0, offset: 8 }])
    expect(await group.move()).toMatch('an open transaction')
    await producer.commit()
    expect([await group.joinWithin(2), await group.offset()]).toEqual(['NONE', 8])
  })
)

test('a slow read of the source overwrites neither a later import nor a moved group', () =>
  withGroup({}, async ({ sim: { target }, atSource, atTarget }) => {
    const { running } = target.machine(1)
    const link = target.image.mirrors.links.get(name)
    assert(running !== null && link !== undefined, 'the mirror runs')
    const context = {
      ...running,
      image: running.controller.image,
      settings: () => ({ 'offsets.retention.minutes': 60 }),
      source: () => atSource.client
    }
    const { copier } = running.mirrors.loaded ?? expect.fail('the mirror is not loaded')
    const importer = new Importer(context as unknown as MirrorContext, copier, null as never)
    const readAfter = async (offset: number): Promise<() => Promise<unknown>> => {
      await atSource.commit(offset)
      const snapshot = await importer.read(link, { includes: () => true, known: [] })
      return () => Promise.all(snapshot.groups.map(group => importer.import(snapshot, group)))
    }
    const [importOlder, importNewer] = [await readAfter(3), await readAfter(4)]
    await importNewer()
    await importOlder()
    expect(await atTarget.offset()).toBe(4)
    await atTarget.commit(9)
    await importNewer()
    expect(await atTarget.offset()).toBe(9)
  }))

test('an offset of a re-created topic is not imported', () =>
  withGroup({}, async ({ sim: { source, target }, atSource, atTarget }) => {
    await target.send(controlMirrorApi, { name, action: 'pause', topics: null })
    await deleteTopic(atSource.client, 'orders')
    await source.admin.createTopic({ name: 'orders', assignment: [[1]] })
    await atSource.commit(0)
    expect([await atTarget.join(), await atTarget.offset()]).toEqual([WAIT, 2])
  }))

test('a group waits for a selected topic that the mirror has not created yet', () =>
  withGroup({}, async ({ sim: { source, target }, atSource, atTarget }) => {
    await target.send(controlMirrorApi, { name, action: 'pause', topics: null })
    await source.admin.createTopic({ name: 'returns', assignment: [[1]] })
    await atSource.commit(0, 'returns')
    expect(await atTarget.move()).toMatch('topic returns is not mirrored yet')
  }))

test.each(['classic', 'consumer', 'share'] as const)('a %s group that the source lacks moves at once', protocol =>
  withGroup({}, async ({ sim }) => {
    const group = new Group(sim.target, protocol, 'new')
    expect([await group.join(), group.hasMoved]).toEqual(['NONE', true])
  })
)

test('an unreachable source blocks only selected groups of mirrored topics, until their move is forced', () =>
  withGroup({ mirror: { groups: 'app|new' } }, async ({ sim, atTarget, problems }) => {
    await sim.target.admin.createTopic({ name: 'local', assignment: [[1]] })
    sim.cutLink()
    const unselected = new Group(sim.target, 'consumer', 'other')
    expect([await unselected.join(), await new Group(sim.target, 'consumer', 'new').join('local')]).toEqual([
      'NONE',
      'NONE'
    ])
    expect(await unselected.move()).toMatch('does not select')
    expect(await atTarget.joinWithin(60)).toBe(WAIT)
    expect((await problems()).toSorted()).toEqual(['group-waiting', 'groups-unknown'])
    expect([await atTarget.move(true), await atTarget.join(), await atTarget.offset()]).toEqual(['', 'NONE', 2])
    sim.restoreLink()
    await sim.target.sleep(40_000)
    expect(await problems()).toEqual([])
  }))

async function runAtTarget({ target }: SimMirror): Promise<void> {
  const group = new Group(target)
  await group.join()
  await group.leave()
}

test('a group that ran here before is neither blocked nor overwritten, and the conflict is reported', () =>
  withGroup({ prepare: runAtTarget }, async ({ atSource, atTarget, problems }) => {
    await atSource.join()
    expect([await problems(), await atTarget.join(), await atTarget.offset()]).toEqual([
      ['group-conflict'],
      'NONE',
      undefined
    ])
  }))

test('group settings follow the source until the group moves', () =>
  withGroup({ protocol: 'share' }, async ({ sim: { target }, atSource, atTarget }) => {
    const setting = 'share.isolation.level'
    const copyOf = async (value: string | null): Promise<string | undefined> => {
      await alterConfigs(
        atSource.client,
        { type: ConfigResourceType.group, name: 'app', changes: [{ name: setting, value }] },
        false
      )
      await target.sleep(IMPORT_MS)
      return target.image.configsOf('group', 'app').get(setting)
    }
    expect([await copyOf('read_committed'), await copyOf(null)]).toEqual(['read_committed', undefined])
    await atTarget.join()
    expect(await copyOf('read_committed')).toBeUndefined()
  }))

test.each([false, true])('a promotion needs idle groups, and imports their last offsets (standby: %s)', isStandby =>
  withGroup({ brokers: 3, mirror: { isStandby } }, async ({ sim, atSource, atTarget }) => {
    await atSource.join()
    expect((await promote(sim)).blockers).toEqual(['group-active'])
    await atSource.leave()
    await atSource.commit(6)
    expect((await promote(sim)).blockers).toEqual([])
    sim.cutLink()
    expect([await atTarget.join(), await atTarget.offset()]).toEqual(['NONE', 6])
  })
)

test('after a forced failover, a group starts at the cut, even if it once ran on the standby', () =>
  withGroup({ prepare: runAtTarget, mirror: { isStandby: true } }, async ({ sim, atSource, atTarget }) => {
    sim.cutLink()
    await atSource.commit(6)
    expect(await atTarget.join()).toBe(WAIT)
    await sim.target.send(promoteMirrorApi, { name, topics: null, isForced: true })
    expect([await atTarget.joinWithin(5), await atTarget.offset()]).toEqual(['NONE', 2])
  }))

const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true'
}

/** Allows this operation on the group `app`, and thereby denies the others. */
async function allowOnly({ client }: Group, operation: AclRule['operation']): Promise<void> {
  const group = { resourceType: 'GROUP', resourceName: 'app', patternType: 'LITERAL' } as const
  await createAcls(viaAnyBroker(client), [{ ...group, principal: 'User:*', host: '*', operation, permission: 'ALLOW' }])
}

test.each([false, true])('a group that the source denies is reported, and delays no other (standby: %s)', isStandby =>
  withGroup({ settings: AUTHORIZER, mirror: { isStandby, copiesAcls: false } }, async scene => {
    const { sim, atSource, atTarget, problems } = scene
    await allowOnly(atSource, 'DESCRIBE_CONFIGS')
    await new Group(sim.source, 'consumer', 'other').commit(4)
    expect([await problems(), await new Group(sim.target, 'consumer', 'other').offset()]).toEqual([['group-denied'], 4])
    expect([await atTarget.join(), (await promote(sim)).blockers]).toEqual([WAIT, ['group-denied']])
    await atTarget.move(true)
    expect([await problems(), (await promote(sim)).blockers]).toEqual([[], []])
  })
)

test('a client without the Read ACL neither moves a group nor waits for it', () =>
  withGroup({ settings: AUTHORIZER }, async ({ atSource, atTarget }) => {
    await allowOnly(atTarget, 'DESCRIBE')
    expect([await atTarget.join(), atTarget.hasMoved]).toEqual(['GROUP_AUTHORIZATION_FAILED', false])
    await atSource.join()
    expect(await atTarget.fetch()).toMatchObject({ committedOffset: 2 })
  }))

test('a waiting consumer is not told about topics that it may be unable to describe', () =>
  withGroup({ protocol: 'share' }, async ({ atSource, atTarget }) => {
    await atSource.join()
    const request = { groupId: 'app', memberId: 'member', memberEpoch: 0, subscribedTopicNames: ['other'] }
    const { errorCode, errorMessage } = await atTarget.send(shareGroupHeartbeatApi, request)
    expect([errorName(errorCode), errorMessage?.includes('orders')]).toEqual([WAIT, false])
  }))

test.each(['consumer', 'share'] as const)(
  'a moved %s group gets its offsets in a topic that is added later',
  protocol =>
    withGroup({ protocol, mirror: { topics: 'orders' } }, async ({ sim, atSource, atTarget, problems }) => {
      const topic = await sim.source.admin.createTopic({ name: 'returns', assignment: [[1]] })
      const poll = (): Promise<unknown> => (protocol === 'share' ? atTarget.heartbeat() : atTarget.fetch('returns'))
      await sim.source.produce({ topic, index: 0 }, ['x', 'y'])
      await atSource.commit(1, 'returns')
      await atTarget.commit(9)
      expect(await atTarget.join('returns')).toBe('NONE')
      await sim.createMirror({ isNew: false })
      await sim.caughtUp('returns')
      await atSource.join('returns')
      expect(await poll()).toBe(WAIT)
      if (protocol === 'consumer') expect(await atTarget.fetch()).toMatchObject({ committedOffset: 9 })
      expect((await promote(sim)).blockers).toEqual(['group-active'])
      await atSource.leave()
      expect(await poll()).not.toBe(WAIT)
      expect([await atTarget.offset('returns'), await atTarget.offset()]).toEqual([1, 9])
      await atTarget.leave()
      await atTarget.commit(2, 'returns')
      expect([await problems(), await atTarget.offset('returns')]).toEqual([[], 2])
    })
)

test('an offset that has not changed for long does not expire right after the promotion', () =>
  withGroup(
    { settings: { 'offsets.retention.minutes': '1', 'offsets.retention.check.interval.ms': '5000' } },
    async ({ sim, atSource, atTarget }) => {
      await sim.target.sleep(40_000)
      await atSource.commit(2)
      await promote(sim)
      await sim.target.sleep(40_000)
      expect(await atTarget.offset()).toBe(2)
    }
  ))

test('a group that is always ahead of the copy gets more earlier offsets than fit in one batch', () =>
  withGroup({}, async ({ sim, atSource, atTarget }) => {
    const partitions = Array.from({ length: 201 }, (_, index) => index)
    const topic = await sim.source.admin.createTopic({ name: 'wide', assignment: partitions.map(() => [1]) })
    await sim.caughtUp('wide')
    for (const offset of [1, 2]) {
      await commitOffsets(
        atSource.client,
        'app',
        partitions.map(partition => ({ topic: 'wide', partition, offset }))
      )
      await sim.target.sleep(IMPORT_MS)
    }
    await Promise.all(partitions.map(index => sim.source.produce({ topic, index }, ['x'])))
    await sim.target.sleep(IMPORT_MS)
    expect((await fetchCommitted(atTarget.client, ['app']))[0]?.offsets).toHaveLength(partitions.length + 1)
  }))

test('a queue does not move unforced while that would run completed jobs again', () =>
  withGroup({ protocol: 'share' }, async ({ sim, atTarget }) => {
    const { client: cluster, random: prng } = sim.source.session()
    const consumer = new ShareConsumer({
      cluster,
      prng,
      groupId: 'app',
      topic: 'orders',
      capacity: () => 10,
      onDelivery: job => void (job.offset > 2 && job.acknowledge('accept')),
      onFatal: () => expect.unreachable()
    })
    await sim.source.sleep(IMPORT_MS)
    await consumer.close()
    expect(await atTarget.move()).toMatch('7 completed')
    expect((await promote(sim)).blockers).toEqual(['group-unfinished'])
    expect([await atTarget.move(true), (await promote(sim)).blockers]).toEqual(['', []])
  }))

test('a schedule at the source blocks the promotion of its queue, also after the group has moved', () =>
  withGroup({ protocol: 'share' }, async ({ sim, atSource, atTarget }) => {
    const queue = { groupId: 'app', topic: 'orders' }
    const job = { key: null, value: Buffer.from('x'), headers: [] }
    await alterSchedule(atSource.client, queue, 'yearly', { cron: '0 0 1 6 *', timeZone: 'UTC', ...job })
    expect([await atTarget.join(), (await promote(sim)).blockers]).toEqual(['NONE', ['schedules']])
    await alterSchedule(atSource.client, queue, 'yearly', null)
    expect((await promote(sim)).blockers).toEqual([])
  }))

test.each([
  ['classic', 'a new mirror', 7],
  ['consumer', 'a forced move', 2],
  ['share', 'a forced promotion', 2]
] as const)('a %s group of a deleted mirror waits for %s', (protocol, remedy, offset) =>
  withGroup({ protocol }, async ({ sim, atSource, atTarget }) => {
    const { target } = sim
    await target.send(controlMirrorApi, { name, action: 'delete', topics: null })
    await atSource.commit(7)
    await target.stop('graceful', 1)
    target.start(1)
    await target.healed()
    expect(await atTarget.joinWithin(2)).toBe(WAIT)
    expect(await new Group(target, 'consumer', 'unrelated').join('other')).toBe('NONE')
    expect(await new Group(target, protocol, 'not-imported').join()).toBe(WAIT)
    if (remedy === 'a new mirror') await sim.createMirror()
    else if (remedy === 'a forced move') expect(await atTarget.move(true)).toBe('')
    else await target.send(promoteMirrorApi, { name, topics: null, isForced: true })
    expect([await atTarget.joinWithin(5), await atTarget.offset()]).toEqual(['NONE', offset])
  })
)
