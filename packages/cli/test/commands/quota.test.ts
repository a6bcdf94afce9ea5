import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../fake-io.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true })
}, 60_000)
afterAll(() => broker.stop())

const cli = (...args: string[]) => run(['-b', broker.bootstrap, 'quota', ...args])
const printed = async (...args: string[]) => (await cli(...args)).stdout.toString()

test('quotas are set, listed and removed', async () => {
  expect((await cli('list')).stderr).toBe('no quotas\n')
  expect(await printed('set', '--user', 'alice', '--produce', '10MB', '--requests', '20%')).toBe(
    'quota of user alice set: producer_byte_rate=10000000, request_percentage=20\n'
  )
  await cli('set', '--each-user', '--client-id', 'batch', '--changes', '0.5')
  expect(await printed('list')).toMatch(
    /^FOR +PRODUCE +FETCH +REQUESTS +CHANGES\nuser alice +\S+ \S+\/s +20 %\neach user, client id batch +0.5\/s\n$/
  )
  expect(await printed('remove', '--user', 'alice')).toBe('quota of user alice removed\n')
  expect(await cli('remove', '--user', 'alice')).toMatchObject({ exitCode: 1, stderr: 'user alice has no quota\n' })
  expect(JSON.parse(await printed('list', '--json'))).toHaveLength(1)
})

test.each([
  [['set', '--produce', '1MB'], /specify an entity/],
  [['set', '--user', 'a'], /specify a quota/],
  [['set', '--user', 'a', '--requests', 'many'], /--requests is 'many'/],
  [['set', '--user', 'a', '--each-user', '--produce', '1'], /cannot be used with/]
])('%j is rejected', async (args, message) => {
  expect(await cli(...args)).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(message) })
})
