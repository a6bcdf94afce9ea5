import { expect, test } from 'vitest'
import { withSimMirror } from './scripted.ts'

test('the two clusters are separate', () =>
  withSimMirror({}, async ({ source, target }) => {
    const topic = await source.admin.createTopic({ name: 'orders', assignment: [[1, 2, 3]] })
    await source.produce({ topic, index: 0 }, ['a'])
    const [one, other] = await Promise.all([source, target].map(each => each.session().client.metadata(null)))
    expect(one?.clusterId).not.toBe(other?.clusterId)
    expect(target.image.topicByName('orders')).toBeUndefined()
  }))
