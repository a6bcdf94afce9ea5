// How long compaction keeps tombstones and markers for a replica that does not fetch.
import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import { replicationLines } from '../../../src/observability/logs/replication.ts'
import { bindPurgeHolds } from '../../../src/observability/metrics/storage.ts'
import { IsrTracker, type ReplicaRoles } from '../../../src/replica/isr-tracker.ts'
import { Replication, type ReplicationOptions } from '../../../src/replica/replication/replication.ts'
import { PURGED_OFFSET_VERSION } from '../../../src/rpc/table.ts'
import { capturedLog } from '../../observability/captured-log.ts'
import { CompactedPartition } from './compacted-partition.ts'
import { hostOf, ManualClock, rolesOf, TOPIC_ID } from './replicas.ts'

const WAIT_MS = 60_000
const PRODUCER = 7

function limited(): CompactedPartition {
  const partition = new CompactedPartition()
  partition.purgeWaitMsMax = WAIT_MS
  return partition
}

test('a replica that is down holds a tombstone until the limit, as the metric shows, and then resyncs', async () => {
  const partition = limited()
  const metrics = createBrokerMetrics(partition.clock)
  bindPurgeHolds(metrics, () => [partition.leadership])
  const heldSeconds = (): number => (metrics.collect(), metrics.cells.compactionPurgeHeld.child('3').value)
  await partition.write('deleted', 'old')
  await partition.fetch(3)
  await partition.write('deleted', null)
  partition.wait(WAIT_MS)
  await partition.purge(1, [2])
  expect([partition.records(1), heldSeconds()]).toEqual([['deleted=null'], 60])
  partition.wait(1)
  for (const id of [1, 2]) await partition.purge(id, [2])
  expect([partition.records(1), partition.records(2), heldSeconds()]).toEqual([[], [], 0])
  await partition.fetch(3)
  expect([partition.events, partition.view(3)]).toEqual([['resynced 3'], {}])
})

test('a replica that returns does not remove a value and its tombstone in the same round', async () => {
  const partition = new CompactedPartition()
  await partition.write('deleted', 'old')
  await partition.fetch(3)
  await partition.write('deleted', null)
  await partition.purge(1, [2])
  for (const id of [3, 3]) await partition.fetch(id)
  expect(partition.records(3)).toEqual(['deleted=old', 'deleted=null'])
  await partition.compact(3)
  expect(partition.records(3)).toEqual(['deleted=null'])
  await partition.purge(3, [2, 3])
  expect(partition.records(3)).toEqual([])
})

/** Broker 3 has copied a transaction's record but not its marker, and both are below the leader's purged offset. */
async function halfCopied(): Promise<CompactedPartition> {
  const partition = limited()
  partition.assign([1])
  await partition.write('key', 'first', PRODUCER)
  await partition.endTransaction(PRODUCER, true)
  await partition.write('deleted', null)
  await partition.purge(1, [])
  partition.assign([1, 3])
  await partition.fetch(3, 1)
  return partition
}

test('a half-copied replica holds them beyond the limit, because it would not notice their removal', async () => {
  const partition = await halfCopied()
  partition.wait(2 * WAIT_MS)
  await partition.write('key', 'second', PRODUCER + 1)
  await partition.endTransaction(PRODUCER + 1, true)
  // The producer's last batch stays, and its marker with it, until the producer expires.
  partition.node(1).replica.log.expireProducers(Number.MAX_SAFE_INTEGER)
  await partition.purge(1, [])
  await partition.fetch(3)
  const { lastStableOffset, log } = partition.node(3).replica
  expect([partition.view(3), lastStableOffset]).toEqual([{ key: 'second' }, log.logEndOffset])
})

test('a half-copied replica that restarts logs why it starts over, and what to do', async () => {
  const partition = await halfCopied()
  const { log, lines } = capturedLog()
  partition.onResync = (...of) => replicationLines(log, new RepeatedLines(partition.clock)).resynced?.(...of)
  partition.restart(3)
  await partition.fetch(3)
  expect(lines.map(({ message }) => message)).toEqual([expect.stringMatching(/starts its copy.*again.*avoid restarts/)])
})

test.each<[string, ReplicaRoles, boolean, number]>([
  ['cannot be elected', rolesOf([1]), false, 10],
  ['is in the ISR', rolesOf([1, 2]), false, 0],
  ['is in the ELR', { ...rolesOf([1]), eligible: [2] }, false, 0],
  ['may have what its corrupt leader lacks', rolesOf([1]), true, 0]
])('the purge limit after the wait, with a follower that %s', (_, roles, needsRepair, limit) => {
  const clock = new ManualClock()
  const host = hostOf(clock, { purgeWaitMsMax: () => WAIT_MS })
  const tracker = new IsrTracker(roles, { host, topicId: TOPIC_ID, index: 0, startOffset: 0, onChange() {} })
  clock.advance(2 * WAIT_MS)
  tracker.tick({ logEndOffset: 10, highWatermark: 10, needsRepair })
  expect(tracker.replicatedOffset(10)).toBe(limit)
})

test.each([
  [PURGED_OFFSET_VERSION, WAIT_MS, WAIT_MS],
  [PURGED_OFFSET_VERSION, -1, Number.POSITIVE_INFINITY],
  [PURGED_OFFSET_VERSION - 1, WAIT_MS, Number.POSITIVE_INFINITY]
])('at protocol version %i, the setting %i gives a wait of %d', (version, purgeWaitMsMax, waitMs) => {
  const cluster = { protocolVersion: () => version }
  const options = { clock: new ManualClock(), cluster, limits: () => ({ purgeWaitMsMax }) }
  expect(new Replication(options as unknown as ReplicationOptions).purgeWaitMsMax()).toBe(waitMs)
})
