import fs from 'node:fs'
import { createTopic } from '@streambus/client'
import { metadataApi } from '@streambus/protocol'
import { type TestBroker, tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { loadConfig } from '../../src/config/load.ts'
import { consoleUrlOf } from '../../src/server/wiring/notifier.ts'
import { brokerWith, ON_FILES } from './configured-broker.ts'

const scrape = async ({ adminUrl }: TestBroker) => (await fetch(`${adminUrl}/metrics`)).text()

function folder(): string {
  const directory = tempDir('settings')
  onTestFinished(() => directory.remove())
  return directory.path
}

test('metrics.topics.include and metrics.topics.exclude choose the topics with series of their own', async () => {
  const topics = ['app.orders', 'app.debug', 'other']
  const config = { 'metrics.topics.include': 'app\\..*', 'metrics.topics.exclude': '.*debug' }
  const { broker } = await brokerWith(config, { topics })
  for (const topic of topics) await broker.produce(topic, 'x')
  const text = await scrape(broker)
  expect(topics.filter(topic => text.includes(`topic="${topic}"`))).toEqual(['app.orders'])
})

test.for([true, false])('metrics.compat.enable=%s', async isEnabled => {
  const { broker } = await brokerWith({ 'metrics.compat.enable': isEnabled })
  expect((await scrape(broker)).includes('go_gc_duration_seconds')).toBe(isEnabled)
})

test('metrics.clients.max limits the clients with series of their own', async () => {
  const { broker, connect, pass } = await brokerWith({ 'metrics.clients.max': 2 })
  const clients = ['ann', 'bob', 'cat'].map(clientId => connect({ clientId }))
  for (let round = 0; round < 2; round++) {
    for (const client of clients) await (await client.any()).send(metadataApi, { topics: [] })
    await pass(15_000)
  }
  expect(new Set((await scrape(broker)).match(/client_id="(ann|bob|cat)"/g)).size).toBe(2)
})

test('admin.health.timeout.ms ends the wait for a check', async () => {
  const { broker, disk, whileTimePasses } = await brokerWith({ 'admin.health.timeout.ms': 100 })
  onTestFinished(disk.stallSyncs())
  const response = await whileTimePasses(fetch(`${broker.adminUrl}/health`))
  expect(await response.text()).toContain('no result after 100 ms')
})

test.for([
  [0, false],
  [2 ** 20, true]
] as const)('with console.history.max.bytes=%i, history is stored: %s', async ([bytesMax, isStored]) => {
  const dataDir = folder()
  const { broker, pass } = await brokerWith({ 'console.history.max.bytes': bytesMax }, { ...ON_FILES, dataDir })
  await pass(61_000)
  await broker.stop()
  expect(fs.readdirSync(dataDir, { recursive: true }).join().includes('leveldb')).toBe(isStored)
})

test.for([true, false])('audit.log.allowed=%s', async withAllowed => {
  const file = `${folder()}/audit.log`
  const access = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': true
  }
  const { broker, send } = await brokerWith(
    { ...access, 'audit.log.path': file, 'audit.log.allowed': withAllowed },
    ON_FILES
  )
  await send(metadataApi, { topics: [{ name: 't' }] })
  await broker.stop()
  expect(fs.readFileSync(file, 'utf8').includes('"allowed"')).toBe(withAllowed)
})

test('audit.log.files.max limits the rotated files', async () => {
  const directory = folder()
  const { broker, client } = await brokerWith(
    { 'audit.log.path': `${directory}/audit`, 'audit.log.max.bytes': 1_024, 'audit.log.files.max': 2 },
    ON_FILES
  )
  for (let count = 0; count < 20; count++) await createTopic(client, { name: `t${count}` })
  await broker.stop()
  expect(fs.readdirSync(directory).sort()).toEqual(['audit', 'audit.1', 'audit.2'])
})

test('notify.console.url replaces the admin port in the links of notifications', async () => {
  const urlWith = async (flags: Record<string, string>) =>
    consoleUrlOf(await loadConfig({ flags }), { host: '127.0.0.1', port: 8080, isTls: false }, '127.0.0.1:9092')
  expect(await urlWith({})).toBe('http://127.0.0.1:8080')
  expect(await urlWith({ 'notify.console.url': 'https://bus.example.com/' })).toBe('https://bus.example.com')
})
