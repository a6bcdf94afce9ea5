// Each case starts with offsets 0–9 in one batch, which `member` has acquired. The results are those of Kafka 4.3.1.
import { setTimeout as sleep } from 'node:timers/promises'
import { deleteTopic } from '@streambus/client'
import { AcknowledgeType, deleteShareGroupOffsetsApi, shareGroupDescribeApi } from '@streambus/protocol'
import { describe, expect, inject, test } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import { errorName } from '../../../faults/safety/session.ts'
import { type Acknowledgement, RawMember, topicsOf } from './raw-member.ts'
import { reaches } from './scenario.ts'
import { jobs, ShareStage } from './stage.ts'

const { accept, release, reject, renew } = AcknowledgeType
const CLOSE = { shareSessionEpoch: -1 }
const RENEWAL = { isRenewAck: true }
const NO_RECORDS = { maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0, batchSize: 0 }
const INVALID_STATE = 'partition: INVALID_RECORD_STATE'
const INVALID_REQUEST = 'partition: INVALID_REQUEST'

let caseCount = 0

function check(title: string, run: (member: RawMember, stage: ShareStage) => Promise<void>): void {
  const name = `share-raw-${++caseCount}-${inject('run')}`
  test(title, () =>
    ShareStage.run({ bootstrap: inject('bootstrap'), name }, async stage => {
      await stage.produce(jobs(10))
      const member = await RawMember.join(stage)
      expect(await member.acquire(10)).toBe('0-9#1')
      await run(member, stage)
    })
  )
}

describe.concurrent('share sessions, request by request', () => {
  check('a member without a session must open one, without acknowledgements', async (_, stage) => {
    const other = await RawMember.join(stage)
    for (const shareSessionEpoch of [1, -1]) {
      expect(await other.fetch([], { shareSessionEpoch })).toBe('SHARE_SESSION_NOT_FOUND')
      expect(await other.acknowledge([], { shareSessionEpoch })).toBe('SHARE_SESSION_NOT_FOUND')
    }
    expect(await other.acknowledge([])).toBe('INVALID_SHARE_SESSION_EPOCH')
    expect(await other.fetch([[0, 0, accept]])).toBe('INVALID_REQUEST')
    for (const fields of [{ groupId: null }, { memberId: null }, { memberId: '' }])
      expect(await other.fetch([], fields)).toBe('INVALID_REQUEST')
  })

  check('a wrong epoch fails, and the session survives', async member => {
    for (const shareSessionEpoch of [member.epoch + 5, member.epoch + 1]) {
      expect(await member.fetch([], { shareSessionEpoch })).toBe('INVALID_SHARE_SESSION_EPOCH')
      expect(await member.acknowledge([[0, 0, accept]], { shareSessionEpoch })).toBe('INVALID_SHARE_SESSION_EPOCH')
    }
    expect(await member.acknowledge([[0, 0, accept]])).toBe('ok')
    const repeated = { shareSessionEpoch: member.epoch - 1 }
    expect(await member.acknowledge([[1, 1, accept]], repeated)).toBe('INVALID_SHARE_SESSION_EPOCH')
  })

  check('a new session of the same member keeps its locks', async (member, stage) => {
    expect(await member.fetch([], { shareSessionEpoch: 0 })).toBe('nothing')
    const old = member.connection
    member.connection = await stage.connect()
    expect(await member.fetch([], { shareSessionEpoch: 0 })).toBe('nothing')
    await old.close()
    expect(await member.fetch()).toBe('nothing')
    expect(await member.acknowledge([[0, 9, accept]])).toBe('ok')
  })

  check('the final request is applied, and the other locks are released', async member => {
    expect(await member.acknowledge([[0, 2, accept]], CLOSE)).toBe('ok')
    expect(await member.acquire(7)).toBe('3-9#2')
    expect(await member.fetch([[3, 5, accept]], CLOSE)).toBe('nothing')
    expect(await member.acquire(4)).toBe('6-9#3')
  })

  check('a disconnect ends the session', async (member, stage) => {
    member.connection.destroy()
    expect(await (await RawMember.join(stage)).acquire(10)).toBe('0-9#2')
    member.connection = await stage.connect()
    expect(await member.acknowledge([[0, 0, accept]])).toBe('SHARE_SESSION_NOT_FOUND')
  })

  check('a forgotten partition is not fetched, and can be acknowledged', async (member, stage) => {
    await stage.produce(jobs(1))
    const forgottenTopicsData = [{ topicId: stage.topicId, partitions: [0] }]
    expect(await member.fetch([], { topics: [], forgottenTopicsData })).toBe('nothing')
    expect(await member.acknowledge([[0, 0, accept]])).toBe('ok')
    expect(await member.fetch([], { topics: [] })).toBe('nothing')
    expect(await member.acquire(1)).toBe('10#1')
  })

  check('a limit of 0 acquires nothing, and 1 byte acquires a batch', async (member, stage) => {
    await stage.produce(jobs(1))
    expect(await member.fetch([], { maxRecords: 0 })).toBe('nothing')
    expect(await member.fetch([], { maxBytes: 0 })).toBe('nothing')
    expect(await member.acquire(1, { maxBytes: 1 })).toBe('10#1')
  })

  check('unknown partitions and deleted topics', async (member, stage) => {
    const topics = topicsOf(stage.topicId, 9, [[0, 0, accept]])
    expect(await member.acknowledge([], { topics })).toBe('partition: UNKNOWN_TOPIC_OR_PARTITION')
    const fetched = await member.fetch([], { topics: topicsOf(stage.topicId, 9) })
    expect(fetched).toBe('partition: UNKNOWN_TOPIC_OR_PARTITION, nothing')
    await deleteTopic(stage.client, stage.name)
    await eventually(async () => expect(await member.acknowledge([[0, 0, accept]])).toBe('partition: UNKNOWN_TOPIC_ID'))
  })
})

describe.concurrent('acknowledgements, request by request', () => {
  check('malformed batches fail for their partition, and change nothing', async member => {
    const malformed: Acknowledgement[][] = [
      [[3, 2, accept]],
      [[0, 1]],
      [[0, 2, accept, accept]],
      [[0, 0, 5]],
      [[0, 0, -1]],
      [[0, 0, renew]],
      [
        [5, 6, accept],
        [0, 1, accept]
      ],
      [
        [0, 3, accept],
        [2, 4, accept]
      ]
    ]
    for (const batches of malformed) {
      expect(await member.acknowledge(batches), JSON.stringify(batches)).toBe(INVALID_REQUEST)
      expect(await member.fetch(batches)).toBe('acknowledgement: INVALID_REQUEST, nothing')
    }
    expect(await member.acknowledge([[0, 9, release]])).toBe('ok')
    expect(await member.acquire(10)).toBe('0-9#2')
  })

  check('one invalid offset fails all acknowledgements of its partition', async member => {
    expect(await member.acknowledge([[5, 5, accept]])).toBe('ok')
    expect(await member.acknowledge([[4, 6, accept]])).toBe(INVALID_STATE)
    expect(await member.acknowledge([[8, 12, accept]])).toBe(INVALID_REQUEST)
    expect(
      await member.acknowledge([
        [2, 2, accept],
        [50, 50, accept]
      ])
    ).toBe(INVALID_REQUEST)
    await member.acknowledge([], CLOSE)
    expect(await member.acquire(9)).toBe('0-4#2 6-9#2')
  })

  check('offsets below the start offset are ignored', async (member, stage) => {
    expect(await member.acknowledge([[0, 4, accept]])).toBe('ok')
    expect(await member.acknowledge([[0, 0, release]])).toBe('ok')
    expect(await member.acknowledge([[3, 6, accept]])).toBe('ok')
    await reaches(stage, 7, 3)
  })

  check('one type for each offset, in a fetch', async (member, stage) => {
    const fetched = await member.fetch([[0, 4, accept, release, reject, accept, accept]], { maxRecords: 0 })
    expect(fetched).toBe('nothing')
    expect(await member.acknowledge([[1, 1, accept]])).toBe(INVALID_STATE)
    expect(await member.acquire(1)).toBe('1#2')
    await reaches(stage, 1, 6)
  })

  check("a member cannot acknowledge or renew another member's job", async (_, stage) => {
    const other = await RawMember.join(stage)
    expect(await other.fetch()).toBe('nothing')
    expect(await other.acknowledge([[0, 0, accept]])).toBe(INVALID_STATE)
    expect(await other.acknowledge([[0, 0, renew]], RENEWAL)).toBe(INVALID_STATE)
  })

  check('an expired lock cannot be acknowledged or renewed', async (member, stage) => {
    await stage.configure({ 'share.record.lock.duration.ms': '1000' })
    await sleep(1_000)
    await stage.produce(jobs(1))
    expect(await member.acquire(1)).toBe('10#1')
    await sleep(3_000)
    expect(await member.acknowledge([[10, 10, accept]])).toBe(INVALID_STATE)
    expect(await member.acknowledge([[10, 10, renew]], RENEWAL)).toBe(INVALID_STATE)
    expect(await member.acquire(1)).toBe('10#2')
  })

  check('a renewal in a fetch must not request records, and a group can disable renewals', async (member, stage) => {
    await stage.produce(jobs(1))
    expect(await member.fetch([[0, 0, renew]], RENEWAL)).toBe('INVALID_REQUEST')
    expect(await member.fetch([[0, 1, renew, accept]], { ...RENEWAL, ...NO_RECORDS })).toBe('nothing')
    expect(await member.acknowledge([[2, 9, renew]], RENEWAL)).toBe('ok')
    await stage.configure({ 'share.renew.acknowledge.enable': 'false' })
    await eventually(async () => expect(await member.acknowledge([[0, 0, renew]], RENEWAL)).toBe(INVALID_STATE))
  })
})

describe.concurrent('share group membership and offsets, request by request', () => {
  check('invalid heartbeats', async (member, stage) => {
    const stranger = await RawMember.connect(stage)
    const errorOf = async (...fields: Parameters<RawMember['heartbeat']>) =>
      errorName((await stranger.heartbeat(...fields)).errorCode)
    const { memberId, memberEpoch } = member
    expect(await errorOf({ memberId, memberEpoch: memberEpoch + 9 })).toBe('FENCED_MEMBER_EPOCH')
    expect(await errorOf({ memberEpoch: 3 })).toBe('UNKNOWN_MEMBER_ID')
    expect(await errorOf({ memberEpoch: -1 })).toBe('UNKNOWN_MEMBER_ID')
    const subscriptions = [{ subscribedTopicNames: null }, { subscribedTopicNames: [] }]
    for (const fields of [{ memberEpoch: -2 }, { memberId: '' }, { groupId: '' }, { rackId: '' }, ...subscriptions])
      expect(await errorOf(fields), JSON.stringify(fields)).toBe('INVALID_REQUEST')
  })

  check('a group is described, and its offsets change only while it is empty', async (member, stage) => {
    const { name } = stage
    const describeGroup = async () =>
      (await stage.toCoordinator(shareGroupDescribeApi, { groupIds: [name], includeAuthorizedOperations: false }))
        .groups
    const deleteOffsets = async (topicName: string): Promise<string> => {
      const response = await stage.toCoordinator(deleteShareGroupOffsetsApi, { groupId: name, topics: [{ topicName }] })
      return errorName(response.errorCode || response.responses[0]?.errorCode)
    }
    const assignment = { topicPartitions: [{ topicName: name, partitions: [0] }] }
    const members = [{ memberId: member.memberId, clientId: 'compat', subscribedTopicNames: [name], assignment }]
    expect(await describeGroup()).toMatchObject([{ groupState: 'Stable', members }])
    expect([await stage.resetTo(3), await deleteOffsets(name)]).toEqual(['NON_EMPTY_GROUP', 'NON_EMPTY_GROUP'])
    await member.heartbeat({ memberEpoch: -1 })
    expect(await describeGroup()).toMatchObject([{ groupState: 'Empty', members: [] }])
    expect([await stage.resetTo(3), await stage.resetTo(3, 9)]).toEqual(['NONE', 'UNKNOWN_TOPIC_OR_PARTITION'])
    // The locks from before the reset are void.
    expect(await member.acknowledge([[0, 9, accept]])).not.toBe('ok')
    await reaches(stage, 3, 7)
    expect([await deleteOffsets('missing'), await deleteOffsets(name)]).toEqual(['UNKNOWN_TOPIC_OR_PARTITION', 'NONE'])
    await reaches(stage, -1, -1)
  })
})
