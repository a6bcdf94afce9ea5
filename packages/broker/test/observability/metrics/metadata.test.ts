import { createBrokerMetrics } from '@streambus/metrics'
import { SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { ManualClock as VirtualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { countPartitions, countReplicas } from '../../../src/cluster-view/replica-counts.ts'
import { bindMetadata, bindMetadataLog, bindQuorum, bindReplicas } from '../../../src/observability/metrics/cluster.ts'
import { bindLogState } from '../../../src/observability/metrics/storage.ts'
import { capturedLog } from '../captured-log.ts'
import { FakeBrokerView } from '../fake-broker-view.ts'

test('elections and snapshots are counted, and a snapshot that lacks disk space is logged', () => {
  const metrics = createBrokerMetrics()
  const { cells } = metrics
  const { log, lines } = capturedLog()
  const reporter = bindQuorum(metrics, log)
  reporter.elected()
  reporter.electionLost('lost')
  reporter.leaderChanged(1_500, { nodeId: 2, term: 7 })
  reporter.snapshot('write', 250, 4_096)
  reporter.snapshotFailed(new Error('ENOSPC'))
  expect(cells.raftElections.child('metadata', 'won').value).toBe(1)
  expect(cells.raftElections.child('metadata', 'lost').value).toBe(1)
  expect(cells.raftLeaderChanges.child('metadata').value).toBe(1)
  expect(cells.raftElectionDuration.child('metadata').sum).toBe(1.5)
  expect(cells.raftSnapshots.child('metadata', 'write').value).toBe(1)
  expect(cells.raftSnapshotDuration.child('metadata', 'write').sum).toBe(0.25)
  expect(cells.raftSnapshotSize.child('metadata', 'write').value).toBe(4_096)
  expect(lines).toMatchObject([
    { level: 'info', fields: { event: 'controller_elected', node_id: 2, term: 7 } },
    { level: 'error', fields: { event: 'metadata_snapshot_failed' } }
  ])
})

test('reports the last, committed and applied index of the metadata log', () => {
  const metrics = createBrokerMetrics()
  const { cells } = metrics
  const view = new FakeBrokerView()
  view.currentCluster = {
    ...view.currentCluster,
    brokers: [1, 2, 3].map(id => ({ id, host: 'h', port: 1, rack: null, isFenced: id === 3 }))
  }
  const reporter = bindMetadata(metrics, view)
  metrics.collect()
  expect([cells.brokers.child('active').value, cells.brokers.child('fenced').value]).toEqual([2, 1])
  expect([cells.metadataOffset.value, cells.metadataLagRecords.value]).toEqual([40, 1])
  expect(cells.metadataLagSeconds.value).toBe(0.25)
  expect(cells.raftUncommitted.child('metadata').value).toBe(2)
  expect(cells.raftState.child('metadata', 'leader').value).toBe(1)
  expect(cells.raftState.child('metadata', 'follower').value).toBe(0)
  expect([cells.raftUnapplied.child('metadata').value, cells.raftProposalsPending.child('metadata').value]).toEqual([
    1, 1
  ])
  expect(cells.raftLogEntries.child('metadata').value).toBe(44)
  reporter.committed(12)
  reporter.applied(3)
  reporter.failed(false)
  // The next controller executes the command that this one could not.
  reporter.failed(true)
  expect(cells.raftCommit.child('metadata').sum).toBeCloseTo(0.012)
  expect(cells.raftApply.child('metadata').sum).toBeCloseTo(0.003)
  expect(cells.raftProposals.child('metadata', 'committed').value).toBe(1)
  expect([cells.metadataErrors.value, cells.raftProposals.child('metadata', 'failed').value]).toEqual([1, 2])
  reporter.elected('unclean', 500)
  reporter.elected('preferred', null)
  expect([cells.leaderElections.child('unclean').value, cells.leaderElections.child('preferred').value]).toEqual([1, 1])
  expect([cells.leaderElectionDuration.count, cells.leaderElectionDuration.sum]).toEqual([1, 0.5])
})

test('controller commands report their queue time and processing time by type', () => {
  const metrics = createBrokerMetrics()
  const { controllerQueueSize, controllerEventQueue, controllerEventProcessing } = metrics.cells
  const reporter = bindMetadata(metrics, new FakeBrokerView())
  reporter.queued()
  reporter.queued()
  expect(controllerQueueSize.value).toBe(2)
  reporter.began('create_topics', 40)
  reporter.ended('create_topics', 10)
  expect(controllerQueueSize.value).toBe(1)
  expect(controllerEventQueue.child('create_topics').sum).toBe(0.04)
  expect(controllerEventProcessing.child('create_topics').sum).toBe(0.01)
  expect([controllerEventQueue.size, controllerEventProcessing.size]).toEqual([19, 19])
})

test('the metadata log reports to both the log metrics and the Raft metrics', () => {
  const metrics = createBrokerMetrics()
  const events: string[] = []
  const reporter = bindMetadataLog(metrics, {
    ...SILENT_LOG_REPORTER,
    appended: records => void events.push(`appended ${records}`),
    flushed: (_ms, trigger) => void events.push(`flushed for ${trigger}`)
  })
  reporter.appended(3, 100, 2)
  reporter.flushed(5, 'append')
  expect(events).toEqual(['appended 3', 'flushed for append'])
  expect(metrics.cells.raftAppend.child('metadata').sum).toBeCloseTo(0.002)
  expect(metrics.cells.raftFsync.child('metadata').sum).toBeCloseTo(0.005)
})

test('replica counts follow the metadata and the min.insync.replicas of each topic', () => {
  const partition = { index: 0, leaderEpoch: 0, leader: 1, replicas: [1, 2, 3], isr: [1, 2, 3] }
  const topics = [
    { name: 'whole', partitions: [partition] },
    { name: 'single', partitions: [{ ...partition, replicas: [1], isr: [1] }] },
    { name: 'behind', partitions: [{ ...partition, isr: [1, 2] }] },
    { name: 'lost', partitions: [{ ...partition, isr: [1] }] },
    { name: 'elsewhere', partitions: [{ ...partition, leader: 2, isr: [2] }] },
    { name: 'taken over', partitions: [{ ...partition, replicas: [2, 1], isr: [1, 2] }] },
    { name: 'offline', partitions: [partition] },
    { name: 'offline elsewhere', partitions: [{ ...partition, leader: 2, replicas: [2, 1], isr: [2] }] },
    { name: 'leaderless', partitions: [{ ...partition, leader: -1, replicas: [3], isr: [3] }] }
  ]
  const minInsyncReplicas = (name: string): number => (name === 'single' ? 1 : 2)
  const partitions = {
    find: (name: string) =>
      name.startsWith('offline') ? undefined : { settings: { minInsyncReplicas: minInsyncReplicas(name) } },
    offline: () => ['offline', 'offline elsewhere'].map(topic => ({ topic, index: 0 })),
    corruptPartitions: () => [
      { replica: { corruption: new Error('CRC') } },
      { replica: { corruption: null } },
      { replica: null }
    ]
  }
  const countsOf = (isController: boolean) =>
    countReplicas(topics as never, partitions as never, { nodeId: 1, isController })
  // A leaderless partition is counted once in the cluster, and a corrupt follower does not make a partition offline.
  expect([countsOf(false).offline, countsOf(true).offline]).toEqual([1, 2])
  const observer = { nodeId: 1, isController: false, minInSyncOf: () => null }
  expect(countPartitions(topics as never, partitions as never, observer)).toEqual({
    total: 9,
    offline: 2,
    underReplicated: 4,
    underMinIsr: 2
  })
  const counts = countsOf(false)
  expect(counts).toMatchObject({
    led: 5,
    underReplicated: 2,
    underMinIsr: 1,
    atMinIsr: 2,
    preferred: 6,
    preferredLed: 5,
    behind: 2
  })
  const metrics = createBrokerMetrics()
  const view = new FakeBrokerView()
  view.currentReplicas = counts
  view.currentOffline = [{ topic: 'x', index: 0 }]
  bindReplicas(metrics, view)
  metrics.collect()
  expect(metrics.cells.offlinePartitions.value).toBe(1)
  const { underReplicated, underMinIsr, atMinIsr, offlineReplicas, preferredLeaderImbalance } = metrics.cells
  expect([underReplicated.value, underMinIsr.value, atMinIsr.value, offlineReplicas.value]).toEqual([2, 1, 2, 2])
  expect(preferredLeaderImbalance.value).toBeCloseTo(1 / 6)
})

test('reports the number of unflushed records and the age of the oldest', () => {
  const metrics = createBrokerMetrics()
  const clock = new VirtualClock()
  clock.advance(5_000)
  const log = { logEndOffset: 10, durableEndOffset: 10, unsyncedSinceMs: -1, producerCount: 2 }
  let logs = [
    log,
    { ...log, logEndOffset: 14, unsyncedSinceMs: 4_000 },
    { ...log, logEndOffset: 11, unsyncedSinceMs: 4_500 }
  ]
  bindLogState(metrics, { logs: () => logs, openFiles: () => 7 }, clock)
  metrics.collect()
  const { unflushedMessages, unflushedOldest, producerIds, openSegmentFiles } = metrics.cells
  expect([unflushedMessages.value, unflushedOldest.value]).toEqual([5, 1])
  expect([producerIds.value, openSegmentFiles.value]).toEqual([6, 7])
  logs = [log]
  metrics.collect()
  expect([unflushedMessages.value, unflushedOldest.value]).toEqual([0, 0])
})

test('a broker lags for a replica outside the ISR, unless the partition is offline or the replica is being added', () => {
  const states = [
    { index: 0, leader: 1, replicas: [1, 2, 3], isr: [1], adding: [3] },
    { index: 1, leader: -1, replicas: [4, 5], isr: [4] }
  ]
  const partitions = { find: () => undefined, offline: () => [], corruptPartitions: () => [] }
  const topics = [{ name: 'orders', partitions: states }]
  const counts = countReplicas(topics as never, partitions as never, { nodeId: 1, isController: false })
  expect([...counts.laggingBrokers]).toEqual([2])
})
