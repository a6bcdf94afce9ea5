// A deletion that is abandoned during its fsyncs must not take effect at the next restart.
import { runInLockstep } from '@streambus/base/scheduling'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { topicSettings } from '../../src/config/topic.ts'
import type { Replica } from '../../src/replica/replica.ts'
import { BackupHold } from '../../src/tiered/backup/backup-hold.ts'
import { BROKER_DEFAULTS } from '../bare-broker.ts'
import { batchAt, newReplica, reopenReplica, withRoles } from './replication/replicas.ts'

function configure(replica: Replica, configs: Readonly<Record<string, string>>): void {
  const settings = topicSettings(new Map(Object.entries({ 'retention.ms': '-1', ...configs })), BROKER_DEFAULTS)
  replica.updateSettings({ ...settings, log: { ...settings.log, segmentBytes: 100 } })
}

/** A replica with three segments of one record each. */
function setUp(configs: Readonly<Record<string, string>>) {
  const clock = new ManualClock()
  const { disk, replica } = newReplica(clock)
  configure(withRoles(replica, { isSoleReplica: false }), configs)
  for (const offset of [0, 1, 2]) replica.appendAsFollower(batchAt(offset, 'x'), 1)
  replica.updateHighWatermark(3)
  const startsAroundRestart = (): number[] => {
    disk.crash()
    return [replica.log.logStartOffset, reopenReplica(disk, clock, 0).log.logStartOffset]
  }
  return { clock, replica, startsAroundRestart }
}

test.for<[string, number, (replica: Replica) => void]>([
  ['nothing changes', 2, () => {}],
  ['retention is raised', 0, replica => configure(replica, {})],
  ['tiering is enabled', 0, replica => configure(replica, { 'retention.bytes': '1', 'remote.storage.enable': 'true' })],
  ['a backup holds the log', 1, replica => BackupHold.set('attempt', replica, 1)]
])('if %s during the fsyncs of retention, the log starts at %i, also after a restart', async ([, offset, change]) => {
  const { replica, startsAroundRestart } = setUp({ 'retention.bytes': '1' })
  for (const fsync of replica.applyRetention(0)) {
    change(replica)
    await fsync?.()
  }
  expect(startsAroundRestart()).toEqual([offset, offset])
})

test('the next retention check reverts a log start that a follower or DeleteRecords has only stored', async () => {
  const { clock, replica, startsAroundRestart } = setUp({})
  await runInLockstep(clock, [replica.prepareLogStart(2)])
  await runInLockstep(clock, [replica.applyRetention(0)])
  expect(startsAroundRestart()).toEqual([0, 0])
})
