// The leader's side of a push stream, against a follower that the test plays.
import { expect, test, vi } from 'vitest'
import type { IsrHost } from '../../../src/replica/isr-tracker.ts'
import { PUSH_BYTES_MAX, type PushMessage } from '../../../src/replica/replication/push-messages.ts'
import {
  batchAt,
  batchOf,
  fetchFrom,
  followerSessionsFor,
  hostOf,
  Leadership,
  ManualClock,
  newReplica,
  rolesOf,
  sendFetch,
  TOPIC_ID
} from './replicas.ts'

/** The follower has fetched its first record, and the leader appends `laterValues` before the subscription arrives. */
async function subscribe({ partitionMaxBytes = 1 << 20, laterValues = [] as string[], logStartOffset = 0 } = {}) {
  const clock = new ManualClock()
  const { replica } = newReplica(clock, { flushPolicy: 'os' })
  const leadership = new Leadership(replica, 1)
  const alterIsr = vi.fn<IsrHost['alterIsr']>(() => new Promise(() => {}))
  const host = hostOf(clock, { alterIsr })
  leadership.update(rolesOf([1, 2]), host)
  const sessions = followerSessionsFor(clock, leadership)
  const append = (value = 'a'): void => void leadership.appendInternal(batchOf(value))
  for (let offset = 0; offset <= logStartOffset; offset++) append()
  await sendFetch(sessions, [{ ...fetchFrom(logStartOffset), logStartOffset, partitionMaxBytes }])
  for (const value of laterValues) append(value)
  /** The end offset of each pushed message with records, and the end of the stream. */
  const sent: unknown[] = []
  const send = (message: PushMessage): void =>
    void sent.push(message.kind === 'records' ? message.endOffset : message.kind)
  const connection = { peerId: 2, outbound: new Map(), isBackpressured: false, send, sendLater() {} }
  const request = { sessionId: 1, sessionEpoch: 0, topicId: TOPIC_ID, index: 0, logEndOffset: logStartOffset + 1 }
  sessions.subscribe(connection as never, { kind: 'subscribe', streamId: 1, ...request })
  const acknowledge = (offset: number): void => connection.outbound.get(1)?.acknowledge(offset)
  return { clock, replica, leadership, host, alterIsr, sessions, connection, append, acknowledge, sent }
}

test('batches are pushed without a fetch, and committed as they are acknowledged', async () => {
  const { replica, append, acknowledge, sent } = await subscribe({ laterValues: ['b', 'c'] })
  append()
  expect([sent, replica.highWatermark]).toEqual([[3, 4], 0])
  acknowledge(3)
  expect(replica.highWatermark).toBe(3)
})

test('a follower that is far behind fetches', async () => {
  expect((await subscribe({ laterValues: ['b', 'c'.repeat(PUSH_BYTES_MAX)] })).sent).toEqual(['end'])
})

test('the fetch size limits the unacknowledged bytes', async () => {
  const { append, acknowledge, sent } = await subscribe({ partitionMaxBytes: 2 * batchOf('a').length })
  append()
  append()
  acknowledge(2)
  append()
  append()
  expect(sent).toEqual([2, 3, 4, 'end'])
})

test('a follower that always has batches in flight stays in the ISR', async () => {
  const { clock, leadership, alterIsr, append, acknowledge } = await subscribe({ laterValues: ['b', 'c', 'd'] })
  for (let offset = 1; offset < 400; offset++) {
    append()
    acknowledge(offset)
    clock.advance(100)
    leadership.checkFollowers()
  }
  expect(alterIsr).not.toHaveBeenCalled()
})

test.each<[string, (rig: Awaited<ReturnType<typeof subscribe>>) => unknown]>([
  ['a large batch', ({ append }) => append('a'.repeat(PUSH_BYTES_MAX))],
  ['backpressure', ({ connection }) => (connection.isBackpressured = true)],
  ['an import', ({ leadership }) => leadership.appendImported(batchAt(5, 'a'))],
  ['a new log start', ({ leadership, acknowledge }) => [acknowledge(1), leadership.deleteRecordsBefore(1)]],
  ['an acknowledgement of unsent records', ({ acknowledge }) => acknowledge(2)],
  ['a repeated acknowledgement', ({ acknowledge }) => acknowledge(0)],
  [
    'leaving the ISR',
    ({ leadership, host, acknowledge }) => [leadership.update(rolesOf([1], 1, 2), host), acknowledge(1)]
  ],
  ['the end of the leadership', ({ leadership }) => leadership.end('NOT_LEADER_OR_FOLLOWER')],
  ['a fetch', ({ sessions }) => sendFetch(sessions, [fetchFrom(1)], { sessionId: 1, sessionEpoch: 1 })],
  ['a new fetch session', ({ sessions }) => sendFetch(sessions, [])]
])('%s ends the stream', async (_name, act) => {
  const rig = await subscribe()
  await act(rig)
  if (rig.leadership.endedBy === null) rig.append()
  expect([rig.sent, rig.connection.outbound.size]).toEqual([['end'], 0])
})

// A follower's retention can be ahead of the leader's. Its stream then stays open, and no fetch corrects the leader.
test('DeleteRecords waits only for records that the follower still has', async () => {
  const { leadership, acknowledge, sent } = await subscribe({ logStartOffset: 2 })
  const isDeletionAcknowledged = (offset: number): boolean => {
    const committed = vi.fn<() => void>()
    leadership.deleteRecordsBefore(offset)
    leadership.whenLogStartReplicated(Infinity, { committed, failed() {} })
    return committed.mock.calls.length > 0
  }
  acknowledge(3)
  expect([isDeletionAcknowledged(2), sent]).toEqual([true, []])
  expect([isDeletionAcknowledged(3), sent]).toEqual([false, ['end']])
})
