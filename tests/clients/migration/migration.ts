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
  /** Whether each command of the guide first fails once. */
  readonly hasFailures: boolean
}

const step = (heading: string): string => commandsOf('MIGRATION', heading)

/** Pastes a step once for each of its commands, which then fails. The clients that are running must continue. */
async function failEach(migration: Migration, script: string, roles: readonly Role[]): Promise<void> {
  if (!migration.hasFailures) return
  const { shell, application } = migration.workload
  const commands = script.matchAll(/streambus ((?:--command-config \S+ )?[a-z]+ [a-z-]+)/g)
  for (const command of new Set(Array.from(commands, match => match[1] ?? ''))) {
    const output = await shell.paste(script, command)
    assert.match(output, /injected failure/)
    report(`with a failure of ${command}:\n${output}`)
    await application.untilProgress(roles)
  }
}

/** Kafka hides that it is open, so the operator must say it. */
function withOpenAccess({ workload }: Migration, script: string): string {
  return workload.environment.release.isOpen ? script.replace(/mirror finish \S+/, '$& --allow-everyone true') : script
}

export async function migrate(migration: Migration): Promise<void> {
  await startMirror(migration)
  await copy(migration)
  await moveConsumers(migration)
  await returnGroup(migration)
  await moveProducers(migration)
  await finish(migration)
  await goBack(migration)
}

async function startMirror(migration: Migration): Promise<void> {
  const { workload, kafka } = migration
  const { shell, environment, application, connect } = workload
  await connect.copyMore(kafka)
  fs.writeFileSync(path.join(environment.directory, 'credentials/mirror.properties'), kafka.settingsOf('mirror'))
  Object.assign(shell.environment, {
    STREAMBUS_COMMAND_CONFIG: 'streambus.properties',
    KAFKA: kafka.bootstrap,
    KAFKA_REGISTRY: kafka.registry,
    THROTTLE: '500KB',
    MIRROR_PASSWORD: PASSWORDS.mirror
  })
  await failEach(migration, step('1.'), ROLES)
  // After those failures the users exist, which `user add` reports as an error.
  if (!migration.hasFailures) await shell.show(step('1.'))
  await application.untilProgress(ROLES)
  await failEach(migration, step('2.'), ROLES)
  await shell.show(step('2.'))
}

async function copy(migration: Migration): Promise<void> {
  const { workload, kafka, streambus, kills } = migration
  // The throttle makes the first copy last about 30 s, so the first kills interrupt it.
  await retry(async () => assert.ok((await offsetOf(streambus, 'clicks', LATEST)) > 0, 'the copy has not begun'))
  for (let round = 0; round < kills; round++) await crashBrokers(migration)
  await workload.cli(kafka, CHANGES)
  // In an open cluster, the first ACL of the new topic has locked the mirror out.
  if (workload.environment.release.isOpen) report(await workload.shell.paste(step('1.')))
  await workload.register(kafka, 'audit-value')
  await fallBehindPurge(migration)
  await retry(async () => {
    const { lagMs } = await describeMirror(streambus.client, 'kafka')
    assert.ok(lagMs !== null && lagMs < 5000, `the mirror's lag is ${lagMs} ms`)
    await workload.checkResources(kafka, streambus)
    assert.match(await workload.cli(streambus, 'streambus topic describe clicks --json'), /2000000/)
  })
  await failEach(migration, step('3.'), ROLES)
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
  // The Connect worker writes too rarely to block the promotion of its topics.
  const streamsOnly = step('6.').replace(/^.*'files\|.*$/m, '')
  for (const script of [step('5.'), streamsOnly, step('7.')])
    assert.match(await shell.paste(withOpenAccess(migration, script)), /Promotion is blocked/)
  assert.match(await shell.paste(step('8.')), /requires confirmation/)
  assert.match(await shell.paste(step('Going back')), /not promoted/)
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

async function returnGroup(migration: Migration): Promise<void> {
  const { workload, kafka, streambus } = migration
  const { application, shell } = workload
  for (const [from, to, heading] of [
    [streambus, kafka, 'Returning'],
    [kafka, streambus, 'Moving a returned']
  ] as const) {
    await application.stop(from, ['slow'])
    await from.untilEmpty('slow')
    await failEach(migration, step(heading), ['fast', 'plain', 'transactional', 'lines'])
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
  await workload.connect.kill()
  await failEach(migration, step('5.') + step('6.'), ['lines'])
  await crashBrokers(migration, async () => {
    await shell.repeat(step('5.'))
    await application.untilProgress(roles)
    await shell.repeat(step('6.'))
  })
  await workload.startStreams(streambus)
  await workload.connect.copyMore(streambus)
  await workload.connect.kill()
  report('Kafka Connect has continued at its source offset')
}

async function finish(migration: Migration): Promise<void> {
  const { workload, kafka, streambus } = migration
  const { application, shell } = workload
  const script = withOpenAccess(migration, step('7.'))
  // A forgotten producer blocks the step, which must then change nothing in either cluster.
  await retry(() => assert.rejects(shell.run(script), /lines: partition \d is still receiving/))
  await application.untilProgress(ROLES)
  await application.stop(kafka, ['lines'])
  await application.start(streambus, ['lines'])
  if (migration.hasFailures) {
    // The mirror's user may not change ACLs. The error's advice leaves the state between the promotion and the fence.
    const denied = script.replace('kafka.properties', 'credentials/mirror.properties')
    if (!workload.environment.release.isOpen) {
      await assert.rejects(shell.run(denied), /lacks Alter.*nothing was changed/)
      await shell.repeat('streambus mirror promote kafka --yes')
    }
    await failEach(migration, script, ['fast', 'slow', 'plain', 'transactional'])
  }
  await shell.repeat(script)
  await shell.show(script)
  const forgotten = shell.run('echo late | streambus --command-config kafka-app.properties produce clicks')
  await assert.rejects(forgotten, /TOPIC_AUTHORIZATION_FAILED/)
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
  const files = await shell.run('grep -rlsF "$MIRROR_PASSWORD" brokers commands.log credentials || true')
  assert.equal(files, 'credentials/mirror.properties\n', "the mirror's password is stored or printed")
}

async function goBack(migration: Migration): Promise<void> {
  const { workload, kafka, streambus } = migration
  await failEach(migration, step('Going back'), ROLES)
  await workload.shell.show(step('Going back'))
  await workload.shell.show(`${step('8.').trim()} --yes`)
  const duplicates = await moveWithMirrorMaker(workload, { source: streambus, target: kafka })
  assert.equal(duplicates, 0, 'MirrorMaker did not start at the offsets of the promotion')
}

/** Kills and restarts one broker of each cluster, concurrently with `work`. */
async function crashBrokers({ kafka, streambus }: Migration, work?: () => Promise<void>): Promise<void> {
  await Promise.all([kafka.crashBroker(), streambus.crashBroker(), work?.()])
}
