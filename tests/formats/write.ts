// `npm run formats:write -- DIRECTORY [FORMAT]`: writes sample data that later releases must be able to read, and packs
// it as the fixture of FORMAT. It holds a directory after a clean stop, one after a kill and one after a power loss,
// each with what clients saw last. README.md says how a new format is added.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { initProducerIdApi, produceApi } from '@streambus/protocol'
import { type CodecName, RecordBatchBuilder } from '@streambus/protocol/records'
import { SpawnedBroker } from '@streambus/testkit'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { eventually } from '../../tools/wait.ts'
import { printed } from '../support/printed.ts'
import { leaveJobs } from '../support/share-jobs.ts'
import { pack } from './archives.ts'
import { leaveFates } from './fates.ts'
import { readClientView } from './look.ts'
import { leaveReminders } from './reminders.ts'
import { leaveReports } from './reports.ts'

const CODECS: readonly CodecName[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
const WRITTEN = Date.UTC(2026, 0, 1)
/** Keeps the logs small, and prevents them from expiring before a later release opens them. */
const SETTINGS = { 'log.retention.ms': '-1', 'offsets.topic.num.partitions': '2', 'default.replication.factor': '1' }
const KEEP_DELETED = { 'delete.topic.retention.ms': String(100 * 365 * 86_400_000) }
/** On a slow machine, the cleaner would otherwise remove records after the clients have seen them. */
const NO_CLEANER = { 'log.cleaner.enable': 'false' }
const QUICK_STORE = { 'log.retention.check.interval.ms': '200', 'remote.backup.interval.ms': '3000' }

const [, , target, format] = process.argv
if (target === undefined) throw new Error('name the directory to write to')
for (const end of ['stopped', 'killed', 'power-cut'] as const) {
  const dataDir = path.join(target, end, 'disk')
  fs.mkdirSync(dataDir, { recursive: true })
  const store = path.resolve(target, end, 'store')
  const config = {
    ...SETTINGS,
    ...NO_CLEANER,
    ...QUICK_STORE,
    ...KEEP_DELETED,
    'remote.storage.url': pathToFileURL(store).href
  }
  fs.mkdirSync(store)
  const broker = await SpawnedBroker.start({ dataDir, config })
  await fill(broker)
  await leaveReports(broker.bootstrap)
  await leaveFates(broker)
  const writtenMs = await leaveReminders(broker.bootstrap)
  fs.writeFileSync(path.join(target, end, 'written-ms.txt'), `${writtenMs}\n`)
  await untilTieredAndBackedUp(dataDir, store)
  const worker = await leaveJobs(broker.bootstrap)
  const seen = await readClientView(broker.bootstrap)
  fs.writeFileSync(path.join(target, end, 'seen.json'), `${JSON.stringify(seen)}\n`)
  if (end === 'stopped') await broker.stop()
  else await broker.kill()
  await worker.destroy()
  if (end === 'power-cut') loseTails(dataDir)
  // A fixture needs neither lock files nor the ballast, a megabyte of reserved space that each start recreates.
  for (const name of fs.readdirSync(dataDir)) if (/\block|ballast/.test(name)) fs.rmSync(path.join(dataDir, name))
}
if (format !== undefined) pack(Number(format), target)

/** Waits until some records are only in the object store, and then for a backup that includes all records. */
async function untilTieredAndBackedUp(dataDir: string, store: string): Promise<void> {
  await eventually(() => assert.ok(!fs.existsSync(`${dataDir}/history-0/${'0'.repeat(20)}.log`)), 60_000)
  const cutCount = (): number => fs.readdirSync(`${store}/cuts`).length
  const before = cutCount()
  await eventually(() => assert.ok(cutCount() >= before + 2), 60_000)
}

/** Simulates the loss of the page cache by emptying active segments. The journal still has their data. */
function loseTails(dataDir: string): void {
  for (const partition of ['orders-0', 'orders-1', 'latest-0']) {
    const last = fs.readdirSync(path.join(dataDir, partition)).findLast(name => name.endsWith('.log'))
    fs.truncateSync(path.join(dataDir, partition, last ?? ''), 0)
  }
}

async function fill({ bootstrap }: SpawnedBroker): Promise<void> {
  const run = (command: string): Promise<string> => printed([...command.split(' '), '--bootstrap', bootstrap])
  await run('topic create orders --partitions 2 -c segment.bytes=2048')
  await run('topic create latest -c cleanup.policy=compact -c segment.bytes=1024')
  await run('topic create history -c segment.bytes=1024 -c remote.storage.enable=true -c local.retention.bytes=1')
  await run('topic create gone')
  await run('config set broker 0 message.max.bytes=2000000')
  const [address] = parseBootstrap(bootstrap)
  if (address === undefined) throw new Error(`no address in ${bootstrap}`)
  const connection = await Connection.open({ address, clientId: 'formats' })
  try {
    await produce(connection)
  } finally {
    await connection.close()
  }
  await run('group reset-offsets readers --topic orders --to-offset 7 --execute')
  await run('group reset-offsets readers --topic gone --to-offset 9 --execute')
  await run('topic delete gone')
  await run('topic create gone -c streambus.deletion.protection=true')
  await run('group reset-offsets readers --topic gone --to-offset 0 --execute')
}

/** Writes batches of every codec with keys, headers and nulls. Those of the first partition are idempotent. */
async function produce(connection: Connection): Promise<void> {
  const producer = await connection.send(initProducerIdApi, { transactionalId: null, transactionTimeoutMs: 0 })
  for (let batch = 0; batch < 20; batch++) {
    for (const [topic, index] of [
      ['orders', 0],
      ['orders', 1],
      ['latest', 0],
      ['history', 0],
      ['gone', 0]
    ] as const) {
      const builder = new RecordBatchBuilder()
      for (let record = 0; record < 3; record++) {
        const number = batch * 3 + record
        builder.append({
          timestamp: WRITTEN + number * 1000,
          key: number % 7 === 0 && topic === 'orders' ? null : Buffer.from(`key ${number % 5}`),
          value: number % 11 === 10 ? null : Buffer.from(`${topic} ${index}: value ${number}, ${'é'.repeat(number)}`),
          headers: [{ key: 'number', value: record === 0 ? null : Buffer.from(String(number)) }]
        })
      }
      const isIdempotent = topic === 'orders' && index === 0
      const records = builder.build({
        codec: CODECS[batch % CODECS.length] ?? 'none',
        ...(isIdempotent ? { ...producer, baseSequence: batch * 3 } : {})
      })
      const topicData = [{ name: topic, partitionData: [{ index, records }] }]
      const { responses } = await connection.send(produceApi, { acks: -1, timeoutMs: 20_000, topicData })
      const code = responses[0]?.partitionResponses[0]?.errorCode
      if (code !== 0) throw new Error(`${topic}-${index} refused a batch with error ${code}`)
    }
  }
}
