// The history store on real LevelDB files, alone and inside a broker.
import fs from 'node:fs'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import { startBroker, type TempDir, tempDir } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { HistoryCorrupt, HistoryStore } from '../../../src/http/history/history-store.ts'
import { levelBackend } from '../../../src/http/history/level-backend.ts'
import { verifyTables } from '../../../src/http/history/verify-tables.ts'

const backend = levelBackend(nodeDisk, nodeClock)
let directory: TempDir

beforeEach(() => {
  directory = tempDir('history')
})

afterEach(() => directory.remove())

/** Returns the path of the only table file. */
async function fill(path: string, timeMs: number, groupCount: number): Promise<string> {
  const store = new HistoryStore(await backend.open(path))
  const groups = Array.from({ length: groupCount }, (_, lag) => ({ groupId: `group-${lag}`, lag, lagSeconds: 1 }))
  await store.addGroups(timeMs, groups)
  await store.close()
  // Recovery turns the write-ahead log into a table.
  await (await backend.open(path)).close()
  return `${path}/${fs.readdirSync(path).find(name => name.endsWith('.ldb'))}`
}

test('a flipped bit in any block of a table is found before LevelDB reads it', async () => {
  const table = await fill(directory.path, 59 * 60_000, 600)
  const intact = fs.readFileSync(table)
  const verify = (): unknown => [...verifyTables(nodeDisk, directory.path)]
  verify()
  for (let position = 0; position < intact.length - 48; position += 97) {
    const flipped = Buffer.from(intact)
    flipped.writeUInt8(intact.readUInt8(position) ^ 4, position)
    fs.writeFileSync(table, flipped)
    expect(verify, `at ${position}`).toThrow(HistoryCorrupt)
  }
})

test.each([/^CURRENT$/, /^MANIFEST/, /\.ldb$/])('garbage in %s is reported as corruption', async pattern => {
  await fill(directory.path, 0, 3)
  const name = fs.readdirSync(directory.path).find(each => pattern.test(each))
  fs.writeFileSync(`${directory.path}/${name}`, 'garbage\n'.repeat(20))
  const read = async (): Promise<void> => {
    const database = await backend.open(directory.path)
    try {
      await database.entries({ gte: '', lt: '~' })
    } finally {
      await database.close()
    }
  }
  await expect(read()).rejects.toThrow(HistoryCorrupt)
})

test('after a restart, the console has the timeline and last week’s lag of a group', async () => {
  const dataDir = directory.path
  const first = await startBroker({ dataDir, topics: ['orders'] })
  const consumer = new Kafka({ brokers: [first.bootstrap], logLevel: logLevel.NOTHING }).consumer({
    groupId: 'group-2',
    maxWaitTimeInMs: 50
  })
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: async () => {} })
  await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '0' }])
  await consumer.disconnect()
  await first.stop()
  await fill(`${dataDir}/.history/leveldb`, Date.now() - 6 * 24 * 3_600_000, 3)

  const second = await startBroker({ dataDir })
  const get = async (path: string): Promise<unknown> => (await fetch(`${second.adminUrl}/console/api/${path}`)).json()
  try {
    const joined = expect.arrayContaining([expect.objectContaining({ kind: 'joined' })])
    await expect.poll(() => get('group?id=group-2')).toMatchObject({ events: joined })
    const week = { isStored: true, lag: { values: expect.arrayContaining([2, null]) } }
    expect(await get('group-graphs?id=group-2&hours=168')).toMatchObject(week)
    expect(await get('group-graphs?id=group-1&hours=168'), 'not a group of this cluster').not.toHaveProperty('lag')
  } finally {
    await second.stop()
  }
})
