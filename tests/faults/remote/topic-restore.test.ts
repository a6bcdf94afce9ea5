// `streambus topic restore` with real brokers, from each kind of backup.
import fs from 'node:fs'
import { pathToFileURL } from 'node:url'
import {
  alterShareOffsets,
  commitOffsets,
  fetchCommitted,
  fetchShareOffsets,
  readPartition,
  TransactionalProducer,
  withClient
} from '@streambus/client'
import { startBroker } from '@streambus/testkit'
import { openStore } from '@streambus/tiered-storage/open'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MOCK_KEYS, MockS3, s3Error } from '../../sim/kit/mock-s3.ts'
import { cli, expectAtomic, run, Transfers } from './parts.ts'
import { testStore } from './test-store.ts'
import { keysIn, place, QUICK_TIERING, untilTiered, writeHistory } from './tiered-topic.ts'

async function start(url = '', root = place()) {
  const config = {
    ...QUICK_TIERING,
    'remote.backup.interval.ms': 300,
    'remote.storage.url': url,
    'delete.topic.retention.ms': 3_600_000,
    'audit.log.path': `${root}/audit.log`
  }
  const broker = await startBroker({ dataDir: `${root}/data`, config })
  onTestFinished(() => broker.kill())
  const { bootstrap } = broker
  const argsOf = (line: string): string[] => [...line.split(' '), '-b', bootstrap]
  const failure = async (line: string): Promise<string> => {
    const { exitCode, stderr } = await run(argsOf(line))
    return `${exitCode} ${stderr}`
  }
  return { root, broker, bootstrap, failure, command: (line: string, stdin?: string) => cli(argsOf(line), stdin) }
}

/** The next cut may have begun before the call, so this waits for one that is taken later. */
async function nextCut(url: string): Promise<string> {
  const sinceMs = Date.now()
  await expect.poll(() => keysIn(url, 'cuts/'), { timeout: 20_000 }).not.toEqual([])
  const latest = async () => JSON.parse(await cli(['restore', url, '--list', '--json'])).at(-1)
  await expect.poll(async () => Date.parse((await latest()).createdAt), { timeout: 20_000 }).toBeGreaterThan(sinceMs)
  return (await latest()).cut
}

test.each(['bucket', 'cluster', 'broker'])(
  'a %s backup restores whole transactions, group offsets and tiered records',
  async kind => {
    const { url } = await testStore()
    const [source, target] = [await start(url), await start()]
    const history = await writeHistory(source.bootstrap)
    await untilTiered(`${source.root}/data/history-0`)
    await source.command('topic create a b -p 2')
    await source.command('topic create logs -c streambus.backup.enable=false')
    await source.command('topic create c -c cleanup.policy=compact -c segment.bytes=1024')
    const shareOffsets = [{ topic: 'history', partition: 0, offset: 2 }]
    await withClient({ ...source, clientId: 'test' }, client => alterShareOffsets(client, 'jobs', shareOffsets))
    const transfers = new Transfers(source.bootstrap, { id: 'x', topics: ['a', 'b', 'c'] })
    onTestFinished(() => transfers.stop())
    await transfers.more(20)
    const acknowledged = [...transfers.acknowledged]
    const from = kind === 'bucket' ? url : `${source.root}/backup`
    if (kind === 'bucket') await nextCut(url)
    else await source.command(`backup ${from}${kind === 'cluster' ? ' --cluster' : ''}`)
    expect(await target.command(`topic restore a b c --from ${from} --group x`)).toContain('paused.until=24h')
    await transfers.stop()
    expect(await target.failure(`topic restore logs --from ${from}`)).toMatch(/^2 .*left out of the backup/)
    await expectAtomic(target.bootstrap, { id: 'x', acknowledged, plain: ['a', 'b'], compacted: 'c' })

    const restore = `topic restore history --from ${from}${kind === 'broker' ? ` --remote-storage-url ${url}` : ''}`
    expect(await target.failure(restore)).toMatch(/no object store.*-c NAME=VALUE/)
    await target.command(`${restore} --as old --all-groups -c remote.storage.enable=false`)
    expect(await target.command('consume old')).toBe(history)
    const restoredOffsets = await withClient({ ...target, clientId: 'test' }, client =>
      fetchShareOffsets(client, ['jobs'])
    )
    expect(restoredOffsets).toMatchObject([{ topic: 'old', startOffset: 2 }])
    if (kind !== 'broker') return
    expect(await source.failure(`topic restore history --from ${from} --as tail`)).toContain('--remote-storage-url')
    expect(await source.failure(`topic restore history --from ${from} --as tail --remote-storage-url none`)).toMatch(
      /^0 .*lacks offsets 0 to/
    )
  }
)

test('a deleted topic comes back from the last cut that has it, or from a chosen cut', async () => {
  const { url } = await testStore()
  const { command, failure } = await start(url)
  await command('config set broker default log.retention.ms=90d')
  await command('produce orders', 'one\n')
  const firstCut = await nextCut(url)
  await command('produce orders', 'two\n')
  await nextCut(url)
  const restore = `topic restore orders --from ${url}`
  expect(await failure(restore)).toMatch(/exists.*--as/)
  await command('topic delete orders')
  await command('config set broker default log.retention.ms=1h')
  expect(await failure(`${restore} --at ${await nextCut(url)}`)).toMatch(/^2 .*has no topic orders/)
  expect(await failure(`topic restore odrers --from ${url}`)).toMatch(/^2 .*none of the \d+ cuts/)
  expect(await failure(`${restore} --group g`)).toMatch(/^2 .*no offsets of group g/)
  expect(await failure(`${restore} --as __consumer_offsets`)).toContain('internal topic')
  expect(await command(`${restore} --dry-run`)).toMatch(/would restore orders.* 2 offsets/s)
  expect(await command('topic restores')).toBe('no unfinished restores\n')
  await command(restore)
  await command(`${restore} --at ${firstCut} --as earlier`)
  expect([await command('consume orders'), await command('consume earlier')]).toEqual(['one\ntwo\n', 'one\n'])
  const description = await command('topic describe orders')
  expect(description).toMatch(/retention.ms.*7776000000/)
  expect(description).toContain('streambus.cleanup.paused.until')
  expect(description).not.toContain('max.message.bytes')
})

test("a restore downloads only its topic's bytes, waits through an outage, and needs no write permission", async () => {
  const [mock, { url }] = [await new MockS3().start(), await testStore()]
  onTestFinished(() => mock.stop())
  const source = await start(url)
  await source.command('produce large', `${'x'.repeat(500_000)}\n`)
  await source.command('produce small', 'one\n')
  await nextCut(url)
  await source.broker.kill()
  const store = await openStore(url)
  for (const key of await keysIn(url)) mock.objects.set(`a/${key}`, { bytes: await store.get(key), writer: '' })
  store.close()
  for (const [name, value] of Object.entries(MOCK_KEYS)) vi.stubEnv(name, value)
  // The store's own retries end after four attempts.
  let failuresLeft = 5
  let packBytes = 0
  mock.intercept = ({ operation, key, headers }) => {
    if (operation === 'put') return s3Error(403, 'AccessDenied')
    if (!key.startsWith('a/packs/')) return undefined
    if (failuresLeft-- > 0) return s3Error(503, 'ServiceUnavailable')
    const [first = 0, last = Number.NaN] = headers.range?.match(/\d+/g)?.map(Number) ?? []
    packBytes += last - first + 1
    return undefined
  }
  const { command, failure } = await start()
  const output = await failure(`topic restore small --from ${mock.url('a')} --progress`)
  expect(output).toMatch(/^0 .*has no lease.*store is unavailable/s)
  expect(output).toContain(`of ${packBytes} B`)
  expect(packBytes).toBeLessThan(100)
  expect(await command('consume small')).toBe('one\n')
})

test('a re-created or excluded topic requires --at, and group offsets stay apart from those of deleted topics', async () => {
  const { url } = await testStore()
  const { root, broker, bootstrap, command, failure } = await start(url)
  const options = { bootstrap, clientId: 'test' }
  const commit = (offset: number) =>
    withClient(options, client => commitOffsets(client, 'g', [{ topic: 't', partition: 0, offset }]))
  await command('produce t', 'one\ntwo\nthree\n')
  await commit(2)
  await nextCut(url)
  await command('topic delete t')
  await nextCut(url)
  await command('produce t', 'new\n')
  await commit(1)
  const laterCut = await nextCut(url)
  const restore = `topic restore t --from ${url} --all-groups`
  const rejection = await failure(`${restore} --as later`)
  expect(rejection).toMatch(/^2 .*created again/)
  await command(`${restore} --as later --at ${laterCut}`)
  const [{ id }] = JSON.parse(await command('topic list-deleted --json'))
  await command('topic delete t')
  await command(`topic purge t --id=${id} --yes`)
  await command(`${restore} --at ${/cut-\S+/.exec(rejection)?.[0]}`)
  await command('topic undelete t --as undeleted')
  expect(await command('consume t')).toBe('one\ntwo\nthree\n')
  const [group] = await withClient(options, client => fetchCommitted(client, ['g']))
  expect(group?.offsets.map(({ topic, offset }) => `${topic} ${offset}`).sort()).toEqual([
    'later 1',
    't 2',
    'undeleted 1'
  ])
  await nextCut(url)
  await command('config set topic later streambus.backup.enable=false')
  await nextCut(url)
  expect(await failure(`topic restore later --from ${url} --as stale`)).toMatch(/^2 .*left out of the backup.*--at/)
  await broker.stop()
  const audit = fs
    .readFileSync(`${root}/audit.log`, 'utf8')
    .replace(/^.*validate_only.*$/gm, '')
    .match(/topic t: restore \w+|offsets restored in topic t/g)
  expect(audit).toEqual(['topic t: restore begun', 'offsets restored in topic t', 'topic t: restore completed'])
})

test('a restored topic is restored again, although two of its producers then have the same id', async () => {
  let backup = ''
  for (const [generation, expected] of ['', '0', '0,1', '0,1,2'].entries()) {
    const { root, bootstrap, command } = await start()
    await command(generation === 0 ? 'topic create t' : `topic restore t --from ${backup}`)
    await withClient({ bootstrap, clientId: 'test' }, async client => {
      const producer = await TransactionalProducer.open(client, 'x', 600_000)
      const send = (value: string) =>
        producer.send('t', 0, [{ key: null, value: Buffer.from(value), timestamp: Date.now() }])
      const records = await readPartition(client, { topic: 't', partition: 0, offset: 0, isCommitted: true })
      expect(records.map(({ value }) => String(value)).join()).toBe(expected)
      await send(`${generation}`)
      await producer.commit()
      await send('open')
    })
    backup = `${root}/backup`
    await command(`backup ${backup}${generation === 1 ? ' --cluster' : ''}`)
  }
})

test('a cut of a restored cluster has segments in the prefix of the original cluster', async () => {
  const [newStore, root] = [await testStore(), place()]
  const oldStore = { url: pathToFileURL(`${root}/store`).href }
  fs.mkdirSync(`${root}/store`)
  const original = await start(oldStore.url)
  const history = await writeHistory(original.bootstrap)
  await untilTiered(`${original.root}/data/history-0`)
  await nextCut(oldStore.url)
  await original.broker.stop()
  await cli(['restore', oldStore.url, '--log-dirs', `${root}/data`])
  // Keep the restored cluster from copying the segments to its own prefix.
  fs.renameSync(`${root}/store`, `${root}/away`)
  const restored = await start(newStore.url, root)
  await nextCut(newStore.url)
  await restored.broker.stop()
  fs.renameSync(`${root}/away`, `${root}/store`)
  const { command } = await start()
  await command(`topic restore history --from ${newStore.url} -c remote.storage.enable=false`)
  expect(await command('consume history')).toBe(history)
})

test('after a corrupt file, all topics stay hidden until the restore is resumed or cancelled', async () => {
  const { root, broker, bootstrap, command, failure } = await start()
  for (const name of ['a', 'b']) await command(`produce ${name}`, `${name}\n`)
  await command(`backup --cluster ${root}/backup`)
  await command('topic delete a b')
  const path = fs.globSync(`${root}/backup/partitions/**`).findLast(each => fs.statSync(each).isFile()) ?? ''
  const intact = fs.readFileSync(path)
  // No batch CRC covers the base offset.
  fs.writeFileSync(path, intact.with(7, 1))
  const restore = `topic restore a b --from ${root}/backup`
  expect(await failure(restore)).toMatch(/stays hidden.*checksum mismatch/s)
  expect(JSON.parse(await command('topic list --json'))).toEqual([])
  expect(JSON.parse(await command('topic restores --json'))).toMatchObject([{ name: 'a' }, { name: 'b' }])
  expect(await failure('topic create a')).toContain('is being restored')
  expect(await failure('topic undelete a')).toContain('is being restored')
  expect((await run(['doctor', '-b', bootstrap, '--admin', broker.adminUrl])).stdout.toString()).toContain(
    'restores --cancel a'
  )
  await command(`backup ${root}/files`)
  await cli(['restore', `${root}/files`, '--log-dirs', `${root}/copy`])
  const copy = await startBroker({ dataDir: `${root}/copy` })
  onTestFinished(() => copy.kill())
  expect(await cli(['topic', 'restores', '-b', copy.bootstrap])).toBe('no unfinished restores\n')
  fs.writeFileSync(path, intact)
  expect(await failure(`${restore} -c retention.ms=1d`)).toContain('other options')
  await command('topic restores --cancel a')
  await command(restore)
  expect([await command('consume a'), await command('consume b')]).toEqual(['a\n', 'b\n'])
})

test('a topic of another cluster is rejected unless its schema ids mean the same schemas', async () => {
  const [source, same, other] = [await start(), await start(), await start()]
  const register = async ({ broker }: typeof source, subject: string, schema: string): Promise<void> => {
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema })
    }
    expect((await fetch(`${broker.schemaRegistryUrl}/subjects/${subject}/versions`, request)).status).toBe(200)
  }
  await register(source, 'orders-value', '"string"')
  await source.command('produce orders', 'one\n')
  await source.command(`backup --cluster ${source.root}/backup`)
  const restore = `topic restore orders --from ${source.root}/backup`
  expect(await same.failure(restore)).toContain('id 1 of orders-value is missing')
  await register(same, 'any', '"string"')
  await same.command(restore)
  await register(other, 'orders-value', '"long"')
  expect(await other.failure(restore)).toContain('id 1 of orders-value is another schema')
  await other.command(`${restore} --ignore-schemas`)
})
