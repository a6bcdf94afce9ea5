import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../fake-io.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true })
}, 60_000)
afterAll(() => broker.stop())

const cli = (...args: string[]) => run(['-b', broker.bootstrap, 'feature', ...args])
const out = async (...args: string[]) => (await cli(...args)).stdout.toString()

test('features are listed, lowered and raised', async () => {
  expect(await out('list')).toMatch(/^FEATURE +LEVEL +SUPPORTED\n(.+\n)+transaction\.version +2 +0 to 2\n$/)
  expect(await out('set', 'transaction.version=0', '--dry-run')).toBe('valid (dry run): transaction.version=0\n')
  expect(await out('set', 'transaction.version=0')).toBe('set: transaction.version=0\n')
  expect(await out('list')).toMatch(/transaction\.version +off/)
  const set = JSON.parse(await out('set', 'transaction.version=2', 'group.version=1', '--json')) as unknown
  expect(set).toEqual({
    set: [
      { name: 'transaction.version', level: 2 },
      { name: 'group.version', level: 1 }
    ],
    dryRun: false
  })
  const listed = JSON.parse(await out('list', '--json')) as unknown[]
  expect(listed).toContainEqual({ name: 'transaction.version', level: 2, minLevel: 0, maxLevel: 2 })
})

test.each([
  ['transaction.version=7', 1, /7 is outside 0…2/],
  ['transaction.version=two', 2, /expected an integer/],
  ['transaction.version', 2, /NAME=VALUE/]
])('%s is rejected', async (pair, exitCode, message) => {
  expect(await cli('set', pair)).toMatchObject({ exitCode, stderr: expect.stringMatching(message) })
})

test('share.version=1 succeeds with a warning that the level stays 2', async () => {
  const stderr = expect.stringContaining('warning: share.version=1 has no effect: the level is 2')
  expect(await cli('set', 'share.version=1')).toMatchObject({ exitCode: 0, stderr })
  expect(await cli('set', 'share.version=2')).toMatchObject({ exitCode: 0, stderr: '' })
})
