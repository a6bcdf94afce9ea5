import { expect, test } from 'vitest'
import { withSimCluster } from './scripted.ts'

test('a leader without partition 0 also rejects DeleteRecords for a compacted topic', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const accepts = async (name: string, policy: string) => {
      const configs = { 'cleanup.policy': policy }
      const topic = await cluster.admin.createTopic({ name, assignment: [[1], [2]], configs })
      await cluster.healed()
      return cluster.admin.deleteRecords({ topic, index: 1 }, -1)
    }
    expect(await accepts('events', 'compact,delete')).toBe(true)
    expect(await accepts('state', 'compact')).toBe(false)
  }))
