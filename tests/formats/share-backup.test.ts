// Both kinds of backup keep share groups: their settings, and which jobs are finished, retried, delayed or blocked.
import { startBroker, startCluster, tempDir } from '@streambus/testkit'
import { onTestFinished, test } from 'vitest'
import { printed } from '../support/printed.ts'
import { expectJobs, leaveJobs } from '../support/share-jobs.ts'

const config = { 'offsets.topic.num.partitions': 3 }

function place(): string {
  const directory = tempDir('share-backup')
  onTestFinished(() => directory.remove())
  return directory.path
}

test('a backup of a running broker', async () => {
  const root = place()
  const broker = await startBroker({ dataDir: `${root}/original`, config })
  onTestFinished(() => broker.kill())
  const worker = await leaveJobs(broker.bootstrap)
  onTestFinished(() => worker.destroy())
  await printed(['backup', `${root}/backup`, '--bootstrap', broker.bootstrap])
  await printed(['restore', `${root}/backup`, '--log-dirs', `${root}/restored`])
  const restored = await startBroker({ dataDir: `${root}/restored`, config })
  onTestFinished(() => restored.kill())
  await expectJobs(restored, { isRecent: true })
})

test('a backup of five brokers after a leader change, restored onto three', async () => {
  const root = place()
  const cluster = await startCluster(5, { memory: true, config })
  onTestFinished(() => cluster.kill())
  // Moving the leader gives the share state a leader epoch in which no record was written.
  const worker = await leaveJobs(cluster.bootstrap, () => cluster.faults.moveLeader('jobs', 0))
  onTestFinished(() => worker.destroy())
  await printed(['backup', '--cluster', `${root}/backup`, '--bootstrap', cluster.bootstrap])
  await cluster.kill()
  await printed(['restore', `${root}/backup`, '--log-dirs', `${root}/restored`, '--brokers', '3'])
  const restored = await startCluster(3, { dataDir: `${root}/restored`, config })
  onTestFinished(() => restored.kill())
  await expectJobs(restored, { isRecent: true })
})
