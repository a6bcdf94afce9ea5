// The admin port and the schema registry's port check client certificates as the Kafka listeners do.
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import https from 'node:https'
import { json } from 'node:stream/consumers'
import type { KeyAndCertificate } from '@streambus/base/certificates'
import { Broker } from '@streambus/broker'
import { freePort, type StartOptions, startBroker, tempDir } from '@streambus/testkit'
import { afterAll, expect, test, vi } from 'vitest'
import { run } from './cli.ts'
import { issue } from './pki.ts'

const directory = tempDir('https-ports')
afterAll(() => directory.remove())
const ca = issue('ca', null)
const server = issue('broker', ca)
writeFileSync(`${directory.path}/ca.pem`, ca.certificate)
writeFileSync(`${directory.path}/broker.pem`, server.key + server.certificate)
const HTTPS = {
  'admin.listener': 'https://127.0.0.1:0',
  'schema.registry.listener': 'https://127.0.0.1:0',
  'ssl.keystore.location': `${directory.path}/broker.pem`,
  'ssl.truststore.location': `${directory.path}/ca.pem`
}

function listSubjects(url: string, client: KeyAndCertificate | null): Promise<number | 'rejected'> {
  return get(`${url}/subjects`, client ? { key: client.key, cert: client.certificate } : {})
}

function get(url: string, given: https.RequestOptions): Promise<number | 'rejected'> {
  const options = { ca: ca.certificate, agent: false, ...given }
  return new Promise(resolve => {
    https
      .get(url, options, response => response.resume().on('end', () => resolve(response.statusCode ?? 0)))
      .on('error', () => resolve('rejected'))
  })
}

test('a port without a login rejects a certificate that matches no mapping rule', async () => {
  const rules = { 'ssl.client.auth': 'required', 'ssl.principal.mapping.rules': 'RULE:^CN=(app),O=StreamBus$/$1/' }
  const broker = await startBroker({ config: { ...HTTPS, ...rules } })
  try {
    for (const url of [broker.adminUrl, broker.schemaRegistryUrl]) {
      expect(await listSubjects(url, issue('app', ca))).toBe(200)
      expect(await listSubjects(url, issue('other', ca))).toBe('rejected')
    }
  } finally {
    await broker.stop()
  }
})

test("a signed URL of the gateway ends with its signer's certificate", async () => {
  const config = { ...HTTPS, 'http.listener': 'https://127.0.0.1:0', 'ssl.client.auth': 'required' }
  await using broker = await startBroker({ config, topics: ['t'] })
  const { key, certificate: cert } = issue('app', ca, { fromMs: Date.now() - 23 * 3_600_000, days: 1 })
  const url = `${broker.httpUrl}/topics/t/signed-urls?expires_in_ms=86400000`
  const request = https.request(url, { method: 'POST', ca: ca.certificate, agent: false, key, cert }).end()
  const [response] = await once(request, 'response')
  expect(await json(response)).toMatchObject({ expires_at_ms: new X509Certificate(cert).validToDate.getTime() })
})

test('a dynamic ssl.client.auth applies as soon as a restarted broker runs', async () => {
  const options = { dataDir: `${directory.path}/data`, config: HTTPS }
  const first = await startBroker(options)
  const change = await run(['-b', first.bootstrap, 'config', 'set', 'broker', '0', 'ssl.client.auth=required'])
  await first.stop()
  expect(change).toMatchObject({ exitCode: 0 })
  const broker = await startBroker(options)
  try {
    for (const url of [broker.adminUrl, broker.schemaRegistryUrl]) {
      expect(await listSubjects(url, null)).toBe('rejected')
      expect(await listSubjects(url, issue('app', ca))).toBe(200)
    }
  } finally {
    await broker.stop()
  }
})

/** Options for a broker whose metadata has the dynamic settings. */
async function withDynamic(name: string, config: object, settings: readonly string[]): Promise<StartOptions> {
  const options = { dataDir: `${directory.path}/${name}`, config: { ...HTTPS, ...config } }
  const first = await startBroker(options)
  const change = await run(['-b', first.bootstrap, 'config', 'set', 'broker', '0', ...settings])
  await first.stop()
  expect(change).toMatchObject({ exitCode: 0 })
  return options
}

/** Holds the startup at a late step, until `during` has finished. */
async function startSlowly(options: StartOptions, during: (adminUrl: string) => Promise<void>) {
  const adminUrl = `https://127.0.0.1:${await freePort()}`
  const starting = vi.spyOn(Broker.prototype, 'start').mockImplementationOnce(function (this: Broker) {
    starting.mockRestore()
    vi.spyOn(this.schemas, 'start').mockImplementationOnce(() => during(adminUrl).then(() => this.schemas.start()))
    return this.start()
  })
  return startBroker({ ...options, config: { ...options.config, 'admin.listener': adminUrl } })
}

test('a starting broker allows only super users and health probes, whatever its own ACLs allow', async () => {
  const config = {
    ...HTTPS,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true,
    'admin.tokens': 'a-token-of-sixteen-letters'
  }
  const token = { headers: { Authorization: `Bearer ${config['admin.tokens']}` } }
  for (const [superUser, expected] of [
    ['User:root', 403],
    ['Token:admin', 200]
  ] as const) {
    const broker = await startSlowly({ config: { ...config, 'super.users': superUser } }, async url => {
      expect(await get(`${url}/api/v1/log-level`, token)).toBe(expected)
      expect(await get(`${url}/health/live`, {})).toBe(200)
    })
    const status = await get(`${broker.adminUrl}/api/v1/log-level`, token)
    await broker.stop()
    expect(status).toBe(200)
  }
})

test('a connection from the startup does not bypass a dynamic ssl.client.auth', async () => {
  const agent = new https.Agent({ keepAlive: true, maxSockets: 1 })
  const broker = await startSlowly(await withDynamic('early', {}, ['ssl.client.auth=required']), async url => {
    expect(await get(`${url}/health/live`, { agent })).toBe(200)
  })
  try {
    expect(await get(`${broker.adminUrl}/subjects`, { agent })).toBe(503)
    expect(await get(`${broker.adminUrl}/subjects`, { agent })).toBe('rejected')
  } finally {
    agent.destroy()
    await broker.stop()
  }
})

test.each(['keystore', 'truststore'])('a lost dynamic %s does not bring back the static truststore', async lost => {
  const newCa = issue('new-ca', null)
  const files = { keystore: server.key + server.certificate, truststore: newCa.certificate }
  const pathOf = (store: string): string => `${directory.path}/${lost}-${store}.pem`
  for (const [store, text] of Object.entries(files)) writeFileSync(pathOf(store), text)
  const settings = Object.keys(files).map(store => `ssl.${store}.location=${pathOf(store)}`)
  const options = await withDynamic(lost, { 'ssl.client.auth': 'required' }, settings)
  rmSync(pathOf(lost))
  const broker = await startBroker(options)
  try {
    for (const url of [broker.adminUrl, broker.schemaRegistryUrl]) {
      expect(await listSubjects(url, issue('app', ca))).toBe('rejected')
      expect(await listSubjects(url, issue('app', newCa))).toBe(lost === 'keystore' ? 200 : 'rejected')
    }
  } finally {
    await broker.stop()
  }
})
