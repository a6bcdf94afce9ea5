// `backup --cluster` of real brokers, and `restore` of it onto other numbers of brokers.
import fs from 'node:fs'
import { freePort, startBroker, startCluster, tempDir } from '@streambus/testkit'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { run } from '../fake-io.ts'
import { cli, expectAtomic, Transfers } from './transfers.ts'

const CONFIG = {
  'offsets.topic.num.partitions': 3,
  'transaction.state.log.num.partitions': 3,
  'log.cleaner.backoff.ms': 200,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS'
}

function place(): string {
  const directory = tempDir('backup')
  onTestFinished(() => directory.remove())
  return directory.path
}

async function startOn(directories: readonly string[]): Promise<string> {
  const peers = await Promise.all(directories.map(async () => `127.0.0.1:${await freePort()}`))
  const join = directories.length > 1 && { 'cluster.join': peers.join(',') }
  const brokers = await Promise.all(
    directories.map(async (dataDir, at) => {
      const listeners = `PLAINTEXT://127.0.0.1:${await freePort()}`
      const config = { ...CONFIG, ...join, listeners, 'cluster.listener': peers[at] as string }
      const broker = await startBroker({ dataDir, config })
      onTestFinished(() => broker.kill())
      return broker.bootstrap
    })
  )
  return brokers.join(',')
}

function settingsIn(bootstrap: string): Promise<string[]> {
  const lists = [
    ['user', 'list'],
    ['acl', 'list'],
    ['quota', 'list'],
    ['consume', 'single']
  ]
  return Promise.all(lists.map(command => cli([...command, '--json', '-b', bootstrap])))
}

/** A test timeout does not say where the test was waiting, so a failure lists the steps that have begun. */
function traceSteps(): (step: string) => void {
  const startMs = Date.now()
  const lines: string[] = []
  onTestFailed(({ task }) => {
    const [error] = task.result?.errors ?? []
    if (error !== undefined) error.message += `\nSteps begun:\n${lines.join('\n')}`
  })
  return step => void lines.push(`${Date.now() - startMs} ms: ${step}`)
}

test('five brokers with mixed replication factors and a failover are restored onto three, and onto one', async () => {
  const root = place()
  const begin = traceSteps()
  begin('start five brokers')
  const cluster = await startCluster(5, { memory: true, config: CONFIG })
  onTestFinished(() => cluster.stop())
  begin('create topics and settings')
  const at = ['-b', cluster.bootstrap]
  const small = ['-c', 'segment.bytes=1024', ...at]
  await cli(['topic', 'create', 'credit', '-r', '5', '-c', 'retention.ms=86400000', ...small])
  await cli(['topic', 'create', 'debit', '-r', '3', ...small])
  await cli(['topic', 'create', 'balance', '-r', '3', '-c', 'cleanup.policy=compact', ...small])
  await cli(['topic', 'create', 'single', '-r', '1', ...at])
  await cli(['produce', 'single', ...at], 'one\ntwo\n')
  await cli(['user', 'add', 'ann', ...at], 'a long password\n')
  await cli(['acl', 'add', 'ann', 'read', '--topic', 'credit', '--group', 'g', ...at])
  await cli(['quota', 'set', '--user', 'ann', '--produce', '1MB', ...at])
  const settings = await settingsIn(cluster.bootstrap)
  begin('start the producers and the backup')
  const topics = { plain: ['credit', 'debit'], compacted: 'balance' }
  const loads = ['a', 'b'].map(id => new Transfers(cluster.bootstrap, { id, topics: [...topics.plain, 'balance'] }))
  const stop = async (): Promise<void> => void (await Promise.all(loads.map(load => load.stop())))
  onTestFinished(stop)
  for (const load of loads) await load.more(15)

  const before = loads.map(({ id, acknowledged }) => ({ id, acknowledged: [...acknowledged] }))
  const [single, ...leaders] = await Promise.all(['single', 'credit', 'debit', 'balance'].map(n => cluster.leaderOf(n)))
  const backup = cli(['backup', '--cluster', `${root}/backup`, ...at])
  await expect.poll(() => fs.existsSync(`${root}/backup/partitions`), { interval: 1 }).toBe(true)
  begin('kill a leader')
  await leaders.find(leader => leader !== single)?.kill()
  begin('finish the backup')
  await backup
  begin('stop the producers')
  await stop()
  begin('stop the cluster')
  await cluster.stop()

  begin('restore')
  const three = [1, 2, 3].map(id => `${root}/three-${id}`)
  for (const [index, directory] of three.entries()) {
    const own = ['--brokers', '3', '--node-id', `${index + 1}`, '--restore-id', 'first']
    await cli(['restore', `${root}/backup`, '--log-dirs', directory, ...own])
  }
  await cli(['restore', `${root}/backup`, '--log-dirs', `${root}/one`, '--brokers', '1'])
  for (const directories of [three, [`${root}/one`]]) {
    begin(`start a restored cluster of ${directories.length}`)
    const bootstrap = await startOn(directories)
    begin('check the transactions')
    for (const each of before) await expectAtomic(bootstrap, { ...each, ...topics })
    begin('check the settings')
    expect(await settingsIn(bootstrap)).toEqual(settings)
    const described = await cli(['topic', 'describe', 'credit', '--json', '-b', bootstrap])
    expect(described).toContain('86400000')
    expect(JSON.parse(described)[0].partitions[0].replicas).toHaveLength(directories.length)
  }
})

async function smallBackup(root: string): Promise<string> {
  const broker = await startBroker({ memory: true, config: { 'schema.registry.listener': '127.0.0.1:0' } })
  onTestFinished(() => broker.stop())
  await cli(['produce', 'orders', '-b', broker.bootstrap], 'one\ntwo\n')
  const schema = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"schema": "\\"int\\""}' }
  await fetch(`${broker.schemaRegistryUrl}/subjects/users-value/versions`, schema)
  await cli(['backup', '--cluster', `${root}/backup`, '-b', broker.bootstrap])
  return broker.bootstrap
}

test('one broker is restored onto two, and only its owner can read the backup and the result', async () => {
  const root = place()
  await smallBackup(root)
  const output = await cli(['restore', `${root}/backup`, '--log-dirs', `${root}/data`, '--brokers', '2'])
  expect(output).toContain(`streambus start --log-dirs ${root}/data --brokers 2`)
  const all = fs.readdirSync(root, { recursive: true, encoding: 'utf8' })
  if (process.platform !== 'win32') expect(all.filter(name => fs.statSync(`${root}/${name}`).mode & 0o077)).toEqual([])
  const bootstrap = await startOn([`${root}/data/1`, `${root}/data/2`])
  expect(await cli(['consume', 'orders', '-b', bootstrap])).toBe('one\ntwo\n')
  expect(await cli(['consume', '_schemas', '-b', bootstrap])).toContain('users-value')
})

test('a broker does not start on a backup, unless an earlier release has stored its data there', async () => {
  const root = place()
  await smallBackup(root)
  const files = fs.readdirSync(`${root}/backup`)
  for (const dataDir of [`${root}/backup`, `${root}/backup/1`])
    await expect(startBroker({ dataDir })).rejects.toThrow(/backup is a backup: run `streambus restore`/)
  expect(fs.readdirSync(`${root}/backup`)).toEqual(files)
  await cli(['restore', `${root}/backup`, '--log-dirs', `${root}/data`, '--brokers', '1'])
  fs.copyFileSync(`${root}/backup/backup.json`, `${root}/data/backup.json`)
  expect(await cli(['consume', 'orders', '-b', await startOn([`${root}/data`])])).toBe('one\ntwo\n')
})

test('a backup with a missing, truncated or changed file is rejected, and the restore leaves nothing', async () => {
  const root = place()
  await smallBackup(root)
  const [batches] = fs.readdirSync(`${root}/backup/partitions`)
  const flip = (at: number) => (bytes: Buffer) => bytes.fill((bytes[at] as number) ^ 1, at, at + 1)
  const faults: [string, (bytes: Buffer) => Buffer | null, number][] = [
    ['backup.json', () => null, 2],
    ['backup.json', bytes => Buffer.from(bytes.toString().replace('"endOffset": 2', '"endOffset": 3')), 2],
    ['metadata.msgpack', () => null, 4],
    ['metadata.msgpack', flip(20), 4],
    [`partitions/${batches}`, () => null, 4],
    [`partitions/${batches}`, bytes => bytes.subarray(0, -1), 4],
    ...[7, 11, 15, 70].map((at): (typeof faults)[number] => [`partitions/${batches}`, flip(at), 4])
  ]
  for (const [name, change, exitCode] of faults) {
    const path = `${root}/backup/${name}`
    const validBytes = fs.readFileSync(path)
    const changed = change(Buffer.from(validBytes))
    if (changed === null) fs.rmSync(path)
    else fs.writeFileSync(path, changed)
    const result = await run(['restore', `${root}/backup`, '--log-dirs', `${root}/data`])
    expect([name, result.exitCode], result.stderr).toEqual([name, exitCode])
    expect(fs.existsSync(`${root}/data`) ? fs.readdirSync(`${root}/data`) : []).toEqual([])
    fs.writeFileSync(path, validBytes)
  }
})

test('conflicting options are rejected', async () => {
  const root = place()
  const bootstrap = await smallBackup(root)
  const restore = ['restore', `${root}/backup`, '--log-dirs', `${root}/data`]
  for (const args of [
    ['backup', '--cluster', `${root}/other`, '--log-dirs', root, '-b', bootstrap],
    ['restore', `${root}/backup`],
    [...restore, '--brokers', '2', '--node-id', '1'],
    [...restore, '--brokers', '2', '--node-id', '3', '--restore-id', 'x']
  ])
    expect((await run(args)).exitCode, args.join(' ')).toBe(2)
})
