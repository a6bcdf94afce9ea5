// `streambus start --brokers 3` as a user runs it.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { freePort, startBroker, tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'

const MAIN = fileURLToPath(new URL('../../bin/streambus.js', import.meta.url))

test.skipIf(process.platform === 'win32')(
  'starts a cluster, says where it is, and stops it with one signal',
  { timeout: 120_000 },
  async () => {
    const data = tempDir('brokers')
    writeFileSync(`${data.path}/meta.properties`, '')
    const [port, admin] = [await freePort([1, 100, 101, 200, 201]), await freePort([100, 200])]
    const listeners = ['--listeners', `PLAINTEXT://127.0.0.1:${port}`, '--admin-listener', `127.0.0.1:${admin}`]
    const quiet = ['--set', 'schema.registry.listener=none', '--set', 'log.level=error']
    const args = ['start', '--brokers', '3', ...listeners, '--log-dirs', data.path, ...quiet]
    const child = spawn(process.execPath, [MAIN, ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
    let output = ''
    child.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()))
    const ended = once(child, 'exit')
    const [line] = (await Promise.race([once(child.stdout, 'data'), ended])) as [unknown]
    expect(String(line), output).toContain(
      `streambus ready: kafka 127.0.0.1:${port}, 127.0.0.1:${port + 100}, 127.0.0.1:${port + 200}, data in ${data.path}/1 `
    )
    expect(output).toContain(`the topics of the single broker in ${data.path} are not in this cluster`)
    const response = await fetch(`http://127.0.0.1:${admin}/api/v1/cluster`)
    const { brokers } = (await response.json()) as { brokers: { id: number }[] }
    expect(brokers.map(({ id }) => id).toSorted((a, b) => a - b)).toEqual([1, 2, 3])
    child.kill('SIGINT')
    expect(await ended, output).toEqual([0, null])
    await expect(fetch(`http://127.0.0.1:${admin + 200}/health`)).rejects.toThrow()
    data.remove()
  }
)

test('starts no broker if a port of any of them is in use', { timeout: 120_000 }, async () => {
  const data = tempDir('brokers')
  onTestFinished(() => data.remove())
  const port = await freePort([1, 100, 101, 200, 201])
  const other = await startBroker({ memory: true, config: { 'cluster.listener': `127.0.0.1:${port + 101}` } })
  onTestFinished(() => other.stop())
  const ports = ['--listeners', `PLAINTEXT://127.0.0.1:${port}`, '--admin-listener', 'none']
  const args = ['start', '--brokers', '3', ...ports, '--log-dirs', data.path, '--set', 'schema.registry.listener=none']
  const run = promisify(execFile)(process.execPath, [MAIN, ...args])
  await expect(run).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining(`port ${port + 101} is in use`) })
  expect([readdirSync(data.path), other.broker.parts?.quorum.members.length]).toEqual([[], 1])
})
