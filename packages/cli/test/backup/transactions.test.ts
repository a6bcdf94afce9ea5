// The file backup of a running broker whose producers use transactions.
import fs from 'node:fs'
import { backupBroker } from '@streambus/backup'
import { nodeClock } from '@streambus/base/node'
import { startBroker, tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { cli, expectAtomic, numbersIn, Transfers } from './transfers.ts'

const CONFIG = { 'offsets.topic.num.partitions': 2, 'transaction.state.log.num.partitions': 2 }

function place(): string {
  const directory = tempDir('backup')
  onTestFinished(() => directory.remove())
  return directory.path
}

async function brokerIn(dataDir: string, config = {}) {
  const broker = await startBroker({ dataDir, config: { ...CONFIG, 'log.cleaner.backoff.ms': 200, ...config } })
  onTestFinished(() => broker.stop())
  return broker
}

test('a backup under load has whole transactions, and their producers continue after the restore', async () => {
  const root = place()
  const { bootstrap } = await brokerIn(`${root}/data`)
  const small = ['-c', 'segment.bytes=1024', '-b', bootstrap]
  await cli(['topic', 'create', 'credit', 'debit', ...small])
  await cli(['topic', 'create', 'balance', '-c', 'cleanup.policy=compact', ...small])
  // The backup copies this topic between `credit` and `debit`.
  await cli(['topic', 'create', 'customers', '-p', '20', '-b', bootstrap])
  const topics = { plain: ['credit', 'debit'], compacted: 'balance' }
  const loads = ['a', 'b'].map(id => new Transfers(bootstrap, { id, topics: [...topics.plain, topics.compacted] }))
  const stop = async (): Promise<void> => void (await Promise.all(loads.map(load => load.stop())))
  onTestFinished(stop)
  const backups = []
  for (const [name, how] of Object.entries({ requested: ['-b', bootstrap], named: ['--log-dirs', `${root}/data`] })) {
    for (const load of loads) await load.more(10)
    backups.push({ name, before: loads.map(({ id, acknowledged }) => ({ id, acknowledged: [...acknowledged] })) })
    await cli(['backup', `${root}/${name}`, ...how])
  }
  await stop()
  for (const { name, before } of backups) {
    await cli(['restore', `${root}/${name}`, '--log-dirs', `${root}/${name}-restored`])
    const restored = await brokerIn(`${root}/${name}-restored`)
    for (const each of before) await expectAtomic(restored.bootstrap, { ...each, ...topics })
  }
})

test('a backup has no offset commit that follows a transaction which it aborts', async () => {
  const root = place()
  const config = { 'log.flush.offset.checkpoint.interval.ms': 10, 'offsets.topic.num.partitions': 1 }
  const { bootstrap } = await brokerIn(`${root}/data`, config)
  await cli(['topic', 'create', 'credit', 'balance', '-b', bootstrap])
  const load = new Transfers(bootstrap, { id: 'a', topics: ['credit', 'balance'] })
  onTestFinished(() => load.stop())
  // As a worker acknowledges a job: after its transaction, and not as a part of it.
  const work = async (): Promise<void> => {
    await load.more(2)
    const target = ['--topic', 'credit', '--to-offset', `${load.acknowledged.at(-1)}`]
    await cli(['group', 'reset-offsets', 'worker', ...target, '--execute', '-b', bootstrap])
  }
  await work()
  const acknowledged = [...load.acknowledged]
  const after = (ms: number, run: () => void) => nodeClock.after(ms, () => void work().then(run))
  await backupBroker([`${root}/data`], {
    target: `${root}/backup`,
    shouldVerify: true,
    clock: { ...nodeClock, after },
    withProgress: run => run(() => {}),
    metadata: { readRemote: async () => null, withOrigin: logs => logs, urlsOf: () => [] }
  })
  await load.stop()
  await cli(['restore', `${root}/backup`, '--log-dirs', `${root}/restored`])
  const restored = await brokerIn(`${root}/restored`)
  const [worker] = JSON.parse(await cli(['group', 'describe', 'worker', '--json', '-b', restored.bootstrap]))
  expect(await numbersIn(restored.bootstrap, 'credit', 'a')).toContain(worker.partitions[0].committed)
  await expectAtomic(restored.bootstrap, { id: 'a', acknowledged, plain: ['credit'], compacted: 'balance' })
})

test.skipIf(process.platform === 'win32')('backup and restore keep the modes of files and directories', async () => {
  const root = place()
  const broker = await brokerIn(`${root}/data`)
  await cli(['produce', 'orders', '-b', broker.bootstrap], 'secret\n')
  await broker.stop()
  const entriesOf = (directory: string): string[] =>
    ['', ...fs.readdirSync(directory, { recursive: true, encoding: 'utf8' })].map(name => `${directory}/${name}`)
  const modesOf = (directory: string): string[] => [
    ...new Set(entriesOf(directory).map(each => (fs.statSync(each).mode & 0o777).toString(8)))
  ]
  for (const each of entriesOf(`${root}/data`)) fs.chmodSync(each, fs.statSync(each).isDirectory() ? 0o750 : 0o640)
  await cli(['backup', `${root}/backup`, '--log-dirs', `${root}/data`])
  await cli(['restore', `${root}/backup`, '--log-dirs', `${root}/restored`])
  expect(modesOf(`${root}/backup`)[0]).toBe('700')
  expect(modesOf(`${root}/backup/log-dir-0`)).toEqual(['750', '640'])
  expect(modesOf(`${root}/restored`)).toEqual(['750', '640'])
})
