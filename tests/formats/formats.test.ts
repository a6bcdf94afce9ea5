import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { nodeClock } from '@streambus/base/node'
import { produceApi } from '@streambus/protocol'
import { startBroker, tempDir } from '@streambus/testkit'
import { type Address, Connection, parseBootstrap } from '@streambus/wire-client'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { printedJson } from '../support/printed.ts'
import { expectJobs } from '../support/share-jobs.ts'
import { formatNumbers, unpack } from './archives.ts'
import { expectFates } from './fates.ts'
import { type ClientView, readClientView } from './look.ts'
import { expectReminders } from './reminders.ts'
import { expectReports } from './reports.ts'

const fixtures = tempDir('formats')
afterAll(() => fixtures.remove())
const GOLDEN = fixtures.path
const NEVER = '2147483647'
/** Nothing in a fixture may expire, even years after it was written. */
const SETTINGS = {
  'log.retention.ms': '-1',
  'offsets.retention.minutes': NEVER,
  'producer.id.expiration.ms': NEVER,
  'offsets.topic.num.partitions': '2'
}

/** The base offset of the only batch in the last segment of orders-0. */
const LAST_BATCH = 57

const FIRST_WITH_SHARE_GROUPS = 6
const FIRST_WITH_DELETED_TOPIC = 8
const FIRST_WITH_REMINDERS = 8
const FIRST_WITH_REPORTS = 11
const FIRST_WITH_RUNNING_TIME = 13
const FIRST_WITH_FATES = 14

const written = formatNumbers().flatMap(format =>
  fs.readdirSync(unpack(format, GOLDEN)).map(end => path.join(String(format), end))
)

test.each(written)('the data of format %s opens completely, and accepts new writes', async place => {
  const directory = tempDir('format')
  fs.cpSync(path.join(GOLDEN, place, 'disk'), directory.path, { recursive: true })
  const seen = seenIn(place)
  const config = { ...SETTINGS, ...(hasStore(place) && { 'remote.storage.url': storeFrom(place) }) }
  const broker = await startBroker({ dataDir: directory.path, config })
  try {
    expect(await readClientView(broker.bootstrap)).toMatchObject(seen)
    expect(await sendAgain(broker.bootstrap, path.join(directory.path, 'orders-0')), 'a known sequence').toBe(
      LAST_BATCH
    )
    const [sent] = await printedJson(
      ['produce', 'orders', '--partition', '0', '--bootstrap', broker.bootstrap],
      'more\n'
    )
    expect(sent).toMatchObject({ partitions: [{ firstOffset: LAST_BATCH + 3 }] })
    if (Number(path.dirname(place)) >= FIRST_WITH_SHARE_GROUPS) await expectJobs(broker, { isRecent: false })
    if (Number(path.dirname(place)) >= FIRST_WITH_DELETED_TOPIC) await expectUndelete(broker.bootstrap)
    await broker.stop()
    if (Number(path.dirname(place)) >= FIRST_WITH_RUNNING_TIME && place.endsWith('stopped'))
      expect(runningMsIn(directory.path)).toBeGreaterThan(runningMsIn(path.join(GOLDEN, place, 'disk')))
  } finally {
    await broker.stop()
    directory.remove()
  }
})

test.each(written.filter(hasStore))('the object store of format %s alone restores all records', async place => {
  const directory = tempDir('format')
  onTestFinished(() => directory.remove())
  await printedJson(['restore', storeFrom(place), '--log-dirs', directory.path])
  const config = { ...SETTINGS, 'remote.storage.url': storeFrom(null) }
  const broker = await startBroker({ dataDir: directory.path, config })
  onTestFinished(() => broker.stop())
  const { records, groups } = await readClientView(broker.bootstrap)
  const seen = seenIn(place)
  for (const name of ['orders-0', 'orders-1', 'latest-0', 'history-0'])
    expect(records[name]).toEqual(seen.records[name])
  expect(groups).toMatchObject(seen.groups)
})

const withReminders = written.filter(place => Number(path.dirname(place)) >= FIRST_WITH_REMINDERS)

test.each([
  ...withReminders.map(place => ['disk', place] as const),
  ...withReminders.filter(place => place.endsWith('killed')).map(place => ['store', place] as const)
])('the %s of format %s has its schedule, job ids, due times and cancellation', async (source, place) => {
  const writtenMs = Number(fs.readFileSync(path.join(GOLDEN, place, 'written-ms.txt'), 'utf8'))
  // Job ids and due times expire, so the clock is set to an hour after the fixture was written.
  const shiftMs = writtenMs + 3_600_000 - Date.now()
  const wallClock = vi.spyOn(nodeClock, 'wallMs').mockImplementation(() => Date.now() + shiftMs)
  onTestFinished(() => wallClock.mockRestore())
  const directory = tempDir('format')
  onTestFinished(() => directory.remove())
  if (source === 'disk') fs.cpSync(path.join(GOLDEN, place, 'disk'), directory.path, { recursive: true })
  else await printedJson(['restore', storeFrom(place), '--log-dirs', directory.path])
  const config = { ...SETTINGS, 'remote.storage.url': storeFrom(source === 'disk' ? place : null) }
  const broker = await startBroker({ dataDir: directory.path, config })
  onTestFinished(() => broker.stop())
  if (Number(path.dirname(place)) >= FIRST_WITH_REPORTS) await expectReports(broker)
  if (Number(path.dirname(place)) >= FIRST_WITH_FATES) await expectFates(broker)
  await expectReminders(broker, writtenMs)
})

async function expectUndelete(bootstrap: string): Promise<void> {
  await printedJson(['topic', 'undelete', 'gone', '--as', 'back', '--bootstrap', bootstrap])
  const { records, groups } = await readClientView(bootstrap)
  expect(records['back-0']).toHaveLength(60)
  const partitions: unknown = expect.arrayContaining([expect.objectContaining({ topic: 'back', lag: 51 })])
  expect(groups).toContainEqual({ group: 'readers', partitions })
}

function seenIn(place: string): ClientView {
  return JSON.parse(fs.readFileSync(path.join(GOLDEN, place, 'seen.json'), 'utf8')) as ClientView
}

function runningMsIn(dataDir: string): number {
  return Number(fs.readFileSync(path.join(dataDir, 'retention-clock-checkpoint'), 'utf8').split('\n')[2])
}

function hasStore(place: string): boolean {
  return fs.existsSync(path.join(GOLDEN, place, 'store'))
}

/** The URL of a copy of the fixture's store, or of an empty one. */
function storeFrom(place: string | null): string {
  const directory = tempDir('format-store')
  onTestFinished(() => directory.remove())
  if (place !== null) fs.cpSync(path.join(GOLDEN, place, 'store'), directory.path, { recursive: true })
  return pathToFileURL(directory.path).href
}

/** Resends the idempotent producer's last batch, as after a lost response. Returns the offset in the response. */
async function sendAgain(bootstrap: string, partition: string): Promise<number | undefined> {
  const records = fs.readFileSync(path.join(partition, `${String(LAST_BATCH).padStart(20, '0')}.log`))
  // Producers send a base offset of 0. The CRC does not cover this field.
  records.writeBigInt64BE(0n)
  const [address] = parseBootstrap(bootstrap)
  const connection = await Connection.open({ address: address as Address, clientId: 'formats' })
  try {
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
    const { responses } = await connection.send(produceApi, { acks: -1, timeoutMs: 20_000, topicData })
    const response = responses[0]?.partitionResponses[0]
    if (response?.errorCode !== 0) throw new Error(`error ${response?.errorCode}: ${response?.errorMessage}`)
    return response.baseOffset
  } finally {
    await connection.close()
  }
}
