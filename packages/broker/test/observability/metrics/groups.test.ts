import { createBrokerMetrics, OVERFLOW_LABEL } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { GroupTimelines } from '../../../src/coordinator/group/timeline.ts'
import { bindGroups } from '../../../src/observability/metrics/coordinators.ts'
import { capturedLog } from '../captured-log.ts'
import { ManualClock } from '../manual-clock.ts'

const MEMBER = { memberId: 'm', instanceId: null, clientId: 'c' }

function setup() {
  const metrics = createBrokerMetrics()
  const timelines = new GroupTimelines()
  const { log, lines } = capturedLog()
  const reporter = bindGroups({ metrics, log, timelines, clock: new ManualClock() })
  return { cells: metrics.cells, timelines, lines, reporter }
}

test('group events reach the metrics, the timeline and the log', () => {
  const { cells, timelines, lines, reporter } = setup()
  reporter.member('g', 'joined', MEMBER)
  const expirations = [...cells.consumerGroupHeartbeatExpirations.children()]
  expect(expirations.map(({ labels, cell }) => [labels['group'], cell.value])).toEqual([['g', 0]])
  reporter.rebalanceStarted('g', 1, 'member_joined')
  reporter.rebalanceEnded('g', 1, { reason: 'member_joined', tookMs: 1_500 })
  reporter.member('g', 'expired', MEMBER)
  reporter.offsetsCommitted('g', 3)
  reporter.offsetsExpired(2)
  expect(cells.consumerGroupRebalances.child('g', 'member_joined').value).toBe(1)
  const { count, sum } = cells.consumerGroupRebalance.child('member_joined')
  expect([count, sum]).toEqual([1, 1.5])
  expect(cells.consumerGroupHeartbeatExpirations.child('g').value).toBe(1)
  expect(cells.consumerGroupOffsetCommits.child('g').value).toBe(3)
  expect(cells.offsetExpirations.value).toBe(2)
  const kinds = ['joined', 'rebalance-started', 'rebalance-ended', 'expired']
  expect(timelines.eventsOf('g').map(({ kind }) => kind)).toEqual(kinds)
  expect(lines.length).toBe(5)
})

test('the counts of a deleted group move to __other__, and its series are removed', () => {
  const { cells, timelines, reporter } = setup()
  for (const group of ['gone', 'stays']) {
    for (const reason of ['member_joined', 'member_left'] as const) reporter.rebalanceStarted(group, 1, reason)
    reporter.offsetsCommitted(group, 3)
    reporter.member(group, 'expired', MEMBER)
  }
  reporter.groupDeleted('gone')
  expect(timelines.eventsOf('gone')).toEqual([])
  const { consumerGroupRebalances, consumerGroupOffsetCommits, consumerGroupHeartbeatExpirations } = cells
  const counts = [consumerGroupRebalances, consumerGroupOffsetCommits, consumerGroupHeartbeatExpirations].map(family =>
    [...family.children()].map(({ labels, cell }) => [labels['group'], cell.value])
  )
  expect(counts).toEqual([
    [
      ['stays', 1],
      ['stays', 1],
      [OVERFLOW_LABEL, 2]
    ],
    [
      ['stays', 3],
      [OVERFLOW_LABEL, 3]
    ],
    [
      ['stays', 1],
      [OVERFLOW_LABEL, 1]
    ]
  ])
})

test('the rebalance counter has series for as many groups as the other counters', () => {
  const { cells, reporter } = setup()
  const reasons = ['member_joined', 'member_left', 'member_expired', 'sync_timeout', 'topics_changed'] as const
  for (let i = 0; i < 500; i++) for (const reason of reasons) reporter.rebalanceStarted(`g${i}`, 1, reason)
  expect(cells.consumerGroupRebalances.droppedCount).toBe(0)
})
