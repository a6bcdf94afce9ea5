import fc from 'fast-check'
import { expect, test } from 'vitest'
import { planRestore } from '../../src/controller/restored-metadata.ts'
import { MetadataState } from '../../src/metadata/image.ts'
import { type MetadataRecord, RecordCodec } from '../../src/metadata/records.ts'

const BROKERS = [1, 2, 3, 4, 5]

function backupOf(placement: readonly (readonly number[])[]): Buffer {
  const epochs = { leaderEpoch: 7, partitionEpoch: 9 }
  return new RecordCodec().encodeAll([
    { type: 'cluster', clusterId: 'old' },
    ...BROKERS.map((nodeId): MetadataRecord => {
      return { type: 'broker', nodeId, host: 'old', port: 1, rack: null, isClean: true }
    }),
    { type: 'topic', name: 'orders', id: 'id' },
    ...placement.map((replicas, index): MetadataRecord => {
      return { type: 'partition', topicId: 'id', index, leader: -1, ...epochs, replicas, isr: [] }
    }),
    ...['', '5'].map((name): MetadataRecord => ({ type: 'config', resource: 'broker', name, key: 'k', value: 'v' })),
    { type: 'producer-ids', next: 1_000 }
  ])
}

test('every partition keeps as many replicas as fit, on brokers of the new cluster', () => {
  const placements = fc.array(fc.shuffledSubarray(BROKERS, { minLength: 1 }), { minLength: 1 })
  fc.assert(
    fc.property(placements, fc.integer({ min: 1, max: 7 }), (placement, count) => {
      const brokerIds = Array.from({ length: count }, (_, at) => at + 1)
      const plan = planRestore({ records: backupOf(placement), brokerIds, seed: 'a' })
      const state = new MetadataState()
      state.restore(plan.records)
      expect([...state.brokers.keys()]).toEqual(brokerIds)
      expect(state.nextProducerId).toBeGreaterThan(2 ** 31)
      expect([state.configsOf('broker', '').size, plan.droppedSettings]).toEqual([1, count < 5 ? ['5'] : []])
      for (const [index, had] of placement.entries()) {
        const { replicas = [], leaderEpoch } = state.topicByName('orders')?.partitions[index] ?? {}
        expect(brokerIds.filter(id => replicas.includes(id))).toHaveLength(Math.min(had.length, count))
        expect([plan.replicasOf('id', index), leaderEpoch]).toEqual([count === 5 ? had : replicas, 8])
      }
    })
  )
})

test('brokers that are restored with another restore id or broker count belong to another cluster', () => {
  const records = backupOf([[1]])
  const plan = (seed: string, brokerIds: number[]) => planRestore({ records, brokerIds, seed })
  expect(plan('a', [1, 2]).records).toEqual(plan('a', [1, 2]).records)
  const ids = [plan('a', [1, 2]), plan('b', [1, 2]), plan('a', [1, 2, 3])].map(({ clusterId }) => clusterId)
  expect(new Set(['old', ...ids]).size).toBe(4)
})

test('applied lines of scram.users.file stay applied, so that a deleted user does not return', () => {
  const seeded = { type: 'config', resource: 'broker', name: '__seeded_users', key: 'line', value: '' } as const
  const records = new RecordCodec().encodeAll([{ type: 'cluster', clusterId: 'old' }, seeded])
  const plan = planRestore({ records, brokerIds: [1], seed: 'a' })
  expect(plan.records).toContainEqual(seeded)
  expect(plan.droppedSettings).toEqual([])
})
