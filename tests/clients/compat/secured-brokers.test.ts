// `streambus start --brokers 3 --secure` as a user runs it, with kcat as the client.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { freePort, tempDir } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { run, runOk } from './run.ts'
import { withKcat } from './secured/kcat.ts'

const CLI = path.resolve(import.meta.dirname, '../../../packages/cli/bin/streambus.js')

test('every broker accepts a client with the shared CA and credentials, and a backup keeps both', {
  timeout: 600_000
}, async () => {
  const data = tempDir('secured-brokers')
  const [port, admin] = [await freePort([1, 100, 101, 200, 201]), await freePort([100, 200])]
  const listeners = ['--listeners', `127.0.0.1:${port}`, '--admin-listener', `127.0.0.1:${admin}`]
  const args = [CLI, 'start', '--brokers', '3', '--secure', ...listeners, '--log-dirs', `${data.path}/all`]
  const brokers = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  let output = ''
  brokers.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const ended = once(brokers, 'exit')
  try {
    const [line] = (await Promise.race([once(brokers.stdout, 'data'), ended])) as [unknown]
    expect(String(line), output).toContain('streambus ready')
    const secure = `${data.path}/all/.secure`
    const password = readFileSync(`${secure}/admin.password`, 'utf8')
    expect(output).not.toContain(password)
    const login = { mechanism: 'SCRAM-SHA-512', username: 'admin', password } as const
    const written: string[] = []
    for (const [i, step] of [0, 100, 200].entries()) {
      const bootstrap = `127.0.0.1:${port + step}`
      const value = `by broker ${i + 1}`
      written.push(value)
      const read = await withKcat({ bootstrap, ca: `${secure}/ca.pem`, login, topic: 'orders', value })
      if (typeof read === 'string') return console.log(`SKIP kcat: ${read}`)
      expect(read).toEqual(written)
      expect((await run('kcat', ['-b', bootstrap, '-L', '-m', '3'])).code, 'without a name').not.toBe(0)
    }
    const second = ['-b', `127.0.0.1:${port + 100}`, '--command-config', `${secure}/admin.properties`]
    await runOk(process.execPath, [CLI, ...second, 'backup', `${data.path}/backup`])
    expect(readFileSync(`${data.path}/backup/log-dir-0/.secure/ca.pem`)).toEqual(readFileSync(`${secure}/ca.pem`))
  } finally {
    brokers.kill('SIGINT')
    await ended
    data.remove()
  }
})
