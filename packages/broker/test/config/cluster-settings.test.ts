import { expect, test } from 'vitest'
import type { ClusterConfig } from '../../src/config/cluster-settings.ts'
import { ConfigErrors } from '../../src/config/errors.ts'
import { loadConfig } from '../../src/config/load.ts'

const load = async (flags: Record<string, string>): Promise<ClusterConfig> => (await loadConfig({ flags })).cluster

async function problemOf(flags: Record<string, string>): Promise<string | undefined> {
  const error = await load(flags).catch((reason: unknown) => reason)
  return error instanceof ConfigErrors ? error.problems[0] : undefined
}

test('the inter-broker listener defaults to the host of the client listener and the next port', async () => {
  const listenerOf = async (flags: Record<string, string>) => (await load(flags)).listener
  expect(await listenerOf({})).toEqual({ host: '127.0.0.1', port: 9093, isPreset: true })
  expect(await listenerOf({ listeners: ':9192' })).toEqual({ host: '', port: 9193, isPreset: true })
  expect(await listenerOf({ 'cluster.listener': 'none' })).toBeNull()
  expect(await listenerOf({ 'cluster.listener': ':7000' })).toEqual({ host: '', port: 7000, isPreset: false })
})

test('there is no default inter-broker listener if its port is taken, or if clients must authenticate', async () => {
  const tls = { listeners: 'SSL://:9092', 'ssl.keystore.location': '/k.p12', 'ssl.keystore.type': 'PKCS12' }
  const rules = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  for (const flags of [
    { listeners: 'PLAINTEXT://:9092,A://:9093', 'listener.security.protocol.map': 'A:PLAINTEXT' },
    tls,
    rules
  ])
    expect((await load(flags)).listener).toBeNull()
  expect(await problemOf({ ...rules, 'cluster.join': 'a' })).toContain('set cluster.listener to an address that only')
})

test('a seed address may omit the port', async () => {
  const { seeds, advertised } = await load({
    'cluster.join': 'a,b:7000,[::1]:9193',
    'cluster.advertised.listener': 'me'
  })
  expect(seeds).toEqual(['a:9093', 'b:7000', '[::1]:9193'])
  expect(advertised).toBe('me:9093')
  expect(await problemOf({ 'cluster.join': 'a/b' })).toContain('cluster.join has "a/b": must be host:port')
  expect(await problemOf({ 'cluster.join': 'a', 'cluster.listener': 'none' })).toContain('remove the setting')
})

const KAFKA_SETTINGS = {
  'process.roles': 'broker,controller',
  'node.id': '2',
  'controller.listener.names': 'CONTROLLER',
  listeners: 'PLAINTEXT://:9092,CONTROLLER://:9099'
}

test("Kafka's voters are the seeds", async () => {
  const voters = { ...KAFKA_SETTINGS, 'controller.quorum.voters': '1@a:9099,2@b:9099,3@c:9099' }
  const { cluster, notes } = await loadConfig({ flags: voters })
  expect(cluster).toEqual({
    listener: { host: '', port: 9099, isPreset: false },
    advertised: 'b:9099',
    seeds: ['a:9099', 'b:9099', 'c:9099'],
    seedSetting: 'controller.quorum.voters',
    isJoining: false
  })
  expect(notes).toEqual([])
  const secret = { ...voters, 'listener.security.protocol.map': 'CONTROLLER:SSL' }
  expect(await problemOf(secret)).toContain('listener CONTROLLER requires SSL')
})

test('a single Kafka controller is this broker, unless this one has only the broker role', async () => {
  const single = { ...KAFKA_SETTINGS, 'controller.quorum.bootstrap.servers': 'localhost:9099' }
  expect(await load(single)).toMatchObject({ seeds: [], listener: { port: 9099, isPreset: true } })
  expect(await load({ ...single, 'process.roles': 'broker' })).toMatchObject({ seeds: ['localhost:9099'] })
})

test.each([
  ['controller.quorum.bootstrap.servers', 'a:9099', ['a:9099']],
  ['controller.quorum.bootstrap.servers', 'localhost:9199', ['localhost:9199']],
  ['controller.quorum.bootstrap.servers', 'me:9099', []],
  ['controller.quorum.voters', '1@localhost:9099', ['localhost:9099']],
  ['controller.quorum.voters', '2@a:9099', []]
])('the single entry %s=%s is a seed unless it is this broker', async (name, entry, seeds) => {
  const flags = { ...KAFKA_SETTINGS, 'advertised.listeners': 'PLAINTEXT://me:9092', [name]: entry }
  expect((await load(flags)).seeds).toEqual(seeds)
})

test.each([
  ['127.0.0.1:9093', { listeners: 'PLAINTEXT://127.0.0.1:9092' }, false],
  ['127.0.0.1:9093', { listeners: 'PLAINTEXT://127.0.0.1:9192' }, true],
  ['localhost:9093', { listeners: 'PLAINTEXT://127.0.0.2:9092' }, true],
  ['localhost:9093', { ...KAFKA_SETTINGS, listeners: 'PLAINTEXT://127.0.0.1:9192' }, false],
  ['localhost:9093', { ...KAFKA_SETTINGS, listeners: 'PLAINTEXT://:9092,CONTROLLER://127.0.0.1:9093' }, false],
  ['localhost:9093', { ...KAFKA_SETTINGS, listeners: 'PLAINTEXT://:9092,CONTROLLER://10.0.0.5:9093' }, false],
  ['127.0.0.1:9093', { ...KAFKA_SETTINGS, listeners: 'PLAINTEXT://127.0.0.2:9092,CONTROLLER://127.0.0.2:9093' }, true]
])('brokers on one machine tell whether bootstrap server %s is another broker: %j', async (entry, flags, isSeed) => {
  const { seeds } = await load({ ...flags, 'controller.quorum.bootstrap.servers': entry })
  expect(seeds).toEqual(isSeed ? [entry] : [])
})

test.each([
  ['me:9099', { 'advertised.listeners': 'PLAINTEXT://me:9092' }, true],
  ['localhost:9099', {}, false],
  ['localhost:9093', { listeners: 'PLAINTEXT://127.0.0.1:9192', 'node.id': '2' }, true],
  ['localhost:9093', { listeners: 'PLAINTEXT://127.0.0.1:9192', 'node.id': '1' }, false]
])(
  'bootstrap server %s needs a handshake if several brokers could take it for their own: %j',
  async (entry, flags, needs) => {
    const { presumedSelf } = await load({ ...KAFKA_SETTINGS, ...flags, 'controller.quorum.bootstrap.servers': entry })
    expect(presumedSelf?.seeds).toEqual(needs ? [entry] : undefined)
  }
)

const VOTERS = { ...KAFKA_SETTINGS, 'controller.quorum.voters': '1@a:9099,2@b:9099' }

test.each([
  [{ ...VOTERS, 'cluster.join': 'c' }, /no effect here: controller.quorum.voters$/],
  [{ ...VOTERS, 'controller.quorum.bootstrap.servers': 'c' }, /no effect here: controller.quorum.bootstrap.servers$/],
  [{ ...VOTERS, 'cluster.listener': ':7000' }, /^controller.quorum.voters has b:9099 .* port 7000/],
  [
    { ...KAFKA_SETTINGS, 'controller.quorum.bootstrap.servers': 'a' },
    /^controller.quorum.bootstrap.servers names one broker/
  ],
  [{ 'cluster.listener': 'none', 'cluster.advertised.listener': 'me' }, /no effect.*: cluster.advertised.listener$/],
  [{ 'leader.replication.throttled.rate': '5' }, /^leader.replication.throttled.rate has no effect/]
])('a setting without effect, or with a risk, is reported by name: %j', async (flags, note) => {
  expect((await loadConfig({ flags })).notes).toEqual([expect.stringMatching(note)])
})

test.each([
  ['offsets.topic.replication.factor', '0'],
  ['transaction.state.log.replication.factor', '0'],
  ['replica.lag.time.max.ms', '999']
])('%s=%s is rejected', async (name, value) => {
  expect(await problemOf({ [name]: value })).toContain(name)
})
