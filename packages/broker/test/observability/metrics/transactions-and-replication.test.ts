import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import type { TransactionState } from '../../../src/coordinator/transaction/transaction-reporter.ts'
import { bindLogLines } from '../../../src/observability/metrics/broker.ts'
import { bindReplication } from '../../../src/observability/metrics/cluster.ts'
import { bindTransactions } from '../../../src/observability/metrics/coordinators.ts'
import type { PeerState } from '../../../src/replica/replication-reporter.ts'

test('transactions by state and by how they ended', () => {
  const metrics = createBrokerMetrics()
  const { cells } = metrics
  const byState = new Map<TransactionState, number>([
    ['Ongoing', 2],
    ['PrepareAbort', 1],
    ['Empty', 4]
  ])
  const reporter = bindTransactions(metrics, () => ({ byState, oldestOpenMs: 1_500, hanging: 1, markersPending: 3 }))
  reporter.started()
  reporter.committed(20)
  reporter.aborted(3_000, 'timeout')
  reporter.markerFailed()
  reporter.phaseEnded('markers', 40)
  reporter.verificationFailed()
  metrics.collect()
  expect([cells.transactionsActive.value, cells.transactionalIds.value]).toEqual([3, 7])
  expect(cells.transactionsByState.child('Empty').value).toBe(4)
  expect([cells.transactionOldestOpen.value, cells.transactionsHanging.value]).toEqual([1.5, 1])
  expect([cells.transactionMarkersPending.value, cells.transactionMarkerErrors.value]).toEqual([3, 1])
  expect([cells.transactionsStarted.value, cells.transactionsCommitted.value]).toEqual([1, 1])
  expect([cells.transactionsAborted.value, cells.transactionAborts.child('timeout').value]).toEqual([1, 1])
  expect(cells.transactionPhase.child('markers').sum).toBeCloseTo(0.04)
  expect(cells.transactionVerificationFailures.value).toBe(1)
  expect([cells.transactionDuration.count, cells.transactionDuration.sum]).toEqual([2, 3.02])
})

test('replica lag is reported for each current peer', () => {
  const metrics = createBrokerMetrics()
  const { cells } = metrics
  const peer: PeerState = { peer: 2, lagMessages: 5, lagMs: 200, pushStreams: 6 }
  let peers = [peer, { ...peer, peer: 3 }]
  const members = [
    { peer: 2, lagEntries: 3, sinceContactMs: 50 },
    { peer: 3, lagEntries: 9, sinceContactMs: null }
  ]
  const reporter = bindReplication(metrics, () => ({ peers, members, reassigning: 4 }))
  reporter.replicated(7)
  reporter.isrShrunk()
  reporter.isrExpanded()
  reporter.isrUpdateFailed()
  reporter.fetchFailed(2, 'NOT_LEADER_OR_FOLLOWER')
  reporter.bytesIn(10, false)
  reporter.bytesIn(3, true)
  reporter.bytesOut(20, true)
  reporter.truncated()
  reporter.quorum.peerResponded(2, 4)
  reporter.quorum.peerSilent(3)
  reporter.quorum.message('vote', 'out')
  reporter.scrub.verified(100)
  reporter.scrub.progressed(0.5, 2_000)
  metrics.collect()
  expect([cells.scrubBytes.value, cells.scrubProgress.value, cells.scrubOverdue.value]).toEqual([100, 0.5, 2])
  expect(cells.replicationLatency.sum).toBeCloseTo(0.007)
  expect([cells.isrShrinks.value, cells.isrExpands.value]).toEqual([1, 1])
  expect(cells.replicaFetchFailures.child('2', 'NOT_LEADER_OR_FOLLOWER').value).toBe(1)
  expect(cells.isrUpdateFailures.value).toBe(1)
  expect([cells.replicationBytesIn.value, cells.reassignmentBytesIn.value]).toEqual([13, 3])
  expect([cells.replicationBytesOut.value, cells.reassignmentBytesOut.value]).toEqual([20, 20])
  expect(cells.logTruncations.value).toBe(1)
  expect(cells.raftPeerRoundTrip.child('metadata', '2').sum).toBe(0.004)
  expect(cells.raftHeartbeatFailures.child('metadata', '3').value).toBe(1)
  expect(cells.raftMessages.child('metadata', 'vote', 'out').value).toBe(1)
  expect(cells.replicaMaxLagSeconds.child('3').value).toBe(0.2)
  const valuesOf = (family: typeof cells.raftPeerLag) =>
    [...family.children()].map(({ labels, cell }) => [labels['peer'], cell.value])
  expect(valuesOf(cells.raftPeerLag)).toEqual([
    ['2', 3],
    ['3', 9]
  ])
  // A peer that has never been in contact has no contact time.
  expect(valuesOf(cells.raftPeerContact)).toEqual([['2', 0.05]])
  expect(cells.reassigningPartitions.value).toBe(4)
  peers = [peer]
  metrics.collect()
  expect(cells.replicaMaxLagMessages.size).toBe(1)
  expect([cells.replicaPushStreams.size, cells.replicaPushStreams.child('2').value]).toEqual([1, 6])
})

test('log lines are counted by level, starting at zero', () => {
  const metrics = createBrokerMetrics()
  const lines = bindLogLines(metrics)
  lines.written('error')
  lines.suppressed()
  expect([...metrics.cells.logMessages.children()].map(({ labels, cell }) => [labels['level'], cell.value])).toEqual([
    ['debug', 0],
    ['info', 0],
    ['warn', 0],
    ['error', 1],
    ['fatal', 0]
  ])
  expect(metrics.cells.logSuppressed.value).toBe(1)
})
