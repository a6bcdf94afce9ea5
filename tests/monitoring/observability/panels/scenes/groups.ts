// Scenes of the dashboard test: consumer groups that fall behind, rebalance and expire.
import { setTimeout as sleep } from 'node:timers/promises'
import { errorByCode, joinGroupApi, offsetCommitApi, syncGroupApi } from '@streambus/protocol'
import type { Connection } from '@streambus/wire-client'
import { withConnection } from '../../connect.ts'
import type { Scene } from '../scene.ts'
import type { Stage } from '../stage.ts'

const TOPIC = 'archive'
const COMMIT_MS = 1_000
/** A group gets a lag status only after a minute of observation. The rest allows a few scrapes. */
const LAG_STATUS_MS = 70_000
/** One minute, the minimum of offsets.retention.minutes, plus a few scrapes. */
const EXPIRED_MS = 64_000

/** Commits as a standalone consumer, without joining the group. */
async function commit(connection: Connection, groupId: string, offset: number, topic = TOPIC): Promise<void> {
  const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: null }]
  const { topics } = await connection.send(
    offsetCommitApi,
    {
      groupId,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      retentionTimeMs: -1,
      topics: [{ name: topic, topicId: '', partitions }]
    },
    { version: 7 }
  )
  const { code, name, retriable } = errorByCode(topics[0]?.partitions[0]?.errorCode ?? -1)
  // The disk may be full at that moment; the next commit comes soon.
  if (code !== 0 && !retriable) throw new Error(`the commit of group ${groupId} was answered with ${name}`)
}

/** Commits offsets for groups that stall, fall behind, rewind, and lose records to retention. */
async function lagBehind(stage: Stage): Promise<void> {
  await withConnection(stage, async connection => {
    const untilMs = performance.now() + LAG_STATUS_MS
    for (let turn = 1; performance.now() < untilMs; turn++) {
      await commit(connection, 'stalled', 1)
      // Retention deletes these records after 20 s.
      await commit(connection, 'overtaken', 1, 'clicks')
      await commit(connection, 'slow', turn)
      await commit(connection, 'rewound', turn % 2 === 0 ? 1 : 1_000 - turn)
      await sleep(COMMIT_MS)
    }
  })
}

/** Joins a group and never sends a heartbeat. */
async function letSessionExpire(stage: Stage): Promise<void> {
  await withConnection(stage, async connection => {
    // With an offset the group outlives its member.
    await commit(connection, 'silent', 1)
    const joining = {
      groupId: 'silent',
      sessionTimeoutMs: 2_000,
      rebalanceTimeoutMs: 1000,
      memberId: '',
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: Buffer.alloc(0) }]
    }
    const { memberId } = await connection.send(joinGroupApi, joining, { version: 5 })
    const { generationId } = await connection.send(joinGroupApi, { ...joining, memberId }, { version: 5 })
    const syncing = { groupId: 'silent', generationId, memberId, assignments: [{ memberId, assignment: Buffer.of(1) }] }
    await connection.send(syncGroupApi, syncing, { version: 3 })
    await sleep(4_000)
  })
}

/** A third member repeatedly joins and leaves a group. */
async function rebalance(stage: Stage): Promise<void> {
  for (let turn = 0; turn < 3; turn++) {
    const consumer = stage.kafka.consumer({ groupId: 'billing', sessionTimeout: 6000, heartbeatInterval: 300 })
    await consumer.connect()
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: () => Promise.resolve() })
    await sleep(2000)
    await consumer.disconnect()
  }
}

/** The offsets of an unused group expire after a minute. */
async function letOffsetsExpire(stage: Stage): Promise<void> {
  await withConnection(stage, connection => commit(connection, 'forgotten', 1))
  await sleep(EXPIRED_MS)
}

/** The longest scenes. The broker must not restart during them, because that resets its history of the groups. */
export const longScenes: readonly Scene[] = [
  { name: 'a group whose offsets expire', run: letOffsetsExpire },
  { name: 'groups that stall, fall behind and go back', run: lagBehind }
]

export const groupScenes: readonly Scene[] = [
  { name: 'a member that falls silent', run: letSessionExpire },
  { name: 'members that come and go', run: rebalance }
]
