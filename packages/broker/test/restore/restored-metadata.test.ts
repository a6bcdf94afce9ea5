import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { CLEANUP_PAUSE } from '../../src/config/cleanup-pause.ts'
import { INITIAL_BALANCE } from '../../src/metadata/balance-state.ts'
import { MetadataState } from '../../src/metadata/image.ts'
import { chunksOf, type MetadataRecord, RecordCodec } from '../../src/metadata/records.ts'
import { mayHaveDiverged, type RemoteLog } from '../../src/metadata/remote-table.ts'
import { planRestore, type RestorePlan } from '../../src/restore/restored-metadata.ts'

const BROKERS = [1, 2, 3, 4, 5]

function backupOf(placement: readonly (readonly number[])[], ...others: MetadataRecord[]): Buffer {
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
    { type: 'producer-ids', next: 1_000 },
    ...others
  ])
}

test('every partition keeps as many replicas as fit, on brokers of the new cluster', async () => {
  const placements = fc.array(fc.shuffledSubarray(BROKERS, { minLength: 1 }), { minLength: 1 })
  await fc.assert(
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

test.each([
  [{ isPending: true, throttleFactor: 4 }, BROKERS, true],
  [{ leavingIds: [5] }, BROKERS, true],
  [{ isPending: true, leavingIds: [1] }, [1, 2], false],
  [{}, BROKERS, false]
])('balancing state %j, restored to brokers %j, starts a round: %s', (balance, brokerIds, isPending) => {
  const records = backupOf([[1]], { type: 'balance', ...INITIAL_BALANCE, ...balance })
  expect(stateOf(planRestore({ records, brokerIds, seed: 'a' })).balance).toEqual({ ...INITIAL_BALANCE, isPending })
})

test('applied lines of scram.users.file stay applied, so that a deleted user does not return', () => {
  const seeded = { type: 'config', resource: 'broker', name: '__seeded_users', key: 'line', value: '' } as const
  const records = new RecordCodec().encodeAll([{ type: 'cluster', clusterId: 'old' }, seeded])
  const plan = planRestore({ records, brokerIds: [1], seed: 'a' })
  expect(plan.records).toContainEqual(seeded)
  expect(plan.droppedSettings).toEqual([])
})

function tieredBackup(segmentCount: number): Buffer {
  const sizes = { nonce: 1, sizeBytes: 9, indexBytes: 9, maxTimestampMs: 0, lastEpoch: 7 }
  const added = Array.from({ length: segmentCount }, (_, at) => {
    return { baseOffset: at, endOffset: at + 1, sequence: at, ...sizes, ...(at === 0 && { origin: 's3://first' }) }
  })
  const roles = { leader: 1, leaderEpoch: 7, partitionEpoch: 9, uncleanEpoch: 7, replicas: [1], isr: [1] }
  const bounds = { startOffset: 0, endOffset: segmentCount, sequence: segmentCount, leaderEpoch: 7 }
  return new RecordCodec().encodeAll([
    { type: 'topic', name: 'orders', id: 'id' },
    { type: 'partition', topicId: 'id', index: 0, ...roles },
    { type: 'config', resource: 'topic', name: 'orders', key: 'remote.storage.enable', value: 'true' },
    { type: 'remote-store', storeId: 'old' },
    { type: 'remote-log', topicId: 'id', index: 0, ...bounds, added }
  ])
}

function stateOf({ records }: RestorePlan): MetadataState {
  const state = new MetadataState()
  state.restore(records)
  return state
}

test('remote segments get an origin before any they have, and neither the claim nor a divergence is restored', () => {
  const state = stateOf(planRestore({ records: tieredBackup(2), brokerIds: [1], seed: 'a', origin: 's3://second' }))
  const log = state.remote.logOf('id', 0) as RemoteLog
  expect(log.segments.map(({ origin }) => origin)).toEqual(['s3://second s3://first', 's3://second'])
  expect(state.remote.store).toBeNull()
  expect(mayHaveDiverged(log, state.topicById('id')?.partitions[0]?.uncleanEpoch)).toBe(false)
  expect([...state.configsOf('topic', 'orders').keys()]).toEqual(['remote.storage.enable', CLEANUP_PAUSE])
})

test('a backup with all records is restored without tiering, so that retention does not wait for a store', () => {
  const plan = planRestore({ records: tieredBackup(2), brokerIds: [1], seed: 'a' })
  expect([...stateOf(plan).remote.records()]).toEqual([])
  expect([...stateOf(plan).configsOf('topic', 'orders').keys()]).toEqual([CLEANUP_PAUSE])
  expect(plan.untieredTopics).toEqual(['orders'])
})

test('many remote segments do not make a Raft entry large', () => {
  const plan = planRestore({ records: tieredBackup(10_000), brokerIds: [1], seed: 'a', origin: 's3://second' })
  const pieces = [...chunksOf(plan.records)]
  expect(Math.max(...pieces.map(piece => new RecordCodec().encodeAll(piece).length))).toBeLessThan(256 * 1024)
  expect(stateOf({ ...plan, records: pieces.flat() }).remote.logOf('id', 0)?.segments).toHaveLength(10_000)
})
