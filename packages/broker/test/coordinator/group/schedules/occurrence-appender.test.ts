import { produceApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { OccurrenceAppender } from '../../../../src/coordinator/group/schedules/occurrence-appender.ts'
import { LocalReader } from '../../../../src/partition-access/local-access.ts'
import type { PartitionWriter } from '../../../../src/partition-access/partition-access.ts'
import { openDataPlane } from '../../../data-plane.ts'

test('planted: a retry adds an occurrence again', async () => {
  const plane = await openDataPlane()
  await plane.createTopic('jobs', 1)
  const { log, topicId } = plane.leader('jobs', 0).replica
  const append: PartitionWriter['append'] = async ({ topic, partition, batch }) => {
    const baseOffset = log.logEndOffset
    const topicData = [{ name: topic, partitionData: [{ index: partition, records: Buffer.from(batch) }] }]
    plane.inject(produceApi, 9, { transactionalId: null, acks: -1, timeoutMs: 1_000, topicData })
    await plane.settle()
    return baseOffset
  }
  const { controller, partitions } = plane
  const reader = new LocalReader(partitions)
  const appender = new OccurrenceAppender({ image: controller.image, partitions, reader, writer: { append } })
  const job = { key: null, value: Buffer.from('v'), headers: [] }
  const request = { groupId: 'g', topicId, name: 'tick', partition: 0, fromOffset: 0, ...job }
  await appender.append({ ...request, dueMs: [1_000] })
  const retried = await appender.append({ ...request, dueMs: [1_000, 2_000] })
  expect(retried).toMatchObject({ addedMs: [1_000, 2_000], lastOffset: 1 })
  expect(log.logEndOffset).toBe(2)
})
