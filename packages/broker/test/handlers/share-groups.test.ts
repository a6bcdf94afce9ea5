// Membership and offset administration of share groups, through the handlers of a broker without sockets.
import * as protocol from '@streambus/protocol'
import { type ApiSchema, errorByCode, type Input } from '@streambus/protocol'
import { beforeEach, describe, expect, test } from 'vitest'
import { createAcls } from '../../src/controller/acl-commands.ts'
import { shareStateHandlers } from '../../src/coordinator/group/share-state/share-state-rpcs.ts'
import { JOB_CONTROL_VERSION } from '../../src/rpc/table.ts'
import { accessWith } from '../access-harness.ts'
import { TOPIC_DEFAULTS } from '../bare-broker.ts'
import { batchOf, type DataPlane, type DataPlaneOptions, openDataPlane } from '../data-plane.ts'
import { ConsumerClient } from './consumer-client.ts'
import { GroupClient } from './group-client.ts'

const SESSION_MS = 45_000
const HOUR_MS = 3_600_000

let plane: DataPlane

async function settled<T>(work: Promise<T>): Promise<T> {
  work.catch(() => {})
  await plane.settle()
  return work
}

async function open({ brokerSettings, ...options }: DataPlaneOptions = {}, { isEnabled = true } = {}): Promise<void> {
  plane = await openDataPlane({ ...options, brokerSettings: { 'offsets.topic.num.partitions': 1, ...brokerSettings } })
  if (topicId('t') === '') await plane.createTopic('t', 2)
  if (isEnabled) await plane.enableShareGroups()
  await settled(plane.groups.topic.ensure())
}

async function restart(): Promise<void> {
  plane.disk.kill()
  await open({ disk: plane.disk })
}

async function pass(ms: number): Promise<void> {
  plane.clock.advance(ms)
  await plane.settle()
}

async function send<Req, Res>(api: ApiSchema<Req, Res>, version: number, body: Input<Req>): Promise<Res> {
  const reply = plane.inject(api, version, body)
  await plane.settle()
  expect(plane.bugs).toEqual([])
  return reply.body ?? expect.unreachable('no response')
}

const topicId = (name: string): string => plane.controller.image.topicByName(name)?.id ?? ''
const nameOf = (result?: { readonly errorCode: number } | null): string => errorByCode(result?.errorCode ?? -1).name
const heartbeat = (memberId: string, memberEpoch: number, subscribedTopicNames: string[] | null = null) =>
  send(protocol.shareGroupHeartbeatApi, 1, { groupId: 'g', memberId, memberEpoch, subscribedTopicNames })

/** An error's name, or the epoch and the assignment if the response has one. */
async function beat(...args: Parameters<typeof heartbeat>): Promise<string> {
  const response = await heartbeat(...args)
  if (response.errorCode !== 0) return nameOf(response)
  const topics = response.assignment?.topicPartitions.map(
    each => `${plane.controller.image.topicById(each.topicId)?.name}:${each.partitions.join()}`
  )
  return `${response.memberEpoch}${topics === undefined ? '' : ` [${topics.join(' ')}]`}`
}

async function described() {
  const request = { groupIds: ['g'], includeAuthorizedOperations: false }
  return (await send(protocol.shareGroupDescribeApi, 1, request)).groups[0] ?? expect.unreachable()
}

const members = async (): Promise<string[]> => (await described()).members.map(({ memberId }) => memberId)

/** "topic-partition startOffset lag" for each partition. */
async function offsets(topics: { topicName: string; partitions: number[] }[] | null = null): Promise<string[]> {
  const { groups } = await send(protocol.describeShareGroupOffsetsApi, 1, { groups: [{ groupId: 'g', topics }] })
  return (groups[0]?.topics ?? []).flatMap(({ topicName, partitions }) =>
    partitions.map(({ partitionIndex, startOffset, lag }) => `${topicName}-${partitionIndex} ${startOffset} ${lag}`)
  )
}

async function alter(...starts: [topic: string, partition: number, offset: number][]): Promise<string[]> {
  const topics = starts.map(([topicName, partitionIndex, startOffset]) => {
    return { topicName, partitions: [{ partitionIndex, startOffset }] }
  })
  const response = await send(protocol.alterShareGroupOffsetsApi, 0, { groupId: 'g', topics })
  return (response.errorCode === 0 ? response.responses.flatMap(each => each.partitions) : [response]).map(nameOf)
}

async function deleteOffsets(...names: string[]): Promise<string[]> {
  const topics = names.map(topicName => ({ topicName }))
  const response = await send(protocol.deleteShareGroupOffsetsApi, 0, { groupId: 'g', topics })
  return (response.errorCode === 0 ? response.responses : [response]).map(nameOf)
}

const deleteGroup = async () => nameOf((await send(protocol.deleteGroupsApi, 2, { groupsNames: ['g'] })).results[0])
const grow = (name: string, partitionCount: number) =>
  settled(plane.controller.createPartitions({ name, partitionCount, assignments: null, validateOnly: false }))

const rpcs = () => shareStateHandlers(plane.groups, plane.controller.image)
const owner = () => ({ groupId: 'g', topicId: topicId('t'), partition: 0, ownerId: 'o' })
const load = () => settled(rpcs().loadShareState({ ...owner(), leaderEpoch: 1_000, fromSlot: 0 }))
const storedPages = (id = owner()) => plane.groups.runtime.shardOf('g')?.share.store.pagesOf(id).size

/** Writes share state as the leader of t-0 would after delivering 6 jobs, of which 3 are unfinished. */
async function write(sequence = 1): Promise<string | undefined> {
  const progress = { startOffset: 1, nextOffset: 6, unfinishedCount: 3, leaderEpoch: 0 }
  const pages = [{ slot: 0, bytes: Uint8Array.of(1) }]
  return (await settled(rpcs().writeShareStates([{ ...owner(), sequence, progress, pages }])))[0]
}

/** An empty group with the state that `write` describes. */
async function groupWithState(): Promise<void> {
  await alter(['t', 0, 0])
  await load()
  expect(await write()).toBe('NONE')
}

beforeEach(() => open())

describe('membership', () => {
  test.each<[string, Parameters<typeof beat>, string]>([
    ['without a member id', ['', 0, ['t']], 'INVALID_REQUEST'],
    ['with a member id of 37 characters', ['m'.repeat(37), 0, ['t']], 'INVALID_REQUEST'],
    ['that joins without topics', ['a', 0, []], 'INVALID_REQUEST'],
    ['with epoch -2', ['a', -2], 'INVALID_REQUEST'],
    ['with an epoch', ['a', 1], 'GROUP_ID_NOT_FOUND'],
    ['that leaves', ['a', -1], 'GROUP_ID_NOT_FOUND']
  ])('a heartbeat %s does not create a group', async (_, request, error) => {
    expect([await beat(...request), nameOf(await described())]).toEqual([error, 'GROUP_ID_NOT_FOUND'])
  })

  test('below its metadata.version, a heartbeat gets the command that raises it', async () => {
    await open({}, { isEnabled: false })
    const response = await heartbeat('a', 0, ['t'])
    expect(nameOf(response)).toBe('UNSUPPORTED_VERSION')
    expect(response.errorMessage).toContain('feature set metadata.version=27')
    expect(await alter(['t', 0, 0])).toEqual(['UNSUPPORTED_VERSION'])
  })

  test('below metadata.version 29, every member gets all partitions, and no other member is disturbed', async () => {
    expect([await beat('a', 0, ['t']), await beat('b', 0, ['t', 't'])]).toEqual(['1 [t:0,1]', '2 [t:0,1]'])
    const { log } = plane.leader('__consumer_offsets').replica
    const endOffset = log.logEndOffset
    expect([await beat('a', 1), await beat('b', 2, ['t']), log.logEndOffset]).toEqual(['1', '2 [t:0,1]', endOffset])
    expect(await described()).toMatchObject({
      groupState: 'Stable',
      members: ['a', 'b'].map(memberId => ({
        memberId,
        clientId: 'test',
        subscribedTopicNames: ['t'],
        assignment: { topicPartitions: [{ topicName: 't', partitions: [0, 1] }] }
      }))
    })
    expect([await beat('a', -1), await beat('a', 1), await beat('b', 2)]).toEqual(['-1', 'UNKNOWN_MEMBER_ID', '2'])
    await beat('b', -1)
    expect((await described()).groupState).toBe('Empty')
  })

  test('after lost responses the member gets its assignment again; any other epoch is fenced', async () => {
    await plane.createTopic('u')
    await beat('a', 0, ['t'])
    expect([await beat('a', 1, ['u']), await beat('a', 1)]).toEqual(['2 [u:0]', '2 [u:0]'])
    await grow('u', 2)
    expect([await beat('a', 1), await beat('a', 1), await beat('a', 3)]).toEqual(['3 [u:0,1]', '3 [u:0,1]', '3'])
    expect([await beat('a', 2), await beat('a', 4)]).toEqual(['FENCED_MEMBER_EPOCH', 'FENCED_MEMBER_EPOCH'])
    expect([await beat('a', 0, ['u']), await beat('a', 3, [])]).toEqual(['3 [u:0,1]', '4 []'])
  })

  test('a full group rejects new members, but lets its own rejoin', async () => {
    await open({ brokerSettings: { 'group.share.max.size': 1 } })
    await beat('a', 0, ['t'])
    expect([await beat('b', 0, ['t']), await beat('a', 0, ['t'])]).toEqual(['GROUP_MAX_SIZE_REACHED', '1 [t:0,1]'])
  })

  test('a silent member expires; a restart keeps the members and gives each a full session timeout', async () => {
    for (const memberId of ['a', 'b', 'c']) await beat(memberId, 0, ['t'])
    await pass(SESSION_MS - 1)
    await beat('a', 1)
    await beat('b', 2)
    await pass(1)
    expect(await members()).toEqual(['a', 'b'])
    await restart()
    await pass(SESSION_MS - 1)
    expect([await beat('a', 1), await members()]).toEqual(['1', ['a', 'b']])
    await pass(1)
    expect(await members()).toEqual(['a'])
  })

  test('added partitions and topics created after the subscription start at 0; others by the reset policy', async () => {
    await beat('a', 0, ['late', 't'])
    await plane.createTopic('late')
    await plane.createTopic('old')
    await grow('t', 3)
    expect(await beat('b', 0, ['late', 'old'])).toBe('2 [late:0 old:0]')
    expect(await beat('a', 1)).toBe('3 [late:0 t:0,1,2]')
    expect(await offsets()).toEqual(['late-0 0 0', 'old-0 -1 -1', 't-0 -1 -1', 't-1 -1 -1', 't-2 0 0'])
  })

  test('the heartbeat interval is short while a topic is missing, and grows to a second', async () => {
    expect((await heartbeat('a', 0, ['late'])).heartbeatIntervalMs).toBe(50)
    await pass(30_000)
    expect((await heartbeat('a', 1)).heartbeatIntervalMs).toBe(1_000)
    await plane.createTopic('late')
    expect((await heartbeat('a', 1)).heartbeatIntervalMs).toBe(5_000)
  })

  test('a deleted topic leaves the assignment and the state; its successor starts at 0', async () => {
    await beat('a', 0, ['t'])
    await load()
    await write()
    const id = owner()
    await settled(plane.controller.deleteTopic(id.topicId))
    await pass(1)
    await pass(1)
    expect([await beat('a', 1), storedPages(id)]).toEqual(['2 []', 0])
    await plane.createTopic('t')
    expect([await beat('a', 2), await offsets()]).toEqual(['3 [t:0]', ['t-0 0 0']])
  })

  test('describes hide the topics that the client may not describe', async () => {
    await open({ accessOf: accessWith() })
    await plane.createTopic('u')
    const allow = { patternType: 'LITERAL', principal: 'User:ann', host: '*', operation: 'READ' } as const
    const rule = (resourceType: 'GROUP' | 'TOPIC', resourceName: string) =>
      ({ ...allow, permission: 'ALLOW', resourceType, resourceName }) as const
    await settled(createAcls(plane.controller, [rule('GROUP', 'g'), rule('TOPIC', 't')]))
    expect(await beat('a', 0, ['t', 'u'])).toBe('1 [t:0,1 u:0]')
    plane.who.principal = 'User:ann'
    expect(await described()).toMatchObject({ errorCode: protocol.Errors.TOPIC_AUTHORIZATION_FAILED.code, members: [] })
    expect(await offsets()).toEqual(['t-0 -1 -1', 't-1 -1 -1'])
  })
})

describe('assignment', () => {
  async function configure(name: string, value: string) {
    const resources = [{ resourceType: 32, resourceName: 'g', configs: [{ name, configOperation: 0, value }] }]
    await send(protocol.incrementalAlterConfigsApi, 1, { resources, validateOnly: false })
  }

  /** Members a and b have two partitions each, and the assignor has just run. */
  beforeEach(async () => {
    await grow('t', 4)
    expect([await beat('a', 0, ['t']), await beat('b', 0, ['t'])]).toEqual(['1 [t:0,1,2,3]', '2 [t:0,1,2,3]'])
    await plane.enableShareGroups(JOB_CONTROL_VERSION)
    await pass(1_000)
    expect([await beat('a', 1), await beat('b', 2)]).toEqual(['3 [t:0,1]', '4 [t:2,3]'])
  })

  test('a lost response is repeated, and a restart changes no assignment or epoch', async () => {
    expect(await beat('a', 1)).toBe('3 [t:0,1]')
    plane.disk.kill()
    await open({ disk: plane.disk }, { isEnabled: false })
    await pass(2_000)
    expect([await beat('b', 4), await beat('a', 3)]).toEqual(['4', '3'])
    const group = await described()
    expect(group).toMatchObject({ assignorName: 'simple', groupEpoch: 4, assignmentEpoch: 4 })
    expect(group.members.map(({ assignment }) => assignment.topicPartitions[0]?.partitions.join())).toEqual([
      '0,1',
      '2,3'
    ])
  })

  test('within the assignment interval, a new member gets one partition and an early heartbeat', async () => {
    await grow('t', 6)
    await pass(400)
    expect([await beat('c', 0, ['t']), await beat('b', 4)]).toEqual(['5 [t:2]', '4'])
    expect((await heartbeat('c', 5)).heartbeatIntervalMs).toBe(600)
    await pass(600)
    expect([await beat('a', 3), await beat('b', 4), await beat('c', 5)]).toEqual(['3', '6 [t:3,5]', '7 [t:2,4]'])
    expect((await heartbeat('c', 7)).heartbeatIntervalMs).toBe(5_000)
  })

  test('with an interval of 0, joins and leaves take effect at once', async () => {
    await configure('share.assignment.interval.ms', '0')
    expect([await beat('c', 0, ['t']), await beat('b', 4)]).toEqual(['5 [t:3]', '6 [t:2]'])
    await beat('a', -1)
    expect([await beat('b', 6), await beat('c', 5)]).toEqual(['8 [t:1,2]', '9 [t:0,3]'])
  })

  test('a member loses an unsubscribed topic at once, and the remaining subscriber gets all of it', async () => {
    await plane.createTopic('u', 2)
    expect(await beat('b', 4, ['u'])).toBe('5 [u:0]')
    await pass(1_000)
    expect([await beat('a', 3), await beat('b', 5)]).toEqual(['6 [t:0,1,2,3]', '7 [u:0,1]'])
  })

  test('members that join an empty group together start with one partition each', async () => {
    for (const memberId of ['a', 'b']) await beat(memberId, -1)
    await pass(HOUR_MS)
    expect([await beat('c', 0, ['t']), await beat('d', 0, ['t'])]).toEqual(['7 [t:0]', '8 [t:1]'])
    await pass(1_000)
    expect([await beat('c', 7), await beat('d', 8)]).toEqual(['9 [t:0,3]', '10 [t:1,2]'])
  })

  test.each([
    ['latest', '1 [t:0,1,2,3]'],
    ['earliest', '1 [t:0]']
  ])('the first member of a new group that starts at %s gets %s', async (policy, expected) => {
    for (const memberId of ['a', 'b']) await beat(memberId, -1)
    await deleteGroup()
    await configure('share.auto.offset.reset', policy)
    expect([await beat('c', 0, ['t']), await beat('d', 0, ['t']), await beat('c', 1)]).toEqual([
      expected,
      '2 [t:1]',
      '1'
    ])
  })

  test('a deleted topic leaves the assignment at once, and its successor is divided', async () => {
    await settled(plane.controller.deleteTopic(topicId('t')))
    expect(await beat('a', 3)).toBe('5 []')
    await plane.createTopic('t', 2)
    await pass(1_000)
    expect([await beat('a', 5), await beat('b', 4)]).toEqual(['6 [t:1]', '7 [t:0]'])
  })

  test('any heartbeat initializes an added partition, even if it assigns nothing', async () => {
    await grow('t', 5)
    expect([await beat('b', 4), (await offsets()).at(-1)]).toEqual(['4', 't-4 0 0'])
  })

  test('share.assignor switches a running group to all partitions, and back', async () => {
    await configure('share.assignor', 'all')
    expect([await beat('a', 3), (await described()).assignorName]).toEqual(['5 [t:0,1,2,3]', 'all'])
    await configure('share.assignor', 'simple')
    expect([await beat('a', 5), await beat('b', 4)]).toEqual(['6 [t:0,1]', '4'])
  })
})

describe('group types', () => {
  test('a share group rejects the requests of consumer groups, even when it is empty', async () => {
    await alter(['t', 0, 0])
    const classic = new GroupClient(plane)
    const [join, commit, deletion] = [classic.join(), classic.commit({ 0: 1 }), classic.deleteOffsets([0])]
    expect(await new ConsumerClient(plane).join('a')).toBe('GROUP_ID_NOT_FOUND')
    expect([join.body, commit.body?.topics[0]?.partitions[0], deletion.body].map(nameOf)).toEqual([
      'INCONSISTENT_GROUP_PROTOCOL',
      'GROUP_ID_NOT_FOUND',
      'GROUP_ID_NOT_FOUND'
    ])
    expect(nameOf({ errorCode: await classic.heartbeat('a', 1) })).toBe('UNKNOWN_MEMBER_ID')
    expect((await described()).groupState).toBe('Empty')
  })

  test('the id of a consumer group is free for a share group only after its deletion, and the reverse', async () => {
    const consumer = new ConsumerClient(plane)
    await consumer.join('a')
    await consumer.leave('a')
    expect([await beat('a', 0, ['t']), ...(await alter(['t', 0, 0]))]).toEqual(Array(2).fill('GROUP_ID_NOT_FOUND'))
    await deleteGroup()
    await groupWithState()
    await deleteGroup()
    await consumer.join('a')
    await restart()
    expect(plane.groups.describe('g')?.type).toBe('consumer')
  })

  test('ListGroups filters share groups by type and state, and the consumer lag leaves them out', async () => {
    await beat('a', 0, ['t'])
    const list = async (statesFilter: string[], typesFilter: string[]) =>
      (await send(protocol.listGroupsApi, 5, { statesFilter, typesFilter })).groups
    const listed = { groupId: 'g', protocolType: 'share', groupState: 'Stable', groupType: 'share' }
    expect(await list(['stable'], ['Share'])).toEqual([listed])
    expect([await list(['Empty'], []), await list([], ['classic', 'consumer'])]).toEqual([[], []])
    expect(await settled(plane.lag.groups.all())).toEqual([])
  })
})

describe('state', () => {
  test('the lag counts unfinished and undelivered jobs', async () => {
    const topicData = [{ name: 't', partitionData: [{ index: 0, records: batchOf('0123456789'.split('')) }] }]
    await send(protocol.produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1_000, topicData })
    await groupWithState()
    expect(await offsets()).toEqual(['t-0 1 7', 't-1 -1 -1'])
    const unknown = [
      { topicName: 't', partitions: [9] },
      { topicName: 'none', partitions: [0] }
    ]
    expect(await offsets(unknown)).toEqual(['t-9 -1 -1', 'none-0 -1 -1'])
  })

  test('a load needs the group, the state and the current leader epoch', async () => {
    await expect(load()).rejects.toMatchObject({ errorName: 'GROUP_ID_NOT_FOUND' })
    await beat('a', 0, ['none'])
    await expect(load()).rejects.toMatchObject({ errorName: 'UNKNOWN_TOPIC_OR_PARTITION' })
    await beat('a', 1, ['t'])
    const stale = rpcs().loadShareState({ ...owner(), leaderEpoch: plane.leader('t').epoch - 1, fromSlot: 0 })
    await expect(settled(stale)).rejects.toMatchObject({ errorName: 'FENCED_LEADER_EPOCH' })
    expect((await load()).progress.startOffset).toBe(-1)
  })

  test('a group with members rejects changes of its offsets and its deletion', async () => {
    await beat('a', 0, ['t'])
    const errors = [...(await alter(['t', 0, 3])), ...(await deleteOffsets('t')), await deleteGroup()]
    expect(errors).toEqual(Array(3).fill('NON_EMPTY_GROUP'))
  })

  test('altering only unknown partitions does not create the group', async () => {
    expect(await alter(['none', 0, 0])).toEqual(['UNKNOWN_TOPIC_OR_PARTITION'])
    expect(nameOf(await described())).toBe('GROUP_ID_NOT_FOUND')
  })

  test('partitions whose state exceeds one batch are rejected with advice, and nothing is written', async () => {
    await open({ settings: { log: { ...TOPIC_DEFAULTS.log, maxMessageBytes: 2_000 } } })
    await plane.createTopic('wide', 40)
    const response = await heartbeat('a', 0, ['wide'])
    expect([nameOf(response), response.errorMessage]).toEqual([
      'INVALID_REQUEST',
      expect.stringContaining('fewer topics')
    ])
    expect(nameOf(await described())).toBe('GROUP_ID_NOT_FOUND')
  })

  test('altering an offset fences the leader and drops the unfinished jobs', async () => {
    await groupWithState()
    const errors = await alter(['t', 0, 4], ['t', 1, -2], ['t', 2, 0], ['none', 0, 0])
    expect(errors).toEqual(['NONE', 'INVALID_REQUEST', 'UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_OR_PARTITION'])
    expect(await write(2)).toBe('FENCED_STATE_EPOCH')
    expect(await load()).toMatchObject({ progress: { startOffset: 4, nextOffset: 4, unfinishedCount: 0 }, pages: [] })
    await beat('a', 0, ['t'])
    expect(await offsets()).toEqual(['t-0 4 0', 't-1 -1 -1'])
  })

  test.each([
    ['its offsets', async () => (await deleteOffsets('t'))[0]],
    ['the group', deleteGroup]
  ])('deleting %s deletes the state, and a new member starts by the reset policy', async (_, remove) => {
    await groupWithState()
    expect([await remove(), await write(2), await offsets()]).toEqual(['NONE', 'FENCED_STATE_EPOCH', []])
    await pass(1)
    expect(storedPages()).toBe(0)
    await restart()
    await beat('a', 0, ['t'])
    expect(await load()).toMatchObject({ progress: { startOffset: -1 }, pages: [] })
  })

  test('an empty group expires only without state', async () => {
    await groupWithState()
    for (let day = 0; day < 10; day++) await pass(24 * HOUR_MS)
    expect((await load()).pages).toHaveLength(1)
    expect([...(await deleteOffsets('t')), ...(await deleteOffsets('t'))]).toEqual([
      'NONE',
      'UNKNOWN_TOPIC_OR_PARTITION'
    ])
    for (let hour = 0; hour < 3; hour++) await pass(HOUR_MS)
    expect(nameOf(await described())).toBe('GROUP_ID_NOT_FOUND')
  })
})
