// `streambus/queue` on an upgraded broker whose metadata.version has not been raised.
import { spawnSync } from 'node:child_process'
import path from 'node:path'
import { Queue, RejectError } from '@streambus/client/queue'
import { startBroker, tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { unpack } from './archives.ts'

test('below metadata.version 29, a new queue has its defaults, and newer options are UNSUPPORTED', async ({ skip }) => {
  skip(spawnSync('tar', ['--version']).error !== undefined, 'tar is not installed')
  const directory = tempDir('format')
  onTestFinished(() => directory.remove())
  const dataDir = path.join(unpack(6, directory.path), 'stopped/disk')
  await using broker = await startBroker({ dataDir, config: { 'offsets.topic.num.partitions': 2 } })
  for (const options of [{ keepLocks: true }, { deduplicationWindow: '1h' }]) {
    await using rejected = new Queue('emails', { ...broker.clients.queue, ...options })
    const message = expect.stringContaining('metadata.version 29')
    await expect(rejected.ready()).rejects.toMatchObject({ code: 'UNSUPPORTED', message })
  }
  await using queue = new Queue('emails', { ...broker.clients.queue, keepLocks: false })
  queue.work(() => Promise.reject(new RejectError('no')), { onFailed() {} })
  await queue.add({ to: 'ada' })
  const letters = await broker.waitForRecords('dlq.emails', { count: 1, timeoutMs: 60_000 })
  expect(letters).toMatchObject([{ value: { to: 'ada' } }])
})
