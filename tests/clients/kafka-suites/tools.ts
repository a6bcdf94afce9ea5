// The test programs of kafka-tools: ClientCompatibilityTest, LogCompactionTester and TransactionalMessageCopier.
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../../tools/wait.ts'
import { readCommitted } from '../../faults/disaster/pipeline.ts'
import { holds } from '../../sim/kit/violation.ts'
import { IDS } from '../../support/cluster.ts'
import type { Program } from '../../support/program.ts'
import { fillTopic } from '../exactly-once/fill-topic.ts'
import { differences } from '../exactly-once/job.ts'
import { createTopics, killBroker, type Suite, type SuiteContext, startJava } from './suite.ts'
import { compactionVerdict, compatibilityVerdict } from './verdicts.ts'

const FEATURES = [
  'offsets-for-times',
  'cluster-id',
  'create-topics',
  'describe-acls',
  'describe-configs',
  'idempotent-producer'
]
const RECORDS_PER_KILL = 1_500
const TESTER_SLEEP_MS = 15_000
/** The poll timeout that is hard-coded in LogCompactionTester. */
const TESTER_POLL_MS = 20_000

/** An option whose value is null is a flag. */
type Options = Readonly<Record<string, string | number | null>>

function argumentsOf(options: Options): string[] {
  return Object.entries(options).map(([key, value]) => (value === null ? `--${key}` : `--${key}=${value}`))
}

function startTool(context: SuiteContext, name: string, options: Options): Program {
  return startJava(context, name, [`org.apache.kafka.tools.${name}`, ...argumentsOf(options)])
}

export const compatibility: Suite = {
  async run(context) {
    await createTopics(context, ['compatibility', 'warm-up'], 1)
    const args = argumentsOf({
      'bootstrap-server': context.cluster.bootstrap,
      topic: 'compatibility',
      'num-cluster-nodes': IDS.length,
      'expect-record-too-large-exception': 'false',
      ...Object.fromEntries(FEATURES.map(feature => [`${feature}-supported`, 'true']))
    })
    const source = path.join(import.meta.dirname, 'WarmCompatibilityTest.java')
    const test = startJava(context, 'ClientCompatibilityTest', [source, context.cluster.bootstrap, ...args])
    return compatibilityVerdict(await test.completed())
  }
}

/** No broker is killed: the tester's topics have one replica, and it ignores failed writes. */
export const compaction: Suite = {
  settings: { 'log.segment.bytes': 32_768, 'log.cleaner.backoff.ms': 500, 'log.cleaner.min.cleanable.ratio': 0.01 },
  async run(context) {
    const codec = context.random.pick(['none', 'gzip', 'snappy', 'lz4', 'zstd'])
    return `${compactionVerdict(await runCompactionTester(context, codec))}, compression ${codec}`
  }
}

/**
 * The tester takes an empty poll for the end of the logs. A poll is also empty, at once, if the previous one reached
 * `max.poll.records` just before the removed tail of a batch. Such a run has no verdict, and is repeated.
 */
async function runCompactionTester(context: SuiteContext, codec: string, retries = 2): Promise<string> {
  const startMs = performance.now()
  const tester = startTool(context, 'LogCompactionTester', {
    'bootstrap-server': context.cluster.bootstrap,
    'compression-type': codec,
    topics: 2,
    messages: 50_000,
    duplicates: 5,
    'percent-deletes': 10,
    sleep: TESTER_SLEEP_MS / 1_000
  })
  return tester.completed().catch((error: Error) => {
    const isEarly = performance.now() - startMs < TESTER_SLEEP_MS + TESTER_POLL_MS
    if (retries === 0 || !isEarly || !error.message.includes('not found in consumer log')) throw error
    context.log('the tester has stopped reading before its poll timeout, and runs again')
    return runCompactionTester(context, codec, retries - 1)
  })
}

/** Alternates between a copier that is a group member and one that is assigned a partition. */
export const copier: Suite = {
  async run(context) {
    for (let round = 0; round < context.kills; round++) await copyDuringKill(context, `copy-${round}`, round % 2 === 0)
    return `${context.kills * RECORDS_PER_KILL} records copied exactly once and in order`
  }
}

/** The copier has no verdict of its own. As in Kafka's system test, its committed output must equal its input. */
async function copyDuringKill(context: SuiteContext, output: string, isGroupMode: boolean): Promise<void> {
  const { client, cluster, random } = context
  const input = `${output}-input`
  const partitions = isGroupMode ? [0, 1, 2] : [0]
  const length = RECORDS_PER_KILL / partitions.length
  const inputs = partitions.map(partition => Array.from({ length }, (_, i) => String(partition * length + i)))
  await createTopics(context, [input, output], partitions.length)
  await fillTopic(
    client,
    input,
    inputs.map(values => values.map(value => ({ key: value, value })))
  )
  const program = startTool(context, 'TransactionalMessageCopier', {
    'broker-list': cluster.bootstrap,
    'input-topic': input,
    'input-partition': 0,
    'output-topic': output,
    'consumer-group': output,
    'transactional-id': output,
    'transaction-size': 40,
    'enable-random-aborts': null,
    ...(isGroupMode && { 'group-mode': null, 'use-group-metadata': null })
  })
  await program.untilPrinted(/"totalProcessed":[1-9]/)
  await sleep(random.below(100))
  program.checkRunning()
  await killBroker(context)
  await program.completed()
  // The markers of the last transaction follow its commit.
  await eventually(async () => {
    await sleep(500)
    const outputs = await Promise.all(partitions.map(partition => readCommitted(client, output, partition)))
    const byPartition = (lists: string[][]) => new Map(lists.map((values, index) => [`${output}-${index}`, values]))
    const problems = differences(
      byPartition(inputs),
      byPartition(outputs.map(all => all.map(({ value }) => String(value))))
    )
    holds(problems.length === 0, 'VERDICT', () => problems.join('; '))
  }, 30_000)
}
