// What a replica reports about its log for an election.
import { expect, test } from 'vitest'
import { reportReplica } from '../../src/replica/log-report.ts'
import { batchAt, newReplica, rolesOf } from './replication/replicas.ts'

test('a log is verified once this process has had it in the ISR, until corruption is found', () => {
  const { replica } = newReplica()
  replica.appendAsFollower(batchAt(0, 'a'), 1)
  const conditionWith = (isr: readonly number[]): string => {
    replica.updateRoles({ ...rolesOf(isr), index: 0 }, 2)
    return reportReplica(replica).condition
  }
  expect([[1], [1, 2], [1]].map(conditionWith)).toEqual(['intact', 'verified', 'verified'])
  replica.markCorrupt(new Error('CRC mismatch'), 1)
  expect(reportReplica(replica).condition).toBe('damaged')
})

test('only a log whose records were all deleted reports their epoch', () => {
  const { replica } = newReplica()
  expect(reportReplica(replica)).not.toHaveProperty('deletedEpoch')
  replica.appendAsFollower(batchAt(0, 'a'), 1)
  expect(reportReplica(replica)).not.toHaveProperty('deletedEpoch')
  replica.updateHighWatermark(1)
  replica.moveLogStart(1)
  expect(reportReplica(replica)).toMatchObject({ lastEpoch: -1, deletedEpoch: 1 })
})
