import { expect, test } from 'vitest'
import { withSimMirror } from './scripted.ts'

test('a new mirror creates the selected topics, with the settings that they inherit at the source', () =>
  withSimMirror({ source: { brokers: 1, settings: { 'log.retention.hours': '-1' } } }, async sim => {
    const { source, target } = sim
    const { id } = await source.admin.createTopic({ name: 'orders', assignment: [[1], [1]] })
    await sim.createMirror()
    const copy = target.image.topicByName('orders')
    expect(copy?.mirror).toMatchObject({ sourceTopicId: id, state: 'mirroring' })
    expect(copy?.configs.get('retention.ms')).toBe('-1')
  }))
