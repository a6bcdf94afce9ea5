import path from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { expect, inject, test } from 'vitest'
import { runOk } from './run.ts'
import { hasJava, kafkaClasspath, openJava } from './runtimes.ts'
import { runScenarios } from './scenarios.ts'

await runScenarios('java', openJava)

const classpath = (await hasJava()) ? await kafkaClasspath() : null

test.skipIf(classpath === null)('topics by id, by a pattern, and by a name that cannot be', async () => {
  const program = path.join(import.meta.dirname, 'clients', 'Subscriptions.java')
  const topic = `compat-subscriptions-${inject('run')}`
  const printed = await runOk('java', ['-cp', classpath ?? '', program, inject('bootstrap'), topic])
  // Skip the client's log lines, which start with a timestamp.
  const lines = printed.toString().match(/^[a-z].*/gm)
  expect(lines).toEqual([
    `described by id: ${topic}`,
    'access rules: SecurityDisabledException',
    'read by pattern: a record',
    'impossible: [my topic]'
  ])
})

test.skipIf(classpath === null)(
  'a producer continues while the cluster changes the transaction protocol',
  async () => {
    const [bootstrap, topic] = [inject('bootstrap'), `compat-switch-${inject('run')}`]
    const admin = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING }).admin()
    await admin.connect()
    await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] })
    await admin.disconnect()
    const program = path.join(import.meta.dirname, 'clients', 'Switcher.java')
    const printed = await runOk('java', ['-cp', classpath ?? '', program, bootstrap, topic])
    const lines = printed.toString().match(/^[a-z].*/gm)
    expect(lines).toEqual(['uses 2', 'uses 1', 'uses 2', 'uses 0', 'uses 2', 'all read, in order'])
  },
  300_000
)
