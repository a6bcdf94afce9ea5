// Undeletes and purges topics through the console and the CLI.
import type { DeletedTopicList } from '@streambus/admin/changes'
import { readWhole } from '@streambus/base'
import { MemoryDisk, startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { changeCommand } from '../../browser/change-command.ts'
import { AdminClient, AUTHORIZER, cli, parseInShell } from './admin-client.ts'

const BOB = { Authorization: `Basic ${btoa('bob:secret of bob')}` }
const disk = new MemoryDisk({ capacityBytes: 200_000_000 })
let broker: TestBroker

const streambus = (line: string, stdin = ''): Promise<string> => cli(broker, line.split(' '), stdin)

async function deleted(name: string, value: string): Promise<string> {
  const [{ id }] = JSON.parse(await streambus(`topic create ${name} --json`))
  await streambus(`produce ${name}`, `${value}\n`)
  await streambus(`topic delete ${name}`)
  return id
}

beforeAll(async () => {
  const config = {
    ...AUTHORIZER,
    'super.users': 'User:ANONYMOUS',
    'admin.users': 'bob:operate',
    'audit.log.path': '/audit.log'
  }
  broker = await startBroker({ disk, config })
  await streambus('user add bob', 'secret of bob\n')
  await streambus('config set broker default delete.topic.retention.ms=24h')
})

afterAll(() => broker.stop())

test('the CLI selects among topics of one name, replaces a namesake, and purges only deleted topics', async () => {
  const [first, second] = [await deleted('orders', 'first'), await deleted('orders', 'second')]
  expect(await streambus('topic list-deleted')).toMatch(/orders .* 1 of 1 complete/)
  await expect(streambus('topic undelete orders')).rejects.toThrow(`--id ${first}`)
  expect(await streambus(`topic undelete orders --id ${first} --dry-run`)).toContain('can be undeleted')
  await streambus(`topic undelete orders --id ${second}`)
  await expect(streambus('topic undelete orders')).rejects.toThrow('--replace')
  const consumer = streambus('consume orders --group billing --follow -n 2')
  await expect
    .poll(() => streambus('topic undelete orders --replace').catch(String))
    .toMatch(/Stop the producers.*consumer group billing still has 1 member.*--yes/s)
  await streambus('produce orders', 'a\nb\n')
  await consumer
  expect(await streambus('topic undelete orders --replace --dry-run')).toContain('can be undeleted')
  const change = { kind: 'undelete-topic', topic: 'orders', topicId: first, newName: 'orders', replace: true } as const
  await streambus('acl add bob all --topic orders')
  expect(JSON.stringify(await new AdminClient(broker, BOB).preview(change))).toContain('Stop the producers')
  const [command] = parseInShell(changeCommand(change, broker.bootstrap) ?? '')
  expect(await cli(broker, command?.args ?? [])).toContain(second)
  await expect(streambus('topic purge orders')).rejects.toThrow('--yes')
  expect(await streambus('topic purge orders --yes')).toContain(second)
  await expect(streambus('topic purge orders --yes')).rejects.toThrow('no topic with this name')
  expect(await streambus('consume orders -n 1')).toContain('first')
})

test('purge --all erases every deleted topic, and excludes a name or an id', async () => {
  for (const name of ['a', 'b']) await deleted(name, 'x')
  for (const args of ['--yes', 'a --all --yes', '--id x --all --yes'])
    await expect(streambus(`topic purge ${args}`)).rejects.toThrow('either a topic name')
  await expect(streambus('topic purge --all')).rejects.toThrow('--yes')
  expect(JSON.parse(await streambus('topic purge --all --yes --json'))).toMatchObject([{ name: 'a' }, { name: 'b' }])
  expect(JSON.parse(await streambus('topic purge --all --json'))).toEqual([])
})

test('the console follows the ACLs, prints a working command, and is audited', async () => {
  const bob = new AdminClient(broker, BOB)
  const listed = async (): Promise<string[]> => {
    const response = await fetch(`${broker.adminUrl}/console/api/admin/deleted-topics`, { headers: BOB })
    return ((await response.json()) as DeletedTopicList).topics.map(({ name }) => name)
  }
  const topicId = await deleted('secret', 'x')
  const change = { kind: 'undelete-topic', topic: 'secret', topicId, newName: 'mine', replace: false } as const
  expect(await listed()).toEqual([])
  await streambus('acl add bob delete --topic secret')
  await streambus('acl add bob all --topic mine')
  expect(await listed()).toEqual(['secret'])
  expect(await bob.preview(change)).toMatchObject({ status: 403 })
  expect(await bob.preview({ ...change, topic: 'mine' })).toMatchObject({ status: 404 })
  await streambus('acl add bob read --topic secret')
  await bob.change(change)
  const deletionPreview = async (): Promise<string> =>
    JSON.stringify(await bob.preview({ kind: 'delete-topic', topic: 'mine' }))
  await streambus('config set broker default delete.topic.retention.ms=0')
  expect(await deletionPreview()).toContain('cannot be undone')
  await streambus('config set broker default delete.topic.retention.ms=24h')
  expect(await deletionPreview()).toContain('streambus topic undelete mine')
  await streambus('topic delete mine')
  const command = changeCommand({ ...change, topic: 'mine', newName: 'secret' }, broker.bootstrap) ?? ''
  for (const { args } of parseInShell(command)) await cli(broker, args)
  await streambus('topic delete secret')
  await bob.change({ kind: 'purge-topic', topic: 'secret', topicId })
  expect(await listed()).toEqual([])
  await expect.poll(() => String(readWhole(disk, '/audit.log'))).toMatch(/undeleted as mine.*secret \S+ purged/s)
})

test('the oldest deleted topic gives way while the disk still accepts writes', async () => {
  for (const name of ['older', 'newer']) await deleted(name, `${'x'.repeat(500_000)}\n`.repeat(8))
  const file = disk.open('/filler', { create: true })
  file.write([Buffer.alloc(disk.space('/').availableBytes - 32_000_000)], 0)
  file.close()
  broker.broker.parts?.diskWatch.checkSpaceNow()
  expect(await streambus('topic list-deleted')).toMatch(/older .* 0 of 1 complete\nnewer .* 1 of 1 complete/)
  expect(broker.broker.parts?.partitions.isOutOfSpace).toBe(false)
})
