// Takes a broker of the installed package through its life on one platform: writes, cleanup, a crash and a restore.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { freePort } from '@streambus/testkit'
import { eventually } from '../../../tools/wait.ts'
import { assertSame, consume, numbered, produce } from './kcat.ts'
import { type Platform, PlatformProcess } from './platform.ts'

const COMMAND = 'node_modules/streambus/bin/streambus.js'
const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
const NATIVE_MODULES = ['classic-level', 'crc32', 'lz4-napi', 'snappy']
const RECORDS = numbered(2_000)
const CLEANUP_MS_MAX = 120_000
const SETTINGS = [
  'cluster.listener=none',
  'schema.registry.listener=none',
  'log.cleaner.backoff.ms=500',
  'log.retention.check.interval.ms=500',
  'group.initial.rebalance.delay.ms=0',
  'offsets.topic.num.partitions=2'
].flatMap(setting => ['--set', setting])

/** The installed command, with the ports of one broker. */
class Installation {
  readonly folder: string
  readonly bootstrap: string
  readonly admin: string
  /** Every start, oldest first. */
  readonly brokers: PlatformProcess[] = []
  readonly platform: Platform

  constructor(platform: Platform, folder: string, [port, adminPort]: readonly number[]) {
    this.platform = platform
    this.folder = folder
    this.bootstrap = `127.0.0.1:${port}`
    this.admin = `127.0.0.1:${adminPort}`
  }

  get broker(): PlatformProcess {
    return this.brokers.at(-1) as PlatformProcess
  }

  spawnBroker(directory: string, bootstrap: string, admin: string): PlatformProcess {
    const options = ['--listeners', `PLAINTEXT://${bootstrap}`, '--admin-listener', admin, '--log-dirs', directory]
    const node = ['node', '-r', './print-native-modules.cjs'] as const
    return new PlatformProcess(this.platform, this.folder, [...node, COMMAND, 'start', ...options, ...SETTINGS])
  }

  async start(directory: string): Promise<void> {
    this.brokers.push(this.spawnBroker(directory, this.bootstrap, this.admin))
    await this.broker.untilPrinted(/streambus ready/)
  }

  async stop(): Promise<void> {
    await this.broker.end('SIGINT')
    assert.match(this.broker.output, /broker_stopped/)
  }

  cli(words: string): Promise<string> {
    const addresses = ['-b', this.bootstrap, '--admin', `http://${this.admin}`]
    const command = ['node', COMMAND, ...addresses, ...words.split(' ')] as const
    return new PlatformProcess(this.platform, this.folder, command).completed()
  }

  async verifyRecords(): Promise<void> {
    for (const codec of CODECS) assertSame(await consume(this.bootstrap, codec), RECORDS)
  }
}

type Check = (installation: Installation) => Promise<unknown>

/** In order: each check leaves the broker as the next one needs it. */
const CHECKS: Readonly<Record<string, Check>> = {
  'records with each codec': async installation => {
    for (const codec of CODECS) await produce(installation.bootstrap, codec, RECORDS, codec)
    await installation.verifyRecords()
  },
  'a consumer group': async ({ bootstrap }) => assertSame(await consume(bootstrap, 'none', 'readers'), RECORDS),
  'compaction and retention': checkCleanup,
  'delete, undelete and purge a topic': checkDeletion,
  'the console and the metrics': checkAdminPort,
  'native modules': async ({ broker }) => {
    const loaded = new Set(broker.output.match(/(?<=^native module: )\S+/gm))
    assert.deepEqual([...loaded].map(file => file.replace(/\..*/, '')).sort(), NATIVE_MODULES)
    return [...loaded].join(', ')
  },
  'a second broker is refused the directory and the port': async installation => {
    const second = installation.spawnBroker('data', `127.0.0.1:${await freePort()}`, 'none')
    assert.match(await second.completed(1), /another broker/)
    const third = installation.spawnBroker('other', installation.bootstrap.replace('127.0.0.1', ''), 'none')
    assert.match(await third.completed(1), /port \d+ is in use/)
  },
  'backups of the files and over the network': async installation => {
    await installation.cli('backup files-backup')
    await installation.cli('backup --cluster cluster-backup')
  },
  'records and offsets after a kill': async installation => {
    await produce(installation.bootstrap, 'last', RECORDS)
    await installation.broker.end('SIGKILL')
    await installation.start('data')
    await installation.verifyRecords()
    assertSame(await consume(installation.bootstrap, 'last'), RECORDS)
    assertSame(await consume(installation.bootstrap, 'none', 'readers'), [])
  },
  'Ctrl-C, and verify-log': async installation => {
    await installation.stop()
    await installation.cli('verify-log data')
  },
  restore: async installation => {
    await installation.cli('restore files-backup --log-dirs restored')
    await installation.start('restored')
    await installation.verifyRecords()
    await installation.stop()
  },
  'no error in the logs': async ({ brokers }) => {
    const lines = brokers.flatMap(({ output }) => output.split('\n'))
    assert.equal(lines.filter(line => /"level":"(error|fatal)"|history_unavailable/.test(line)).join('\n'), '')
  }
}

/** `folder` has the installed package. Stops at the first failure, because later checks depend on earlier ones. */
export async function checkBroker(
  platform: Platform,
  folder: string,
  step: (name: string, work: () => unknown) => Promise<boolean>
): Promise<void> {
  const installation = new Installation(platform, folder, [await freePort(), await freePort()])
  const checks: Record<string, Check> = { start: () => installation.start('data'), ...CHECKS }
  for (const [name, check] of Object.entries(checks)) if (!(await step(name, () => check(installation)))) break
  await installation.broker.end('SIGKILL')
}

async function checkCleanup(installation: Installation): Promise<void> {
  const { bootstrap } = installation
  const compacted = '-c cleanup.policy=compact -c min.cleanable.dirty.ratio=0.01 -c compression.type=lz4'
  await installation.cli(`topic create compacted -c segment.bytes=16384 ${compacted}`)
  await installation.cli('topic create expiring -c segment.bytes=16384 -c retention.ms=2000')
  for (const topic of ['compacted', 'expiring']) await produce(bootstrap, topic, numbered(10_000))
  const check = async (): Promise<void> => {
    const kept = await consume(bootstrap, 'compacted')
    assert.ok(kept.length < 5_000, `compaction has kept ${kept.length} of 10,000 records`)
    assertSame(kept.slice(-10), numbered(10_000).slice(-10))
    assertSame(await consume(bootstrap, 'expiring'), [])
  }
  await eventually(check, CLEANUP_MS_MAX, 1_000)
}

async function checkDeletion(installation: Installation): Promise<void> {
  const { bootstrap, folder } = installation
  const files = (): string[] =>
    fs.readdirSync(path.join(folder, 'data'), { recursive: true, encoding: 'utf8' }).filter(name => /doomed/.test(name))
  await produce(bootstrap, 'doomed', RECORDS)
  await installation.cli('topic delete doomed')
  await installation.cli('topic undelete doomed')
  await eventually(async () => assertSame(await consume(bootstrap, 'doomed'), RECORDS), CLEANUP_MS_MAX, 1_000)
  await installation.cli('topic delete doomed')
  assert.notDeepEqual(files(), [])
  await installation.cli('topic purge doomed --yes')
  await eventually(() => assert.deepEqual(files(), []), CLEANUP_MS_MAX, 200)
}

async function checkAdminPort({ admin, folder }: Installation): Promise<void> {
  const get = async (target: string, accept: string): Promise<string> =>
    (await fetch(`http://${admin}${target}`, { headers: { accept } })).text()
  assert.match(await get('/', 'text/html'), /<html/)
  const reported = Number(/^streambus_log_dir_free_bytes\S* (\S+)$/m.exec(await get('/metrics', 'text/plain'))?.[1])
  const { bavail, frsize } = fs.statfsSync(folder)
  assert.ok(Math.abs(Math.log2(reported / (bavail * frsize))) < 1, `the broker reports ${reported} free bytes`)
}
