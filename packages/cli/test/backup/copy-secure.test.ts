import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { copySecure } from '@streambus/backup'
import { freePort, startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { run } from '../fake-io.ts'

test.skipIf(process.platform === 'win32')(
  'a broker of start --brokers copies the shared .secure, and a single broker only its own',
  () => {
    const { path, remove } = tempDir('copy-secure')
    for (const name of ['.secure', '2', 'logs', 'copy-of-2', 'copy-of-logs']) mkdirSync(`${path}/${name}`)
    writeFileSync(`${path}/.secure/ca.key`, 'secret', { mode: 0o600 })
    expect(copySecure(`${path}/2`, `${path}/copy-of-2`)).toBe(6)
    expect(readFileSync(`${path}/copy-of-2/.secure/ca.key`, 'utf8')).toBe('secret')
    expect(statSync(`${path}/copy-of-2/.secure/ca.key`).mode & 0o777).toBe(0o600)
    expect(copySecure(`${path}/logs`, `${path}/copy-of-logs`)).toBe(0)
    expect(existsSync(`${path}/copy-of-logs/.secure`)).toBe(false)
    remove()
  }
)

test('the start command that restore prints keeps --secure', async () => {
  const { path, remove } = tempDir('restore-secure')
  const broker = await startBroker({ dataDir: `${path}/data` })
  try {
    mkdirSync(`${path}/data/.secure`)
    writeFileSync(`${path}/data/.secure/ca.key`, 'secret')
    for (const [name, flags] of Object.entries({ broker: [], cluster: ['--cluster'] })) {
      const backup = await run(['-b', broker.bootstrap, 'backup', ...flags, `${path}/${name}`])
      expect(backup).toMatchObject({ exitCode: 0 })
      const { stdout } = await run(['restore', `${path}/${name}`, '--log-dirs', `${path}/${name}-restored`])
      expect(String(stdout)).toContain('streambus start --secure --log-dirs')
    }
  } finally {
    await broker.stop()
    remove()
  }
})

test.skipIf(process.platform === 'win32')('restored brokers that start one by one each get .secure', async () => {
  const { path, remove } = tempDir('restore-secure-ids')
  const seed = `127.0.0.1:${await freePort()}`
  const brokers: TestBroker[] = []
  try {
    for (const config of [
      { 'node.id': 4, 'cluster.listener': seed },
      { 'node.id': 7, 'cluster.listener': '127.0.0.1:0', 'cluster.join': seed }
    ]) {
      const listeners = `PLAINTEXT://127.0.0.1:${await freePort()}`
      brokers.push(
        await startBroker({ dataDir: `${path}/data-${config['node.id']}`, config: { ...config, listeners } })
      )
    }
    const backup = await run(['-b', brokers[1]?.bootstrap ?? '', 'backup', '--cluster', `${path}/backup`])
    expect(backup, backup.stderr).toMatchObject({ exitCode: 0 })
    mkdirSync(`${path}/backup/.secure`)
    writeFileSync(`${path}/backup/.secure/ca.key`, 'secret', { mode: 0o600 })
    const { stdout } = await run(['restore', `${path}/backup`, '--log-dirs', `${path}/restored`])
    for (const id of [4, 7]) {
      expect(String(stdout)).toContain(`streambus start --secure --log-dirs ${path}/restored/${id} --join`)
      expect(statSync(`${path}/restored/${id}/.secure/ca.key`).mode & 0o777).toBe(0o600)
    }
  } finally {
    for (const broker of brokers) await broker.kill()
    remove()
  }
})
