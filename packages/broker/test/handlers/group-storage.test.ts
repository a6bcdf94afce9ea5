import { encodeAssignment, encodeSubscription } from '@streambus/protocol/consumer-protocol'
import { decodeGroupRecord, type GroupRecord } from '@streambus/protocol/group-records'
import { readRecords, walkBatches } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { type DataPlane, openDataPlane } from '../data-plane.ts'
import { ConsumerClient } from './consumer-client.ts'
import { GroupClient } from './group-client.ts'

/** The records in all partitions of `__consumer_offsets`. */
function storedRecords(plane: DataPlane): (GroupRecord | null)[] {
  const records: (GroupRecord | null)[] = []
  for (const { topic, log } of plane.partitions.all()) {
    if (topic !== '__consumer_offsets' || log.logEndOffset === 0) continue
    const range = { fromOffset: 0, untilOffset: log.logEndOffset }
    const read = log.read({ ...range, bytesMax: 1_000_000, minOneBatch: true })
    const { buffer } = read
    if (buffer === null) continue
    walkBatches(buffer, (at, size) => {
      for (const { key, value } of readRecords(buffer.subarray(at, at + size))) {
        records.push(key && decodeGroupRecord(key, value))
      }
    })
    read.release()
  }
  return records
}

test.each(['classic-group', 'consumer-member'] as const)(
  'the address of a member is stored with a slash in front, as Kafka does: %s',
  async kind => {
    const plane = await openDataPlane()
    await plane.createTopic('t')
    await plane.groups.topic.ensure()
    await plane.settle()
    if (kind === 'classic-group') await new GroupClient(plane).stableGroup(1)
    else await new ConsumerClient(plane).join('a')
    const hosts = storedRecords(plane).flatMap(record => {
      if (record?.kind === 'classic-group') return record.value?.members.map(({ clientHost }) => clientHost)
      return record?.kind === 'consumer-member' ? record.value?.clientHost : []
    })
    expect(hosts).toEqual(['/10.0.0.9'])
  }
)

test('a commit on a full disk gets the retriable error 15, not 28', async () => {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  await plane.groups.topic.ensure()
  await plane.settle()
  const client = new GroupClient(plane)
  plane.disk.failNext('write', { code: 'ENOSPC', path: '__consumer_offsets' })
  const reply = client.commit({ 0: 5 })
  await plane.settle()
  expect(reply.body?.topics[0]?.partitions[0]?.errorCode).toBe(15)
})

test('if a static member is replaced before its new id is stored, each instance gets its own response', async () => {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  await plane.groups.topic.ensure()
  await plane.settle()
  const client = new GroupClient(plane)
  const first = client.join({ groupInstanceId: 'i' })
  plane.clock.advance(3_000)
  plane.clock.advance(3_000)
  await plane.settle()
  const assignment = encodeAssignment({ version: 0, partitions: [{ topic: 't', partitions: [0] }] })
  client.sync(first.body?.memberId ?? '', 1, { [first.body?.memberId ?? '']: assignment }, 'i')
  await plane.settle()
  const resume = plane.disk.stallSyncs('.journal')
  const second = client.join({ groupInstanceId: 'i' })
  const third = client.join({ groupInstanceId: 'i' })
  resume()
  await plane.settle()
  expect([second.body?.errorCode, third.body?.errorCode]).toEqual([82, 0])
  const memberId = third.body?.memberId ?? ''
  expect(await client.heartbeat(memberId, 1, 'i')).toBe(0)
})

test('a stable group reveals no assignment before the log that it was loaded from is committed', async () => {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  await plane.groups.topic.ensure()
  await plane.settle()
  const client = new GroupClient(plane)
  const [memberId = ''] = await client.stableGroup(1)
  // A new coordinator cannot tell which of its uncommitted records holds the assignment.
  const resume = plane.disk.stallSyncs('.journal')
  client.commit({ 0: 5 }, { memberId, epoch: 1 })
  const reply = client.sync(memberId, 1)
  await plane.settle()
  expect(reply.body).toBeNull()
  resume()
  await plane.settle()
  expect(String(reply.body?.assignment)).toBe('0')
})

test.each([
  { topics: ['b', 'a'], generationId: 1 },
  { topics: ['a', 'b', 'c'], generationId: 2 },
  { topics: ['a'], generationId: 2 }
])('a static member of a and b that restarts with $topics gets generation $generationId', async expected => {
  const plane = await openDataPlane()
  await plane.groups.topic.ensure()
  await plane.settle()
  const client = new GroupClient(plane)
  const join = (topics: string[]) => {
    const protocols = [{ name: 'range', metadata: encodeSubscription({ version: 0, topics }) }]
    return client.join({ groupInstanceId: 'i', protocols })
  }
  const first = join(['a', 'b'])
  plane.clock.advance(3_000)
  plane.clock.advance(3_000)
  await plane.settle()
  client.sync(first.body?.memberId ?? '', 1, {}, 'i')
  await plane.settle()
  const second = join(expected.topics)
  await plane.settle()
  expect(second.body?.generationId).toBe(expected.generationId)
})

test.each([
  { partitions: [1, 0], generationId: 1 },
  { partitions: [0], generationId: 2 }
])('a static leader that restarts with $partitions of two partitions gets generation $generationId', async each => {
  const plane = await openDataPlane()
  await plane.createTopic('t', 2)
  await plane.groups.topic.ensure()
  await plane.settle()
  const client = new GroupClient(plane)
  const protocols = [{ name: 'range', metadata: encodeSubscription({ version: 0, topics: ['t', 'missing'] }) }]
  const first = client.join({ groupInstanceId: 'i', protocols })
  plane.clock.advance(3_000)
  plane.clock.advance(3_000)
  await plane.settle()
  const memberId = first.body?.memberId ?? ''
  const assignment = encodeAssignment({ version: 0, partitions: [{ topic: 't', partitions: each.partitions }] })
  client.sync(memberId, 1, { [memberId]: assignment }, 'i')
  await plane.settle()
  const second = client.join({ groupInstanceId: 'i', protocols })
  await plane.settle()
  expect(second.body?.generationId).toBe(each.generationId)
})
