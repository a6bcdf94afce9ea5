// Writes through nginx to five secured brokers that fail, and checks that Chromium receives each record exactly once.
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { SeededPrng, startCluster, type TestCluster } from '@streambus/testkit'
import { differences } from './compare.ts'
import { Faults } from './faults.ts'
import { type Gateway, headersOf } from './gateway-client.ts'
import { readLogs } from './kafka-log.ts'
import { startNginx } from './nginx.ts'
import { checkOrigins, ORIGINS_TOPIC } from './origins.ts'
import { openPage, startSite } from './site.ts'
import { logTo, type Stage, startBrowser } from './stage.ts'
import { Stream } from './streams.ts'
import { FOLLOWED_KEY, Writers } from './writers.ts'

const USER = 'shop'
const TOPICS = {
  'ledger-rf1': { partitions: 3, replicationFactor: 1 },
  'ledger-rf3': { partitions: 6, replicationFactor: 3 },
  'ledger-rf5': { partitions: 2, replicationFactor: 5 }
}
const PARTITION_COUNTS = new Map(Object.entries(TOPICS).map(([name, { partitions }]) => [name, partitions]))
/** The user has no ACL for it. */
const PRIVATE_TOPIC = 'private'
const WRITERS_PER_TOPIC = 3

export async function ledger(stage: Stage): Promise<void> {
  const prng = new SeededPrng(stage.seed)
  const [origin, password] = [await startSite(stage), randomUUID()]
  const [cluster, browser] = await Promise.all([startBrokers(stage, origin, password), startBrowser(stage)])
  const url = await startNginx(cluster, path.join(stage.directory, 'nginx'), stage.cleanup)
  const gateway = { url, authorization: `Basic ${btoa(`${USER}:${password}`)}` }
  await checkAccessControl(gateway)
  await checkOrigins(stage, browser, gateway, origin)

  const streams: Stream[] = []
  for (const topic of PARTITION_COUNTS.keys()) {
    const page = await openPage(browser, origin)
    streams.push(new Stream(page, topic, null), new Stream(page, topic, FOLLOWED_KEY))
  }
  for (const stream of streams) await stream.open(gateway)
  const writers = new Writers(gateway, PARTITION_COUNTS)
  writers.start(WRITERS_PER_TOPIC, prng)
  const faults = new Faults({ cluster, streams, partitionCounts: PARTITION_COUNTS }, prng)
  for (let round = 0; round < stage.faults; round++) {
    // Every stream has a record that a reconnect could repeat, and none has ended.
    for (const stream of streams) assert.ok(await stream.hasReceived(1), `${stream.name} has received nothing`)
    await faults.runRound()
  }
  await writers.finish()

  const problems = await findProblems(cluster, streams, writers)
  const reconnects = (await Promise.all(streams.map(stream => stream.reconnects()))).reduce((sum, each) => sum + each)
  printCounts(faults, writers, reconnects)
  assert.ok(problems.length === 0, problems.join('\n'))
  assert.ok(reconnects > 0, 'no stream has reconnected')
  assert.ok(writers.duplicates.inRetries + writers.duplicates.inRepeats > 0, 'no record was reported as a duplicate')
}

async function startBrokers(stage: Stage, allowedOrigin: string, password: string): Promise<TestCluster> {
  const resources = {
    topics: { ...TOPICS, [ORIGINS_TOPIC]: {}, [PRIVATE_TOPIC]: {} },
    users: { [USER]: { password: { file: 'password' } } },
    acls: [...Object.keys(TOPICS), ORIGINS_TOPIC].map(topic => ({ principal: USER, topic, allow: ['read', 'write'] }))
  }
  const resourceFile = path.join(stage.directory, 'resources.yaml')
  fs.writeFileSync(resourceFile, JSON.stringify(resources))
  fs.writeFileSync(path.join(stage.directory, 'password'), password, { mode: 0o600 })
  const cluster = await startCluster(5, {
    secure: true,
    dataDir: path.join(stage.directory, 'data'),
    apply: resourceFile,
    config: {
      'http.listener': 'https://127.0.0.1:0',
      'http.allowed.origins': allowedOrigin,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'offsets.topic.num.partitions': 1
    },
    own: nodeId => ({ onOutput: logTo(stage, `broker-${nodeId}`) })
  })
  stage.cleanup.add('brokers', () => cluster.kill())
  return cluster
}

/** Shows that the brokers require a login, and that the user is not a super user. */
async function checkAccessControl(gateway: Gateway): Promise<void> {
  const statusOf = async (headers: Record<string, string>): Promise<number> =>
    (await fetch(`${gateway.url}/topics/${PRIVATE_TOPIC}`, { method: 'POST', body: 'denied', headers })).status
  assert.deepEqual([await statusOf({}), await statusOf(headersOf(gateway))], [401, 403])
}

async function findProblems(cluster: TestCluster, streams: readonly Stream[], writers: Writers): Promise<string[]> {
  const problems = writers.permanentErrors.slice(0, 10)
  const logs = await readLogs(cluster, [...PARTITION_COUNTS.keys()])
  for (const [topic, acknowledged] of writers.acknowledged) {
    problems.push(...differences(acknowledged, logs.get(topic) ?? []).map(text => `the log of ${topic}, ${text}`))
    for (const stream of streams.filter(each => each.topic === topic)) {
      const expected = acknowledged.filter(({ key }) => stream.key === null || key === stream.key)
      await stream.hasReceived(expected.length)
      problems.push(...differences(expected, await stream.records()).map(text => `${stream.name}, ${text}`))
    }
  }
  return problems
}

function printCounts(faults: Faults, writers: Writers, reconnects: number): void {
  const { acknowledged, counts, duplicates, retriesByCause } = writers
  const causes = Array.from(retriesByCause, ([cause, count]) => `${count} after ${cause}`)
  console.log(`${faults.counts.kills} kills and ${faults.counts.stops} graceful stops
${[...acknowledged.values()].flat().length} records acknowledged in ${counts.requests} requests
${counts.retries} retries: ${causes.join(', ')}
${duplicates.inRetries} duplicates reported in retries, and ${duplicates.inFirstAttempts} in first attempts
${duplicates.inRepeats} duplicates reported in repeats of successful requests
${reconnects} reconnects of the streams`)
}
