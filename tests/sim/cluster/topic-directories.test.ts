// What happens to partition directories when a topic is deleted, with maximum-length names and unlucky timing.
import { readWhole, replaceWhole } from '@streambus/base'
import { expect, test } from 'vitest'
import { forceSnapshot } from './force-snapshot.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const LIMIT = { timeout: 60_000 }
const settings = { 'delete.topic.retention.ms': '0' }

function directoriesOf(cluster: SimCluster, id: number): string[] {
  const entries = cluster.machine(id).disk.list('/data')
  return entries.filter(({ name, isDirectory }) => isDirectory && !name.startsWith('__')).map(({ name }) => name)
}

test.for([225, 249])('a topic name of %i characters: create, use, resync twice, move, delete, restart', LIMIT, length =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const name = 'n'.repeat(length)
    const topic = await cluster.admin.createTopic({ name, assignment: Array.from({ length: 11 }, () => [1, 2, 3]) })
    const last = { topic, index: 10 }
    await cluster.produce(last, ['a'])
    for (let round = 0; round < 2; round++) {
      await cluster.healed()
      await cluster.stop('graceful', 3)
      cluster.damage(3, { kind: 'truncate', path: `/data/${name}-10/00000000000000000000.log`, sizeBytes: 30 })
      cluster.start(3)
    }
    await cluster.healed()
    expect((await cluster.read(last, 3)).records).toHaveLength(1)
    expect(await cluster.admin.reassign(last, [1, 3])).toBe('NONE')
    await cluster.healed()
    expect(await cluster.admin.deleteTopic(topic)).toBe('NONE')
    await cluster.stop('kill', ...cluster.ids)
    cluster.start(...cluster.ids)
    await cluster.healed()
    const quarantined = [expect.stringMatching(/-10\..{22}(\.2)?-stray$/), expect.stringMatching(/-stray$/)]
    expect(cluster.ids.map(id => directoriesOf(cluster, id))).toEqual([[], [], quarantined])
  })
)

test.for([false, true])('topics deleted while a broker was down are removed (snapshot: %s)', LIMIT, hasSnapshot =>
  withSimCluster({ brokers: 3, settings }, async cluster => {
    const assignment = [[1, 2, 3]]
    const topics = []
    for (const name of ['gone', 'again', 'corrupt']) topics.push(await cluster.admin.createTopic({ name, assignment }))
    for (const topic of topics) await cluster.produce({ topic, index: 0 }, ['old'])
    await cluster.healed()
    await cluster.stop('graceful', 3)
    for (const topic of topics) await cluster.admin.deleteTopic(topic)
    const staleIds = topics.map(({ id }) => id)
    const again = await cluster.admin.createTopic({ name: 'again', assignment }, staleIds)
    if (hasSnapshot) await forceSnapshot(cluster)
    const { disk } = cluster.machine(3)
    const path = '/data/corrupt-0/partition.metadata'
    const unknownId = 'A'.repeat(22)
    replaceWhole(disk, path, Buffer.from(String(readWhole(disk, path)).replace(/\S{22}/, unknownId)))
    cluster.start(3)
    await cluster.healed()
    expect(directoriesOf(cluster, 3)).toEqual(['again-0', `corrupt-0.${unknownId}-stray`])
    expect((await cluster.read({ topic: again, index: 0 }, 3)).records).toEqual([])
  })
)

test('a partition directory that an operator removed does not make its deletion fail', LIMIT, () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 't', assignment: [[1]] })
    cluster.machine(1).disk.removeDirectory('/data/t-0')
    expect(await cluster.admin.deleteTopic(topic)).toBe('NONE')
    await cluster.healed()
  })
)
