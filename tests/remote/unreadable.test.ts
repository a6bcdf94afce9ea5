// What the CLI reports about a restored cluster that cannot read the old cluster's segments, and the repair.
import fs from 'node:fs'
import { pathToFileURL } from 'node:url'
import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { cli, run } from './parts.ts'
import { place, QUICK_TIERING, untilTiered, writeHistory } from './tiered-topic.ts'

test('status and doctor fail until the brokers can read the old prefix, which needs no cluster.json', async () => {
  const root = place()
  const urlOf = (name: string): string => pathToFileURL(`${root}/${name}`).href
  const start = async (name: string, config: object) => {
    const broker = await startBroker({
      dataDir: `${root}/${name}`,
      config: { ...QUICK_TIERING, 'remote.backup.interval.ms': 500, ...config }
    })
    onTestFinished(() => broker.kill())
    const at = ['-b', broker.bootstrap, '--admin', broker.adminUrl]
    const findings = async () => JSON.stringify(JSON.parse(await cli(['cluster', 'status', '--json', ...at])).findings)
    return { broker, at, findings }
  }
  const { broker: original } = await start('original', { 'remote.storage.url': urlOf('old') })
  const history = await writeHistory(original.bootstrap)
  await untilTiered(`${root}/original/history-0`)
  await cli(['backup', `${root}/backup`, '-b', original.bootstrap])
  await original.kill()
  fs.rmSync(`${root}/old/cluster.json`)
  await cli(['restore', `${root}/backup`, '--log-dirs', `${root}/data`, '--remote-storage-url', urlOf('old')])
  fs.renameSync(`${root}/old`, `${root}/moved`)

  const store = { 'remote.storage.url': urlOf('new') }
  for (const [config, problem] of [
    [{}, 'has no remote.storage.url'],
    [store, 'remote.storage.origin.url']
  ] as const) {
    const { broker, at, findings } = await start('data', config)
    await expect.poll(findings, { timeout: 20_000 }).toContain(problem)
    const { exitCode, stdout } = await run(['doctor', '--json', ...at])
    expect([exitCode, stdout.toString()]).toEqual([1, expect.stringContaining(problem)])
    await broker.stop()
  }
  const { broker, findings } = await start('data', { ...store, 'remote.storage.origin.url': urlOf('moved') })
  expect(await cli(['consume', 'history', '-b', broker.bootstrap])).toBe(history)
  expect(await findings()).toBe('[]')
})
