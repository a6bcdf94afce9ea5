import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { ConfigErrors } from '../../src/config/errors.ts'
import { NO_DYNAMIC_SETTINGS, resolveListener } from '../../src/config/listener-settings.ts'
import type { Config } from '../../src/config/load.ts'
import { startConfig } from '../../src/config/start-config.ts'
import { parseJaasFile, usersOfJaas } from '../../src/security/sasl/jaas.ts'

type Texts = Readonly<Record<string, string>>

const DEFAULTS = 'advertised.listeners=PLAINTEXT://localhost:9092\nadmin.listener=:8080\nlog.dirs=/data'
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const PROPERTIES = '/mnt/shared/config/server.properties'
const SASL = { KAFKA_LISTENERS: 'SASL_PLAINTEXT://:9092', KAFKA_SASL_ENABLED_MECHANISMS: 'PLAIN' }
const JAAS = { ...SASL, KAFKA_OPTS: '-Djava.security.auth.login.config=/jaas' }

function load(environment: Texts, files: Texts = {}): Promise<Config> {
  return startConfig({
    environment: { STREAMBUS_KAFKA_VARIABLES: 'true', STREAMBUS_DEFAULTS: '/defaults', ...environment },
    readFile(path) {
      const text = path === '/defaults' ? DEFAULTS : files[path]
      if (text === undefined) throw Object.assign(new Error('missing'), { code: 'ENOENT' })
      return Buffer.from(text)
    }
  })
}

const problemOf = (environment: Texts, files?: Texts): Promise<string> =>
  load(environment, files).then(
    () => '',
    (error: ConfigErrors) => error.problems.join('\n')
  )

const plainUsers = (config: Config, listener: string): unknown =>
  usersOfJaas(resolveListener(config, NO_DYNAMIC_SETTINGS, listener, 'PLAIN')['sasl.jaas.config'])

describe('settings', () => {
  test.each(['', 'false'])('are not read with STREAMBUS_KAFKA_VARIABLES=%s', async STREAMBUS_KAFKA_VARIABLES => {
    const config = await load({ STREAMBUS_KAFKA_VARIABLES, KAFKA_NUM_PARTITIONS: '7' })
    expect([config.values['num.partitions'], config.notes]).toEqual([1, []])
  })

  test('override the file and yield to STREAMBUS_*, and startup lists each variable', async () => {
    const { values, notes } = await load(
      {
        STREAMBUS_CONFIG: '/file',
        KAFKA_CFG_NUM_PARTITIONS: '"7"',
        KAFKA_BROKER_ID: '4',
        STREAMBUS_NODE_ID: '5',
        KAFKA_COMPRESSION_TYPE: 'unsupported',
        STREAMBUS_COMPRESSION_TYPE: 'lz4',
        KAFKA_NUM_IO_THREADS: '2',
        KAFKA_HEAP_OPTS: '-Xmx1g',
        KAFKA_LOG_LEVEL: 'TRACE',
        KAFKA_SASL_PASSWORD: 'of a client',
        KAFKA_PORT: 'tcp://10.0.0.1:9092',
        KAFKA_SSL_PORT_9093_TCP_PROTO: 'tcp',
        KAFKA_HEADLESS_SERVICE_PORT_CLIENT: '9092'
      },
      { '/file': 'num.partitions=2\nbroker.rack=a' }
    )
    expect(values).toMatchObject({ 'num.partitions': 7, 'node.id': 5, 'compression.type': 'lz4', 'broker.rack': 'a' })
    expect(notes.slice(0, 3)).toEqual([
      'Kafka variables used: KAFKA_CFG_NUM_PARTITIONS',
      'Kafka variables overridden: KAFKA_BROKER_ID, KAFKA_COMPRESSION_TYPE',
      'Kafka variables ignored: KAFKA_HEAP_OPTS, KAFKA_LOG_LEVEL, KAFKA_NUM_IO_THREADS, KAFKA_SASL_PASSWORD'
    ])
  })

  test('CLUSTER_ID counts only beside a Kafka variable', async () => {
    expect((await load({ CLUSTER_ID: 'a', KAFKA_SERVICE_HOST: 'h' })).values['cluster.id']).toBe('')
    expect((await load({ CLUSTER_ID: 'a', KAFKA_NODE_ID: '1' })).values['cluster.id']).toBe('a')
  })

  test('the advertised host name and port of old files become a listener', async () => {
    const { advertised } = await load({ KAFKA_ADVERTISED_HOST_NAME: 'kafka', KAFKA_ADVERTISED_PORT: '19092' })
    expect(advertised).toEqual([{ host: 'kafka', port: 19_092 }])
  })

  test('the advertised host name applies to given listeners too', async () => {
    const { advertised } = await load({ KAFKA_LISTENERS: 'PLAINTEXT://:9092', KAFKA_ADVERTISED_HOST_NAME: 'kafka' })
    expect(advertised).toEqual([{ host: 'kafka', port: 9092 }])
  })

  test.each(['CLUSTER_ID', 'KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID'])('%s may have padding', async variable => {
    expect((await load({ KAFKA_NODE_ID: '1', [variable]: 'abc==' })).values['cluster.id']).toBe('abc')
  })

  test('a mounted server.properties is treated like the variables', async () => {
    const { advertised } = await load({}, { [PROPERTIES]: 'listeners=PLAINTEXT://:9092' })
    expect(advertised).toEqual([{ host: '', port: 9092 }])
    expect(await problemOf({}, { [PROPERTIES]: 'zookeeper.connect=z\nbroker.id=2' })).toMatch(/through ZooKeeper/)
  })

  test('an unknown variable that requires no security is ignored', async () => {
    const { notes } = await load({ KAFKA_LISTENER_SECURITY_PROTOCOL: 'PLAINTEXT', KAFKA_SSL_SECRETS_DIR: '/x' })
    expect(notes).toEqual(['Kafka variables ignored: KAFKA_LISTENER_SECURITY_PROTOCOL, KAFKA_SSL_SECRETS_DIR'])
    expect(await problemOf({ KAFKA_LISTENER_SECURITY_PROTOCOL: 'SSL' })).toMatch(/unknown security setting/)
  })

  test("Bitnami's advertised port does not change the bound port", async () => {
    const { listeners } = await load({ KAFKA_CFG_ADVERTISED_LISTENERS: 'PLAINTEXT://localhost:29092' })
    expect(listeners.map(({ port }) => port)).toEqual([9092])
  })

  test('a CONTROLLER listener never serves clients, and a voter may lack its host', async () => {
    const { listeners, cluster } = await load({
      KAFKA_BROKER_ID: '1',
      KAFKA_CFG_LISTENERS: 'SASL_PLAINTEXT://:9092,CONTROLLER://:9093',
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT',
      KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: '1@:9093'
    })
    expect([listeners.map(({ name }) => name), cluster.listener]).toEqual([['SASL_PLAINTEXT'], null])
  })

  test.each<[Texts, RegExp]>([
    [{ STREAMBUS_KAFKA_VARIABLES: 'maybe' }, /must be true or false/],
    [{ KAFKA_NUM_PARTITIONS: 'many' }, /KAFKA_NUM_PARTITIONS/],
    [{ KAFKA_PROCESS_ROLES: 'controller' }, /controller-only.*STREAMBUS_CLUSTER_JOIN/],
    [{ KAFKA_ZOOKEEPER_CONNECT: 'z:2181', KAFKA_BROKER_ID: '2' }, /through ZooKeeper/],
    [{ KAFKA_CFG_ZOOKEEPER_CONNECT: 'z', KAFKA_CFG_DEFAULT_REPLICATION_FACTOR: '3' }, /through ZooKeeper/],
    [{ KAFKA_NODE_ID_COMMAND: 'hostname' }, /is not run/],
    [{ KAFKA_SSL_CLIENT_AUTHENTICATION: 'required' }, /unknown security setting/],
    [{ KAFKA_SSL_CLIENT_AUTH: 'none', KAFKA_CFG_SSL_CLIENT_AUTH: 'required' }, /different values/],
    [{ KAFKA_AUTHORIZER_CLASS_NAME: 'com.example.Authorizer' }, /custom authorizers/],
    [{ KAFKA_SASL_KERBEROS_SERVICE_NAME: 'kafka' }, /Kerberos/],
    [{ KAFKA_NODE_ID: '1', ALLOW_PLAINTEXT_LISTENER: 'no' }, /forbids plaintext/],
    [{ KAFKA_LISTENERS: 'SSL://:9092', KAFKA_SSL_KEY_CREDENTIALS: 'hunter2' }, /KAFKA_SSL_KEY_CREDENTIALS names/],
    [JAAS, /KAFKA_OPTS names cannot be read/],
    [{ ...SASL, KAFKA_CLIENT_USERS: 'a,b', KAFKA_CLIENT_PASSWORDS: 'hunter2' }, /one password for each user/],
    [{ ...SASL, KAFKA_CONTROLLER_QUORUM_VOTERS: '1@a:9093,2@b:9093' }, /cluster\.ssl\.ca\.location/]
  ])('%j fails startup', async (environment, expected) => {
    const problem = await problemOf(environment)
    expect(problem).toMatch(expected)
    expect(problem).not.toContain('hunter2')
  })
})

describe('security', () => {
  test('the HTTP ports are not exposed beside secured listeners unless a STREAMBUS_ variable sets them', async () => {
    expect(await load(SASL)).toMatchObject({ adminListener: { host: '127.0.0.1' }, schemaRegistryListener: null })
    expect((await load({ ...SASL, STREAMBUS_ADMIN_LISTENER: ':8080' })).adminListener?.host).toBe('')
    expect((await load({ KAFKA_NODE_ID: '1' })).adminListener?.host).toBe('')
  })

  test('a listener name may contain a hyphen, written as three underscores', async () => {
    const config = await load({
      KAFKA_LISTENERS: 'MY-APP://:9092',
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'MY-APP:SASL_PLAINTEXT',
      KAFKA_LISTENER_NAME_MY___APP_PLAIN_SASL_JAAS_CONFIG: `${PLAIN} user_a="b";`
    })
    expect(plainUsers(config, 'MY-APP')).toEqual(new Map([['a', 'b']]))
  })

  test("a listener's section of the JAAS file overrides KafkaServer, and a setting overrides both", async () => {
    const files = {
      '/jaas': `KafkaServer{${PLAIN} user_a=x;};\r\nsasl_plaintext.KafkaServer {${PLAIN} user_b="\\\\";};`
    }
    expect(plainUsers(await load(JAAS, files), 'SASL_PLAINTEXT')).toEqual(new Map([['b', '\\']]))
    const overridden = await load({ ...JAAS, STREAMBUS_SASL_JAAS_CONFIG: `${PLAIN} user_c="y";` }, files)
    expect(plainUsers(overridden, 'SASL_PLAINTEXT')).toEqual(new Map([['c', 'y']]))
  })

  test('obsolete TLS versions are dropped from a list that has a current one', async () => {
    const { values } = await load({ KAFKA_SSL_ENABLED_PROTOCOLS: 'TLSv1.2, TLSv1.1,TLSv1' })
    expect(values['ssl.enabled.protocols']).toEqual(['TLSv1.2'])
    expect(await problemOf({ KAFKA_SSL_ENABLED_PROTOCOLS: 'TLSv1' })).toMatch(/ssl\.enabled\.protocols/)
  })

  test('a custom login module fails startup', async () => {
    expect(await problemOf(JAAS, { '/jaas': 'KafkaServer { com.example.Ldap required; };' })).toMatch(/example\.Ldap/)
  })

  test('the JAAS file parser terminates on any input, and quotes none of it', async () => {
    const piece = fc.constantFrom('{', '}', ';', '=', '"', 'required', 'hunter2', '/*', '*/', '//', '\n')
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 30 }), pieces => {
        const parsed = parseJaasFile(pieces.join(' '))
        expect('problem' in parsed ? parsed.problem : '').not.toContain('hunter2')
      })
    )
  })

  test("Bitnami's TLS listeners require a client certificate unless a variable says otherwise", async () => {
    const clientAuth = async (more: Texts): Promise<string> => {
      const config = await load({ KAFKA_CFG_LISTENERS: 'SSL://:9092', ...more })
      return resolveListener(config, NO_DYNAMIC_SETTINGS, 'SSL')['ssl.client.auth']
    }
    expect(await clientAuth({})).toBe('required')
    // Only Apache's and Confluent's images read this variable, so the KAFKA_CFG_ one is a leftover.
    expect(await clientAuth({ KAFKA_SSL_KEYSTORE_FILENAME: 'kafka.jks' })).toBe('none')
    expect(await clientAuth({ KAFKA_TLS_CLIENT_AUTH: 'none' })).toBe('none')
    expect(await clientAuth({ KAFKA_TLS_CLIENT_AUTH: 'none', KAFKA_TLS_SSL_CLIENT_AUTH: 'requested' })).toBe(
      'requested'
    )
  })
})

describe('the log directory', () => {
  const mounted = { '/proc/self/mountinfo': '2 1 8:1 /volume /var/lib/kafka/data rw' }
  const ours = { '/data/meta.properties': '' }
  const kafka = { '/tmp/kafka-logs/meta.properties': '', '/tmp/kafka-logs/bootstrap.checkpoint': '' }

  test.each<[string, Texts, Texts, string, RegExp]>([
    ['is /data without a volume', {}, {}, '/data', /^$/],
    ['is a mounted data path', {}, mounted, '/var/lib/kafka/data', /^$/],
    ['is the path with data', {}, { ...mounted, ...kafka }, '/tmp/kafka-logs', /kafka\/data is a data volume/],
    ['follows log.dir', { KAFKA_LOG_DIR: '/x' }, kafka, '/x', /holds Apache Kafka data, but is not used/],
    ['stays /data if that has data', { KAFKA_LOG_DIRS: '/x' }, { ...mounted, ...ours }, '/data', /already has data/],
    ['is the volume despite log.dir', { KAFKA_LOG_DIR: '/x' }, mounted, '/var/lib/kafka/data', /^(?!.*not used)/s],
    ['stays log.dir if that has data', { KAFKA_LOG_DIR: '/x' }, { ...mounted, '/x/meta.properties': '' }, '/x', /./],
    [
      "stays /data beside Kafka's data",
      { KAFKA_LOG_DIRS: '/tmp/kafka-logs' },
      { ...kafka, ...ours },
      '/data',
      /already/
    ],
    ["stays /data despite Kafka's file", {}, { ...ours, [PROPERTIES]: 'log.dirs=/x' }, '/data', /already has data/],
    ['follows STREAMBUS_CONFIG', { STREAMBUS_CONFIG: '/f' }, { ...ours, '/f': 'log.dirs=/x' }, '/x', /^$/],
    ['follows STREAMBUS_LOG_DIRS', { STREAMBUS_LOG_DIRS: '/y' }, { ...mounted, ...ours }, '/y', /is not used/]
  ])('%s', async (...[, environment, files, directory, note]) => {
    const { values, notes } = await load(environment, files)
    expect(values['log.dirs']).toEqual([directory])
    expect(notes.join('\n')).toMatch(note)
  })
})
