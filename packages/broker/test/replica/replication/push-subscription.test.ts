// The follower's side of a push stream, against a leader that the test plays.
import { MemoryDisk } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import { FollowerFetchState } from '../../../src/replica/replication/follower-fetch-state.ts'
import { PushSubscription } from '../../../src/replica/replication/push-subscription.ts'
import { TOPIC_DEFAULTS } from '../../bare-broker.ts'
import { batchAt, ManualClock, NO_EVENTS, reopenReplica } from './replicas.ts'

test('a follower whose fsync is stalled ends the stream instead of rolling a segment', () => {
  const disk = new MemoryDisk({ syncs: 'manual' })
  const replica = reopenReplica(disk, new ManualClock(), 0)
  replica.updateSettings({ ...TOPIC_DEFAULTS, log: { ...TOPIC_DEFAULTS.log, segmentBytes: 1_000 } })
  const fetchState = new FollowerFetchState(replica, { leader: 1, leaderEpoch: 1, events: NO_EVENTS, onDurable() {} })
  const connection = { inbound: new Map(), nextStreamId: () => 1, send() {} }
  const onEnd = vi.fn<(hasFailed: boolean) => void>()
  const subscription = new PushSubscription(connection as never, fetchState, {
    sessionId: 1,
    fetchOffset: 0,
    apply: response => fetchState.accept(response),
    onEnd
  })
  const push = (offset: number): void => {
    const offsets = { endOffset: offset + 1, highWatermark: 0, purgeLimit: 0, purgedOffset: 0 }
    subscription.receive({ kind: 'records', streamId: 1, ...offsets, records: batchAt(offset, 'a'.repeat(700)) })
  }
  push(0)
  replica.directory.setStall('an fsync is overdue', null)
  push(1)
  // Only a blocking fsync could have made the first batch durable.
  expect([replica.log.durableEndOffset, replica.log.logEndOffset]).toEqual([0, 1])
  expect(onEnd.mock.calls).toEqual([[false]])
})
