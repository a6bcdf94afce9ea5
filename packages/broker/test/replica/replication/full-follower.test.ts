import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { Replication } from '../../../src/replica/replication/replication.ts'
import { strictTasks } from '../../strict-tasks.ts'
import { SILENT_REPLICATION_REPORTER } from './silent-reporter.ts'

test('a follower whose disk is full leaves the ISR quickly, unless the disk of the leader is full too', () => {
  const full = new Set<number>()
  const unused = () => expect.fail('nothing is replicated')
  const clock = new ManualClock()
  const replication = new Replication({
    nodeId: 1,
    clock,
    tasks: strictTasks(clock),
    firstSessionId: 1,
    limits: () => ({ lagMsMax: 30_000, sessionTimeoutMs: 1_000, responseBytesMax: 1, partitionBytesMax: 1 }),
    cluster: {
      brokerEpoch: () => 1,
      link: unused,
      isEligible: unused,
      alterIsr: unused,
      isUpToDate: unused,
      disks: { isFull: brokerId => full.has(brokerId), report: unused }
    },
    reporter: SILENT_REPLICATION_REPORTER,
    events: { truncated() {}, committedDivergence() {}, invalidBatch() {}, unreadable() {}, corrupt() {} }
  })
  expect(replication.lagMsMax(2)).toBe(30_000)
  full.add(2)
  expect([replication.lagMsMax(2), replication.lagMsMax(3)]).toEqual([500, 30_000])
  full.add(1)
  expect(replication.lagMsMax(2)).toBe(30_000)
})
