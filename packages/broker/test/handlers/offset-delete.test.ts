import { Errors } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { offsetDeleteHandler } from '../../src/handlers/47-offset-delete.ts'
import { OPEN_ACCESS } from '../../src/security/access.ts'

test('each partition gets its own result when a topic is deleted during the request', async () => {
  const names = new Set(['deleted', 'subscribed'])
  const topics = [...names].map(name => ({ name, partitions: [{ partitionIndex: 0 }] }))
  const image = { topicByName: (name: string) => (names.has(name) ? { partitions: [{}] } : undefined) }
  const deleteOffsets = async () => {
    names.delete('deleted')
    return ['NONE', 'GROUP_SUBSCRIBED_TO_TOPIC']
  }
  const handler = offsetDeleteHandler({ image, groups: { deleteOffsets } } as never)
  expect(await handler.handle({ groupId: 'g', topics }, { access: OPEN_ACCESS } as never)).toMatchObject({
    topics: [Errors.NONE, Errors.GROUP_SUBSCRIBED_TO_TOPIC].map(({ code }) => ({ partitions: [{ errorCode: code }] }))
  })
})
