// A global ssl.client.auth does not apply to SASL_SSL listeners (KIP-684), and the startup warns of it.
import { writeFileSync } from 'node:fs'
import { type Log, SILENT_LOG } from '@streambus/broker'
import { startBroker, tempDir } from '@streambus/testkit'
import { afterAll, expect, test } from 'vitest'
import { run } from './cli.ts'
import { issue } from './pki.ts'

const directory = tempDir('client-auth-warning')
afterAll(() => directory.remove())
const ca = issue('ca', null)
const server = issue('broker', ca)
writeFileSync(`${directory.path}/ca.pem`, ca.certificate)
writeFileSync(`${directory.path}/broker.pem`, server.key + server.certificate)
const PREFIXED = 'listener.name.sasl_ssl.ssl.client.auth'

/** `dynamic` is set after the startup, for the next one. */
async function startupWarnings(config: Record<string, string>, dynamic?: string): Promise<readonly string[]> {
  const warnings: string[] = []
  const log: Log = Object.assign(Object.create(SILENT_LOG), {
    named: () => log,
    warn: (message: string) => warnings.push(message)
  })
  const broker = await startBroker({
    log,
    dataDir: `${directory.path}/data`,
    config: {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0',
      'ssl.keystore.location': `${directory.path}/broker.pem`,
      'ssl.truststore.location': `${directory.path}/ca.pem`,
      ...config
    }
  })
  const [plaintext = ''] = broker.bootstrap.split(',')
  if (dynamic !== undefined) await run(['-b', plaintext, 'config', 'set', 'broker', '0', dynamic])
  await broker.stop()
  return warnings.filter(message => message.includes('KIP-684'))
}

test('the warning names the prefixed setting, for a static and a dynamic ssl.client.auth', async () => {
  const warning = [expect.stringContaining(`${PREFIXED}=required`)]
  expect(await startupWarnings({ 'ssl.client.auth': 'required' })).toEqual(warning)
  expect(await startupWarnings({ 'ssl.client.auth': 'required', [PREFIXED]: 'none' })).toEqual([])
  expect(await startupWarnings({}, 'ssl.client.auth=required')).toEqual([])
  expect(await startupWarnings({})).toEqual(warning)
})
