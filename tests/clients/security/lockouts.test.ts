// Changes, restarts and stored credentials that must neither lock the operator out nor let a deleted user back in.
import { pbkdf2Sync } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { type StartOptions, startBroker, startCluster, tempDir } from '@streambus/testkit'
import { afterAll, expect, test } from 'vitest'
import { run } from './cli.ts'
import { encodeStore } from './keystores.ts'
import { createRsaCa, issue } from './pki.ts'

const directory = tempDir('lockouts')
afterAll(() => directory.remove())
const ca = issue('ca', null)
const server = issue('broker', ca)

function file(name: string, content: string | Buffer): string {
  writeFileSync(`${directory.path}/${name}`, content)
  return `${directory.path}/${name}`
}

type Cli = (line: string, ...settings: string[]) => Promise<{ readonly exitCode: number; readonly output: string }>

/** Starts a broker on the data directory `name`, and stops it after `use`. */
async function withBroker(
  name: string,
  config: StartOptions['config'],
  use: (cli: Cli) => Promise<void>
): Promise<void> {
  const broker = await startBroker({ dataDir: `${directory.path}/${name}-data`, config: { ...config } })
  const cli: Cli = async (line, ...settings) => {
    const args = ['-b', broker.bootstrap, ...settings.flatMap(each => ['-X', each]), ...line.split(' ')]
    const { exitCode, stdout, stderr } = await run(args, { stdin: Buffer.from('secret\n') })
    return { exitCode, output: stdout + stderr }
  }
  try {
    await use(cli)
  } finally {
    await broker.stop()
  }
}

test('an unusable dynamic TLS change is rejected, and a keystore that is lost later does not block the start', async () => {
  const pem = server.key + server.certificate
  const config = { listeners: 'SSL://127.0.0.1:0', 'ssl.keystore.location': file('static.pem', pem) }
  const truststore = file('trust.jks', encodeStore({ type: 'JKS', password: 'changeit', trusted: [ca.certificate] }))
  const tls = ['security.protocol=SSL', `ssl.truststore.location=${truststore}`, 'ssl.truststore.password=changeit']
  const client = issue('client', ca)
  const keystore = file(
    'client.p12',
    encodeStore({ type: 'PKCS12', password: 'pässword', key: client.key, chain: [client.certificate] })
  )
  const mutual = [...tls, `ssl.keystore.location=${keystore}`, 'ssl.keystore.password=pässword']
  const dynamic = file('dynamic.pem', pem)
  await withBroker('tls', config, async cli => {
    for (const [change, reason] of [
      ['listener.name.SSL.ssl.keystore.location=/typo.pem', '/typo.pem does not exist'],
      ['ssl.client.auth=required', 'ssl.truststore.location'],
      ['ssl.cipher.suites=TLS_NO_SUCH_SUITE', 'TLS_NO_SUCH_SUITE'],
      [`ssl.keystore.location=${keystore} ssl.keystore.password=hunter2`, 'the password is wrong'],
      ['ssl.keystore.certificate.chain=-----BEGIN ssl.keystore.key=hunter2', 'neither PEM text']
    ] as const) {
      const { exitCode, output } = await cli(`config set broker 0 ${change}`, ...tls)
      expect([exitCode === 0, output.includes(reason), output.includes('hunter2')], output).toEqual([
        false,
        true,
        false
      ])
    }
    const change = `ssl.keystore.location=${dynamic} ssl.truststore.location=${truststore} ssl.truststore.password=changeit ssl.client.auth=required`
    expect(await cli(`config set broker 0 ${change}`, ...tls)).toEqual({
      exitCode: 0,
      output: expect.not.stringContaining('changeit')
    })
  })
  rmSync(dynamic)
  await withBroker('tls', config, async cli => {
    expect(await cli('topic list', ...mutual)).toMatchObject({ exitCode: 0 })
    expect((await cli('topic list', ...tls)).exitCode).not.toBe(0)
  })
})

test('a user of scram.users.file is added once, and stays deleted', async () => {
  const line = (name: string): string => `SCRAM-SHA-512=[name=${name},password=secret]\n`
  const config = { 'scram.users.file': file('users', line('admin')) }
  await withBroker('users', config, async cli => {
    expect(await cli('user delete admin')).toMatchObject({ exitCode: 0 })
  })
  await withBroker('users', config, async cli => {
    expect((await cli('user list')).output).not.toContain('admin')
    expect(await cli('user add ann')).toMatchObject({ exitCode: 0 })
  })
  for (const [name, isMerged] of [
    ['skipped', false],
    ['merged', true]
  ] as const) {
    file('users', line('admin') + line(name))
    await withBroker('users', { ...config, 'scram.users.merge': isMerged }, async cli => {
      expect((await cli('user list')).output.match(/admin|skipped|merged/g)).toEqual(isMerged ? [name] : null)
    })
  }
})

test('a credential that an earlier release stored for the NFKC form of a password still works', async () => {
  const password = 'area-m²'
  const salted = pbkdf2Sync(password.normalize('NFKC'), 'salt', 4_096, 32, 'sha256').toString('base64')
  const config = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
    'scram.users.file': file('old-users', `SCRAM-SHA-256=[name=ann,salt="${btoa('salt')}",saltedpassword="${salted}"]`)
  }
  const jaas = `sasl.jaas.config=Module required /* password="old" */ username = 'ann' password="${password}";`
  await withBroker('old', config, async cli => {
    for (const mechanism of ['PLAIN', 'SCRAM-SHA-256']) {
      expect(await cli('topic list', `sasl.mechanism=${mechanism}`, jaas)).toMatchObject({ exitCode: 0 })
    }
  })
})

test.each([
  ['an RSA root CA', createRsaCa(), ''],
  ['an intermediate CA with its chain', issue('team', ca, { isIntermediate: true }), ca.certificate]
])("brokers form a cluster with the operator's own CA: %s", async (_, own, rest) => {
  const config = {
    'cluster.ssl.ca.location': file('own-ca.pem', rest + own.certificate),
    'cluster.ssl.ca.key.location': file('own-ca.key', own.key)
  }
  const cluster = await startCluster(2, { config })
  await cluster.stop()
})

test.each([
  [{ certificate: ca.certificate, key: server.key }, /no PEM certificate that belongs to cluster\.ssl\.ca\.key/],
  [issue('team', ca, { isIntermediate: true }), /append its chain/],
  [server, /is not a CA certificate/],
  [issue('old', null, { days: -0.5 }), /expired on/]
])('an unusable cluster CA stops the start with the reason', async ({ certificate, key }, reason) => {
  const config = {
    'cluster.listener': '127.0.0.1:0',
    'cluster.ssl.ca.location': file('bad-ca.pem', certificate),
    'cluster.ssl.ca.key.location': file('bad-ca.key', key)
  }
  await expect(startBroker({ config })).rejects.toThrow(reason)
})
