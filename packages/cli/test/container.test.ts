import fs from 'node:fs'
import http from 'node:http'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { freePort } from '@streambus/testkit'
import { afterEach, expect, test } from 'vitest'
import { configOf, isHealthy } from '../src/container.ts'

const cleanups: (() => unknown)[] = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup()
})

test("reads a broker's settings from its command line, with any launcher", async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'streambus-container-'))
  cleanups.push(() => fs.rmSync(folder, { recursive: true }))
  const file = path.join(folder, 'broker.yaml')
  fs.writeFileSync(file, 'log.dirs: /from-file\nadmin.listener: 127.0.0.1:9999\nnum.partitions: 3')
  const command = ['docker-init', '--', 'streambus-entrypoint', 'streambus', 'start', '--config', file]
  const plain = await configOf(command, {})
  expect(plain.values['log.dirs']).toEqual(['/from-file'])
  expect(plain.adminListener).toEqual({ host: '127.0.0.1', port: 9999, isTls: false })
  const flags = ['--log-dirs=/a,/b', '--set', 'num.partitions=4', '--admin-listener', 'none']
  const { values, adminListener } = await configOf([...command, ...flags, ''], { STREAMBUS_NUM_PARTITIONS: '5' })
  expect(values).toMatchObject({ 'log.dirs': ['/a', '/b'], 'num.partitions': 4 })
  expect(adminListener).toBeNull()
  expect((await configOf(['sh'], { STREAMBUS_LOG_DIRS: '"/quoted"' })).values['log.dirs']).toEqual(['/quoted'])
})

test('reads the settings of a broker that joins a cluster, also with --secure', async () => {
  const flags = ['--join', 'broker-1', '--listeners', 'SASL_SSL://:9092', '--log-dirs', '/a']
  expect((await configOf(['start', '--secure', ...flags], {})).values['log.dirs']).toEqual(['/a'])
  const joins = { STREAMBUS_CLUSTER_JOIN: 'broker-1', STREAMBUS_LISTENERS: 'SASL_SSL://:9092' }
  expect((await configOf(['start', '--secure'], joins)).listeners).toMatchObject([{ port: 9092 }])
  await expect(configOf(['start'], joins)).rejects.toThrow('client listeners require authentication')
})

test('without an admin port, a broker is healthy while it accepts connections', async () => {
  const server = net.createServer(socket => socket.destroy())
  const port = await freePort()
  await new Promise<void>(resolve => server.listen({ host: '127.0.0.1', port }, resolve))
  const config = await configOf(['start', '--listeners', `:${port}`, '--admin-listener', 'none'], {})
  expect(await isHealthy(config, 'live')).toBe(true)
  await new Promise(resolve => server.close(resolve))
  expect(await isHealthy(config, 'live')).toBe(false)
})

test('the admin port decides whether a broker is healthy, and whether it has caught up', async () => {
  const statusByPath = new Map([
    ['/health/live', 200],
    ['/health/ready', 200],
    ['/health/ready?synced=1', 503]
  ])
  const server = http.createServer(({ url = '' }, response) => {
    response.statusCode = statusByPath.get(url) ?? 404
    response.end()
  })
  await new Promise<void>(resolve => server.listen({ host: '127.0.0.1', port: 0 }, resolve))
  const { port } = server.address() as net.AddressInfo
  const config = await configOf(['start', '--admin-listener', `:${port}`], {})
  expect(await Promise.all((['live', 'ready', 'synced'] as const).map(probe => isHealthy(config, probe)))).toEqual([
    true,
    true,
    false
  ])
  await new Promise(resolve => server.close(resolve))
  expect(await isHealthy(config, 'live')).toBe(false)
})
