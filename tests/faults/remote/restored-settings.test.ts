// A restore keeps the topic defaults of the old brokers' static configuration, and pauses cleanup.
import fs from 'node:fs'
import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { cli, run } from './parts.ts'
import { testStore } from './test-store.ts'
import { place, QUICK_TIERING } from './tiered-topic.ts'

const PAUSE = 'streambus.cleanup.paused.until'

async function start(dataDir: string, config: Record<string, string | number> = {}) {
  const broker = await startBroker({ dataDir, config: { ...QUICK_TIERING, ...config } })
  onTestFinished(() => broker.kill())
  const command = (line: string, stdin?: string) => cli([...line.split(' '), '-b', broker.bootstrap], stdin)
  return { broker, command }
}

/** A backup of the topic `forever`, which inherits unlimited retention, and of the topic `brief`. */
async function backUp(kind: string): Promise<{ source: string; target: string }> {
  const [root, { url }] = [place(), await testStore()]
  const store = kind === 'bucket' && { 'remote.storage.url': url, 'remote.backup.interval.ms': 500 }
  const config = { 'log.retention.hours': -1, 'message.max.bytes': 5_000, 'offsets.retention.minutes': 99, ...store }
  const { broker, command } = await start(`${root}/old`, config)
  await command('config set broker default message.max.bytes=7000')
  await command('topic create brief -c retention.ms=1h')
  await command('topic create forever')
  for (const topic of ['brief', 'forever']) await command(`produce ${topic}`, 'a\n')
  await command('group reset-offsets billing --topic brief --to-latest --execute')
  const writtenMs = Date.now()
  const lastCutMs = async () => Date.parse(JSON.parse(await cli(['restore', url, '--list', '--json'])).at(-1).createdAt)
  if (kind === 'bucket') await expect.poll(lastCutMs, { timeout: 20_000 }).toBeGreaterThan(writtenMs)
  else await command(`backup ${root}/backup${kind === 'cluster' ? ' --cluster' : ''}`)
  await broker.kill()
  return { source: kind === 'bucket' ? url : `${root}/backup`, target: `${root}/new` }
}

test.each(['bucket', 'cluster', 'broker'])('the restore of a %s backup', async kind => {
  const { source, target } = await backUp(kind)
  const output = await cli(['restore', source, '--log-dirs', target])
  expect(output).toMatch(/log.retention.ms=-1.*offsets.retention.minutes=99.*paused for 24h.*: brief, forever\n/s)
  expect(output).not.toMatch(/WARNING|dropped|message.max.bytes/)
  const { broker, command } = await start(target)
  const kept = async (duration: string): Promise<unknown[]> => {
    await command('group list')
    await broker.advanceTime(duration)
    return [
      await command('consume forever'),
      await command('consume brief'),
      /billing/.test(await command('group list'))
    ]
  }
  const exported = await command('export --admin none')
  expect(exported).not.toContain(PAUSE)
  fs.writeFileSync(`${target}.yaml`, exported)
  await command(`apply -f ${target}.yaml --prune --admin none`)
  expect(await command('topic describe brief')).toContain('cleanup is paused')
  expect(await kept('23h')).toEqual(['a\n', 'a\n', true])
  await command(`topic alter brief -c ${PAUSE}=31d`)
  expect(await kept('30d')).toEqual(['a\n', 'a\n', true])
  expect(await kept('30d')).toEqual(['a\n', '', false])
})

test('without the static defaults, a topic whose retention is unknown stays paused', async () => {
  const { source, target } = await backUp('broker')
  fs.rmSync(`${source}/log-dir-0/static-defaults`)
  const restore = (name: string, ...args: string[]) => ['restore', source, '--log-dirs', target + name, ...args]
  expect(await cli(restore('a'))).toMatch(/WARNING.*log.retention.hours.*24h.*: brief\n.*until you end.*: forever\n/s)
  for (const [pause, pausedTopics] of [
    ['none', {}],
    ['3d', { '3d': ['brief', 'forever'] }]
  ] as const) {
    const { settings } = JSON.parse(await cli(restore(pause, '--cleanup-pause', pause, '--json')))
    expect(settings).toEqual({ clusterDefaults: null, startupSettings: {}, pausedTopics })
  }
  for (const pause of ['6M', '24', '', '2030-02-30T00:00Z', '2030-01-01T00:00', '2020-01-01T00:00Z'])
    expect((await run(restore('b', '--cleanup-pause', pause))).exitCode).toBe(2)
})

test('--cleanup-pause none also ends a pause that the backup has', async () => {
  const root = place()
  const { command } = await start(`${root}/old`)
  await command(`topic create orders -c ${PAUSE}=removed`)
  await command(`backup ${root}/backup`)
  await cli(['restore', `${root}/backup`, '--log-dirs', `${root}/new`, '--cleanup-pause', 'none'])
  expect(await (await start(`${root}/new`)).command('topic describe orders')).not.toContain('paused')
})
