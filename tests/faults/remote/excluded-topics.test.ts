// A topic with streambus.backup.enable=false, in each kind of backup.
import fs from 'node:fs'
import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { cli, readManifest, run, type savedDirectory, writeManifest } from './parts.ts'
import { testStore } from './test-store.ts'
import { place, QUICK_TIERING, untilTiered, writeHistory } from './tiered-topic.ts'

const NOTICE = 'LEFT OUT: the records of history'

async function start(dataDir: string) {
  const { url } = await testStore()
  const config = { ...QUICK_TIERING, 'remote.backup.interval.ms': 500, 'remote.storage.url': url }
  const broker = await startBroker({ dataDir, config })
  onTestFinished(() => broker.kill())
  return {
    url,
    broker,
    send: (command: string, input?: string) => cli([...command.split(' '), '-b', broker.bootstrap], input)
  }
}

test('an excluded topic is reported, and restored empty at its end offset, where its group continues', async () => {
  const root = place()
  const { url, broker, send } = await start(`${root}/original`)
  await writeHistory(broker.bootstrap)
  await untilTiered(`${root}/original/history-0`)
  await send('topic create kept')
  await send('produce kept', 'k\n')
  await send('produce history', 'scratch record\n')
  await send('group reset-offsets reader --topic history --to-latest --execute')
  await send('topic alter history -c streambus.backup.enable=false')
  expect(await cli(['backup', `${root}/files`, '-b', broker.bootstrap])).toContain(NOTICE)
  expect(await cli(['backup', '--cluster', `${root}/cluster`, '-b', broker.bootstrap])).toContain(NOTICE)
  await expect.poll(() => cli(['restore', url, '--verify']), { timeout: 20_000, interval: 300 }).toContain(NOTICE)
  await broker.kill()
  for (const file of fs.globSync(`${root}/{files,cluster}/**/*.{log,batches}`))
    expect(fs.readFileSync(file).includes('scratch record')).toBe(false)

  for (const [index, source] of [url, `${root}/files`, `${root}/cluster`].entries()) {
    expect(JSON.parse(await cli(['restore', source, '--verify', '--json'])).excludedTopics).toEqual(['history'])
    expect(await cli(['restore', source, '--log-dirs', `${root}/${index}`])).toContain(NOTICE)
    const restored = await start(`${root}/${index}`)
    expect([await restored.send('consume kept'), await restored.send('consume history')]).toEqual(['k\n', ''])
    await restored.send('produce history', 'new\n')
    expect(JSON.parse(await restored.send('consume history --json'))).toMatchObject({ offset: 6 })
    expect(await restored.send('consume history --group reader')).toBe('new\n')
  }
})

test('an excluded partition whose end offset is unknown starts at its highest committed offset', async () => {
  const root = place()
  const { send } = await start(`${root}/original`)
  await send('topic create cache -c streambus.backup.enable=false')
  await send('produce cache', 'a\nb\n')
  await send('group reset-offsets reader --topic cache --to-latest --execute')
  await send(`backup --cluster ${root}/backup`)
  // These are the offsets that a backup has for a partition without a leader.
  const manifest = readManifest(`${root}/backup`) as Parameters<typeof savedDirectory>[2]
  Object.assign(manifest.topics.find(({ name }) => name === 'cache')!.partitions[0]!, { startOffset: 0, endOffset: 0 })
  fs.rmSync(`${root}/backup/backup.json`)
  writeManifest(`${root}/backup`, manifest)

  const command = ['restore', `${root}/backup`, '--log-dirs', `${root}/new`]
  const onInterrupt = (interrupt: () => void): unknown =>
    fs.existsSync(`${root}/new/cache-0`) ? interrupt() : setImmediate(onInterrupt, interrupt)
  expect((await run(command, { onInterrupt })).exitCode).toBe(130)
  await cli(command)
  const restored = await start(`${root}/new`)
  await restored.send('produce cache', 'c\nd\ne\n')
  expect(await restored.send('consume cache --group reader')).toBe('c\nd\ne\n')
})
