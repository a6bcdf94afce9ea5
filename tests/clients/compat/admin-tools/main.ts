// `npm run test:long admin-tools`: compares the results of Kafka's admin tools on StreamBus and Apache Kafka.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { tempDir } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../../../tools/script-options.ts'
import { withCleanup } from '../../../faults/durability/cleanup.ts'
import { run } from '../run.ts'
import { kafkaClasspath, NO_KAFKA } from '../runtimes.ts'
import { type Cluster, logDirs, NODE_IDS, startReference, startStreamBus } from './clusters.ts'
import { comparable, difference } from './compare.ts'
import { JVM_OPTIONS, startKafkaHost } from './kafka-host.ts'
import { ALL_BROKERS_UP, BROKER_3_DOWN, SETUP, type Step } from './steps.ts'
import { runWorkload } from './workload.ts'

const USAGE = `usage: npm run test:long admin-tools -- [--verbose] [--keep]

Starts three brokers each of StreamBus and Apache Kafka 4.4, runs the same commands against both, and fails on any
difference that is not listed. Then runs verify-log on Kafka's log directories. Needs Java 25, and either Maven or the
libraries of Kafka 4.4 in STREAMBUS_KAFKA_CLASSPATH.

  --verbose  print the output of every command, and the known differences
  --keep     keep the log directories`

const PACKAGE = 'org.apache.kafka.tools'
const MAIN_CLASSES: Readonly<Record<string, string>> = {
  acls: `${PACKAGE}.AclCommand`,
  'broker-api-versions': `${PACKAGE}.BrokerApiVersionsCommand`,
  'client-metrics': `${PACKAGE}.ClientMetricsCommand`,
  cluster: `${PACKAGE}.ClusterTool`,
  configs: `${PACKAGE}.ConfigCommand`,
  'console-consumer': `${PACKAGE}.consumer.ConsoleConsumer`,
  'consumer-groups': `${PACKAGE}.consumer.group.ConsumerGroupCommand`,
  'delegation-tokens': `${PACKAGE}.DelegationTokenCommand`,
  'delete-records': `${PACKAGE}.DeleteRecordsCommand`,
  'dump-log': `${PACKAGE}.DumpLogSegments`,
  features: `${PACKAGE}.FeatureCommand`,
  'get-offsets': `${PACKAGE}.GetOffsetShell`,
  groups: `${PACKAGE}.GroupsCommand`,
  'leader-election': `${PACKAGE}.LeaderElectionCommand`,
  'log-dirs': `${PACKAGE}.LogDirsCommand`,
  'metadata-quorum': `${PACKAGE}.MetadataQuorumCommand`,
  'reassign-partitions': `${PACKAGE}.reassign.ReassignPartitionsCommand`,
  topics: `${PACKAGE}.TopicCommand`,
  transactions: `${PACKAGE}.TransactionsCommand`
}
const CLI = path.join(import.meta.dirname, '../../../../packages/cli/bin/streambus.js')
const READ_ATTEMPTS = 4
const PROPAGATION_MS = 150
const VERIFICATION_MS = 10_000

const { values } = parseOptions(USAGE, { options: { verbose: { type: 'boolean' }, keep: { type: 'boolean' } } })
const classpath = (await kafkaClasspath()) ?? exitWithUsage(USAGE, NO_KAFKA)
const counts = { same: 0, known: 0, FAILED: 0 }
const scratch = tempDir('admin-tools')
const host = startKafkaHost(classpath)

function report(result: keyof typeof counts, title: string, details: readonly string[]): void {
  counts[result]++
  console.log(`${result.padEnd(6)} ${title}`)
  if (result === 'FAILED' || values.verbose === true) for (const line of details) console.log(`         ${line}`)
}

async function runStep({ command, input, ignore }: Step, { bootstrap, directory }: Cluster): Promise<string[]> {
  const placed = (text: string): string => text.replaceAll('DIR/', `${directory}/`).replace('ADDRESS', bootstrap)
  if (input !== undefined) {
    writeFileSync(path.join(directory, 'input'), placed(typeof input === 'string' ? input : JSON.stringify(input)))
  }
  const words = command.replace('SERVER', '--bootstrap-server ADDRESS').split(' ')
  const [tool = '', ...args] = words.map(placed)
  const result = await host.request([MAIN_CLASSES[tool] ?? tool, ...args])
  const rollback = /^(\{.*\})\s+Save this/m.exec(result.output)?.[1]
  if (rollback !== undefined) writeFileSync(path.join(directory, 'rollback'), rollback)
  return comparable(result, directory, ignore)
}

async function compareSteps(steps: readonly Step[], kafka: Cluster, streambus: Cluster): Promise<void> {
  for (const step of steps) {
    const { command, isRead, differs } = step
    for (let attempt = 1; ; attempt++) {
      const expected = await runStep(step, kafka)
      const lines = difference(expected, await runStep(step, streambus))
      if (lines.length === 0 && differs === undefined) report('same', command, expected)
      else if (lines.length === 0) report('FAILED', command, [`no longer differs: ${differs}`])
      else if (differs !== undefined) report('known', `${command}: ${differs}`, lines)
      else if (!isRead || attempt === READ_ATTEMPTS) report('FAILED', command, lines)
      else {
        await setTimeout(PROPAGATION_MS * attempt ** 2)
        continue
      }
      break
    }
    if (!isRead) await setTimeout(PROPAGATION_MS)
  }
}

/** This tool never exits, so it gets its own JVM. */
async function verifyReplicas({ bootstrap }: Cluster): Promise<void> {
  const args = [
    '--broker-list',
    bootstrap,
    '--topics-include',
    'rf.*|txn',
    '--time',
    '-2',
    '--report-interval-ms',
    '500'
  ]
  const java = [...JVM_OPTIONS, '-cp', classpath, `${PACKAGE}.ReplicaVerificationTool`, ...args]
  const output = (await run('java', java, { timeoutMs: VERIFICATION_MS })).stdout.toString().trim()
  const lines = output.split('\n')
  report(
    /max lag is 0 .* among 7 partitions/.test(lines.at(-1) ?? '') ? 'same' : 'FAILED',
    'replica-verification',
    lines
  )
}

async function verifyKafkaLogs({ directory }: Cluster): Promise<void> {
  for (const nodeId of NODE_IDS) {
    const { code, stdout } = await run(process.execPath, [CLI, 'verify-log', '-q', ...logDirs(directory, nodeId)])
    const title = `streambus verify-log, Kafka's broker ${nodeId} after ${nodeId === 3 ? 'a clean shutdown' : 'SIGKILL'}`
    report(code === 0 ? 'same' : 'FAILED', title, stdout.toString().trim().split('\n'))
  }
}

await withCleanup(async cleanup => {
  cleanup.add('files', () =>
    values.keep === true ? console.log(`The log directories are in ${scratch.path}`) : scratch.remove()
  )
  cleanup.add('tools', () => host.kill())
  const streambus = await startStreamBus(path.join(scratch.path, 'streambus'), cleanup)
  const kafka = await startReference([...JVM_OPTIONS, '-cp', classpath], path.join(scratch.path, 'kafka'), cleanup)
  await compareSteps(SETUP, kafka, streambus)
  const stopMembers = await Promise.all([kafka, streambus].map(runWorkload))
  await verifyReplicas(streambus)
  await compareSteps(ALL_BROKERS_UP, kafka, streambus)
  await Promise.all(stopMembers.map(stop => stop()))
  await Promise.all([kafka.stopBroker(3), streambus.stopBroker(3)])
  await compareSteps(BROKER_3_DOWN, kafka, streambus)
  await kafka.kill()
  await verifyKafkaLogs(kafka)
})
console.log(`${counts.same} the same, ${counts.known} known differences, ${counts.FAILED} failed`)
process.exit(counts.FAILED === 0 ? 0 : 1)
