import { expect, test } from 'vitest'
import {
  describeBroker,
  describeTopic,
  describeTopicDefaults,
  isLoggableSetting,
  overridesProblem
} from '../../src/config/describe.ts'
import { ConfigSource } from '../../src/config/dynamic.ts'
import { isSecret } from '../../src/config/kafka-settings.ts'
import { loadConfig } from '../../src/config/load.ts'

const mapOf = (settings: Record<string, string>): Map<string, string> => new Map(Object.entries(settings))
const load = (fileText: string) => loadConfig({ filePath: 'server.properties', fileText })

test.each([
  ['broker', { 'num.io.threads': '16', 'listener.name.external.num.network.threads': '4' }],
  ['broker', { 'metric.reporters': 'a.B', 'cordoned.log.dirs': '', 'remote.log.storage.system.enable': 'false' }],
  ['broker', { 'sasl.kerberos.min.time.before.relogin': '60000', 'sasl.kerberos.kinit.cmd': '/usr/bin/kinit' }],
  ['broker', { 'sasl.kerberos.ticket.renew.jitter': '0.05', 'sasl.kerberos.principal.to.local.rules': 'DEFAULT' }],
  ['broker', { 'listener.name.external.sasl.kerberos.ticket.renew.window.factor': '0.8' }],
  ['broker', { 'delegation.token.expiry.time.ms': '86400000', 'delegation.token.max.lifetime.ms': '604800000' }],
  ['topic', { 'message.format.version': '3.0-IV1', 'message.downconversion.enable': 'true' }],
  ['topic', { 'remote.copy.lag.ms': '0', 'remote.copy.lag.bytes': '0' }],
  ['topic', { 'message.timestamp.difference.max.ms': '9223372036854775807' }],
  [
    'topic',
    {
      'message.timestamp.difference.max.ms': '5',
      'message.timestamp.before.max.ms': '5',
      'message.timestamp.after.max.ms': '5'
    }
  ]
] as const)('a %s accepts %j', (resource, settings) => {
  expect(overridesProblem(resource, mapOf(settings))).toBeNull()
})

test.each([
  ['broker', 'num.io.threads', 'many', 'must be a whole number'],
  ['broker', 'num.io.thread', '8', 'is not a broker setting'],
  ['broker', 'max.connection.creation.rate', '10', 'requires connection rate limits'],
  ['broker', 'listener.name.external.max.connections', '10', 'cannot be set for one listener'],
  ['broker', 'listener.name.external.ssl.provider', 'BCJSSE', 'requires a custom TLS provider'],
  ['broker', 'sasl.kerberos.min.time.before.relogin', 'soon', 'must be a whole number'],
  ['broker', 'delegation.token.expiry.time.ms', 'abc', 'must be a whole number'],
  ['broker', 'sasl.kerberos.ticket.renew.jitter', 'abc', 'must be a number'],
  ['broker', 'listener.name.external.sasl.kerberos.ticket.renew.window.factor', '', 'must be a number'],
  ['broker', 'sasl.kerberos.service.name', 'kafka', 'requires Kerberos'],
  ['broker', 'sasl.kerberos.principal.to.local.rules', 'RULE:[1:$1]', 'requires Kerberos'],
  ['broker', 'delegation.token.secret.key', 'secret', 'delegation tokens'],
  ['broker', 'cordoned.log.dirs', '/data', 'requires cordoning'],
  ['broker', 'process.roles', 'broker', 'cannot be changed at run time'],
  ['topic', 'remote.copy.lag.ms', 'soon', 'must be'],
  ['topic', 'message.timestamp.difference.max.ms', '5', 'is not enforced'],
  ['topic', 'confluent.placement.constraints', '{}', 'is not a topic setting']
] as const)('a %s rejects %s=%s', (resource, name, text, problem) => {
  expect(overridesProblem(resource, mapOf({ [name]: text }))).toContain(problem)
})

test('a broker describes them with their layers, as having no effect, and hides secrets', async () => {
  const clusterDefault = mapOf({ 'num.io.threads': '9', 'confluent.license.secret': 'hidden' })
  const rows = describeBroker(await load('num.io.threads=8'), {
    broker: mapOf({ 'num.io.threads': '10' }),
    clusterDefault
  })
  expect(rows.filter(({ name }) => name === 'num.io.threads')).toMatchObject([
    {
      value: '10',
      source: ConfigSource.dynamicBroker,
      isReadOnly: false,
      documentation: expect.stringContaining('no effect'),
      synonyms: [{ value: '10' }, { value: '9' }, { value: '8' }]
    }
  ])
  expect(rows.find(({ name }) => name === 'confluent.license.secret')).toMatchObject({
    value: null,
    synonyms: [{ value: null }]
  })
  expect(['num.io.threads', 'confluent.license.secret'].map(isLoggableSetting)).toEqual([true, false])
})

test.each([
  ['delegation.token.max.lifetime.ms', '604800000', 5],
  ['sasl.kerberos.principal.to.local.rules', 'DEFAULT', 7],
  ['sasl.login.refresh.window.factor', '0.8', 6],
  ['listener.name.external.sasl.kerberos.ticket.renew.jitter', '0.05', 6],
  ['listener.name.token.num.network.threads', '4', 3],
  ['listener.name.token.ssl.client.auth', 'required', 2]
])('%s is not a secret', async (name, value, type) => {
  const rows = describeBroker(await load(''), { broker: mapOf({ [name]: value }), clusterDefault: new Map() })
  expect(rows.find(row => row.name === name)).toMatchObject({ value, type, isSensitive: false })
  expect([isSecret(name), isLoggableSetting(name)]).toEqual([false, true])
})

test.each([
  'delegation.token.secret.key',
  'delegation.token.master.key',
  'listener.name.external.delegation.token.secret.key',
  'listener.name.external.ssl.keystore.key',
  'listener.name.external.ssl.key.password',
  'listener.name.external.plain.sasl.jaas.config',
  'sasl.oauthbearer.client.credentials.client.secret',
  'admin.tokens'
])('%s is a secret', name => {
  expect([isSecret(name), isLoggableSetting(name)]).toEqual([true, false])
})

test('a topic describes only those that it sets', async () => {
  const defaults = describeTopicDefaults(await load(''), { broker: new Map(), clusterDefault: new Map() })
  const rows = describeTopic(defaults, mapOf({ 'message.format.version': '2.8' }))
  expect(rows.filter(row => !defaults.includes(row))).toMatchObject([
    { value: '2.8', source: ConfigSource.topic, documentation: expect.stringContaining('No effect') }
  ])
})
