import { Errors } from '@streambus/protocol'
import { expect, test } from 'vitest'
import type { ControllerEvent } from '../../src/controller/controller-reporter.ts'
import { changeViolation } from '../../src/controller/partition-invariants.ts'
import { ProposalRefused } from '../../src/controller/quorum/metadata-stream.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'
import type { MetadataRecord } from '../../src/metadata/records.ts'
import { openTopic } from './one-topic.ts'

const LED = { index: 0, leader: 1, leaderEpoch: 4, partitionEpoch: 7, replicas: [1, 2, 3], isr: [1, 2] }
const OFFLINE = { ...LED, leader: -1, isr: [], eligible: [2] }
const MOVING = { ...LED, replicas: [1, 2, 3, 4], adding: [4], removing: [3] }
const THIRD_LEADS = { leader: 3, leaderEpoch: 5, isr: [3], eligible: [] }

type Row = readonly [string, PartitionImage, Partial<PartitionImage>, ControllerEvent, RegExp | null]

test.each<Row>([
  ['dropping the last eligible replica', OFFLINE, { replicas: [1, 3], eligible: [] }, 'reassign', /last complete/],
  ['emptying the ISR', LED, { leader: -1, leaderEpoch: 5, isr: [] }, 'recover_leaders', /last complete/],
  ['a leader without committed records', OFFLINE, THIRD_LEADS, 'elect_leaders', /broker 3 may lack/],
  ['the same without a leader to vouch for it', OFFLINE, THIRD_LEADS, 'alter_in_sync', /broker 3 may lack/],
  ['the same as an unclean election', OFFLINE, { ...THIRD_LEADS, uncleanEpoch: 5 }, 'elect_leaders', null],
  ['the same after an earlier unclean election', { ...OFFLINE, uncleanEpoch: 2 }, THIRD_LEADS, 'reassign', /may lack/],
  ['the same after comparing logs', OFFLINE, THIRD_LEADS, 'recover_leaders', null],
  ['an ISR expansion by the leader', LED, { isr: [1, 2, 3] }, 'alter_in_sync', null],
  ['an ISR expansion by another command', LED, { isr: [1, 2, 3] }, 'change_broker', /broker 3 may lack/],
  ['an eligible replica from outside the ISR', LED, { isr: [1], eligible: [3] }, 'change_broker', /broker 3 may lack/],
  ['a shrink below the minimum ISR', LED, { replicas: [1, 3], isr: [1] }, 'reassign', /minimum is 2/],
  ['a shrink to one replica', LED, { replicas: [1], isr: [1] }, 'reassign', null],
  ['cancelling below the minimum', { ...MOVING, isr: [1, 4] }, { ...LED, isr: [1], adding: [] }, 'reassign', /minimum/],
  ['cancelling a lagging replica', { ...MOVING, isr: [1] }, { ...LED, isr: [1], adding: [] }, 'reassign', null],
  ['a leader outside the ISR', LED, { leader: 3, leaderEpoch: 5 }, 'elect_leaders', /not in the ISR/],
  ['an ISR member that is no replica', LED, { isr: [1, 9] }, 'alter_in_sync', /broker 9 is not/],
  ['a new leader in the old epoch', LED, { leader: 2 }, 'elect_leaders', /new leader epoch/],
  ['a stale record', LED, { partitionEpoch: 6 }, 'assign_directories', /epoch decreases/]
])('%s', (...row) => {
  const [, before, change, event, expected] = row
  const reason = changeViolation(before, { ...before, partitionEpoch: 8, ...change }, { event, minInSync: 2 })
  expect(reason).toEqual(expected === null ? null : expect.stringMatching(expected))
})

test('the queue rejects an unsafe batch as a whole, reports it, and runs the next command', async () => {
  const { queue, store, topic, partition, violations, reassign } = await openTopic([1])
  const record = { type: 'partition', topicId: topic().id, ...partition() } as const
  const safe: MetadataRecord = { type: 'producer-ids', next: 5 }
  const propose = (records: readonly MetadataRecord[]) =>
    queue.run(
      'alter_acls',
      () => ({ records, respond: () => 0 }),
      ({ errorCode }) => errorCode
    )
  const { knownIndex } = store
  const replaced = { ...record, replicas: [2], isr: [2], leader: 2, leaderEpoch: 1 }
  for (const unsafe of [replaced, { ...record, topicId: 'unknown' }, { ...record, index: 2 }]) {
    expect(await propose([safe, unsafe])).toBe(Errors.POLICY_VIOLATION.code)
  }
  // Simulates records forwarded by another broker. Callers handle this error without exiting.
  const forwarded = queue.run('alter_acls', () => ({ records: [replaced], respond: () => true }))
  await expect(forwarded).rejects.toBeInstanceOf(ProposalRefused)
  expect([store.knownIndex, violations.length]).toEqual([knownIndex, 4])
  expect(await reassign([1, 2])).toBe('NONE')
})
