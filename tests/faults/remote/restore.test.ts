// Real brokers back up to a store, are lost, and are restored from it.
import fs from 'node:fs'
import { SpawnedBroker, startBroker, startCluster } from '@streambus/testkit'
import kafkajs from 'kafkajs'
import { expect, onTestFinished, test } from 'vitest'
import { expectJobs, leaveJobs } from '../../support/share-jobs.ts'
import { cli, expectAtomic, run, Transfers } from './parts.ts'
import { testStore } from './test-store.ts'
import { keysIn, place, QUICK_TIERING, TIERED, untilTiered, writeHistory } from './tiered-topic.ts'

const QUICK = {
  ...QUICK_TIERING,
  'remote.backup.interval.ms': 500,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
}
const POLL = { timeout: 30_000, interval: 100 }

function configOf(url: string) {
  return { ...QUICK, 'super.users': 'User:ANONYMOUS', 'remote.storage.url': url }
}

async function start(count: number, dataDir: string, url: string) {
  const options = { dataDir, config: configOf(url) }
  const cluster = await (count === 1 ? startBroker(options) : startCluster(count, options))
  onTestFinished(() => cluster.kill())
  return cluster
}

/** Resolves with the name of a cut (backup point) that has all records acknowledged before the call. */
async function nextCut(url: string): Promise<string> {
  const nowMs = Date.now()
  const find = async (): Promise<string | undefined> => {
    const cuts = JSON.parse(await cli(['restore', url, '--list', '--json'])) as { cut: string; createdAt: string }[]
    return cuts.find(({ createdAt }) => Date.parse(createdAt) > nowMs)?.cut
  }
  await expect.poll(find, POLL).toBeDefined()
  return (await find()) as string
}

async function stateOf(bootstrap: string): Promise<string[]> {
  const commands = [
    'user list',
    'acl list',
    'quota list',
    'consume history',
    'consume _schemas',
    'group describe reader'
  ]
  const outputs = await Promise.all(commands.map(command => cli([...command.split(' '), '-b', bootstrap])))
  // The group's coordinator depends on the order in which the brokers register, and on failovers.
  return outputs.map(output => output.replace(/^coordinator:.*$/m, ''))
}

/** `offset:first letter` of each record of `history`, as a KafkaJS group receives it. */
async function receive(bootstrap: string, groupId: string, count: number): Promise<string[]> {
  const kafka = new kafkajs.Kafka({ brokers: bootstrap.split(','), logLevel: kafkajs.logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 })
  const received: string[] = []
  try {
    await consumer.subscribe({ topic: 'history', fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message }) => void received.push(`${message.offset}:${String(message.value)[0]}`)
    })
    await expect.poll(() => received.length, POLL).toBeGreaterThanOrEqual(count)
  } finally {
    await consumer.disconnect()
  }
  return received
}

test('three brokers under load are restored onto two, and those onto one', async () => {
  const root = place()
  const [first, second, third] = [(await testStore()).url, (await testStore()).url, (await testStore()).url]
  const original = await start(3, `${root}/a`, first)
  const at = ['-b', original.bootstrap]
  await writeHistory(original.bootstrap)
  await cli(['topic', 'create', 'credit', ...TIERED, ...at])
  await cli(['topic', 'create', 'debit', '-r', '1', ...at])
  await cli(['topic', 'create', 'balance', '-c', 'cleanup.policy=compact', '-c', 'segment.bytes=1024', ...at])
  await cli(['user', 'add', 'ann', ...at], 'a long password\n')
  await cli(['acl', 'add', 'ann', 'read', '--topic', 'credit', '--group', 'g', ...at])
  await cli(['quota', 'set', '--user', 'ann', '--produce', '1MB', ...at])
  const schema = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"schema": "\\"int\\""}' }
  expect((await fetch(`${original.schemaRegistryUrl}/subjects/users-value/versions`, schema)).status).toBe(200)
  await receive(original.bootstrap, 'reader', 5)
  const worker = await leaveJobs(original.bootstrap)
  onTestFinished(() => worker.destroy())
  const topics = { plain: ['credit', 'debit'], compacted: 'balance' }
  const load = new Transfers(original.bootstrap, { id: 'a', topics: [...topics.plain, 'balance'] })
  onTestFinished(() => load.stop())
  await load.more(15)
  for (const topic of ['history', 'credit']) await untilTiered(`${root}/a/1/${topic}-0`)
  const state = await stateOf(original.bootstrap)
  const acknowledged = [...load.acknowledged]
  await nextCut(first)
  await original.kill()
  await load.stop()

  expect(await cli(['restore', first, '--verify'])).toContain('no damage found')
  const keys = await keysIn(first)
  await cli(['restore', first, '--log-dirs', `${root}/b`, '--brokers', '2'])
  const restored = await start(2, `${root}/b`, second)
  expect(await stateOf(restored.bootstrap)).toEqual(state)
  expect(await receive(restored.bootstrap, 'new', 5)).toEqual(['0:a', '1:b', '2:c', '3:d', '4:e'])
  await expectAtomic(restored.bootstrap, { id: 'a', acknowledged, ...topics })
  await cli(['produce', 'history', '-b', restored.bootstrap], 'f\n')
  const origins = async () => JSON.parse(await cli(['restore', second, '--verify', '--json'])).origins
  await nextCut(second)
  await expect.poll(origins, { ...POLL, interval: 500 }).toEqual([second])
  await restored.kill()
  expect(await keysIn(first)).toEqual(keys)

  await cli(['restore', second, '--log-dirs', `${root}/c`, '--brokers', '1'])
  const again = await start(1, `${root}/c`, third)
  expect(await receive(again.bootstrap, 'reader', 1)).toEqual(['5:f'])
  await expectAtomic(again.bootstrap, { id: 'a', acknowledged, ...topics })
  await expectJobs(again, { isRecent: true })
}, 180_000)

test('the segments and packs of the upload thread are restored', async () => {
  const [root, { url }] = [place(), await testStore()]
  const original = await SpawnedBroker.start({ dataDir: `${root}/a`, config: configOf(url) })
  onTestFinished(() => original.kill())
  const lines = ['a', 'b', 'c'].map(letter => `${letter.repeat(600_000)}\n`)
  const tiering = TIERED.map(setting => setting.replace('=1024', '=1048576'))
  await cli(['topic', 'create', 'history', ...tiering, '-b', original.bootstrap])
  for (const line of lines) await cli(['produce', 'history', '-b', original.bootstrap], line)
  await untilTiered(`${root}/a/history-0`)
  await nextCut(url)
  await original.stop()
  await cli(['restore', url, '--log-dirs', `${root}/b`])
  const restored = await start(1, `${root}/b`, (await testStore()).url)
  expect((await cli(['consume', 'history', '-b', restored.bootstrap])) === lines.join('')).toBe(true)
}, 180_000)

test('an earlier cut has a tiered topic that was deleted since', async () => {
  const [root, { url }] = [place(), await testStore()]
  const original = await start(1, `${root}/a`, url)
  const history = await writeHistory(original.bootstrap)
  await untilTiered(`${root}/a/history-0`)
  const cut = await nextCut(url)
  await cli(['topic', 'delete', 'history', '-b', original.bootstrap])
  await nextCut(url)
  await original.kill()
  await cli(['restore', url, '--log-dirs', `${root}/b`, '--at', cut])
  await expect(start(1, `${root}/b`, url)).rejects.toThrow('unused prefix')
  const restored = await start(1, `${root}/b`, (await testStore()).url)
  expect(await cli(['consume', 'history', '-b', restored.bootstrap])).toBe(history)
})

test('a broker on a copied log directory does not write to the prefix that the original has used since', async () => {
  const [root, { url }] = [place(), await testStore()]
  const first = await start(1, `${root}/a`, url)
  const history = await writeHistory(first.bootstrap)
  await untilTiered(`${root}/a/history-0`)
  await first.stop()
  fs.cpSync(`${root}/a`, `${root}/copy`, { recursive: true })
  const original = await start(1, `${root}/a`, url)
  for (let count = 0; count < 2; count++) await nextCut(url)
  await original.kill()

  expect(await cli(['restore', url, '--verify'])).toContain('no damage found')
  const keys = await keysIn(url)
  const copy = await SpawnedBroker.start({ dataDir: `${root}/copy`, config: configOf(url) })
  onTestFinished(() => copy.kill())
  await cli(['produce', 'history', '-b', copy.bootstrap], 'f'.repeat(700))
  await expect.poll(() => copy.output, POLL).toContain('an older copy')
  expect(await cli(['consume', 'history', '-b', copy.bootstrap])).toContain(history)
  await copy.stop()
  expect(await keysIn(url)).toEqual(keys)
})

test('a secured broker is restored without its files, and its users and ACLs work', async () => {
  const [root, { url }] = [place(), await testStore()]
  const secured = async (name: string, store: string) => {
    const config = { ...QUICK, 'remote.storage.url': store }
    const broker = await startBroker({ dataDir: `${root}/${name}`, secure: true, config })
    onTestFinished(() => broker.kill())
    const admin = ['-b', broker.bootstrap, '--command-config', `${root}/${name}/.secure/admin.properties`]
    const ann = ['-b', broker.bootstrap, '--command-config', `${root}/${name}.properties`]
    const login = 'username="ann" password="a long password"'
    fs.writeFileSync(ann[3] as string, fs.readFileSync(admin[3] as string, 'utf8').replace(/username=.*"/, login))
    return { broker, admin, ann }
  }
  const original = await secured('a', url)
  for (const topic of ['open', 'closed']) await cli(['produce', topic, ...original.admin], 'one\n')
  await cli(['user', 'add', 'ann', ...original.admin], 'a long password\n')
  await cli(['acl', 'add', 'ann', 'read', '--topic', 'open', ...original.admin])
  await nextCut(url)
  await original.broker.kill()

  const output = await cli(['restore', url, '--log-dirs', `${root}/b`, '--drop-user', 'admin'])
  expect(output).toContain('streambus start --secure --log-dirs')
  const { admin, ann } = await secured('b', (await testStore()).url)
  expect(await cli(['consume', 'closed', ...admin])).toBe('one\n')
  expect(await cli(['consume', 'open', ...ann])).toBe('one\n')
  expect((await run(['consume', 'closed', ...ann])).stderr).toContain('TOPIC_AUTHORIZATION_FAILED')
})
