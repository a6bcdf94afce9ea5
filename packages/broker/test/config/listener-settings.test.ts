import { expect, test } from 'vitest'
import { describeBroker } from '../../src/config/describe.ts'
import { dynamicProblem } from '../../src/config/dynamic.ts'
import { ConfigErrors } from '../../src/config/errors.ts'
import { resolveListener } from '../../src/config/listener-settings.ts'
import { type Config, loadConfig } from '../../src/config/load.ts'

const NONE = { broker: new Map<string, string>(), clusterDefault: new Map<string, string>() }

function keystores(config: Config, broker = NONE.broker): readonly string[] {
  return ['SSL', 'INSIDE_1'].map(name => resolveListener(config, { ...NONE, broker }, name)['ssl.keystore.location'])
}

test('a listener-prefixed setting wins, whether it is from a file, the environment or a dynamic change', async () => {
  const config = await loadConfig({
    filePath: 'server.properties',
    fileText: 'ssl.keystore.location=/all.pem\nlistener.name.ssl.ssl.keystore.location=/ssl.pem',
    environment: { STREAMBUS_LISTENER_NAME_INSIDE_1_SSL_KEYSTORE_LOCATION: '/inside.pem' }
  })
  expect(keystores(config)).toEqual(['/ssl.pem', '/inside.pem'])
  const broker = new Map([['listener.name.ssl.ssl.keystore.location', '/new.pem']])
  expect(keystores(config, broker)).toEqual(['/new.pem', '/inside.pem'])
  expect(keystores(await loadConfig({ flags: { 'ssl.keystore.location': '/all.pem' } }))).toEqual([
    '/all.pem',
    '/all.pem'
  ])
})

test('listener-prefixed settings are validated and described, without their secrets', async () => {
  const flags = { 'listener.name.a.ssl.key.password': 'hunter2', 'listener.name.A.ssl.client.auth': 'required' }
  const rows = describeBroker(await loadConfig({ flags }), NONE)
  const found = rows.filter(({ name }) => name.startsWith('listener.name.'))
  expect(found.map(({ name, value }) => [name, value])).toEqual([
    ['listener.name.a.ssl.client.auth', 'required'],
    ['listener.name.a.ssl.key.password', null]
  ])
  expect(JSON.stringify(rows)).not.toContain('hunter2')
  expect(dynamicProblem('listener.name.a.ssl.client.auth', 'perhaps')).toMatch(/must be one of none, requested, req/)
  const wrong = loadConfig({
    flags: { 'listener.name.a.ssl.client.auth': 'x', 'listener.name.a.ssl.keystore.loc': '/k' }
  })
  await expect(wrong).rejects.toThrow(ConfigErrors)
  await expect(wrong).rejects.toThrow(/ssl\.keystore\.loc .*is not a setting[\s\S]*ssl\.client\.auth is "x"/)
})

test.each([
  ['ssl.truststore.location', 'ssl.truststore.certificates'],
  ['ssl.truststore.certificates', 'ssl.truststore.location'],
  ['ssl.keystore.location', 'ssl.keystore.certificate.chain'],
  ['ssl.keystore.location', 'ssl.keystore.key']
] as const)('a listener-prefixed or dynamic %s replaces a global %s', async (own, global) => {
  const flags = { [global]: '/all', [`listener.name.a.${own}`]: '/own' }
  const config = await loadConfig({ flags })
  const expected = { [own]: '/own', [global]: '' }
  expect(resolveListener(config, NONE, 'A')).toMatchObject(expected)
  expect(resolveListener(config, NONE, 'B')).toMatchObject({ [own]: '', [global]: '/all' })
  expect(resolveListener(config, { ...NONE, broker: new Map([[own, '/own']]) }, 'B')).toMatchObject(expected)
})
