// The admin port and the schema registry's port check client certificates as the Kafka listeners do.
import { writeFileSync } from 'node:fs'
import https from 'node:https'
import type { KeyAndCertificate } from '@streambus/base/certificates'
import { startBroker, tempDir } from '@streambus/testkit'
import { afterAll, expect, test } from 'vitest'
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
  const options = { ca: ca.certificate, agent: false, ...(client && { key: client.key, cert: client.certificate }) }
  return new Promise(resolve => {
    https
      .get(`${url}/subjects`, options, response => resolve(response.resume().statusCode ?? 0))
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
