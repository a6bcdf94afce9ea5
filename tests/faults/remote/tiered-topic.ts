// A topic whose older records are only in the object store, for the tests of backups and restores.
import fs from 'node:fs'
import { tempDir } from '@streambus/testkit'
import { openStore } from '@streambus/tiered-storage/open'
import { expect, onTestFinished } from 'vitest'
import { cli } from './parts.ts'

export const QUICK_TIERING = {
  'offsets.topic.num.partitions': 2,
  'transaction.state.log.num.partitions': 2,
  'log.cleaner.backoff.ms': 200,
  'log.retention.check.interval.ms': 100,
  'remote.log.manager.task.interval.ms': 100
}

export const TIERED = ['segment.bytes=1024', 'remote.storage.enable=true', 'local.retention.bytes=1'].flatMap(
  setting => ['-c', setting]
)

export function place(): string {
  const directory = tempDir('restore')
  onTestFinished(() => directory.remove())
  return directory.path
}

/** Resolves when this replica has deleted its first segment. */
export async function untilTiered(partitionDirectory: string): Promise<void> {
  const first = `${partitionDirectory}/${'0'.repeat(20)}.log`
  await expect.poll(() => fs.existsSync(first), { timeout: 20_000 }).toBe(false)
}

/** Writes one segment for each record of the topic `history`. Resolves with what `consume` prints. */
export async function writeHistory(bootstrap: string): Promise<string> {
  await cli(['topic', 'create', 'history', ...TIERED, '-b', bootstrap])
  const lines = ['a', 'b', 'c', 'd', 'e'].map(letter => `${letter.repeat(700)}\n`)
  for (const line of lines) await cli(['produce', 'history', '-b', bootstrap], line)
  return lines.join('')
}

export async function keysIn(url: string, prefix = ''): Promise<string[]> {
  const store = await openStore(url)
  try {
    return (await Array.fromAsync(store.list(prefix))).map(({ key }) => key)
  } finally {
    store.close()
  }
}
