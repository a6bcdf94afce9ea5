// Every security setting, in every spelling, is either in effect or rejected by name.
import { describe, expect, test } from 'vitest'
import { dynamicProblem } from '../../src/config/dynamic.ts'
import {
  LISTENER_SETTINGS,
  type ListenerSettingName,
  MECHANISM_PREFIXES,
  NO_DYNAMIC_SETTINGS,
  resolveListener
} from '../../src/config/listener-settings.ts'
import { type ConfigInput, loadConfig } from '../../src/config/load.ts'
import { environmentName } from '../../src/config/schema.ts'
import type { Setting } from '../../src/config/setting.ts'

const LISTENERS = {
  listeners: 'MY-APP://:1,MY-APP_2://:3',
  'listener.security.protocol.map': 'MY-APP:SSL,MY-APP_2:SSL'
}
const MODULES: Readonly<Record<string, string>> = { s: 'scram.Scram', o: 'oauthbearer.OAuthBearer' }
const SAMPLES: Partial<Record<ListenerSettingName, string>> = {
  'ssl.keystore.type': 'JKS',
  'ssl.truststore.type': 'JKS',
  'ssl.client.auth': 'required',
  'ssl.principal.mapping.rules': 'RULE:a/b/',
  'ssl.enabled.protocols': 'TLSv1.3',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.oauthbearer.jwks.endpoint.url': 'file:/keys'
}

/** A valid value that is not the default. */
function sampleOf(name: ListenerSettingName, mechanism: string | null): string {
  const module = `org.apache.kafka.common.security.${MODULES[mechanism?.[0] ?? ''] ?? 'plain.Plain'}LoginModule`
  return name === 'sasl.jaas.config' ? `${module} required;` : (SAMPLES[name] ?? '2048')
}

const problemOf = (input: ConfigInput): Promise<string> => loadConfig(input).then(() => '', String)

describe.each(Object.keys(LISTENER_SETTINGS) as ListenerSettingName[])('%s', name => {
  const { format } = LISTENER_SETTINGS[name] as Setting<unknown>
  const spellings = [
    { full: name, mechanism: null },
    { full: `listener.name.MY-APP.${name}`, mechanism: null },
    ...MECHANISM_PREFIXES.map(mechanism => ({ full: `listener.name.my-app.${mechanism}.${name}`, mechanism }))
  ]

  test('is in effect or rejected in a file, as a flag, as a variable and as a dynamic setting', async () => {
    for (const { full, mechanism } of spellings) {
      const text = sampleOf(name, mechanism)
      const isSupported =
        mechanism === null ||
        (mechanism !== 'gssapi' && /jaas|reauth/.test(name)) ||
        (mechanism === 'oauthbearer' && name.includes('oauthbearer'))
      for (const input of [
        { fileText: `${full}=${text}`, flags: LISTENERS },
        { flags: { ...LISTENERS, [full]: text } },
        { environment: { [environmentName(full)]: text }, flags: LISTENERS }
      ]) {
        if (!isSupported) {
          expect(await problemOf(input)).toContain(full)
          continue
        }
        const config = await loadConfig(input)
        const valueOn = (listener: string) =>
          format(resolveListener(config, NO_DYNAMIC_SETTINGS, listener, mechanism)[name])
        expect([valueOn('MY-APP'), valueOn('MY-APP_2') === text], full).toEqual([text, full === name])
      }
      const problem = dynamicProblem(full, text)
      if (mechanism === null && name.startsWith('ssl.')) {
        const layers = { ...NO_DYNAMIC_SETTINGS, clusterDefault: new Map([[full, text]]) }
        const values = resolveListener(await loadConfig({ flags: LISTENERS }), layers, 'MY-APP')
        expect([problem, format(values[name])]).toEqual([null, text])
      } else expect(problem).toContain(full)
    }
  })
})

test.each([
  'listener.name.a.plain.sasl.server.callback.handler.class=com.example.Ldap',
  'listener.name.a.sasl.enabled.mechanism=PLAIN',
  'listener.name.a.super.users=User:a',
  'listener.name.a.plain.sasl.jaas.config=com.example.PlainLoginModule required;',
  'listener.name.a.oauthbearer.sasl.jaas.config=org.apache.kafka.x.OAuthBearerLoginModule required unsecuredValidatorRequiredScope=a;',
  'sasl.oauthbearer.expected.audiences=kafka',
  'sasl.oauthbearer.jwt.validator.class=com.example.Validator',
  'ssl.provider=BCFIPS',
  'ssl.allow.dn.changes=false',
  'cluster.ssl.ca.key.location=/ca.key'
])('%s is rejected by name', async line => {
  expect(await problemOf({ fileText: line })).toContain(line.split('=')[0])
})

test('a security variable of the Kafka image is rejected, unless its counterpart is set', async () => {
  const environment = { KAFKA_SSL_CLIENT_AUTH: 'required', KAFKA_SASL_USERNAME: 'of a client' }
  expect(await problemOf({ environment })).toMatch(/an error:\n.*KAFKA_SSL_CLIENT_AUTH .* STREAMBUS_SSL_CLIENT_AUTH$/)
  expect(await problemOf({ environment: { ...environment, STREAMBUS_SSL_CLIENT_AUTH: 'required' } })).toBe('')
})

test.each([
  ['KAFKA_LISTENERS', 'PLAINTEXT://:9092,SASL_SSL://:9094', true],
  ['KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP', 'INTERNAL:PLAINTEXT, EXTERNAL:ssl', true],
  ['KAFKA_LISTENERS', 'PLAINTEXT://:9092', false],
  ['KAFKA_LISTENER_SECURITY_PROTOCOL_MAP', 'CONTROLLER:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL', false]
])('%s=%s stops the start: %s', async (variable, text, isRejected) => {
  expect((await problemOf({ environment: { [variable]: text } })).includes(variable)).toBe(isRejected)
})

test.each([
  { 'listener.security.protocol.map': 'CONTROLLER:SSL' },
  { 'inter.broker.listener.name': 'SSL' },
  { 'security.inter.broker.protocol': 'SASL_SSL' }
])('with %o the cluster port is never opened in plaintext', async secured => {
  const flags = {
    listeners: 'SSL://:1,PLAINTEXT://:3,CONTROLLER://:2',
    'controller.listener.names': 'CONTROLLER',
    ...secured
  }
  expect((await loadConfig({ flags })).cluster.listener).toBeNull()
  for (const more of [{ 'cluster.join': 'other' }, { 'cluster.listener': ':5' }]) {
    expect(await problemOf({ flags: { ...flags, ...more } })).toContain('cluster.ssl.ca.location')
  }
  const ca = { 'cluster.ssl.ca.location': '/ca.pem', 'cluster.ssl.ca.key.location': '/ca.key' }
  expect((await loadConfig({ flags: { ...flags, ...ca } })).cluster.listener).toMatchObject({ port: 2 })
})

test.each([
  ['a.properties', 'ssl.key.passwordhunter2'],
  ['a.properties', 'ssl.key.password=\nhunter2'],
  ['a.properties', 'ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nMIGHhunter2\nAb/hunter2+Q==\nhunter2Q=\n-----END'],
  ['a.properties', 'sasl.jaas.config=org.apache.kafka.PlainLoginModule required user_a="hunter2'],
  ['a.properties', 'sasl.jaas.config=hunter2 required;'],
  ['a.properties', 'admin.tokens=hunter2'],
  ['a.properties', 'listener.name.a.sasl.oauthbearer.jwks.endpoint.url=https://me:hunter2@idp/keys'],
  ...['*hunter2', '>hunter2', '|hunter2', '!a!hunter2 b', '"a" hunter2', '"\\Uhunter2"', '] hunter2', '{hunter2}'].map(
    value => ['a.yaml', `ssl.key.password: ${value}`]
  )
])('the error for %s with %j does not show the secret', async (filePath, fileText) => {
  const problem = await problemOf({ filePath, fileText })
  expect(problem).toContain('line')
  expect(problem).not.toContain('hunter2')
})
