// What real consumers do, and the fates that their records must get. Each topic begins with three empty partitions.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { tool } from '../tools.ts'
import type { Application, ApplicationOptions, ClientName } from './clients.ts'
import { type Stage, until } from './stage.ts'

export interface Scenario {
  readonly name: string
  readonly run: (stage: Stage, client: ClientName) => Promise<void>
  readonly topicConfig?: Readonly<Record<string, string>>
  /** The clients that lack a feature which the scenario needs. */
  readonly except?: readonly ClientName[]
  readonly only?: readonly ClientName[]
}

const LATEST = { 'auto.offset.reset': 'latest' }
const NO_AUTO_COMMIT = { 'enable.auto.commit': 'false' }
/** Longer than the intervals at which the coordinator settles commits and measures backlogs. */
const OBSERVATION_MS = 6_000

async function expectFinished(stage: Stage, count: number, groupId?: string): Promise<void> {
  const { fates, exceptions } = await stage.settled(count, groupId)
  expect({ ...fates, exceptions }).toMatchObject({ arrived: count, finished: count, exceptions: [] })
}

/** For scenarios that lose evidence, in which some records may be unknown. */
export async function expectNoSkip(stage: Stage, count: number): Promise<void> {
  const { fates } = await stage.settled(count)
  expect([fates.arrived, fates.finished + fates.unknown]).toEqual([count, count])
}

/** Leaves an empty group that has finished 30 records. */
async function consumeAndStop(stage: Stage, options: ApplicationOptions = {}): Promise<void> {
  await stage.start(options)
  await stage.flow()
  await stage.settled(30)
  await stage.stop()
  await stage.untilMembers(0)
}

async function plain(stage: Stage, options: ApplicationOptions = {}): Promise<void> {
  await stage.write()
  await stage.start(options)
  await stage.flow(5)
  await expectFinished(stage, 180)
}

async function rebalance(stage: Stage): Promise<void> {
  const first = await stage.start()
  await stage.flow()
  await Promise.all([stage.start(), stage.start(), stage.flow(5)])
  await stage.untilMembers(3)
  await Promise.all([stage.flow(5), sleep(500).then(() => stage.stop([first]))])
  await expectFinished(stage, 330)
}

async function twoGroups(stage: Stage): Promise<void> {
  const other = `${stage.name}-other`
  await stage.write()
  await Promise.all([stage.start(), stage.start({ config: { 'group.id': other } })])
  await stage.flow(8)
  await expectFinished(stage, 270)
  await expectFinished(stage, 270, other)
}

/** One of two groups with the same client id runs only briefly, like a console consumer beside an application. */
async function visitor(stage: Stage): Promise<void> {
  const other = `${stage.name}-other`
  await stage.start()
  await stage.flow(2)
  const second = await stage.start({ config: { 'group.id': other } })
  await until(() => expect(stage.processed).toHaveLength(120))
  await stage.stop([second])
  await stage.flow(3)
  await expectFinished(stage, 150)
}

async function aborted(stage: Stage, isolation: string): Promise<void> {
  const producer = stage.site.kafka.producer({ transactionalId: stage.name, idempotent: true })
  await producer.connect()
  await stage.start({ config: { 'isolation.level': isolation } })
  for (const isCommitted of [false, true, false, false, true, true, false]) {
    const transaction = await producer.transaction()
    const values = await stage.write([0, 1, 2], transaction)
    await (isCommitted ? transaction.commit() : transaction.abort())
    if (isCommitted) await stage.untilProcessed(values)
  }
  await producer.disconnect()
  if (isolation === 'read_committed') return expectFinished(stage, 90)
  // A record counts if the consumer commits it while its transaction is still open.
  const { fates, exceptions } = await stage.settled(90)
  expect([fates.finished, exceptions]).toEqual([fates.arrived, []])
  expect(fates.arrived).toBeLessThanOrEqual(210)
}

async function readProcessWrite(stage: Stage, client: ClientName): Promise<void> {
  const output = `output-${stage.name}`
  await stage.createTopic({}, output)
  await stage.start({ output, config: { ...NO_AUTO_COMMIT, 'isolation.level': 'read_committed' } })
  await stage.flow(4)
  // KafkaJS's commit names no member, so its fates are unknown if the member leaves before they are settled.
  if (client === 'kafkajs') await stage.settled(120)
  await stage.stop()
  await expectFinished(stage, 120)
}

async function compacted(stage: Stage): Promise<void> {
  for (let round = 0; round < 4; round++) await Promise.all([stage.write(), sleep(300)])
  await until(async () =>
    expect(await stage.cli('trace', stage.name, '-p', '0', '-o', '25').catch(String)).toMatch(/compact|no record/i)
  )
  await stage.start()
  await stage.untilMembers(1)
  await stage.untilProcessed(['99', '109', '119'])
  const { fates, exceptions } = await stage.settled(30)
  expect([fates.finished, exceptions]).toEqual([fates.arrived, []])
  // The cleaner may remove more records between the fetch and the count.
  expect(fates.arrived).toBeLessThanOrEqual(stage.processed.length)
  expect(stage.processed.length).toBeLessThan(120)
}

/** The application restarts twice at its own offsets, which are ahead of its commits. */
async function ownOffsets(stage: Stage, isCommitting: boolean, options: ApplicationOptions = {}): Promise<void> {
  for (let offset = 0; offset < 60; offset += 20) {
    const values = await stage.write()
    const application = await stage.start({ ...options, config: NO_AUTO_COMMIT, offsets: [offset, offset, offset] })
    await stage.untilProcessed(values)
    if (isCommitting) await application('commit')
    await stage.flow()
    if (isCommitting && offset === 40) await application('commit')
    await sleep(isCommitting ? 0 : OBSERVATION_MS)
    if (offset < 40) await stage.stop()
  }
  expect(stage.processed).toHaveLength(180)
  if (isCommitting) return expectNoSkip(stage, 180)
  for (const offset of [5, 25, 45]) expect((await stage.trace(0, offset))?.fate).toMatch(/unknown|in_progress/)
  expect(await stage.group()).toMatchObject({ fates: { skipped: 0, finished: 0 } })
}

/** Offsets 10 to 19 of each partition must be skipped, until the step from `trace` has processed partition 0 again. */
async function expectSkipped(stage: Stage, reason: string, clientId: RegExp): Promise<void> {
  await stage.flow()
  const { fates, exceptions } = await stage.settled(90)
  const range = { fate: 'skipped', reason, client_id: expect.stringMatching(clientId), last_offset: 19 }
  expect({ ...fates, exceptions }).toMatchObject({ finished: 60, skipped: 30, exceptions: [range, range, range] })
  await stage.stop()
  const step = /streambus (group reset-offsets .*)/.exec(await stage.cli('trace', stage.name, '-p', '0', '-o', '10'))
  await stage.cli(...(step?.[1] ?? '').split(' '), '--execute')
  await stage.start()
  await stage.untilProcessed(['30', '39'])
  // The totals never decrease, so the 20 records from the new offset on count a second time.
  expect(await stage.settled(110)).toMatchObject({ fates: { arrived: 110, finished: 80 }, exceptions: [range, range] })
  expect(await stage.trace(0, 10)).toMatchObject({ fate: 'finished' })
}

async function reset(stage: Stage, clientId: RegExp, toLatest: () => Promise<unknown>): Promise<void> {
  await consumeAndStop(stage)
  await stage.write()
  await toLatest()
  await stage.start()
  await expectSkipped(stage, 'reset', clientId)
}

/** KafkaJS's admin client joins the group to commit. */
function setOffsets({ admin, name }: Stage): Promise<void> {
  const partitions = [0, 1, 2].map(partition => ({ partition, offset: '20' }))
  return admin.setOffsets({ groupId: name, topic: name, partitions })
}

/** KafkaJS's `resetOffsets` commits −1, so the next consumer's `auto.offset.reset` does the skipping. */
async function resetOffsets(stage: Stage): Promise<void> {
  await consumeAndStop(stage)
  await stage.write()
  await stage.admin.resetOffsets({ groupId: stage.name, topic: stage.name, earliest: false })
  await stage.start({ config: LATEST })
  await sleep(OBSERVATION_MS)
  await expectSkipped(stage, 'no-offset', /^kafkajs$/)
}

/** Another group with the same client id has fetched the records, which must not make them finished for this one. */
async function resetBesideGroup(stage: Stage): Promise<void> {
  const other = await stage.start({ config: { ...NO_AUTO_COMMIT, 'group.id': `${stage.name}-other` } })
  const own = await stage.start()
  await stage.write()
  await until(() => expect(stage.processed).toHaveLength(60))
  await other('commit')
  await stage.settled(30)
  await stage.stop([own])
  await stage.flow()
  await setOffsets(stage)
  expect((await stage.settled(60)).fates).toMatchObject({ arrived: 60, finished: 30 })
}

function consumerGroups({ site, name }: Stage, ...args: string[]): Promise<string> {
  return tool('consumer-groups', ['--bootstrap-server', site.cluster.bootstrap, '--group', name, ...args])
}

function defaultClientId(client: ClientName): RegExp {
  return client === 'kafkajs' ? /^kafkajs$/ : client.startsWith('java') ? /^consumer-/ : /^rdkafka$/
}

async function writeAndSkip(stage: Stage, application: Application): Promise<void> {
  await application('pause')
  // A fetch that is still waiting would receive the records.
  await sleep(2_000)
  await stage.write()
  await application('skip', { ends: await stage.ends() })
}

async function seekToEnd(stage: Stage, client: ClientName): Promise<void> {
  const application = await stage.start()
  await stage.flow()
  await stage.settled(30)
  await writeAndSkip(stage, application)
  await expectSkipped(stage, 'seek', defaultClientId(client))
}

/** The stopped consumer's last fetch is still waiting when records arrive, and its successor seeks past them. */
async function seekAfterRestart(stage: Stage): Promise<void> {
  await consumeAndStop(stage, { config: { 'fetch.wait.max.ms': '20000' } })
  const application = await stage.start()
  await stage.untilMembers(1)
  await sleep(2_000)
  await writeAndSkip(stage, application)
  await stage.flow()
  expect(stage.processed).toHaveLength(60)
  expect((await stage.settled(90)).fates).toMatchObject({ arrived: 90, finished: 60 })
}

async function outOfRange(stage: Stage, client: ClientName): Promise<void> {
  await consumeAndStop(stage)
  await stage.write()
  const partitions = (await stage.ends()).map((end, partition) => ({ partition, offset: `${end - 6}` }))
  await stage.admin.deleteTopicRecords({ topic: stage.name, partitions })
  await stage.start({ config: LATEST })
  await stage.untilMembers(1)
  await sleep(OBSERVATION_MS)
  await stage.flow()
  const { fates, exceptions } = await stage.settled(90)
  expect(fates).toMatchObject({ arrived: 90, finished: 60, deleted: 12, skipped: 18 })
  const range = { reason: 'no-offset', client_id: expect.stringMatching(defaultClientId(client)) }
  expect(exceptions.filter(({ fate }) => fate === 'skipped')).toMatchObject([range, range, range])
}

/** Writes to the partitions until the application receives a record of each, and so has found its position. */
async function untilPositioned(stage: Stage, partitions: number[]): Promise<void> {
  for (const partition of partitions)
    await until(async () => {
      const [value] = await stage.write([partition])
      await sleep(750)
      expect(stage.processed).toContain(value)
    })
  // KafkaJS may look up the end offset twice, and take the later result for committed. It then omits one commit.
  await stage.untilProcessed(await stage.write(partitions))
}

async function newGroup(stage: Stage): Promise<void> {
  await stage.addPartition()
  const old = await stage.write([0, 1, 2, 3])
  await stage.start({ config: LATEST })
  await untilPositioned(stage, [0, 1, 2, 3])
  expect(stage.processed.filter(value => old.includes(value))).toEqual([])
  await expectFinished(stage, stage.processed.length)
  expect(await stage.trace(3, 0)).toMatchObject({ fate: 'none' })
}

async function addedWhileRunning(stage: Stage, client: ClientName, options: ApplicationOptions = {}): Promise<void> {
  await stage.start({ ...options, config: LATEST })
  await untilPositioned(stage, [0])
  await stage.addPartition()
  const values = await stage.write([3])
  // KafkaJS notices an added partition only in a rebalance.
  if (client === 'kafkajs') await stage.start({ ...options, config: LATEST })
  await stage.untilProcessed(values)
  await expectFinished(stage, new Set(stage.processed).size)
}

async function addedWhileStopped(stage: Stage): Promise<void> {
  await consumeAndStop(stage)
  await stage.addPartition()
  const values = await stage.write([3])
  await stage.start({ config: LATEST })
  await stage.untilProcessed(values)
  await expectFinished(stage, 40)
}

async function addedAsInKafka(stage: Stage): Promise<void> {
  await consumeAndStop(stage)
  const entity = ['--bootstrap-server', stage.site.cluster.bootstrap, '--group', stage.name]
  await tool('configs', [...entity, '--alter', '--add-config', 'consumer.added.partitions.offset.reset=client'])
  await stage.addPartition()
  const [value] = await stage.write([3])
  await stage.start({ config: LATEST })
  await untilPositioned(stage, [3])
  expect(stage.processed).not.toContain(value)
  await expectFinished(stage, stage.processed.length)
}

async function addedWithoutCommits(stage: Stage): Promise<void> {
  const config = { ...LATEST, ...NO_AUTO_COMMIT }
  await stage.start({ config })
  await untilPositioned(stage, [0])
  await stage.addPartition()
  const values = await stage.write([3])
  // The fetches of two consumers with one client id prove nothing about the group, which then reads the records again.
  await stage.start({ config: { ...config, 'client.id': `${stage.name}-second` } })
  await stage.untilProcessed(values)
  await stage.untilMembers(2)
  await sleep(OBSERVATION_MS)
  const count = stage.processed.length
  await stage.stop()
  await stage.start({ config })
  await untilPositioned(stage, [3])
  expect(stage.processed.slice(count).filter(value => values.includes(value))).toEqual([])
}

/** Before the first commit, monitoring tools get the offset from which the group would restart. */
async function addedAndMonitored(stage: Stage): Promise<void> {
  const application = await stage.start({ config: NO_AUTO_COMMIT })
  await stage.flow()
  await application('commit')
  await stage.addPartition()
  await stage.untilProcessed(await stage.write([3]))
  const offsetsOf = async (topics: string[]): Promise<string[]> => {
    const [topic] = await stage.admin.fetchOffsets({ groupId: stage.name, topics })
    return topic?.partitions.map(({ partition, offset }) => `${partition}:${offset}`).sort() ?? []
  }
  for (const topics of [[], [stage.name]]) expect(await offsetsOf(topics)).toEqual(['0:10', '1:10', '2:10', '3:0'])
  expect(await consumerGroups(stage, '--describe')).toMatch(/ 3 +0 +10 +10 /)
}

/** The clients that only subscribe and commit automatically. */
const BASIC: readonly ClientName[] = ['kcat']
const TO_LATEST = ['--reset-offsets', '--all-topics', '--to-latest', '--execute']

export const SCENARIOS: readonly Scenario[] = [
  { name: 'auto-commit', run: stage => plain(stage) },
  { name: 'rebalance', run: rebalance },
  { name: 'two-groups', run: twoGroups },
  { name: 'visiting-group', run: visitor },
  { name: 'follower', run: stage => plain(stage, { config: { 'client.rack': 'rack-2' } }) },
  { name: 'read-committed', run: stage => aborted(stage, 'read_committed') },
  { name: 'read-uncommitted', run: stage => aborted(stage, 'read_uncommitted') },
  { name: 'read-process-write', run: readProcessWrite, except: BASIC },
  { name: 'compacted', run: compacted, topicConfig: { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '200' } },
  { name: 'own-offsets-no-commits', run: stage => ownOffsets(stage, false), except: BASIC },
  { name: 'own-offsets-rare-commits', run: stage => ownOffsets(stage, true), except: BASIC },
  { name: 'own-offsets-assigned', run: s => ownOffsets(s, true, { isManual: true }), except: ['kcat', 'kafkajs'] },
  {
    name: 'reset-by-kafka-tool',
    run: stage => reset(stage, /^adminclient-/, () => consumerGroups(stage, ...TO_LATEST)),
    only: ['java-classic', 'java-consumer', 'librdkafka-classic', 'kafkajs']
  },
  {
    name: 'reset-by-streambus',
    run: s =>
      reset(s, /^streambus/, () =>
        s.cli('group', 'reset-offsets', s.name, '--topic', s.name, '--to-latest', '--execute')
      ),
    only: ['java-consumer', 'kcat']
  },
  {
    name: 'reset-by-kafkajs',
    run: stage => reset(stage, /^kafkajs$/, () => setOffsets(stage)),
    only: ['kafkajs', 'java-classic']
  },
  { name: 'reset-by-kafkajs-to-latest', run: resetOffsets, only: ['kafkajs'] },
  { name: 'reset-beside-group', run: resetBesideGroup, only: ['kafkajs'] },
  { name: 'seek-to-end', run: seekToEnd, except: BASIC },
  { name: 'seek-after-restart', run: seekAfterRestart, only: ['librdkafka-classic', 'librdkafka-consumer'] },
  { name: 'out-of-range', run: outOfRange },
  { name: 'new-group', run: newGroup },
  { name: 'added-while-running', run: addedWhileRunning },
  { name: 'added-with-regex', run: (stage, client) => addedWhileRunning(stage, client, { isRegex: true }) },
  { name: 'added-while-stopped', run: addedWhileStopped },
  { name: 'added-as-in-kafka', run: addedAsInKafka },
  { name: 'added-without-commits', run: addedWithoutCommits, except: BASIC },
  { name: 'added-and-monitored', run: addedAndMonitored, only: ['java-classic'] }
]
