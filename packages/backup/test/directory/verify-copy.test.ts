import fs from 'node:fs'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { verifyLogDirs } from '../../src/directory/copy-logs.ts'
import { openOfflineLog } from '../../src/offline-log.ts'

test('a producer snapshot below the first segment, which retention has left, does not make the next one corrupt', async () => {
  const root = tempDir('check-copy')
  onTestFinished(() => root.remove())
  const directory = `${root.path}/orders-0`
  const log = openOfflineLog({ disk: nodeDisk, clock: nodeClock, directory, segmentBytes: 1_024 })
  const builder = new RecordBatchBuilder().append({ key: null, value: Buffer.alloc(700), headers: [], timestamp: 1 })
  for (const id of [0, 1, 2]) {
    const batch = builder.build({ baseOffset: id, leaderEpoch: 0, producerId: id, producerEpoch: 0, baseSequence: 0 })
    log.appendAsFollower(batch, 0, () => {})
  }
  const older = `${directory}/${'1'.padStart(20, '0')}.snapshot`
  const snapshot = fs.readFileSync(older)
  log.deleteRecordsBefore(2)
  log.applyRetention(2)
  log.closeUnclean()
  fs.writeFileSync(older, snapshot)
  expect(await verifyLogDirs([root.path], () => {})).toEqual([])
})
