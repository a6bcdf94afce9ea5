import { expect, test } from 'vitest'
import { run } from './fake-io.ts'

test.each([
  'start --set ssl.key.password:hunter2',
  'start --set ssl.key.passwordhunter2',
  'topic list -X hunter2',
  'topic list --password=hunter2',
  'topic list -X sasl.password= hunter2',
  'topic list -X sasl.mechanism=PLAIN -X sasl.jaas.config=hunter2',
  'config set broker 0 ssl.key.password hunter2'
])('the error for `%s` does not show the secret', async line => {
  const { exitCode, stdout, stderr } = await run(line.split(' '))
  expect([exitCode, String(stdout) + stderr]).toEqual([2, expect.not.stringContaining('hunter2')])
})
