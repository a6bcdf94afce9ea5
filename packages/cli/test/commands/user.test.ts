import { rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { makeCertificate } from '@streambus/base/certificates'
import { startBroker, type TempDir, type TestBroker, tempDir } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run, TERMINAL } from '../fake-io.ts'

const fromMs = Date.now()
const authority = makeCertificate({ commonName: 'authority', authority: null, fromMs, days: 2 })
const server = makeCertificate({ commonName: 'broker', authority, hosts: ['127.0.0.1'], fromMs, days: 2 })
const misnamed = makeCertificate({ commonName: 'broker', authority, hosts: ['b.example'], fromMs, days: 2 })
const expired = makeCertificate({
  commonName: 'broker',
  authority,
  hosts: ['127.0.0.1'],
  fromMs: fromMs - 1e10,
  days: 2
})
const otherCa = makeCertificate({ commonName: 'otherCa', authority: null, fromMs, days: 2 })

let broker: TestBroker
let directory: TempDir
let addresses: readonly string[]
beforeAll(async () => {
  directory = tempDir('user')
  const shows = (listener: string, { certificate, key }: typeof server) => ({
    [`listener.name.${listener}.ssl.keystore.certificate.chain`]: certificate,
    [`listener.name.${listener}.ssl.keystore.key`]: key
  })
  const names = ['PLAINTEXT', 'SASL_SSL', 'MISNAMED', 'EXPIRED']
  broker = await startBroker({
    memory: true,
    config: {
      listeners: names.map(name => `${name}://127.0.0.1:0`).join(','),
      'listener.security.protocol.map': 'MISNAMED:SSL,EXPIRED:SSL',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
      'connection.failed.authentication.delay.ms': 0,
      ...shows('sasl_ssl', server),
      ...shows('misnamed', misnamed),
      ...shows('expired', expired)
    }
  })
  addresses = broker.bootstrap.split(',')
  for (const [name, { certificate }] of Object.entries({ authority, otherCa })) {
    writeFileSync(path.join(directory.path, `${name}.pem`), certificate)
  }
}, 60_000)
afterAll(async () => {
  await broker?.stop()
  directory?.remove()
})

const open = (args: readonly string[], stdin?: string) =>
  run(['-b', addresses[0] as string, ...args], stdin === undefined ? {} : { stdin: Buffer.from(stdin) })

/** Runs a command against the listener with this index, with client settings from a file. */
async function secured(listener: number, settings: Readonly<Record<string, string>>, ...args: string[]) {
  const file = path.join(directory.path, 'client.properties')
  const ca = path.join(directory.path, 'authority.pem')
  const all = { 'ssl.ca.location': ca, ...settings }
  writeFileSync(
    file,
    Object.entries(all)
      .map(([name, value]) => `${name}=${value}\n`)
      .join('')
  )
  const result = await run(['-b', addresses[listener] as string, '--command-config', file, ...args])
  rmSync(file)
  return result
}

test('a user is added, authenticates with every mechanism, and is deleted', async () => {
  expect((await open(['user', 'list'])).stderr).toMatch(/^no users/)
  expect(await open(['user', 'add', 'ann'], 'first\n')).toMatchObject({ exitCode: 0 })
  expect(await open(['user', 'add', 'ann'], 'x\n')).toMatchObject({ exitCode: 1 })
  expect(String((await open(['user', 'list'])).stdout)).toMatch(/ann +SCRAM-SHA-256, SCRAM-SHA-512/)
  const login = { 'security.protocol': 'SASL_SSL', 'sasl.username': 'ann', 'sasl.password': 'first' }
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512']) {
    const listed = await secured(1, { ...login, 'sasl.mechanism': mechanism }, 'topic', 'list')
    expect(listed).toMatchObject({ exitCode: 0 })
  }
  const scram = { ...login, 'sasl.mechanism': 'SCRAM-SHA-256' }
  const { stdout } = await open(['user', 'set-password', 'ann', '--generate'])
  const changed = { ...scram, 'sasl.password': String(stdout).trim() }
  expect(await secured(1, changed, 'topic', 'list')).toMatchObject({ exitCode: 0 })
  expect((await secured(1, scram, 'topic', 'list')).stderr.replaceAll('\n', ' ')).toMatch(
    /invalid username "ann" or password/
  )
  expect(await open(['user', 'delete', 'ann'])).toMatchObject({ exitCode: 0 })
  expect(await secured(1, changed, 'topic', 'list')).toMatchObject({ exitCode: 3 })
})

test('deleting your own user needs a confirmation on a terminal, and warns in a script', async () => {
  await open(['user', 'add', 'ops'], 'secret\n')
  const file = path.join(directory.path, 'ops.properties')
  const login = 'security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=ops\nsasl.password=secret'
  writeFileSync(file, `${login}\nssl.ca.location=${path.join(directory.path, 'authority.pem')}\n`)
  const args = ['-b', addresses[1] as string, '--command-config', file, 'user', 'delete', 'ops']
  const refused = await run(args, { ...TERMINAL, stdin: Buffer.from('n\n') })
  expect(refused).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('nothing was deleted') })
  expect(await run(args)).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('will lock yourself out') })
})

test.each([
  ['another authority', 1, { 'ssl.ca.location': 'otherCa.pem' }, /untrusted CA: set ssl/],
  ['a certificate for another name', 2, {}, /certificate is for other names .*b\.example/],
  ['a certificate that has expired', 3, {}, /certificate has expired/],
  ['a port without TLS', 0, {}, /does not use TLS/],
  [
    'a mechanism that is not offered',
    1,
    { 'sasl.mechanism': 'OAUTHBEARER', 'sasl.oauthbearer.token': 'x' },
    /enable OAUTHB.* one of PLAIN/
  ]
])('an error is reported with its remedy: %s', async (_, listener, more: Record<string, string>, problem) => {
  const protocol = more['sasl.mechanism'] === undefined ? 'SSL' : 'SASL_SSL'
  const ca = more['ssl.ca.location']
  const named = ca === undefined ? more : { ...more, 'ssl.ca.location': path.join(directory.path, ca) }
  const { exitCode, stderr } = await secured(listener, { 'security.protocol': protocol, ...named }, 'topic', 'list')
  expect(exitCode).toBe(3)
  expect(stderr.replaceAll('\n', ' ')).toMatch(problem)
})
