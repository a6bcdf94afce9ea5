// Follows docs/MIGRATION.md while the clients run and brokers are killed, and checks the result.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { describeMirror } from '@streambus/admin/mirror'
import { EARLIEST, LATEST } from '@streambus/client'
import { ROLES, type Role } from './application.ts'
import { checkCounts, checkRecords, offsetOf } from './checks.ts'
import { type Cluster, PASSWORDS } from './clusters.ts'
import { compareClusters } from './compare.ts'
import { commandsOf, report, retry } from './guide.ts'
import { moveWithMirrorMaker } from './mirror-maker.ts'
import type { Workload } from './workload.ts'

/** Changes in Kafka that a running mirror must follow. */
const CHANGES = `streambus topic create audit -c message.timestamp.type=LogAppendTime
seq 100 | streambus produce audit
streambus topic alter clicks --partitions 6 -c max.message.bytes=2000000
streambus acl add auditor read --topic audit`

interface Migration {
  readonly workload: Workload
  readonly kafka: Cluster
  readonly streambus: Cluster
  /** How many brokers of each cluster are killed before the cut-over. */
  readonly kills: number
}

const step = (heading: string): string => commandsOf('MIGRATION', heading)

export async function migrate(migration: Migration): Promise<void> {
  await startMirror(migration)
  await copy(migration)
  await moveConsumers(migration)
  await returnGroup(migration)
  await moveProducers(migration)
  await finish(migration)
  await goBack(migration)
}

async function startMirror({ workload, kafka }: Migration): Promise<void> {
  const { shell, environment } = workload
  fs.writeFileSync(path.join(environment.directory, 'credentials/mirror.properties'), kafka.settingsOf('mirror'))
  Object.assign(shell.environment, {
    STREAMBUS_COMMAND_CONFIG: 'streambus.properties',
    KAFKA: kafka.bootstrap,
    KAFKA_REGISTRY: kafka.registry,
    THROTTLE: '500KB',
    MIRROR_PASSWORD: PASSWORDS.mirror
  })
  await shell.show(step('1.'))
  await shell.show(step('2.'))
}

async function copy(migration: Migration): Promise<void> {
  const { workload, kafka, streambus, kills } = migration
  // The throttle makes the first copy last about 30 s, so the first kills interrupt it.
  await retry(async () => assert.ok((await offsetOf(streambus, 'clicks', LATEST)) > 0, 'the copy has not begun'))
  for (let round = 0; round < kills; round++) await crashBrokers(migration)
  await workload.cli(kafka, CHANGES)
  await workload.register(kafka, 'audit-value')
  await fallBehindPurge(migration)
  await retry(async () => {
    const { lagMs } = await describeMirror(streambus.client, 'kafka')
    assert.ok(lagMs !== null && lagMs < 5000, `the mirror's lag is ${lagMs} ms`)
    await workload.checkResources(kafka, streambus)
    assert.match(await workload.cli(streambus, 'streambus topic describe clicks --json'), /2000000/)
  })
  await workload.shell.repeat(step('3.'))
  await compareClusters(workload.application, kafka, streambus, false)
}

/** Pauses the mirror until Kafka Streams has deleted records of its repartition topic that are not copied yet. */
async function fallBehindPurge({ workload: { shell }, kafka, streambus }: Migration): Promise<void> {
  const topic = 'counts-counts-repartition'
  await shell.show('streambus mirror pause kafka')
  await retry(async () =>
    assert.ok((await offsetOf(kafka, topic, EARLIEST)) > (await offsetOf(streambus, topic, LATEST)))
  )
  await shell.show('streambus mirror resume kafka')
}

/** A rolling restart: each group has consumers in both clusters for a while. */
async function moveConsumers(migration: Migration): Promise<void> {
  const { workload, kafka, streambus } = migration
  const { application, shell } = workload
  const movedGroups = async (): Promise<string[]> =>
    (await describeMirror(streambus.client, 'kafka')).movedGroups.toSorted()
  await application.start(streambus, ['fast', 'slow'])
  await assert.rejects(shell.run(step('5.')), /Promotion is blocked/)
  await application.untilProgress(ROLES)
  assert.deepEqual(await movedGroups(), [])
  await crashBrokers(migration, async () => {
    for (const group of ['fast', 'slow'] as const) {
      await application.stop(kafka, [group])
      await application.untilProgress([group])
      report(`group ${group} runs on StreamBus`)
    }
  })
  assert.deepEqual(await movedGroups(), ['fast', 'slow'])
  await shell.repeat(step('4.'))
}

async function returnGroup({ workload: { application, shell }, kafka, streambus }: Migration): Promise<void> {
  for (const [from, to, heading] of [
    [streambus, kafka, 'Returning'],
    [kafka, streambus, 'Moving a returned']
  ] as const) {
    await application.stop(from, ['slow'])
    await shell.show(step(heading))
    await application.start(to, ['slow'])
    await application.untilProgress(['slow'])
  }
}

async function moveProducers(migration: Migration): Promise<void> {
  const { workload, kafka, streambus } = migration
  const { application, shell } = workload
  const roles: Role[] = ['plain', 'transactional']
  await application.stop(kafka, roles)
  await application.start(streambus, roles)
  // The application usually has an open transaction.
  await workload.killStreams()
  await crashBrokers(migration, async () => {
    await shell.repeat(step('5.'))
    await application.untilProgress(roles)
    await shell.repeat(step('6.'))
  })
  await workload.startStreams(streambus)
}

async function finish({ workload, kafka, streambus }: Migration): Promise<void> {
  const { application, shell } = workload
  await application.stop(kafka, ['lines'])
  await application.start(streambus, ['lines'])
  await shell.repeat(step('7.'))
  await application.untilProgress(ROLES)
  await application.stop(streambus, ROLES)
  await retry(() => checkCounts(streambus.client, application))
  assert.equal(await checkRecords(streambus.client, application), 0, 'records are duplicated')
  assert.deepEqual(application.repeats.slice(0, 10), [], 'committed records were read again')
  await compareClusters(application, kafka, streambus, true)
  report(`StreamBus has each of ${application.sent.size} records once, and the word counts are exact`)
  await application.start(streambus, ROLES)
  await workload.register(streambus, 'streambus-value')

  await shell.repeat('streambus mirror status kafka')
  await workload.cli(kafka, 'echo late | streambus produce audit')
  await retry(() => assert.rejects(shell.run('streambus mirror status kafka'), /offsets 100 to 100 of partition 0/))
  const files = await shell.run('grep -rlsF "$MIRROR_PASSWORD" broker-* commands.log credentials || true')
  assert.equal(files, 'credentials/mirror.properties\n', "the mirror's password is stored or printed")
  await shell.show(step('8.'))
}

async function goBack({ workload, kafka, streambus }: Migration): Promise<void> {
  await workload.shell.show(step('Going back'))
  const duplicates = await moveWithMirrorMaker(workload, { source: streambus, target: kafka })
  assert.equal(duplicates, 0, 'MirrorMaker did not start at the offsets of the promotion')
}

/** Kills and restarts one broker of each cluster, concurrently with `work`. */
async function crashBrokers({ kafka, streambus }: Migration, work?: () => Promise<void>): Promise<void> {
  await Promise.all([kafka.crashBroker(), streambus.crashBroker(), work?.()])
}
