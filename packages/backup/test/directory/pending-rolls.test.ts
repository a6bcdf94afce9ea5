import fs from 'node:fs'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import { RecordBatchBuilder, summaryOfBuilt } from '@streambus/protocol/records'
import { FsyncQueue, LOG_CONFIG_DEFAULTS, Log, logFileName, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { backupBroker } from '../../src/directory/backup-broker.ts'
import { PartitionMirror } from '../../src/directory/partition-mirror.ts'
import { openOfflineLog } from '../../src/offline-log.ts'

/** Leaves a log as a killed broker would: one batch per leader epoch, the last two in pending segments. */
function logWithPendingRolls(): { root: string; directory: string } {
  const root = tempDir('pending-rolls')
  onTestFinished(() => root.remove())
  const directory = `${root.path}/data/orders-0`
  const log = Log.open({
    disk: nodeDisk,
    clock: nodeClock,
    directory,
    config: { ...LOG_CONFIG_DEFAULTS, segmentBytes: 1_024 },
    reporter: SILENT_LOG_REPORTER,
    fsyncQueue: new FsyncQueue(),
    cleanStart: false,
    onFatal() {}
  })
  for (const leaderEpoch of [0, 1, 2]) {
    const record = { key: null, value: Buffer.alloc(700), headers: [], timestamp: nodeClock.wallMs() }
    const batch = new RecordBatchBuilder().append(record).build()
    log.append(batch, 0, batch.length, summaryOfBuilt(batch), { leaderEpoch, origin: 'client' })
  }
  log.closeUnclean()
  expect(fs.readdirSync(directory).filter(name => name.endsWith('.log.roll.tmp'))).toHaveLength(2)
  return { root: root.path, directory }
}

/** Backs the log up, and returns the leader epoch of each record in the backup. */
async function backedUpEpochs(root: string): Promise<number[]> {
  const { damage } = await backupBroker([`${root}/data`], {
    target: `${root}/backup`,
    shouldVerify: true,
    clock: nodeClock,
    withProgress: run => run(() => {}),
    metadata: { readRemote: async () => null, withOrigin: logs => logs, urlsOf: () => [] }
  })
  const directory = `${root}/backup/log-dir-0/orders-0`
  // `topic restore` reads only segments with final names.
  expect([damage, fs.readdirSync(directory).filter(name => name.endsWith('.tmp'))]).toEqual([[], []])
  const log = openOfflineLog({ disk: nodeDisk, clock: nodeClock, directory })
  onTestFinished(() => log.closeUnclean())
  return Array.from({ length: log.logEndOffset }, (_, offset) => log.epochOf(offset))
}

test('a backup has the records of pending segments', async () => {
  expect(await backedUpEpochs(logWithPendingRolls().root)).toEqual([0, 1, 2])
})

test('a backup drops a pending segment that follows records which a power loss has dropped', async () => {
  const { root, directory } = logWithPendingRolls()
  fs.truncateSync(`${directory}/${logFileName(1, 'log')}.roll.tmp`)
  expect(await backedUpEpochs(root)).toEqual([0])
})

test('the copy yields the batches of pending segments, and follows the completion of a roll', async () => {
  const { root, directory } = logWithPendingRolls()
  const mirror = new PartitionMirror(directory, `${root}/copy`)
  await mirror.refresh(() => {})
  expect([...mirror.newBatches()]).toHaveLength(3)
  openOfflineLog({ disk: nodeDisk, clock: nodeClock, directory }).closeUnclean()
  await mirror.refresh(() => {})
  const segments = fs.readdirSync(mirror.to).filter(name => name.includes('.log'))
  expect(segments).toEqual([0, 1, 2].map(offset => logFileName(offset, 'log')))
})
