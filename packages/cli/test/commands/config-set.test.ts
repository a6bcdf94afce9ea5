import { startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { run } from '../fake-io.ts'

test('config set names the settings that have no effect', async () => {
  const broker = await startBroker({ topics: ['orders'] })
  onTestFinished(() => broker.stop())
  const set = (line: string) => run(['-b', broker.bootstrap, 'config', 'set', ...line.split(' ')])
  expect(await set('broker default num.io.threads=16 log.retention.ms=1d')).toMatchObject({
    exitCode: 0,
    stderr: 'streambus: no effect in StreamBus: num.io.threads\n'
  })
  expect((await set('topic orders message.format.version=2.8 preallocate=true')).stderr).toContain(
    'message.format.version, preallocate'
  )
  expect((await set('topic orders retention.ms=1d')).stderr).toBe('')
})
