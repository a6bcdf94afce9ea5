// Follows docs/MIRRORMAKER.md while the clients run, and checks the result.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { commitOffsets, LATEST } from '@streambus/client'
import { checkRecords, offsetOf } from './checks.ts'
import type { Cluster } from './clusters.ts'
import { commandsOf, report, retry } from './guide.ts'
import type { Workload } from './workload.ts'

interface Move {
  readonly source: Cluster
  readonly target: Cluster
  /** Runs while MirrorMaker copies. */
  readonly disturb?: () => Promise<void>
}

const step = (heading: string): string => commandsOf('MIRRORMAKER', heading)

/** The whole page: to StreamBus, and back to a Kafka cluster that still has the old topics. */
export async function mirrorMakerRoundTrip(workload: Workload, kafka: Cluster, streambus: Cluster): Promise<void> {
  // Raises Kafka's leader epochs above those of the new topics.
  await kafka.crashBroker()
  await moveWithMirrorMaker(workload, { source: kafka, target: streambus, disturb: () => streambus.crashBroker() })
  await workload.shell.show(step('Going back'))
  await moveWithMirrorMaker(workload, { source: streambus, target: kafka })
}

/** Steps 2 to 6. Returns the number of duplicate records on the target. */
export async function moveWithMirrorMaker(workload: Workload, { source, target, disturb }: Move): Promise<number> {
  const { shell, application } = workload
  Object.assign(shell.environment, {
    SOURCE: `${source.name}.properties`,
    TARGET: `${target.name}.properties`,
    SOURCE_REGISTRY: source.registry,
    TARGET_REGISTRY: target.registry,
    REPLICAS: '3'
  })
  await shell.show(step('2.'))
  await assert.rejects(shell.run(step('4.')), /the target lacks the record/)
  const stopMirrorMaker = await startMirrorMaker(workload, target)
  await disturb?.()
  await shell.repeat(step('4.'))
  // A group that ran on the target too early.
  await commitOffsets(target.client, 'slow', [{ topic: 'orders', partition: 0, offset: 1_000_000 }])
  await workload.stop(source)
  assert.ok(new Set(application.read.slow).size < application.sent.size, 'the slow group does not lag')
  await assert.rejects(shell.run(step('5.')), /group slow has offsets on the target that skip/)
  await workload.cli(target, 'streambus group delete slow --yes')
  await shell.repeat(step('5.'))
  await stopMirrorMaker()
  await shell.show(step('6.'))
  const duplicates = await checkRecords(target.client, application)
  report(`${target.name} has all ${application.sent.size} records, and ${duplicates} duplicates`)
  await workload.checkResources(source, target)
  await workload.register(target, `${target.name}-value`)
  await workload.start(target)
  return duplicates
}

/** Waits until MirrorMaker has copied a record. Returns a function that stops it. */
async function startMirrorMaker({ shell, environment }: Workload, target: Cluster): Promise<() => Promise<void>> {
  const endOffset = (): Promise<number> => offsetOf(target, 'orders', LATEST)
  const before = await endOffset()
  // With a trap, the shell exits only after MirrorMaker.
  const child = shell.start(`trap exit TERM\n${step('3.')}`, `mirror-to-${target.name}.log`)
  const stop = async (signal: NodeJS.Signals): Promise<void> => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
    process.kill(-child.pid, signal)
    await once(child, 'exit')
  }
  environment.cleanup.add('MirrorMaker', () => stop('SIGKILL'))
  await retry(async () => assert.ok((await endOffset()) > before, 'MirrorMaker has copied nothing'))
  return () => stop('SIGTERM')
}
