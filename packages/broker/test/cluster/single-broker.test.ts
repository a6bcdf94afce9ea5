import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

// In its own process, because other tests load the network code.
const SCRIPT = `
  import { registerHooks } from 'node:module'
  const loaded = []
  registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) })
  const { startBroker } = await import('@streambus/testkit')
  const results = []
  for (const listener of ['none', '127.0.0.1:0']) {
    const broker = await startBroker({ config: { 'cluster.listener': listener } })
    await broker.stop()
    results.push(loaded.filter(url => /raft\\/src\\/transport\\/|network-peers|replication\\/fetcher/.test(url)))
  }
  console.log(JSON.stringify(results))`

test('only a broker with an inter-broker listener loads the network code', async () => {
  const args = ['--input-type=module', '-e', SCRIPT]
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: import.meta.dirname })
  const [single, member] = JSON.parse(stdout) as [string[], string[]]
  expect(single).toEqual([])
  expect(member).not.toEqual([])
}, 30_000)
