// Files that were written for Apache Kafka.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { describeBroker } from '../../src/config/describe.ts'
import { dynamicProblem } from '../../src/config/dynamic.ts'
import { ConfigErrors } from '../../src/config/errors.ts'
import { isKafkaSetting, KAFKA_SETTING_NAMES } from '../../src/config/kafka-settings.ts'
import { type Config, loadConfig } from '../../src/config/load.ts'
import { readProperties } from '../../src/config/read-properties.ts'
import { isSettingName } from '../../src/config/schema.ts'

const load = (fileText: string): Promise<Config> => loadConfig({ filePath: 'server.properties', fileText })

async function problemsOf(fileText: string): Promise<readonly string[]> {
  const error = await load(fileText).then(
    () => null,
    (reason: unknown) => reason
  )
  return error instanceof ConfigErrors ? error.problems : []
}

describe('server.properties', () => {
  const COMBINED = `
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
num.io.threads=8
authorizer.class.name=
log.dirs=/tmp/kraft-combined-logs
log.retention.hours=168
`

  test('of a combined node starts a broker without a listener for the controller', async () => {
    const { values, listeners, advertised, notes } = await load(COMBINED)
    expect(values).toMatchObject({ 'node.id': 1, 'log.dirs': ['/tmp/kraft-combined-logs'] })
    expect(listeners).toEqual([{ name: 'PLAINTEXT', host: '', port: 9092 }])
    expect(advertised).toEqual([{ host: 'localhost', port: 9092 }])
    expect(notes).toEqual([
      'these Apache Kafka settings have no effect here: controller.listener.names, ' +
        'controller.quorum.bootstrap.servers, inter.broker.listener.name, num.io.threads, process.roles',
      'the controller is built into every broker: no controller listener, separate quorum or ZooKeeper is needed'
    ])
  })

  test('with ZooKeeper, with broker.id and log.dir', async () => {
    const { values, ignored } = await load('broker.id=7\nzookeeper.connect=localhost:2181/kafka\nlog.dir=/data')
    expect(values).toMatchObject({ 'node.id': 7, 'log.dirs': ['/data'] })
    expect([...ignored.keys()]).toEqual(['zookeeper.connect'])
    expect((await load('broker.id=-1\nnode.id=3')).values['node.id']).toBe(3)
    const both = await load('log.dir=/a\nlog.dirs=/b')
    expect(both.values['log.dirs']).toEqual(['/b'])
    expect(both.notes[0]).toContain('log.dir (server.properties line 1) is overridden by log.dirs')
  })

  test('with overrides appended at its end', async () => {
    const { values, notes } = await load('num.partitions=1\nnum.partitions=6')
    expect(values['num.partitions']).toBe(6)
    expect(notes).toEqual([
      'num.partitions is set twice (server.properties line 1, server.properties line 2): the last value is used'
    ])
  })
})

test.each([
  ['ssl.engine.factory.class=a.b.C', 'ssl.engine.factory.class', 'a custom TLS provider'],
  ['sasl.kerberos.service.name=kafka', 'sasl.kerberos.service.name', 'Kerberos or delegation tokens'],
  ['principal.builder.class=a.b.C', 'principal.builder.class', 'a custom authentication class'],
  ['process.roles=controller', 'process.roles', 'a controller-only node']
])('%s requires an unsupported feature', async (text, names, promise) => {
  const problems = await problemsOf(text)
  expect(problems).toHaveLength(1)
  expect(problems[0]).toContain(`${names} (server.properties line 1)`)
  expect(problems[0]).toContain(`requires ${promise}, which this broker does not support`)
})

test('ignored settings are described without their secrets, and are read-only', async () => {
  const config = await load('num.io.threads=8\npassword.encoder.secret=abc')
  const rows = describeBroker(config, { broker: new Map(), clusterDefault: new Map() })
  expect(rows.map(({ name }) => name)).toEqual(rows.map(({ name }) => name).toSorted())
  expect(rows.find(({ name }) => name === 'num.io.threads')).toMatchObject({
    value: '8',
    type: 3,
    source: 4,
    isReadOnly: true
  })
  expect(rows.find(({ name }) => name === 'password.encoder.secret')).toMatchObject({ value: null, isSensitive: true })
  expect(dynamicProblem('num.io.threads', '9')).toBeNull()
})

test('no listed Kafka setting is a StreamBus setting, and typos match no ignored prefix', () => {
  expect(KAFKA_SETTING_NAMES.filter(isSettingName)).toEqual([])
  expect(KAFKA_SETTING_NAMES).toContain('replica.fetch.max.bytes')
  for (const name of ['num.io.thread', 'log.retention', 'sasl', '__proto__']) expect(isKafkaSetting(name)).toBe(false)
})

describe('the format of .properties files', () => {
  const pairs = (text: string): string[][] => readProperties('f', text).map(entry => [entry.name, entry.text])

  test('separators, comments, joined lines and escapes are those of Java', () => {
    const text = '# a=1\n ! b=2\na = 1 \nb:2\r\nc 3\nd=x,\\\n   y\\\\\ne\\=f=\\u00fc\\t|\n\ng\nh=C\\:\\\\data'
    expect(pairs(text)).toEqual([
      ['a', '1'],
      ['b', '2'],
      ['c', '3'],
      ['d', 'x,y\\'],
      ['e=f', 'ü\t|'],
      ['g', ''],
      ['h', 'C:\\data']
    ])
    expect(readProperties('f', '\n\na=\\\n1\nb=2').map(({ where }) => where)).toEqual(['f line 3', 'f line 5'])
  })

  test('any escaped text round-trips', async () => {
    const escaped = (text: string): string =>
      text.replace(/[^\w]/gs, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
    await fc.assert(
      fc.property(fc.string({ minLength: 1, unit: 'binary' }), fc.string({ unit: 'binary' }), (name, value) => {
        fc.pre(value === value.trimEnd())
        expect(pairs(`${escaped(name)}=${escaped(value)}`)).toEqual([[name, value]])
      })
    )
  })
})
