// `streambus backup` of a broker and of a cluster with a tiered topic.
import { startBroker } from '@streambus/testkit'
import { openStore } from '@streambus/tiered-storage/open'
import { expect, onTestFinished, test } from 'vitest'
import { cli, run } from './parts.ts'
import { testStore } from './test-store.ts'
import { keysIn, place, QUICK_TIERING, untilTiered, writeHistory } from './tiered-topic.ts'

async function start(dataDir: string, url = '') {
  const broker = await startBroker({
    dataDir,
    config: { ...QUICK_TIERING, 'remote.backup.interval.ms': 500, 'remote.storage.url': url }
  })
  onTestFinished(() => broker.kill())
  return { broker, at: ['-b', broker.bootstrap] }
}

async function original() {
  const [root, { url }] = [place(), await testStore()]
  const { broker, at } = await start(`${root}/original`, url)
  const history = await writeHistory(broker.bootstrap)
  await untilTiered(`${root}/original/history-0`)
  return { root, url, broker, at, history }
}

test('a cluster backup holds the remote records too, and its restore needs no store', async () => {
  const { root, at, history } = await original()
  const backup = await run(['backup', '--cluster', `${root}/backup`, '--verbose', ...at])
  expect(backup).toMatchObject({ exitCode: 0, stderr: '' })
  expect(await cli(['restore', `${root}/backup`, '--verify'])).toContain('no damage found')
  expect(await cli(['restore', `${root}/backup`, '--log-dirs', `${root}/data`])).toContain('now on the disks: history')
  const restored = await start(`${root}/data`)
  expect(await cli(['consume', 'history', ...restored.at])).toBe(history)
  expect(await cli(['topic', 'describe', 'history', ...restored.at])).not.toContain('remote.storage.enable')
})

test("the copy of a broker's files is not presented as complete, and never changes the original's prefix", async () => {
  const { root, url, broker, at, history } = await original()
  expect(await cli(['backup', `${root}/backup`, ...at])).toContain('INCOMPLETE')
  await broker.kill()
  const restore = (name: string, ...args: string[]) => [
    'restore',
    `${root}/backup`,
    '--log-dirs',
    `${root}/${name}`,
    ...args
  ]
  expect(await run(restore('a'))).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('--remote-storage-url')
  })

  const keys = await keysIn(url)
  expect(await cli(restore('a', '--cleanup-pause', 'none', '--remote-storage-url', url))).toContain('NEW_URL')
  await expect(start(`${root}/a`, url)).rejects.toThrow('unused prefix')
  const copy = await start(`${root}/a`, (await testStore()).url)
  expect(await cli(['consume', 'history', ...copy.at])).toBe(history)
  await cli(['produce', 'history', ...copy.at], `${'f'.repeat(700)}\n`)
  await copy.broker.advanceTime(30 * 86_400_000)
  await copy.broker.stop()
  expect(await keysIn(url)).toEqual(keys)

  const store = await openStore(url)
  onTestFinished(() => store.close())
  await store.delete((await keysIn(url, 'segments/')).slice(0, 1))
  expect(await cli(restore('b', '--remote-storage-url', url))).toContain('below offset')
  const shortened = await cli(['consume', 'history', ...(await start(`${root}/b`, (await testStore()).url)).at])
  expect(await cli(restore('c', '--remote-storage-url', 'none'))).toContain('only their local records')
  const tail = await cli(['consume', 'history', ...(await start(`${root}/c`)).at])
  for (const text of [shortened, tail]) expect([history.endsWith(text), text.includes('a')]).toEqual([true, false])
  expect(shortened).toContain('e')
})
