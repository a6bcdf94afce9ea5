import { withClient } from '@streambus/client'
import { Queue } from '@streambus/client/queue'
import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { clientTarget, exportCluster, loadSpec, planChanges } from '../src/index.ts'

test('--prune keeps what an application has stored for its queue, and an export says what it lacks', async () => {
  const broker = await startBroker({ memory: true })
  onTestFinished(() => broker.stop())
  await using queue = new Queue('billing', { ...broker.clients.queue, deduplicationWindow: '30d', ordered: true })
  await queue.add('job', { id: 'a' })
  await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, async cluster => {
    for (const topics of ['{}', '{ billing: {}, dlq.billing: {} }']) {
      const spec = loadSpec('f', {}, Buffer.from(`{ topics: ${topics}, groups: {} }`))
      const { changes, errors, notes } = await planChanges(spec, clientTarget(cluster), { prune: true })
      expect([changes, errors]).toEqual([[], []])
      expect([...notes].join()).toContain('not pruned')
    }
    expect((await exportCluster(clientTarget(cluster))).notes.join()).toContain('schedules (the application declares')
  })
})
