import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import { nodeClock } from '@streambus/base/node'
import { loadConfig, NO_DYNAMIC_SETTINGS, resolveListener } from '@streambus/broker/config'
import { BACKUP_MANIFEST_FILE, UNFINISHED_RESTORE_FILE } from '@streambus/storage-log'
import { startBroker, tempDir } from '@streambus/testkit'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { readBuffered } from '../../../../tools/read-buffered.ts'
import type { Io } from '../../src/io.ts'
import { securedStart } from '../../src/secure/secured-start.ts'
import { Sink } from '../../src/sink.ts'
import { run } from '../fake-io.ts'

const directory = tempDir('secured-start')
afterAll(() => directory.remove())

/** Returns the broker's configuration and the printed messages. */
async function secured(flags: Record<string, string>, configFile?: string) {
  const stderr = new PassThrough()
  const io = { env: {}, clock: nodeClock, stderr: new Sink(stderr, undefined) } as unknown as Io
  const given = { flags: { 'log.dirs': directory.path, ...flags }, ...(configFile !== undefined && { configFile }) }
  const { flags: all = {} } = await securedStart(given, io)
  return { flags: all, config: await loadConfig({ flags: all }), said: String(readBuffered(stderr)) }
}

test('a broker that joins a secured cluster starts, whatever its listeners are called', async () => {
  for (const listeners of ['SASL_SSL://127.0.0.1:9092', 'PLAINTEXT://127.0.0.1:9092', '127.0.0.1:9092']) {
    const { config } = await secured({ listeners, 'cluster.join': 'broker-1' })
    expect(config.protocols).toEqual(['SASL_SSL'])
    expect(config.cluster).toMatchObject({ seeds: ['broker-1:9093'], listener: { port: 9093 } })
    expect(config.values['cluster.ssl.ca.key.location']).toBe(`${directory.path}/.secure/ca.key`)
  }
  // Kafka's setting for naming the other nodes.
  const file = `${directory.path}/server.properties`
  writeFileSync(file, 'controller.quorum.voters=1@a:9093,2@b:9093\nlisteners=SASL_SSL://:9092\n')
  expect((await secured({}, file)).config.protocols).toEqual(['SASL_SSL'])
})

test('an advertised host that the certificate lacks is reported with a remedy', async () => {
  await secured({ listeners: 'SASL_SSL://127.0.0.1:9092' })
  const advertised = { listeners: 'SASL_SSL://:9092', 'advertised.listeners': 'SASL_SSL://broker.example.com:9092' }
  const { said } = await secured(advertised)
  expect(said).toMatch(
    /does not cover it: streambus secure init --dir \S+\.secure --renew --host broker\.example\.com\n/
  )
  expect(
    await run(['secure', 'init', '--dir', `${directory.path}/.secure`, '--renew', '--host', 'broker.example.com'])
  ).toMatchObject({ exitCode: 0 })
  expect((await secured(advertised)).said).toBe('')
  // A certificate that the operator supplies is not checked.
  expect(
    (await secured({ ...advertised, 'advertised.listeners': 'SASL_SSL://b:1', 'ssl.keystore.location': '/b' })).said
  ).toBe('')
})

test('reports only the invalid settings, and none that --secure adds', async () => {
  const join = ['--join', 'broker-1', '--listeners', 'SASL_SSL://127.0.0.1:9092']
  const { exitCode, stderr } = await run(['start', '--secure', ...join, '--set', 'num.partitions=x'])
  expect(exitCode).toBe(2)
  expect(stderr).toMatch(/an error:\n {2}- num\.partitions is "x".*\n$/)
})

test.each([
  ['is a backup', [BACKUP_MANIFEST_FILE], []],
  ['is a backup', [BACKUP_MANIFEST_FILE], ['--brokers', '3']],
  ['holds an unfinished restore', [UNFINISHED_RESTORE_FILE], []],
  ['holds Apache Kafka data', ['meta.properties', 'replication-offset-checkpoint'], []],
  ['there is no broker data', [], ['--require-data']],
  ['there is no broker data', [], ['--require-data', '--brokers', '3']]
])('no keys are written into a directory that the broker refuses: %s (%s, %s)', async (message, names, args) => {
  const place = tempDir('foreign')
  onTestFinished(() => place.remove())
  for (const name of names) writeFileSync(`${place.path}/${name}`, '')
  const { exitCode, stderr } = await run(['start', '--secure', '--log-dirs', place.path, ...args])
  expect(readdirSync(place.path)).toEqual(names)
  expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: expect.stringContaining(message) })
})

test('no keys are written if any broker of a local cluster refuses its directory', async () => {
  const place = tempDir('foreign')
  onTestFinished(() => place.remove())
  mkdirSync(`${place.path}/3`)
  writeFileSync(`${place.path}/3/${UNFINISHED_RESTORE_FILE}`, '')
  const { exitCode } = await run(['start', '--secure', '--log-dirs', place.path, '--brokers', '3'])
  expect([exitCode, readdirSync(place.path)]).toEqual([1, ['3']])
})

test.each([
  [{ 'sasl.enabled.mechanisms': 'PLAIN' }, true],
  [{ 'listener.name.sasl_ssl.sasl.enabled.mechanisms': 'SCRAM-SHA-256' }, true],
  [{ listeners: 'SSL://127.0.0.1:0', 'ssl.client.auth': 'required' }, false]
])('with %o every login that is printed works', async (given, hasPasswordListener) => {
  const place = tempDir('printed')
  const secure = `${place.path}/.secure`
  const ports = { listeners: '127.0.0.1:0', 'admin.listener': '127.0.0.1:0' }
  const { flags, said } = await secured({
    ...ports,
    'log.dirs': place.path,
    'ssl.truststore.location': `${secure}/ca.pem`,
    ...given
  })
  const broker = await startBroker({ config: flags })
  try {
    expect([said.includes('kcat -b'), said.includes('browser'), said.includes('Still unauthenticated')]).toEqual([
      hasPasswordListener,
      true,
      false
    ])
    const login = ['-b', broker.bootstrap, '--admin', broker.adminUrl, '--command-config', `${secure}/admin.properties`]
    for (const kind of hasPasswordListener ? ['schema', 'topic'] : ['schema']) {
      expect(await run([...login, kind, 'list'])).toMatchObject({ exitCode: 0 })
    }
  } finally {
    await broker.stop()
    place.remove()
  }
})

test('a Kafka listener named ADMIN still requires client certificates', async () => {
  const place = tempDir('admin-listener')
  const { config, said } = await secured({
    'log.dirs': place.path,
    listeners: 'ADMIN://127.0.0.1:9092',
    'listener.security.protocol.map': 'ADMIN:SSL',
    'ssl.client.auth': 'required'
  })
  place.remove()
  expect(resolveListener(config, NO_DYNAMIC_SETTINGS, 'ADMIN')['ssl.client.auth']).toBe('required')
  // The admin port has the same settings, so a password alone does not work there.
  expect(said).not.toContain('browser')
})

test('removing the applied users file keeps the password of admin, and removing both makes a new one', async () => {
  const place = tempDir('removed-users')
  const secure = `${place.path}/.secure`
  const password = async (): Promise<string> => {
    await secured({ 'log.dirs': place.path })
    return readFileSync(`${secure}/admin.password`, 'utf8')
  }
  const first = await password()
  rmSync(`${secure}/users`)
  expect(await password()).toBe(first)
  rmSync(`${secure}/admin.password`)
  expect(await password()).not.toBe(first)
  place.remove()
})

test('only new setups get the strict defaults', async () => {
  const registry = { 'schema.registry.listener': '127.0.0.1:8081' }
  const { config } = await secured(registry)
  expect(config.values).toMatchObject({ 'admin.acl.required': true, 'schema.registry.login.required': true })
  expect(config.schemaRegistryListener?.isTls).toBe(true)
  rmSync(`${directory.path}/.secure/strict`)
  const earlier = await secured(registry)
  expect(earlier.config.values).toMatchObject({ 'admin.acl.required': false, 'super.users': 'User:admin', ...registry })
  expect(earlier.said).toContain('Still unauthenticated: schema.registry.listener')
})

test("the start names the principals of --secure that the operator's super.users leaves out", async () => {
  const place = tempDir('super-users')
  const authorizer = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  const outputWith = async (given: Record<string, string>): Promise<string> =>
    (await secured({ 'log.dirs': place.path, ...given })).said
  expect(await outputWith({ ...authorizer, 'super.users': 'User:ann' })).toContain('lacks User:admin and Token:admin,')
  expect(await outputWith({ ...authorizer, 'super.users': 'User:admin' })).toContain('lacks Token:admin,')
  expect(await outputWith({ ...authorizer, 'super.users': 'User:admin', 'admin.acl.required': 'false' })).toBe('')
  expect(await outputWith({ 'super.users': 'User:ann' })).toBe('')
  expect(await outputWith(authorizer)).toBe('')
  place.remove()
})
