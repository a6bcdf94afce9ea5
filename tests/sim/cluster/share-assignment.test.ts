// A share group of Kafka clients and streambus/queue workers converges after joins, exits and failovers.
import { coordinatorOf } from '@streambus/client'
import { apiVersionsApi, shareGroupHeartbeatApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { finalError, retrying, type Session } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'

const groupId = 'g'
const JAVA = { clientSoftwareName: 'apache-kafka-java', clientSoftwareVersion: '4.3.1' }
const PARTITIONS = [0, 1, 2, 3, 4, 5]
const HEARTBEAT_MS = 5_000

interface Member {
  readonly session: Session
  readonly memberId: string
  readonly isWorker: boolean
  memberEpoch: number
  partitions: readonly number[]
}

function heartbeat(member: Member): Promise<void> {
  const { session, memberId, memberEpoch } = member
  return retrying(session, async () => {
    const connection = await coordinatorOf(session.client, groupId)
    if (!member.isWorker) await connection.send(apiVersionsApi, JAVA, { version: 3 })
    const request = { groupId, memberId, memberEpoch, subscribedTopicNames: memberEpoch === 0 ? ['jobs'] : null }
    const { errorCode, assignment, ...response } = await connection.send(shareGroupHeartbeatApi, request)
    finalError(errorCode)
    if (memberEpoch >= 0 && session.random.chance(0.2)) throw new Error('the response was lost')
    member.memberEpoch = response.memberEpoch
    if (assignment !== null) member.partitions = assignment.topicPartitions.flatMap(({ partitions }) => partitions)
  })
}

function expectBalanced(members: readonly Member[]): void {
  const average = PARTITIONS.length / members.length
  for (const { isWorker, partitions } of members) {
    expect(isWorker ? [PARTITIONS.length] : [Math.floor(average), Math.ceil(average)]).toContain(partitions.length)
  }
  const ofClients = members.flatMap(({ isWorker, partitions }) => (isWorker ? [] : partitions))
  expect(new Set(ofClients).size).toBe(ofClients.length)
  expect(new Set(members.flatMap(({ partitions }) => partitions))).toEqual(new Set(PARTITIONS))
}

test.each([0, 1])('a group with %d workers is balanced after each change, and a failover moves nothing', workers =>
  withSimCluster({ brokers: 5, settings: { 'offsets.topic.num.partitions': '1' } }, async cluster => {
    await cluster.admin.createTopic({ name: 'jobs', assignment: PARTITIONS.map(() => cluster.ids.slice(0, 3)) })
    const { random } = cluster.session()
    const members: Member[] = []
    const join = (isWorker = false) =>
      members.push({
        session: cluster.session(),
        memberId: `m${random.u32()}`,
        isWorker,
        memberEpoch: 0,
        partitions: []
      })
    const settle = async (rounds = 2): Promise<void> => {
      for (let round = 0; round < rounds; round++) {
        if (round > 0) await cluster.sleep(HEARTBEAT_MS)
        await Promise.all(members.map(heartbeat))
      }
      expectBalanced(members)
    }
    const failOver = async (): Promise<void> => {
      const { leader } = cluster.image.topicByName('__consumer_offsets')!.partitions[0]!
      await cluster.stop('kill', leader)
      await settle()
      cluster.start(leader)
      await cluster.healed()
    }
    const removeClient = (): Member => members.splice(members.indexOf(random.pick(members.slice(1))), 1)[0]!

    for (const isWorker of [workers > 0, false, false, false]) join(isWorker)
    await settle()
    const states = () => members.map(({ memberEpoch, partitions }) => ({ memberEpoch, partitions }))
    const before = states()
    await failOver()
    expect(states()).toEqual(before)

    // This failover interrupts a rebalance.
    await heartbeat({ ...removeClient(), memberEpoch: -1 })
    await heartbeat(members[1]!)
    await failOver()

    // One member exits without leaving, so its session expires. A preferred leader election may restart the timeout.
    removeClient()
    join()
    await settle(20)
  })
)
