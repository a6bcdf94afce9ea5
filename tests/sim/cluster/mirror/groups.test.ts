import { alterConfigs, ConfigResourceType, createAcls, viaAnyBroker } from '@streambus/admin'
import type { AclRule } from '@streambus/admin/acl'
import { assert } from '@streambus/base'
import {
  alterSchedule,
  alterShareOffsets,
  commitOffsets,
  coordinatorOf,
  deleteTopic,
  fetchCommitted,
  fetchShareOffsets,
  findCoordinator,
  ShareConsumer,
  TransactionalProducer
} from '@streambus/client'
import {
  type ApiSchema,
  consumerGroupHeartbeatApi,
  controlMirrorApi,
  deleteGroupsApi,
  describeMirrorsApi,
  type Input,
  joinGroupApi,
  leaveGroupApi,
  moveMirrorGroupApi,
  offsetCommitApi,
  offsetFetchApi,
  promoteMirrorApi,
  shareGroupHeartbeatApi
} from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { expect, test, vi } from 'vitest'
import { errorName } from '../../../safety/session.ts'
import { type GroupsContext, Importer } from '../parts.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { promote } from './promotion-script.ts'
import { withSimMirror } from './scripted.ts'
import type { SimMirror } from './sim-mirror.ts'

const WAIT = 'COORDINATOR_LOAD_IN_PROGRESS'
/** Longer than the interval of the periodic import. */
const IMPORT_MS = 7_000
const name = 'main'
type Protocol = 'classic' | 'consumer' | 'share'

/** A group with at most one member, in one of the two clusters. */
class Group {
  readonly #cluster: SimCluster
  readonly #groupId: string
  readonly #protocol: Protocol
  readonly client: ClusterClient
  #memberId = 'member'
  #memberEpoch = 0

  constructor(cluster: SimCluster, protocol: Protocol = 'consumer', groupId = 'app') {
    this.#cluster = cluster
    this.#groupId = groupId
    this.#protocol = protocol
    this.client = cluster.session().client
  }

  get hasMoved(): boolean {
    return this.#cluster.image.mirrors.movedGroups.get(name)?.has(this.#groupId) === true
  }

  async join(topic = 'orders'): Promise<string> {
    if (this.#protocol !== 'classic') return this.#heartbeat(0, [topic])
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
    const request = {
      groupId: this.#groupId,
      memberId: '',
      sessionTimeoutMs: 300_000,
      protocolType: 'consumer',
      protocols
    }
    const { errorCode, memberId } = await this.send(joinGroupApi, request, 3)
    this.#memberId = memberId
    return errorName(errorCode)
  }

  /** Retries as a client does. Resolves with the last error. */
  async joinWithin(seconds: number): Promise<string> {
    const error = await this.join()
    if (error !== WAIT || seconds === 0) return error
    await this.#cluster.sleep(1_000)
    return this.joinWithin(seconds - 1)
  }

  heartbeat(): Promise<string> {
    return this.#heartbeat(this.#memberEpoch, null)
  }

  async leave(): Promise<void> {
    if (this.#protocol !== 'classic') await this.#heartbeat(-1, null)
    else await this.send(leaveGroupApi, { groupId: this.#groupId, members: [{ memberId: this.#memberId }] })
  }

  async commit(offset: number, topic = 'orders'): Promise<void> {
    const write = this.#protocol === 'share' ? alterShareOffsets : commitOffsets
    expect(await write(this.client, this.#groupId, [{ topic, partition: 0, offset, metadata: 'note' }])).toEqual([])
  }

  /** Reads the offset as an admin tool does. */
  async offset(topic = 'orders'): Promise<number | null | undefined> {
    if (this.#protocol === 'share')
      return (await fetchShareOffsets(this.client, [this.#groupId])).find(each => each.topic === topic)?.startOffset
    return (await fetchCommitted(this.client, [this.#groupId]))[0]?.offsets.find(each => each.topic === topic)?.offset
  }

  /** Reads the offset as a consumer does. */
  async fetch(topic = 'orders'): Promise<unknown> {
    const request = { groupId: this.#groupId, topics: [{ name: topic, partitionIndexes: [0] }], groups: [] }
    const { errorCode, topics } = await this.send(offsetFetchApi, request, 7)
    return errorCode === 0 ? topics[0]?.partitions[0] : errorName(errorCode)
  }

  /** Resolves with the error message, if any. */
  async move(isForced = false): Promise<string> {
    return (await this.#cluster.send(moveMirrorGroupApi, { name, groupId: this.#groupId, isForced })).errorMessage ?? ''
  }

  async send<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>, version?: number): Promise<Res> {
    // Waits until the coordinator has loaded.
    await this.offset()
    return (await coordinatorOf(this.client, this.#groupId)).send(api, body, {
      timeoutMs: 30_000,
      ...(version && { version })
    })
  }

  async #heartbeat(memberEpoch: number, subscribedTopicNames: string[] | null): Promise<string> {
    const request = { groupId: this.#groupId, memberId: this.#memberId, memberEpoch, subscribedTopicNames }
    const response = await (this.#protocol === 'share'
      ? this.send(shareGroupHeartbeatApi, request)
      : this.send(consumerGroupHeartbeatApi, { ...request, rebalanceTimeoutMs: 60_000, topicPartitions: [] }))
    if (response.errorCode === 0) this.#memberEpoch = response.memberEpoch
    return errorName(response.errorCode)
  }
}

interface Scene {
  readonly sim: SimMirror
  readonly atSource: Group
  readonly atTarget: Group
  /** Appends ten records to `orders` at the source. */
  readonly produce: () => Promise<unknown>
  readonly problems: () => Promise<string[]>
}

interface SceneOptions {
  readonly protocol?: Protocol
  readonly brokers?: number
  /** The broker settings of both clusters. */
  readonly settings?: Record<string, string>
  readonly mirror?: Parameters<SimMirror['createMirror']>[0]
  readonly prepare?: (sim: SimMirror) => Promise<void>
}

/** Mirrors `orders` with ten records, in which the source's group `app` has committed offset 2. */
function withGroup(
  { protocol, brokers = 1, settings = {}, mirror, prepare }: SceneOptions,
  script: (scene: Scene) => Promise<void>
): Promise<void> {
  return withSimMirror({ source: { brokers: 1, settings }, target: { brokers, settings } }, async sim => {
    const topic = await sim.source.admin.createTopic({ name: 'orders', assignment: [[1]] })
    const produce = (): Promise<number> =>
      sim.source.produce(
        { topic, index: 0 },
        Array.from({ length: 10 }, () => 'x')
      )
    const [atSource, atTarget] = [new Group(sim.source, protocol), new Group(sim.target, protocol)]
    await produce()
    await atSource.commit(2)
    await prepare?.(sim)
    await sim.createMirror(mirror)
    await sim.caughtUp('orders')
    await sim.target.sleep(IMPORT_MS)
    const problems = async (): Promise<string[]> => {
      await sim.target.sleep(IMPORT_MS)
      const { mirrors } = await sim.target.send(describeMirrorsApi, { name })
      return mirrors.flatMap(each => each.problems.map(({ kind }) => kind)).filter(kind => kind.startsWith('group'))
    }
    await script({ sim, atSource, atTarget, produce, problems })
  })
}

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
      ...running.mirrors.loaded,
      image: running.controller.image,
      settings: () => ({ 'offsets.retention.minutes': 60 }),
      source: () => atSource.client
    }
    const importer = new Importer(context as unknown as GroupsContext)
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

test('a standby follows a moved group again after it is deleted there', () =>
  withGroup({ mirror: { isStandby: true } }, async ({ sim, atTarget }) => {
    await atTarget.commit(9)
    await atTarget.send(deleteGroupsApi, { groupsNames: ['app'] })
    await sim.target.sleep(120_000 + IMPORT_MS)
    expect([atTarget.hasMoved, await atTarget.offset()]).toEqual([false, 2])
  }))

test('a standby keeps the move of a group whose deletion is not committed', () =>
  withGroup({ mirror: { isStandby: true } }, async ({ sim: { target }, atTarget }) => {
    await atTarget.commit(9)
    await target.sleep(120_000)
    for (const id of target.ids) target.machine(id).hangSyncs('__consumer_offsets')
    atTarget.send(deleteGroupsApi, { groupsNames: ['app'] }).catch(() => {})
    await target.sleep(IMPORT_MS)
    expect(atTarget.hasMoved).toBe(true)
  }))

/** Commits offset 7 without retries, and resolves with each topic's error. */
async function commitSeven(
  coordinator: Awaited<ReturnType<typeof coordinatorOf>>,
  groupId: string,
  names = ['orders']
): Promise<string[]> {
  const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: null }]
  const request = { groupId, memberId: '', topics: names.map(topic => ({ name: topic, partitions })) }
  const { topics } = await coordinator.send(offsetCommitApi, request, { version: 8, timeoutMs: 60_000 })
  return topics.flatMap(topic => topic.partitions.map(({ errorCode }) => errorName(errorCode)))
}

test('a standby keeps the move of a group that commits while its deletion is being committed', () =>
  withGroup({ mirror: { isStandby: true } }, async ({ sim: { target }, atTarget }) => {
    await atTarget.commit(9)
    await target.sleep(120_000)
    const endHang = target.machine(1).hangSyncs('__consumer_offsets')
    const coordinator = await coordinatorOf(atTarget.client, 'app')
    coordinator.send(deleteGroupsApi, { groupsNames: ['app'] }).catch(() => {})
    await target.sleep(4_000)
    const commit = commitSeven(coordinator, 'app')
    await target.sleep(100)
    endHang()
    expect(await commit).toEqual(['NONE'])
    await target.sleep(2 * IMPORT_MS)
    expect([atTarget.hasMoved, await atTarget.offset()]).toEqual([true, 7])
  }))

test('a commit survives a controller that fails while it forgets the move', () =>
  withGroup({ brokers: 3, mirror: { isStandby: true } }, async ({ sim: { source, target } }) => {
    const groupsOn = (id: number) => target.machine(id).running!.coordinators.groups
    const groupId = ['a', 'b', 'c', 'd'].find(id => groupsOn(target.controllerId!).runtime.shardOf(id) === null)!
    const { gate } = target.ids.map(groupsOn).find(({ runtime }) => runtime.shardOf(groupId) !== null)!.coordinator
    const group = new Group(target, 'consumer', groupId)
    await new Group(source, 'consumer', groupId).commit(2)
    await group.commit(9)
    await target.sleep(120_000)
    const coordinator = await coordinatorOf(group.client, groupId)
    await coordinator.send(deleteGroupsApi, { groupsNames: [groupId] })
    while (!gate.isGated(groupId)) await target.sleep(1)
    const commit = commitSeven(coordinator, groupId)
    const controllerId = target.controllerId!
    target.diskMsMax = 40
    await target.sleep(10)
    await target.stop('kill', controllerId)
    expect(await commit).toEqual(['NONE'])
    target.start(controllerId)
    await target.sleep(4 * IMPORT_MS)
    expect([group.hasMoved, await group.offset()]).toEqual([true, 7])
  }))

test('a move that a former coordinator failed to forget counts when that broker is the coordinator again', () =>
  withGroup({ brokers: 3, mirror: { isStandby: true } }, async ({ sim: { source, target }, atTarget }) => {
    await atTarget.commit(9)
    await target.sleep(120_000)
    const groupsOn = (id: number) => target.machine(id).running!.coordinators.groups
    const first = target.ids.find(id => groupsOn(id).runtime.shardOf('app') !== null)!
    const { controller } = target.machine(first).running!
    const execute = vi
      .spyOn(controller, 'execute')
      .mockImplementation(async (_event, _decide, onRejected) =>
        onRejected({ errorCode: 41, errorMessage: 'there is no active controller' })
      )
    await atTarget.send(deleteGroupsApi, { groupsNames: ['app'] })
    await target.until(() => (execute.mock.calls.length > 0 ? null : 'the move is not being forgotten'))
    execute.mockRestore()
    const topic = target.image.topicByName('__consumer_offsets')!
    const ref = { topic, index: groupsOn(first).runtime.partitionOf('app') }
    const others = target.ids.filter(id => id !== first)
    await target.admin.reassign(ref, others)
    await target.until(() => (others.some(id => groupsOn(id).runtime.shardOf('app')) ? null : 'no new coordinator'))
    await atTarget.commit(7)
    await target.admin.reassign(ref, [first])
    await target.until(() => (groupsOn(first).runtime.shardOf('app') ? null : 'the coordinator has not returned'))
    await source.stop('kill', 1)
    expect(await atTarget.fetch()).toMatchObject({ committedOffset: 7 })
  }))

test('a commit survives although one mirror forgets the move while the commit waits for another mirror', () =>
  withGroup({ mirror: { isStandby: true, topics: 'orders' } }, async ({ sim, atTarget }) => {
    const { source, target } = sim
    await source.admin.createTopic({ name: 'other', assignment: [[1]] })
    await atTarget.commit(9)
    await sim.createMirror({ name: 'second', topics: 'other' })
    await sim.caughtUp('other')
    await target.sleep(120_000)
    const { mover } = target
      .machine(1)
      .running!.mirrors.loaded!.groups.workers.of(target.image.mirrors.links.get('second')!)
    const move = mover.move.bind(mover)
    mover.move = (...args) => target.sleep(IMPORT_MS).then(() => move(...args))
    const coordinator = await coordinatorOf(atTarget.client, 'app')
    await coordinator.send(deleteGroupsApi, { groupsNames: ['app'] })
    expect(await commitSeven(coordinator, 'app', ['orders', 'other'])).toEqual(['NONE', 'NONE'])
    await target.sleep(2 * IMPORT_MS)
    expect([atTarget.hasMoved, await atTarget.offset()]).toEqual([true, 7])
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
    await atSource.commit(15)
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
      await atSource.commit(1, 'returns')
      await atTarget.commit(9)
      expect(await atTarget.join('returns')).toBe('NONE')
      await sim.createMirror({ isNew: false })
      await sim.caughtUp('returns')
      expect(await poll()).toBe(WAIT)
      if (protocol === 'consumer') expect(await atTarget.fetch()).toMatchObject({ committedOffset: 9 })
      expect((await promote(sim)).blockers).toEqual(['group-behind'])
      await sim.source.produce({ topic, index: 0 }, ['x', 'y'])
      await sim.caughtUp('returns')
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
