// The part of the test load that creates consumer groups, lets them read and commit, and deletes some.

import { until } from '../../../../tools/wait.ts'
import { openKafkaJsAdmin, openPlatformaticAdmin } from '../../../clients/compat/groups/admins.ts'
import type { FindGroupClient, GroupClient, MemberEvent } from '../../../clients/compat/groups/member.ts'
import { findKafkaJs, findPlatformatic } from '../../../clients/compat/groups/worker-clients.ts'
import { openPlatformatic } from '../../../clients/compat/platformatic-client.ts'
import { withBareGroups } from './bare-groups.ts'
import { type LoadStage } from './load-stage.ts'

const PARTITIONS = 2
const RECORDS = 30
const LATE_RECORDS = 7

/** One client per group protocol, each in its own process. */
const CLIENTS: Readonly<Record<string, FindGroupClient>> = {
  classic: findKafkaJs,
  consumer: findPlatformatic('consumer')
}

/**
 * Creates groups on one topic: one with only offsets, one that is deleted, one per protocol from raw requests, and with
 * `isFull` one per real client. More records then make all of them lag.
 */
export async function withGroups(stage: LoadStage, isFull: boolean): Promise<void> {
  const topic = stage.name('followed')
  const feeder = await openPlatformatic(stage.bootstrap)
  if (typeof feeder === 'string') throw new Error(feeder)
  const feed = async (count: number): Promise<void> => {
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const values = Array.from({ length: count }, () => Buffer.from(stage.line(80)))
      const records = values.map(value => ({ key: null, value, headers: [], timestampMs: null }))
      await feeder.produce({ topic, partition }, records, { acks: 'all', codec: 'gzip' })
      stage.counted.acknowledged.add(count, topic)
    }
  }
  try {
    await feeder.createTopic?.(topic, PARTITIONS, {})
    await feed(RECORDS)
    for (const [name, find] of Object.entries(isFull ? CLIENTS : {})) {
      const client = await find()
      if (typeof client === 'string') stage.skipped.push(`${name} group: ${client}`)
      else await runGroup(stage, client, { topic, group: stage.name(name) })
    }
    await withoutMembers(stage, topic)
    await withBareGroups(stage, topic)
    await feed(LATE_RECORDS)
  } finally {
    await feeder.close()
  }
}

/** Joins, reads all, commits; a second member joins; both leave. */
async function runGroup(
  stage: LoadStage,
  client: GroupClient,
  { topic, group }: { readonly topic: string; readonly group: string }
): Promise<void> {
  stage.say(`${client.name} joins ${group}`)
  let received = 0
  const assigned = new Set<string>()
  const openBefore = stage.proxy.openCount
  const host = await client.open(stage.bootstrap, (event: MemberEvent) => {
    if (event.event === 'records') received += event.offsets.length
    else if (event.event === 'assigned' && event.partitions.length > 0) assigned.add(event.member)
  })
  try {
    const options = { group, topic, autoCommit: false }
    await host.join('a', options)
    await until(() => received >= RECORDS * PARTITIONS, `${client.name} reads all of ${topic}`)
    const offsets = Array.from({ length: PARTITIONS }, (_, partition) => ({
      partition,
      offset: RECORDS,
      metadata: null
    }))
    await host.commit('a', offsets, 'sync')
    await host.join('b', options)
    await until(() => assigned.has('b'), `a second member of ${group} gets a partition`)
    await host.leave('b')
    await host.leave('a')
  } finally {
    await host.close()
  }
  // A departed member's pending fetch would otherwise receive the next records.
  await until(() => stage.proxy.openCount <= openBefore, `the connections of ${client.name} are closed`)
  stage.counted.received.add(received, topic)
}

/** Creates two groups with only offsets. Deletes one offset of the first group, and the whole second group. */
async function withoutMembers(stage: LoadStage, topic: string): Promise<void> {
  const admin = await openPlatformaticAdmin(stage.bootstrap)
  const other = await openKafkaJsAdmin(stage.bootstrap)
  try {
    await admin.alterOffsets(stage.name('offsets-only'), topic, { 0: 3, 1: 4 })
    await admin.deleteOffsets?.(stage.name('offsets-only'), topic, [1])
    await admin.alterOffsets(stage.name('deleted'), topic, { 0: 1, 1: 2 })
    await other.deleteGroup(stage.name('deleted'))
  } finally {
    await admin.close()
    await other.close()
  }
}
